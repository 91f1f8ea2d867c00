#include "clients/cpp/schedule_link.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>

#include "actors/message/protocol.hpp"
#include "base/log.hpp"
#include "clients/cpp/patient_ask.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::clients {

namespace control = node::control;

template <class M>
typename M::Reply ScheduleLink::ask(const M& message, const std::string& verb) const {
  const std::string failure = fmt::format("cannot {} the schedule '{}'", verb, name_);
  if (name_.empty() || name_.size() > control::schedule_name_bytes_max) {
    throw ClientError{failure, base::Errc::invalid_argument,
                      fmt::format("a name has 1 to {} bytes", control::schedule_name_bytes_max)};
  }
  const Repeat repeat = actors::is_idempotent<M> ? Repeat::always : Repeat::if_not_run;
  return PatientAsk{session_, request_of(control::schedule_prefix + name_, message, {}, repeat),
                    failure, false}
      .get<typename M::Reply>();
}

/// A key with patterns may steer a schedule only if the command names its pool and its message.
template <class M>
control::ScheduleStatus ScheduleLink::steer(M command, const std::string& verb) const {
  control::ScheduleStatus before = ask(control::ShowSchedule{}, verb);
  command.to = std::move(before.to);
  command.message = std::move(before.message);
  return ask(command, verb).status;
}

std::vector<control::ScheduleStatus> ScheduleLink::list(const Session& session,
                                                        const std::string& prefix) {
  std::vector<control::ScheduleStatus> all;
  control::ListSchedules request{.prefix = prefix};
  do {
    auto page = PatientAsk{session, request_of(control::actor_name, request, {}, Repeat::always),
                           "cannot list the schedules"}
                    .get<control::ScheduleList>();
    for (const std::string& why : page.unknown) {
      base::log(base::LogLevel::warn, "client", "the list of schedules is not whole: {}", why);
    }
    std::ranges::move(page.schedules, std::back_inserter(all));
    request.after = std::move(page.next);
  } while (!request.after.empty());
  return all;
}

control::ScheduleChanged ScheduleLink::set(const control::SetSchedule& set) const {
  return ask(set, "set");
}

control::ScheduleStatus ScheduleLink::show() const {
  return ask(control::ShowSchedule{}, "read");
}

control::ScheduleStatus ScheduleLink::run() const {
  control::ScheduleStatus status = steer(control::RunSchedule{}, "run");
  const control::ScheduleRun& latest = status.runs.at(0);
  if (latest.outcome == "refused") {
    throw ClientError{fmt::format("cannot run the schedule '{}'", name_), base::Errc::refused,
                      latest.why};
  }
  return status;
}

control::ScheduleStatus ScheduleLink::pause(bool resumes) const {
  return steer(control::PauseSchedule{.resumes = resumes}, resumes ? "resume" : "pause");
}

control::ScheduleStatus ScheduleLink::remove() const {
  return steer(control::RemoveSchedule{}, "remove");
}

}  // namespace troupe::clients
