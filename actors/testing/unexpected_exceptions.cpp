#include "actors/testing/unexpected_exceptions.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <cstddef>
#include <cstdio>
#include <utility>

namespace troupe::testing::detail {

namespace {

constexpr std::size_t exceptions_kept_max = 20;

}  // namespace

void UnexpectedExceptions::allow(std::string part) {
  allowed_.push_back(std::move(part));
}

void UnexpectedExceptions::note(std::string_view thrower, std::string_view text) {
  const auto covers = [text](const std::string& part) { return text.contains(part); };
  if (std::ranges::none_of(allowed_, covers) && throwers_.size() < exceptions_kept_max &&
      throwers_.try_emplace(std::string{text}, thrower).second) {
    (void)std::fputs(fmt::format("this test will fail: {} threw: {}\n", thrower, text).c_str(),
                     stderr);
  }
}

std::string UnexpectedExceptions::take() {
  std::string all;
  for (const auto& [text, thrower] : std::exchange(throwers_, {})) {
    all += fmt::format("{} threw: {}\n", thrower, text);
  }
  if (!all.empty()) {
    all +=
        "If that is meant, first call allow_exception() with a part of the text. To refuse a "
        "message, throw troupe::Refusal instead.";
  }
  return all;
}

}  // namespace troupe::testing::detail
