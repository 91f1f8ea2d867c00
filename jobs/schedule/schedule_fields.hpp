#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/calendar/cron_times.hpp"
#include "jobs/batch/batch_standing.hpp"

namespace troupe::node {

/// The stored fields of a ScheduleActor. Views read them from the store, without the actor.
struct ScheduleFields {
  static constexpr std::size_t runs_max = 20;
  static constexpr std::size_t expired_stages_max = 5;  ///< of one run, in one state
  /// Clocks that differ by less are taken for right, and the schedule just waits for the slower.
  static constexpr base::Duration clock_skew_max = std::chrono::minutes{5};
  /// After a clock was set back, it waits so long at most for runs that it may have forgotten.
  static constexpr base::Duration clock_wait_max = std::chrono::days{1};

  /// Beyond that, the two nearest spans become one.
  static constexpr std::size_t spans_max = 16;

  struct Span {
    base::WallTime first{};
    base::WallTime last{};
    TROUPE_MESSAGE(Span, first, last)
  };
  struct Run {
    control::ScheduleRun shown{};
    std::uint64_t round = 0;   ///< of its BatchStanding. 0 while its submit is on its way
    bool is_accepted = false;  ///< its batch knows that too, but expires
    TROUPE_MESSAGE(Run, shown, round, is_accepted)

    [[nodiscard]] bool is_open() const { return shown.outcome == "working"; }
  };
  /// All but the terms, in one field.
  struct Course {
    std::string name{};
    base::WallTime created{};
    std::optional<base::WallTime> next{};  ///< empty while it is paused
    base::WallTime last{};                 ///< when `next` was planned. Not before the last run
    std::vector<Run> runs{};               ///< the latest first
    std::uint64_t skipped = 0;
    /// The occurrences that have come, under any clock. Sorted, and empty after a node of 0.3.0.
    std::vector<Span> passed{};
    /// Those of `runs` that had not succeeded when their retention ended. Not inside a Run, whose
    /// stored form has no such field.
    std::vector<control::RunStage> expired_stages{};
    TROUPE_MESSAGE(Course, name, created, next, last, runs, skipped, passed, expired_stages)
  };

  control::SetSchedule terms{};
  Course course{};
  TROUPE_MESSAGE(ScheduleFields, terms, course)

  /// Of the occurrences that are due, the latest. Requires one.
  [[nodiscard]] base::WallTime latest_due(const actors::CronTimes& times, base::WallTime now) const;
  /// Whether a clock that was ahead of `now` has planned the next occurrence.
  [[nodiscard]] bool is_ahead_of(base::WallTime now) const;
  /// The first occurrence after `now` that has not come yet, by this clock or another.
  [[nodiscard]] base::WallTime next_due(const actors::CronTimes& times, base::WallTime now) const;
  /// Whether an occurrence that is due has run or was left out before a clock was set back.
  [[nodiscard]] bool has_passed(base::WallTime due, base::WallTime now) const;
  /// Remembers for good that this occurrence has come, and those of the runs.
  void note_passed(const actors::CronTimes& times, base::WallTime due);
  /// Keeps open_run() and the last run that has a batch, however many are skipped after it.
  void add(control::ScheduleRun run);
  /// No effect unless the batch is a stage of one of its runs.
  void note_stage(const std::string& id, const BatchStanding& standing);
  /// Null if it has none, or does not remember it.
  [[nodiscard]] Run* run_of(const std::string& batch);
  /// The latest run that is not over. An earlier one may have been retried.
  [[nodiscard]] const Run* open_run() const;
  /// The same for each attempt to submit that occurrence.
  [[nodiscard]] std::string batch_id(base::WallTime due, bool is_run_by_operator) const;
  [[nodiscard]] control::PlanBatch batch_at(base::WallTime due) const;
  [[nodiscard]] control::ScheduleStatus status(std::size_t runs = runs_max) const;
};

}  // namespace troupe::node
