#include "clients/cpp/pool_link.hpp"

#include <fmt/format.h>

#include <utility>

#include "clients/cpp/patient_ask.hpp"

namespace troupe::clients {

namespace control = node::control;

std::uint64_t steer_failed_jobs(const Session& session, control::SteerFailedJobs command) {
  const std::string failure = fmt::format("cannot {} all failed jobs of '{}'",
                                          command.accepts ? "accept" : "retry", command.receiver);
  control::FailedJobsSteered done;
  do {
    // A repeat would give new attempts to the jobs that have failed again meanwhile.
    const Repeat repeat = command.accepts ? Repeat::always : Repeat::if_not_run;
    done = PatientAsk{session, request_of(control::actor_name, command, {}, repeat), failure}
               .get<control::FailedJobsSteered>();
    command.after = done.next;
  } while (!command.after.empty());
  if (!done.unknown.empty()) {
    throw ClientError{failure, base::Errc::unavailable,
                      fmt::format("{}; {} are done, so call it again for the rest",
                                  done.unknown.front(), done.changed)};
  }
  return done.changed;
}

std::string read_job_output(const Session& session, const control::ReadOutput& request) {
  const auto output =
      PatientAsk{session, request_of(control::actor_name, request, {}, Repeat::always),
                 "cannot read the output of the job '" + request.id + "'"}
          .get<control::JobOutput>();
  std::string text;
  const auto end_line = [&text] { text += text.empty() || text.ends_with('\n') ? "" : "\n"; };
  for (const control::OutputPart& part : output.parts) {
    if (part.is_first || !part.gap.empty()) {
      end_line();
    }
    if (!part.gap.empty()) {
      text += fmt::format("[attempt {}: {}]\n", part.attempt, part.gap);
    }
    text += part.text;
  }
  for (const std::string& silent : output.unanswered) {
    end_line();
    text += fmt::format("[no answer from {}]\n", silent);
  }
  return text;
}

}  // namespace troupe::clients
