#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/clock.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// What operators have ordered for the jobs of a pool. It wins over the program's options.
struct PoolRule {
  std::optional<base::WallTime> paused_since{};
  /// See JobLimits::Values.
  std::optional<std::uint32_t> running_max{};
  std::optional<double> per_second{};
  bool operator==(const PoolRule&) const = default;
};

/// A node's copy of the rules of all pools. Thread-safe. Without rules it takes no lock.
class PoolRules {
 public:
  /// By the name of a pool, or by a pattern such as "render/*".
  using All = std::map<std::string, PoolRule, std::less<>>;

  /// Replaces the rules of these names, all at once. An empty rule removes one.
  void set(const All& rules);

  /// The rule of just this name or pattern.
  [[nodiscard]] PoolRule own(std::string_view pool) const;
  /// The pool's own rule. What that leaves open comes from the patterns, the longest first.
  [[nodiscard]] PoolRule of(std::string_view pool) const;
  [[nodiscard]] bool is_paused(std::string_view pool) const {
    return of(pool).paused_since.has_value();
  }
  [[nodiscard]] All all() const;
  /// Changes with each set().
  [[nodiscard]] std::uint64_t version() const { return version_.load(); }

 private:
  mutable base::Mutex mutex_;
  All rules_ TROUPE_GUARDED_BY(mutex_);
  std::atomic<bool> has_rules_{false};
  std::atomic<std::uint64_t> version_{1};
};

}  // namespace troupe::actors
