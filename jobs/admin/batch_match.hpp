#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "jobs/admin/stored_values.hpp"
#include "jobs/admin/work_selection.hpp"

namespace troupe::node {

/// The jobs outside of a batch's outbox that a request selects, and the command that reaches just
/// those. A list, a dry run and a change all use it.
struct BatchMatch {
  /// Empty if no job of the batch can match, wherever it lies.
  [[nodiscard]] static std::optional<BatchMatch> of(const BatchFields& batch,
                                                    const WorkSelection& selection);

  [[nodiscard]] std::uint64_t count() const;

  control::WorkRow shared{};  ///< what all of its jobs have in common
  std::uint64_t open = 0;     ///< its jobs that have not ended
  /// The selected jobs: what the oldest of a group would show, and how many it has.
  std::vector<std::pair<control::WorkRow, std::uint64_t>> groups{};
  std::uint64_t vague = 0;  ///< left out, because their age is not known well enough
  /// Selected jobs in pages that `order` leaves as they are: for a retry all, because they have no
  /// backoff. For a cancel those behind older jobs that are not selected.
  std::uint64_t unreachable = 0;
  /// The tally cannot tell which jobs in backoff match. See add_backoff_jobs().
  bool lacks_backoff_jobs = false;
  SteerPausedJobs order{};
};

/// Reads the jobs of the match's batch that are in backoff in the store, and adds the selected ones
/// when it has read all. The references outlive it.
[[nodiscard]] actors::Task<base::Result<void>> add_backoff_jobs(const StoredValues& store,
                                                                const WorkSelection& selection,
                                                                BatchMatch& match);

}  // namespace troupe::node
