#pragma once

#include <atomic>
#include <cstdint>

namespace troupe::node {

/// The phases of a node's drain, in their order. Drainer leads from `turn` to `handover`, and
/// NodeDrain through the others.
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
[[nodiscard]] bool may_follow(DrainPhase present, DrainPhase next);

/// The phase in which a drain is.
///
/// The cluster thread changes it, and each thread may read it. A step that may_follow() forbids
/// ends the program.
class DrainCourse {
 public:
  void enter(DrainPhase next);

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
