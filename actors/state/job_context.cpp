#include "actors/state/job_context.hpp"

#include <algorithm>
#include <chrono>

#include "base/text/time_text.hpp"

namespace troupe::actors {

namespace {

constexpr std::string_view retry_after_prefix = "it asks for a retry after ";

std::string retry_after_text(base::Duration delay, std::string_view why) {
  const auto bounded = std::chrono::ceil<std::chrono::milliseconds>(
      std::clamp<base::Duration>(delay, std::chrono::milliseconds{1}, std::chrono::days{365}));
  return (std::string{retry_after_prefix} + base::exact_text(bounded))
      .append(why.empty() ? "" : ": ")
      .append(why);
}

}  // namespace

RetryAfter::RetryAfter(base::Duration delay, std::string_view why)
    : std::runtime_error(retry_after_text(delay, why)) {}

std::optional<base::Duration> RetryAfter::delay_in(std::string_view reason) {
  if (!reason.starts_with(retry_after_prefix)) {
    return std::nullopt;
  }
  reason.remove_prefix(retry_after_prefix.size());
  return base::parse_duration(reason.substr(0, reason.find(':')));
}

}  // namespace troupe::actors
