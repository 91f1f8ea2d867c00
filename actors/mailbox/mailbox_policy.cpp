#include "actors/mailbox/mailbox_policy.hpp"

#include <algorithm>
#include <utility>

#include "actors/mailbox/topic_gaps.hpp"
#include "actors/message/topic_label.hpp"

namespace troupe::actors {

std::size_t bytes_of(const MessageBlock& block) {
  // The notice is free. Otherwise a message that just fits would be refused after each gap.
  if (const MessagePair* const pair = MessagePair::in(block)) {
    return bytes_of(*pair->second);
  }
  const std::size_t header =
      sizeof(MessageBlock) + (block.is_answerable ? sizeof(ReplyAddress) : 0);
  if (block.type == nullptr) {
    return header + sizeof(MessageBlock::EncodedHead) + block.body().size();
  }
  return header + (block.type->bytes != nullptr ? block.type->bytes(block.value()) : 0);
}

PolicyLane::PolicyLane() = default;

PolicyLane::~PolicyLane() {
  while (pop()) {
  }
}

void PolicyLane::configure(const MailboxPolicy& policy, PriorityOf priority_of) {
  base::MutexLock lock{mutex_};
  policy_ = policy;
  priority_of_ = policy.by_priority ? priority_of : nullptr;
}

/// Takes the first or the last message out of a level.
MessageBlock* PolicyLane::take(Levels::iterator level, bool is_first) {
  std::deque<Queued>& messages = level->second.messages;
  const Queued taken = is_first ? messages.front() : messages.back();
  if (is_first) {
    messages.pop_front();
  } else {
    messages.pop_back();
  }
  level->second.by_sender.erase({taken.block->sender, taken.number});
  level->second.bytes -= taken.bytes;
  bytes_ -= taken.bytes;
  if (messages.empty()) {
    levels_.erase(level);
  }
  size_.fetch_sub(1, std::memory_order_relaxed);
  return taken.block;
}

MessageBlock* PolicyLane::drop_one() {
  const auto level = std::prev(levels_.end());
  const std::deque<Queued>& messages = level->second.messages;
  const std::size_t at = policy_.overflow == Overflow::drop_oldest ? 0 : messages.size() - 1;
  const MessageBlock& message = *messages[at].block;
  if (!gaps_ && (TopicLabel::of(message) || MessagePair::in(message) != nullptr)) {
    gaps_ = std::make_unique<LaneGaps>();
  }
  if (gaps_) {
    gaps_->note_dropped(message, messages[at].number, at > 0 ? messages[at - 1].number : 0);
  }
  return take(level, at == 0);
}

bool PolicyLane::has_room(std::size_t bytes) const {
  const std::uint32_t size = size_.load(std::memory_order_relaxed);
  // An empty lane takes a message in any case, as the plain mailbox of an idle actor does.
  const std::uint32_t reserved = size == 0 || policy_.overflow != Overflow::wait ? 0 : reserved_;
  return size + reserved < policy_.messages_max &&
         (policy_.bytes_max == 0 ||
          bytes_ + reserved * base::place_bytes + bytes <= policy_.bytes_max);
}

std::uint32_t PolicyLane::reserve(std::uint32_t wanted) {
  base::MutexLock lock{mutex_};
  if (policy_.overflow != Overflow::wait) {
    reserved_ += wanted;
    return wanted;
  }
  const auto left = [](std::size_t all, std::size_t taken) { return all - std::min(all, taken); };
  std::size_t all = policy_.messages_max;
  std::size_t free = left(all, size_.load(std::memory_order_relaxed) + std::size_t{reserved_});
  if (policy_.bytes_max != 0) {
    const std::size_t places = (policy_.bytes_max + base::place_bytes - 1) / base::place_bytes;
    all = std::min(all, places);
    free = std::min(free, left(places, bytes_ / base::place_bytes + reserved_));
  }
  const auto given = static_cast<std::uint32_t>(
      std::min({std::size_t{wanted}, (free + 1) / 2, left((all + 1) / 2, reserved_)}));
  reserved_ += given;
  return given;
}

std::uint32_t PolicyLane::release(std::uint32_t places) {
  base::MutexLock lock{mutex_};
  const std::uint32_t released = std::min(reserved_, places);
  reserved_ -= released;
  return released;
}

/// Whether the message fits beside those of a higher priority, which must not be dropped.
bool PolicyLane::can_make_room(std::size_t bytes, int priority) const {
  std::size_t messages = 0;
  for (auto level = levels_.begin(); level != levels_.end() && level->first > priority; ++level) {
    messages += level->second.messages.size();
    bytes += level->second.bytes;
  }
  return messages < policy_.messages_max && (policy_.bytes_max == 0 || bytes <= policy_.bytes_max);
}

bool PolicyLane::push(MessageBlock* block, std::vector<MessageBlock*>& dropped) {
  base::MutexLock lock{mutex_};
  const std::size_t bytes = policy_.bytes_max != 0 ? bytes_of(*block) : 0;
  const int rank = priority(*block);
  if (!has_room(bytes) && (policy_.overflow == Overflow::wait || !can_make_room(bytes, rank))) {
    return false;
  }
  while (!has_room(bytes)) {
    dropped.push_back(drop_one());
  }
  add(block, bytes);
  return true;
}

bool PolicyLane::push_reserved(MessageBlock* block, std::uint32_t reserved,
                               std::vector<MessageBlock*>& dropped) {
  {
    base::MutexLock lock{mutex_};
    reserved_ -= std::min(reserved_, reserved);
    if (policy_.overflow == Overflow::wait) {
      const std::size_t bytes = policy_.bytes_max != 0 ? bytes_of(*block) : 0;
      if (bytes > policy_.bytes_max) {
        return false;
      }
      add(block, bytes);
      return true;
    }
  }
  return push(block, dropped);
}

bool PolicyLane::put_back(MessageBlock* block) {
  const base::MutexLock lock{mutex_};
  if (policy_.overflow != Overflow::drop_newest) {
    return false;
  }
  add(block, 0);
  return true;
}

int PolicyLane::priority(const MessageBlock& block) const {
  if (priority_of_ == nullptr) {
    return 0;
  }
  // A notice keeps its place among the messages of its topic (G16).
  if (const std::optional<TopicLabel> label = TopicLabel::of(block)) {
    return priority_of_(label->type);
  }
  const MessagePair* const pair = MessagePair::in(block);
  return priority_of_(pair != nullptr ? pair->second->type_id : block.type_id);
}

void PolicyLane::add(MessageBlock* block, std::size_t bytes) {
  Level& level = levels_[priority(*block)];
  level.messages.push_back({block, bytes, ++added_});
  level.bytes += bytes;
  bytes_ += bytes;
  size_.fetch_add(1, std::memory_order_seq_cst);
}

Envelope PolicyLane::pop() {
  if (size() == 0) {
    return {};
  }
  base::MutexLock lock{mutex_};
  if (levels_.empty()) {
    return {};
  }
  const std::uint64_t number = levels_.begin()->second.messages.front().number;
  Envelope next{take(levels_.begin(), true)};
  return gaps_ ? gaps_->with_notices(std::move(next), number, levels_.empty()) : std::move(next);
}

std::size_t PolicyLane::bytes() const {
  if (size() == 0) {
    return 0;
  }
  base::MutexLock lock{mutex_};
  return bytes_;
}

bool PolicyLane::is_full() const {
  base::MutexLock lock{mutex_};
  return policy_.overflow == Overflow::wait && !has_room(policy_.bytes_max != 0 ? 1 : 0);
}

std::uint64_t PolicyLane::added() const {
  base::MutexLock lock{mutex_};
  return added_;
}

std::uint64_t PolicyLane::removed() const {
  base::MutexLock lock{mutex_};
  return added_ - size();
}

std::uint64_t PolicyLane::end_of(base::ActorId sender, std::uint64_t first) {
  base::MutexLock lock{mutex_};
  std::uint64_t end = added_;
  for (auto level = levels_.rbegin(); level != levels_.rend(); ++level) {
    const std::deque<Queued>& messages = level->second.messages;
    auto& by_sender = level->second.by_sender;
    for (std::size_t i = by_sender.size(); i < messages.size(); ++i) {
      by_sender.emplace(messages[i].block->sender, messages[i].number);
    }
    end -= messages.size();
    if (const auto next = by_sender.upper_bound({sender, first});
        next != by_sender.begin() && std::prev(next)->first == sender) {
      const auto behind =
          std::ranges::upper_bound(messages, std::prev(next)->second, {}, &Queued::number);
      return end + static_cast<std::uint64_t>(behind - messages.begin());
    }
  }
  return 0;
}

bool PolicyLane::may_wait(std::size_t bytes) const {
  base::MutexLock lock{mutex_};
  return policy_.overflow == Overflow::wait &&
         (policy_.bytes_max == 0 || bytes <= policy_.bytes_max);
}

}  // namespace troupe::actors
