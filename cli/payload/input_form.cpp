#include "cli/payload/input_form.hpp"

#include <algorithm>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/table_header.hpp"

namespace troupe::cli {

namespace {

using FormKind = InputForm::Kind;

constexpr std::size_t awaited_title_lines_max = 2;

/// Several words that begin with a capital or a mark, and are neither a path nor a file's name.
bool looks_like_title(std::string_view line) {
  line = without_blanks(line);
  const std::size_t dot = line.rfind('.');
  const bool has_extension = dot != std::string_view::npos && dot + 1 < line.size() &&
                             line.size() - dot <= 5 && line[dot + 1] >= 'A';
  return line.find(' ') < line.find('/') && !has_extension &&
         ((line[0] >= 'A' && line[0] <= 'Z') || line[0] == '#' || line[0] == '"');
}

bool begins_array(std::string_view line) {
  const std::string_view rest = without_blanks(line.substr(1));
  // "[draft] a.jpg" is a plain line.
  return line.starts_with('[') && (rest.empty() || rest[0] == '{' || rest[0] == '"' ||
                                   rest.ends_with(',') || parse_json(line).ok());
}

/// Empty if only a second line can tell.
std::optional<InputForm> form_of_json(const std::vector<std::string>& head, const InputTerms& terms,
                                      bool is_last) {
  const std::string_view first = without_blanks(head.front());
  if (first == "{") {
    if (head.size() == 1 && !is_last) {
      return std::nullopt;
    }
    const bool is_bad_line = head.size() == 1 || is_json_object(head[1]);
    return InputForm{.kind = is_bad_line ? FormKind::json_lines : FormKind::json_values};
  }
  const bool is_array = first.starts_with('[') && !(terms.takes_any_json && parse_json(first).ok());
  return InputForm{.kind = is_array ? FormKind::json_values : FormKind::json_lines};
}

InputForm form_of_list(const InputTerms& terms) {
  std::string field = terms.options.field;
  if (field.empty()) {
    field = terms.only_field() != nullptr ? terms.only_field()->name : terms.key;
  }
  if (ColumnTitle{field}.name.empty()) {
    return InputForm::unreadable(
        0, "nothing says which field this fills",
        terms.fields ? terms.fits : "the cluster does not know the fields of this message",
        "name it, as in --input-field file, or --input-field number:int");
  }
  return {.kind = FormKind::plain_lines,
          .header = {ColumnTitle{field}.type ? field : field + ":string"}};
}

InputForm form_without_header(std::string_view first, const InputTerms& terms) {
  const std::string what =
      "'" + base::abridged(first, 40) +
      (terms.options.format == InputFormat::detected ? "' is neither JSON nor a header"
                                                     : "' is no header");
  if (!terms.key.empty()) {
    return InputForm::unreadable(0, what,
                                 "none of the first 32 lines has the column '" + terms.key + "'",
                                 "begin with a line that names the columns");
  }
  if (terms.options.format == InputFormat::tsv) {
    return InputForm::unreadable(
        0, what, "no line names fields with tabs between them; " + terms.fits,
        "begin with such a line; for other separators, use --input-format csv");
  }
  if (terms.fields) {
    return InputForm::unreadable(
        0, what, "none of the first 32 lines names a field; " + terms.fits,
        "begin with a line of the fields' names, with commas, semicolons or tabs "
        "between them, or write one JSON object on each line");
  }
  return InputForm::unreadable(
      0, what, "the cluster does not know the fields of this message",
      "begin with a line of the fields' names, such as file,width:int, or "
      "file:string for one column. If this line is a header, add --input-format csv; for a list, "
      "add --input-format lines --input-field NAME");
}

}  // namespace

InputForm InputForm::unreadable(std::size_t line, std::string what, std::string why,
                                std::string todo) {
  return {.kind = Kind::unreadable,
          .at = line,
          .problem = {ExitCode::payload, std::move(what), std::move(why), std::move(todo)}};
}

bool is_json_object(std::string_view line) {
  return without_blanks(line).starts_with('{') && parse_json(line).ok();
}

std::optional<InputForm> find_input_form(const std::vector<std::string>& head,
                                         const InputTerms& terms, bool is_last) {
  if (terms.options.is_list()) {
    return form_of_list(terms);
  }
  const std::string_view first = without_blanks(head.front());
  const InputFormat format = terms.options.format;
  if (format == InputFormat::json ||
      (format == InputFormat::detected &&
       (first.empty() || first.starts_with('{') || begins_array(first) ||
        (terms.takes_any_json && parse_json(first).ok())))) {
    return form_of_json(head, terms, is_last);
  }
  if (auto table = find_table(head, terms, is_last)) {
    return table;
  }
  // A table has a header. If that is misspelt, it must not become a job.
  if (terms.only_field() != nullptr && !is_declared_table(head, terms)) {
    InputForm list = form_of_list(terms);
    list.is_provisional = true;
    return list;
  }
  return is_last ? std::optional{form_without_header(first, terms)} : std::nullopt;
}

bool needs_lookahead(const InputForm& form, const std::vector<std::string>& head,
                     const InputTerms& terms) {
  const bool is_table = form.kind == FormKind::table;
  const auto rows =
      head.begin() + static_cast<std::ptrdiff_t>(is_table ? form.at + form.header_lines : 0);
  // A first row below an empty line may be the header below a title. The next line tells.
  if (count_filled(form.header) > 1 && head.end() - rows > 1 &&
      std::all_of(rows, head.end() - 1, is_empty_row)) {
    return true;
  }
  // Before a table's first row, no message has to wait.
  if (terms.lookahead == InputTerms::Lookahead::whole ||
      (is_table && std::all_of(rows, head.end(), is_empty_row))) {
    return true;
  }
  if (terms.lookahead == InputTerms::Lookahead::none || count_filled(form.header) > 1) {
    return false;
  }
  const auto may_be_title = [&](const std::string& line) {
    return is_empty_row(line) || looks_like_title(line) || is_no_value(line, terms);
  };
  const auto empty =
      static_cast<std::size_t>(std::count_if(head.begin(), head.end(), is_empty_row));
  return head.size() - empty <= awaited_title_lines_max &&
         std::all_of(head.begin(), head.end(), may_be_title);
}

bool may_be_table(std::string_view first, std::string_view second, const std::string& field) {
  const auto has = [](std::string_view line, const char* marks) {
    return line.find_first_of(marks) != std::string_view::npos;
  };
  const auto has_cells = [&](std::string_view line) {
    return has(line, ",;|\t") || line.starts_with('"');
  };
  // Names of columns rarely have the marks of paths, addresses and numbers.
  const char* const marks = "./@0123456789";
  return has_cells(first) || has_cells(second) ||
         (!has(first, marks) &&
          (has(second, marks) || folded_name(first).starts_with(folded_name(field))));
}

}  // namespace troupe::cli
