#include "actors/mailbox/sender_index.hpp"

namespace troupe::actors {

std::uint64_t SenderIndex::removed() {
  removed_ += static_cast<std::uint32_t>(mailbox_.consumed() - removed_);
  // The mailbox may have freed these, and later messages may get their addresses.
  for (; !read_.empty() && read_.front().end <= removed_; read_.pop_front()) {
    ends_.erase(read_.front().message);
    ends_by_sender_.erase({read_.front().sender, read_.front().end});
  }
  return removed_;
}

std::uint64_t SenderIndex::end() {
  removed();
  Read last = read_.empty() ? Read{.end = removed_} : read_.back();
  mailbox_.visit_behind(last.message, [&](const MessageBlock& message) {
    last = {&message, message.sender, last.end + places_of(message)};
    read_.push_back(last);
    ends_.emplace(&message, last.end);
    ends_by_sender_.emplace(last.sender, last.end);
  });
  return last.end;
}

std::uint64_t SenderIndex::end_at(const void* last) {
  end();
  const auto found = ends_.find(last);
  return found != ends_.end() ? found->second : 0;
}

std::uint64_t SenderIndex::end_of(base::ActorId sender, std::uint64_t end_max) const {
  auto found = ends_by_sender_.upper_bound({sender, end_max});
  if (found == ends_by_sender_.begin()) {
    return 0;
  }
  --found;
  return found->first == sender ? found->second : 0;
}

}  // namespace troupe::actors
