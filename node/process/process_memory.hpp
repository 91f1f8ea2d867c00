#pragma once

#include <cstdint>
#include <memory>
#include <string>

#include "base/clock.hpp"
#include "node/sleep/memory_meter.hpp"

namespace troupe::node {

/// What the system allows this process, in bytes. 0: no limit.
struct MemoryLimits {
  std::uint64_t resident = 0;   ///< of its cgroup
  std::uint64_t data = 0;       ///< ulimit -d
  std::uint64_t addresses = 0;  ///< ulimit -v

  [[nodiscard]] static MemoryLimits of_this_process();
};

/// The lowest limit of this process's cgroup and of those above it, in version 1 or 2, also
/// `memory.high`. 0: none. `root` has the folders proc and sys.
[[nodiscard]] std::uint64_t cgroup_memory_limit(const std::string& root);

/// A meter for this process. `bound` is Config::memory: with 0, each limit counts with 80 %. Null
/// if there is no bound.
[[nodiscard]] std::unique_ptr<MemoryMeter> make_memory_meter(std::uint64_t bound,
                                                             MemoryLimits limits,
                                                             const base::Clock& clock);

}  // namespace troupe::node
