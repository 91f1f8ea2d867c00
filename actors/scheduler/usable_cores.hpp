#pragma once

#include <cstdint>
#include <string>

namespace troupe::actors {

/// The cores on which this process may run, but no more than its CPU quota. At least 1.
[[nodiscard]] std::uint32_t usable_cores();

/// The lowest quota of this process's control groups and of those above them, in cores and rounded
/// up; or `cores`, if that is less. `root` is the folder with `proc` and `sys`.
[[nodiscard]] std::uint32_t within_cpu_quota(std::uint32_t cores, const std::string& root);

/// Whether a waiting thread may spin. It must not on one core, where it keeps the awaited thread
/// from running, nor under any CPU quota, which it would use up.
[[nodiscard]] bool has_cores_to_spin(std::uint32_t cores, const std::string& root = "");

}  // namespace troupe::actors
