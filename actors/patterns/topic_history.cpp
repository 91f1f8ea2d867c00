#include "actors/patterns/topic_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void TopicHistory::add(TopicLife incarnation) {
  if (std::ranges::find(incarnations_, incarnation.series, &TopicLife::series) !=
      incarnations_.end()) {
    return;
  }
  // The word of an earlier incarnation may come after that of a later one.
  const auto found_at =
      std::ranges::upper_bound(incarnations_, incarnation.epoch, {}, &TopicLife::epoch);
  incarnations_.insert(found_at, std::move(incarnation));
  if (incarnations_.size() > lives_max) {
    incarnations_.erase(incarnations_.begin());
  }
  constexpr std::size_t head_bytes = 80;  // with the names of its fields
  std::size_t bytes = 0;
  // More relays lack the later incarnations, so these keep their messages.
  for (auto each = incarnations_.rbegin(); each != incarnations_.rend(); ++each) {
    std::erase_if(each->messages, [&](const TopicMessage& message) {
      bytes += head_bytes + message.topic.size() + message.body.size();
      return bytes > bytes_max;
    });
  }
}

std::vector<TopicLife> TopicHistory::since(std::uint64_t series) const {
  return {std::ranges::find(incarnations_, series, &TopicLife::series), incarnations_.end()};
}

void TopicHistory::forget_messages() {
  for (TopicLife& incarnation : incarnations_) {
    incarnation.messages = std::vector<TopicMessage>{};
  }
}

}  // namespace troupe::actors
