#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "cli/problem.hpp"

namespace troupe::cli {

void append_utf8(std::string& text, std::uint32_t code_point);

/// Tells UTF-8 from Windows-1252 by the first line that is not ASCII, and holds the other lines to
/// that. Not thread-safe.
class TextEncoding {
 public:
  /// The line in UTF-8, without a byte order mark. Fails for a zero byte or another encoding.
  [[nodiscard]] Checked<std::string> decode(std::string_view line);
  [[nodiscard]] bool is_windows() const { return is_windows_; }

 private:
  bool is_utf8_ = false;
  bool is_windows_ = false;
};

}  // namespace troupe::cli
