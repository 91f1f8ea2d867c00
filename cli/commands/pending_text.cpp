#include "cli/commands/pending_text.hpp"

#include <fmt/format.h>

#include <cstdlib>

#include "base/text/time_text.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

std::string last_failure_text(std::uint32_t failures, const std::string& failure) {
  if (failure.empty()) {
    return {};
  }
  return failures > 0 ? fmt::format("; attempt {} failed: {}", failures, failure) : "; " + failure;
}

}  // namespace

std::string delivery_text(const control::DeliveryRow& row) {
  return fmt::format("{} to '{}', {} old{}{}{}{}", row.message.empty() ? "a message" : row.message,
                     row.to, duration_text(std::chrono::milliseconds{row.age_ms}),
                     row.is_recalled ? ", recalled" : "",
                     row.count > 1 ? fmt::format(", {} behind it", row.count - 1) : "",
                     row.running > 0 ? fmt::format(", {} running", row.running) : "",
                     last_failure_text(row.failures, row.failure));
}

std::string reminder_text(const control::ReminderRow& row) {
  const std::string span = uptime_text(std::abs(row.in_ms));
  return fmt::format("{}{} at {}, {}{}{}", row.message, row.key.empty() ? "" : " '" + row.key + "'",
                     base::exact_text(std::chrono::floor<std::chrono::seconds>(row.time)),
                     row.in_ms < 0 ? span + " overdue" : "in " + span,
                     row.schedule.empty() ? "" : ", on the schedule " + row.schedule,
                     last_failure_text(row.failures, row.failure));
}

}  // namespace troupe::cli
