#pragma once

#include <cstdint>

#include "actors/state/delivery.hpp"
#include "jobs/batch/batch_fields.hpp"

// How the end of a job, and its retry, change what a batch has stored. For the batch's handlers.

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
