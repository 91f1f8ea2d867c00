#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <iterator>
#include <map>
#include <ranges>
#include <utility>

#include "base/text/time_text.hpp"
#include "cli/commands/commands.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration drain_default = std::chrono::minutes{2};

/// A sentence for each pool whose command differs between members.
std::vector<std::string> command_differences(const control::StatusReply& status) {
  using NodesByHash = std::map<std::string, std::vector<std::string>>;
  std::map<std::string, NodesByHash> pools;
  for (const auto& member : status.members) {
    for (const std::string& id : member.commands) {
      pools[id.substr(0, id.find('='))][id].push_back(member.name);
    }
  }
  std::vector<std::string> sentences;
  for (const auto& [pool, hashes] : pools) {
    std::vector<std::string> groups;
    for (const auto& [hash, nodes] : hashes) {
      groups.push_back(fmt::format("{}", fmt::join(nodes, ", ")));
    }
    if (groups.size() > 1) {
      std::ranges::sort(groups);
      sentences.push_back(fmt::format("the pool {} has different commands: one on {}", pool,
                                      fmt::join(groups, "; another on ")));
    }
  }
  return sentences;
}

Report member_report(const control::StatusReply& status, bool shows_versions) {
  Report report;
  report.remarks = troubles_of(status);
  std::ranges::move(command_differences(status), std::back_inserter(report.remarks));
  report.columns = {{"NODE"},        {"STATE"},      {"ADDRESS"},  {"ACTORS", true},
                    {"MSG/S", true}, {"MBOX", true}, {"UP", true}, {"INCARNATION", true, true}};
  for (const auto& member : status.members) {
    report.rows.push_back({member.name, member.state, member.address, figure_text(member.actors),
                           figure_text(member.messages_per_second),
                           figure_text(member.mailbox_messages), uptime_text(member.uptime_ms),
                           std::to_string(member.incarnation), member.version, member.build,
                           fmt::format("{}", fmt::join(member.labels, ","))});
    report.names.push_back(member.name);
  }
  report.columns.push_back({"TROUPE", false, !shows_versions});
  report.columns.push_back({"BUILD", false, !shows_versions});
  report.columns.push_back({"LABELS", false, true});
  report.value = to_value(status);
  return report;
}

/// Adds up what goes to the same node.
std::vector<control::MoveRow> sum_of(const std::vector<control::MoveRow>& moves) {
  std::map<std::array<std::string, 3>, control::MoveRow> sums;
  for (const control::MoveRow& move : moves) {
    const auto [at, is_new] = sums.try_emplace({move.names, move.to, move.reason}, move);
    if (!is_new) {
      at->second.slots += move.slots;
      at->second.actors += move.actors;
      at->second.stay += move.stay;
      at->second.why = at->second.why.empty() ? move.why : at->second.why;
    }
  }
  return sums | std::views::values | std::ranges::to<std::vector>();
}

/// "account/*: 64 of 256 slots (2113 awake actors) to n4; 3 stay: 'account/9' has a timer".
std::string describe(const control::MoveRow& move) {
  std::string text = move.names + ": ";
  const std::string despite = move.why.empty() ? "" : ", although " + move.why;  // with --pinned
  if (move.slots_all == 0) {
    return text + (move.slots > 0 ? "to " + move.to + despite
                                  : "stays on " + move.from + ": " + move.why);
  }
  text += fmt::format("{} of {} slots ({} awake actors) to {}", move.slots, move.slots_all,
                      move.actors, move.to);
  return move.stay == 0 ? text + despite
                        : text + fmt::format("; {} {}: {}", move.stay,
                                             move.stay == 1 ? "stays" : "stay", move.why);
}

std::string why_nothing_moves(Context& context) {
  std::vector<std::string> overloaded;
  const auto status = ask_control(context.asking(), control::Status{});
  for (const control::MemberRow& member : status.value_or({}).members) {
    if (std::ranges::count(member.conditions, "overloaded", &control::Condition::code) > 0) {
      overloaded.push_back(member.name);
    }
  }
  return overloaded.empty()
             ? "every actor is where it should be"
             : fmt::format(
                   "nothing moves, although there is overload on {}. A move needs a node with at "
                   "most half the load and room for a busy slot, and `--rebalance load` on both; "
                   "`troupe status` has the cause",
                   fmt::join(overloaded, ", "));
}

}  // namespace

std::size_t count_up(const control::StatusReply& status) {
  return static_cast<std::size_t>(std::ranges::count_if(status.members, [&](const auto& member) {
    return member.state == "up" && std::ranges::count(status.unanswered, member.name) == 0;
  }));
}

std::string condition_text(const control::Condition& condition) {
  return fmt::format("{} for {}: {}", condition.code, uptime_text(condition.since_ms),
                     condition.text);
}

std::vector<std::string> troubles_of(const control::StatusReply& status) {
  std::vector<std::string> lines;
  for (const auto& member : status.members) {
    for (const auto& condition : member.conditions) {
      lines.push_back(member.name + ": " + condition_text(condition));
    }
  }
  for (const std::string& node : status.unanswered) {
    lines.push_back(node + ": did not answer");
  }
  for (const control::LostNode& node : status.lost) {
    lines.push_back(fmt::format(
        "{0} went down at {1}, and has not come back; 'troupe node rm {0}' forgets it", node.name,
        base::exact_text(std::chrono::floor<std::chrono::seconds>(node.since))));
  }
  return lines;
}

ExitCode report_unanswered(const std::vector<std::string>& nodes, Output& output) {
  if (nodes.empty()) {
    return ExitCode::done;
  }
  output.problem({ExitCode::partly_done, "the result is not complete",
                  fmt::format("{} did not answer", fmt::join(nodes, ", ")),
                  "'troupe status' shows the nodes; then run the command again"});
  return ExitCode::partly_done;
}

ExitCode report_unknown(const std::vector<std::string>& sentences, Output& output) {
  if (sentences.empty()) {
    return ExitCode::done;
  }
  output.problem({ExitCode::partly_done, "the result is not complete",
                  fmt::format("{}", fmt::join(sentences, "; ")),
                  "'troupe status' shows the nodes and their store; then run the command again"});
  return ExitCode::partly_done;
}

Done run_command(const StatusCommand&, Context& context) {
  const auto status = ask_control(context.asking(), control::Status{});
  if (!status.ok()) {
    return status.error();
  }
  Report report = member_report(*status, false);
  add_pool_rules(report, context);
  report.headline = fmt::format("cluster {}   {}   {}/{} nodes   epoch {}", status->cluster,
                                status->ready ? "ready" : "not ready", count_up(*status),
                                status->members.size() + status->lost.size(), status->epoch);
  if (!status->names.empty()) {
    report.headline += "   names in " + status->names;
  }
  context.output.report(report);
  return ExitCode::done;
}

Done run_command(const NodeListCommand&, Context& context) {
  const auto status = ask_control(context.asking(), control::Status{});
  if (!status.ok()) {
    return status.error();
  }
  Report report = member_report(*status, true);
  const std::vector<std::string> notes = std::exchange(report.remarks, {});
  report.value = Value{*report.value.find("members")};
  context.output.report(report);
  for (const std::string& line : notes) {
    context.output.note(line);
  }
  return ExitCode::done;
}

Done run_command(const HealthCommand& command, Context& context) {
  const auto health = ask_control(context.asking(), control::Health{});
  if (!health.ok()) {
    return health.error();
  }
  const bool wants_live = !command.only_ready;
  const bool wants_ready = !command.only_live;
  const bool good = (!wants_live || health->live) && (!wants_ready || health->ready);
  const std::string state = !health->live ? "not live" : health->ready ? "ready" : "not ready";
  std::string reason = health->reason.empty() ? "" : ": " + health->reason;
  for (const control::Condition& condition : health->conditions) {
    reason += condition.text == health->reason ? "" : "; " + condition.text;
  }
  context.output.done((good ? (wants_ready ? "ready" : "live") : state) + reason,
                      good ? "ok" : "not-ok", to_value(*health));
  return good ? ExitCode::done : ExitCode::negative;
}

Done run_command(const DrainCommand& command, Context& context) {
  context.output.note("draining " + command.node + " …");
  const Asking asking = context.asking(context.settings.timeout_or(drain_default));
  const auto drained = ask_control(asking, command);
  if (!drained.ok()) {
    return drained.error();
  }
  const std::string sentence = fmt::format(
      "drained {} in {}: {} moved, {} lost{}{}", drained->node,
      duration_text(std::chrono::milliseconds{drained->duration_ms}), drained->moved, drained->lost,
      drained->names_left.empty() ? "" : ": ", fmt::join(drained->names_left, ", "));
  context.output.done(sentence, drained->node, to_value(*drained));
  if (drained->lost > 0 && !context.output.shows_details()) {
    context.output.alert(sentence);
  }
  return drained->lost == 0 ? ExitCode::done : ExitCode::partly_done;
}

Done run_command(const RemoveNodeCommand& command, Context& context) {
  const auto removed = ask_control(context.asking(), command);
  if (!removed.ok()) {
    return removed.error();
  }
  context.output.done("removed " + removed->name, removed->name, to_value(*removed));
  return ExitCode::done;
}

Done run_command(const CordonCommand& command, Context& context) {
  const auto done = ask_control(context.asking(), command);
  if (!done.ok()) {
    return done.error();
  }
  context.output.done(
      done->node + (done->is_cordoned ? " gets no new actors" : " gets new actors again"),
      done->node, to_value(*done));
  return ExitCode::done;
}

Done run_command(const RebalanceCommand& command, Context& context) {
  const auto plan = ask_control(context.asking(), command);
  if (!plan.ok()) {
    return plan.error();
  }
  Report report;
  if (plan->moves.empty() && plan->unanswered.empty()) {
    report.headline = why_nothing_moves(context);
  } else {
    report.columns = {{"WHAT MOVES"}};
  }
  for (const control::MoveRow& move : sum_of(plan->moves)) {
    report.rows.push_back({describe(move) + (move.reason.empty() ? "" : "; " + move.reason)});
    report.names.push_back(move.names);
  }
  report.value = to_value(*plan);
  context.output.report(report);
  return report_unanswered(plan->unanswered, context.output);
}

}  // namespace troupe::cli
