#pragma once

#include <cstddef>
#include <istream>
#include <optional>
#include <string>

#include "cli/payload/line_reader.hpp"
#include "cli/payload/utf8_buffer.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

/// The lines of an input, each of at most payload_bytes_max. UTF-16 becomes UTF-8. Not thread-safe.
class PayloadLines {
 public:
  using Wait = LineReader::Wait;

  /// Entries that end in a zero byte are not decoded.
  explicit PayloadLines(std::istream& input, LineReader::End end = LineReader::End::line);

  /// The next line, or the problem that it is too long. Empty at the end of the input, and with
  /// Wait::no if no whole line has arrived yet.
  [[nodiscard]] std::optional<Checked<std::string>> next(Wait wait);
  /// Of the last line, from 1.
  [[nodiscard]] std::size_t number() const { return number_; }
  /// Whether the end of the input has ended the last line.
  [[nodiscard]] bool is_at_end() const { return source_.eof(); }
  /// Whether a line without an end has kept it from reading the rest.
  [[nodiscard]] bool has_stopped() const { return has_stopped_; }
  [[nodiscard]] bool has_guessed_utf16() const { return buffer_.has_guessed_utf16(); }

 private:
  std::istream& input_;
  Utf8Buffer buffer_;
  std::istream decoded_{&buffer_};
  std::istream& source_;  ///< one of the two streams above
  LineReader lines_;
  std::size_t number_ = 0;
  bool has_stopped_ = false;
};

}  // namespace troupe::cli
