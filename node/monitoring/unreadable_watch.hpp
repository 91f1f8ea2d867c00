#pragma once

#include <chrono>
#include <cstdint>
#include <string>

#include "actors/message/peer_types.hpp"
#include "actors/observe/event_ring.hpp"
#include "base/clock.hpp"

namespace troupe::node {

/// Tells whether stored work waits for a program that can read it, and no node has such a program.
///
/// Owned by the cluster thread.
class UnreadableWatch {
 public:
  /// Such work is tried again well within this time, so it is done or gone by then.
  static constexpr base::Duration pause_max = std::chrono::seconds{30};

  /// Reads the events that are new since the last call.
  void poll(const actors::EventRing& events, const actors::PeerTypes& peers, base::TimePoint now);
  /// The last such work, and the cure. Empty if there is none.
  [[nodiscard]] const std::string& text() const { return text_; }

 private:
  std::uint64_t last_change_ = 0;
  base::TimePoint ends_at_{};
  std::string text_;
};

}  // namespace troupe::node
