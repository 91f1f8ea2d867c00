#include "actors/cell/parts/stash.hpp"

#include <utility>

#include "actors/mailbox/mailbox_policy.hpp"

namespace troupe::actors {

std::size_t Stash::counted_bytes_of(const MessageBlock& message) const {
  return bytes_max_ != 0 ? bytes_of(message) : 0;
}

void Stash::set_max(std::uint32_t messages_max, std::size_t bytes_max) {
  messages_max_ = messages_max;
  bytes_max_ = bytes_max;
  bytes_ = 0;
  for (const Envelope& message : messages_) {
    bytes_ += counted_bytes_of(*message);
  }
}

bool Stash::add(Envelope& message) {
  const std::size_t bytes = counted_bytes_of(*message);
  if (messages_.size() >= messages_max_ || (bytes_max_ != 0 && bytes_ + bytes > bytes_max_)) {
    return false;
  }
  bytes_ += bytes;
  messages_.push_back(std::move(message));
  return true;
}

void Stash::put_first(Envelope message) {
  bytes_ += counted_bytes_of(*message);
  // An empty deque would allocate for its front, and free that again with the message.
  if (messages_.empty()) {
    messages_.push_back(std::move(message));
  } else {
    messages_.push_front(std::move(message));
  }
  ++next_;
}

void Stash::put_next(Envelope message) {
  bytes_ += counted_bytes_of(*message);
  messages_.insert(messages_.begin() + static_cast<std::ptrdiff_t>(next_++), std::move(message));
}

Envelope Stash::take_next() {
  Envelope next = std::move(messages_.front());
  messages_.pop_front();
  --next_;
  bytes_ -= counted_bytes_of(*next);
  return next;
}

std::deque<Envelope> Stash::take_all() {
  next_ = 0;
  bytes_ = 0;
  return std::exchange(messages_, {});
}

}  // namespace troupe::actors
