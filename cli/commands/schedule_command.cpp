#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/suggest.hpp"
#include "cli/commands/batch_asker.hpp"
#include "cli/commands/commands.hpp"
#include "cli/commands/job_input.hpp"
#include "cli/commands/schedule_text.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

// `troupe schedule`.

namespace troupe::cli {

namespace {

using ScheduleVerb = ScheduleCommand::What;

/// Each of them wakes, and asks its batch.
constexpr std::size_t schedules_asked_for_list = 20;

void print_schedule_change(const std::string& sentence, const std::string& name,
                           const control::ScheduleChanged& change, Output& output) {
  Value::Object fields = *to_value(change.status).object();
  fields.push_back({"is_new", change.is_new});
  fields.push_back({"is_changed", change.is_changed});
  output.done(sentence, name, fields);
}

Done set_schedule(const ScheduleCommand& command, Context& context) {
  const auto checked = check_job_input(command.jobs, "troupe schedule set");
  const auto options = checked.ok() ? job_options_of(command.jobs) : checked.error();
  const auto pool = options.ok() ? find_pool(command.jobs, context) : options.error();
  TROUPE_RETURN_IF_ERROR(pool);
  std::vector<base::Bytes> messages;
  std::size_t bytes = 0;
  const auto keep = [&](base::CompactValue job) -> Checked<void> {
    bytes += job.bytes.size();
    if (messages.size() == control::batch_part_messages || bytes > control::schedule_bytes_max) {
      return Problem{ExitCode::payload, "the messages are too many or too large for a schedule",
                     fmt::format("it has at most {}, of {} KiB together",
                                 control::batch_part_messages, control::schedule_bytes_max >> 10U),
                     "let it run one job that submits the others"};
    }
    messages.push_back(std::move(job).full());
    return {};
  };
  TROUPE_RETURN_IF_ERROR(read_job_input(command.jobs, *pool, {keep}, context));
  if (messages.empty()) {
    return Problem{ExitCode::payload, "the input has no job", "a schedule needs at least one",
                   "check the file or the pipe; the schedule is unchanged"};
  }
  control::SetSchedule setting{command.jobs.pool, command.jobs.message, command.cron, command.zone,
                               std::move(messages)};
  setting.options = {.overlaps = command.overlaps, .is_typed = pool->is_described};
  control::set_job_options(setting.options, *options);
  const auto change = BatchAsker{command.name, context, true, BatchAsker::schedule}.ask(setting);
  TROUPE_RETURN_IF_ERROR(change);
  const char* const verb = change->is_new ? "created" : (change->is_changed ? "changed" : "kept");
  print_schedule_change(fmt::format("{} the schedule {}, with {} for {}; {}", verb, command.name,
                                    jobs_text(change->status.size), change->status.to,
                                    schedule_next_text(change->status, context.clock.wall_now())),
                        command.name, *change, context.output);
  return ExitCode::done;
}

/// The stored schedule does not know what holds up a run that is not over. The living one does.
void add_reasons_of_open_runs(std::vector<control::ScheduleStatus>& schedules,
                              const Context& context) {
  const Asking asking = context.asking();
  std::size_t asked = 0;
  for (control::ScheduleStatus& schedule : schedules) {
    if (schedule.runs.empty() || schedule.runs.front().outcome != "working") {
      continue;
    }
    const auto body =
        ask_control_body(asking, control::ShowSchedule{}, control::schedule_prefix + schedule.name);
    // A key that only observes is refused each time, and an outage would cost a timeout each time.
    if (!body.ok()) {
      return;
    }
    control::ScheduleRun& last = schedule.runs.front();
    const auto shown = reply_in<control::ScheduleStatus>(body).value_or({});
    const auto run = std::ranges::find(shown.runs, last.batch, &control::ScheduleRun::batch);
    if (run != shown.runs.end()) {
      last = *run;
    }
    if (++asked == schedules_asked_for_list) {
      return;
    }
  }
}

Value::Object checked_schedule_fields(const control::ScheduleStatus& status,
                                      const control::ScheduleCheck& check) {
  Value::Object fields = *to_value(status).object();
  fields.push_back({"check", check.name.empty() ? Value{} : to_value(check)});
  return fields;
}

Done list_schedules(const std::string& prefix, Context& context) {
  control::ListSchedules request{.prefix = prefix};
  request.checked_runs = context.output.options().format == Format::name ? 0 : 1;
  control::ScheduleList all;
  do {
    auto page = ask_work(context, request);
    TROUPE_RETURN_IF_ERROR(page);
    std::ranges::move(page->schedules, std::back_inserter(all.schedules));
    std::ranges::move(page->checks, std::back_inserter(all.checks));
    append_new(all.unknown, page->unknown);
    request.after = page->next;
  } while (!request.after.empty());
  Output& output = context.output;
  if (output.options().format != Format::name) {
    add_reasons_of_open_runs(all.schedules, context);
  }
  Report report = schedules_report(all, context.clock.wall_now());
  Value::List values;
  for (const control::ScheduleStatus& schedule : all.schedules) {
    report.names.push_back(schedule.name);
    values.emplace_back(checked_schedule_fields(schedule, check_in(all, schedule.name)));
  }
  report.value = std::move(values);
  if (all.schedules.empty() && output.options().has_tables()) {
    output.note(
        "found no schedule; 'troupe schedule set' makes one, and 'troupe work ls --kind reminder' "
        "lists those of actors");
  } else {
    output.report(report);
  }
  return report_unknown(all.unknown, output);
}

Done show_schedule(BatchAsker& schedule, const control::ScheduleStatus& status, Context& context) {
  const auto read = schedule.ask(control::ReadSchedule{status.to, status.message});
  // The status ignores the patterns of a key, and the messages do not.
  if (!read.ok() && read.error().code != ExitCode::not_allowed) {
    return read.error();
  }
  Value::List messages;
  for (const base::Bytes& message : read.value_or({}).messages) {
    messages.push_back(decode_reply(message).value_or({}));
  }
  Output& output = context.output;
  const auto all_runs = static_cast<std::uint32_t>(status.runs.size() + 1);
  const auto list = ask_work(
      context, control::ListSchedules{.prefix = status.name, .limit = 1, .checked_runs = all_runs});
  const control::ScheduleCheck check = check_in(list.value_or({}), status.name);
  Report report = schedule_details_report(status, check, messages, context.clock.wall_now());
  Value::Object fields = checked_schedule_fields(status, check);
  fields.push_back({"messages", read.ok() ? Value{std::move(messages)} : Value{}});
  report.value = std::move(fields);
  output.report(report);
  if (output.options().has_tables() && !status.runs.empty()) {
    output.text("\n");
    output.report(schedule_batches_report(status, check));
    for (const control::RunStages& run : check.runs) {
      if (&run == &check.runs.front() || run.failed > 0) {
        output.text("\n");
        output.report(run_stages_report(run));
      }
    }
  }
  if (!list.ok()) {
    output.note("the stages of its runs are unknown: " + list.error().what);
  }
  if (!read.ok()) {
    output.note("the messages are hidden: they need a key that may submit them");
  }
  return ExitCode::done;
}

Done run_schedule(BatchAsker& schedule, const control::ScheduleStatus& before, Context& context) {
  const auto change = schedule.ask(control::RunSchedule{before.to, before.message});
  if (!change.ok()) {
    Problem problem = change.error();
    if (problem.code == ExitCode::negative || problem.code == ExitCode::try_again) {
      problem.todo = "see its runs first: troupe schedule show " + shell_operand(schedule.id());
    }
    return unsafe_to_repeat(problem);
  }
  const std::vector<control::ScheduleRun>& runs = change->status.runs;
  const control::ScheduleRun run = runs.empty() ? control::ScheduleRun{} : runs.front();
  if (run.outcome == "refused") {
    return Problem{ExitCode::negative,
                   "the batch of the schedule " + schedule.id() + " was refused", run.why,
                   "correct it with 'troupe schedule set'"};
  }
  print_schedule_change(
      fmt::format("the schedule {} has submitted the batch {}", schedule.id(), run.batch),
      run.batch, *change, context.output);
  context.output.note("for its results: troupe work wait " + shell_operand(run.batch));
  return ExitCode::done;
}

Done pause_schedule(BatchAsker& schedule, const control::ScheduleStatus& before, bool resumes,
                    Context& context) {
  const auto change = schedule.ask(control::PauseSchedule{before.to, before.message, resumes});
  TROUPE_RETURN_IF_ERROR(change);
  const std::string& name = schedule.id();
  const std::string sentence =
      resumes
          ? fmt::format("{} the schedule {}; {}",
                        before.is_paused ? "resumed" : "nobody has paused", name,
                        schedule_next_text(change->status, context.clock.wall_now()))
          : fmt::format("paused the schedule {}; the batches that it has submitted go on", name);
  print_schedule_change(sentence, name, *change, context.output);
  return ExitCode::done;
}

Done remove_schedule(BatchAsker& schedule, const control::ScheduleStatus& before,
                     Context& context) {
  const auto change = schedule.ask(control::RemoveSchedule{before.to, before.message});
  TROUPE_RETURN_IF_ERROR(change);
  print_schedule_change("removed the schedule " + schedule.id() + "; its batches stay, and go on",
                        schedule.id(), *change, context.output);
  return ExitCode::done;
}

Problem with_similar_schedule(Problem problem, const std::string& name, const Context& context) {
  if (problem.code != ExitCode::unknown) {
    return problem;
  }
  const auto page = ask_control(context.asking(), control::ListSchedules{}).value_or({});
  const auto names = names_in(page.schedules, &control::ScheduleStatus::name);
  return with_advice(problem, ExitCode::unknown, base::did_you_mean(name, names));
}

}  // namespace

Done run_command(const ScheduleCommand& command, Context& context) {
  const std::string& name = command.name;
  if (command.what == ScheduleVerb::list) {
    return list_schedules(name, context);
  }
  if (name.empty() || name.size() > control::schedule_name_bytes_max || name.ends_with('/')) {
    return Problem{ExitCode::usage,
                   "no schedule can have the name '" + base::abridged(name, 40) + "'",
                   fmt::format("a name has 1 to {} bytes, and does not end with a slash",
                               control::schedule_name_bytes_max),
                   "choose one such as nightly"};
  }
  if (command.what == ScheduleVerb::set) {
    return set_schedule(command, context);
  }
  // A key with patterns must name the pool and the message for all else.
  BatchAsker schedule{name, context, false, BatchAsker::schedule};
  const auto status = schedule.ask(control::ShowSchedule{});
  if (!status.ok()) {
    return with_similar_schedule(status.error(), name, context);
  }
  switch (command.what) {
    case ScheduleVerb::run: return run_schedule(schedule, *status, context);
    case ScheduleVerb::pause: return pause_schedule(schedule, *status, false, context);
    case ScheduleVerb::resume: return pause_schedule(schedule, *status, true, context);
    case ScheduleVerb::remove: return remove_schedule(schedule, *status, context);
    default: return show_schedule(schedule, *status, context);
  }
}

}  // namespace troupe::cli
