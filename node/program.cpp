#include "node/program.hpp"

#include <algorithm>
#include <csignal>
#include <stdexcept>
#include <utility>

#include "actors/activation.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/system/system_core.hpp"
#include "node/child/child_process.hpp"
#include "node/child/environment.hpp"

namespace troupe::node {

namespace {

void check_call_of_program(const std::vector<std::string>& command) {
  // In a test without threads, the handler blocks only the test.
  if (const auto actor = actors::Activation::current();
      actor && !actor.status().has_own_thread && actor.system().scheduler().runs_by_itself()) {
    throw std::logic_error{"run_program() in a handler of '" + std::string{actor.status().name} +
                           "' would block a thread that all actors share: give the actor "
                           ".own_thread or .own_process"};
  }
  if (command.empty()) {
    throw std::invalid_argument{"run_program() needs the name of a program"};
  }
  if (std::ranges::any_of(
          command, [](const std::string& word) { return word.find('\0') != std::string::npos; })) {
    throw std::invalid_argument{"an argument of run_program() has a null byte, which would cut it"};
  }
}

/// The node's shortage is no fault of the job, so it uses no attempt (G19).
[[noreturn]] void throw_shortage(const actors::JobContext& job, const std::string& why) {
  if (const auto actor = actors::Activation::current()) {
    actor.system().runs().note_shortage(why);
  }
  if (actors::detail::state_of_job(job) != nullptr) {
    throw actors::RetryAfter{std::chrono::seconds{1}, why};
  }
  throw std::runtime_error{why};
}

/// A handler may keep its job to itself, so that no stop reaches the program.
actors::JobContext job_of_caller(const actors::JobContext& given) {
  const auto actor = actors::Activation::current();
  return actors::detail::state_of_job(given) == nullptr && actor ? actor.job_context() : given;
}

}  // namespace

ProgramResult run_program(const std::vector<std::string>& command, const actors::JobContext& job,
                          const ProgramOptions& options) {
  check_call_of_program(command);
  const std::string& name = command.front();
  const ChildProcess::RunHold hold{job};
  if (hold.is_refused()) {
    return {.exit_code = 128 + SIGTERM,
            .signal = SIGTERM,
            .was_stopped = true,
            .summary = name + " was stopped before it began"};
  }
  Launch what{.arguments = command,
              .environment = environment_without_secrets(options.environment),
              .folder = options.folder};
  const auto program = find_program(name, what.environment, what.folder);
  if (!program.ok()) {
    throw std::runtime_error{program.error().context};
  }
  what.program = *program;
  OutputEnd standard_output{options.output_bytes_max};
  const base::SteadyClock clock;
  const auto started =
      ChildProcess::start({.launch = std::move(what),
                           .input = options.input,
                           .grace = options.grace,
                           .memory_bytes_max = options.memory_bytes_max,
                           .output_bytes_max = options.output_bytes_max,
                           .on_output =
                               [&](ChildProcess::Stream stream, std::string_view part) {
                                 if (stream == ChildProcess::Stream::output) {
                                   standard_output.add(part);
                                 }
                               },
                           .rest = ChildProcess::rest_of(options)},
                          clock);
  if (!started.ok()) {
    throw_shortage(job_of_caller(job), name + " could not start: " + started.error().context);
  }
  ChildProcess& child = **started;
  const ChildProcess::Obedience obedience{child, job};
  const actors::JobContext shown_job = job_of_caller(job);
  child.show_as(shown_job);
  (void)child.wait();
  const ChildProcess::End& end = child.end();
  if (end.is_shortage()) {
    throw_shortage(job_of_caller(job), name + " " + end.text());
  }
  if (end.start_error != 0) {
    throw std::runtime_error{name + " " + end.text()};
  }
  const bool is_cut_off = end.cut_off != ChildProcess::End::CutOff::nothing;
  const bool was_stopped = child.was_stopped();
  // The leader's success is not that of the work.
  return {
      .exit_code = is_cut_off && end.exit_code == 0 ? 128 + SIGKILL : end.exit_code,
      .signal = end.signal,
      .was_stopped = was_stopped,
      .output = std::string{child.output_end()},
      .standard_output = std::string{standard_output.text()},
      .summary = with_last_words(name + (was_stopped ? " was stopped, and " : " ") + end.text() +
                                     (is_cut_off ? " (.waits_for_group awaits them, and "
                                                   ".kills_group_at_exit allows the kill)"
                                                 : ""),
                                 child.errors_end())};
}

}  // namespace troupe::node
