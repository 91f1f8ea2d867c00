#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.hpp"

// These repeat the fields of control::JobOptions, because a designated initialiser cannot name
// those of a base. control::copy_job_options() reads them.

namespace troupe {

/// For Client::submit(). The options of a job are those of Actor::deliver().
struct BatchOptions {
  /// Names the batch in the cluster. A submit with the same id and the same messages adds no job.
  /// Empty: a random one.
  std::string id{};
  /// How often each job may begin. 0: no limit. Without it, a job gives up after 25 failures.
  std::optional<std::uint32_t> attempts{};
  /// The pause after a job's first failure. It doubles with each one: up to an hour, or with
  /// `attempts` up to ten times as much.
  base::Duration backoff = std::chrono::seconds{1};
  /// How long each attempt may run. 0: no limit.
  base::Duration timeout{};
  /// From -128 to 127, and higher ones begin first. Without it, the message's `priority` counts.
  std::optional<int> priority{};
  /// For `troupe work`. Empty: the id.
  std::string key{};
  /// How long the results stay after the last job has ended. Without it, 24 hours, or 30 days while
  /// jobs have failed.
  std::optional<base::Duration> retention{};
  /// No job begins before so much time has passed since the first submit. Up to 10 years.
  base::Duration delay{};
  /// The same until a time of the wall clock, instead of a delay.
  std::optional<base::WallTime> start_at{};
  /// A job that has not begun so long after the batch's start fails as not_started. 0: no limit.
  base::Duration start_within{};
  /// How many of its jobs may run at a time. 0: no limit.
  std::uint32_t running_max = 0;
  /// The ids of batches that exist. This one starts when all of their jobs have replied.
  std::vector<std::string> after{};
  /// A run that a drain or the shutdown of its worker stops uses none of `attempts`.
  bool free_stops = false;
};

namespace clients {

/// For Client::set_schedule(). All but `zone` and `overlap` are those of BatchOptions.
struct ScheduleOptions {
  /// In which the cron text is read, such as "Europe/Berlin".
  std::string zone = "UTC";
  std::optional<std::uint32_t> attempts{};
  base::Duration backoff = std::chrono::seconds{1};
  base::Duration timeout{};
  std::optional<int> priority{};
  std::string key{};
  /// Without it, 7 days, or 30 days while jobs have failed.
  std::optional<base::Duration> retention{};
  base::Duration start_within{};
  std::uint32_t running_max = 0;
  /// Submit an occurrence although the last one is not over. Otherwise it is skipped.
  bool overlap = false;
  bool free_stops = false;
};

}  // namespace clients
}  // namespace troupe
