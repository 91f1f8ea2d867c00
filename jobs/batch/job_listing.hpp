#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "jobs/batch/batch_reading.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Whether the fields of the filter that differ between the jobs of one sender select this job.
[[nodiscard]] bool is_selected_end(const control::WorkFilter& filter,
                                   const control::JobStatus& job);

/// Finds a page of the ended jobs of one batch. Jobs that have had failures come by their index, so
/// no other job is read for them. Any other selection comes from the latest end backwards.
class JobListing final : public BatchReading {
 public:
  /// `from` is next() of the page before.
  JobListing(BatchFields fields, control::WorkFilter filter, std::optional<std::uint64_t> from,
             std::size_t limit);

  /// Both are right between any two reads, so an owner may stop when its time is over. The jobs
  /// lack their contents.
  [[nodiscard]] std::vector<control::JobStatus> take_jobs() { return std::move(jobs_); }
  /// Empty after the last job.
  [[nodiscard]] std::optional<std::uint64_t> next() const { return next_; }

 private:
  actors::Task<> list_stories();
  actors::Task<> list_ends();
  void offer(control::JobStatus job);

  const control::WorkFilter filter_;
  const std::size_t limit_;
  std::optional<std::uint64_t> next_;  ///< the first index, or the position behind the next end
  std::vector<control::JobStatus> jobs_;
};

}  // namespace troupe::node
