#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/store/progress_bar.hpp"

// `troupe work` for all failed jobs of a pool, and for the batches that they hold up.

namespace troupe::cli {

namespace {

Checked<control::SteerFailedJobs> failed_jobs_request(const WorkCommand& command,
                                                      const control::WorkFilter& filter) {
  const control::WorkFilter taken{.receiver = filter.receiver,
                                  .failure = filter.failure,
                                  .state = filter.state,
                                  .since = filter.since,
                                  .until = filter.until};
  // An ignored filter would change more than the user has asked for.
  if (filter != taken) {
    return Problem{ExitCode::usage, "--failed does not take these ids or filters",
                   "it selects by --receiver, and for a retry by --failure, --since and --until",
                   "for one batch, give only --batch; for single jobs, give only their ids"};
  }
  if (filter.receiver.empty() && !command.all) {
    return Problem{ExitCode::usage,
                   "--failed needs a pool",
                   {},
                   "add --receiver POOL, or --receiver '*' for all pools"};
  }
  return control::SteerFailedJobs{.receiver = filter.receiver.empty() ? "*" : filter.receiver,
                                  .failure = taken.failure,
                                  .since = taken.since,
                                  .until = taken.until,
                                  .accepts = command.what == WorkCommand::What::accept,
                                  .is_dry_run = command.is_dry_run};
}

std::string failed_jobs_sentence(const control::SteerFailedJobs& change,
                                 const control::FailedJobsSteered& done) {
  const char* const planned = change.accepts ? "would accept" : "would retry";
  const char* const past = change.accepts ? "accepted" : "retried";
  return fmt::format("{} {} of {} failed {}", change.is_dry_run ? planned : past, done.changed,
                     done.total, done.total == 1 ? "job" : "jobs");
}

}  // namespace

Done steer_failed_jobs(const WorkCommand& command, const control::WorkFilter& filter,
                       Context& context) {
  auto change = failed_jobs_request(command, filter);
  TROUPE_RETURN_IF_ERROR(change);
  Output& output = context.output;
  ProgressBar bar{output.terminal(), context.clock};
  control::FailedJobsSteered done;
  do {
    auto step = ask_work(context, *change);
    if (!step.ok()) {
      bar.clear();
      if (!change->after.empty()) {
        output.note(failed_jobs_sentence(*change, done) +
                    " so far; repeat the command for the rest");
      }
      return step.error();
    }
    done = std::move(*step);
    change->after = done.next;
    bar.expect(done.total);
    bar.show(done.seen, "failed jobs");
  } while (!done.next.empty());
  bar.clear();
  output.done(failed_jobs_sentence(*change, done), change->receiver, to_value(done));
  output.flush();
  if (!done.skipped.empty()) {
    output.alert(done.skipped);
  } else if (done.total == 0 && done.unknown.empty() && note_similar_names(command, context)) {
    return ExitCode::unknown;
  }
  return report_unknown(done.unknown, output);
}

Done list_blocked_batches(const WorkCommand& command, const control::WorkFilter& filter,
                          Context& context) {
  if (filter != control::WorkFilter{.receiver = filter.receiver} || command.is_ended) {
    return Problem{ExitCode::usage, "--behind-failure takes no filter but --receiver",
                   "it lists whole batches", "leave the others out"};
  }
  Output& output = context.output;
  const std::uint64_t limit = rows_limit(command, output);
  Report report;
  report.columns = {{"BATCH"}, {"POOL"}, {"JOBS", true}, {"BEHIND"}, {"WHY"}};
  Value::List values;
  std::vector<std::string> unknown;
  control::ListBlockedBatches request{filter.receiver, command.after};
  do {
    request.limit = static_cast<std::uint32_t>(
        std::min<std::uint64_t>(limit - values.size(), control::work_rows_max));
    const auto page = ask_work(context, request);
    TROUPE_RETURN_IF_ERROR(page);
    for (const control::BlockedBatch& batch : page->batches) {
      report.rows.push_back({name_text(batch.id), name_text(batch.to), std::to_string(batch.jobs),
                             name_text(batch.cause), batch.why});
      report.names.push_back(batch.id);
      values.push_back(to_value(batch));
    }
    append_new(unknown, page->unknown);
    request.after = page->next;
  } while (!request.after.empty() && values.size() < limit);
  report.value = std::move(values);
  report.remarks = {"for a batch under BEHIND: troupe work show, retry or accept, with --batch ID"};
  if (report.rows.empty() && output.options().has_tables()) {
    output.note("no batch is known to be blocked behind a failure");
    note_similar_names(command, context);
  } else {
    output.report(report);
  }
  if (!request.after.empty()) {
    output.note("for the next page, add --after " + request.after);
  }
  return report_unknown(unknown, output);
}

}  // namespace troupe::cli
