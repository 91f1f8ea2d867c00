#pragma once

#include <sys/types.h>

#include <cstdint>
#include <vector>

namespace troupe::node {

/// The process, and its descendants whose parents live.
[[nodiscard]] std::vector<pid_t> processes_of_tree(pid_t root);

/// The bytes that a process and its descendants have in memory or in swap, without the pages of
/// files. Pages that two of them share count twice. 0 if the process is gone.
[[nodiscard]] std::uint64_t memory_of_tree(pid_t root);

}  // namespace troupe::node
