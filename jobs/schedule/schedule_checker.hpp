#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/state_store.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

struct ScheduleFields;

/// Finds the stages of a schedule's last runs, and judges whether it needs a person. A run does not
/// know its stages, so they are found in the store by their ids. Its owner makes the reads.
///
/// Not thread-safe.
class ScheduleChecker {
 public:
  static constexpr std::size_t stages_read_max = 10'000;  ///< of one run
  static constexpr std::size_t stages_shown_max = 20;
  /// Longer than a schedule waits for its open run, or for the lease of a dead node.
  static constexpr base::Duration late_after = std::chrono::minutes{2};

  /// See control::ListSchedules::checked_runs. It is not 0.
  ScheduleChecker(const ScheduleFields& schedule, std::size_t checked_runs);

  /// Empty once it has read all.
  [[nodiscard]] std::optional<base::StateStore::PageQuery> wanted() const;
  /// The answer to wanted().
  void take(const base::StateStore::Page& page);
  /// The runs that it has not read yet are partial.
  [[nodiscard]] control::ScheduleCheck result(base::WallTime now) const;
  [[nodiscard]] const control::ScheduleStatus& schedule() const { return schedule_; }

 private:
  struct Run {
    control::ScheduleRun shown;
    control::RunStages stages;
    bool is_accepted = false;

    /// Its own batch may end as soon as it has submitted the stages, which proves little.
    [[nodiscard]] bool is_decided() const {
      return shown.outcome != "working" && (stages.open == 0 || stages.failed > 0);
    }
  };

  [[nodiscard]] control::ScheduleCheck verdict(base::WallTime now) const;

  control::ScheduleStatus schedule_;
  std::vector<Run> runs_;                   ///< the latest first
  std::vector<control::RunStage> expired_;  ///< without those that are still in the store
  std::size_t decided_runs_wanted_;
  std::size_t next_run_ = 0;
  std::string after_;
};

}  // namespace troupe::node
