#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "actors/observe/event_ring.hpp"
#include "base/clock.hpp"

namespace troupe::node {

/// Tells whether the actors of some kind keep crashing on this node.
///
/// It moves nothing, because one node cannot tell a fault of its own from bad requests. Failed jobs
/// do not count: their pool compares the nodes, and has the quarantine for that.
///
/// Owned by the cluster thread.
class CrashWatch {
 public:
  /// A series of crashes ends with a pause of this length.
  static constexpr base::Duration pause_max = std::chrono::minutes{1};
  /// A shorter series may be one burst of bad requests.
  static constexpr base::Duration reported_after = std::chrono::seconds{10};
  static constexpr std::uint64_t crashes_min = 3;

  /// Reads the events that are new since the last call.
  void poll(const actors::EventRing& events, base::TimePoint now);
  /// The kind with most crashes, and the cure. Empty if no kind keeps crashing.
  [[nodiscard]] std::string text(const std::string& node) const;

 private:
  struct Series {
    base::TimePoint first{};
    base::TimePoint last{};
    std::uint64_t crashes = 0;
  };

  std::uint64_t last_change_ = 0;
  std::map<std::string_view, Series> by_kind_;
};

}  // namespace troupe::node
