#pragma once

#include <atomic>
#include <cstdint>

#include "base/check.hpp"

namespace troupe::node {

/// The phases of a node's drain, in the order in which NodeDrain::drain() takes them.
enum class DrainPhase : std::uint8_t {
  none,
  announced,  ///< the node is not ready, and sends its clients on
  turn,       ///< it waits for the news of nodes that stop with it
  // Only a node that alone hosts some kind has the next three. It is still a full member.
  handlers,   ///< its open handlers end
  jobs,       ///< the last node's jobs end
  crews,      ///< the workers of its pools end
  handover,   ///< the cluster knows that it leaves. Each slot goes when its actors have ended
  answers,    ///< it holds no slot. It passes on messages, and waits for their answers
  clients,    ///< it answers the requests that it has accepted
  departure,  ///< it counts its losses, and says goodbye
  left,
};

/// Whether a drain may go from the one phase straight to the other.
[[nodiscard]] constexpr bool may_follow(DrainPhase present, DrainPhase next) {
  if (next == DrainPhase::departure) {  // the time may run out in each phase
    return present != DrainPhase::none && present < next;
  }
  // No slot goes while a handler or a worker may need a kind that only this node hosts (G12).
  return static_cast<int>(next) == static_cast<int>(present) + 1 ||
         (present == DrainPhase::turn && next == DrainPhase::handover);
}

/// The phase in which a drain is.
///
/// The cluster thread changes it, and each thread may read it. A step that may_follow() forbids
/// ends the program.
class DrainCourse {
 public:
  void enter(DrainPhase next) {
    TROUPE_CHECK(may_follow(phase_, next), "a drain takes its phases in their order");
    phase_ = next;
  }

  [[nodiscard]] DrainPhase phase() const { return phase_; }
  [[nodiscard]] bool has_reached(DrainPhase some) const { return phase_ >= some; }
  /// Whether the drain has begun, and the node has not left yet.
  [[nodiscard]] bool is_running() const {
    return has_reached(DrainPhase::announced) && !has_reached(DrainPhase::left);
  }
  /// Whether the drain has begun, but the other nodes still take this one for a node that stays.
  [[nodiscard]] bool is_before_handover() const {
    return has_reached(DrainPhase::announced) && !has_reached(DrainPhase::handover);
  }

 private:
  std::atomic<DrainPhase> phase_{DrainPhase::none};
};

}  // namespace troupe::node
