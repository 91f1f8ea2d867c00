#include <algorithm>

#include "base/text/classic_locale.hpp"
#include "cli/commands/commands.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration wait_default = std::chrono::seconds{30};
constexpr base::Duration request_max = std::chrono::seconds{1};
constexpr base::Duration pause_between = std::chrono::milliseconds{100};

/// Without a count and a name, it is "ready".
struct Condition {
  std::size_t nodes = 0;
  std::string name;
};

Checked<Condition> parse_condition(std::string_view text) {
  const auto equals = text.find('=');
  const std::string_view key = text.substr(0, equals);
  const std::string_view value = equals == std::string_view::npos ? "" : text.substr(equals + 1);
  if (text == "ready") {
    return Condition{};
  }
  if (key == "name" && !value.empty()) {
    return Condition{.name = std::string{value}};
  }
  const std::size_t nodes = base::parse_number<std::size_t>(value).value_or(0);
  if (key == "nodes" && nodes > 0) {
    return Condition{.nodes = nodes};
  }
  return Problem{ExitCode::usage,
                 "cannot wait for '" + std::string{text} + "'",
                 {},
                 "use --for nodes=COUNT, --for ready or --for name=NAME"};
}

/// What is missing for the condition. Empty if it is true.
Checked<std::string> missing(const Condition& condition, const Asking& asking) {
  if (!condition.name.empty()) {
    const auto where = ask_control(asking, control::Describe{.name = condition.name});
    if (where.ok()) {
      return where->where.state == "running" ? std::string{}
                                             : "'" + condition.name + "' is " + where->where.state;
    }
    if (where.error().code == ExitCode::unknown) {
      return where.error().what;
    }
    return where.error();
  }
  if (condition.nodes == 0) {
    const auto health = ask_control(asking, control::Health{});
    if (!health.ok()) {
      return health.error();
    }
    return health->ready ? std::string{}
                         : "not ready" + (health->reason.empty() ? "" : ": " + health->reason);
  }
  const auto status = ask_control(asking, control::Status{});
  if (!status.ok()) {
    return status.error();
  }
  const std::size_t up = count_up(*status);
  if (status->ready && up >= condition.nodes) {
    return std::string{};
  }
  std::string text =
      status->ready ? std::to_string(up) + " of " + std::to_string(condition.nodes) + " nodes are up"
                    : "the node that was asked is not ready";
  for (const control::MemberRow& member : status->members) {
    text += member.state == "cordoned" ? "; " + member.name + " is cordoned" : "";
  }
  for (const std::string& trouble : troubles_of(*status)) {
    text += "; " + trouble;
  }
  return text;
}

}  // namespace

Done run_command(const WaitCommand& command, Context& context) {
  std::vector<Condition> conditions;
  for (const auto& text : command.conditions) {
    auto condition = parse_condition(text);
    if (!condition.ok()) {
      return condition.error();
    }
    conditions.push_back(std::move(*condition));
  }
  const base::Duration timeout = context.settings.timeout_or(wait_default);
  const base::TimePoint deadline = context.clock.now() + timeout;
  std::size_t at = 0;
  Problem last{ExitCode::try_again, {}, {}, {}};
  while (at < conditions.size()) {
    const base::Duration left = deadline - context.clock.now();
    if (left <= base::Duration::zero()) {
      last.what = "gave up waiting for " + command.conditions[at] + " after " +
                  duration_text(timeout) + (last.what.empty() ? "" : ": " + last.what);
      last.todo = "'troupe status' shows the cluster; --timeout gives more time";
      return last;
    }
    const auto lacks = missing(conditions[at], context.asking(std::min(left, request_max)));
    if (!lacks.ok() && !is_passing(lacks.error())) {
      return lacks.error();
    }
    if (lacks.ok() && lacks->empty()) {
      ++at;
      continue;
    }
    last = lacks.ok() ? Problem{ExitCode::try_again, *lacks, {}, {}} : lacks.error();
    context.cluster.pause(std::min(pause_between, left));
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
