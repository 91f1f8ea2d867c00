#include "cli/commands/batch_commands.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <tuple>

#include "cli/commands/work_text.hpp"
#include "cli/payload/wire_json.hpp"
#include "cli/store/progress_bar.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration failure_note_interval = std::chrono::seconds{10};

void append_result_line(std::string& out, const control::BatchResult& result) {
  fmt::format_to(std::back_inserter(out), R"({{"index":{},"position":{},)", result.index,
                 result.position);
  if (!result.reason.empty()) {
    out += R"("reason":)" + to_json(result.reason) + R"(,"why":)" + to_json(result.why);
    if (result.reason == "refused") {
      out += fmt::format(R"(,"code":"{}")", base::to_string(result.code));
    }
  } else {
    out += R"("reply":)";
    if (result.reply.empty()) {
      out += "null";
    } else if (!append_json(out, result.reply).ok()) {
      out += R"(null,"messagepack":")" + to_base64(result.reply) + '"';
    }
  }
  out += "}\n";
}

std::string how_to_follow(const std::string& id, std::uint64_t from) {
  return fmt::format("the batch goes on; for its other results: troupe work wait {}{}",
                     from == 0 ? "" : fmt::format("--from {} ", from), shell_operand(id));
}

Done retry_batch(BatchAsker& batch, const control::BatchStatus& before, bool is_dry_run,
                 Context& context) {
  // A job that has not ended may have been cancelled, alone or with its batch.
  const std::uint64_t without_reply = before.size - before.replied;
  const bool has_effect = !is_dry_run && (without_reply > 0 || before.is_cancelled);
  const std::uint64_t retried = before.is_cancelled ? without_reply : before.failed;
  const auto after = has_effect ? batch.ask(control::RetryBatch{before.to, before.message})
                                : Checked<control::BatchStatus>{before};
  if (!after.ok()) {
    return after.error();
  }
  context.output.done(
      fmt::format("{} {} of the batch {} that had failed or were cancelled",
                  is_dry_run ? "would retry" : "retried", jobs_text(retried), batch.id()),
      batch.id(), to_value(*after));
  return ExitCode::done;
}

Done cancel_batch(BatchAsker& batch, const control::BatchStatus& before, bool is_dry_run,
                  Context& context) {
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
  const std::string_view to = filter.receiver;
  const bool has_receiver = to.ends_with('*') ? batch.to.starts_with(to.substr(0, to.size() - 1))
                                              : to.empty() || to == batch.to;
  return has_receiver && (filter.message.empty() || filter.message == batch.message);
}

}  // namespace

Done follow_batch(BatchAsker& batch, control::BatchStatus status, std::uint64_t from,
                  const PartingNote& parting, Context& context) {
  Output& output = context.output;
  ProgressBar bar{output.terminal(), context.clock};
  control::ReadBatch request{
      .to = status.to, .message = status.message, .from = from, .waits = true};
  control::BatchResults page{.next = from};
  std::string noted_failure;
  base::TimePoint notes_from{};
  for (;;) {
    parting.renew([&] {
      if (!page.results.empty() && output.options().is_terminal) {
        bar.clear();
      }
      std::string lines;
      for (const control::BatchResult& result : page.results) {
        append_result_line(lines, result);
      }
      output.text(lines);
      output.flush();
      return "\n" + how_to_follow(batch.id(), page.next) + "\n";
    });
    if (page.is_over || !output.is_open()) {
      break;
    }
    if (page.results.empty() && !status.is_over() && !status.failure.empty() &&
        status.failure != noted_failure && context.clock.now() >= notes_from) {
      noted_failure = status.failure;
      notes_from = context.clock.now() + failure_note_interval;
      bar.clear();
      output.note("the last failure: " + status.failure);
    }
    bar.expect(status.size);
    bar.show(status.ended(), fmt::format("of {} ended, {} failed, {} running", status.size,
                                         status.failed, status.running));
    request.from = page.next;
    auto read = batch.ask(request);
    if (!read.ok()) {
      bar.clear();
      Problem problem = read.error();
      if (problem.code == ExitCode::unreachable || problem.code == ExitCode::try_again) {
        problem.todo = how_to_follow(batch.id(), request.from);
      }
      return problem;
    }
    page = std::move(*read);
    status = page.status;
  }
  bar.clear();
  if (!output.is_open()) {
    output.note(how_to_follow(batch.id(), request.from));
    return ExitCode::partly_done;
  }
  output.note(fmt::format("batch {}: {} of {} replied, {} {}", batch.id(), status.replied,
                          jobs_text(status.size), status.failed,
                          status.is_cancelled ? "failed or were cancelled" : "failed"));
  if (status.failed == 0) {
    return ExitCode::done;
  }
  if (!status.failure.empty()) {
    output.note("the last failure: " + status.failure);
  }
  output.note("to run these again: troupe work retry --batch=" + shell_word(batch.id()));
  return ExitCode::partly_done;
}

Done run_command(const FollowBatchCommand& command, Context& context) {
  if (auto problem = BatchAsker::problem_of_id(command.id)) {
    return std::move(*problem);
  }
  BatchAsker batch{command.id, context};
  // A key with patterns must name the pool and the message to read results.
  auto status = batch.ask(control::ShowBatch{});
  if (!status.ok()) {
    return status.error();
  }
  if (!status->is_closed) {
    context.output.note(
        "the batch is open: it ends only when its last job has been submitted, or "
        "when it is cancelled");
  }
  const PartingNote parting;
  return follow_batch(batch, std::move(*status), command.from, parting, context);
}

Done steer_batch(const WorkCommand& command, Context& context) {
  if (auto problem = BatchAsker::problem_of_id(command.batch)) {
    return std::move(*problem);
  }
  BatchAsker batch{command.batch, context};
  const auto status = batch.ask(control::ShowBatch{});
  if (!status.ok()) {
    return status.error();
  }
  if (command.what == WorkCommand::What::retry) {
    return retry_batch(batch, *status, command.is_dry_run, context);
  }
  if (command.what == WorkCommand::What::cancel) {
    return cancel_batch(batch, *status, command.is_dry_run, context);
  }
  Report report = batch_details_report(*status, context.clock.wall_now());
  report.value = to_value(*status);
  context.output.report(report);
  return ExitCode::done;
}

ListedBatches list_batches(const control::WorkFilter& filter, const Asking& asking,
                           std::uint64_t count_max) {
  const std::string_view prefix = control::batch_prefix;
  ListedBatches listed;
  control::ListBatches request;
  if (filter.sender.starts_with(prefix)) {
    request.prefix = filter.sender.substr(prefix.size());
  } else if (!prefix.starts_with(filter.sender)) {
    return listed;
  }
  for (std::uint64_t count = 0; listed.unknown.empty();) {
    auto page = ask_control(asking, request);
    if (!page.ok()) {
      listed.unknown = "the batches are unknown: " + page.error().what;
      break;
    }
    count += page->batches.size();
    std::ranges::copy_if(page->batches, std::back_inserter(listed.batches),
                         [&](const auto& batch) { return fits_work_filter(batch, filter); });
    request.after = page->next;
    if (request.after.empty()) {
      break;
    }
    if (count >= count_max) {
      listed.unknown = fmt::format(
          "only the first {} batches were read; add --sender {}PREFIX, or -o json", count, prefix);
    }
  }
  std::ranges::stable_sort(listed.batches, [](const auto& a, const auto& b) {
    return std::tuple{a.is_over(), b.created} < std::tuple{b.is_over(), a.created};
  });
  return listed;
}

}  // namespace troupe::cli
