#include "cli/commands/batch_wait_notes.hpp"

#include <fmt/format.h>

#include "cli/commands/start_text.hpp"

namespace troupe::cli {

namespace {

constexpr base::Duration wait_note_interval = std::chrono::seconds{10};

}  // namespace

void BatchWaitNotes::show(const control::BatchStatus& told) {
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
    if (!advice.empty()) {
      context_.output.note(advice);
    }
  }
  show_progress(status);
}

void BatchWaitNotes::show_progress(const control::BatchStatus& status) {
  bar_.expect(status.size);
  bar_.show(status.ended(), fmt::format("of {} ended, {} failed, {} running", status.size,
                                        status.failed, status.running));
}

}  // namespace troupe::cli
