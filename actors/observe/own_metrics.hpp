#pragma once

#include <cstddef>
#include <map>
#include <string>

#include "base/mutex.hpp"

namespace troupe::actors {

/// The counters that a program adds to the metrics; see count_metric(). Thread-safe.
class OwnMetrics {
 public:
  static constexpr std::size_t names_max = 256;
  static constexpr std::size_t series_max = 256;  ///< of each name

  using Labels = std::map<std::string, std::string>;
  using All = std::map<std::string, std::map<Labels, double>>;

  /// Beyond series_max, new labels count as overflow="true". Throws std::invalid_argument for what
  /// Prometheus would not take as a counter, and for a name beyond names_max.
  void add(const std::string& name, double amount, Labels labels);
  [[nodiscard]] All all() const;

 private:
  mutable base::Mutex mutex_;
  All all_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors
