#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "actors/message/peer_types.hpp"
#include "actors/observe/event_ring.hpp"
#include "base/clock.hpp"

namespace troupe::node {

/// Finds lasting faults in the events of this node. Owned by the cluster thread.
///
/// It moves nothing, because one node cannot tell a fault of its own from bad requests.
class EventWatch {
 public:
  /// A series of crashes ends with a pause of this length.
  static constexpr base::Duration pause_max = std::chrono::minutes{1};
  /// A shorter series may be one burst of bad requests.
  static constexpr base::Duration reported_after = std::chrono::seconds{10};
  static constexpr std::uint64_t crashes_min = 3;
  /// Unreadable work is tried again well within this time, so it is done or gone by then.
  static constexpr base::Duration unreadable_kept = std::chrono::seconds{30};

  /// Reads the events that are new since the last call.
  void poll(const actors::EventRing& events, const actors::PeerTypes& peers, base::TimePoint now);
  /// The kind with most crashes, and the cure. Empty if no kind keeps crashing. Failed jobs do not
  /// count: their pool compares the nodes, and has the quarantine for that.
  [[nodiscard]] std::string crashing(const std::string& node) const;
  /// The last stored work that no node's program can read, and the cure. Empty if there is none.
  [[nodiscard]] const std::string& unreadable() const { return unreadable_; }

 private:
  struct Series {
    base::TimePoint first{};
    base::TimePoint last{};
    std::uint64_t crashes = 0;
  };

  std::uint64_t last_change_ = 0;
  std::map<std::string_view, Series> by_kind_;
  base::TimePoint unreadable_until_{};
  std::string unreadable_;
};

}  // namespace troupe::node
