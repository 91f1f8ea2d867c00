#include "cli/commands/batch_commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <tuple>

#include "base/text/characters.hpp"
#include "cli/commands/history_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_text.hpp"

namespace troupe::cli {

namespace {

/// The message of a failed job often shows the cause, so the report has one.
void show_batch(const control::BatchStatus& status, const Context& context) {
  Output& output = context.output;
  const base::WallTime now = context.clock.wall_now();
  Report report =
      batch_details_report(with_awaited_states(status, awaited_batches(status, context)), now);
  report.value = to_value(status);
  output.report(report);
  if (!output.options().has_tables() || !has_job_failures(status.failures)) {
    return;
  }
  Report failures = job_failures_report(status.failures, now, output.options().format);
  const std::string& id =
      std::ranges::max_element(status.failures, {}, &control::JobFailures::jobs)->job;
  const auto example = ask_control(context.asking(), control::ShowWork{id}).value_or({});
  if (!example.body.empty()) {
    failures.remarks.push_back(fmt::format("the message of {}: {} {}", name_text(id),
                                           status.message, base::abridged(example.body)));
  }
  output.text("\n");
  output.report(failures);
}

Done retry_batch(BatchAsker& batch, const control::BatchStatus& before, bool is_dry_run,
                 Context& context) {
  // A job that has not ended may have been cancelled, alone or with its batch.
  const std::uint64_t without_reply = before.size - before.replied;
  const std::uint64_t retried = before.is_cancelled ? without_reply : before.failed;
  const auto after = is_dry_run ? Checked<control::BatchStatus>{before}
                                : batch.ask(control::RetryBatch{before.to, before.message});
  TROUPE_RETURN_IF_ERROR(after);
  context.output.done(
      fmt::format("{} {} of the batch {} that had failed or were cancelled",
                  is_dry_run ? "would retry" : "retried", jobs_text(retried), batch.id()),
      batch.id(), to_value(*after));
  if (retried == 0 && without_reply > 0) {
    context.output.note("without such jobs, a retry frees those that their pool holds back");
  }
  note_missing_jobs(*after, context.output);
  return ExitCode::done;
}

Done accept_batch(BatchAsker& batch, const control::BatchStatus& before, Context& context) {
  const auto after = batch.ask(control::AcceptBatch{before.to, before.message});
  TROUPE_RETURN_IF_ERROR(after);
  context.output.done(
      after->is_accepted
          ? fmt::format("accepted the batch {} with {} of {} replies; it blocks no batch any more",
                        batch.id(), after->replied, after->size)
          : fmt::format("the batch {} has succeeded, so nothing changes", batch.id()),
      batch.id(), to_value(*after));
  return ExitCode::done;
}

Done cancel_batch(BatchAsker& batch, const control::BatchStatus& before, bool is_dry_run,
                  Context& context) {
  if (before.is_followed) {
    // A key with patterns may cancel its own batch, but not read those of others.
    const auto named = announce_later_stages({.batch = before.id}, context);
    if (!named.ok()) {
      context.output.alert("any later stages end too, and are unknown: " + named.error().what);
    }
  }
  const auto after = is_dry_run ? Checked<control::BatchStatus>{before}
                                : batch.ask(control::CancelBatch{before.to, before.message});
  TROUPE_RETURN_IF_ERROR(after);
  context.output.done(
      fmt::format("{} {} of the batch {}; {} had ended", is_dry_run ? "would cancel" : "cancelled",
                  jobs_text(before.size - before.ended()), batch.id(), before.ended()),
      batch.id(), to_value(*after));
  return ExitCode::done;
}

bool fits_work_filter(const control::BatchStatus& batch, const control::WorkFilter& filter) {
  return has_receiver_and_message(filter, batch.to, batch.message) &&
         filter.has_sender(control::batch_prefix + batch.id);
}

}  // namespace

void note_missing_jobs(const control::BatchStatus& status, Output& output) {
  if (status.is_cut_short) {
    output.alert(
        fmt::format("the batch was cancelled before all its jobs were submitted, so no batch "
                    "behind it begins: {}repeat its submit with --id={}",
                    status.is_cancelled ? "retry it, and " : "", shell_word(status.id)));
  }
}

Done steer_batch(const WorkCommand& command, Context& context) {
  BatchAsker batch{command.batch, context};
  const auto status = ask_batch_status(batch);
  TROUPE_RETURN_IF_ERROR(status);
  if (command.what == WorkCommand::What::retry) {
    return retry_batch(batch, *status, command.is_dry_run, context);
  }
  if (command.what == WorkCommand::What::cancel) {
    return cancel_batch(batch, *status, command.is_dry_run, context);
  }
  if (command.what == WorkCommand::What::accept) {
    return accept_batch(batch, *status, context);
  }
  show_batch(*status, context);
  return ExitCode::done;
}

Done pause_batch(const std::string& id, bool resumes, Context& context) {
  BatchAsker batch{id, context};
  const auto before = ask_batch_status(batch);
  TROUPE_RETURN_IF_ERROR(before);
  const auto after = batch.ask(control::PauseBatch{before->to, before->message, resumes});
  TROUPE_RETURN_IF_ERROR(after);
  const std::uint64_t waiting =
      after->size - std::min(after->size, after->ended() + after->running);
  const char* const verb =
      !resumes ? "paused" : (before->is_paused ? "resumed" : "nobody has paused");
  context.output.done(after->is_over() ? fmt::format("the batch {} is over, so nothing changes", id)
                                       : fmt::format("{} the batch {}: {} waiting, {} running",
                                                     verb, id, waiting, after->running),
                      id, to_value(*after));
  return ExitCode::done;
}

std::optional<control::BatchStatus> stored_batch(const std::string& id, const Context& context) {
  auto found = ask_control(context.asking(), control::ListBatches{.prefix = id, .limit = 1});
  if (!found.ok() || found->batches.empty() || found->batches.front().id != id) {
    return std::nullopt;
  }
  return std::move(found->batches.front());
}

bool has_batch(const std::string& id, const Context& context) {
  return stored_batch(id, context).has_value();
}

ListedBatches list_batches(const control::WorkFilter& filter, const Asking& asking,
                           BatchChoice choice) {
  const std::string_view prefix = control::batch_prefix;
  ListedBatches listed;
  // An id comes before all that begin with it.
  const bool is_one = !filter.batch.empty();
  control::ListBatches request{.limit = is_one ? 1U : 0U,
                               .is_overview = choice == BatchChoice::overview && !is_one};
  if (filter.sender_prefix().starts_with(prefix)) {
    request.prefix = filter.sender_prefix().substr(prefix.size());
  } else if (!filter.has_sender(prefix)) {
    return listed;
  }
  for (;;) {
    auto page = ask_control(asking, request);
    if (!page.ok()) {
      listed.unknown = "the batches are unknown: " + page.error().what;
      break;
    }
    std::ranges::copy_if(page->batches, std::back_inserter(listed.batches),
                         [&](const auto& batch) { return fits_work_filter(batch, filter); });
    listed.omitted = fmt::format("{}", fmt::join(page->omitted, "; "));
    request.after = page->next;
    if (request.after.empty() || is_one) {
      break;
    }
  }
  std::ranges::stable_sort(listed.batches, [](const auto& a, const auto& b) {
    return std::tuple{a.is_over(), b.created} < std::tuple{b.is_over(), a.created};
  });
  return listed;
}

Checked<control::BatchStatus> ask_batch_status(BatchAsker& batch) {
  TROUPE_RETURN_IF_ERROR(BatchAsker::check_id(batch.id()));
  return batch.ask(control::ShowBatch{});
}

}  // namespace troupe::cli
