#include "cli/commands/work_text.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cctype>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/duration.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t note_bytes_max = 100;

std::string progress_text(std::uint64_t done, std::uint64_t total) {
  return total == 0 ? "" : fmt::format("{}/{}", done, total);
}

/// Of a row that runs, "?" stands for what nobody has told.
std::string run_time_text(const control::WorkRow& row, std::int64_t ms) {
  return row.state != "running" || row.kind != "job" ? "" : ms < 0 ? "?" : uptime_text(ms);
}

std::string attempts_text(const control::WorkRow& row) {
  return row.attempts_max == 0 ? std::to_string(row.attempts)
                               : fmt::format("{}/{}", row.attempts, row.attempts_max);
}

std::string next_text(const control::WorkRow& row) {
  if (row.next_ms < 0) {
    return uptime_text(-row.next_ms) + " overdue";
  }
  return row.next_ms > 0 && row.state != "running" ? "in " + uptime_text(row.next_ms) : "";
}

std::string work_note(const control::WorkRow& row) {
  std::vector<std::string> parts;
  if (row.is_cancelled) {
    parts.emplace_back("cancelled");
  }
  if (row.is_overdue && row.kind == "job") {
    parts.emplace_back("asked to stop");
  }
  for (const std::string& text : {row.schedule, base::abridged(row.failure, note_bytes_max)}) {
    if (!text.empty()) {
      parts.push_back(text);
    }
  }
  return fmt::format("{}", fmt::join(parts, "; "));
}

/// The calendars of this machine and of the batch's node may differ.
std::string time_between_text(base::WallTime from, base::WallTime to) {
  return uptime_text(std::max(to - from, base::Duration{}) / std::chrono::milliseconds{1});
}

const char* batch_state(const control::BatchStatus& batch) {
  if (batch.to.empty()) {
    return "damaged";
  }
  if (batch.is_cancelled) {
    return batch.is_over() ? "cancelled" : "cancelling";
  }
  if (batch.is_over()) {
    return batch.failed > 0 ? "failed" : "done";
  }
  return batch.is_closed ? "working" : "open";
}

std::string batch_age_text(const control::BatchStatus& batch, base::WallTime now) {
  return batch.to.empty() ? "" : time_between_text(batch.created, now);
}

std::string batch_expiry_text(const control::BatchStatus& batch, base::WallTime now) {
  return batch.expires ? "in " + time_between_text(now, *batch.expires) : "";
}

}  // namespace

Report batches_report(const std::vector<control::BatchStatus>& batches, base::WallTime now) {
  Report report;
  report.columns = {{"BATCH"},        {"POOL"},      {"MESSAGE"}, {"STATE"},       {"DONE", true},
                    {"FAILED", true}, {"AGE", true}, {"EXPIRES"}, {"LAST FAILURE"}};
  for (const control::BatchStatus& batch : batches) {
    report.rows.push_back({name_text(batch.id), name_text(batch.to), batch.message,
                           batch_state(batch), fmt::format("{}/{}", batch.ended(), batch.size),
                           std::to_string(batch.failed), batch_age_text(batch, now),
                           batch_expiry_text(batch, now),
                           base::abridged(batch.failure, note_bytes_max)});
  }
  return report;
}

Report batch_details_report(const control::BatchStatus& batch, base::WallTime now) {
  Report report;
  report.headline = fmt::format("the batch {}: {}", name_text(batch.id), batch_state(batch));
  report.columns = {{"ABOUT"}, {"KNOWN"}};
  report.rows = {{"pool", name_text(batch.to)},
                 {"message", batch.message},
                 {"jobs", std::to_string(batch.size)},
                 {"replied", std::to_string(batch.replied)},
                 {"failed", std::to_string(batch.failed)},
                 {"running", std::to_string(batch.running)},
                 {"waiting", std::to_string(batch.size - batch.ended() - batch.running)},
                 {"age", batch_age_text(batch, now)},
                 {"expires", batch_expiry_text(batch, now)},
                 {"last failure", batch.failure}};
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
  Report report;
  report.columns = {{"RECEIVER"},      {"KIND"},          {"WAITING", true}, {"RUNNING", true},
                    {"FAILING", true}, {"OVERDUE", true}, {"OLDEST", true}};
  for (const control::WorkTotal& total : totals) {
    const bool is_early = total.kind == "reminder" && total.oldest_ms == 0;
    report.rows.push_back({name_text(total.receiver), total.kind, std::to_string(total.waiting),
                           std::to_string(total.running), std::to_string(total.failing),
                           std::to_string(total.overdue),
                           is_early ? "" : uptime_text(total.oldest_ms)});
  }
  return report;
}

Report work_failures_report(const std::vector<control::FailureGroup>& groups) {
  Report report;
  report.columns = {{"COUNT", true}, {"RECEIVER"}, {"MESSAGE"},
                    {"SUCH AS"},     {"FAILURE"},  {"ITS FAILURE", false, true}};
  for (const control::FailureGroup& group : groups) {
    report.rows.push_back({std::to_string(group.count), name_text(group.receiver), group.message,
                           group.id, group.text, group.example});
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
        {row.id, row.kind, name_text(row.receiver), row.message, name_text(row.key),
         std::to_string(row.priority), row.state, is_early ? "" : uptime_text(row.age_ms),
         attempts_text(row), next_text(row), row.node, run_time_text(row, row.running_ms),
         progress_text(row.done, row.total), run_time_text(row, row.quiet_ms), work_note(row)});
  }
  return report;
}

Report work_details_report(const control::WorkDetails& details) {
  const control::WorkRow& row = details.row;
  const bool is_reminder = row.kind == "reminder";
  Report report;
  report.headline = fmt::format("the {} {} is {}{}", row.kind, row.id, row.state,
                                row.is_cancelled ? ", and was cancelled" : "");
  report.columns = {{"ABOUT"}, {"KNOWN"}};
  const auto add = [&](const char* about, std::string known) {
    if (!known.empty()) {
      report.rows.push_back({about, std::move(known)});
    }
  };
  add("sender", name_text(row.sender));
  add("receiver", is_reminder ? "" : name_text(row.receiver));
  add("message", row.message + " " + details.body);
  add("key", name_text(row.key));
  add("priority", row.priority == 0 ? "" : std::to_string(row.priority));
  add("age", is_reminder ? "" : uptime_text(row.age_ms));
  add("schedule", row.schedule);
  add("attempts", attempts_text(row));
  add("time limit",
      row.timeout_ms == 0 ? "" : duration_text(std::chrono::milliseconds{row.timeout_ms}));
  add("node", row.node);
  add("runs for", run_time_text(row, row.running_ms));
  add("progress", progress_text(row.done, row.total));
  add("quiet for", run_time_text(row, row.quiet_ms));
  add("overdue", row.is_overdue && !is_reminder ? "it was asked to stop, and goes on" : "");
  add("next", next_text(row));
  add("last failure", row.failure);
  report.names = {row.id};
  return report;
}

std::string running_job_text(const control::RunningJob& job) {
  const std::string progress = progress_text(job.done, job.total);
  return fmt::format("{} on {} for {}{}{}{} ({})", job.message, job.node,
                     uptime_text(job.running_ms),
                     job.attempt > 1 ? fmt::format(", attempt {}", job.attempt) : "",
                     progress.empty() ? ", no progress reported"
                                      : ", at " + progress + " since " + uptime_text(job.quiet_ms),
                     job.is_stopping ? ", asked to stop" : "", job.id);
}

}  // namespace troupe::cli
