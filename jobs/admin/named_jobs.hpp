#pragma once

#include <optional>
#include <string>
#include <utility>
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

  /// With `limits`, serve() passes over the jobs that its key may not use. They outlive it.
  explicit NamedJobs(StoredValues store, const LimitedRequest* limits = nullptr)
      : store_(std::move(store)), limits_(limits) {}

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

  const StoredValues store_;
  actors::ActorSystem& system_ = store_.system();
  const LimitedRequest* const limits_;
};

}  // namespace troupe::node
