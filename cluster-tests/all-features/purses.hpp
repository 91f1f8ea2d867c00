#pragma once

#include <array>
#include <cstdint>

#include "cluster-tests/all-features/history.hpp"
#include "node/node.hpp"

/// Handlers of each shape, reached in each way. A handler has an early step and a late step, with
/// its waits between them. Each step changes a field and a map, and delivers a receipt.
namespace troupe::all_features {

/// What one message asks of a purse.
struct Deed {
  enum class Shape : std::uint8_t {
    plain,
    coroutine,  ///< reads a field, waits, and writes it
    blocking,   ///< the same, but awaits blocking()
    forward,
    saved,
    reentrant,
    kept,  ///< a later handler answers its ReplyTo
    saga,  ///< the handler of a notice answers its StoredReplyTo
  };
  enum class Way : std::uint8_t { once, delivery, reminder, ask };
  /// Each comes after the late step.
  enum class End : std::uint8_t { replies, refuses, throws_at_times };

  Id id = 0;
  Shape shape = Shape::plain;
  Way way = Way::once;
  End end = End::replies;
  std::uint32_t attempts = 0;  ///< of a delivery
  bool has_once = false;       ///< also a delivery or a reminder may
  bool is_forged = false;      ///< it has the id of another request
  TROUPE_MESSAGE(Deed, id, shape, way, end, attempts, has_once, is_forged)

  /// Whether the runtime stores both steps together, although the handler waits between them.
  [[nodiscard]] bool is_one_transaction() const {
    return shape == Shape::plain || (shape <= Shape::forward && way != Way::ask);
  }
  /// Whether the early step is stored by itself. The runtime fails such a handler of a delivery
  /// or a reminder, except for a saga. So there, the handler leaves that step out.
  [[nodiscard]] bool stores_a_part() const {
    return !is_one_transaction() && (way == Way::once || shape == Shape::saga);
  }

  /// Its line in the history, and the reverse.
  [[nodiscard]] Event event() const;
  [[nodiscard]] static Deed of(const Event& event);
};

/// Has a purse, the registry or the courier write what it has stored into the history.
struct ShowDeeds {
  TROUPE_MESSAGE(ShowDeeds)
};
/// The receivers come before their senders.
inline constexpr std::array keepers_of_deeds{"registry/1", "purse/1",   "purse/2",
                                             "kitty/1",    "courier/1", "courier/2"};

void host_purses(node::Node& node, History& history, const actors::SpawnOptions& options);
void spawn_purser(node::Node& node, History& history, Id process);

}  // namespace troupe::all_features
