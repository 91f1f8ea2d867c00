#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/problem.hpp"

namespace troupe::cli {

using Cells = std::vector<std::string>;

[[nodiscard]] std::string_view without_blanks(std::string_view text);
[[nodiscard]] std::size_t count_filled(const Cells& cells);
[[nodiscard]] inline bool has_separator(std::string_view line) {
  return line.find_first_of(",;|\t") != std::string_view::npos;
}

/// Cuts lines into rows of cells, with the quotes of RFC 4180. A quote within a cell that begins
/// without one is text. A line end within quotes becomes LF. Not thread-safe. Holds one row.
class RowSplitter {
 public:
  /// For a table of one column, as no line has this character.
  static constexpr char no_separator = '\n';
  /// As in Excel.
  static constexpr std::size_t cells_max = 16'384;

  /// `is_padded`: blanks around a cell without quotes are not part of it.
  explicit RowSplitter(char separator, bool is_padded = false)
      : separator_(separator), is_padded_(is_padded) {}

  /// The row that this line ends. Empty while a quote is open. After a problem it is not known
  /// where the next row begins.
  [[nodiscard]] std::optional<Checked<Cells>> add(std::string_view line);
  [[nodiscard]] bool is_in_quotes() const { return is_in_quotes_; }

 private:
  /// Takes the text up to and with the closing quote off the line.
  void take_quoted(std::string_view& line);

  char separator_;
  bool is_padded_;
  Cells cells_;
  std::size_t bytes_ = 0;
  bool is_in_quotes_ = false;
};

}  // namespace troupe::cli
