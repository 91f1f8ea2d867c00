#pragma once

#include <chrono>
#include <cstddef>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// Explains messages to names that no actor has and no node hosts. Thread-safe.
class UnknownNames {
 public:
  /// Names may come from a program's input, so the warnings of a period are bounded.
  static constexpr std::size_t warnings_max = 8;
  static constexpr base::Duration period = std::chrono::hours{1};

  /// The likely cause, with its cure. `hosted` has the cluster's names and patterns.
  [[nodiscard]] static std::string explain(const std::string& name,
                                           const std::vector<std::string>& hosted);
  /// True once a period for all names that are equal up to their first slash.
  [[nodiscard]] bool should_warn(std::string_view name, base::TimePoint now);

 private:
  base::Mutex mutex_;
  std::set<std::string, std::less<>> warned_ TROUPE_GUARDED_BY(mutex_);
  base::TimePoint period_ends_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
