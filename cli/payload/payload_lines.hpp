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

  explicit PayloadLines(std::istream& input);

  /// The next line, or the problem that it is too long. Empty at the end of the input, and with
  /// Wait::no if no whole line has arrived yet.
  [[nodiscard]] std::optional<Checked<std::string>> next(Wait wait);
  /// Of the last line, from 1.
  [[nodiscard]] std::size_t number() const { return number_; }

 private:
  std::istream& input_;
  Utf8Buffer buffer_;
  std::istream decoded_{&buffer_};
  LineReader lines_;
  std::size_t number_ = 0;
};

}  // namespace troupe::cli
