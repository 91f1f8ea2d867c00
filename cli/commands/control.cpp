#include "cli/commands/control.hpp"

#include "cli/payload/json.hpp"

namespace troupe::cli {

namespace {

/// The body of the reply, or a problem.
Checked<base::Bytes> reply_of(const Asking& asking, Request&& request) {
  auto answer = asking.cluster.request(request);
  if (!answer.ok()) {
    return problem_of_connection(answer.error(), asking.servers);
  }
  if (auto* body = std::get_if<base::Bytes>(&*answer)) {
    return std::move(*body);
  }
  if (const auto* failure = std::get_if<Failure>(&*answer)) {
    return problem_of_control_failure(*failure, asking.servers);
  }
  return Problem{ExitCode::internal,
                 "a receipt came instead of the control service's reply",
                 {},
                 "use the troupe program of the cluster's release"};
}

}  // namespace

template <class Message>
Checked<base::Bytes> ask_control_body(const Asking& asking, const Message& message) {
  return reply_of(asking, {.target = control::actor_name,
                           .type = base::fnv1a(Message::troupe_message_name()),
                           .body = base::to_wire_by_name(message),
                           .timeout = asking.timeout});
}

template <class Message>
Checked<typename Message::Reply> ask_control(const Asking& asking, const Message& message) {
  return reply_in<typename Message::Reply>(ask_control_body(asking, message));
}

template <class Message>
Value to_value(const Message& message) {
  return decode_value(base::to_compact_by_name(message).bytes).value();
}

template Checked<control::StatusReply> ask_control(const Asking&, const control::Status&);
template Checked<control::ListReply> ask_control(const Asking&, const control::List&);
template Checked<control::TreeReply> ask_control(const Asking&, const control::Tree&);
template Checked<control::StartReply> ask_control(const Asking&, const control::Start&);
template Checked<control::TypesReply> ask_control(const Asking&, const control::Types&);
template Checked<control::DescribeReply> ask_control(const Asking&, const control::Describe&);
template Checked<control::WhyReply> ask_control(const Asking&, const control::Why&);
template Checked<control::NameRow> ask_control(const Asking&, const control::Spawn&);
template Checked<control::NameRow> ask_control(const Asking&, const control::Stop&);
template Checked<control::DrainReply> ask_control(const Asking&, const control::Drain&);
template Checked<control::LostNode> ask_control(const Asking&, const control::RemoveNode&);
template Checked<control::CordonReply> ask_control(const Asking&, const control::Cordon&);
template Checked<control::RebalanceReply> ask_control(const Asking&, const control::Rebalance&);
template Checked<control::LedgerReply> ask_control(const Asking&, const control::Ledger&);
template Checked<control::StatesReply> ask_control(const Asking&, const control::States&);
template Checked<control::StateReply> ask_control(const Asking&, const control::ReadState&);
template Checked<control::StateSet> ask_control(const Asking&, const control::SetState&);
template Checked<control::StateErased> ask_control(const Asking&, const control::EraseState&);
template Checked<control::DeliveryRow> ask_control(const Asking&, const control::Recall&);
template Checked<control::HealthReply> ask_control(const Asking&, const control::Health&);
template Checked<control::TopReply> ask_control(const Asking&, const control::Top&);
template Checked<control::EventsReply> ask_control(const Asking&, const control::Events&);
template Checked<control::ListenReply> ask_control(const Asking&, const control::Listen&);
template Checked<control::SpansReply> ask_control(const Asking&, const control::Spans&);
template Checked<control::Published> ask_control(const Asking&, const control::Publish&);
template Checked<control::WorkLoadReply> ask_control(const Asking&, const control::WorkLoad&);
template Checked<control::FailedJobsSteered> ask_control(const Asking&,
                                                         const control::SteerFailedJobs&);
template Checked<control::BlockedBatches> ask_control(const Asking&,
                                                      const control::ListBlockedBatches&);
template Checked<control::WorkPage> ask_control(const Asking&, const control::ListWork&);
template Checked<control::WorkDetails> ask_control(const Asking&, const control::ShowWork&);
template Checked<control::WorkChanged> ask_control(const Asking&, const control::RetryWork&);
template Checked<control::WorkChanged> ask_control(const Asking&, const control::CancelWork&);
template Checked<control::BatchList> ask_control(const Asking&, const control::ListBatches&);
template Checked<control::EndedJobs> ask_control(const Asking&, const control::ListEndedJobs&);
template Checked<control::WorkDetails> ask_control(const Asking&, const control::OutlineWork&);
template Checked<control::JobOutput> ask_control(const Asking&, const control::ReadOutput&);
template Checked<control::RunningJobsReply> ask_control(const Asking&, const control::RunningJobs&);
template Checked<control::PoolSteered> ask_control(const Asking&, const control::SteerPool&);
template Checked<control::ScheduleList> ask_control(const Asking&, const control::ListSchedules&);
template Checked<base::Bytes> ask_control_body(const Asking&, const control::ListWork&);

template Value to_value(const control::TopReply&);
template Value to_value(const control::EventsReply&);
template Value to_value(const control::SpansReply&);
template Value to_value(const control::Published&);
template Value to_value(const control::StatusReply&);
template Value to_value(const control::NameRow&);
template Value to_value(const control::TreeRow&);
template Value to_value(const control::StartReply&);
template Value to_value(const control::WhyReply&);
template Value to_value(const control::TypesReply&);
template Value to_value(const control::DrainReply&);
template Value to_value(const control::LostNode&);
template Value to_value(const control::CordonReply&);
template Value to_value(const control::RebalanceReply&);
template Value to_value(const control::StatesReply&);
template Value to_value(const control::StateErased&);
template Value to_value(const control::StateSet&);
template Value to_value(const control::DeliveryRow&);
template Value to_value(const control::LedgerReply&);
template Value to_value(const control::HealthReply&);
template Value to_value(const control::FailedJobsSteered&);
template Value to_value(const control::BlockedBatch&);
template Value to_value(const control::WorkPage&);
template Value to_value(const control::WorkChanged&);
template Value to_value(const control::BatchStatus&);
template Value to_value(const control::EndedJobs&);
template Value to_value(const control::JobStatus&);
template Value to_value(const control::JobAttempt&);
template Value to_value(const control::JobOutput&);
template Value to_value(const control::ScheduleCheck&);
template Value to_value(const control::PoolRule&);
template Value to_value(const control::PoolSteered&);
template Value to_value(const control::ScheduleStatus&);

}  // namespace troupe::cli
