#include "node/child/command_worker.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <optional>

#include "actors/jobs/run_tracker.hpp"
#include "actors/message/trace_scope.hpp"
#include "actors/scheduler/usable_cores.hpp"
#include "actors/system/observer.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/log.hpp"
#include "base/text/characters.hpp"
#include "base/trace_context.hpp"
#include "node/child/environment.hpp"

namespace troupe::node {

namespace {

namespace commands {

/// Only its name counts: each pool has fields of its own.
struct Run {
  TROUPE_MESSAGE(Run)
};

}  // namespace commands

constexpr const actors::MessageType& run_type = actors::message_type<commands::Run>;

/// So long a worker takes no message after the system has refused its command.
constexpr base::Duration shortage_pause = std::chrono::milliseconds{500};

/// Without fields it describes no message, so that clients send a script whatever it reads.
control::KindRow describe_command(const std::string& name, const CommandTemplate& command) {
  if (command.fields().empty()) {
    return detail::describe(name, {});
  }
  actors::ProtocolInfo protocol{{{std::string{run_type.name}, "string"}},
                                {{std::string{run_type.name}, command.fields()}}};
  actors::detail::add_message_info<actors::Resize>(protocol);
  control::KindRow row = detail::describe(name, protocol);
  row.messages.front().is_idempotent = true;
  return row;
}

base::json::Value fields_of_run(const actors::MessageBlock& message, const void* context) {
  if (base::Bytes body; actors::encode_by_name(message, body, context)) {
    if (auto fields = base::json::decode_reply(body); fields.ok() && fields->object() != nullptr) {
      return std::move(fields).value();
    }
  }
  throw actors::Refusal{
      "the message for a command is an object of JSON's values, with named fields",
      base::Errc::malformed};
}

/// Readers in Python and JSON cannot take other bytes for a text.
actors::Envelope reply_of_output(std::string output) {
  using actors::BlockKind;
  if (base::is_valid_utf8(output)) {
    return actors::Envelope::of(BlockKind::reply, actors::message_type<std::string>,
                                std::move(output));
  }
  const base::ByteView bytes = base::as_bytes(output);
  return actors::Envelope::of(BlockKind::reply, actors::message_type<base::Bytes>,
                              base::Bytes{bytes.begin(), bytes.end()});
}

}  // namespace

const actors::ActorType& CommandWorker::type() {
  // So that events and metrics have the message's name.
  static const actors::ReadableType readable{run_type,
                                             actors::detail::DecoderOf<commands::Run>::decoder};
  static const actors::ActorType own = [] {
    actors::ActorType type = actors::actor_type<CommandWorker>();
    type.understands = [](std::uint32_t type_id) { return type_id == run_type.id; };
    type.job_traits = [](const actors::MessageBlock& message, const void*) {
      return actors::JobTraits{.is_known = message.type_id == run_type.id, .is_idempotent = true};
    };
    type.dispatch = [](actors::Actor& actor, auto& /*cell*/, actors::MessageBlock& message) {
      if (message.type_id != run_type.id) {
        return actors::Handled::not_understood;
      }
      static_cast<CommandWorker&>(actor).run(message);
      return actors::Handled::done;
    };
    return type;
  }();
  return own;
}

base::Result<void> CommandWorker::host(
    Kinds& kinds, const std::string& name, const Config::CommandPool& pool,
    const std::stop_token& node_stop, std::shared_ptr<const actors::detail::ClusterAccess> access) {
  auto command = CommandTemplate::parse(pool.command, pool.fields);
  TROUPE_RETURN_IF_ERROR(command);
  std::vector<std::string> variables = pool.environment;
  if (!pool.keys.empty()) {
    if (::access(pool.keys.c_str(), R_OK) != 0) {
      return base::Error{
          base::Errc::not_found,
          fmt::format("the pool '{}' cannot read its key {}\n  why: there is no such "
                      "file, or this user may not read it\n  try: make it with "
                      "troupe keys add, and copy it and cluster.pub to this node",
                      name, pool.keys)};
    }
    std::error_code ignored;  // the command may have another working folder
    variables.push_back("TROUPE_KEYS=" + std::filesystem::absolute(pool.keys, ignored).string());
  }
  const auto setup = std::make_shared<const Setup>(name, pool, std::move(command).value(),
                                                   environment_without_secrets(variables),
                                                   node_stop, std::move(access));
  // Otherwise this node would take jobs, only to fail them.
  if (const auto program = find_program(pool.command.front(), setup->environment, pool.folder);
      !program.ok()) {
    return base::Error{
        base::Errc::not_found,
        fmt::format("the pool '{}' cannot run its command\n  why: {}\n  try: correct "
                    "the pool's command or folder, or install the program",
                    name, program.error().context)};
  }
  Kind kind{
      .name = name,
      .type = &type(),
      .prepare = [setup](base::ByteView) -> base::Result<actors::ActorFactory> {
        return actors::ActorFactory{[setup] { return std::make_unique<CommandWorker>(setup); }};
      },
      .options = pool.options,
      .description = describe_command(name, setup->command)};
  actors::SpawnOptions& options = kind.options;
  options.workers = options.workers != 0 ? options.workers : actors::usable_cores();
  options.stop_timeout = std::max<base::Duration>(options.stop_timeout, 2 * pool.grace);
  options.own_thread = true;
  // Each command is a process already.
  kind.has_own_processes = true;
  options.own_process = false;
  options.process_bytes_max = options.process_jobs_max = 0;
  return kinds.add(std::move(kind));
}

std::shared_ptr<const std::size_t> CommandWorker::take_number() const {
  const base::MutexLock lock{setup_->mutex};
  auto& numbers = setup_->numbers;
  const auto unused = std::ranges::find_if(numbers, [](const auto& one) { return one.expired(); });
  auto number = std::make_shared<const std::size_t>(unused - numbers.begin());
  (unused != numbers.end() ? *unused : numbers.emplace_back()) = number;
  return number;
}

std::vector<std::string> CommandWorker::environment_for(const actors::JobContext& job,
                                                        std::size_t worker) const {
  std::vector<std::string> all = setup_->environment;
  // The pool's own `env` wins, so a command can be led to another cluster.
  const auto add = [&](const std::string& start, const std::string& value) {
    if (!value.empty() &&
        std::ranges::none_of(all, [&](const std::string& one) { return one.starts_with(start); })) {
      all.push_back(start + value);
    }
  };
  add("TROUPE_JOB_ID=", job.id());
  add("TROUPE_JOB_ATTEMPT=", std::to_string(job.attempt()));
  add("TROUPE_WORKER_NUMBER=", std::to_string(worker));
  if (const base::TraceContext& trace = actors::TraceScope::current()) {
    add("TRACEPARENT=", base::traceparent_text(trace));
  }
  if (setup_->access) {
    add("TROUPE_SERVER=", setup_->access->server);
    add("TROUPE_CLUSTER=", setup_->access->cluster);
  }
  return all;
}

void CommandWorker::run(const actors::MessageBlock& message) {
  const Config::CommandPool& pool = setup_->pool;
  const base::json::Value fields = fields_of_run(message, own_.decode_context());
  auto arguments = setup_->command.fill(fields);
  if (!arguments.ok()) {
    throw actors::Refusal{arguments.error().context, base::Errc::invalid_argument};
  }
  auto program = find_program(arguments->front(), setup_->environment, pool.folder);
  if (!program.ok()) {
    fail(program.error().context);
    return;
  }
  Printed printed;
  ChildProcess* running = nullptr;
  const auto on_output = [&](ChildProcess::Stream stream, std::string_view part) {
    if (stream == ChildProcess::Stream::errors) {
      printed.error_bytes += part.size();
    } else if (printed.excess.empty()) {
      printed.output += part;
    }
    if (printed.output.size() > output_bytes_max) {
      printed.excess = fmt::format("{} MB on standard output", output_bytes_max / 1'000'000);
      running->stop();
    } else if (printed.error_bytes > error_bytes_max) {
      printed.excess = fmt::format("{} MB on standard error", error_bytes_max / 1'000'000);
      running->stop();
    }
  };
  const actors::JobContext job = own_.job_context();
  std::optional<ChildProcess::RunHold> hold{job};
  if (hold->is_refused()) {
    throw actors::Refusal{"it was stopped before it began"};
  }
  // Also in a simulation, a process takes real time.
  const base::SteadyClock clock;
  // A program that has all fields as arguments may take its input for key presses, as ffmpeg does.
  const bool reads_message = setup_->command.fields().empty() || !pool.fields.empty();
  const std::string input = reads_message ? base::json::to_json(fields) + "\n" : "";
  // An asker must get the reply before its timeout, however long a helper of the command lives.
  const base::TimePoint rest_until =
      message.deadline == base::time_never
          ? base::time_never
          : base::later(clock.now(), (message.deadline - now()) / 10 * 9);
  // It outlives the child, so a command that is being stopped keeps its device.
  const auto number = take_number();
  const auto child = ChildProcess::start({.launch = {.program = std::move(program).value(),
                                                     .arguments = std::move(arguments).value(),
                                                     .environment = environment_for(job, *number),
                                                     .folder = pool.folder},
                                          .input = input,
                                          .grace = pool.grace,
                                          .memory_bytes_max = pool.options.process_bytes_max,
                                          .on_output = on_output,
                                          .rest = ChildProcess::rest_of(pool),
                                          .rest_until = rest_until},
                                         clock);
  if (!child.ok()) {
    give_back(child.error().context);
    return;
  }
  running = child->get();
  const ChildProcess::Obedience obedience{*running, job, setup_->node_stop};
  // Nobody could see or cancel the command of an ask that has timed out.
  if (message.deadline != base::time_never &&
      running->wait(base::later(clock.now(), message.deadline - now())) !=
          ChildProcess::Event::ended) {
    running->stop();
  }
  (void)running->wait();
  hold.reset();
  answer(*running, std::move(printed));
}

void CommandWorker::answer(const ChildProcess& child, Printed printed) {
  const Config::CommandPool& pool = setup_->pool;
  const ChildProcess::End& end = child.end();
  const std::string& program = pool.command.front();
  // These two would be the same in each attempt.
  if (!printed.excess.empty()) {
    throw actors::Refusal{
        fmt::format("{} was cut off, because it printed more than {}. Let it write "
                    "to a file",
                    program, printed.excess),
        base::Errc::limit_exceeded};
  }
  if (end.start_error == E2BIG) {
    throw actors::Refusal{"the fields are too long for the arguments of " + program +
                              ". Name them in the pool's `fields` instead, for its standard input",
                          base::Errc::limit_exceeded};
  }
  if (end.is_shortage()) {
    give_back(std::generic_category().message(end.start_error));
    return;
  }
  const bool is_cut_off = end.cut_off != ChildProcess::End::CutOff::nothing;
  // A command may answer SIGTERM with any exit code, although its work is not done.
  if (end.exit_code == 0 && !child.was_stopped() && !is_cut_off) {
    own_.reply(reply_of_output(std::move(printed.output)));
    return;
  }
  const std::string why = with_last_words(
      program + (child.was_stopped() ? " was stopped, and " : " ") + end.text() +
          (is_cut_off ? " (wait-for=group awaits them, and wait-for=exit allows the kill)" : ""),
      child.errors_end());
  const bool has_chosen = end.signal == 0 && end.start_error == 0 && !child.was_stopped();
  if (has_chosen && std::ranges::count(pool.refusal_codes, end.exit_code) > 0) {
    throw actors::Refusal{why};
  }
  if (has_chosen && std::ranges::count(pool.later_codes, end.exit_code) > 0) {
    throw actors::RetryAfter{pool.later_delay, why};
  }
  fail(why);
}

/// The node's shortage is no fault of the job, so it uses no attempt (G19).
void CommandWorker::give_back(const std::string& shortage) {
  std::string why = "a command of '" + setup_->name + "' cannot start: " + shortage;
  system().core().runs().note_shortage(why);
  if (own_.job_in_hand() == nullptr) {  // nobody sends it again
    base::log(base::LogLevel::warn, "node", "{}", why);
    own_.note_failure(run_type.id, why);
  }
  // Otherwise this worker would be the fastest of its pool, and draw all jobs.
  (void)system().timers().add(now() + shortage_pause, own_.hold_messages());
  own_.fail_request({actors::AskError::Kind::not_run, base::Outcome::mailbox_full, std::move(why)});
}

/// As an exception would, but this actor has no reason to restart.
void CommandWorker::fail(const std::string& why) {
  actors::warn_about_job(own_.job_in_hand(), "node",
                         "a command of '" + setup_->name + "' has failed: " + why);
  own_.note_failure(run_type.id, why);
  own_.fail_request(actors::AskError::of_exception(actors::AskError::Kind::may_have_run, why));
}

}  // namespace troupe::node
