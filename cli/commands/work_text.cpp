#include "cli/commands/work_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t note_bytes_max = 100;
constexpr std::size_t reply_bytes_in_table = 2'000;
constexpr std::size_t failure_nodes_in_table = 4;

std::string progress_text(std::uint64_t done, std::uint64_t total) {
  return total == 0 ? "" : fmt::format("{}/{}", done, total);
}

/// Of a row that runs, "?" stands for what nobody has told.
std::string run_time_text(const control::WorkRow& row, std::int64_t ms) {
  return row.state != "running" || row.kind != "job" ? "" : ms < 0 ? "?" : uptime_text(ms);
}

/// The id that outlives a job, where it has one.
template <class Row>
std::string shown_work_id(const Row& row) {
  return name_text(row.job.empty() ? row.id : row.job);
}

std::string next_text(const control::WorkRow& row) {
  if (row.next_ms < 0) {
    return uptime_text(-row.next_ms) + " overdue";
  }
  return row.next_ms > 0 && row.state != "running"
             ? "in " + uptime_text(std::max<std::int64_t>(row.next_ms, 1'000))
             : "";
}

std::string work_note(const control::WorkRow& row) {
  std::vector<std::string> parts;
  if (row.is_cancelled) {
    parts.emplace_back("cancelled");
  }
  if (row.is_overdue && row.kind == "job") {
    parts.emplace_back("asked to stop");
  }
  const std::string failure = base::abridged(row.failure, note_bytes_max);
  const std::string last_why = failure.empty() ? base::abridged(row.last_why, note_bytes_max) : "";
  for (const std::string& text :
       {row.schedule, last_run_text(row.last_outcome, row.last_ago_ms, last_why),
        failure.empty() || row.failed_on.empty() ? failure
                                                 : "failed on " + row.failed_on + ": " + failure}) {
    if (!text.empty()) {
      parts.push_back(text);
    }
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

/// "2026-12-28T22:00:00Z, 9h12m ago"
std::string past_moment_text(const std::optional<base::WallTime>& time, base::WallTime now) {
  return time ? moment_text(time) + ", " + time_between_text(*time, now) + " ago" : "";
}

std::string work_headline(const control::WorkDetails& details) {
  const control::WorkRow& row = details.row;
  const bool is_past = row.state == "succeeded" || row.state == "failed";
  return fmt::format("the {} {} {} {}{}", row.schedule.empty() ? row.kind : "schedule",
                     shown_work_id(row),
                     is_past ? "has" : (row.state == "cancelled" ? "was" : "is"), row.state,
                     row.is_cancelled ? ", and was cancelled" : "");
}

/// Rounded, because a reminder tells only how long it waits, and its reply has taken a moment.
std::optional<base::WallTime> next_work_time(const control::WorkDetails& details,
                                             base::WallTime now) {
  const std::chrono::milliseconds wait{details.row.next_ms};
  if (details.job && details.job->next_time) {
    return details.job->next_time;
  }
  // A reminder may have any time, also the last one.
  const auto time = std::chrono::floor<std::chrono::milliseconds>(now) + wait;
  const auto last = std::chrono::floor<std::chrono::seconds>(base::WallTime::max());
  return std::min(std::chrono::round<std::chrono::seconds>(time), last);
}

std::string work_message_text(const control::WorkDetails& details) {
  const bool is_cut = details.job && details.job->is_input_cut;
  return details.row.message + " " + details.body + (is_cut ? " (without its large fields)" : "");
}

std::string batch_state(const control::BatchStatus& batch) {
  if (batch.to.empty()) {
    return "damaged";
  }
  if (batch.is_accepted) {
    return "accepted";
  }
  if (batch.is_cancelled) {
    return batch.is_over() ? "cancelled" : "cancelling";
  }
  if (batch.is_over()) {
    return batch.failed > 0 ? "failed" : (batch.is_cut_short ? "incomplete" : "done");
  }
  if (batch.is_paused) {
    return "paused";
  }
  if (std::string state = batch_start_state(batch); !state.empty()) {
    return state;
  }
  return batch.is_closed ? "working" : "open";
}

std::string batch_age_text(const control::BatchStatus& batch, base::WallTime now) {
  return batch.to.empty() ? "" : time_between_text(batch.created, now);
}

std::string batch_expiry_text(const control::BatchStatus& batch, base::WallTime now) {
  return batch.expires ? "in " + time_until_text(now, *batch.expires) : "";
}

/// A blocked batch has not failed. Its `failure` is about one of those that it waits for.
std::string own_batch_failure(const control::BatchStatus& batch) {
  return batch_start_state(batch) == "blocked" ? "" : batch.failure;
}

void add_batch_start(const control::BatchStatus& batch, base::WallTime now, Report& report) {
  if (!batch.start) {
    return;
  }
  const control::BatchStart& start = *batch.start;
  if (!batch_start_state(batch).empty()) {
    report.rows.push_back({"waits for", batch_wait_text(batch, now, start.awaited.size())});
  } else if (start.state == "started") {
    report.rows.push_back({"started", past_moment_text(start.time, now)});
  }
  if (start.deadline && !batch.is_over()) {
    report.rows.push_back({"jobs begin by", coming_moment_text(*start.deadline, now)});
  }
  if (start.running_max > 0) {
    report.rows.push_back({"running at most", std::to_string(start.running_max)});
  }
  if (std::string advice = advice_for_blocked_batch(batch); !advice.empty()) {
    report.remarks.push_back(std::move(advice));
  }
}

std::string last_failure_text(std::uint32_t failures, const std::string& failure) {
  if (failure.empty()) {
    return {};
  }
  return failures > 0 ? fmt::format("; attempt {} failed: {}", failures, failure) : "; " + failure;
}

}  // namespace

std::string time_between_text(base::WallTime from, base::WallTime to) {
  return uptime_text(std::max(to - from, base::Duration{}) / std::chrono::milliseconds{1});
}

std::string time_until_text(base::WallTime now, base::WallTime time) {
  const auto left = std::chrono::ceil<std::chrono::seconds>(std::max(time - now, base::Duration{}));
  return uptime_text(left / std::chrono::milliseconds{1});
}

std::string moment_text(const std::optional<base::WallTime>& time) {
  return time ? base::exact_text(std::chrono::floor<std::chrono::seconds>(*time)) : "";
}

std::string attempts_text(std::uint32_t attempts, std::uint32_t attempts_max) {
  return attempts_max == 0 ? std::to_string(attempts)
                           : fmt::format("{}/{}", attempts, attempts_max);
}

std::string failure_nodes_text(const std::vector<control::NodeFailures>& nodes) {
  std::vector<std::string> parts;
  std::uint64_t others = 0;
  for (const control::NodeFailures& one : nodes) {
    if (one.node.empty() || parts.size() == failure_nodes_in_table) {
      others += one.count;
    } else {
      parts.push_back(fmt::format("{}:{}", one.node, one.count));
    }
  }
  if (others > 0 && !parts.empty()) {
    parts.push_back(fmt::format("others:{}", others));
  }
  return fmt::format("{}", fmt::join(parts, ","));
}

Report batches_report(const std::vector<control::BatchStatus>& batches, base::WallTime now) {
  const bool lacks_waits =
      std::ranges::all_of(batches, [](auto& batch) { return batch_start_state(batch).empty(); });
  Report report;
  report.columns = {{"BATCH"},       {"POOL"},       {"MESSAGE"},
                    {"STATE"},       {"DONE", true}, {"FAILED", true},
                    {"AGE", true},   {"EXPIRES"},    {"WAITS FOR", false, lacks_waits},
                    {"LAST FAILURE"}};
  for (const control::BatchStatus& batch : batches) {
    report.rows.push_back({name_text(batch.id), name_text(batch.to), batch.message,
                           batch_state(batch), fmt::format("{}/{}", batch.ended(), batch.size),
                           std::to_string(batch.failed), batch_age_text(batch, now),
                           batch_expiry_text(batch, now),
                           batch_wait_text(with_awaited_states(batch, batches), now, 1),
                           base::abridged(own_batch_failure(batch), note_bytes_max)});
  }
  return report;
}

Report batch_details_report(const control::BatchStatus& batch, base::WallTime now) {
  Report report;
  report.headline = fmt::format("the batch {}: {}", name_text(batch.id), batch_state(batch));
  report.columns = {{"ABOUT"}, {"KNOWN"}};
  const std::string start_state = batch_start_state(batch);
  report.rows = {{"pool", name_text(batch.to)},
                 {"message", batch.message},
                 {"jobs", std::to_string(batch.size)},
                 {"replied", std::to_string(batch.replied)},
                 {"failed", std::to_string(batch.failed)},
                 {"running", std::to_string(batch.running)},
                 {start_state.empty() ? "waiting" : start_state,
                  std::to_string(batch.size - batch.ended() - batch.running)},
                 {"age", batch_age_text(batch, now)},
                 {"expires", batch_expiry_text(batch, now)},
                 {"last failure", own_batch_failure(batch)}};
  if (batch.progress_total > 0) {
    const auto running =
        std::ranges::find(report.rows, "running", [](auto& row) { return row[0]; });
    running->back() += ", together at " + progress_text(batch.progress_done, batch.progress_total);
  }
  add_batch_start(batch, now, report);
  if (batch.is_paused && !batch.is_over()) {
    report.remarks.push_back("no further job begins until: troupe work resume --batch=" +
                             shell_word(batch.id));
  }
  report.names = {batch.id};
  return report;
}

std::string jobs_text(std::uint64_t count) {
  return fmt::format("{} {}", count, count == 1 ? "job" : "jobs");
}

std::string shell_word(const std::string& text) {
  const auto is_plain = [](unsigned char c) {
    return std::isalnum(c) != 0 ||
           std::string_view{"-_./:@"}.find(static_cast<char>(c)) != std::string_view::npos;
  };
  if (std::ranges::all_of(text, is_plain)) {
    return text;
  }
  // Only $'…' can spell control characters, which must not reach a terminal.
  const bool is_printable = name_text(text) == text;
  std::string word;
  for (const char c : text) {
    if (is_printable && c == '\'') {
      word += R"('\')";
    } else if (!is_printable && (c == '\'' || c == '\\')) {
      word += '\\';
    }
    word += c;
  }
  return is_printable ? "'" + word + "'" : "$'" + name_text(word) + "'";
}

std::string shell_operand(const std::string& text) {
  return (text.starts_with('-') ? "-- " : "") + shell_word(text);
}

Report work_totals_report(const std::vector<control::WorkTotal>& totals) {
  const auto lacks = [&](std::uint64_t control::WorkTotal::* count) {
    return std::ranges::all_of(totals, [count](auto& one) { return one.*count == 0; });
  };
  Report report;
  report.columns = {{"RECEIVER"},
                    {"KIND"},
                    {"WAITING", true},
                    {"RUNNING", true},
                    {"FAILING", true},
                    {"OVERDUE", true},
                    {"OLDEST", true},
                    {"PAUSED", true, lacks(&control::WorkTotal::paused)},
                    {"SCHEDULED", true, lacks(&control::WorkTotal::scheduled)},
                    {"BLOCKED", true, lacks(&control::WorkTotal::blocked)},
                    {"FAILED", true, lacks(&control::WorkTotal::failed)}};
  for (const control::WorkTotal& total : totals) {
    const bool is_early =
        total.oldest_ms == 0 &&
        (total.kind == "reminder" || total.waiting + total.running + total.failing == 0);
    report.rows.push_back({name_text(total.receiver), total.kind, std::to_string(total.waiting),
                           std::to_string(total.running), std::to_string(total.failing),
                           std::to_string(total.overdue),
                           is_early ? "" : uptime_text(total.oldest_ms),
                           std::to_string(total.paused), std::to_string(total.scheduled),
                           std::to_string(total.blocked), std::to_string(total.failed)});
    if (total.behind_failure > 0) {
      report.remarks.push_back(fmt::format(
          "behind a failure: {} of {}; 'troupe work ls --behind-failure' names the cause",
          jobs_text(total.behind_failure), name_text(total.receiver)));
    }
  }
  return report;
}

std::string job_counts_text(const control::ReceiverLoad& load) {
  std::string text =
      fmt::format("{} waiting, {} running, {} failing", load.waiting, load.running, load.failing);
  for (const auto& [count, word] : {std::pair{load.paused, "paused"},
                                    {load.scheduled, "scheduled"},
                                    {load.blocked, "blocked"},
                                    {load.behind_failure, "of these behind a failure"},
                                    {load.failed, "failed"}}) {
    text += count == 0 ? "" : fmt::format(", {} {}", count, word);
  }
  return text;
}

std::vector<std::string> counts_remarks(std::int64_t age_ms,
                                        const std::vector<control::CountsGap>& partial,
                                        const std::string& missing_index) {
  std::vector<std::string> remarks;
  if (age_ms >= control::counts_old_ms) {
    remarks.push_back("the jobs of sleeping senders were counted " + uptime_text(age_ms) + " ago");
  }
  for (const control::CountsGap& gap : partial) {
    remarks.push_back("the counts of jobs are partial: " + gap.text);
  }
  if (!missing_index.empty()) {
    remarks.push_back(missing_index);
  }
  return remarks;
}

Report work_failures_report(const std::vector<control::FailureGroup>& groups) {
  Report report;
  report.columns = {{"COUNT", true},
                    {"RECEIVER"},
                    {"MESSAGE"},
                    {"NODES"},
                    {"SUCH AS"},
                    {"FAILURE"},
                    {"ITS FAILURE", false, true}};
  for (const control::FailureGroup& group : groups) {
    report.rows.push_back({std::to_string(group.count), name_text(group.receiver), group.message,
                           failure_nodes_text(group.nodes), shown_work_id(group), group.text,
                           group.example});
  }
  return report;
}

Report work_rows_report(const std::vector<control::WorkRow>& rows) {
  const bool lacks_runs = std::ranges::count(rows, "running", &control::WorkRow::state) == 0;
  const bool lacks_next =
      std::ranges::all_of(rows, [](auto& row) { return next_text(row).empty(); });
  Report report;
  report.columns = {{"ID"},
                    {"KIND", false, true},
                    {"RECEIVER"},
                    {"MESSAGE"},
                    {"KEY"},
                    {"PRIORITY", true, true},
                    {"STATE"},
                    {"AGE", true},
                    {"ATTEMPTS", true},
                    {"NEXT", false, lacks_next},
                    {"NODE", false, lacks_runs},
                    {"RUNS", true, lacks_runs},
                    {"PROGRESS", true, lacks_runs},
                    {"QUIET", true, lacks_runs},
                    {"NOTE"}};
  for (const control::WorkRow& row : rows) {
    const bool is_early = row.kind == "reminder" && row.age_ms == 0;
    report.rows.push_back(
        {shown_work_id(row), row.kind, name_text(row.receiver), row.message, name_text(row.key),
         std::to_string(row.priority), row.state, is_early ? "" : uptime_text(row.age_ms),
         attempts_text(row.attempts, row.attempts_max), next_text(row),
         row.worker.empty() ? row.node : row.worker, run_time_text(row, row.running_ms),
         progress_text(row.done, row.total), run_time_text(row, row.quiet_ms), work_note(row)});
  }
  return report;
}

Report work_details_report(const control::WorkDetails& details, base::WallTime now) {
  const control::WorkRow& row = details.row;
  const control::JobStatus job = details.job.value_or(control::JobStatus{});
  const bool is_reminder = row.kind == "reminder";
  Report report;
  report.headline = work_headline(details);
  const auto add = begin_facts(report);
  add("sender", name_text(row.sender));
  add("receiver", is_reminder ? "" : name_text(row.receiver));
  add("message", work_message_text(details));
  add("reply", base::abridged(details.reply, reply_bytes_in_table));
  add("key", name_text(row.key));
  add("priority", row.priority == 0 ? "" : std::to_string(row.priority));
  add("ended", past_moment_text(job.ended, now));
  add("reason", job.reason);
  add("age", is_reminder || job.has_ended() ? "" : uptime_text(row.age_ms));
  add("schedule", row.schedule);
  add("attempts", attempts_text(row.attempts, row.attempts_max));
  add("time limit",
      row.timeout_ms == 0 ? "" : duration_text(std::chrono::milliseconds{row.timeout_ms}));
  add("node", row.node);
  add("worker", row.worker);
  add("runs for", run_time_text(row, row.running_ms));
  add("progress", progress_text(row.done, row.total));
  add("checkpoint", job.checkpoint_bytes == 0 ? "" : fmt::format("{} bytes", job.checkpoint_bytes));
  add("quiet for", run_time_text(row, row.quiet_ms));
  add("overdue", row.is_overdue && !is_reminder ? "it was asked to stop, and goes on" : "");
  add("next", next_text(row) + (row.next_ms > 0 && row.state != "running"
                                    ? ", at " + moment_text(next_work_time(details, now))
                                    : ""));
  add("paused",
      row.state != "paused" ? "" : (row.is_batch_paused ? "with its batch" : "with its pool"));
  add("last failure", row.state == "blocked" ? "" : row.failure);
  if (const std::string last_run = last_run_text(row.last_outcome, row.last_ago_ms, row.last_why);
      !last_run.empty()) {
    report.headline += "; " + last_run;
  }
  report.names = {row.id};
  return report;
}

std::string running_job_text(const control::RunningJob& job) {
  const std::string progress = progress_text(job.done, job.total);
  return fmt::format("{} on {} for {}{}{}{} ({})", job.message,
                     job.worker.empty() ? job.node : job.worker, uptime_text(job.running_ms),
                     job.attempt > 1 ? fmt::format(", attempt {}", job.attempt) : "",
                     progress.empty() ? ", no progress reported"
                                      : ", at " + progress + " since " + uptime_text(job.quiet_ms),
                     job.is_stopping ? ", asked to stop" : "", shown_work_id(job));
}

std::string delivery_text(const control::DeliveryRow& row) {
  return fmt::format("{} to '{}', {} old{}{}{}{}", row.message.empty() ? "a message" : row.message,
                     row.to, duration_text(std::chrono::milliseconds{row.age_ms}),
                     row.is_recalled ? ", recalled" : "",
                     row.count > 1 ? fmt::format(", {} behind it", row.count - 1) : "",
                     row.running > 0 ? fmt::format(", {} running", row.running) : "",
                     last_failure_text(row.failures, row.failure));
}

std::string reminder_text(const control::ReminderRow& row) {
  const std::string span = uptime_text(std::abs(row.in_ms));
  const std::string last_run =
      last_run_text(row.last_outcome, row.last_ago_ms, row.failure.empty() ? row.last_why : "");
  return fmt::format(
      "{}{} at {}, {}{}{}{}", row.message, row.key.empty() ? "" : " '" + row.key + "'",
      moment_text(row.time), row.in_ms < 0 ? span + " overdue" : "in " + span,
      row.schedule.empty() ? "" : ", on the schedule " + row.schedule,
      last_run.empty() ? "" : "; " + last_run, last_failure_text(row.failures, row.failure));
}

std::string last_run_text(const std::string& outcome, std::int64_t ago_ms, const std::string& why) {
  if (outcome.empty()) {
    return {};
  }
  // A schedule that has refused waits for its next time, like a healthy one.
  std::string shown = outcome;
  if (outcome != "succeeded" && outcome != "postponed") {
    std::ranges::transform(shown, shown.begin(),
                           [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
  }
  return fmt::format("last run {} {} ago{}{}", shown, uptime_text(ago_ms), why.empty() ? "" : ": ",
                     why);
}

}  // namespace troupe::cli
