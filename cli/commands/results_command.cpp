#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "cli/commands/batch_commands.hpp"
#include "cli/commands/batch_wait_notes.hpp"
#include "cli/commands/work_text.hpp"

// `troupe work results`.

namespace troupe::cli {

namespace {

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
      if (page.status.is_accepted && !result.reason.empty()) {
        ++accepted_;
        if (!command_.is_raw) {
          append_result_line(lines, command_.id, result);
        }
        continue;
      }
      has_failed_ = has_failed_ || !result.reason.empty();
      keep_failed_job(command_.id, result, failed_ids_);
      if (!command_.is_raw) {
        append_result_line(lines, command_.id, result);
      } else if (auto printed = print_raw_reply(command_.id, result, output_); !printed.ok()) {
        return printed;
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
  if (!status.ok()) {
    return status.error();
  }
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
    if (!page.ok()) {
      return page.error();
    }
    if (const auto printed = results.print(*page); !printed.ok()) {
      return printed.error();
    }
    left -= std::min<std::uint64_t>(left, page->results.size());
    request.from = page->next;
    if (page->is_over || left == 0 || !context.output.is_open()) {
      return results.finish(page->status);
    }
  }
}

}  // namespace troupe::cli
