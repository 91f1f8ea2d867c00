#include "node/gateway/answer_room.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/mutex.hpp"

namespace troupe::node::gateway {

namespace {

constexpr auto answers_use = base::TransitBudget::Use::answers;

}  // namespace

/// Brings bookings from any thread to the HTTP thread.
class AnswerRoom::Door {
 public:
  explicit Door(AnswerRoom& room) : room_(&room) {}

  void pass(Booking booking) {
    const base::MutexLock lock{mutex_};
    if (room_ != nullptr) {  // with the lock, so that the server cannot end meanwhile
      room_->run_after_({}, [room = room_, booking = std::move(booking)]() mutable {
        room->grant(std::move(booking));
      });
    }
  }
  void close() {
    const base::MutexLock lock{mutex_};
    room_ = nullptr;
  }

 private:
  base::Mutex mutex_;
  AnswerRoom* room_ TROUPE_GUARDED_BY(mutex_);
};

AnswerRoom::AnswerRoom(base::TransitBudget& budget, RunAfter run_after)
    : budget_(budget), run_after_(std::move(run_after)), door_(std::make_shared<Door>(*this)) {}

AnswerRoom::~AnswerRoom() {
  door_->close();
}

/// A small budget reads one page at a time, and has a third left for those that are being written.
std::size_t AnswerRoom::page_bytes() const {
  return std::min(page_bytes_max, budget_.capacity(answers_use) / 3 * 2);
}

void AnswerRoom::book(const std::string& source, Granted granted) {
  std::deque<Granted>& queue = waiting_[source];
  if (queue.empty()) {
    turns_.push_back(source);
  }
  queue.push_back(std::move(granted));
  budget_.book(answers_use, page_bytes(), 0,
               [door = door_](Booking booking) { door->pass(std::move(booking)); });
}

void AnswerRoom::grant(Booking booking) {
  const auto queue = waiting_.find(turns_.front());
  turns_.pop_front();
  const Granted granted = std::move(queue->second.front());
  queue->second.pop_front();
  if (queue->second.empty()) {
    waiting_.erase(queue);
  } else {
    turns_.push_back(queue->first);
  }
  granted(std::move(booking));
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
    run_after_(interval, [this] { look(); });
  }
  held_.push_back({client, booking});
  client->keep_until_sent(std::move(booking));
}

bool AnswerRoom::is_short() const {
  return budget_.waiting(answers_use) > 0 ||
         budget_.used(answers_use) > budget_.capacity(answers_use);
}

void AnswerRoom::look() {
  held_.remove_if([](const Held& one) { return one.booking.expired() || one.client.expired(); });
  if (!held_.empty()) {
    run_after_(interval, [this] { look(); });
  }
  std::vector<std::shared_ptr<HttpExchange>> slow;
  for (Held& one : held_) {
    auto client = one.client.lock();
    const std::size_t unsent = client->unsent_bytes();
    const std::size_t before = std::exchange(one.unsent_bytes, unsent);
    if (before - std::min(before, unsent) < unsent / intervals_left_max) {
      slow.push_back(std::move(client));
    }
  }
  // The largest first, so that few clients lose their connection.
  std::ranges::sort(slow, std::greater{}, &HttpExchange::unsent_bytes);
  for (const auto& client : slow) {
    if (is_short()) {
      client->hang_up();
    }
  }
}

}  // namespace troupe::node::gateway
