#include "clients/cpp/client.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "base/log.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe {

namespace clients {

namespace control = node::control;

namespace {

/// Less than a PatientAsk waits for one attempt.
constexpr std::uint32_t cancel_wait_ms = 15'000;

template <class M>
typename M::Reply ask_schedule(const Session& session, const std::string& name, const M& message,
                               std::string_view verb) {
  const std::string failure = fmt::format("cannot {} the schedule '{}'", verb, name);
  if (name.empty() || name.size() > control::schedule_name_bytes_max) {
    throw ClientError{failure, base::Errc::invalid_argument,
                      fmt::format("a name has 1 to {} bytes", control::schedule_name_bytes_max)};
  }
  const Repeat repeat = actors::is_idempotent<M> ? Repeat::always : Repeat::if_not_run;
  return PatientAsk{session, request_of(control::schedule_prefix + name, message, {}, repeat),
                    failure, false}
      .template get<typename M::Reply>();
}

/// A key with patterns may steer a schedule only if the command names its pool and its message.
template <class M>
control::ScheduleStatus steer_schedule(const Session& session, const std::string& name, M command,
                                       std::string_view verb) {
  control::ScheduleStatus before = ask_schedule(session, name, control::ShowSchedule{}, verb);
  command.to = std::move(before.to);
  command.message = std::move(before.message);
  return ask_schedule(session, name, command, verb).status;
}

/// Takes all steps of the command, and returns how many jobs it has changed.
std::uint64_t steer_failed_jobs(const Session& session, control::SteerFailedJobs command) {
  const std::string failure = fmt::format("cannot {} all failed jobs of '{}'",
                                          command.accepts ? "accept" : "retry", command.receiver);
  control::FailedJobsSteered done;
  do {
    // A repeat would give new attempts to the jobs that have failed again meanwhile.
    const Repeat repeat = command.accepts ? Repeat::always : Repeat::if_not_run;
    done = ask_control(session, command, failure, repeat);
    command.after = done.next;
  } while (!command.after.empty());
  if (!done.unknown.empty()) {
    throw ClientError{failure, base::Errc::unavailable,
                      fmt::format("{}; {} are done, so call it again for the rest",
                                  done.unknown.front(), done.changed)};
  }
  return done.changed;
}

Client::SteeredPool steer_pool(Session session, const control::SteerPool& command,
                               const std::string& verb) {
  // A command that came minutes late could undo a later one of somebody else.
  session.patience = session.timeout;
  auto steered =
      ask_control(session, command, "cannot " + verb + " the pool '" + command.pool + "'");
  const control::PoolRule& rule = steered.after;
  return {.is_paused = rule.paused_since.has_value(),
          .limits = {rule.running_jobs_max, rule.jobs_per_second},
          .is_known = steered.is_known,
          .unanswered = std::move(steered.unanswered)};
}

}  // namespace
}  // namespace clients

std::vector<BatchStatus> Client::batches(const std::string& prefix) const {
  std::vector<BatchStatus> all;
  node::control::ListBatches request{.prefix = prefix};
  do {
    auto page = clients::ask_control(session_, request, "cannot list the batches");
    std::ranges::move(page.batches, std::back_inserter(all));
    request.after = std::move(page.next);
  } while (!request.after.empty());
  return all;
}

Client::PoolCounts Client::count_pool(const std::string& pool) const {
  namespace control = node::control;
  const std::string failure = "cannot count the pool '" + pool + "'";
  const auto load = clients::ask_control(session_, control::WorkLoad{.receiver = pool}, failure);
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
  const std::string failure = "cannot cancel the batches that begin with '" + prefix + "'";
  if (prefix.empty()) {
    throw ClientError{failure, base::Errc::invalid_argument,
                      "an empty prefix would cancel every batch; give the beginning of their ids"};
  }
  const node::control::CancelWork command{
      .filter = {.sender = node::control::batch_prefix + prefix},
      .all = true,
      .wait_ms = clients::cancel_wait_ms};
  std::vector<std::string> ids;
  for (;;) {
    auto done = clients::ask_control(session_, command, failure);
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
  return clients::ask_schedule(session, name, command, "set");
}

Client::ScheduleStatus Client::schedule(const std::string& name) const {
  return clients::ask_schedule(session_, name, node::control::ShowSchedule{}, "read");
}

std::vector<Client::ScheduleStatus> Client::schedules(const std::string& prefix) const {
  std::vector<ScheduleStatus> all;
  node::control::ListSchedules request{.prefix = prefix};
  do {
    auto page = clients::ask_control(session_, request, "cannot list the schedules");
    for (const std::string& why : page.unknown) {
      base::log(base::LogLevel::warn, "client", "the list of schedules is not whole: {}", why);
    }
    std::ranges::move(page.schedules, std::back_inserter(all));
    request.after = std::move(page.next);
  } while (!request.after.empty());
  return all;
}

Client::ScheduleStatus Client::run_schedule(const std::string& name) const {
  auto status = clients::steer_schedule(session_, name, node::control::RunSchedule{}, "run");
  if (const auto& latest = status.runs.at(0); latest.outcome == "refused") {
    throw ClientError{"cannot run the schedule '" + name + "'", base::Errc::refused, latest.why};
  }
  return status;
}

Client::ScheduleStatus Client::pause_schedule(const std::string& name) const {
  return clients::steer_schedule(session_, name, node::control::PauseSchedule{}, "pause");
}

Client::ScheduleStatus Client::resume_schedule(const std::string& name) const {
  return clients::steer_schedule(session_, name, node::control::PauseSchedule{.resumes = true},
                                 "resume");
}

Client::ScheduleStatus Client::remove_schedule(const std::string& name) const {
  return clients::steer_schedule(session_, name, node::control::RemoveSchedule{}, "remove");
}

Client::SteeredPool Client::pause_pool(const std::string& pool) const {
  return clients::steer_pool(session_, {.pool = pool, .pauses = true}, "pause");
}

Client::SteeredPool Client::resume_pool(const std::string& pool) const {
  return clients::steer_pool(session_, {.pool = pool, .pauses = false}, "resume");
}

Client::SteeredPool Client::limit_pool(const std::string& pool, const PoolLimits& limits) const {
  return clients::steer_pool(session_,
                             {.pool = pool,
                              .running_jobs_max = limits.running_jobs_max,
                              .jobs_per_second = limits.jobs_per_second},
                             "limit");
}

Client::SteeredPool Client::reset_pool_limits(const std::string& pool) const {
  return clients::steer_pool(session_, {.pool = pool, .resets_limits = true},
                             "reset the limits of");
}

}  // namespace troupe
