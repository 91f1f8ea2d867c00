#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <vector>

#include "jobs/batch/batch_reading.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

struct FailuresSifted {
  std::uint64_t seen = 0;  ///< failed jobs
  std::uint64_t retried = 0;
  bool is_done = false;
  TROUPE_MESSAGE(FailuresSifted, seen, retried, is_done)
};
/// From a node to a batch: one step of a retry of the failed jobs that match. Refused with
/// unavailable while the jobs of a RetryBatch are still being read.
struct SiftFailures {
  using Reply = FailuresSifted;
  control::WorkFilter filter{};
  std::uint64_t until = 0;  ///< the end of BatchFields::failures before the first step
  TROUPE_MESSAGE(SiftFailures, filter, until)
};

/// Retries the selected jobs in the first pages of a batch's failures, however many there are.
///
/// A batch can only note that all failures before a position are past, and a few exceptions. So the
/// jobs that stay failed move to the end of the failures and of the results, with their histories.
/// The selected ones wait among the BackoffJobs, where they need no memory.
class FailureSifter final : public BatchReading {
 public:
  /// Requires failures that all lie in pages, and of which none awaits a retry.
  FailureSifter(BatchFields fields, SiftFailures command);

  /// For the actor's turn, after the reads. Changes nothing if another command has come between.
  [[nodiscard]] FailuresSifted apply(BatchFields& present, actors::DeferredValues& values,
                                     BackoffJobs& backoff, base::WallTime now);

 private:
  struct Job {
    FailedJob record;
    JobEnd end{};
    std::optional<JobStory> story{};
  };

  actors::Task<> read_jobs();
  static void move_to_end(BatchFields& present, actors::DeferredValues& values, Job job);

  const SiftFailures command_;
  std::vector<PagedLog::Page> pages_;
  std::vector<Job> jobs_;
  std::size_t ends_found_ = 0;
};

}  // namespace troupe::node
