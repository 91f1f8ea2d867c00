#include "base/log_journal.hpp"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>

namespace troupe::base {

namespace {

/// The variable alone proves nothing: a process inherits it even if its output is redirected.
bool is_standard_error_the_journal() {
  // Never destroyed, because threads may log until the program ends.
  static const std::string* const stream = [] {
    const char* const value = ::secure_getenv("JOURNAL_STREAM");
    return value != nullptr ? new std::string{value} : nullptr;
  }();
  struct stat file{};
  return stream != nullptr && ::fstat(STDERR_FILENO, &file) == 0 &&
         *stream == fmt::format("{}:{}", file.st_dev, file.st_ino);
}

}  // namespace

std::string_view journal_prefix(LogLevel level) {
  if (level == LogLevel::info || !is_standard_error_the_journal()) {
    return {};
  }
  if (level == LogLevel::debug) {
    return "<7>";
  }
  return level == LogLevel::warn ? "<4>" : "<3>";
}

std::string with_journal_prefix(LogLevel level, std::string_view text) {
  const std::string_view prefix = journal_prefix(level);
  std::string lines;
  while (!text.empty()) {
    const std::size_t size = std::min(text.find('\n'), text.size() - 1) + 1;
    lines.append(prefix).append(text.substr(0, size));
    text.remove_prefix(size);
  }
  return lines;
}

LogLevel level_of_log_line(std::string_view line) {
  // Each 0 stands for a digit.
  const std::string_view start = line.starts_with('{')
                                     ? R"({"time":"0000-00-00T00:00:00.000Z","level":")"
                                     : "0000-00-00 00:00:00.000 ";
  const auto fits = [](char form, char c) {
    return form == '0' ? c >= '0' && c <= '9' : c == form;
  };
  if (!std::ranges::equal(start, line.substr(0, start.size()), fits)) {
    return LogLevel::info;
  }
  line.remove_prefix(start.size());
  if (line.starts_with("warning")) {
    return LogLevel::warn;
  }
  if (line.starts_with("error")) {
    return LogLevel::error;
  }
  return line.starts_with("debug") ? LogLevel::debug : LogLevel::info;
}

}  // namespace troupe::base
