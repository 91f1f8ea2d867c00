#pragma once

#include <sys/types.h>

#include <chrono>
#include <cstdint>
#include <vector>

// What /proc tells about other processes. Any of them may end while it is read.

namespace troupe::node {

/// The roots, and their descendants whose parents live, each once.
[[nodiscard]] std::vector<pid_t> processes_of_trees(std::vector<pid_t> roots);
/// Zombies too. It looks at all processes of the machine.
[[nodiscard]] std::vector<pid_t> processes_of_groups(const std::vector<pid_t>& groups);
/// The processes whose standard output or error is one of the pipes, which are descriptors of this
/// process. Daemons have a session of their own, and are left out. It looks at all processes too.
[[nodiscard]] std::vector<pid_t> processes_that_print_to(const std::vector<int>& pipes);
/// Whether the process has ended, and only waits for its parent to notice.
[[nodiscard]] bool is_zombie(pid_t process);

/// With that of the children for which they have waited.
[[nodiscard]] std::chrono::milliseconds processor_time_of(const std::vector<pid_t>& processes);

/// The bytes that the processes have in memory or in swap, without the pages of files. A result
/// above `bound_bytes` counts each shared page once. A lower one may count it for each process,
/// which is far cheaper.
[[nodiscard]] std::uint64_t memory_of_processes(std::vector<pid_t> processes,
                                                std::uint64_t bound_bytes);

}  // namespace troupe::node
