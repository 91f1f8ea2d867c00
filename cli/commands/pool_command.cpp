#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cmath>
#include <ranges>
#include <utility>

#include "base/text/classic_locale.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

// `troupe work pause`, `resume` and `limit`.

namespace troupe::cli {

namespace {

/// All rules, as the connected node knows them. It waits for no other node.
Checked<std::vector<control::PoolRule>> ask_pool_rules(const Context& context) {
  const auto load = ask_control(context.asking(), control::WorkLoad{.here = true});
  TROUPE_RETURN_IF_ERROR(load);
  std::vector<control::PoolRule> rules;
  for (const control::ReceiverLoad& row : load->receivers) {
    if (row.rule) {
      rules.push_back(*row.rule);
    }
  }
  return rules;
}

using PoolVerb = PoolCommand::What;

/// False unless the text is empty, or a number from 0 on.
template <class Number>
bool read_pool_limit(const std::string& text, std::optional<Number>& limit) {
  if (text.empty()) {
    return true;
  }
  limit = base::parse_number<Number>(text);
  return limit && !text.starts_with('-') && std::isfinite(*limit);
}

Checked<control::SteerPool> pool_request_of(const PoolCommand& command) {
  control::SteerPool change{.pool = command.pool, .resets_limits = command.resets};
  if (command.what != PoolVerb::limit) {
    change.pauses = command.what == PoolVerb::pause;
  }
  if (!read_pool_limit(command.running, change.running_jobs_max)) {
    return wrong_value("--running", "'" + command.running + "' is no number of jobs",
                       "write it as 4, or 0 for no limit");
  }
  if (!read_pool_limit(command.per_second, change.jobs_per_second)) {
    return wrong_value("--per-second", "'" + command.per_second + "' is no rate",
                       "write it as 20 or 0.5, or 0 for no limit");
  }
  return change;
}

/// The rule of the name, or else of the narrowest pattern that has it.
control::PoolRule rule_for_pool(const std::vector<control::PoolRule>& rules,
                                const std::string& pool) {
  control::PoolRule found;
  for (const control::PoolRule& rule : rules) {
    if (rule.pool == pool) {
      return rule;
    }
    if (rule.pool.ends_with('*') && control::is_wanted_name(rule.pool, pool) &&
        rule.pool.size() > found.pool.size()) {
      found = rule;
    }
  }
  found.pool = pool;
  return found;
}

Done show_pool_rule(const std::string& pool, const Context& context) {
  const auto rules = ask_pool_rules(context);
  TROUPE_RETURN_IF_ERROR(rules);
  const control::PoolRule rule = rule_for_pool(*rules, pool);
  context.output.report({.headline = pool_rule_text(rule, context.clock.wall_now()),
                         .names = {pool},
                         .value = to_value(rule)});
  context.output.flush();
  context.output.note(advice_for_receiver(pool, context));
  return ExitCode::done;
}

std::string steering_sentence(const PoolCommand& command, const control::PoolSteered& result,
                              base::WallTime now) {
  const bool was_paused = result.before.paused_since.has_value();
  if (command.what == PoolVerb::pause && !was_paused) {
    return fmt::format("paused the pool {}; its running jobs go on", name_text(command.pool));
  }
  if (command.what == PoolVerb::resume) {
    return fmt::format("{} the pool {}", was_paused ? "resumed" : "nobody has paused",
                       name_text(command.pool));
  }
  return pool_rule_text(result.after, now);
}

/// After a typo the real pool goes on, so a script must not take this for done.
Problem problem_of_unknown_pool(const PoolCommand& command, const control::PoolRule& rule,
                                const Context& context) {
  std::string stored;
  if (rule != control::PoolRule{rule.pool} && command.what != PoolVerb::resume) {
    stored = fmt::format(
        "the rule is stored for workers that come later. To remove it: troupe work {} {}",
        command.what == PoolVerb::pause ? "resume" : "limit --reset", shell_operand(command.pool));
  }
  return {ExitCode::unknown,
          fmt::format("no node hosts '{}', and no job or worker waits for it", command.pool),
          std::move(stored), advice_for_receiver(command.pool, context)};
}

Done steer_pool(const PoolCommand& command, const control::SteerPool& change, Context& context) {
  const auto result = ask_work(context, change);
  TROUPE_RETURN_IF_ERROR(result);
  if (command.what == PoolVerb::resume && result->after.paused_since) {
    return Problem{ExitCode::negative, "the pool '" + command.pool + "' stays paused",
                   "a pattern that has this name is paused",
                   "'troupe status' shows the pattern; resume that"};
  }
  // To remove the rule of a mistyped name is no mistake.
  const bool removes_rule =
      result->after == control::PoolRule{command.pool} && result->before != result->after;
  if (!result->is_known && !removes_rule) {
    return problem_of_unknown_pool(command, result->after, context);
  }
  Output& output = context.output;
  output.done(steering_sentence(command, *result, context.clock.wall_now()), command.pool,
              to_value(*result));
  if (change.running_jobs_max == 0U || change.jobs_per_second == 0.0) {
    output.note("0 means no limit; to let no job begin: troupe work pause " +
                shell_operand(command.pool));
  }
  if (!result->unanswered.empty()) {
    output.note("the rule is stored, and each node obeys once it has read the store");
  }
  return report_unanswered(result->unanswered, output);
}

}  // namespace

Done run_command(const PoolCommand& command, Context& context) {
  if (!command.batch.empty()) {
    const Done done = pause_batch(command.batch, command.what == PoolVerb::resume, context);
    return done.ok() ? done : with_advice_for_batch(done.error(), command.batch, context);
  }
  if (command.pool.empty()) {
    return Problem{ExitCode::usage,
                   "no pool is named",
                   {},
                   command.what == PoolVerb::limit ? "add the name of a pool"
                                                   : "add the name of a pool, or --batch ID"};
  }
  if (command.what == PoolVerb::limit && command.running.empty() && command.per_second.empty() &&
      !command.resets) {
    return show_pool_rule(command.pool, context);
  }
  const auto change = pool_request_of(command);
  return change.ok() ? steer_pool(command, *change, context) : change.error();
}

std::string pool_rule_text(const control::PoolRule& rule, base::WallTime now) {
  std::vector<std::string> parts;
  if (rule.paused_since) {
    parts.push_back("was paused " + time_between_text(*rule.paused_since, now) + " ago");
  }
  if (rule.running_jobs_max) {
    parts.push_back(*rule.running_jobs_max == 0
                        ? "has no limit of running jobs"
                        : "runs at most " + jobs_text(*rule.running_jobs_max) + " at a time");
  }
  if (rule.jobs_per_second) {
    parts.push_back(*rule.jobs_per_second == 0
                        ? "has no limit of its rate"
                        : fmt::format("begins at most {} {} a second", *rule.jobs_per_second,
                                      *rule.jobs_per_second == 1 ? "job" : "jobs"));
  }
  if (parts.empty()) {
    parts.emplace_back("is not paused, and has the limits of its program");
  }
  if (parts.size() > 1) {
    parts.back().insert(0, "and ");
  }
  return fmt::format("the pool {} {}", name_text(rule.pool), fmt::join(parts, ", "));
}

void add_pool_rules(Report& report, const Context& context) {
  // The status is shown also if the rules cannot be read.
  const auto rules = ask_pool_rules(context).value_or({});
  constexpr std::size_t lines_max = 10;
  for (const control::PoolRule& rule : rules | std::views::take(lines_max)) {
    report.remarks.push_back(pool_rule_text(rule, context.clock.wall_now()));
  }
  if (rules.size() > lines_max) {
    report.remarks.push_back(fmt::format("{} more pools have a pause or a limit; -o json lists all",
                                         rules.size() - lines_max));
  }
  if (auto* const fields = std::get_if<Value::Object>(&report.value.data)) {
    fields->push_back({"rules", to_values(rules)});
  }
}

}  // namespace troupe::cli
