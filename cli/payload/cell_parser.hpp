#pragma once

#include <string>
#include <string_view>

#include "cli/payload/json.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

/// With ASCII letters in lower case, and without blanks, '_' and '-'. Names are compared like this.
[[nodiscard]] std::string folded_name(std::string_view name);

/// Turns the cells of one input into values of their fields' types. It remembers whether the
/// input's numbers have a decimal point or a decimal comma. Not thread-safe.
class CellParser {
 public:
  /// With ';' between the cells, "1,234" is taken for a fraction.
  explicit CellParser(char separator) : expects_comma_(separator == ';') {}

  /// Checks only the spelling. encode_payload() checks ranges, times and inner fields.
  [[nodiscard]] Checked<Value> parse(const std::string& cell, const TypeText& type);
  /// The first number that might also have meant thousands. Empty if there is none.
  [[nodiscard]] const std::string& doubtful_number() const { return doubtful_number_; }

 private:
  Checked<Value> parse_float(std::string_view text);

  bool expects_comma_;
  char decimal_mark_ = 0;      ///< of the numbers so far
  bool is_mark_sure_ = false;  ///< one of them could not mean thousands
  std::string doubtful_number_;
};

}  // namespace troupe::cli
