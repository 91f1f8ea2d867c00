#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// Tells whether the connection to another node breaks again and again. The failure detector misses
/// that, because heartbeats pass between the breaks, or on the other lane.
///
/// Thread-safe. Keeps one entry for each peer.
class LinkBreaks {
 public:
  /// A series of breaks ends with a pause of this length. That is longer than a sender waits for an
  /// acknowledgement, so a path that only drops large packets makes one series.
  static constexpr base::Duration pause_max = std::chrono::minutes{1};
  /// Fewer may come from one restart of a proxy or a firewall.
  static constexpr std::uint64_t breaks_min = 5;

  /// A working connection has broken.
  void note(const base::NodeId& peer, std::string reason, base::TimePoint now)
      TROUPE_EXCLUDES(mutex_);
  /// That incarnation is gone.
  void forget(const base::NodeId& peer) TROUPE_EXCLUDES(mutex_);
  /// The peers, the last reason, and the cure. Empty if no link keeps breaking.
  [[nodiscard]] std::string text(base::TimePoint now) const TROUPE_EXCLUDES(mutex_);

 private:
  struct Series {
    std::uint64_t breaks = 0;
    base::TimePoint last{};
    std::string reason;
  };

  mutable base::Mutex mutex_;
  std::map<base::NodeId, Series> by_peer_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
