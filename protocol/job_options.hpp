#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "base/wire/message.hpp"

namespace troupe::node::control {

/// What a submitter has said about the jobs of a batch or a schedule. The names are those of JSON.
/// batch_protocol.hpp puts them into its messages, whose flat form the releases have fixed.
struct JobOptions {
  std::optional<std::uint32_t> attempts{};
  base::Duration backoff = std::chrono::seconds{1};
  base::Duration timeout{};
  std::optional<int> priority{};  ///< empty: that of the message's type
  std::string key{};
  std::optional<base::Duration> retention{};
  std::optional<base::Duration> start_within{};
  std::uint32_t running_max = 0;
  bool free_stops = false;

  bool operator==(const JobOptions&) const = default;
  TROUPE_MESSAGE(JobOptions, attempts, backoff, timeout, priority, key, retention, start_within,
                 running_max, free_stops)
};

/// For people, in the order of the fields.
inline constexpr decltype(JobOptions::troupe_field_names()) job_option_meanings{
    "Maximum attempts of each job, the first included. 0: no limit. Without it, a job gives up "
    "after 25 failures",
    "The wait before the first retry. It doubles, up to an hour, or with attempts up to ten times "
    "this value",
    "The time limit of each attempt. 0s: none",
    "From -128 to 127. Higher ones begin first",
    "A label for filters. It prevents no duplicates. Without it, the batch's id",
    "How long a batch is kept after its last job. Without it, 24 hours, 7 days in a schedule, and "
    "30 days with failed jobs",
    "Jobs that have not begun within this time of the batch's start fail",
    "Maximum running jobs of the batch. 0: no limit",
    "A run that a drain or a shutdown stops uses no attempt"};
static_assert(!job_option_meanings.back().empty(), "each option has its meaning");

/// From structs that have the options as fields of their own. `limits` has the two of a BatchPlan.
template <class Terms, class Limits>
[[nodiscard]] JobOptions copy_job_options(const Terms& terms, const Limits& limits) {
  return {.attempts = terms.attempts,
          .backoff = terms.backoff,
          .timeout = terms.timeout,
          .priority = terms.priority,
          .key = terms.key,
          .retention = terms.retention,
          .start_within = limits.start_within != base::Duration{}
                              ? std::optional{limits.start_within}
                              : std::nullopt,
          .running_max = limits.running_max,
          .free_stops = terms.free_stops};
}
template <class Flat>
[[nodiscard]] JobOptions copy_job_options(const Flat& options) {
  return copy_job_options(options, options);
}

/// From a message, which says by two flags what was not given.
template <class Terms, class Limits>
[[nodiscard]] JobOptions read_job_options(const Terms& terms, const Limits& limits) {
  JobOptions options = copy_job_options(terms, limits);
  // A node of 0.6.0 may have stored a number beside the flag, which it does not know.
  if (terms.has_default_attempts && terms.attempts == 0) {
    options.attempts.reset();
  }
  if (!terms.has_own_retention && terms.retention == Terms{}.retention) {
    options.retention.reset();
  }
  return options;
}

/// Into a message. Without a priority in `options`, that of `terms` stays.
template <class Terms, class Limits>
void write_job_options(const JobOptions& options, Terms& terms, Limits& limits) {
  terms.attempts = options.attempts.value_or(0);
  terms.backoff = options.backoff;
  terms.timeout = options.timeout;
  terms.priority = options.priority.value_or(terms.priority);
  terms.key = options.key;
  terms.retention = options.retention.value_or(Terms{}.retention);
  limits.start_within = options.start_within.value_or(base::Duration{});
  limits.running_max = options.running_max;
  terms.free_stops = options.free_stops;
  terms.has_default_attempts = !options.attempts;
  terms.has_own_retention = options.retention.has_value();
}

}  // namespace troupe::node::control
