#include <algorithm>
#include <ranges>
#include <utility>

#include "cli/commands/history_text.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/store/progress_bar.hpp"

// `troupe work ls` for the jobs that have ended.

namespace troupe::cli {

namespace {

constexpr std::uint64_t ended_jobs_a_page = 1'000;

/// 0 if no count tells that.
std::uint64_t expected_ended_jobs(const control::WorkFilter& filter, const Context& context) {
  std::uint64_t jobs = 0;
  if (filter == control::WorkFilter{.receiver = filter.receiver, .state = "failed"}) {
    const auto load =
        ask_control(context.asking(), control::WorkLoad{.receiver = filter.receiver}).value_or({});
    for (const control::ReceiverLoad& row : load.receivers) {
      jobs += row.failed;
    }
  }
  return jobs;
}

/// The totals of the first page, with the jobs of all. A format with a line for each job gets them
/// at once instead.
Checked<control::EndedJobs> read_ended_pages(control::ListEndedJobs request, std::uint64_t limit,
                                             const Context& context) {
  Output& output = context.output;
  const Format format = output.options().format;
  const bool has_lines = format == Format::name || format == Format::jsonl;
  const std::string& state = request.filter.state;
  request.with_totals = !has_lines && request.after.empty() && (state.empty() || state == "failed");
  control::EndedJobs all;
  std::uint64_t count = 0;
  ProgressBar bar{output.terminal(), context.clock};
  bool has_bar = false;
  do {
    request.limit = static_cast<std::uint32_t>(std::min(limit - count, ended_jobs_a_page));
    if (!all.next.empty()) {
      if (!std::exchange(has_bar, true) && output.terminal() != nullptr) {
        bar.expect(std::min(limit, expected_ended_jobs(request.filter, context)));
      }
      bar.show(count, "jobs");
    }
    auto page = ask_work(context, request);
    if (has_bar) {
      bar.clear();
    }
    TROUPE_RETURN_IF_ERROR(page);
    count += page->jobs.size();
    for (control::JobStatus& job : page->jobs) {
      if (has_lines) {
        output.done({}, job.id, format == Format::jsonl ? job_value(job) : Value{});
      } else {
        all.jobs.push_back(std::move(job));
      }
    }
    output.flush();
    if (std::exchange(request.with_totals, false)) {
      all.failures = std::move(page->failures);
    }
    append_new(all.unknown, page->unknown);
    append_new(all.omitted, page->omitted);
    request.after = all.next = page->next;
  } while (!all.next.empty() && count < limit && output.is_open());
  return all;
}

void print_ended_tables(const WorkCommand& command, const control::EndedJobs& ended,
                        const Context& context) {
  Output& output = context.output;
  const base::WallTime now = context.clock.wall_now();
  if (ended.jobs.empty()) {
    const std::string state = command.filter.state.empty() ? "ended" : command.filter.state;
    output.note(ended.unknown.empty() ? "no " + state + " job matches"
                                      : "no match is known, but there may be some");
    note_similar_names(command, context);
    if (state == "failed" && has_job_failures(ended.failures)) {
      output.note("other jobs have had failed attempts: write --ended --failing for --failed");
    }
    return;
  }
  if (has_job_failures(ended.failures)) {
    output.report(job_failures_report(ended.failures, now, output.options().format));
    output.text("\n");
  }
  output.report(ended_jobs_report(ended.jobs, now));
}

}  // namespace

/// Job by job, because all of them may be more than one message can hold.
Value ended_jobs_value(const control::EndedJobs& page) {
  auto jobs = page.jobs | std::views::transform(job_value) | std::ranges::to<Value::List>();
  const control::EndedJobs rest{{}, page.next, page.failures, page.unknown, page.omitted};
  Value::Object fields = *to_value(rest).object();
  std::ranges::find(fields, "jobs", &Value::Field::name)->value = std::move(jobs);
  return fields;
}

Done list_ended_jobs(const WorkCommand& command, const control::WorkFilter& filter,
                     Context& context) {
  if (filter.needs_open_work()) {
    return Problem{ExitCode::usage, "a list of ended jobs does not take these ids or filters",
                   "ids, --kind, --waiting, --running, --overdue, --older-than, --running-for and "
                   "--quiet-for select among the work that has not ended",
                   "leave them out; --since and --until select by time, and 'troupe work show ID' "
                   "shows one job"};
  }
  Output& output = context.output;
  const std::uint64_t limit = rows_limit(command, output);
  const auto ended = read_ended_pages({filter, command.after}, limit, context);
  if (!ended.ok() && ended.error().code == ExitCode::usage && !command.after.empty()) {
    return wrong_value("--after", "for ended jobs, it is no id",
                       "use the --after that the page before has printed, or a higher --limit");
  }
  TROUPE_RETURN_IF_ERROR(ended);
  if (output.options().has_tables()) {
    print_ended_tables(command, *ended, context);
  } else if (output.options().format == Format::json || output.options().format == Format::yaml) {
    output.report({.value = ended_jobs_value(*ended)});
  }
  for (const std::string& sentence : ended->omitted) {
    output.alert(sentence);
  }
  if (!ended->next.empty()) {
    output.note("for the next page, add --after " + shell_word(ended->next));
  }
  return report_unknown(ended->unknown, output);
}

}  // namespace troupe::cli
