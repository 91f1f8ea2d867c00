#include "actors/request/coded_reason.hpp"

#include <charconv>
#include <utility>

#include "base/text/time_text.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view retry_after_prefix = "it asks for a retry after ";
constexpr std::string_view attempts_prefix = "all ";

std::string_view fixed_sentence(ReasonCode code) {
  switch (code) {
    case ReasonCode::recalled: return "an operator has recalled it";
    case ReasonCode::crew_stays_busy: return "all workers of its node stayed busy";
    case ReasonCode::worker_left: return "its handler ignores the stop token";
    case ReasonCode::no_function: return "the worker has no function for this message";
    case ReasonCode::answer_to_come: return "its handler has run, and the answer is still to come";
    case ReasonCode::reply_dropped:
      return "it was handled, but the receiver has erased its StoredReplyTo without an answer";
    default: return {};
  }
}

}  // namespace

CodedReason CodedReason::in(std::string_view text) {
  if (text.empty()) {
    return {};
  }
  if (text.starts_with(retry_after_prefix)) {
    text.remove_prefix(retry_after_prefix.size());
    const auto time = base::parse_duration(text.substr(0, text.find(':')));
    return time ? CodedReason{ReasonCode::retry_after, *time} : CodedReason{};
  }
  for (const ReasonCode each :
       {ReasonCode::recalled, ReasonCode::crew_stays_busy, ReasonCode::worker_left,
        ReasonCode::no_function, ReasonCode::answer_to_come, ReasonCode::reply_dropped}) {
    if (text == fixed_sentence(each)) {
      return {each};
    }
  }
  CodedReason used{.code = ReasonCode::attempts_used, .attempts = 1};
  if (text.starts_with(attempts_prefix)) {
    const std::string_view count = text.substr(attempts_prefix.size());
    (void)std::from_chars(count.data(), count.data() + count.size(), used.attempts);
  }
  return text == used.text() ? used : CodedReason{};
}

CodedReason CodedReason::of(const AskError& error) {
  const CodedReason reason = in(error.reason);
  AskError::Kind kind = AskError::Kind::refusal;
  if (reason.code == ReasonCode::retry_after || reason.code == ReasonCode::worker_left ||
      reason.code == ReasonCode::answer_to_come) {
    kind = AskError::Kind::may_have_run;
  } else if (reason.code == ReasonCode::crew_stays_busy) {
    kind = AskError::Kind::not_run;
  }
  return error.kind == kind ? reason : CodedReason{};
}

std::string CodedReason::text() const {
  switch (code) {
    case ReasonCode::retry_after: return std::string{retry_after_prefix} + base::exact_text(delay);
    case ReasonCode::attempts_used:
      return attempts == 1 ? "its only attempt has failed"
                           : std::string{attempts_prefix} + std::to_string(attempts) +
                                 " attempts have failed";
    default: return std::string{fixed_sentence(code)};
  }
}

std::string without_code(std::string text) {
  return CodedReason::in(text).code == ReasonCode::none ? std::move(text) : "passed on: " + text;
}

AskError thrown_retry_after(std::string text) {
  return {AskError::Kind::may_have_run, base::Outcome::refused, std::move(text),
          base::Errc::unavailable};
}

bool is_thrown_retry_after(const AskError& error) {
  return error.code == base::Errc::unavailable &&
         CodedReason::of(error).code == ReasonCode::retry_after;
}

}  // namespace troupe::actors
