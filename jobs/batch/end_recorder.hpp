#pragma once

#include <cstdint>

#include "actors/state/delivery.hpp"
#include "jobs/batch/batch_fields.hpp"

// Records in a batch's state that a job has ended, or that it is retried. The batch's handlers call
// these functions, so the records share one commit with the job's removal from the outbox.
//
// One end makes up to four records, because each reader needs another part of it:
//
//   record       is written for                      is read by
//   BatchResult  each job                            clients that fetch replies and errors
//   JobEnd       each job                            lists of jobs, which must not load replies
//   FailedJob    a job that failed or was cancelled  a retry, which needs the job's message
//   JobStory     a job with a failure or a warning   views of the job's attempts
//
// A job's *index* is its place among the batch's messages, and its *position* is its place among
// the results. For example, job 7 is the first to end, and has failed. It gets all four records, at
// position 0. After a retry it is the next to end, and gets a second result, at position 1.
// Results are only appended, so that a reader can always continue from its position.

namespace troupe::node {

inline constexpr std::size_t last_failure_bytes_max = 300;

/// Adds the job's result, its JobEnd, and for a job that has had a failure its JobStory. A job
/// without a reply keeps its message.
void record_end(BatchFields& batch, actors::DeferredValues& values, std::uint64_t index,
                base::ByteView message, const actors::DeliveryEnd& end, base::WallTime now);
/// A failed job leaves for the outbox, or ends anew. Removes its story, and returns the AttemptLog
/// with which it goes on.
[[nodiscard]] base::Bytes record_retry(const BatchFields& batch, actors::DeferredValues& values,
                                       const FailedJob& job);
/// Takes one job that has failed or was cancelled out of the batch's counts, for its retry.
void uncount_failure(BatchFields& batch, const control::JobStatus& job);

}  // namespace troupe::node
