#include "actors/mailbox/sender_index.hpp"

namespace troupe::actors {

std::uint64_t SenderIndex::removed() {
  removed_ += static_cast<std::uint32_t>(mailbox_.consumed() - removed_);
  if (removed_ >= read_) {
    last_read_ = nullptr;  // the mailbox may have freed it
    read_ = removed_;
    ends_.erase(ends_.begin(), ends_.end());  // clear() would take as long as the map ever was
  }
  return removed_;
}

std::uint64_t SenderIndex::end() {
  const std::uint64_t now = removed();
  // A mailbox that never runs empty may see any number of senders.
  if (ends_.size() > 2 * (read_ - now) + 2) {
    std::erase_if(ends_, [now](const auto& end) { return end.second <= now; });
  }
  mailbox_.visit_behind(last_read_, [this](const MessageBlock& message) {
    last_read_ = &message;
    read_ += places_of(message);
    ends_[message.sender.value] = read_;
  });
  return read_;
}

std::uint64_t SenderIndex::end_of(base::ActorId sender) {
  end();
  const auto found = ends_.find(sender.value);
  return found != ends_.end() ? found->second : 0;
}

}  // namespace troupe::actors
