#pragma once

#include "actors/state/job_id.hpp"
#include "jobs/admin/stored_values.hpp"
#include "jobs/admin/work_selection.hpp"
#include "protocol/limited_request.hpp"

// Shows and steers the jobs that a request names as "BATCH/INDEX". Only its batch knows where such
// a job is, and it may be in no outbox. The references outlive the coroutines.

namespace troupe::node {

struct NamedJob {
  control::JobStatus status;
  control::WorkRow row;
};

/// Fails with not_found if there is no such batch or job.
[[nodiscard]] actors::Task<base::Result<NamedJob>> find_named_job(const StoredValues& store,
                                                                  actors::BatchJobId id);
/// Lists or changes those that the request selects, and takes their ids out of it. Returns whether
/// it still selects other work. With `limits`, it passes over the jobs that its key may not use.
[[nodiscard]] actors::Task<bool> serve_named_jobs(const StoredValues& store,
                                                  const LimitedRequest* limits, ScanWork& request,
                                                  ScanResult& result);

}  // namespace troupe::node
