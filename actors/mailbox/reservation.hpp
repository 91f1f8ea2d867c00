#pragma once

#include <algorithm>
#include <atomic>
#include <cstdint>

#include "base/ids.hpp"

namespace troupe::actors {

/// The places that a sender on another node has in the mailbox of an actor. See Inbox::reserve().
///
/// Thread-safe. The mailbox and the part that speaks with the other node share it.
class Reservation {
 public:
  explicit Reservation(base::ActorId actor) : actor_(actor) {}
  virtual ~Reservation() = default;
  Reservation(const Reservation&) = delete;
  Reservation& operator=(const Reservation&) = delete;

  [[nodiscard]] base::ActorId actor() const { return actor_; }
  /// The places that no message has filled yet.
  [[nodiscard]] std::uint32_t places() const { return places_.load(std::memory_order_relaxed); }

 private:
  friend class Inbox;
  friend class Intake;
  /// Ends a call of Inbox::reserve(): there are `places` more. Called from any thread, without a
  /// lock.
  virtual void on_places(std::uint32_t places) = 0;
  /// The actor has ended, and its places are gone. Called at most once, from any thread, without a
  /// lock.
  virtual void on_end() = 0;

  void add(std::uint32_t places) { places_.fetch_add(places, std::memory_order_relaxed); }
  /// Removes up to `wanted` places, and returns their number.
  [[nodiscard]] std::uint32_t take(std::uint32_t wanted) {
    std::uint32_t places = places_.load(std::memory_order_relaxed);
    while (!places_.compare_exchange_weak(places, places - std::min(places, wanted),
                                          std::memory_order_relaxed, std::memory_order_relaxed)) {
    }
    return std::min(places, wanted);
  }
  [[nodiscard]] std::uint32_t take_all() { return places_.exchange(0, std::memory_order_relaxed); }
  /// Only the thread that delivers makes the number smaller.
  [[nodiscard]] bool take_lent() {
    return lent_.load(std::memory_order_relaxed) != 0 &&
           lent_.fetch_sub(1, std::memory_order_relaxed) != 0;
  }

  const base::ActorId actor_;
  /// The last loan of an Overdraft. These messages may come without places.
  std::atomic<std::uint32_t> lent_{0};
  std::atomic<std::uint32_t> places_{0};
};

}  // namespace troupe::actors
