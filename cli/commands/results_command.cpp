#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "cli/commands/batch_commands.hpp"
#include "cli/commands/start_text.hpp"
#include "cli/commands/work_advice.hpp"
#include "cli/commands/work_text.hpp"
#include "cli/context.hpp"
#include "cli/payload/wire_json.hpp"
#include "cli/store/progress_bar.hpp"

// `troupe work wait` and `troupe work results`.

namespace troupe::cli {

namespace {

constexpr base::Duration wait_note_interval = std::chrono::seconds{10};

/// Tells the user of a command that waits for a batch how far it is, and what holds it up.
///
/// Not thread-safe. The context outlives it. It writes to standard error, and repeats no note.
class BatchWaitNotes {
 public:
  explicit BatchWaitNotes(const Context& context)
      : context_(context), bar_(context.output.terminal(), context.clock) {}

  /// For a poll that has brought no result.
  void show(const control::BatchStatus& told) {
    const base::TimePoint now = context_.clock.now();
    if (now >= awaited_until_) {
      awaited_ = awaited_batches(told, context_);
      awaited_until_ = now + wait_note_interval;
    }
    const control::BatchStatus status = with_awaited_states(told, awaited_);
    // The time that is left changes with each poll, and is no news.
    std::string news = batch_start_sentence(status, base::WallTime::max());
    const bool is_before_start = !news.empty();
    if (!is_before_start && !status.is_over()) {
      news = status.failure;
    }
    const std::string advice = advice_for_blocked_batch(status);
    if (!news.empty() && news != noted_ && (now >= notes_from_ || advice != advice_)) {
      noted_ = news;
      advice_ = advice;
      // The first failure after a start need not wait for its turn.
      notes_from_ =
          status.start && status.start->state == "scheduled" ? now : now + wait_note_interval;
      bar_.clear();
      context_.output.note(
          is_before_start ? "the batch " + batch_start_sentence(status, context_.clock.wall_now())
                          : "the last failure: " + news);
      context_.output.note(advice);
    }
    show_progress(status);
  }

  void show_progress(const control::BatchStatus& status) {
    bar_.expect(status.size);
    bar_.show(status.ended(), fmt::format("of {} ended, {} failed, {} running", status.size,
                                          status.failed, status.running));
  }

  /// Removes the progress bar, before other output.
  void clear() { bar_.clear(); }

 private:
  const Context& context_;
  ProgressBar bar_;
  std::string noted_;
  std::string advice_;
  base::TimePoint notes_from_{};
  std::vector<control::BatchStatus> awaited_;
  base::TimePoint awaited_until_{};  ///< when they are read again
};

constexpr std::size_t failed_jobs_named = 5;

std::string how_to_follow(const std::string& id, std::uint64_t from) {
  return fmt::format("the batch goes on; for its other results: troupe work wait {}{}",
                     from == 0 ? "" : fmt::format("--from {} ", from), shell_operand(id));
}

/// "BATCH/INDEX"
std::string batch_job_id(const std::string& batch, std::uint64_t index) {
  return fmt::format("{}/{}", batch, index);
}

/// One line of JSON.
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

/// Says how to look at these jobs, and how to run them again.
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

/// Adds the result's job to `ids`, if it is one of the first few that have failed.
void keep_failed_job(const std::string& batch, const control::BatchResult& result,
                     std::vector<std::string>& ids) {
  if (!result.reason.empty() && result.reason != "cancelled" && ids.size() < failed_jobs_named) {
    ids.push_back(batch_job_id(batch, result.index));
  }
}

/// The status of a batch whose results a command will wait for. Notes what may keep it from ending.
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

/// Refuses a page of another batch than that of `status`. `todo` is for a cluster that is lost.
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

/// For --raw. A text gets a line end only if it lacks one, because a command's output has its own.
Checked<void> print_raw_reply(const std::string& batch, const control::BatchResult& result,
                              Output& output) {
  const std::string id = batch_job_id(batch, result.index);
  // A join must not take a part of its input for all of it.
  if (!result.reason.empty()) {
    return Problem{ExitCode::partly_done, "the job " + id + " has no reply",
                   result.reason + ": " + result.why,
                   "to run the failed jobs again: troupe work retry --batch=" + shell_word(batch)};
  }
  // A command's output that is no UTF-8 must reach the join as it was.
  if (base::ByteView bytes; base::WireReader{result.reply}.binary(bytes)) {
    output.text(base::as_text(bytes));
    return {};
  }
  auto reply = result.reply.empty() ? Value{} : decode_reply(result.reply);
  if (!reply.ok()) {
    return Problem{ExitCode::partly_done, "the reply of the job " + id + " has no form in JSON",
                   reply.error().context, "leave --raw out, to get it as MessagePack"};
  }
  if (!result.why.empty()) {
    output.alert("the job " + id + " has a warning: " + result.why);
  }
  const std::string* const text = reply->text();
  std::string line = text != nullptr ? *text : to_json(*reply);
  if (line.ends_with('\n')) {
    line.pop_back();
  }
  output.line(line);
  return {};
}

/// Prints pages of results, and counts those that have no reply.
class OrderedResults {
 public:
  OrderedResults(const ResultsCommand& command, Output& output)
      : command_(command), output_(output) {}

  [[nodiscard]] Checked<void> print(const control::BatchResults& page) {
    std::string lines;
    for (const control::BatchResult& result : page.results) {
      // An operator has decided that the join goes on without these replies.
      const bool is_accepted = page.status.is_accepted && !result.reason.empty();
      if (is_accepted) {
        ++accepted_;
      } else if (!result.reason.empty()) {
        has_failed_ = true;
        keep_failed_job(command_.id, result, failed_ids_);
      }
      if (!command_.is_raw) {
        append_result_line(lines, command_.id, result);
      } else if (!is_accepted) {
        TROUPE_RETURN_IF_ERROR(print_raw_reply(command_.id, result, output_));
      }
    }
    output_.text(lines);
    output_.flush();
    return {};
  }

  [[nodiscard]] ExitCode finish(const control::BatchStatus& status) const {
    note_missing_jobs(status, output_);
    if (accepted_ > 0) {
      output_.alert(fmt::format("batch {}: an operator has accepted {} without a reply",
                                command_.id, jobs_text(accepted_)));
    }
    if (!has_failed_) {
      return status.is_cut_short && command_.limit == 0 ? ExitCode::partly_done : ExitCode::done;
    }
    output_.note(fmt::format("batch {}: {} of {} replied", command_.id, status.replied,
                             jobs_text(status.size)));
    note_failed_jobs(status, failed_ids_, output_);
    return ExitCode::partly_done;
  }

 private:
  const ResultsCommand& command_;
  Output& output_;
  std::vector<std::string> failed_ids_;
  std::uint64_t accepted_ = 0;
  bool has_failed_ = false;
};

}  // namespace

Done run_command(const ResultsCommand& command, Context& context) {
  BatchAsker batch{command.id, context};
  const auto status = batch_to_read(batch, context);
  TROUPE_RETURN_IF_ERROR(status);
  control::ReadBatchInOrder request{.to = status->to,
                                    .message = status->message,
                                    .from = command.from,
                                    .waits = true,
                                    .job = context.settings.job_id};
  std::uint64_t left = command.limit > 0 ? command.limit : ~std::uint64_t{0};
  BatchWaitNotes notes{context};
  OrderedResults results{command, context.output};
  for (;;) {
    request.limit =
        static_cast<std::uint32_t>(std::min<std::uint64_t>(left, control::batch_part_messages));
    const auto page =
        checked_page(batch.ask(request), *status,
                     fmt::format("for the other results: troupe work results --from {} {}",
                                 request.from, shell_operand(command.id)));
    if (page.ok() && page->results.empty() && !page->is_over) {
      notes.show(page->status);
      continue;
    }
    notes.clear();
    TROUPE_RETURN_IF_ERROR(page);
    TROUPE_RETURN_IF_ERROR(results.print(*page));
    left -= std::min<std::uint64_t>(left, page->results.size());
    request.from = page->next;
    if (page->is_over || left == 0 || !context.output.is_open()) {
      return results.finish(page->status);
    }
  }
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
  TROUPE_RETURN_IF_ERROR(status);
  const PartingNote parting;
  return follow_batch(batch, std::move(*status), command.from, parting, context);
}

}  // namespace troupe::cli
