#include <fmt/format.h>

#include <algorithm>

#include "base/text/suggest.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/receiver.hpp"
#include "cli/commands/schedule_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/payload/duration.hpp"
#include "cli/payload/json.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

namespace {

/// "'people' (Users)", or the class of an actor without a name.
std::string culprit_text(const control::HeldWorker& held) {
  return held.name.empty() ? fmt::format("an actor of class {}", held.type)
                           : fmt::format("'{}' ({})", held.name, held.type);
}

std::string holder_text(const control::NameRow& where) {
  if (where.epoch == 0) {
    return "none";
  }
  return where.actor == 0
             ? fmt::format("not yet, epoch {}", where.epoch)
             : fmt::format("{}, epoch {}, actor {}", where.node, where.epoch, where.actor);
}

/// All other states are adjectives.
std::string why_state_text(const std::string& state) {
  return state == "deadlock" ? "in a deadlock" : state;
}

Report why_report(const control::WhyReply& why) {
  const control::NameRow& where = why.where;
  Report report;
  report.headline = fmt::format("{} is {}: {}", where.name, why_state_text(why.state), why.verdict);
  const auto add = begin_facts(report);
  add(where.state == "ended" ? "last holder" : "holder", holder_text(where));
  if (!why.type.empty()) {
    add("class", why.type);
    add("mailbox",
        fmt::format("{} of {} messages", why.mailbox_messages, why.mailbox_messages_max));
  }
  for (const auto& condition : why.conditions) {
    add("node", condition_text(condition));
  }
  if (!why.waits_for.empty()) {
    add("waits for", fmt::format("a reply of '{}'", why.waits_for));
  }
  for (const auto& link : why.chain) {
    add("and", fmt::format("{}{} is {}: {}", name_text(link.name),
                           link.node.empty() ? "" : " on " + link.node, why_state_text(link.state),
                           link.verdict));
  }
  if (const auto& work = why.work) {
    add("jobs", (why.unknown.empty() ? "" : "at least ") + job_counts_text(*work));
    if (work->causes.empty()) {
      add("health", work->health);
    }
    for (const control::HealthCause& cause : work->causes) {
      add("health", cause.state + ": " + cause.text);
    }
    if (work->workers > 0) {
      add("workers", fmt::format("{} of {} busy", work->busy_workers, work->workers));
    }
    if (work->waiting + work->running + work->failing + work->paused > 0) {
      add("oldest", uptime_text(work->oldest_ms));
      report.remarks = {"'troupe work ls --receiver " + name_text(where.name) +
                        "' lists the jobs, and groups their failures"};
    }
    if (work->failed > 0) {
      report.remarks.push_back("'troupe work ls --failed --receiver " + name_text(where.name) +
                               "' lists the failed jobs");
    }
  }
  for (const auto& job : why.running_jobs) {
    add("running", running_job_text(job));
  }
  for (const auto& delivery : why.deliveries) {
    add("delivery", delivery_text(delivery));
  }
  for (const auto& reminder : why.reminders) {
    add("reminder", reminder_text(reminder));
  }
  if (why.has_more) {
    add("more", "'troupe work ls --sender " + name_text(where.name) + "' lists all its work");
  }
  for (const auto& held : why.held_workers) {
    add("worker",
        fmt::format("{} of {} kept by {} for {}", held.worker, why.workers, culprit_text(held),
                    duration_text(std::chrono::milliseconds{held.held_ms})));
  }
  if (const auto& end = why.last_end) {
    add("last end",
        fmt::format("{} ago, {}{}{}", duration_text(std::chrono::milliseconds{end->ago_ms}),
                    end->reason, end->text.empty() ? "" : ": ", end->text));
  }
  for (const auto& letter : why.dead_letters) {
    add("dead letter", fmt::format("{}: {}{}{}", letter.message, letter.reason,
                                   letter.cause.empty() ? "" : ": ", letter.cause));
  }
  report.names = {where.name};
  report.value = to_value(why);
  return report;
}

const control::KindRow* find_kind(const control::TypesReply& types, const std::string& kind) {
  const auto found = std::ranges::find(types.kinds, kind, &control::KindRow::kind);
  return found == types.kinds.end() ? nullptr : &*found;
}

std::string kind_hint(const control::TypesReply& types, const std::string& kind) {
  const std::string hint = base::did_you_mean(kind, names_in(types.kinds, &control::KindRow::kind));
  return hint.empty() ? "'troupe types' lists the kinds" : hint;
}

/// Encodes the arguments for the kind. Without a description of the kind they are not checked.
/// They are compact, because the cluster compares their bytes with those of an earlier spawn.
Checked<base::Bytes> encode_args(const SpawnCommand& command, const control::KindRow* kind,
                                 const std::string& text) {
  if (!command.args) {
    return base::Bytes{};
  }
  const bool is_described = kind != nullptr && !kind->args.empty();
  const std::string fits =
      is_described ? command.kind + " takes " + describe_struct(kind->structs, kind->args)
                   : "arguments are a JSON object";
  const auto payload = parse_payload(text, "--args", fits);
  if (!payload.ok()) {
    return payload.error();
  }
  if (kind == nullptr) {
    return encode_compact(*payload).bytes;
  }
  if (!is_described) {
    const auto* fields = payload->object();
    if (fields != nullptr && fields->empty()) {
      return base::Bytes{};
    }
    return Problem{ExitCode::payload, "'" + command.kind + "' takes no arguments",
                   "--args was " + to_json(*payload), "leave --args out"};
  }
  const Receiver receiver{true, kind->structs, {.name = kind->args}, false, fits};
  auto args = encode_for(receiver, *payload, "nothing was spawned");
  if (!args.ok()) {
    return at_place("--args", args.error());
  }
  return std::move(args->bytes);
}

/// Whether a state is stored under this name. Also false if the node has no store.
bool has_state(const std::string& name, Context& context) {
  const auto list = ask_control(context.asking(), control::States{.prefix = name, .count_max = 1});
  return list.ok() && std::ranges::contains(list->states, name, &control::StateRow::name);
}

}  // namespace

Report name_report(const std::vector<control::NameRow>& rows, Value value) {
  Report report;
  report.columns = {
      {"NAME"}, {"KIND"}, {"NODE"}, {"STATE"}, {"EPOCH", true, true}, {"ACTOR", true, true}};
  for (const auto& row : rows) {
    report.rows.push_back({row.name, row.kind, row.node, row.state, std::to_string(row.epoch),
                           row.actor == 0 ? "-" : std::to_string(row.actor)});
    report.names.push_back(row.name);
  }
  report.value = std::move(value);
  return report;
}

Done run_command(const SpawnCommand& command, Context& context) {
  const auto text = read_payload(command.args, context.input);
  if (!text.ok()) {
    return text.error();
  }
  const auto types = ask_control(context.asking(), control::Types{});
  if (!types.ok()) {
    return types.error();
  }
  // The node where the actor will run may know a kind that this node does not know.
  const auto* kind = find_kind(*types, command.kind);
  auto args = encode_args(command, kind, *text);
  if (!args.ok()) {
    return args.error();
  }
  const auto row = ask_control(context.asking(), control::Spawn{.kind = command.kind,
                                                                .name = command.name,
                                                                .node = command.node,
                                                                .args = std::move(*args),
                                                                .respawn = command.respawn});
  if (!row.ok()) {
    const bool needs_hint = kind == nullptr && !row.error().todo.starts_with("did you mean");
    return with_advice(row.error(), ExitCode::unknown,
                       needs_hint ? kind_hint(*types, command.kind) : "");
  }
  context.output.done("spawned " + row->name + " (" + row->kind + ") on " + row->node +
                          (has_state(row->name, context) ? ", with its stored state" : ""),
                      row->name, to_value(*row));
  return ExitCode::done;
}

Done run_command(const StartCommand& command, Context& context) {
  const auto started = ask_control(context.asking(), command);
  if (!started.ok()) {
    return started.error();
  }
  context.output.done(started->name + " always runs from now on", started->name,
                      to_value(*started));
  return ExitCode::done;
}

Done run_command(const StopCommand& command, Context& context) {
  const auto row = ask_control(context.asking(), command);
  if (!row.ok()) {
    return row.error();
  }
  context.output.done("stopped " + row->name + (row->node.empty() ? "" : " on " + row->node) +
                          (has_state(row->name, context) ? "; its state stays stored" : ""),
                      row->name, to_value(*row));
  return ExitCode::done;
}

Done run_command(const WhereCommand& command, Context& context) {
  const auto described = ask_control(context.asking(), command);
  if (!described.ok()) {
    return described.error();
  }
  context.output.report(name_report({described->where}, to_value(described->where)));
  return ExitCode::done;
}

Done run_command(const WhyCommand& command, Context& context) {
  const auto why = ask_control(context.asking(), command);
  if (!why.ok() && why.error().code == ExitCode::unknown) {
    if (const auto schedule = why_of_schedule(command.name, context)) {
      Report report;
      report.headline = fmt::format("{} is {}: {}", name_text(command.name), schedule->state,
                                    schedule->verdict);
      report.names = {command.name};
      report.value = to_value(*schedule);
      context.output.report(report);
      return ExitCode::done;
    }
  }
  if (!why.ok()) {
    return why.error();
  }
  Report report = why_report(*why);
  // The jobs of a batch that has not started are in none of the pool's counts.
  if (why->work && why->unknown.empty() && context.output.options().has_tables()) {
    const ListedBatches listed =
        list_batches({.receiver = command.name}, context.asking(), BatchChoice::overview);
    append_new(report.remarks, waiting_batch_lines(listed.batches, context.clock.wall_now()));
  }
  context.output.report(report);
  return report_unknown(why->unknown, context.output);
}

Done run_command(const RecallCommand& command, Context& context) {
  const auto row = ask_control(context.asking(), command);
  if (!row.ok()) {
    return row.error().may_have_run ? unsafe_to_repeat(row.error()) : row.error();
  }
  context.output.done(
      fmt::format("recalled the oldest delivery to {}; {} gets it back unless it was handled. "
                  "If its Replied or Undelivered was failing, that notice is given up",
                  command.receiver, command.sender),
      command.sender, to_value(*row));
  return ExitCode::done;
}

Done run_command(const TypesCommand& command, Context& context) {
  auto types = ask_control(context.asking(), control::Types{});
  if (!types.ok()) {
    return types.error();
  }
  if (!command.kind.empty()) {
    const auto* kind = find_kind(*types, command.kind);
    if (kind == nullptr) {
      return Problem{ExitCode::unknown, "there is no kind '" + command.kind + "'",
                     "the cluster has " + std::to_string(types->kinds.size()) + " kinds",
                     kind_hint(*types, command.kind)};
    }
    types->kinds = {control::KindRow{*kind}};
  }
  Report report;
  report.columns = {{"KIND"}, {"MESSAGE"}, {"REPLY"}, {"FIELDS"}};
  for (const auto& kind : types->kinds) {
    report.names.push_back(kind.kind);
    if (!kind.args.empty()) {
      report.rows.push_back(
          {kind.kind, "(arguments)", {}, describe_struct(kind.structs, kind.args)});
    }
    for (const auto& message : kind.messages) {
      report.rows.push_back(
          {kind.kind, message.name, message.reply, describe_struct(kind.structs, message.name)});
    }
    for (const base::EnumUse& use : kind.enums) {
      report.rows.push_back(
          {kind.kind, "(enum)", {}, use.type + ": " + base::numbers_text(use.enumerators)});
    }
  }
  report.value = *to_value(*types).find("kinds");
  context.output.report(report);
  return report_unanswered(types->unanswered, context.output);
}

}  // namespace troupe::cli
