#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/clock.hpp"

namespace troupe::registry {

/// The nodes of releases before 0.6.0 that this one has met in the last seconds. None of them
/// becomes a member. Such a node is met again and again while it runs, so it is forgotten soon
/// after its end.
///
/// Not thread-safe. A part of Membership. Beyond `nodes_max`, it forgets the one that was met
/// first.
class OldNodes {
 public:
  enum class Met : std::uint8_t {
    in_passing,  ///< it has called here, or a member has told of it
    on_the_way,  ///< this node was led to it, or to its cluster, in order to join
  };
  /// Longer than the pause between two attempts of the transport to connect.
  static constexpr base::Duration kept = std::chrono::seconds{5};
  static constexpr std::size_t nodes_max = 64;

  void note(const std::string& name, Met met, base::TimePoint now);

  [[nodiscard]] std::set<std::string> names(base::TimePoint now) const;
  /// Whether a cluster that this node formed now would be a second one. A node that merely calls
  /// here keeps nobody out.
  [[nodiscard]] bool is_one_in_the_way(base::TimePoint now) const {
    return now < in_the_way_until_;
  }

 private:
  std::map<std::string, base::TimePoint> met_at_;
  base::TimePoint in_the_way_until_{};
};

}  // namespace troupe::registry
