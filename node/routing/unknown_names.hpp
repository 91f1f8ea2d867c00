#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// Bounds the warnings about names that no actor has and no node hosts. Thread-safe.
class UnknownNames {
 public:
  /// Names may come from a program's input, so the warnings of a period are bounded.
  static constexpr std::size_t warnings_max = 8;
  static constexpr base::Duration period = std::chrono::hours{1};

  /// True once a period for all names that are equal up to their first slash.
  [[nodiscard]] bool should_warn(std::string_view name, base::TimePoint now);

 private:
  base::Mutex mutex_;
  std::set<std::string, std::less<>> warned_ TROUPE_GUARDED_BY(mutex_);
  base::TimePoint period_ends_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
