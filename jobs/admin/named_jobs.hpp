#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/state/job_id.hpp"
#include "jobs/admin/stored_values.hpp"
#include "jobs/admin/work_selection.hpp"
#include "protocol/limited_request.hpp"

namespace troupe::node {

/// Shows and steers the jobs that a request names as "BATCH/INDEX". Only its batch knows where such
/// a job is, and it may be in no outbox. Belongs to one coroutine.
class NamedJobs {
 public:
  struct Job {
    control::JobStatus status;
    control::WorkRow row;
  };

  /// With `limits`, serve() passes over the jobs that its key may not use. `store` and `limits`
  /// outlive it.
  NamedJobs(actors::ActorSystem& system, const StoredValues& store, base::TimePoint deadline,
            const LimitedRequest* limits = nullptr)
      : system_(system), store_(store), deadline_(deadline), limits_(limits) {}

  /// Fails with not_found if there is no such batch or job.
  [[nodiscard]] actors::Task<base::Result<Job>> find(actors::BatchJobId id) const;
  /// Lists or changes those that the request selects, and takes their ids out of it. Returns
  /// whether it still selects other work. The arguments outlive the coroutine.
  [[nodiscard]] actors::Task<bool> serve(ScanWork& request, ScanResult& result) const;

 private:
  [[nodiscard]] actors::Task<base::Result<bool>> matches(const WorkSelection& selection,
                                                         actors::BatchJobId id,
                                                         control::WorkRow row) const;
  [[nodiscard]] actors::Task<> change(const ScanWork& request, Job job, ScanResult& result) const;
  template <class M>
  [[nodiscard]] actors::Ask<typename M::Reply> ask(const std::string& batch, M message) const;

  actors::ActorSystem& system_;
  const StoredValues& store_;
  const base::TimePoint deadline_;
  const LimitedRequest* const limits_;
};

}  // namespace troupe::node
