#include "cli/commands/schedule_text.hpp"

#include <fmt/format.h>

#include <algorithm>

#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t schedule_why_bytes_max = 100;
constexpr std::size_t schedule_messages_in_table = 5;
constexpr std::size_t troubled_schedules_named = 10;
/// `troupe work ls` is an overview, whose cost must not grow with the number of schedules.
constexpr std::size_t schedule_pages_in_overview = 10;

std::string stage_counts_text(const control::RunStages& run) {
  return fmt::format("stages: {}{}, failed or stuck: {}, not over: {}",
                     run.is_partial ? "at least " : "", run.count, run.failed, run.open);
}

/// As a table shows it.
control::ScheduleRun with_stages(control::ScheduleRun run, const control::ScheduleCheck& check) {
  const auto stages = std::ranges::find(check.runs, run.batch, &control::RunStages::batch);
  if (stages != check.runs.end() && run.outcome == "succeeded") {
    run.why = stage_counts_text(*stages);
    // Neither an accept, a cancel nor the end of a retention makes a success of a failure.
    const auto worst = std::ranges::find_if(stages->stages, [](const control::RunStage& stage) {
      return stage.state == "cancelled" || stage.state == "accepted" || stage.is_expired;
    });
    if (worst != stages->stages.end()) {
      run.outcome = worst->state == "cancelled" ? "stage_cancelled" : "stage_failed";
      run.why = fmt::format("the stage {} ({}{}){}{}", worst->id.substr(run.batch.size() + 1),
                            worst->state, worst->is_expired ? ", expired" : "",
                            worst->why.empty() ? "" : ": ", worst->why);
    }
    run.outcome = stages->failed > 0 ? "stage_failed" : run.outcome;
  }
  return run;
}

std::string last_schedule_run_text(const control::ScheduleStatus& schedule,
                                   const control::ScheduleCheck& check, base::WallTime now) {
  if (schedule.runs.empty()) {
    return {};
  }
  const control::ScheduleRun run = with_stages(schedule.runs.front(), check);
  if (run.outcome == "working") {
    return "last run was due " + time_between_text(run.due, now) + " ago, and is not over" +
           (run.why.empty() ? "" : ": " + base::abridged(run.why, schedule_why_bytes_max));
  }
  const base::Duration ago = std::max(now - run.ended.value_or(run.due), base::Duration{});
  return last_run_text(
      run.outcome, ago / std::chrono::milliseconds{1},
      run.outcome == "succeeded" ? "" : base::abridged(run.why, schedule_why_bytes_max));
}

/// Whether the outcome of the last run does not tell this trouble.
bool is_hidden_trouble(const control::ScheduleCheck& check) {
  return check.trouble == "stage_failed" || check.trouble == "late";
}

std::string schedule_news_text(const control::ScheduleStatus& schedule,
                               const control::ScheduleCheck& check, base::WallTime now) {
  return is_hidden_trouble(check) ? check.why : last_schedule_run_text(schedule, check, now);
}

/// Empty for 0, which means no limit.
std::string schedule_limit_text(base::Duration time) {
  constexpr base::Duration zero{};
  if (time == zero) {
    return {};
  }
  if (time % std::chrono::days{1} == zero) {
    return fmt::format("{}d", time / std::chrono::days{1});
  }
  if (time % std::chrono::hours{1} == zero) {
    return fmt::format("{}h", time / std::chrono::hours{1});
  }
  return time % std::chrono::minutes{1} == zero ? fmt::format("{}m", time / std::chrono::minutes{1})
                                                : base::exact_text(time);
}

}  // namespace

control::ScheduleCheck check_in(const control::ScheduleList& list, const std::string& name) {
  const auto at = std::ranges::lower_bound(list.checks, name, {}, &control::ScheduleCheck::name);
  return at != list.checks.end() && at->name == name ? *at : control::ScheduleCheck{};
}

Report schedules_report(const control::ScheduleList& list, base::WallTime now) {
  Report report;
  report.columns = {{"SCHEDULE"}, {"CRON"},       {"ZONE"}, {"POOL"},
                    {"MESSAGE"},  {"JOBS", true}, {"NEXT"}, {"AT", false, true},
                    {"LAST RUN"}, {"AGO", true},  {"WHY"}};
  for (const control::ScheduleStatus& schedule : list.schedules) {
    const bool has_run = !schedule.runs.empty();
    const control::ScheduleCheck check = check_in(list, schedule.name);
    control::ScheduleRun run =
        has_run ? with_stages(schedule.runs.front(), check) : control::ScheduleRun{};
    run.why = is_hidden_trouble(check) ? check.why : run.why;
    const std::string next =
        schedule.next_time ? "in " + time_until_text(now, *schedule.next_time) : "";
    report.rows.push_back({name_text(schedule.name), schedule.cron, schedule.zone,
                           name_text(schedule.to), schedule.message, std::to_string(schedule.size),
                           schedule.is_paused ? "paused" : next, moment_text(schedule.next_time),
                           run.outcome,
                           has_run ? time_between_text(run.ended.value_or(run.due), now) : "",
                           base::abridged(run.why, schedule_why_bytes_max)});
  }
  return report;
}

Report schedule_details_report(const control::ScheduleStatus& schedule,
                               const control::ScheduleCheck& check, const Value::List& messages,
                               base::WallTime now) {
  const control::ScheduleOptions& options = schedule.options;
  const std::string last_run = schedule_news_text(schedule, check, now);
  Report report;
  report.headline = fmt::format("the schedule {} is {}; {}", name_text(schedule.name),
                                schedule.is_paused ? "paused" : "active",
                                last_run.empty() ? "it has not run yet" : last_run);
  const auto add = begin_facts(report);
  add("cron", fmt::format("{} ({})", schedule.cron, schedule.zone));
  add("next", schedule.next_time ? coming_moment_text(*schedule.next_time, now) : "");
  add("pool", name_text(schedule.to));
  add("jobs", fmt::format("{} in each run", schedule.size));
  add("message", messages.empty() ? schedule.message : "");
  const std::size_t shown = std::min(messages.size(), schedule_messages_in_table);
  for (std::size_t at = 0; at < shown; ++at) {
    add("message", schedule.message + " " + base::abridged(to_json(messages[at])));
  }
  add("and", shown == messages.size()
                 ? ""
                 : fmt::format("{} more; -o json has all", messages.size() - shown));
  const char* const no_number = options.has_default_attempts ? "up to 25 failures" : "no limit";
  add("attempts", options.attempts == 0 ? no_number : std::to_string(options.attempts));
  add("free stops", options.free_stops ? "yes" : "");
  add("backoff", options.backoff == base::Duration{} ? "0s" : schedule_limit_text(options.backoff));
  add("time limit", schedule_limit_text(options.timeout));
  add("start within", schedule_limit_text(options.start_within));
  add("running at most", options.running_max == 0 ? "" : std::to_string(options.running_max));
  add("priority", options.priority == 0 ? "" : std::to_string(options.priority));
  add("key", name_text(options.key));
  add("retention", schedule_limit_text(options.retention));
  add("overlap", options.overlaps ? "yes" : "no: it skips an occurrence while a run is not over");
  add("skipped",
      schedule.skipped == 0 ? "" : fmt::format("{} since its last batch", schedule.skipped));
  report.names = {schedule.name};
  return report;
}

Report run_stages_report(const control::RunStages& run) {
  Report report;
  report.headline = "The run " + name_text(run.batch) + " has " + stage_counts_text(run);
  report.columns = {{"STAGE"},         {"POOL"},         {"STATE"}, {"JOBS", true},
                    {"REPLIED", true}, {"FAILED", true}, {"WHY"}};
  for (const control::RunStage& stage : run.stages) {
    const auto count = [&](std::uint64_t jobs) {
      return stage.is_expired ? "" : std::to_string(jobs);
    };
    report.rows.push_back({name_text(stage.id.substr(run.batch.size() + 1)), name_text(stage.to),
                           stage.state + (stage.is_expired ? ", expired" : ""), count(stage.size),
                           count(stage.replied), count(stage.failed), stage.why});
  }
  if (!run.stages.empty() && run.stages.front().state == "failed" &&
      !run.stages.front().is_expired) {
    report.remarks = {"to run the failed jobs again: troupe work retry --batch=" +
                      shell_word(run.stages.front().id)};
  }
  return report;
}

Report schedule_batches_report(const control::ScheduleStatus& schedule,
                               const control::ScheduleCheck& check) {
  Report report;
  report.headline = "Last runs:";
  report.columns = {{"DUE"}, {"BY"}, {"OUTCOME"}, {"ENDED"}, {"BATCH"}, {"WHY"}};
  for (const control::ScheduleRun& stored : schedule.runs) {
    const control::ScheduleRun run = with_stages(stored, check);
    report.rows.push_back({moment_text(run.due), run.is_run_by_operator ? "request" : "cron",
                           run.outcome, run.batch.empty() ? "" : moment_text(run.ended),
                           name_text(run.batch), run.why});
  }
  const auto last =
      std::ranges::find_if(schedule.runs, [](auto& run) { return run.outcome != "skipped"; });
  if (last != schedule.runs.end() && last->outcome == "failed") {
    report.remarks = {"to run the failed jobs again: troupe work retry --batch=" +
                      shell_word(last->batch)};
  } else if (last != schedule.runs.end() && last->outcome == "working" && schedule.skipped > 0) {
    report.remarks = {"to see what holds it up: troupe work ls --batch=" + shell_word(last->batch)};
  }
  return report;
}

std::string schedule_next_text(const control::ScheduleStatus& schedule, base::WallTime now) {
  if (schedule.is_paused) {
    return "it is paused until: troupe schedule resume " + shell_operand(schedule.name);
  }
  return schedule.next_time ? "it runs next at " + coming_moment_text(*schedule.next_time, now)
                            : "it has no next time";
}

std::vector<std::string> troubled_schedule_lines(const control::WorkFilter& filter,
                                                 const Context& context) {
  std::vector<std::string> lines;
  control::ListSchedules request{.checked_runs = 1};
  for (std::size_t pages = 0; pages < schedule_pages_in_overview; ++pages) {
    const auto page = ask_work(context, request).value_or({});
    for (const control::ScheduleStatus& schedule : page.schedules) {
      const control::ScheduleCheck check = check_in(page, schedule.name);
      if (check.trouble.empty() ||
          !has_receiver_and_message(filter, schedule.to, schedule.message)) {
        continue;
      }
      if (lines.size() == troubled_schedules_named) {
        lines.emplace_back("and more; 'troupe schedule ls' shows all schedules");
        return lines;
      }
      lines.push_back(fmt::format("the schedule {}: {}; see troupe schedule show {}",
                                  name_text(schedule.name),
                                  schedule_news_text(schedule, check, context.clock.wall_now()),
                                  shell_operand(schedule.name)));
    }
    request.after = page.next;
    if (request.after.empty()) {
      return lines;
    }
  }
  lines.emplace_back("only the first schedules were checked; 'troupe schedule ls' shows all");
  return lines;
}

std::optional<control::WhyReply> why_of_schedule(const std::string& name, const Context& context) {
  const auto found = ask_control(
      context.asking(), control::ListSchedules{.prefix = name, .limit = 1, .checked_runs = 1});
  if (!found.ok() || found->schedules.empty() || found->schedules.front().name != name) {
    return std::nullopt;
  }
  const control::ScheduleStatus& schedule = found->schedules.front();
  const control::ScheduleCheck check = check_in(*found, name);
  const base::WallTime now = context.clock.wall_now();
  const std::string news = schedule_news_text(schedule, check, now);
  control::WhyReply why;
  why.where.name = name;
  why.state = check.trouble.empty() ? "idle" : "failing";
  why.state = schedule.is_paused ? "paused" : why.state;
  why.verdict = fmt::format("it is a schedule; {}; {}; see troupe schedule show {}",
                            news.empty() ? "it has not run yet" : news,
                            schedule_next_text(schedule, now), shell_operand(name));
  return why;
}

}  // namespace troupe::cli
