#pragma once

#include <cstdint>

namespace troupe::node {

/// The memory of a node's process, in bytes. Used by the cluster thread.
class MemoryMeter {
 public:
  virtual ~MemoryMeter() = default;
  /// Never changes.
  [[nodiscard]] virtual std::uint64_t bound() const = 0;
  /// What the system allows, if the bound is a share of that. 0 if the user has set the bound.
  [[nodiscard]] virtual std::uint64_t limit() const { return 0; }
  /// Without the pages of files, which the kernel can drop, and the free heap that is known.
  [[nodiscard]] virtual std::uint64_t used() = 0;
  /// Gives freed memory back to the system, so that used() falls. It may take milliseconds.
  virtual void give_back() {}
};

}  // namespace troupe::node
