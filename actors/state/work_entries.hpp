#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "actors/state/delivery.hpp"
#include "base/backoff.hpp"

// The entries of a state that say what its actor still has to do; see docs/store-format.md.

namespace troupe::actors {

/// A message of Actor::deliver() that has not ended.
template <class Ref>
struct BasicOutboxEntry {
  static constexpr std::string_view prefix = "to/";

  Ref to;
  StoredDelivery content;
  std::uint64_t place = 0;  ///< in the entry's key
  /// Whether a receiver may have handled it, or may still get it.
  bool may_have_arrived = false;
  std::string type{};
  std::int64_t added_ms = 0;  ///< since 1970
  base::Duration backoff = DeliveryOptions{}.backoff;
  // Only for a receiver without state.
  bool is_job = false;
  std::uint32_t runs = 0;  ///< that have begun
  Ref runner{};            ///< knows how the run ends
  std::uint64_t run = 0;   ///< 0 unless it runs
  base::WallTime not_before{};
  std::string failure{};
  TROUPE_MESSAGE(OutboxEntry, to, content, place, may_have_arrived, type, added_ms, backoff, is_job,
                 runs, runner, run, not_before, failure)

  [[nodiscard]] std::string key() const { return std::string{prefix} + std::to_string(place); }
  [[nodiscard]] base::Backoff backoff_after_failure() const {
    return {.min = backoff, .max = 10 * backoff};
  }
};

using OutboxEntry = BasicOutboxEntry<AnyRef>;

/// A stored reference. Reading it as an AnyRef would make this node remember the name.
struct StoredAddress {
  std::string node;
  std::uint64_t incarnation = 0;
  std::uint64_t actor = 0;
  std::string name;
  TROUPE_MESSAGE(StoredAddress, node, incarnation, actor, name)
};
/// For looking into the outbox of another actor.
using ForeignOutboxEntry = BasicOutboxEntry<std::optional<StoredAddress>>;

/// The messages of Actor::deliver() to one receiver, for people.
struct OutboxStatus {
  std::string to;
  std::size_t count = 0;
  std::string message;  ///< the type of the first one; empty if it is not known
  base::Duration age{};
  std::uint32_t failures = 0;
  std::string failure;
  bool is_recalled = false;
  std::size_t running = 0;  ///< jobs
};

struct ReminderEntry {
  static constexpr std::string_view prefix = "remind/";
  /// One small reminder lies among the fields, so that renewing it writes no second row.
  static constexpr std::string_view field = "$reminder";

  base::WallTime time{};
  std::string type;
  std::string key;
  base::Bytes body{};
  TROUPE_MESSAGE(ReminderEntry, time, type, key, body)
};

/// The name of an actor, or else its node and number.
[[nodiscard]] inline std::string receiver_key(const AnyRef& to) {
  const ActorAddress address = to.address();
  return address.name.empty() ? address.node.text() + "/" + std::to_string(address.actor.value)
                              : address.name;
}

}  // namespace troupe::actors
