#pragma once

#include <cstddef>
#include <istream>
#include <optional>
#include <string>

#include "cli/payload/input_options.hpp"
#include "cli/payload/line_reader.hpp"
#include "cli/payload/text_decoder.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

/// The lines of an input in UTF-8, each of at most payload_bytes_max. Not thread-safe.
class PayloadLines {
 public:
  using Wait = LineReader::Wait;

  struct Line {
    std::size_t number = 0;
    Checked<std::string> text;  ///< a problem if it is too long, or no text
    bool is_blank = false;
  };

  /// Entries that end in a zero byte are not decoded.
  PayloadLines(std::istream& input, const InputOptions& options);

  /// Empty at the end of the input, and with Wait::no if no whole line has arrived yet.
  [[nodiscard]] std::optional<Line> next(Wait wait);
  /// Of the last line, from 1.
  [[nodiscard]] std::size_t number() const { return number_; }
  /// Whether a line without an end, or one that is no text, has kept it from reading the rest.
  [[nodiscard]] bool has_stopped() const { return has_stopped_; }

 private:
  Checked<std::string> text_of(LineReader::Line line);

  std::istream& input_;
  const std::size_t skipped_lines_;
  const bool is_text_;
  TextDecoder decoder_;
  std::istream decoded_{&decoder_};
  std::istream& source_;  ///< one of the two streams above
  LineReader lines_;
  std::size_t number_ = 0;
  bool has_stopped_ = false;
};

}  // namespace troupe::cli
