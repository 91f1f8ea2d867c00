#include <algorithm>
#include <iterator>
#include <utility>

#include "cli/commands/batch_commands.hpp"
#include "cli/commands/batch_jobs.hpp"
#include "cli/commands/history_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_request.hpp"
#include "cli/commands/work_text.hpp"

// `troupe work show ID`.

namespace troupe::cli {

namespace {

Problem with_advice_for_show(Problem problem) {
  if (problem.code == ExitCode::unknown) {
    problem.todo = "'troupe work ls' shows the work that is left, and with --ended the history";
  } else if (problem.code == ExitCode::try_again) {
    problem.todo = "'troupe status' shows the nodes; then run the command again";
  }
  return problem;
}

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

Value work_details_value(const control::WorkDetails& details) {
  Value::Object fields = fields_of(details.row);
  fields.push_back({"body", parse_json(details.body).value_or({})});
  fields.push_back({"reply", parse_json(details.reply).value_or({})});
  fields.push_back({"status", details.job ? job_value(*details.job) : Value{}});
  Value::List runs;
  std::ranges::transform(details.runs, std::back_inserter(runs), to_value<control::JobAttempt>);
  fields.push_back({"runs", std::move(runs)});
  return fields;
}

}  // namespace

Done show_work(const std::string& id, Context& context) {
  const Asking asking = WorkAsking{context}.asking;
  auto details = ask_control(asking, control::ShowWork{id});
  const bool is_outline = !details.ok() && details.error().code == ExitCode::not_allowed;
  if (is_outline) {
    details = ask_control(asking, control::OutlineWork{id});
  }
  if (!details.ok()) {
    return with_advice_for_show(details.error());
  }
  const auto contents = is_outline ? add_job_contents(*details, context) : Checked<void>{};
  add_present_run(details->row, asking);
  Output& output = context.output;
  Report report = work_details_report(*details, context.clock.wall_now());
  add_awaited_batches(details->row, context, report);
  report.value = work_details_value(*details);
  output.report(report);
  const std::optional<control::JobStatus>& job = details->job;
  const Report history =
      job ? attempts_report(*job, context.clock.wall_now()) : schedule_runs_report(details->runs);
  if (output.options().has_tables() && !history.rows.empty()) {
    output.text("\n");
    output.report(history);
  }
  output.flush();
  if (!contents.ok() && contents.error().code != ExitCode::not_allowed) {
    output.note("the message, the reply and the output are hidden: " + contents.error().what);
  } else if (!contents.ok()) {
    const control::WorkRow& row = details->row;
    output.note(
        "the message, the reply and the output are hidden: they need the role operate, and a key "
        "that allows " +
        (is_batch_job_id(row.job) ? row.receiver + ":" + row.message : "system/control:ShowWork"));
  }
  return ExitCode::done;
}

}  // namespace troupe::cli
