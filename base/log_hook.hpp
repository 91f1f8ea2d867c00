#pragma once

// Installed as <troupe/log_hook.hpp>.

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>

#include "base/log_level.hpp"

namespace troupe::base {

/// One event of the log.
struct LogLine {
  std::chrono::system_clock::time_point time;
  LogLevel level = LogLevel::info;
  std::string part;  ///< such as "node" or "events"; "program" for log_info() and the like
  std::string text;  ///< ends with its fields, as in `actor="twin/7"`; has no final line feed
};

/// While it exists, Troupe's log goes to a function of the program instead of standard error. That
/// holds for all nodes and clients of the process. If there are several hooks, each gets all lines.
///
/// The function runs on the hook's own thread, one line at a time, so a slow logger delays no node.
/// Beyond `waiting_bytes_max`, lines are dropped, and a later line counts them. If the function
/// throws, its line goes to standard error. So do the lines of a child that fork() has made.
/// When the program exits, the hook is flushed before the logger's static objects are destroyed.
/// Later lines go to standard error.
class LogHook {
 public:
  using Write = std::function<void(const LogLine&)>;
  static constexpr std::size_t waiting_bytes_max = std::size_t{8} << 20U;

  /// Throws std::invalid_argument for an empty function.
  explicit LogHook(Write write);
  /// Flushes, and waits for the function's last call.
  ~LogHook();
  LogHook(const LogHook&) = delete;
  LogHook& operator=(const LogHook&) = delete;

  /// Waits until the hooks have written the lines that wait now. What is left after `timeout` goes
  /// to standard error. Thread-safe.
  static void flush_all(std::chrono::nanoseconds timeout = flush_timeout);

 private:
  friend struct Log;
  class Queue;
  struct Registry;
  static constexpr std::chrono::seconds flush_timeout{5};

  /// Returns false, and makes no line, if no hook takes it.
  static bool offer(const std::function<LogLine()>& make_line);
  /// Has exit() end all hooks before it destroys any static object that exists now.
  static void end_all_at_exit();

  std::shared_ptr<Queue> queue_;  ///< shared with its thread, and with those who flush it
};

namespace detail {
void log_to_standard_error(const LogLine& line);
}

}  // namespace troupe::base

namespace troupe {

using base::LogHook;
using base::LogLevel;
using base::LogLine;

}  // namespace troupe
