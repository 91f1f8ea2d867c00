#pragma once

#include <cstddef>
#include <iosfwd>
#include <optional>
#include <string>

#include "cli/payload/line_reader.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

/// The lines of an input, each of at most payload_bytes_max. Not thread-safe.
class PayloadLines {
 public:
  using Wait = LineReader::Wait;

  explicit PayloadLines(std::istream& input);

  /// The next line that is not blank, or the problem that it is too long. Empty at the end of the
  /// input, and with Wait::no if no whole line has arrived yet.
  [[nodiscard]] std::optional<Checked<std::string>> next(Wait wait);
  /// Of the last line, from 1.
  [[nodiscard]] std::size_t number() const { return number_; }

 private:
  LineReader lines_;
  std::size_t number_ = 0;
  bool is_unreadable_ = false;  ///< the input has another encoding
};

}  // namespace troupe::cli
