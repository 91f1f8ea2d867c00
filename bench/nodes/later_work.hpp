#pragma once

#include "bench/nodes/works.hpp"

namespace troupe::bench {

/// Counts what stored work leaves for later, such as forgetting, expiry and tidying the store. It
/// adds up the processor time of this process, of its children, and of this machine's PostgreSQL if
/// that is the store.
class LaterWork {
 public:
  /// The work begins.
  explicit LaterWork(const Arguments& arguments);

  /// The work has ended, and the nodes still run. Takes about six minutes, and prints the figure.
  void count() const;

 private:
  [[nodiscard]] double processor_seconds() const;

  const bool is_skipped_;
  const bool has_database_;
  const double before_;
};

}  // namespace troupe::bench
