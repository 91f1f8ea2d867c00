#include "cli/payload/payload_reader.hpp"

#include <algorithm>
#include <istream>
#include <utility>
#include <vector>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"
#include "cli/payload/table_header.hpp"

namespace troupe::cli {

namespace {

/// No title and no header is longer. This bounds the first lines in memory.
constexpr std::size_t head_line_bytes_max = std::size_t{64} << 10U;

bool is_blank_line(std::string_view line) {
  return without_blanks(base::without_bom(line)).empty();
}

/// As R writes it: a number in quotes comes first, and an empty text at the end has quotes too.
bool is_numbered_row(std::string_view line, const Cells& cells) {
  return line.starts_with('"') && !cells.front().empty() &&
         cells.front().find_first_not_of("0123456789") == std::string::npos &&
         (!cells.back().empty() || line.ends_with('"'));
}

}  // namespace

PayloadReader::PayloadReader(std::istream& input, InputTerms terms)
    : terms_(std::move(terms)),
      lines_(input, terms_.options.format == InputFormat::nul ? LineReader::End::nul
                                                              : LineReader::End::line) {
  if (input.tellg() != std::istream::pos_type{-1}) {
    terms_.lookahead = InputTerms::Lookahead::whole;  // a file makes nobody wait
  }
}

std::optional<Checked<Value>> PayloadReader::next(Wait wait) {
  Next payload = read(wait);
  count_ += payload ? 1 : 0;
  return payload;
}

PayloadReader::Next PayloadReader::read(Wait wait) {
  if (!kind_ && !is_over_ && wait == Wait::yes) {
    find_form();
    if (kind_ == InputForm::Kind::unreadable) {
      return stop(form_.problem);
    }
    // A header is checked at once, also if no row follows.
    if (!form_.header.empty() && terms_.key.empty()) {
      if (const auto bound = bind_columns({}); !bound.ok()) {
        return bound.error();
      }
    }
  }
  while (kind_ && !is_over_) {
    if (const auto value = values_.next()) {
      number_ = values_.number();
      return value->ok() ? payload_of_element(**value) : stop(value->error());
    }
    std::optional<Line> line;
    if (head_.empty()) {
      line = read_line(wait);
      if (line && form_.is_provisional) {
        if (auto problem = check_form(*line)) {
          return stop(std::move(*problem));
        }
      }
    } else {
      line = std::move(head_.front());
      head_.pop_front();
    }
    if (!line) {
      return wait == Wait::yes ? end() : std::nullopt;
    }
    if (auto payload = take(std::move(*line))) {
      return payload;
    }
  }
  return std::nullopt;
}

std::string PayloadReader::place() const {
  // Scripts read "line 7" of JSON lines to send that line again.
  const bool names_file = !terms_.file.empty() && kind_ != InputForm::Kind::json_lines;
  return (names_file ? terms_.file + ", line " : "line ") + std::to_string(number_);
}

std::optional<PayloadReader::Line> PayloadReader::read_line(Wait wait) {
  auto text = lines_.next(wait);
  if (!text) {
    return std::nullopt;
  }
  return Line{lines_.number(), std::move(*text)};
}

void PayloadReader::find_form() {
  std::optional<InputForm> form;
  while (!form || form->is_provisional) {
    auto line = read_line(Wait::no);
    if (!line && form && !needs_lookahead(*form, head_texts_, terms_)) {
      break;
    }
    line = line ? std::move(line) : read_line(Wait::yes);
    if (head_.empty() && !line) {
      is_over_ = true;
      return;
    }
    if (head_.empty() && line && line->text.ok() && is_blank_line(*line->text) &&
        terms_.options.format != InputFormat::nul) {
      continue;
    }
    form = form_with(line);
    if (line) {
      head_.push_back(std::move(*line));
    }
  }
  form_ = std::move(form).value_or(InputForm{});
  begin_form();
}

/// The form after one more line of the head, or after the end of the input.
std::optional<InputForm> PayloadReader::form_with(const std::optional<Line>& line) {
  if (line) {
    std::string& text = head_texts_.emplace_back(line->text.ok() ? base::without_bom(*line->text)
                                                                 : std::string_view{});
    if (auto decoded = TextEncoding{}.decode(text); decoded.ok()) {
      text = std::move(*decoded);
    } else if (head_texts_.size() == 1 && !without_blanks(text).starts_with('{') &&
               !terms_.options.is_list()) {
      // The problem of a binary file is clearer than that of its header.
      return InputForm{.kind = InputForm::Kind::unreadable, .problem = decoded.error()};
    }
  }
  const bool is_long = head_texts_.back().size() > head_line_bytes_max;
  const bool is_last = !line || head_texts_.size() == InputForm::head_lines_max || is_long;
  auto form = find_input_form(head_texts_, terms_, is_last);
  if (form && is_last) {
    form->is_provisional = false;
  }
  if (is_long) {
    head_texts_.back() = head_texts_.back().substr(0, head_line_bytes_max);
  }
  return form;
}

/// For a line of the head that has arrived after the first payloads have left.
std::optional<Problem> PayloadReader::check_form(const Line& line) {
  const std::optional<InputForm> form = form_with(line);
  if (form && form->kind == form_.kind && form->at == form_.at && form->header == form_.header) {
    form_.is_provisional = form->is_provisional;
    return std::nullopt;
  }
  number_ = line.number;
  return Problem{
      ExitCode::payload, "this line changes the meaning of those above, so the rest is not read",
      "it looks like a header or like JSON, but came after they were taken for messages",
      kind_ == InputForm::Kind::table ? "remove the title, or save the input to a file first"
                                      : "name the form, as in --input-format lines or csv"};
}

void PayloadReader::begin_form() {
  kind_ = form_.kind;
  number_ = header_number_ = head_[form_.at].number;
  rows_ = RowSplitter{form_.separator, form_.is_padded};
  cells_ = CellParser{form_.separator};
  // Any bytes make plain lines, so nothing else would show that this guess was wrong.
  if (kind_ == InputForm::Kind::plain_lines && lines_.has_guessed_utf16()) {
    note(
        "this has zero bytes, so the input is read as UTF-16. If they end names, add "
        "--input-format nul");
  }
  if (kind_ != InputForm::Kind::table) {
    return;
  }
  if (form_.has_title) {
    note_loss("this is the header; the lines above it are left out as a title");
  } else if (terms_.only_field() != nullptr && form_.header.size() == 1 &&
             !ColumnTitle{form_.header.front()}.type && !is_declared_table(head_texts_, terms_)) {
    note("this is read as a header. If it is a value, add --input-format lines");
  }
  for (std::size_t at = 0; at < form_.at + form_.header_lines; ++at) {
    // A byte order mark up here says that the rows are in UTF-8.
    if (const auto& text = head_.front().text; text.ok() && base::without_bom(*text) != *text) {
      (void)encoding_.decode(*text);
    }
    head_.pop_front();
  }
}

PayloadReader::Next PayloadReader::take(Line line) {
  number_ = rows_.is_in_quotes() ? number_ : line.number;
  more_lines_ = line.number - number_;
  if (terms_.options.format == InputFormat::nul && line.text.ok()) {
    return take_name(*line.text);
  }
  if (line.text.ok() && !rows_.is_in_quotes() && is_blank_line(*line.text)) {
    return std::nullopt;
  }
  if (kind_ == InputForm::Kind::json_lines) {
    if (!line.text.ok()) {
      return line.text.error();
    }
    return count_ == 0 ? take_first_json(*line.text) : parse_payload_line(*line.text, terms_.fits);
  }
  const bool was_windows = encoding_.is_windows();
  auto text = line.text.ok() ? encoding_.decode(*line.text) : line.text.error();
  if (!text.ok()) {
    Problem problem = text.error();
    problem.what += problem.what.ends_with("not read") ? "" : ", so the rest is not read";
    return stop(std::move(problem));
  }
  if (encoding_.is_windows() && !was_windows) {
    // A file whose name was recoded would not be found.
    if (terms_.options.is_list()) {
      return stop({ExitCode::payload, "the line is not in UTF-8, so the rest is not read",
                   "--input-format lines guesses no encoding",
                   "convert a text with iconv; for names of files, use --input-format nul"});
    }
    note("this is not UTF-8, so the input is read as Windows-1252");
  }
  if (kind_ == InputForm::Kind::json_values) {
    values_.add(std::move(*text), line.number);
    return std::nullopt;
  }
  if (kind_ == InputForm::Kind::table) {
    return take_row(*text);
  }
  return terms_.options.is_list() ? payload_of_row(Cells(1, *text)) : take_plain(*text);
}

/// The name of a file may begin with a brace too.
Checked<Value> PayloadReader::take_first_json(const std::string& line) const {
  auto payload = parse_payload_line(line, terms_.fits);
  if (payload.ok() || terms_.only_field() == nullptr ||
      terms_.options.format == InputFormat::json) {
    return payload;
  }
  Problem problem = payload.error();
  problem.todo += ", or add --input-format lines for a plain list";
  return problem;
}

PayloadReader::Next PayloadReader::take_name(const std::string& name) {
  if (lines_.is_at_end() && name.find('\n') != std::string::npos) {
    return stop({ExitCode::payload, "this entry has line ends, but no zero byte at its end",
                 "the input seems to be a list of lines",
                 "use find -print0, or --input-format lines"});
  }
  if (!terms_.fields && !base::is_valid_utf8(name)) {
    return Problem{ExitCode::payload, "this name is not in UTF-8",
                   "a receiver with unknown fields gets JSON or text, which cannot hold it",
                   "rename the file, or give it to a command with a placeholder"};
  }
  return name.empty() ? Next{} : payload_of_row(Cells(1, name));
}

PayloadReader::Next PayloadReader::take_plain(const std::string& line) {
  // A JSON object on a line is a message wherever it stands.
  if (is_json_object(line)) {
    if (!std::exchange(has_noted_doubt_, true)) {
      note("this is read as JSON. If it is a value like those above, add --input-format lines");
    }
    return parse_payload_line(line, terms_.fits);
  }
  auto payload = payload_of_row(Cells(1, line));
  if (count_ < 2 && payload.ok() && !has_noted_doubt_) {
    const std::string field = ColumnTitle{form_.header.front()}.name;
    has_noted_doubt_ = may_be_table(head_texts_.front(), line, field);
    if (has_noted_doubt_) {
      note("no header names '" + field + "', so each whole line is a value of it, also '" +
           base::abridged(head_texts_.front(), 40) +
           "'. --input-format lines or csv names the form");
    }
  }
  return payload;
}

PayloadReader::Next PayloadReader::take_row(const std::string& line) {
  auto row = rows_.add(line);
  if (!row) {
    return std::nullopt;
  }
  if (!row->ok()) {
    return stop(row->error());
  }
  // Files that were joined repeat their header. In one column, that may be a value.
  if (count_filled(**row) == 0 || (count_filled(form_.header) > 1 && **row == form_.header)) {
    return std::nullopt;
  }
  Cells& cells = **row;
  // R's write.table() numbers the rows, and gives that column no cell in the header.
  has_row_numbers_ = count_ > 0 ? has_row_numbers_
                                : cells.size() == form_.header.size() + 1 &&
                                      head_texts_[form_.at].starts_with('"') &&
                                      is_numbered_row(line, cells);
  const bool has_index = has_row_numbers_ || (without_blanks(form_.header.front()).empty() &&
                                              !without_blanks(cells.front()).empty());
  if (has_index && !std::exchange(has_noted_doubt_, true)) {
    note_loss("the first column has no name, and is left out as an index");
  }
  if (has_row_numbers_) {
    cells.erase(cells.begin());
  }
  return payload_of_row(cells);
}

Checked<void> PayloadReader::bind_columns(const Cells& row) {
  Checked<KnownFields> fields = terms_.fields;
  if (!terms_.key.empty()) {
    const auto is_key = [&](const std::string& cell) {
      return folded_name(ColumnTitle{cell}.name) == folded_name(terms_.key);
    };
    const auto at = static_cast<std::size_t>(
        std::find_if(form_.header.begin(), form_.header.end(), is_key) - form_.header.begin());
    fields = terms_.fields_for(at < row.size() ? row[at] : "");
  }
  if (!fields.ok()) {
    return fields.error();
  }
  auto columns = TableColumns::bind(form_.header, *fields, terms_.key);
  if (!columns.ok()) {
    number_ = header_number_;
    return stop(columns.error());
  }
  if (!columns->untyped_names().empty()) {
    note("the cluster does not know the fields' types, so these columns are sent as text: " +
         base::abridged(columns->untyped_names()) + ". For a number, write NAME:int or NAME:float");
  }
  if (!columns->unused_names().empty()) {
    note_loss("these columns are no fields, and are left out: " +
              base::abridged(columns->unused_names()));
  }
  columns_ = std::move(*columns);
  return {};
}

Checked<Value> PayloadReader::payload_of_row(const Cells& row) {
  const Checked<void> bound = columns_ ? Checked<void>{} : bind_columns(row);
  if (!columns_) {
    return bound.error();
  }
  const bool had_doubt = !cells_.doubtful_number().empty();
  auto payload = columns_->payload_of(row, cells_);
  if (!had_doubt && !cells_.doubtful_number().empty()) {
    note(cells_.doubtful_number() + " is read as a fraction, not as thousands");
  }
  return payload;
}

Checked<Value> PayloadReader::payload_of_element(const std::string& text) const {
  auto value = parse_json(text);
  if (!value.ok()) {
    return Problem{ExitCode::payload, "in the value that begins here: " + value.error().context,
                   terms_.fits, "correct it"};
  }
  if (const auto* field = terms_.only_field(); field != nullptr && value->object() == nullptr) {
    return Value{Value::Object{{field->name, std::move(*value)}}};
  }
  return std::move(*value);
}

PayloadReader::Next PayloadReader::end() {
  is_over_ = true;
  if (rows_.is_in_quotes()) {
    has_stopped_ = more_lines_ > 0;  // the cell has taken the rows behind it
    return Problem{ExitCode::payload, "a quote in this row is never closed",
                   "the cell would take the rest of the input",
                   R"(close it, and write each quote within a cell as "")"};
  }
  if (auto problem = values_.problem_of_end()) {
    number_ = values_.number();
    has_stopped_ = lines_.number() > number_;  // the value has taken those behind it
    return std::move(*problem);
  }
  return std::nullopt;
}

Problem PayloadReader::stop(Problem problem) {
  is_over_ = has_stopped_ = true;
  return problem;
}

void PayloadReader::note_loss(const std::string& text) const {
  if (terms_.note_loss) {
    terms_.note_loss(place() + ": " + text);
  } else {
    note(text);
  }
}

void PayloadReader::note(const std::string& text) const {
  if (terms_.note) {
    terms_.note(place() + ": " + text);
  }
}

}  // namespace troupe::cli
