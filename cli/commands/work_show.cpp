#include <algorithm>
#include <sstream>
#include <utility>

#include "actors/state/job_id.hpp"
#include "base/text/characters.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/history_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

// `troupe work show ID`.

namespace troupe::cli {

namespace {

/// A batch does not know how long its job has been quiet, but the worker's node does.
void add_present_run(control::WorkRow& row, const Asking& asking) {
  if (row.state != "running" || row.job.empty() || row.quiet_ms >= 0) {
    return;
  }
  const auto running =
      ask_control(asking, control::RunningJobs{row.receiver, control::work_rows_max}).value_or({});
  // The longest comes first, and may be an earlier attempt that has not returned.
  for (const control::RunningJob& run : running.jobs) {
    if (run.job == row.job) {
      row.done = run.done;
      row.total = run.total;
      row.quiet_ms = run.quiet_ms;
      row.is_overdue = run.is_stopping;
    }
  }
}

/// Only its batch knows what a blocked job waits for.
void add_awaited_batches(const control::WorkRow& row, const Context& context, Report& report) {
  if (row.state != "blocked") {
    return;
  }
  const control::BatchStatus stored =
      stored_batch(row.job.substr(0, row.job.rfind('/')), context).value_or(control::BatchStatus{});
  const control::BatchStatus batch = with_awaited_states(stored, awaited_batches(stored, context));
  if (!batch.start) {
    return;
  }
  const std::size_t names_max = batch.start->awaited.size();
  report.rows.push_back({"waits for", batch_wait_text(batch, context.clock.wall_now(), names_max)});
  if (std::string advice = advice_for_blocked_batch(batch); !advice.empty()) {
    report.remarks.push_back(std::move(advice));
  }
}

/// The last lines of the attempt that runs.
std::string present_output(const control::WorkRow& row, const Asking& asking) {
  constexpr int lines_max = 10;
  if (row.state != "running" || row.job.empty()) {
    return {};
  }
  const auto read = ask_control(asking, control::ReadOutput{.id = row.job});
  if (!read.ok() || read->parts.empty() || read->parts.back().attempt != row.attempts) {
    return {};
  }
  const std::string& text = read->parts.back().text;
  std::size_t start = text.size();
  for (int lines = 0; lines < lines_max && start > 1; ++lines) {
    start = text.rfind('\n', start - 2) + 1;
  }
  return text.substr(start > 1 ? start : 0);
}

void add_present_output(const std::string& id, const std::string& text, Report& report) {
  if (text.empty()) {
    return;
  }
  report.remarks.emplace_back();
  report.remarks.push_back("The end of its output; for more: troupe work logs --follow " +
                           shell_operand(id));
  std::istringstream lines{text};
  for (std::string line; std::getline(lines, line);) {
    std::ranges::replace(line, '\t', ' ');
    report.remarks.push_back("  | " + base::abridged(line));  // so that none can pass for ours
  }
}

Value work_details_value(const control::WorkDetails& details, const std::string& printed) {
  Value::Object fields = fields_of(details.row);
  fields.push_back({"body", parse_json(details.body).value_or({})});
  fields.push_back({"reply", parse_json(details.reply).value_or({})});
  fields.push_back({"status", details.job ? job_value(*details.job) : Value{}});
  fields.push_back({"runs", to_values(details.runs)});
  fields.push_back({"output", printed});
  return fields;
}

}  // namespace

Done show_work(const std::string& id, Context& context) {
  const Asking asking = work_asking(context);
  auto details = ask_control(asking, control::ShowWork{id});
  const bool is_outline = !details.ok() && details.error().code == ExitCode::not_allowed;
  if (is_outline) {
    details = ask_control(asking, control::OutlineWork{id});
  }
  if (!details.ok()) {
    const Problem problem =
        with_advice(details.error(), ExitCode::unknown,
                    "'troupe work ls' shows the work that is left, and with --ended the history");
    return with_advice(problem, ExitCode::try_again,
                       "'troupe status' shows the nodes; then run the command again");
  }
  add_present_run(details->row, asking);
  Output& output = context.output;
  Report report = work_details_report(*details, context.clock.wall_now());
  add_awaited_batches(details->row, context, report);
  const std::string printed = is_outline ? "" : present_output(details->row, asking);
  report.value = work_details_value(*details, printed);
  output.report(report);
  const std::optional<control::JobStatus>& job = details->job;
  Report history =
      job ? attempts_report(*job, context.clock.wall_now()) : schedule_runs_report(details->runs);
  add_present_output(details->row.job, printed, history);
  if (output.options().has_tables() && !history.rows.empty()) {
    output.text("\n");
    output.report(history);
  }
  if (is_outline) {
    const control::WorkRow& row = details->row;
    const bool is_of_batch = actors::BatchJobId::parse(row.job).has_value();
    output.note(
        "the message, the reply and the output are hidden: they need the role operate, and a key "
        "that allows " +
        (is_of_batch ? row.receiver + ":" + row.message : "system/control:ShowWork"));
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
