#include <fmt/format.h>
#include <fmt/ranges.h>

#include <tuple>

#include "base/text/characters.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

// `troupe work retry`, `cancel` and `run` for ids and filters.

namespace troupe::cli {

namespace {

using WorkVerb = WorkCommand::What;

constexpr std::size_t later_stages_named = 20;

/// ": 3 jobs, 1 schedule", or empty.
std::string changed_kinds_text(const control::WorkChanged& result) {
  std::vector<std::string> parts;
  for (const auto& [count, one, many] : {std::tuple{result.jobs, "job", "jobs"},
                                         {result.deliveries, "delivery", "deliveries"},
                                         {result.reminders, "reminder", "reminders"},
                                         {result.schedules, "schedule", "schedules"}}) {
    if (count > 0) {
      parts.push_back(fmt::format("{} {}", count, count == 1 ? one : many));
    }
  }
  return parts.empty() ? "" : fmt::format(": {}", fmt::join(parts, ", "));
}

struct ChangeWords {
  const char* done;
  const char* planned;
  const char* unchanged;  ///< why the others match, and stay as they are
};

ChangeWords change_words(WorkVerb what) {
  if (what == WorkVerb::cancel) {
    return {"cancelled", "would cancel", "have ended, or were cancelled before"};
  }
  if (what == WorkVerb::run) {
    return {"started", "would start", "are due, or run already"};
  }
  return {"retried", "would retry",
          "run, have succeeded, or wait for their turn, their time or another batch"};
}

std::string change_sentence(const WorkCommand& command, const control::WorkChanged& result) {
  const ChangeWords words = change_words(command.what);
  std::string text =
      fmt::format("{} {} of {} that {}", command.is_dry_run ? words.planned : words.done,
                  result.changed, result.matched, result.matched == 1 ? "matches" : "match");
  if (!result.unanswered.empty() || !result.unknown.empty()) {
    text += ", and maybe more";
  }
  text += changed_kinds_text(result);
  if (result.changed < result.matched) {
    text += fmt::format("; the others {}", words.unchanged);
  }
  return text;
}

Checked<control::WorkChanged> send_change(const WorkCommand& command,
                                          const control::WorkFilter& filter,
                                          const Context& context) {
  // With a filter, `all` would ask for whole batches.
  const bool all = filter == control::WorkFilter{};
  if (command.what == WorkVerb::cancel) {
    return ask_work(context, control::CancelWork{filter, all, command.is_dry_run});
  }
  return ask_work(context, control::RetryWork{.filter = filter,
                                              .all = all,
                                              .is_dry_run = command.is_dry_run,
                                              .runs_now = command.what == WorkVerb::run});
}

void print_change(const WorkCommand& command, const control::WorkChanged& result, Output& output) {
  if (output.options().format == Format::name) {
    output.note("-o name has no ids here; 'troupe work ls -o name' with the same filter has them");
  } else {
    output.done(change_sentence(command, result), {}, to_value(result));
  }
  if (command.is_dry_run && output.options().has_tables() && !result.examples.empty()) {
    Report report = work_rows_report(result.examples);
    if (result.changed > result.examples.size()) {
      report.remarks = {fmt::format("and {} more", result.changed - result.examples.size())};
    }
    output.report(report);
  }
  output.flush();
}

bool is_reminder_id(const std::string& id) {
  return id.find('/', id.find('@')) != std::string::npos;
}

void advise_after_change(const WorkCommand& command, const control::WorkFilter& filter,
                         const control::WorkChanged& result, const Context& context) {
  if (command.what == WorkVerb::cancel && result.matched == 0 && filter.ids.empty() &&
      filter.kind.empty() && filter.batch.empty() && filter.running_ms + filter.quiet_ms == 0) {
    context.output.note("without an id or --kind, a cancel takes no delivery or reminder");
  }
  if (command.what != WorkVerb::retry) {
    return;
  }
  if (filter.ids.empty()) {
    note_failed_batches(filter, context);
  } else if (result.changed == 0 && is_reminder_id(filter.ids.front())) {
    context.output.note("to run it before its time: troupe work run " +
                        shell_operand(filter.ids.front()));
  }
}

}  // namespace

Checked<void> announce_later_stages(const control::WorkFilter& batches, const Context& context) {
  const auto plan =
      ask_work(context, control::CancelWork{.filter = batches, .all = true, .is_dry_run = true});
  TROUPE_RETURN_IF_ERROR(plan);
  std::uint64_t jobs = 0;
  std::vector<std::string> names;
  for (const control::BlockedBatch& stage : plan->later_stages) {
    jobs += stage.jobs;
    if (names.size() < later_stages_named) {
      names.push_back(fmt::format("{} ({})", name_text(stage.id), jobs_text(stage.jobs)));
    }
  }
  if (const std::size_t count = plan->later_stages.size(); count > 0) {
    context.output.alert(fmt::format("{} later {} too, with {}: {}{}", count,
                                     count == 1 ? "stage ends" : "stages end", jobs_text(jobs),
                                     fmt::join(names, ", "), count > names.size() ? ", …" : ""));
  }
  (void)report_unknown(plan->unknown, context.output);
  return {};
}

Done cancel_by_prefix(const WorkCommand& command, Context& context) {
  const control::WorkFilter batches{.sender = control::batch_prefix + command.prefix};
  const control::CancelWork cancel{
      .filter = batches, .all = true, .is_dry_run = command.is_dry_run};
  const auto named = announce_later_stages(batches, context);
  const auto result = named.ok() ? ask_work(context, cancel) : named.error();
  TROUPE_RETURN_IF_ERROR(result);
  const std::vector<std::string>& ids = result->batches;
  Output& output = context.output;
  if (output.options().format == Format::name) {
    output.report({.names = ids});
  } else if (ids.empty() && result->changed == 0) {
    output.done(fmt::format("found no open batch whose id begins with '{}'", command.prefix), {},
                to_value(*result));
  } else {
    output.done(
        fmt::format("{} {} of {} {}: {}", command.is_dry_run ? "would cancel" : "cancelled",
                    jobs_text(result->changed), ids.size(), ids.size() == 1 ? "batch" : "batches",
                    base::abridged(fmt::format("{}", fmt::join(ids, ", ")))),
        {}, to_value(*result));
  }
  return report_gaps(result->unanswered, result->unknown, output);
}

Done change_work(const WorkCommand& command, const control::WorkFilter& filter, Context& context) {
  if (filter == control::WorkFilter{} && !command.all) {
    return Problem{ExitCode::usage, "no work is selected", "there is neither an id nor a filter",
                   "add a filter such as --failing, or --all for all work of the cluster"};
  }
  // The reply has only counts, and cancelled work is in no list afterwards.
  const std::vector<std::string> without_match =
      filter.ids.size() > 1 ? ids_without_match(filter, context) : std::vector<std::string>{};
  const auto result = send_change(command, filter, context);
  TROUPE_RETURN_IF_ERROR(result);
  if (!filter.ids.empty() && result->matched == 0 && result->unanswered.empty() &&
      result->unknown.empty()) {
    return Problem{ExitCode::unknown,
                   fmt::format("no work with such an id matches: {}", fmt::join(filter.ids, ", ")),
                   "it may have ended; then only the job of a batch can run again",
                   "'troupe work ls' shows the work that is left"};
  }
  print_change(command, *result, context.output);
  if (result->matched < filter.ids.size()) {
    warn_of_ids(without_match, context.output);
  }
  const bool has_typo = result->matched == 0 && note_similar_names(command, context);
  advise_after_change(command, filter, *result, context);
  const ExitCode gaps = report_gaps(result->unanswered, result->unknown, context.output);
  const bool lacks_some = result->matched < filter.ids.size() && !without_match.empty();
  if (lacks_some || gaps != ExitCode::done) {
    return ExitCode::partly_done;
  }
  return has_typo ? ExitCode::unknown : ExitCode::done;
}

}  // namespace troupe::cli
