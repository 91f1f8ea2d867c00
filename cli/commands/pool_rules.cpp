#include "cli/commands/pool_rules.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <ranges>

#include "cli/commands/work_text.hpp"

namespace troupe::cli {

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

Checked<std::vector<control::PoolRule>> ask_pool_rules(const Context& context) {
  const auto load = ask_control(context.asking(), control::WorkLoad{.here = true});
  if (!load.ok()) {
    return load.error();
  }
  std::vector<control::PoolRule> rules;
  for (const control::ReceiverLoad& row : load->receivers) {
    if (row.rule) {
      rules.push_back(*row.rule);
    }
  }
  return rules;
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
