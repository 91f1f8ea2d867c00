#include "gateway/api/answer_queue.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node::gateway {

void AnswerQueue::add(const std::string& source, RunAfter thread, Granted granted) {
  const base::MutexLock lock{mutex_};
  std::deque<Request>& queue = waiting_[source];
  if (queue.empty()) {
    turns_.push_back(source);
  }
  queue.push_back({std::move(thread), std::move(granted)});
}

void AnswerQueue::grant(Booking booking) {
  const base::MutexLock lock{mutex_};
  if (turns_.empty()) {  // closed
    return;
  }
  const auto queue = waiting_.find(turns_.front());
  turns_.pop_front();
  Request request = std::move(queue->second.front());
  queue->second.pop_front();
  if (queue->second.empty()) {
    waiting_.erase(queue);
  } else {
    turns_.push_back(queue->first);
  }
  // With the lock, so that the server cannot end meanwhile.
  request.thread({}, [granted = std::move(request.granted),
                      booking = std::move(booking)]() mutable { granted(std::move(booking)); });
}

void AnswerQueue::close() {
  Waiting dropped;  // after the lock: a request may hold a booking, whose end calls grant()
  const base::MutexLock lock{mutex_};
  dropped.swap(waiting_);
  turns_.clear();
}

AnswerRoom* AnswerQueue::note_slow_answer(AnswerRoom& room, std::size_t bytes) {
  const base::MutexLock lock{mutex_};
  slow_bytes_[&room] = bytes;
  const auto largest =
      std::ranges::max_element(slow_bytes_, {}, [](const auto& entry) { return entry.second; });
  return largest->second > 0 ? largest->first : nullptr;
}

}  // namespace troupe::node::gateway
