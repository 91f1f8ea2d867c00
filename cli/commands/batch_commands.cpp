#include "cli/commands/batch_commands.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <tuple>

#include "base/text/characters.hpp"
#include "cli/commands/batch_wait_notes.hpp"
#include "cli/commands/history_text.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_commands.hpp"
#include "cli/commands/work_request.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/payload/wire_json.hpp"

namespace troupe::cli {

namespace {

constexpr std::size_t failed_jobs_named = 5;

std::string how_to_follow(const std::string& id, std::uint64_t from) {
  return fmt::format("the batch goes on; for its other results: troupe work wait {}{}",
                     from == 0 ? "" : fmt::format("--from {} ", from), shell_operand(id));
}

Checked<control::BatchStatus> ask_batch_status(BatchAsker& batch) {
  if (auto problem = BatchAsker::problem_of_id(batch.id())) {
    return std::move(*problem);
  }
  return batch.ask(control::ShowBatch{});
}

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
  if (!after.ok()) {
    return after.error();
  }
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
  if (!after.ok()) {
    return after.error();
  }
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
  if (!after.ok()) {
    return after.error();
  }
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

std::string batch_job_id(const std::string& batch, std::uint64_t index) {
  return fmt::format("{}/{}", batch, index);
}

void append_result_line(std::string& out, const std::string& batch,
                        const control::BatchResult& result) {
  fmt::format_to(std::back_inserter(out), R"({{"index":{},"position":{},"id":{},)", result.index,
                 result.position, to_json(batch_job_id(batch, result.index)));
  if (!result.reason.empty()) {
    out += R"("reason":)" + to_json(result.reason) + R"(,"why":)" + to_json(result.why);
    if (result.reason == "refused") {
      out += fmt::format(R"(,"code":"{}")", base::to_string(result.code));
    }
  } else {
    if (!result.why.empty()) {
      out += R"("warning":)" + to_json(result.why) + ',';
    }
    // As a text in base64, bytes would look like a command's other outputs.
    const bool has_bytes = base::WireReader{result.reply}.peek() == base::WireReader::Kind::binary;
    out += has_bytes ? R"("reply_base64":)" : R"("reply":)";
    if (result.reply.empty()) {
      out += "null";
    } else if (!append_json(out, result.reply).ok()) {
      out += R"(null,"messagepack":")" + to_base64(result.reply) + '"';
    }
  }
  out += "}\n";
}

void note_failed_jobs(const control::BatchStatus& status, const std::vector<std::string>& ids,
                      Output& output) {
  if (!status.failure.empty()) {
    output.note("the last failure: " + status.failure);
  }
  if (!ids.empty()) {
    output.note(fmt::format("failed: {}{}", fmt::join(ids, ", "),
                            status.failed > ids.size() ? ", and others" : ""));
    output.note("to see the attempts of one: troupe work show " + shell_operand(ids.front()));
  }
  output.note("to run these again: troupe work retry --batch=" + shell_word(status.id));
}

void note_missing_jobs(const control::BatchStatus& status, Output& output) {
  if (status.is_cut_short) {
    output.alert(
        fmt::format("the batch was cancelled before all its jobs were submitted, so no batch "
                    "behind it begins: {}repeat its submit with --id={}",
                    status.is_cancelled ? "retry it, and " : "", shell_word(status.id)));
  }
}

void keep_failed_job(const std::string& batch, const control::BatchResult& result,
                     std::vector<std::string>& ids) {
  if (!result.reason.empty() && result.reason != "cancelled" && ids.size() < failed_jobs_named) {
    ids.push_back(batch_job_id(batch, result.index));
  }
}

Checked<control::BatchStatus> batch_to_read(BatchAsker& batch, const Context& context) {
  // A key with patterns must name the pool and the message to read results.
  auto status = ask_batch_status(batch);
  if (!status.ok()) {
    return with_advice_for_batch(status.error(), batch.id(), context);
  }
  if (status->is_paused && !status->is_over()) {
    context.output.note("the batch is paused until: troupe work resume --batch=" +
                        shell_word(batch.id()));
  }
  if (!status->is_closed) {
    context.output.note(
        "the batch is open: it ends only when its last job has been submitted, or "
        "when it is cancelled");
  }
  return status;
}

Checked<control::BatchResults> checked_page(Checked<control::BatchResults> page,
                                            const control::BatchStatus& status,
                                            const std::string& todo) {
  if (!page.ok()) {
    return is_passing(page.error()) ? with_advice(page.error(), page.error().code, todo) : page;
  }
  if (page->status.created != status.created) {
    return Problem{
        ExitCode::unknown, "the batch " + status.id + " has expired, and another one has its id",
        "its other results are gone", "give a batch a longer --retention, or an id of its own"};
  }
  return page;
}

Done follow_batch(BatchAsker& batch, control::BatchStatus status, std::uint64_t from,
                  const PartingNote& parting, Context& context) {
  Output& output = context.output;
  BatchWaitNotes notes{context};
  control::ReadBatch request{.to = status.to,
                             .message = status.message,
                             .from = from,
                             .waits = true,
                             .job = context.settings.job_id};
  control::BatchResults page{.next = from};
  std::vector<std::string> failed_ids;
  for (;;) {
    parting.renew([&] {
      if (!page.results.empty() && output.options().is_terminal) {
        notes.clear();
      }
      std::string lines;
      for (const control::BatchResult& result : page.results) {
        append_result_line(lines, batch.id(), result);
        keep_failed_job(batch.id(), result, failed_ids);
      }
      output.text(lines);
      output.flush();
      return "\n" + how_to_follow(batch.id(), page.next) + "\n";
    });
    if (page.is_over || !output.is_open()) {
      break;
    }
    if (page.results.empty()) {
      notes.show(status);
    } else {
      notes.show_progress(status);
    }
    request.from = page.next;
    auto read = checked_page(batch.ask(request), status, how_to_follow(batch.id(), request.from));
    if (!read.ok()) {
      notes.clear();
      return read.error();
    }
    page = std::move(*read);
    status = page.status;
  }
  notes.clear();
  if (!output.is_open()) {
    output.note(how_to_follow(batch.id(), request.from));
    return ExitCode::partly_done;
  }
  output.note(fmt::format("batch {}: {} of {} replied, {} {}", batch.id(), status.replied,
                          jobs_text(status.size), status.failed,
                          status.is_cancelled ? "failed or were cancelled" : "failed"));
  note_missing_jobs(status, output);
  if (status.failed == 0) {
    return status.is_cut_short ? ExitCode::partly_done : ExitCode::done;
  }
  note_failed_jobs(status, failed_ids, output);
  return ExitCode::partly_done;
}

Done run_command(const FollowBatchCommand& command, Context& context) {
  BatchAsker batch{command.id, context};
  auto status = batch_to_read(batch, context);
  if (!status.ok()) {
    return status.error();
  }
  const PartingNote parting;
  return follow_batch(batch, std::move(*status), command.from, parting, context);
}

Done steer_batch(const WorkCommand& command, Context& context) {
  BatchAsker batch{command.batch, context};
  const auto status = ask_batch_status(batch);
  if (!status.ok()) {
    return status.error();
  }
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
  if (!before.ok()) {
    return before.error();
  }
  const auto after = batch.ask(control::PauseBatch{before->to, before->message, resumes});
  if (!after.ok()) {
    return after.error();
  }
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

}  // namespace troupe::cli
