#include "cli/payload/payload_reader.hpp"

#include <algorithm>
#include <istream>
#include <utility>
#include <vector>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

namespace {

/// No title and no header is longer. This bounds the first lines in memory.
constexpr std::size_t head_line_bytes_max = std::size_t{64} << 10U;

bool is_blank_line(std::string_view line) {
  return without_blanks(base::without_bom(line)).empty();
}

}  // namespace

PayloadReader::PayloadReader(std::istream& input, InputTerms terms)
    : terms_(std::move(terms)),
      wait_for_head_(input.tellg() == std::istream::pos_type{-1} ? Wait::no : Wait::yes),
      lines_(input) {}

std::optional<Checked<Value>> PayloadReader::next(Wait wait) {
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
  std::vector<std::string> texts;
  std::optional<InputForm> form;
  for (bool is_last = false; !is_last;) {
    // Lines that have arrived may still show a header below a title, or a wider header.
    const bool may_change =
        form && (form->kind == InputForm::Kind::plain_lines ||
                 (form->kind == InputForm::Kind::table && count_filled(form->header) == 1));
    if (form && !may_change) {
      break;
    }
    auto line = read_line(form ? wait_for_head_ : Wait::yes);
    if (line && texts.empty() && line->text.ok() && is_blank_line(*line->text)) {
      continue;
    }
    if (line) {
      texts.emplace_back(line->text.ok() ? base::without_bom(*line->text) : std::string_view{});
      head_.push_back(std::move(*line));
    }
    if (texts.empty()) {
      is_over_ = true;
      return;
    }
    is_last = !line || texts.size() == InputForm::head_lines_max ||
              texts.back().size() > head_line_bytes_max;
    if (const auto text = TextEncoding{}.decode(texts.back()); text.ok()) {
      texts.back() = *text;
    } else if (texts.size() == 1 && !without_blanks(texts[0]).starts_with('{')) {
      form = InputForm{};  // the problem of a binary file is clearer than that of its header
      form->kind = InputForm::Kind::unreadable;
      form->problem = text.error();
      break;
    }
    form = find_input_form(texts, terms_, is_last);
  }
  form_ = std::move(form).value_or(InputForm{});
  begin_form();
}

void PayloadReader::begin_form() {
  kind_ = form_.kind;
  number_ = header_number_ = head_[form_.at].number;
  rows_ = RowSplitter{form_.separator, form_.is_padded};
  cells_ = CellParser{form_.separator};
  if (const auto* field = terms_.only_field();
      field != nullptr && kind_ == InputForm::Kind::plain_lines) {
    form_.header = {field->name};
  }
  if (kind_ != InputForm::Kind::table) {
    return;
  }
  if (form_.has_title) {
    note("this is the header; the lines above it are left out as a title");
  }
  for (std::size_t at = 0; at <= form_.at; ++at) {
    // A byte order mark up here says that the rows are in UTF-8.
    if (const auto& text = head_.front().text; text.ok() && base::without_bom(*text) != *text) {
      (void)encoding_.decode(*text);
    }
    head_.pop_front();
  }
}

PayloadReader::Next PayloadReader::take(Line line) {
  number_ = rows_.is_in_quotes() ? number_ : line.number;
  if (line.text.ok() && !rows_.is_in_quotes() && is_blank_line(*line.text)) {
    return std::nullopt;
  }
  if (kind_ == InputForm::Kind::json_lines) {
    return line.text.ok() ? parse_payload_line(*line.text, terms_.fits) : line.text.error();
  }
  const bool was_windows = encoding_.is_windows();
  auto text = line.text.ok() ? encoding_.decode(*line.text) : line.text.error();
  if (!text.ok()) {
    Problem problem = text.error();
    problem.what += problem.what.ends_with("not read") ? "" : ", so the rest is not read";
    return stop(std::move(problem));
  }
  if (encoding_.is_windows() && !was_windows) {
    note("this is not UTF-8, so the input is read as Windows-1252");
  }
  if (kind_ == InputForm::Kind::json_values) {
    values_.add(std::move(*text), line.number);
    return std::nullopt;
  }
  if (kind_ == InputForm::Kind::table) {
    return take_row(*text);
  }
  // A JSON object on a line is a message wherever it stands.
  return is_json_object(*text) ? parse_payload_line(*text, terms_.fits) : payload_of_row({*text});
}

PayloadReader::Next PayloadReader::take_row(const std::string& line) {
  const auto row = rows_.add(line);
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
  return payload_of_row(**row);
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
    note("these columns are no fields, and are left out: " +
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
    return Problem{ExitCode::payload, "a quote in this row is never closed",
                   "the cell would take the rest of the input",
                   R"(close it, and write each quote within a cell as "")"};
  }
  if (auto problem = values_.problem_of_end()) {
    number_ = values_.number();
    return std::move(*problem);
  }
  return std::nullopt;
}

Problem PayloadReader::stop(Problem problem) {
  is_over_ = true;
  return problem;
}

void PayloadReader::note(const std::string& text) const {
  if (terms_.note) {
    terms_.note(place() + ": " + text);
  }
}

}  // namespace troupe::cli
