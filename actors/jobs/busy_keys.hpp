#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "actors/jobs/offer_queue.hpp"

namespace troupe::actors {

/// The offers that wait for an earlier job with their routing key; see Routing::by_key. Each key
/// has a queue, and is either busy or free. The free keys take turns, by the priority of their next
/// job.
///
/// Not thread-safe. Owns the offers as an OfferQueue does, and forgets a key with its last one.
class BusyKeys {
 public:
  using Key = std::uint64_t;

  /// See OfferQueue::set_budget().
  void set_budget(base::TransitBudget* budget) { budget_ = budget; }
  /// See OfferQueue::push(). A new key is free.
  void push(Key key, Envelope offer, base::TimePoint now, bool is_first = false);
  /// Does nothing for a key without offers.
  void set_busy(Key key, bool is_busy);
  /// Requires an offer of this key. Empty if that had expired. The key's turn is over.
  [[nodiscard]] Envelope take_first(Key key, base::TimePoint now);
  void withdraw(const RequestKey& job);
  void refuse_all(const std::string& why);

  /// The free key whose turn it is, among those whose queue suits the caller.
  [[nodiscard]] std::optional<Key> first_free(
      const std::function<bool(const OfferQueue&)>& suits) const;
  /// Requires an offer of this key.
  [[nodiscard]] int first_priority(Key key) const { return keys_.at(key).offers.first_priority(); }
  [[nodiscard]] bool has_free() const { return !free_.empty(); }
  /// Whether so many keys are here that the free ones should go first. Each costs a queue.
  [[nodiscard]] bool is_crowded() const { return free_.size() >= free_keys_max; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t size_of(Key key) const;

 private:
  /// Also bounds the search of first_free().
  static constexpr std::size_t free_keys_max = 256;
  /// The negated priority, and a number that grows.
  using Turn = std::pair<std::int64_t, std::uint64_t>;
  struct Entry {
    OfferQueue offers;
    std::size_t counted = 0;  ///< in size_
    bool is_busy = false;
    Turn turn{};
  };
  using Entries = std::map<Key, Entry>;

  /// Follows each change of an entry. Returns the next one.
  Entries::iterator update(Entries::iterator at);

  base::TransitBudget* budget_ = nullptr;
  Entries keys_;
  std::map<Turn, Key> free_;
  std::uint64_t last_turn_ = 0;
  std::size_t size_ = 0;
};

}  // namespace troupe::actors
