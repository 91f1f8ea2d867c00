#pragma once

#include "jobs/admin/stored_batches.hpp"
#include "jobs/admin/work_desk.hpp"
#include "jobs/batch/batch_fences.hpp"

namespace troupe::node {

/// Brings a cancel or a retry by a filter to the batches, for their jobs that are in no outbox, or
/// cancels batches as a whole.
///
/// Belongs to one coroutine, and all references outlive that. A batch that cannot be read or does
/// not answer is named in the result, and holds up no other.
class BatchChanges {
 public:
  BatchChanges(actors::ActorSystem& system, const WorkDesk& desk) : system_(system), desk_(desk) {}

  /// Takes the batches that it cancels as a whole out of the request, and the time that it has
  /// used. A quarter of that time always remains.
  [[nodiscard]] actors::Task<control::WorkChanged> change(ScanWork& request) const;
  /// The two halves of a change that needs no idle batch.
  [[nodiscard]] actors::Task<StoredBatches::Selection> select(const ScanWork& request) const;
  [[nodiscard]] actors::Task<> order(const StoredBatches::Selection& selected, ScanWork& request,
                                     control::WorkChanged& result) const;
  /// A node that does not answer goes without it, and cancel_late_batches() finds its new batches.
  [[nodiscard]] actors::Task<> set_fence(FenceBatches fence) const;
  /// A job that runs may submit further batches until it has heard of the cancel. So this ends only
  /// when each selected job has ended or is stopping.
  [[nodiscard]] actors::Task<> cancel_late_batches(ScanWork request, base::TimePoint deadline,
                                                   control::WorkChanged& changed) const;

 private:
  [[nodiscard]] base::TimePoint now() const { return system_.clock().now(); }
  [[nodiscard]] actors::Task<std::size_t> count_stopping_jobs(const ScanWork& request) const;
  [[nodiscard]] actors::Task<> change_busy(ScanWork& request, control::WorkChanged& result) const;
  [[nodiscard]] actors::Ask<control::BatchStatus> ask(const BatchMatch& batch,
                                                      const ScanWork& request) const;

  actors::ActorSystem& system_;
  const WorkDesk& desk_;
};

}  // namespace troupe::node
