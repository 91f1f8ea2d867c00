#include "node/sleep/queued_senders.hpp"

#include <algorithm>

namespace troupe::node {

namespace {

std::size_t pool_number(const std::string& pool) {
  return std::hash<std::string>{}(pool) | 1U;
}

}  // namespace

void QueuedSenders::add_unplaced(base::ActorId actor, base::TimePoint since, base::TimePoint now) {
  actors_[actor] = {.since = since,
                    .ask_at = now + std::clamp((now - since) / 2, pause_min, pause_max)};
}

void QueuedSenders::add(base::ActorId actor, const actors::QueuePosition& position) {
  actors_[actor] = {
      .pool = pool_number(position.pool), .rank = position.rank(), .ask_at = base::time_never};
}

std::vector<QueuedSenders::Unplaced> QueuedSenders::take_unplaced(base::TimePoint now) {
  std::vector<Unplaced> due;
  for (auto& [actor, known] : actors_) {
    if (known.ask_at <= now) {
      known.ask_at = base::time_never;
      due.push_back({actor, known.since});
    }
  }
  return due;
}

std::vector<base::ActorId> QueuedSenders::take_last(const std::string& pool, std::size_t count,
                                                    base::TimePoint now) {
  std::vector<std::pair<actors::QueuePosition::Rank, base::ActorId>> all;
  const std::size_t number = pool_number(pool);
  for (const auto& [actor, known] : actors_) {
    if (known.pool == number) {
      all.emplace_back(known.rank, actor);
    }
  }
  std::vector<base::ActorId> last(std::min(count, all.size()));
  std::ranges::nth_element(all, all.begin() + std::ssize(last), std::greater{});
  for (std::size_t at = 0; at < last.size(); ++at) {
    last[at] = all[at].second;
    add_unplaced(last[at], now, now);
  }
  return last;
}

void QueuedSenders::remove_if(const std::function<bool(base::ActorId)>& has_ended) {
  std::erase_if(actors_, [&](const auto& entry) { return has_ended(entry.first); });
}

}  // namespace troupe::node
