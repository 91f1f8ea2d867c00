#include "actors/patterns/topic_history.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

void TopicHistory::add(TopicLife life) {
  if (std::ranges::find(lives_, life.series, &TopicLife::series) != lives_.end()) {
    return;
  }
  // The word of an earlier life may come after that of a later one.
  const auto place = std::ranges::upper_bound(lives_, life.epoch, {}, &TopicLife::epoch);
  lives_.insert(place, std::move(life));
  if (lives_.size() > lives_max) {
    lives_.erase(lives_.begin());
  }
  constexpr std::size_t head_bytes = 80;  // with the names of its fields
  std::size_t bytes = 0;
  // More relays lack the later lives, so these keep their messages.
  for (auto each = lives_.rbegin(); each != lives_.rend(); ++each) {
    std::erase_if(each->messages, [&](const TopicMessage& message) {
      bytes += head_bytes + message.topic.size() + message.body.size();
      return bytes > bytes_max;
    });
  }
}

std::vector<TopicLife> TopicHistory::since(std::uint64_t series) const {
  return {std::ranges::find(lives_, series, &TopicLife::series), lives_.end()};
}

void TopicHistory::forget_messages() {
  for (TopicLife& life : lives_) {
    life.messages = std::vector<TopicMessage>{};
  }
}

}  // namespace troupe::actors
