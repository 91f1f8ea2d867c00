#pragma once

#include <cstddef>
#include <deque>
#include <iosfwd>
#include <optional>
#include <string>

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
class PayloadReader {
 public:
  using Wait = LineReader::Wait;

  PayloadReader(std::istream& input, InputTerms terms);

  /// Empty at the end of the input, and with Wait::no if no whole payload has arrived yet.
  [[nodiscard]] std::optional<Checked<Value>> next(Wait wait);
  /// Where the last payload or problem began, such as "a.csv, line 7".
  [[nodiscard]] std::string place() const;
  [[nodiscard]] std::size_t lines_read() const { return lines_.number(); }

 private:
  using Next = std::optional<Checked<Value>>;
  struct Line {
    std::size_t number = 0;
    Checked<std::string> text;
  };

  std::optional<Line> read_line(Wait wait);
  void find_form();
  void begin_form();
  Next take(Line line);
  Next take_row(const std::string& line);
  Checked<void> bind_columns(const Cells& row);
  Checked<Value> payload_of_row(const Cells& row);
  Checked<Value> payload_of_element(const std::string& text) const;
  Next end();
  Problem stop(Problem problem);
  void note(const std::string& text) const;

  InputTerms terms_;
  const Wait wait_for_head_;  ///< a pipe's plain lines must not wait for the next ones
  PayloadLines lines_;
  std::deque<Line> head_;  ///< read, but not taken yet
  std::optional<InputForm::Kind> kind_;
  InputForm form_;
  TextEncoding encoding_;
  JsonSplitter values_;
  RowSplitter rows_{RowSplitter::no_separator};
  CellParser cells_{RowSplitter::no_separator};
  std::optional<TableColumns> columns_;
  std::size_t header_number_ = 0;
  std::size_t number_ = 0;
  bool is_over_ = false;
};

}  // namespace troupe::cli
