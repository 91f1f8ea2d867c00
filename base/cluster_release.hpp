#pragma once

#include <cstdint>

namespace troupe::base {

/// The releases that can share a cluster, the oldest first.
enum class Release : std::uint8_t { none, v0_6, v0_7 };

/// The oldest release among the members of a cluster; see registry::release_of(). During a roll it
/// decides whether a node may store or send what the last release does not understand.
///
/// A value that fits a lock-free std::atomic.
class ClusterRelease {
 public:
  /// Of a system that is in no cluster. Both of its queries return false.
  constexpr ClusterRelease() = default;
  constexpr explicit ClusterRelease(Release oldest) : oldest_(oldest) {}

  [[nodiscard]] constexpr bool is_in_cluster() const { return oldest_ != Release::none; }
  [[nodiscard]] constexpr bool is_at_least(Release release) const { return oldest_ >= release; }

 private:
  Release oldest_ = Release::none;
};

}  // namespace troupe::base
