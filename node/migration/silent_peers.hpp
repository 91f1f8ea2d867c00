#pragma once

#include <chrono>
#include <cstdint>
#include <map>

#include "base/clock.hpp"
#include "base/ids.hpp"

namespace troupe::node {

/// Tells a peer that is dead, frozen or cut off from one that is only slow. A suspicion alone
/// cannot, because a full link also delays pings.
///
/// Not thread-safe. Remembers only the peers that are in doubt.
class SilentPeers {
 public:
  /// A suspect gets a ping twice a second, so one that lives has something to answer.
  static constexpr base::Duration silence_max = std::chrono::milliseconds{1500};

  struct Signs {
    bool is_in_doubt = false;  ///< it is a suspect, or has no connection
    std::uint64_t heard_frames = 0;
  };

  /// Whether the peer has been in doubt for `silence_max`, and no frame has come meanwhile.
  [[nodiscard]] bool is_silent(const base::NodeId& peer, Signs signs, base::TimePoint now) {
    if (!signs.is_in_doubt) {
      forget(peer);
      return false;
    }
    const auto [doubt, is_new] = doubts_.try_emplace(peer);
    if (is_new || doubt->second.heard_frames != signs.heard_frames) {
      doubt->second = {now, signs.heard_frames};
    }
    return now - doubt->second.since >= silence_max;
  }
  void forget(const base::NodeId& peer) { doubts_.erase(peer); }

 private:
  struct Doubt {
    base::TimePoint since{};
    std::uint64_t heard_frames = 0;
  };

  std::map<base::NodeId, Doubt> doubts_;
};

}  // namespace troupe::node
