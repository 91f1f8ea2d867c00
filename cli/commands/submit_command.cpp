#include <fmt/format.h>
#include <unistd.h>

#include <optional>
#include <utility>

#include "base/random.hpp"
#include "cli/commands/batch_commands.hpp"
#include "cli/commands/job_input.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"
#include "clients/cpp/batch_link.hpp"

namespace troupe::cli {

namespace {

/// Ids sort by their time. Two programs would have to read the same nanosecond to get the same one.
std::string new_batch_id(const base::Clock& clock) {
  const auto wall = clock.wall_now().time_since_epoch();
  base::Random random{static_cast<std::uint64_t>(wall.count())};
  random = base::Random{random.next() ^ static_cast<std::uint64_t>(getpid())};
  return fmt::format("{:x}-{:012x}", wall / std::chrono::seconds{1}, random.next() >> 16U);
}

std::string how_to_complete(const std::string& id) {
  return fmt::format(
      "submit all of it again with --id={0}, which adds only the missing jobs, or "
      "end it with: troupe work cancel --batch={0}",
      shell_word(id));
}

/// For a batch that a submit finds cancelled, although it was not over before.
std::string cancelled_submit_sentence(const std::string& id, const control::BatchStatus& status) {
  // Before a start, no job has failed, so the failure is about the cancel.
  const bool has_cause =
      status.start && status.start->state != "started" && !status.failure.empty();
  return fmt::format(
      "batch {} was cancelled at once, so no job begins: {}", id,
      has_cause ? status.failure : "a cancel of its id, or of a prefix of it, is under way");
}

/// Adds what has become of the batch.
Problem with_rest_of_batch(Problem problem, const std::string& id,
                           const std::optional<control::BatchStatus>& status) {
  const bool is_input = problem.code == ExitCode::payload || problem.code == ExitCode::input_file;
  if (is_passing(problem)) {
    problem.todo = "the batch may be incomplete: " + how_to_complete(id);
  } else if (status && status->is_cancelled) {
    problem.todo = fmt::format("the batch {} was cancelled: see troupe work show --batch={}", id,
                               shell_word(id));
  } else if (status) {
    problem.todo +=
        fmt::format("{} batch {} has {} so far: {}", problem.todo.empty() ? "the" : ". The", id,
                    jobs_text(status->size), how_to_complete(id));
  } else if (is_input) {
    problem.todo += problem.todo.empty() ? "nothing was submitted" : "; nothing was submitted";
  }
  return problem;
}

std::string submit_sentence(const std::string& id, const control::BatchStatus& status,
                            bool was_over, const Context& context) {
  if (was_over && status.is_cancelled) {
    return fmt::format(
        "batch {} was cancelled, so nothing runs: {} of {} replied. To run the others: troupe work "
        "retry --batch={}",
        id, status.replied, jobs_text(status.size), shell_word(id));
  }
  if (status.is_cancelled) {
    return cancelled_submit_sentence(id, status);
  }
  if (was_over) {
    return fmt::format(
        "batch {} had already finished, so nothing runs: {} of {} replied. To run them again, use "
        "another --id",
        id, status.replied, jobs_text(status.size));
  }
  const std::string start = batch_start_sentence(status, context.clock.wall_now());
  return fmt::format("batch {} has {} for {}{}{}", id, jobs_text(status.size), status.to,
                     start.empty() ? "" : ", and ", start);
}

/// A wrong date or zone would go unnoticed. Returns whether it is too late for all jobs.
bool note_past_start(const control::BatchPlan& plan, const Context& context) {
  const base::WallTime now = context.clock.wall_now();
  if (!plan.start_at || *plan.start_at >= now) {
    return false;
  }
  bool is_too_late = false;
  const char* effect = "so the batch begins at once";
  if (!plan.after.empty()) {
    effect = "so the batch waits only for those of --after";
  } else if (plan.start_within > base::Duration{} && *plan.start_at <= now - plan.start_within) {
    effect = "and so has --start-within: the jobs that have not begun end as not_started";
    is_too_late = true;
  }
  context.output.alert(
      fmt::format("--start-at {} has passed, {}", moment_text(plan.start_at), effect));
  return is_too_late;
}

}  // namespace

Done run_command(const SubmitCommand& command, Context& context) {
  TROUPE_RETURN_IF_ERROR(check_job_input(command, "troupe work submit"));
  const std::string id = command.id.value_or(new_batch_id(context.clock));
  TROUPE_RETURN_IF_ERROR(BatchAsker::check_id(id));
  auto terms = terms_of_batch(command);
  const auto pool = terms.ok() ? find_pool(command, context) : terms.error();
  TROUPE_RETURN_IF_ERROR(pool);
  terms->part.is_typed = pool->is_described;
  const control::BatchPlan plan = terms->plan;
  BatchAsker batch{id, context, true};
  clients::BatchWriter writer{batch.session(), id, std::move(*terms)};
  const PartingNote parting;
  parting.renew([&] { return "\nthe batch may be incomplete: " + how_to_complete(id) + "\n"; });
  // Without --id, a repeat would submit another batch.
  const auto failure = [&](const Problem& problem) {
    const bool may_be_stored = problem.may_have_run || writer.status().has_value();
    return !command.id && may_be_stored ? unsafe_to_repeat(problem) : problem;
  };
  const JobTaker jobs{
      [&](base::CompactValue job) { return batch.checked([&] { writer.add(std::move(job)); }); },
      [&] { return batch.checked([&] { writer.flush(); }); }};
  auto submitted = read_job_input(command, *pool, jobs, context);
  submitted = submitted.ok() ? batch.checked([&] { (void)writer.finish(); }) : submitted;
  if (!submitted.ok()) {
    (void)batch.checked([&] { writer.settle(); });  // so that the problem says what is stored
    return failure(with_rest_of_batch(submitted.error(), id, writer.status()));
  }
  const control::BatchStatus status = writer.status().value_or(control::BatchStatus{});
  const control::BatchStatus shown = with_awaited_states(status, awaited_batches(status, context));
  const std::string sentence = submit_sentence(id, shown, writer.was_over(), context);
  const bool runs_nothing = writer.was_over() || status.is_cancelled;
  const bool is_too_late = !runs_nothing && note_past_start(plan, context);
  if (status.size == 0 && !status.is_cancelled) {
    context.output.alert(
        "warning: the input is empty. A batch without jobs succeeds, and those behind it begin; "
        "check the program that wrote the input");
  }
  if (command.waits) {
    context.output.note(sentence);
    const Done followed = follow_batch(batch, status, 0, parting, context);
    return followed.ok() ? followed : Done{failure(followed.error())};
  }
  Value::Object fields = *to_value(status).object();
  fields.push_back({"was_over", writer.was_over()});
  context.output.done(sentence, id, fields);
  context.output.flush();
  if (status.is_cancelled && !context.output.shows_details()) {
    context.output.alert(sentence);
  } else if (runs_nothing && context.output.options().format == Format::name) {
    context.output.note(sentence);
  }
  context.output.note(advice_for_blocked_batch(shown));
  context.output.note("for its results: troupe work wait " + shell_operand(id));
  return status.is_cancelled || is_too_late ? ExitCode::negative : ExitCode::done;
}

}  // namespace troupe::cli
