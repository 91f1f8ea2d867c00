#include "transport/lane/session.hpp"

#include <algorithm>

#include "base/check.hpp"

namespace troupe::transport {

void Session::keep(Frame frame, base::TimePoint made) {
  // The receiver would end the connection at this frame, and at each repeat of it (G6).
  TROUPE_CHECK(frame->size() <= written_bytes_max, "a frame leaves room for its encryption");
  kept_.push_back(std::move(frame));
  made_.push_back(made);
}

const Frame* Session::unwritten() const {
  return written_ < kept_.size() ? &kept_[written_] : nullptr;
}

bool Session::mark_written(base::TimePoint now) {
  const std::uint64_t sequence = first_ + written_;
  if (written_ == 0) {
    progress_at_ = now;
  }
  ++written_;
  const bool again = sequence <= highest_written_;
  highest_written_ = std::max(highest_written_, sequence);
  return again;
}

void Session::reconnected(base::TimePoint now) {
  written_ = 0;
  progress_at_ = now;
  if (arrived_ > 0) {
    due_ = now;
  }
}

Session::Received Session::receive(const BatchHeader& header, std::size_t bytes,
                                   base::TimePoint now) {
  Received received;
  if (header.acknowledgement > highest_written_) {
    received.acknowledges_unsent = true;
  } else {
    received = release_up_to(header.acknowledgement, now);
  }
  if (header.sequence == 0) {
    return received;
  }
  if (header.sequence == arrived_ + 1) {
    received.arrival = Arrival::deliver;
    arrived_ = header.sequence;
  } else {
    received.arrival = header.sequence <= arrived_ ? Arrival::duplicate : Arrival::gap;
  }
  bytes_unacknowledged_ += bytes;
  due_ = bytes_unacknowledged_ >= options_.acknowledgement_bytes
             ? std::min(due_, now)
             : std::min(due_, now + options_.acknowledgement_delay);
  return received;
}

void Session::mark_acknowledged() {
  bytes_unacknowledged_ = 0;
  due_ = base::time_never;
}

base::TimePoint Session::waiting_since() const {
  return written_ == 0 ? base::time_never : progress_at_;
}

base::TimePoint Session::silent_at(base::Duration timeout) const {
  if (written_ == 0) {
    return base::time_never;
  }
  // The acknowledgement queues behind the other side's own frames. It is not missing while frames
  // arrive that were made before it was due.
  const base::TimePoint since = std::max(progress_at_, std::min(progress_at_ + lag_, arrived_at_));
  // A frame that needs longer than the timeout would otherwise be begun again for ever.
  return since + timeout * (1U << stalls_);
}

void Session::note_stall() {
  constexpr std::uint32_t doublings_max = 3;
  stalls_ = std::min(stalls_ + 1, doublings_max);
}

Session::Received Session::release_up_to(std::uint64_t acknowledged, base::TimePoint now) {
  Received released;
  while (!kept_.empty() && first_ <= acknowledged) {
    released.released_bytes += kept_.front()->size();
    released.asked = made_.front();
    kept_.pop_front();
    made_.pop_front();
    ++first_;
    written_ -= written_ > 0 ? 1 : 0;
    progress_at_ = now;
  }
  stalls_ = kept_.empty() ? 0 : stalls_;
  return released;
}

}  // namespace troupe::transport
