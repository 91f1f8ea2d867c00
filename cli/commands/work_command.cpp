#include <cstdint>
#include <utility>

#include "cli/commands/batch_commands.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_request.hpp"

namespace troupe::cli {

namespace {

Done run_work_command(const WorkCommand& command, Context& context) {
  using What = WorkCommand::What;
  if (command.what == What::logs) {
    return print_job_output(command, context);
  }
  auto filter = work_filter_of(command, context.clock.wall_now());
  if (!filter.ok()) {
    return filter.error();
  }
  if (command.what == What::show && !command.batch.empty() && !command.filter.ids.empty()) {
    return Problem{ExitCode::usage, "--batch takes no id", "it means the whole batch",
                   "for one of its jobs, give only an id such as BATCH/7"};
  }
  if (command.is_behind_failure) {
    return list_blocked_batches(command, *filter, context);
  }
  if (command.what == What::list) {
    return command.is_ended || !command.filter.state.empty()
               ? list_ended_jobs(command, *filter, context)
               : list_open_work(command, std::move(*filter), context);
  }
  if (!command.filter.state.empty()) {
    return steer_failed_jobs(command, *filter, context);
  }
  if (command.what == What::accept && command.batch.empty()) {
    return Problem{ExitCode::usage,
                   "troupe work accept needs --batch, or --failed",
                   {},
                   "'troupe work ls --behind-failure' shows the batches that hold up others"};
  }
  if (!command.prefix.empty() && (*filter != control::WorkFilter{} || command.all)) {
    return Problem{ExitCode::usage, "--prefix takes no ids or filters", "it means whole batches",
                   "leave them out; --dry-run shows the batches"};
  }
  if (!command.prefix.empty()) {
    return cancel_by_prefix(command, context);
  }
  // With any further filter, --batch is one too.
  const bool steers_jobs = command.what == What::retry || command.what == What::cancel;
  if (!command.batch.empty() &&
      (!steers_jobs ||
       (*filter == control::WorkFilter{.batch = command.batch} && command.until.empty()))) {
    return steer_batch(command, context);
  }
  if (command.what != What::show) {
    return change_work(command, *filter, context);
  }
  if (command.filter.ids.empty()) {
    return Problem{ExitCode::usage,
                   "troupe work show needs an ID, or --batch",
                   {},
                   "'troupe work ls' shows the ids"};
  }
  return show_work(command.filter.ids.front(), context);
}

}  // namespace

std::uint64_t rows_limit(const WorkCommand& command, const Output& output) {
  const std::uint64_t usual = output.options().has_tables() ? work_rows_in_table : UINT64_MAX;
  return command.limit > 0 ? command.limit : usual;
}

Done run_command(const WorkCommand& command, Context& context) {
  Done done = run_work_command(command, context);
  if (done.ok()) {
    return done;
  }
  if (!command.batch.empty()) {
    return with_advice_for_batch(done.error(), command.batch, context);
  }
  if (command.filter.ids.size() == 1) {
    return with_advice_for_id(done.error(), command.filter.ids.front(), context);
  }
  return done;
}

}  // namespace troupe::cli
