#include "clients/cpp/client.hpp"

#include <algorithm>
#include <iterator>

#include "clients/cpp/job_session.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "clients/cpp/pool_link.hpp"
#include "clients/cpp/schedule_link.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe {

namespace {

/// Less than a PatientAsk waits for one attempt.
constexpr std::uint32_t cancel_wait_ms = 15'000;

Client::SteeredPool send_pool_command(clients::Session session,
                                      const node::control::SteerPool& command,
                                      const std::string& verb) {
  // A command that came minutes late could undo a later one of somebody else.
  session.patience = session.timeout;
  auto steered = clients::PatientAsk{session,
                                     clients::request_of(node::control::actor_name, command, {},
                                                         clients::Repeat::always),
                                     "cannot " + verb + " the pool '" + command.pool + "'"}
                     .get<node::control::PoolSteered>();
  const node::control::PoolRule& rule = steered.after;
  return {.is_paused = rule.paused_since.has_value(),
          .limits = {rule.running_jobs_max, rule.jobs_per_second},
          .is_known = steered.is_known,
          .unanswered = std::move(steered.unanswered)};
}

}  // namespace

clients::JobClient::JobClient(const actors::JobContext& job) : Client(session_of_job(job)) {}

std::vector<BatchStatus> Client::batches(const std::string& prefix) const {
  namespace control = node::control;
  std::vector<BatchStatus> all;
  control::ListBatches request{.prefix = prefix};
  do {
    auto page = clients::PatientAsk{session_,
                                    clients::request_of(control::actor_name, request, {},
                                                        clients::Repeat::always),
                                    "cannot list the batches"}
                    .get<control::BatchList>();
    std::ranges::move(page.batches, std::back_inserter(all));
    request.after = std::move(page.next);
  } while (!request.after.empty());
  return all;
}

Client::PoolCounts Client::count_pool(const std::string& pool) const {
  namespace control = node::control;
  const std::string failure = "cannot count the pool '" + pool + "'";
  const control::WorkLoad request{.receiver = pool};
  const auto load =
      clients::PatientAsk{
          session_, clients::request_of(control::actor_name, request, {}, clients::Repeat::always),
          failure}
          .get<control::WorkLoadReply>();
  const auto row = std::ranges::find(load.receivers, pool, &control::ReceiverLoad::receiver);
  if (row == load.receivers.end() || !row->is_pool) {
    if (!load.partial.empty()) {
      throw ClientError{failure, base::Errc::unavailable,
                        "no such pool is known, but " + load.partial.front().text};
    }
    throw ClientError{failure, base::Errc::not_found,
                      "no such pool is known; those of a pattern count as one, such as render/*"};
  }
  PoolCounts counts{*row, load.age_ms};
  for (const control::CountsGap& gap : load.partial) {
    counts.partial.push_back(gap.text);
  }
  return counts;
}

std::uint64_t Client::retry_failed(const std::string& pool, const FailedJobFilter& filter) const {
  return clients::steer_failed_jobs(session_, {pool, filter.failure, filter.since, filter.until});
}

std::uint64_t Client::accept_failed(const std::string& pool) const {
  return clients::steer_failed_jobs(session_, {.receiver = pool, .accepts = true});
}

std::string Client::logs(const std::string& job) const {
  return clients::read_job_output(session_, {.id = job});
}

std::vector<std::string> Client::cancel_batches(const std::string& prefix) const {
  namespace control = node::control;
  const std::string failure = "cannot cancel the batches that begin with '" + prefix + "'";
  if (prefix.empty()) {
    throw ClientError{failure, base::Errc::invalid_argument,
                      "an empty prefix would cancel every batch; give the beginning of their ids"};
  }
  const control::CancelWork command{
      .filter = {.sender = control::batch_prefix + prefix}, .all = true, .wait_ms = cancel_wait_ms};
  std::vector<std::string> ids;
  for (;;) {
    auto done =
        clients::PatientAsk{
            session_,
            clients::request_of(control::actor_name, command, {}, clients::Repeat::always), failure}
            .get<control::WorkChanged>();
    std::ranges::move(done.batches, std::back_inserter(ids));
    if (done.unanswered.empty() && done.unknown.empty()) {
      break;
    }
    // A large tree of batches may need more than one request. Without progress, none would help.
    if (done.changed == 0) {
      throw ClientError{failure, base::Errc::unavailable,
                        (done.unknown.empty() ? done.unanswered.front() + " has not answered"
                                              : done.unknown.front()) +
                            "; some may go on, so cancel them again"};
    }
  }
  std::ranges::sort(ids);
  ids.erase(std::unique(ids.begin(), ids.end()), ids.end());
  return ids;
}

Client::ScheduleChanged Client::store_schedule(const clients::Session& session,
                                               const std::string& name, const std::string& cron,
                                               node::control::SubmitBatch jobs,
                                               const ScheduleOptions& options) {
  node::control::SetSchedule command{
      .to = std::move(jobs.to),
      .message = std::move(jobs.message),
      .cron = cron,
      .zone = options.zone,
      .messages = std::move(jobs.messages),
      .options = {.priority = jobs.priority, .overlaps = options.overlap, .is_typed = true},
      .char_spans = std::move(jobs.char_spans)};
  node::control::set_job_options(command.options, node::control::copy_job_options(options));
  return clients::ScheduleLink{session, name}.set(command);
}

Client::ScheduleStatus Client::schedule(const std::string& name) const {
  return clients::ScheduleLink{session_, name}.show();
}

std::vector<Client::ScheduleStatus> Client::schedules(const std::string& prefix) const {
  return clients::ScheduleLink::list(session_, prefix);
}

Client::ScheduleStatus Client::run_schedule(const std::string& name) const {
  return clients::ScheduleLink{session_, name}.run();
}

Client::ScheduleStatus Client::pause_schedule(const std::string& name) const {
  return clients::ScheduleLink{session_, name}.pause(false);
}

Client::ScheduleStatus Client::resume_schedule(const std::string& name) const {
  return clients::ScheduleLink{session_, name}.pause(true);
}

Client::ScheduleStatus Client::remove_schedule(const std::string& name) const {
  return clients::ScheduleLink{session_, name}.remove();
}

Client::SteeredPool Client::pause_pool(const std::string& pool) const {
  return send_pool_command(session_, {.pool = pool, .pauses = true}, "pause");
}

Client::SteeredPool Client::resume_pool(const std::string& pool) const {
  return send_pool_command(session_, {.pool = pool, .pauses = false}, "resume");
}

Client::SteeredPool Client::limit_pool(const std::string& pool, const PoolLimits& limits) const {
  return send_pool_command(session_,
                           {.pool = pool,
                            .running_jobs_max = limits.running_jobs_max,
                            .jobs_per_second = limits.jobs_per_second},
                           "limit");
}

Client::SteeredPool Client::reset_pool_limits(const std::string& pool) const {
  return send_pool_command(session_, {.pool = pool, .resets_limits = true}, "reset the limits of");
}

}  // namespace troupe
