#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "base/log_level.hpp"

namespace troupe::base {

/// The log of the process: one event a line on standard error. If the text of an event has several
/// lines, the further ones begin with blanks. Thread-safe. The only singleton.
struct Log {
  /// Sets the level, the format, and the node's name in each line. The default format is text.
  static void configure(LogLevel level, LogFormat format, std::string_view node);
  /// From now on no line is dropped because its reader is slow. For a process whose reader is a node.
  static void wait_for_reader();
  [[nodiscard]] static bool enabled(LogLevel level);
  struct Field {
    std::string_view name;
    std::string_view value;
  };
  /// `part` is the folder that logs, such as "transport". Leaves out empty fields.
  static void write(LogLevel level, std::string_view part, std::string_view message,
                    std::initializer_list<Field> fields = {});
};

template <class... Args>
void log(LogLevel level, std::string_view part, fmt::format_string<Args...> format,
         Args&&... args) {
  if (Log::enabled(level)) {
    Log::write(level, part, fmt::format(format, std::forward<Args>(args)...));
  }
}

}  // namespace troupe::base
