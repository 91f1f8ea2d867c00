#pragma once

#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "jobs/admin/work_selection.hpp"
#include "jobs/batch/batch_reading.hpp"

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
  /// The tally cannot tell which jobs in backoff match. A BackoffSearch adds them.
  bool lacks_backoff_jobs = false;
  SteerPausedJobs order{};
};

/// Reads the jobs of a batch that are in backoff in the store, and adds the selected ones to a
/// match when it has read all. The references outlive it.
class BackoffSearch final : public BatchReading {
 public:
  BackoffSearch(BatchFields fields, const WorkSelection& selection, BatchMatch& match)
      : BatchReading(std::move(fields)) {
    begin(search(selection, match));
  }

 private:
  actors::Task<> search(const WorkSelection& selection, BatchMatch& match);
};

}  // namespace troupe::node
