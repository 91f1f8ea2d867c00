#include "cli/payload/input_form.hpp"

#include <utility>

#include "base/text/characters.hpp"

namespace troupe::cli {

namespace {

bool begins_array(std::string_view line) {
  const std::string_view rest = without_blanks(line.substr(1));
  // "[draft] a.jpg" is a plain line.
  return line.starts_with('[') && (rest.empty() || rest[0] == '{' || rest[0] == '"' ||
                                   rest.ends_with(',') || parse_json(line).ok());
}

InputForm form_of_list(const InputTerms& terms) {
  const std::string& implied = terms.only_field() != nullptr ? terms.only_field()->name : terms.key;
  const std::string& field = terms.options.field.empty() ? implied : terms.options.field;
  if (ColumnTitle{field}.name.empty()) {
    return InputForm::unreadable(
        0, "nothing says which field this fills",
        terms.fields ? terms.fits : "the cluster does not know the fields of this message",
        "name it, as in --input-field file, or --input-field number:int");
  }
  return {.kind = InputForm::Kind::plain_lines,
          .header = {ColumnTitle{field}.type ? field : field + ":string"}};
}

}  // namespace

InputForm InputForm::unreadable(std::size_t line, std::string what, std::string why,
                                std::string todo) {
  return {.at = line,
          .problem = {ExitCode::payload, std::move(what), std::move(why), std::move(todo)}};
}

InputForm InputForm::without_header(std::size_t line, std::string_view text,
                                    const InputTerms& terms) {
  const InputFormat format = terms.options.format;
  const std::string what =
      "'" + base::abridged(text, 40) +
      (format == InputFormat::detected ? "' is neither JSON nor a header" : "' is no header");
  if (!terms.fields && terms.key.empty()) {
    return unreadable(line, what, "the cluster does not know the fields of this message",
                      "begin with a header such as file,width:int or file:string. If this is one, "
                      "add --input-format csv; for a title, --skip-lines; for a list, "
                      "--input-format lines --input-field NAME");
  }
  return unreadable(
      line, what,
      "none of the first 32 lines names " +
          (terms.key.empty() ? "a field; " + terms.fits : "the column '" + terms.key + "'"),
      format == InputFormat::tsv
          ? "begin with the fields' names and tabs; for other separators, use --input-format csv"
          : "begin with a line of the fields' names, or write one JSON object on each line");
}

std::optional<Problem> doubt_of_plain_line(std::string_view line, std::size_t index,
                                           const InputTerms& terms) {
  const std::string_view text = without_blanks(line);
  if (terms.options.is_list() ||
      !((text.starts_with('{') && parse_json(text).ok()) ||
        (index < 3 && (has_separator(text) || text.starts_with('"'))) ||
        (index < InputForm::head_lines_max && find_table({std::string{text}}, terms, false)))) {
    return std::nullopt;
  }
  return Problem{ExitCode::payload,
                 "'" + base::abridged(line, 40) + "' may be a value, a row or JSON",
                 "the input begins with neither JSON nor a header that names the field",
                 "name the form, as in --input-format lines or csv, or correct the first line"};
}

std::optional<InputForm> find_input_form(const std::vector<std::string>& head,
                                         const InputTerms& terms, bool is_last) {
  if (terms.options.is_list()) {
    return form_of_list(terms);
  }
  const std::string_view first = without_blanks(head.front());
  const InputFormat format = terms.options.format;
  const bool is_message = terms.takes_any_json && parse_json(first).ok();
  const bool seems_json = is_message || first.empty() || first[0] == '{' || begins_array(first);
  if (format == InputFormat::json || (format == InputFormat::detected && seems_json)) {
    const bool spans_lines = first == "{" || (first.starts_with('[') && !is_message);
    return InputForm{spans_lines ? InputForm::Kind::json_values : InputForm::Kind::json_lines};
  }
  if (auto table = find_table(head, terms, is_last)) {
    return table;
  }
  // A table has a header. If that is misspelt, it must not become a job.
  if (terms.only_field() == nullptr || is_declared_table(first, terms)) {
    return is_last ? std::optional{InputForm::without_header(0, first, terms)} : std::nullopt;
  }
  // A doubt about a line that has arrived already keeps those above it from being sent.
  for (std::size_t at = 0; at < head.size(); ++at) {
    if (auto doubt = doubt_of_plain_line(head[at], at, terms)) {
      return InputForm{.at = at, .problem = std::move(*doubt)};
    }
  }
  return form_of_list(terms);
}

}  // namespace troupe::cli
