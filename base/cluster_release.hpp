#pragma once

#include <cstdint>
#include <string_view>

namespace troupe::base {

/// The releases that nodes tell apart, the oldest first.
enum class Release : std::uint8_t {
  unknown,
  v0_2,  ///< or an earlier one
  v0_3,  ///< knows waiting lists, the ExpiryList, schedules, and the plans and pauses of batches
  v0_4,
  v0_5,
  v0_6,
};

/// The oldest release among the members of a cluster; see registry::release_of(). It decides
/// whether a node may store or send what earlier releases do not understand.
///
/// A value that fits a lock-free std::atomic.
class ClusterRelease {
 public:
  /// Of a system that is no member of a cluster. Both of its queries return false.
  constexpr ClusterRelease() = default;
  constexpr explicit ClusterRelease(Release oldest) : oldest_(oldest) {}

  [[nodiscard]] constexpr bool is_at_least(Release release) const { return oldest_ >= release; }
  [[nodiscard]] constexpr bool is_before(Release release) const {
    return oldest_ != Release::unknown && oldest_ < release;
  }

 private:
  Release oldest_ = Release::unknown;
};

/// For the version in a node's status, such as "0.2.0". False if the node has told none.
[[nodiscard]] constexpr bool is_version_before_0_3(std::string_view text) {
  return text.starts_with("0.1.") || text.starts_with("0.2.");
}

}  // namespace troupe::base
