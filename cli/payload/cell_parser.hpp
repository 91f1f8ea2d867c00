#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "cli/payload/json.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

/// With ASCII letters in lower case, and without blanks, '_' and '-'. Names are compared like this.
[[nodiscard]] std::string folded_name(std::string_view name);

/// Turns the cells of one input into values of their fields' types. It holds the input to one
/// decimal mark, and to one order of day and month. Not thread-safe.
class CellParser {
 public:
  /// Spreadsheets put ';' between the cells where the comma is their decimal mark.
  explicit CellParser(char separator) : usual_mark_(separator == ';' ? ',' : '.') {}

  /// Checks only the spelling. encode_compact() checks ranges, times and inner fields.
  [[nodiscard]] Checked<Value> parse(const std::string& cell, const TypeText& type);
  /// Whether a cell was refused because it, or one above it, has two readings.
  [[nodiscard]] bool is_in_doubt() const { return is_in_doubt_; }

 private:
  Checked<Value> parse_float(std::string_view text);
  Checked<Value> parse_date(std::string text);

  char usual_mark_;
  char decimal_mark_ = 0;  ///< of the numbers so far
  std::optional<bool> is_day_first_;
  bool is_in_doubt_ = false;
};

}  // namespace troupe::cli
