#pragma once

#include <cstddef>
#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include "cli/payload/column_sums.hpp"
#include "cli/payload/input_form.hpp"
#include "cli/payload/json_splitter.hpp"
#include "cli/payload/payload_lines.hpp"

namespace troupe::cli {

/// The payloads in an input of --each-line: JSON lines, a JSON array, a table with a header, or
/// plain lines for a message of one field.
///
/// Not thread-safe. Holds the first lines, which show the form, and one payload. It goes on after a
/// problem, unless that leaves open where the next payload begins or what it means.
///
/// The pace of a pipe never changes the payloads of an input that is read without a problem. If
/// payloads have left before a line shows another form, the reader stops with a problem.
class PayloadReader {
 public:
  using Wait = LineReader::Wait;

  PayloadReader(std::istream& input, InputTerms terms);

  /// Empty at the end of the input, and with Wait::no if no whole payload has arrived yet.
  [[nodiscard]] std::optional<Checked<Value>> next(Wait wait) {
    Next payload = read(wait);
    count_ += payload ? 1 : 0;
    return payload;
  }
  /// Where the last payload or problem began, such as "a.csv, line 7".
  [[nodiscard]] std::string place() const;
  [[nodiscard]] std::size_t lines_read() const { return lines_.number(); }
  /// What tells the last payload or problem from the others: its line, or else its count from 1.
  [[nodiscard]] std::size_t number() const { return is_by_line() ? number_ : count_; }
  /// How many lines the last row of a table has behind its first, because a cell has line ends.
  [[nodiscard]] std::size_t more_lines() const { return has_stopped_ ? 0 : more_lines_; }
  /// False if a line may hold several payloads.
  [[nodiscard]] bool is_by_line() const { return form_.kind != Kind::json_values; }
  /// Whether a problem has kept it from reading the rest.
  [[nodiscard]] bool has_stopped() const { return has_stopped_ || lines_.has_stopped(); }
  /// Whether next() has given nothing so far.
  [[nodiscard]] bool is_empty() const { return count_ == 0; }

 private:
  using Next = std::optional<Checked<Value>>;
  using Kind = InputForm::Kind;

  Next read(Wait wait);
  Checked<void> find_form();
  Next take(PayloadLines::Line line);
  Next take_row(const std::string& line);
  Checked<void> bind_columns(const Cells& row);
  Checked<Value> payload_of_row(const Cells& row);
  Checked<Value> payload_of_element(const std::string& text) const;
  Next end();
  Problem stop(Problem problem);
  void tell(const InputTerms::Listener& listener, const std::string& text) const;

  InputTerms terms_;
  const bool is_file_;  ///< so reading ahead makes nobody wait
  PayloadLines lines_;
  std::vector<PayloadLines::Line> head_;  ///< the lines that have shown the form
  std::size_t taken_ = 0;                 ///< of `head_`
  InputForm form_;
  JsonSplitter values_;
  RowSplitter rows_{RowSplitter::no_separator};
  CellParser cells_{RowSplitter::no_separator};
  std::optional<TableColumns> columns_;
  ColumnSums sums_;
  std::size_t header_number_ = 0;
  std::size_t number_ = 0;
  std::size_t more_lines_ = 0;
  std::size_t count_ = 0;  ///< of the payloads and problems so far
  bool has_noted_index_ = false;
  bool is_over_ = false;
  bool has_stopped_ = false;
};

}  // namespace troupe::cli
