#pragma once

#include <sys/types.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.hpp"

namespace troupe::base {

/// The folders of this process's memory cgroup and of those above it, in version 1 or 2, the
/// innermost first. Some may not exist. `root` has the folders proc and sys.
[[nodiscard]] std::vector<std::string> memory_cgroups(const std::string& root);

/// Tells whether the kernel has killed a child of this process for lack of memory.
///
/// Not thread-safe. It is made before the child starts. The cgroup counts its kills, but does not
/// name the victims. So another SIGKILL is mistaken for one if it follows a kill before the next
/// poll(). Without such a count, all answers are false.
class OomWatch {
 public:
  /// Follows the words that say how the child has ended.
  static constexpr const char* explanation =
      ", probably for lack of memory (the kernel's OOM killer has just struck in its cgroup)";

  OomWatch();
  explicit OomWatch(const std::string& root);

  /// Sets aside the kills that the child has survived. Does nothing before next_poll().
  void poll(pid_t child, TimePoint now);

  [[nodiscard]] TimePoint next_poll() const { return survived_ ? next_poll_ : time_never; }
  /// Whether a kill explains this status of waitpid(): SIGKILL, or the exit code 137 with which a
  /// shell reports that of its command.
  [[nodiscard]] bool explains(int status, TimePoint now) const;

 private:
  std::string file_;
  std::optional<std::uint64_t> survived_;
  std::optional<TimePoint> survived_at_;
  TimePoint next_poll_{};
};

}  // namespace troupe::base
