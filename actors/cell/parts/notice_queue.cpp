#include "actors/cell/parts/notice_queue.hpp"

#include <algorithm>

namespace troupe::actors {

void NoticeQueue::add_reply(std::optional<base::ActorId> sender, MailboxEnd before, Notice notice) {
  const std::uint64_t end = lane_ != nullptr ? before.added : index_.end_at(before.last);
  // A reply from another node does not name its sender. That may even be an actor of this node, to
  // which a pool has given the request.
  if (sender == MessageBlock::remote_sender) {
    remote_replies_due_ = std::max(remote_replies_due_, end);
    add(replies_, {std::move(notice)}, remote_replies_due_);
  } else {
    add(replies_, {std::move(notice), sender, end}, 0);
  }
}

void NoticeQueue::add_end(base::ActorId sender, Notice notice) {
  // One of those replies may be this actor's last word.
  const bool is_remote = (sender.value & MessageBlock::remote_sender.value) != 0;
  const std::uint64_t end = lane_ != nullptr ? lane_->added() : index_.end();
  add(ends_, {std::move(notice), sender, end}, is_remote ? remote_replies_due_ : 0);
}

void NoticeQueue::add_held(Notice notice) {
  add(ends_, {std::move(notice)}, 0);
}

void NoticeQueue::add_behind_all(Notice notice) {
  add(replies_, {std::move(notice)}, lane_ != nullptr ? lane_->added() : index_.end());
}

std::uint64_t NoticeQueue::removed() {
  return lane_ != nullptr ? lane_->removed() : index_.removed();
}

/// 0 if its sender's earlier messages have left.
std::uint64_t NoticeQueue::due_of(const Waiting& waiting) {
  return !waiting.sender    ? 0
         : lane_ != nullptr ? lane_->end_of(*waiting.sender, waiting.end)
                            : index_.end_of(*waiting.sender, waiting.end);
}

void NoticeQueue::add(Queue& queue, Waiting waiting, std::uint64_t due_min) {
  const std::uint64_t due = due_of(waiting);
  queue.emplace(std::pair{std::max({due, due_min, removed()}), ++last_}, std::move(waiting));
}

NoticeQueue::Queue& NoticeQueue::first_queue() {
  const bool is_reply =
      ends_.empty() || (!replies_.empty() && replies_.begin()->first < ends_.begin()->first);
  return is_reply ? replies_ : ends_;
}

bool NoticeQueue::find_next() {
  const std::uint64_t now = removed();
  while (waits_ && !is_empty()) {
    Queue& queue = first_queue();
    const auto& [position, waiting] = *queue.begin();
    if (position.first > now) {
      return false;
    }
    // Messages of a higher priority may have left instead of the sender's.
    const std::uint64_t due = due_of(waiting);
    if (due == 0) {
      return true;
    }
    auto postponed = queue.extract(queue.begin());
    postponed.key().first = due;
    queue.insert(std::move(postponed));
  }
  return !is_empty();
}

NoticeQueue::Notice NoticeQueue::take_first(Queue& queue) {
  TROUPE_CHECK(!queue.empty(), "no notice waits");
  return std::move(queue.extract(queue.begin()).mapped().notice);
}

}  // namespace troupe::actors
