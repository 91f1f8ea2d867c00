#include "actors/jobs/busy_keys.hpp"

#include <iterator>

#include "base/check.hpp"

namespace troupe::actors {

void BusyKeys::push(Key key, Envelope offer, base::TimePoint now, bool is_first) {
  const auto [at, is_new] = keys_.try_emplace(key);
  if (is_new) {
    at->second.offers.set_budget(budget_);
    at->second.turn.second = ++last_turn_;
  }
  at->second.offers.push(std::move(offer), now, is_first);
  update(at);
}

void BusyKeys::set_busy(Key key, bool is_busy) {
  if (const auto at = keys_.find(key); at != keys_.end()) {
    at->second.is_busy = is_busy;
    update(at);
  }
}

Envelope BusyKeys::take_first(Key key, base::TimePoint now) {
  const auto at = keys_.find(key);
  TROUPE_CHECK(at != keys_.end() && !at->second.is_busy, "no job of a busy key begins");
  Entry& entry = at->second;
  Envelope offer = entry.offers.drop_first_if_expired(now) ? Envelope{} : entry.offers.take_first();
  free_.erase(entry.turn);
  entry.turn.second = ++last_turn_;
  update(at);
  return offer;
}

void BusyKeys::withdraw(const RequestKey& job) {
  for (auto at = keys_.begin(); at != keys_.end(); at = update(at)) {
    at->second.offers.withdraw(job);
  }
}

void BusyKeys::refuse_all(const std::string& why) {
  for (auto at = keys_.begin(); at != keys_.end(); at = update(at)) {
    at->second.offers.refuse_all(why);
  }
}

BusyKeys::Entries::iterator BusyKeys::update(Entries::iterator at) {
  Entry& entry = at->second;
  size_ -= std::exchange(entry.counted, entry.offers.size());
  size_ += entry.counted;
  free_.erase(entry.turn);
  if (!entry.is_busy && entry.counted > 0) {
    entry.turn.first = -std::int64_t{entry.offers.first_priority()};
    free_.emplace(entry.turn, at->first);
  }
  const auto next = entry.counted == 0 ? keys_.erase(at) : std::next(at);
  TROUPE_CHECK(free_.size() <= keys_.size() && keys_.size() <= size_,
               "each key has an offer, and at most one turn");
  return next;
}

std::optional<BusyKeys::Key> BusyKeys::first_free(
    const std::function<bool(const OfferQueue&)>& suits) const {
  auto at = free_.begin();
  for (std::size_t seen = 0; at != free_.end() && seen < free_keys_max; ++at, ++seen) {
    if (suits(keys_.at(at->second).offers)) {
      return at->second;
    }
  }
  return std::nullopt;
}

std::size_t BusyKeys::size_of(Key key) const {
  const auto at = keys_.find(key);
  return at == keys_.end() ? 0 : at->second.counted;
}

}  // namespace troupe::actors
