#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "actors/actor_system.hpp"
#include "jobs/admin/awake_senders.hpp"
#include "jobs/admin/output_cursor.hpp"
#include "jobs/admin/scatter_gather.hpp"
#include "jobs/admin/work_desk.hpp"
#include "jobs/admin/work_scan.hpp"
#include "jobs/batch/batch_fences.hpp"
#include "protocol/limited_request.hpp"

namespace troupe::node {

/// Lists and changes the work of the whole cluster. The control service forwards these requests.
///
/// It has a thread of its own: sorting 100,000 rows must not delay heartbeats, and it has to answer
/// while jobs block all workers.
class WorkActor final : public actors::Actor {
 public:
  using Protocol =
      actors::Protocol<control::ListWork, control::ReadOutput, ReadRunOutputs, control::ShowWork,
                       control::RetryWork, control::CancelWork, control::ListBatches, ScanWork,
                       control::ListEndedJobs, control::OutlineWork, control::ListSchedules,
                       control::SteerFailedJobs, control::ListBlockedBatches, LimitedRequest>;
  static constexpr bool reentrant = true;

  explicit WorkActor(std::shared_ptr<const WorkDesk> desk) : desk_(std::move(desk)) {}

  actors::Task<control::WorkPage> on(control::ListWork request);
  actors::Task<control::WorkDetails> on(control::ShowWork request);
  actors::Task<control::WorkDetails> on(control::OutlineWork request);
  actors::Task<control::JobOutput> on(control::ReadOutput request);
  ReadRunOutputs::Reply on(const ReadRunOutputs& request);
  actors::Task<control::EndedJobs> on(control::ListEndedJobs request);
  actors::Task<control::WorkChanged> on(control::RetryWork request);
  actors::Task<control::WorkChanged> on(control::CancelWork request);
  actors::Task<control::FailedJobsSteered> on(control::SteerFailedJobs request);
  actors::Task<control::BlockedBatches> on(control::ListBlockedBatches request);
  actors::Task<control::BatchList> on(control::ListBatches request);
  actors::Task<control::ScheduleList> on(control::ListSchedules request);
  actors::Task<ScanResult> on(ScanWork request);
  /// The reply has the type of the request inside.
  actors::Task<> on(LimitedRequest request, actors::ReplyTo<void> reply);

 private:
  /// Throws Refusal if the store cannot be opened.
  [[nodiscard]] WorkDesk::View view_with_store() const;
  [[nodiscard]] StoredValues stored_values(std::uint32_t wait_ms) const;
  actors::Task<control::WorkDetails> show(std::string id);
  actors::Task<std::optional<control::WorkDetails>> show_open(std::string id,
                                                              std::vector<std::string>& unknown);
  /// A ScatterGather, and the jobs that the filter names as "BATCH/INDEX".
  actors::Task<ScanResult> gather_with_named_jobs(ScanWork request,
                                                  const LimitedRequest* limits = nullptr);
  actors::Task<control::WorkChanged> change(ScanWork request, bool allows_all,
                                            const LimitedRequest* limits = nullptr);
  // For a key with patterns. They throw ForeignJob if it may not use one of the jobs. `limits`
  // outlives them.
  actors::Task<control::WorkDetails> show_own(std::string id, const LimitedRequest& limits);
  actors::Task<control::JobOutput> read_own(control::ReadOutput request,
                                            const LimitedRequest& limits);
  actors::Task<control::WorkChanged> change_own(const LimitedRequest& limits);

  const std::shared_ptr<const WorkDesk> desk_;
  AwakeSenders awake_;
  ScatterGather::Listed listed_;
};

}  // namespace troupe::node

// Its dispatch is compiled once, beside its handlers.
extern template const troupe::actors::ActorType&
troupe::actors::actor_type<troupe::node::WorkActor>();
