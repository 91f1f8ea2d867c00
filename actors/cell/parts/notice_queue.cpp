#include "actors/cell/parts/notice_queue.hpp"

#include <algorithm>

namespace troupe::actors {

void NoticeQueue::add_reply(std::optional<base::ActorId> sender, Notice notice) {
  // A reply from another node does not name its sender. That may even be an actor of this node, to
  // which a pool has given the request.
  if (sender == MessageBlock::remote_sender) {
    remote_replies_due_ = lane_ != nullptr ? lane_->added() : index_.end();
    add(replies_, {std::move(notice)}, remote_replies_due_);
  } else {
    add(replies_, {std::move(notice), sender}, 0);
  }
}

void NoticeQueue::add_end(base::ActorId sender, Notice notice) {
  // One of those replies may be this actor's last word.
  const bool is_remote = (sender.value & MessageBlock::remote_sender.value) != 0;
  add(ends_, {std::move(notice), sender}, is_remote ? remote_replies_due_ : 0);
}

std::uint64_t NoticeQueue::removed() {
  return lane_ != nullptr ? lane_->removed() : index_.removed();
}

void NoticeQueue::add(Queue& queue, Waiting waiting, std::uint64_t due_min) {
  std::uint64_t due = 0;
  if (waiting.sender && lane_ != nullptr) {
    const std::uint64_t added = lane_->added();
    due = lane_->end_of(*waiting.sender, added);
    waiting.added = due != 0 ? added : 0;
  } else if (waiting.sender) {
    due = index_.end_of(*waiting.sender);
  }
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
    const auto& [place, waiting] = *queue.begin();
    if (place.first > now) {
      return false;
    }
    // Messages of a higher priority may have left instead of the sender's.
    const std::uint64_t due =
        waiting.sender && waiting.added != 0 ? lane_->end_of(*waiting.sender, waiting.added) : 0;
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
