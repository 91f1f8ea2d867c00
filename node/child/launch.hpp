#pragma once

#include <sys/types.h>

#include <atomic>
#include <string>
#include <vector>

#include "base/errors.hpp"

namespace troupe::node {

/// What a child writes before its program begins. It lies in memory that the GroupKeeper shares.
struct GroupSlot {
  std::atomic<pid_t> group{0};
  std::atomic<int> start_error{0};  ///< an errno
};

/// A process to be made.
struct Launch {
  std::string program{};  ///< a path
  std::vector<std::string> arguments{};
  std::vector<std::string> environment{};
  std::string folder{};  ///< empty: that of this process
  /// They get the numbers from 0 on, and all others are closed. -1 stands for /dev/null.
  std::vector<int> descriptors{};
  /// Null for the keeper. Any other process also ends with the calling thread, and is the kernel's
  /// first choice when memory runs out.
  GroupSlot* group_slot = nullptr;
  /// Runs in a copy of this process, in place of a program. It must be safe in a signal handler.
  void (*function)() = nullptr;
};

/// Makes a process that leads a new process group, with the default action for each signal. It
/// copies no page tables, so its cost does not grow with this process. Thread-safe.
[[nodiscard]] base::Result<pid_t> launch(Launch what);

/// `unavailable`, with the system's words for errno.
[[nodiscard]] base::Error error_of_system(const std::string& what);

}  // namespace troupe::node
