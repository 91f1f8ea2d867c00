#pragma once

#include <cstddef>
#include <iosfwd>
#include <optional>
#include <string>

#include "cli/problem.hpp"

namespace troupe::cli {

/// The lines of an input, each of at most payload_bytes_max. Not thread-safe.
class PayloadLines {
 public:
  enum class Wait : bool { no, yes };

  explicit PayloadLines(std::istream& input) : input_(input) {}

  /// The next line that is not blank, or the problem that it is too long. Empty at the end of the
  /// input, and with Wait::no if no whole line has arrived yet.
  [[nodiscard]] std::optional<Checked<std::string>> next(Wait wait);
  /// Of the last line, from 1.
  [[nodiscard]] std::size_t number() const { return number_; }

 private:
  /// Returns false if the line is not whole.
  bool fill(Wait wait);

  std::istream& input_;
  std::string chunk_;
  std::size_t taken_ = 0;  ///< of `chunk_`
  std::string line_;
  std::size_t number_ = 0;
  bool is_unreadable_ = false;  ///< the input has another encoding
};

}  // namespace troupe::cli
