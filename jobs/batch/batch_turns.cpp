#include "jobs/batch/batch_turns.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::node {

BatchTurns::Ticket::Ticket(BatchTurns& turns, std::string pool, int priority,
                           std::function<void()> on_granted)
    : turns_(turns), on_granted_(std::move(on_granted)) {
  const base::MutexLock lock{turns_.mutex_};
  queue_ = turns_.queues_.try_emplace({std::move(pool), priority}).first;
  position_ = queue_->second.waiting.insert(queue_->second.waiting.end(), this);
}

BatchTurns::Ticket::~Ticket() {
  Calls calls;
  {
    const base::MutexLock lock{turns_.mutex_};
    Queue& queue = queue_->second;
    (granted_at_ == base::time_never ? queue.waiting : queue.granted).erase(position_);
    calls = grant_turns();
    if (queue.granted.empty()) {
      turns_.queues_.erase(queue_);
    }
  }
  for (const auto& call : calls) {
    call();
  }
}

BatchTurns::State BatchTurns::Ticket::poll(base::TimePoint now) {
  Calls calls;
  State state = State::granted;
  {
    const base::MutexLock lock{turns_.mutex_};
    turns_.now_ = std::max(turns_.now_, now);
    calls = grant_turns();
    if (granted_at_ == base::time_never) {
      // Batches whose workers have gone must not stop the others (G19). They keep their turns,
      // or one batch after the other would fill a window that no worker empties.
      const std::list<Ticket*>& granted = queue_->second.granted;
      const Ticket* const median = *std::next(granted.begin(), std::ssize(granted) / 2);
      state = now - median->granted_at_ < stall_time ? State::waiting : State::stalled;
    }
  }
  for (const auto& call : calls) {
    call();
  }
  return state;
}

BatchTurns::Ticket::Calls BatchTurns::Ticket::grant_turns() {
  Queue& queue = queue_->second;
  // With two, one batch reads while the jobs of the other begin.
  const std::size_t most = std::max<std::size_t>(turns_max / turns_.queues_.size(), 2);
  Calls calls;
  while (!queue.waiting.empty() && queue.granted.size() < most) {
    Ticket& next = *queue.waiting.front();
    queue.granted.splice(queue.granted.end(), queue.waiting, next.position_);
    next.granted_at_ = turns_.now_;
    calls.push_back(std::move(next.on_granted_));
  }
  return calls;
}

}  // namespace troupe::node
