#include "cli/payload/payload_reader.hpp"

#include <algorithm>
#include <istream>
#include <utility>
#include <vector>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

PayloadReader::PayloadReader(std::istream& input, InputTerms terms)
    : terms_(std::move(terms)),
      is_file_(input.tellg() != std::istream::pos_type{-1}),
      lines_(input, terms_.options) {}

PayloadReader::Next PayloadReader::read(Wait wait) {
  if (form_.kind == Kind::unreadable && !is_over_ && wait == Wait::yes) {
    if (const auto found = find_form(); !found.ok()) {
      return stop(found.error());
    }
  }
  while (form_.kind != Kind::unreadable && !is_over_) {
    if (const auto value = values_.next()) {
      number_ = values_.number();
      return value->ok() ? payload_of_element(**value) : stop(value->error());
    }
    auto line = taken_ < head_.size() ? std::move(head_[taken_++]) : lines_.next(wait);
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
  const bool names_file = !terms_.file.empty() && form_.kind != Kind::json_lines;
  return (names_file ? terms_.file + ", line " : "line ") + std::to_string(number_);
}

/// Reads the first lines that have arrived, and waits for more only if they do not show the form.
Checked<void> PayloadReader::find_form() {
  constexpr std::size_t head_line_bytes_max = std::size_t{64} << 10U;  // no title is longer
  std::vector<std::string> texts;
  std::optional<InputForm> form;
  for (Wait wait = Wait::yes; !form;) {
    auto line = lines_.next(wait);
    bool is_last = !line && wait == Wait::yes;
    wait = line && !is_file_ ? Wait::no : Wait::yes;
    if (line && lines_.has_stopped()) {
      number_ = line->number;
      return line->text.error();
    }
    if (line && (!head_.empty() || !line->is_blank)) {
      texts.push_back(line->text.value_or(""));
      head_.push_back(*line);
      is_last = texts.size() == InputForm::head_lines_max || !line->text.ok() ||
                texts.back().size() > head_line_bytes_max;
    }
    if (head_.empty() && is_last) {
      is_over_ = true;
      return {};
    }
    form = !head_.empty() && (is_last || !line) ? find_input_form(texts, terms_, is_last) : form;
  }
  form_ = std::move(*form);
  number_ = header_number_ = head_[form_.at].number;
  if (form_.kind == Kind::unreadable) {
    return form_.problem;
  }
  rows_ = RowSplitter{form_.separator, form_.is_padded};
  cells_ = CellParser{form_.separator};
  taken_ = form_.at + form_.header_lines;
  if (form_.has_title) {
    tell(terms_.note_loss, "this is the header; the lines above it are left out as a title");
  }
  // A header is checked at once, also if no row follows.
  return form_.header.empty() || !terms_.key.empty() ? Checked<void>{} : bind_columns({});
}

PayloadReader::Next PayloadReader::take(PayloadLines::Line line) {
  number_ = rows_.is_in_quotes() ? number_ : line.number;
  more_lines_ = line.number - number_;
  if (!line.text.ok()) {
    return form_.kind == Kind::json_lines ? line.text.error() : stop(line.text.error());
  }
  std::string& text = *line.text;
  if (line.is_blank && !rows_.is_in_quotes()) {
    return std::nullopt;
  }
  if (form_.kind == Kind::json_lines) {
    return parse_payload_line(text, terms_.fits);
  }
  if (form_.kind == Kind::json_values) {
    values_.add(std::move(text), line.number);
    return std::nullopt;
  }
  if (form_.kind == Kind::table) {
    return take_row(text);
  }
  if (auto doubt = doubt_of_plain_line(text, number_ - header_number_, terms_)) {
    return stop(std::move(*doubt));
  }
  if (terms_.options.format == InputFormat::nul && !terms_.fields && !base::is_valid_utf8(text)) {
    return Problem{ExitCode::payload, "this name is not in UTF-8",
                   "a receiver with unknown fields gets JSON or text, which cannot hold it",
                   "rename the file, or give it to a command with a placeholder"};
  }
  return payload_of_row(Cells(1, text));
}

PayloadReader::Next PayloadReader::take_row(const std::string& line) {
  auto row = rows_.add(line);
  if (!row || !row->ok()) {
    return row ? Next{stop(row->error())} : std::nullopt;
  }
  const Cells& cells = **row;
  // Files that were joined repeat their header. In one column, that may be a value.
  if (count_filled(cells) == 0 || (cells == form_.header && count_filled(cells) > 1)) {
    return std::nullopt;
  }
  if (const auto sign = sums_.add(cells); sign != ColumnSums::Sign::none) {
    const bool is_total = sign == ColumnSums::Sign::totals;
    return stop(
        {ExitCode::payload,
         is_total ? "this seems to be a row of totals" : "the row above seems to hold units",
         is_total ? "it would count those above again" : "it has words above numbers",
         is_total ? "remove it; if it is a message, make it the first row"
                  : "remove it; if it is a message, move it down"});
  }
  if (without_blanks(form_.header.front()).empty() && !without_blanks(cells.front()).empty() &&
      !std::exchange(has_noted_index_, true)) {
    tell(terms_.note_loss, "the first column has no name, and is left out as an index");
  }
  // R's write.table() puts a number before each row, which an empty last cell would hide.
  const bool is_wider = cells.size() > form_.header.size() && line.ends_with('"');
  if (count_ == 0 &&
      (is_wider || (form_.may_be_title && cells[0] == line && has_separator(line)))) {
    return stop({ExitCode::payload, "the first row has more cells than the header",
                 "the header may be a title, or lack the name of a column",
                 "pass a title with --skip-lines, name each column, or put a cell between quotes"});
  }
  auto payload = payload_of_row(cells);
  // If the first row does not fit, the header is in doubt, and so are all other rows.
  return payload.ok() || count_ > 0 ? std::move(payload) : stop(payload.error());
}

Checked<void> PayloadReader::bind_columns(const Cells& row) {
  Checked<KnownFields> fields = terms_.fields;
  if (!terms_.key.empty()) {
    const auto name_of = [](const std::string& cell) {
      return folded_name(ColumnTitle{cell}.name);
    };
    const auto key = std::ranges::find(form_.header, folded_name(terms_.key), name_of);
    const auto at = static_cast<std::size_t>(key - form_.header.begin());
    fields = terms_.fields_for(at < row.size() ? row[at] : "");
  }
  TROUPE_RETURN_IF_ERROR(fields);
  auto columns = TableColumns::bind(form_.header, *fields, terms_.key);
  if (!columns.ok()) {
    number_ = header_number_;
    return stop(columns.error());
  }
  if (!columns->untyped_names().empty()) {
    tell(terms_.note,
         "the cluster does not know the fields' types, so these columns are sent as text: " +
             base::abridged(columns->untyped_names()) +
             ". For a number, write NAME:int or NAME:float");
  }
  if (!columns->unused_names().empty()) {
    tell(terms_.note_loss, "these columns are no fields, and are left out: " +
                               base::abridged(columns->unused_names()));
  }
  columns_ = std::move(*columns);
  return {};
}

Checked<Value> PayloadReader::payload_of_row(const Cells& row) {
  if (const auto bound = columns_ ? Checked<void>{} : bind_columns(row); !columns_) {
    return bound.error();
  }
  auto payload = columns_->payload_of(row, cells_);
  return payload.ok() || !cells_.is_in_doubt() ? std::move(payload) : stop(payload.error());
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

void PayloadReader::tell(const InputTerms::Listener& listener, const std::string& text) const {
  if (listener) {
    listener(place() + ": " + text);
  }
}

}  // namespace troupe::cli
