#pragma once

#include <cstddef>
#include <deque>
#include <iosfwd>
#include <optional>
#include <string>
#include <vector>

#include "cli/payload/input_form.hpp"
#include "cli/payload/json_splitter.hpp"
#include "cli/payload/payload_lines.hpp"
#include "cli/payload/text_encoding.hpp"

namespace troupe::cli {

/// The payloads in an input of --each-line: JSON lines, a JSON array, a table with a header, or
/// plain lines for a message of one field.
///
/// Not thread-safe. Holds the first lines until they show the form, and then one payload. It goes
/// on after a problem, unless that leaves open where the next payload begins or what it means.
///
/// The pace of a pipe never changes the payloads of an input that is read without a problem. If
/// payloads have left before a line shows another form, the reader stops with a problem.
class PayloadReader {
 public:
  using Wait = LineReader::Wait;

  PayloadReader(std::istream& input, InputTerms terms);

  /// Empty at the end of the input, and with Wait::no if no whole payload has arrived yet.
  [[nodiscard]] std::optional<Checked<Value>> next(Wait wait);
  /// Where the last payload or problem began, such as "a.csv, line 7".
  [[nodiscard]] std::string place() const;
  [[nodiscard]] std::size_t lines_read() const { return lines_.number(); }
  /// What tells the last payload or problem from the others: its line, or else its count from 1.
  [[nodiscard]] std::size_t number() const { return is_by_line() ? number_ : count_; }
  /// How many lines the last row of a table has behind its first, because a cell has line ends.
  [[nodiscard]] std::size_t more_lines() const { return has_stopped_ ? 0 : more_lines_; }
  /// False if a line may hold several payloads.
  [[nodiscard]] bool is_by_line() const { return kind_ != InputForm::Kind::json_values; }
  /// Whether a problem has kept it from reading the rest.
  [[nodiscard]] bool has_stopped() const { return has_stopped_ || lines_.has_stopped(); }
  /// Whether next() has given nothing so far.
  [[nodiscard]] bool is_empty() const { return count_ == 0; }

 private:
  using Next = std::optional<Checked<Value>>;
  struct Line {
    std::size_t number = 0;
    Checked<std::string> text;
  };

  Next read(Wait wait);
  std::optional<Line> read_line(Wait wait);
  void find_form();
  std::optional<InputForm> form_with(const std::optional<Line>& line);
  std::optional<Problem> check_form(const Line& line);
  void begin_form();
  Next take(Line line);
  Checked<Value> take_first_json(const std::string& line) const;
  Next take_name(const std::string& name);
  Next take_plain(const std::string& line);
  Next take_row(const std::string& line);
  Checked<void> bind_columns(const Cells& row);
  Checked<Value> payload_of_row(const Cells& row);
  Checked<Value> payload_of_element(const std::string& text) const;
  Next end();
  Problem stop(Problem problem);
  void note(const std::string& text) const;
  void note_loss(const std::string& text) const;

  InputTerms terms_;
  PayloadLines lines_;
  std::deque<Line> head_;                ///< read, but not taken yet
  std::vector<std::string> head_texts_;  ///< the lines that decide the form
  std::optional<InputForm::Kind> kind_;
  InputForm form_;
  TextEncoding encoding_;
  JsonSplitter values_;
  RowSplitter rows_{RowSplitter::no_separator};
  CellParser cells_{RowSplitter::no_separator};
  std::optional<TableColumns> columns_;
  std::size_t header_number_ = 0;
  std::size_t number_ = 0;
  std::size_t more_lines_ = 0;
  std::size_t count_ = 0;         ///< of the payloads and problems so far
  bool has_row_numbers_ = false;  ///< the header has no cell for them
  bool has_noted_doubt_ = false;  ///< about the form of the rows
  bool is_over_ = false;
  bool has_stopped_ = false;
};

}  // namespace troupe::cli
