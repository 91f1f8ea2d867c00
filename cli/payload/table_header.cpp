#include <algorithm>
#include <cstddef>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/input_form.hpp"

namespace troupe::cli {

namespace {

using Head = std::vector<std::string>;

bool is_empty_row(std::string_view line) {
  return line.find_first_not_of(" \t,;|\"") == std::string_view::npos;
}

/// Of Excel's line "sep=;". Empty for any other line.
std::string_view declared_separator(std::string_view line) {
  line.remove_prefix(line.starts_with('"') ? 1 : 0);
  const bool is_declared = line.size() > 4 && folded_name(line.substr(0, 4)) == "sep=";
  return is_declared && is_empty_row(line.substr(5)) ? line.substr(4, 1) : "";
}

/// The row that begins at this line, as a header. Empty if its quotes are open or wrong.
std::optional<InputForm> split_header(const Head& head, std::size_t at, char separator) {
  InputForm form{.kind = InputForm::Kind::table, .at = at, .separator = separator};
  RowSplitter splitter{separator};
  std::optional<Checked<Cells>> cells;
  while (!cells && at + form.header_lines < head.size()) {
    cells = splitter.add(head[at + form.header_lines++]);
  }
  if (!cells || !cells->ok()) {
    return std::nullopt;
  }
  form.header = std::move(**cells);
  for (const std::string& cell : form.header) {
    form.is_padded = form.is_padded || without_blanks(cell) != cell;
    form.may_be_title = form.may_be_title && !ColumnTitle{cell}.type;
  }
  return form;
}

std::size_t count_fields(const Cells& header, const InputTerms& terms) {
  return static_cast<std::size_t>(std::ranges::count_if(header, [&](const std::string& cell) {
    const std::string name = folded_name(ColumnTitle{cell}.name);
    const auto is_it = [&](const auto& field) { return folded_name(field.name) == name; };
    return terms.key.empty() ? std::ranges::any_of(*terms.fields, is_it)
                             : name == folded_name(terms.key);
  }));
}

/// Lines above the header are left out, so none that touches it may be a message.
InputForm below_title(InputForm form, const Head& head, std::size_t first,
                      const InputTerms& terms) {
  const base::FieldSchema* only = terms.only_field();
  const bool may_be_list = only != nullptr && !is_declared_table(head.front(), terms);
  const auto may_be_message = [&](const std::string& line) {
    if (only != nullptr && (may_be_list || form.header.size() == 1)) {
      return CellParser{','}.parse(line, parse_type(only->type).value_or(TypeText{})).ok() ||
             has_separator(line);
    }
    const auto cells = RowSplitter{form.separator}.add(line);
    return cells && count_filled(cells->value_or(Cells{})) >= count_filled(form.header);
  };
  for (std::size_t below = form.at; below > first && !is_empty_row(head[below - 1]); --below) {
    if (may_be_message(head[below - 1])) {
      return InputForm::unreadable(
          below - 1, "this line may be a title or a message",
          "'" + base::abridged(head[form.at], 40) + "' below it names the fields",
          "pass a title with --skip-lines; for a plain list, add --input-format lines");
    }
  }
  form.has_title = form.at > first;
  form.may_be_title = form.may_be_title && only == nullptr;
  return form;
}

std::optional<InputForm> header_of_fields(const Head& head, std::size_t first,
                                          std::string_view separators, const InputTerms& terms,
                                          bool is_last) {
  std::optional<InputForm> misspelt;
  for (std::size_t at = first; at < head.size(); ++at) {
    InputForm best;
    std::size_t names = 0;
    for (const char separator : separators) {
      auto form = split_header(head, at, separator);
      if (form && count_fields(form->header, terms) > names) {
        best = std::move(*form);
        names = count_fields(best.header, terms);
      }
    }
    if (names > 0 && (!terms.key.empty() || names == count_filled(best.header) ||
                      (terms.fields && names >= terms.fields->size()))) {
      return below_title(std::move(best), head, first, terms);
    }
    misspelt = misspelt || names == 0 ? misspelt : best;
  }
  return is_last ? misspelt : std::nullopt;  // binding it names the column that is no field
}

/// Such as a number, a date, a path or an address.
bool looks_like_value(const std::string& cell) {
  const std::size_t digit = cell.find_first_of("0123456789");
  return cell.find_first_of("./@:") != std::string::npos ||
         (digit != std::string::npos && (digit == 0 || cell[digit - 1] == ' '));
}

std::optional<InputForm> header_at(const Head& head, std::size_t at, std::string_view separators,
                                   const InputTerms& terms) {
  std::string found;
  for (bool is_quoted = false; const char c : head[at]) {
    is_quoted = is_quoted != (c == '"');
    if (!is_quoted && separators.contains(c) && !found.contains(c)) {
      found += c;
    }
  }
  found = found.contains('\t') ? "\t" : found;  // no name has a tab
  if (found.size() > 1) {
    return InputForm::unreadable(
        at, "the header has several separators", "the cluster does not know its fields",
        "put the names between quotes, or a line such as sep=; above the header");
  }
  auto form = split_header(head, at, found.empty() ? separators.front() : found.front());
  if (!form || !form->may_be_title) {
    return form;
  }
  const Cells& names = form->header;
  const bool is_alone = count_filled(names) == 1 && !names.front().empty();  // else an index
  if (head[at].starts_with("# ") || head[at].starts_with("//") ||
      (is_alone && without_blanks(names.front()).contains(' '))) {
    return InputForm::unreadable(
        at, "'" + base::abridged(head[at], 40) + "' may be a title or the header",
        "the cluster does not know the fields of this message",
        "pass a title with --skip-lines, or begin with a header that has a type, as NAME:string");
  }
  // Without a header, the first message would be lost.
  const bool may_be_row = (is_alone && !is_declared_table(head.front(), terms)) ||
                          (terms.options.format == InputFormat::detected &&
                           std::ranges::any_of(names, looks_like_value));
  return may_be_row ? InputForm::without_header(at, head[at], terms) : form;
}

}  // namespace

bool is_declared_table(std::string_view first, const InputTerms& terms) {
  const std::string name = folded_name(terms.file);
  const InputFormat format = terms.options.format;
  return format == InputFormat::csv || format == InputFormat::tsv || name.ends_with(".csv") ||
         name.ends_with(".tsv") || !declared_separator(first).empty();
}

std::optional<InputForm> find_table(const std::vector<std::string>& head, const InputTerms& terms,
                                    bool is_last) {
  std::string_view separators = declared_separator(head.front());
  std::size_t first = separators.size();
  if (separators.empty()) {
    // RowSplitter::no_separator comes first, so that a single column keeps its commas.
    separators = terms.options.format == InputFormat::tsv ? "\n\t" : "\n;,|\t";
  }
  while (first < head.size() && is_empty_row(head[first])) {
    ++first;
  }
  if (terms.fields || !terms.key.empty()) {
    return header_of_fields(head, first, separators, terms, is_last);
  }
  return first < head.size() ? header_at(head, first, separators, terms) : std::nullopt;
}

}  // namespace troupe::cli
