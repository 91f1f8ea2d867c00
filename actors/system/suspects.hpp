#pragma once

#include <array>
#include <atomic>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/rules/bans.hpp"
#include "actors/system/handler_scope.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// An actor as the next process would know it; see base::ProcessDeath.
struct Lineage {
  static constexpr std::size_t bytes_max = 255;  ///< of each text

  std::string_view actor;
  std::string_view child;
  bool is_named = false;  ///< `actor` is a name, and no class
};
/// Call it in the cell's turn. Safe in a signal handler.
[[nodiscard]] Lineage lineage_of(ActorCell& cell);

/// The workers of a pool on one node have a parent with the pool's name and this ending.
inline constexpr std::string_view crew_suffix = " (workers)";

/// The actors of a system that have ended processes, and what they must not do any more.
///
/// Thread-safe. Functions that take a cell are called in its turn.
class Suspects {
 public:
  /// Replaces all that is known.
  void set(std::span<const base::ProcessDeath> deaths);

  /// Takes no lock. True for each suspect, and for a few other actors.
  [[nodiscard]] bool may_contain(ActorCell& cell) const {
    return has_any_.load(std::memory_order_acquire) && filter_[bucket_of(lineage_of(cell).actor)];
  }
  /// Throws the reason if the actor is given up.
  void check_start(ActorCell& cell) const;
  /// Why the actor must not handle the message, or without one, start. Empty if it may.
  [[nodiscard]] std::string ban_of(ActorCell& cell, const HandledMessage& message) const;
  [[nodiscard]] std::vector<Ban> bans_of(std::string_view actor) const;

 private:
  static constexpr std::size_t buckets = 4096;
  static std::size_t bucket_of(std::string_view actor) { return base::fnv1a(actor) % buckets; }

  std::atomic<bool> has_any_{false};
  std::array<std::atomic<bool>, buckets> filter_{};
  mutable base::Mutex mutex_;
  std::vector<Ban> bans_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
