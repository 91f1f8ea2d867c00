#include "node/monitoring/topic_ring.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <utility>

namespace troupe::node {

TopicRing::TopicRing(std::uint64_t series) : prefix_(fmt::format("{:x}-", series)) {}

std::string TopicRing::id_of(std::uint64_t number) const {
  return prefix_ + std::to_string(number);
}

void TopicRing::add(std::string message, base::Bytes body) {
  entries_.push_back({++last_, uncounted_, std::move(message), std::move(body)});
  bytes_ += entries_.back().bytes();
  while (bytes_ > bytes_max && entries_.size() > 1) {
    bytes_ -= entries_.front().bytes();
    entries_.pop_front();
  }
}

void TopicRing::skip(std::uint64_t count) {
  last_ += count;
  if (count == 0) {
    uncounted_ = ++last_;
  }
}

control::ListenReply TopicRing::read(const std::string& after) const {
  std::uint64_t position = last_ + 1;
  if (after.starts_with(prefix_)) {
    std::from_chars(after.data() + prefix_.size(), after.data() + after.size(), position);
  }
  if (position > last_) {
    return {.missed = after.empty() ? 0 : -1, .next = end()};
  }
  auto entry = std::ranges::upper_bound(entries_, position, {}, &Entry::number);
  const bool has_more = entry != entries_.end();
  const bool is_counted = (has_more ? entry->uncounted_before : uncounted_) <= position;
  std::uint64_t reached = has_more ? entry->number - 1 : last_;
  control::ListenReply reply{.missed =
                                 is_counted ? static_cast<std::int64_t>(reached - position) : -1};
  for (std::size_t bytes = 0;
       entry != entries_.end() && entry->number == reached + 1 && bytes < reply_bytes; ++entry) {
    reply.messages.push_back({id_of(++reached), entry->message, entry->body});
    bytes += entry->bytes();
  }
  reply.next = id_of(reached);
  return reply;
}

}  // namespace troupe::node
