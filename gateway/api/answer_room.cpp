#include "gateway/api/answer_room.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node::gateway {

namespace {

constexpr auto answers_use = base::TransitBudget::Use::answers;

}  // namespace

AnswerRoom::AnswerRoom(base::TransitBudget& budget, std::shared_ptr<AnswerQueue> queue,
                       RunAfter run_after)
    : budget_(budget), run_after_(std::move(run_after)), queue_(std::move(queue)) {}

AnswerRoom::~AnswerRoom() {
  queue_->close();
}

void AnswerRoom::book(const std::string& source, Granted granted) {
  queue_->add(source, run_after_, std::move(granted));
  // A small budget reads one page at a time, and has a third left for those that are being written.
  budget_.book(answers_use, std::min(page_bytes_max, budget_.capacity(answers_use) / 3 * 2), 0,
               [queue = queue_](Booking booking) { queue->grant(std::move(booking)); });
}

void AnswerRoom::hold(const std::shared_ptr<HttpExchange>& client, std::size_t bytes,
                      Booking booking) {
  if (booking == nullptr && bytes > small_bytes_max) {
    booking = std::make_shared<base::TransitBudget::Booking>(budget_.take(answers_use));
  }
  if (booking == nullptr || bytes == 0) {
    return;
  }
  booking->resize(bytes);
  if (held_.empty()) {
    run_after_(interval, [this] { poll(); });
  }
  held_.push_back({client, booking});
  client->keep_until_sent(std::move(booking));
}

void AnswerRoom::poll() {
  held_.remove_if([](const Held& one) { return one.booking.expired() || one.client.expired(); });
  if (!held_.empty()) {
    run_after_(interval, [this] { poll(); });
  }
  slow_.clear();
  for (Held& one : held_) {
    const std::size_t unsent = one.client.lock()->unsent_bytes();
    const std::size_t before = std::exchange(one.unsent_bytes, unsent);
    if (before - std::min(before, unsent) < unsent / intervals_left_max) {
      slow_.push_back(one);
    }
  }
  std::ranges::sort(slow_, {}, &Held::unsent_bytes);
  hang_up_while_short();
}

/// The largest answer of all threads goes first, so that few clients lose their connection.
void AnswerRoom::hang_up_while_short() {
  for (;; slow_.pop_back()) {
    AnswerRoom* const room =
        queue_->note_slow_answer(*this, slow_.empty() ? 0 : slow_.back().unsent_bytes);
    const bool is_short = budget_.waiting(answers_use) > 0 ||
                          budget_.used(answers_use) > budget_.capacity(answers_use);
    if (room == nullptr || !is_short) {
      return;
    }
    if (room != this) {
      room->run_after_({}, [room] { room->hang_up_while_short(); });
      return;
    }
    // Since the last poll, the client may have taken its answer and sent another request.
    if (const auto client = slow_.back().client.lock(); client && !slow_.back().booking.expired()) {
      client->hang_up();
    }
  }
}

}  // namespace troupe::node::gateway
