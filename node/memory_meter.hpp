#pragma once

#include <cstdint>

namespace troupe::node {

/// The memory of a node's process, in bytes. Used by the cluster thread.
class MemoryMeter {
 public:
  virtual ~MemoryMeter() = default;
  /// Never changes.
  [[nodiscard]] virtual std::uint64_t bound() const = 0;
  [[nodiscard]] virtual std::uint64_t used() = 0;
  /// Gives freed memory back to the system, so that used() falls. It may take milliseconds.
  virtual void give_back() {}
};

}  // namespace troupe::node
