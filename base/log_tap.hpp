#pragma once

#include <string_view>

#include "base/log_level.hpp"

namespace troupe::base {

/// Gets the lines that one thread logs, from the level `info` on, whatever the log's own level is.
/// Unlike a LogHook it gets them at once, and takes none away. For the test kit.
class LogTap {
 public:
  /// `text` ends with the line's fields. Must not log.
  virtual void on_log(LogLevel level, std::string_view part, std::string_view text) = 0;

  /// Sets the tap of this thread, or none. Returns the one before.
  static LogTap* set(LogTap* tap);

 protected:
  ~LogTap() = default;
};

}  // namespace troupe::base
