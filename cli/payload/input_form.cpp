#include "cli/payload/input_form.hpp"

#include <algorithm>
#include <utility>

#include "base/text/characters.hpp"

namespace troupe::cli {

namespace {

using FormKind = InputForm::Kind;

Cells cells_of_line(std::string_view line, char separator) {
  const auto cells = RowSplitter{separator}.add(line);
  return cells && cells->ok() ? **cells : Cells{std::string{line}};
}

bool is_empty_row(std::string_view line) {
  return line.find_first_not_of(" \t,;|\"") == std::string_view::npos;
}

/// Excel's line "sep=;". 0 for any other line.
char declared_separator(std::string_view line) {
  line.remove_prefix(line.starts_with('"') ? 1 : 0);
  const bool is_declared = line.size() > 4 && folded_name(line.substr(0, 4)) == "sep=";
  return is_declared && is_empty_row(line.substr(5)) ? line[4] : '\0';
}

bool is_named_as_table(const std::string& file) {
  const std::string name = folded_name(file);
  return name.ends_with(".csv") || name.ends_with(".tsv");
}

bool looks_like_field(const std::string& name) {
  const auto is_letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_' ||
           static_cast<unsigned char>(c) >= 0x80;
  };
  return !name.empty() && is_letter(name[0]) && std::all_of(name.begin(), name.end(), [&](char c) {
    return is_letter(c) || (c >= '0' && c <= '9');
  });
}

/// How many cells speak for a header.
std::size_t count_names(const Cells& cells, const InputTerms& terms) {
  std::size_t count = 0;
  bool has_type = false;
  for (const std::string& cell : cells) {
    const ColumnTitle title{cell};
    const std::string name = folded_name(title.name);
    const auto is_it = [&](const base::FieldSchema& field) {
      return folded_name(field.name) == name;
    };
    const bool is_name = !terms.key.empty() ? name == folded_name(terms.key)
                         : terms.fields
                             ? std::any_of(terms.fields->begin(), terms.fields->end(), is_it)
                             : looks_like_field(title.name);
    count += is_name ? 1 : 0;
    has_type = has_type || title.type.has_value();
  }
  if (terms.fields || !terms.key.empty()) {
    return count;
  }
  // Without known fields, one word alone may as well be the first value of a list.
  const bool is_header = count > 1 || has_type || is_named_as_table(terms.file);
  return is_header && count == count_filled(cells) ? count : 0;
}

struct HeaderGuess {
  std::size_t names = 0;
  InputForm form{.kind = FormKind::table};

  [[nodiscard]] bool is_whole() const { return names > 0 && names == count_filled(form.header); }
};

HeaderGuess guess_header(std::string_view line, char declared, const InputTerms& terms) {
  HeaderGuess best;
  // The first is RowSplitter::no_separator, so a header of one name leaves commas in its cells.
  for (const char separator : declared != 0 ? std::string(1, declared) : "\n\t;,|") {
    Cells cells = cells_of_line(line, separator);
    if (const std::size_t names = count_names(cells, terms); names > best.names) {
      best.names = names;
      best.form.separator = separator;
      best.form.header = std::move(cells);
    }
  }
  const auto is_padded = [](const std::string& cell) { return without_blanks(cell) != cell; };
  best.form.is_padded = std::any_of(best.form.header.begin(), best.form.header.end(), is_padded);
  return best;
}

InputForm unreadable_form(std::size_t at, std::string what, std::string why, std::string todo) {
  return {.kind = FormKind::unreadable,
          .at = at,
          .problem = {ExitCode::payload, std::move(what), std::move(why), std::move(todo)}};
}

/// Lines above the header are left out, so none of them may look like a row.
InputForm with_title_checked(InputForm form, const std::vector<std::string>& head,
                             const InputTerms& terms) {
  const base::FieldSchema* field = terms.only_field();
  // Among plain lines, each is a row, and one of them may happen to contain the field's name.
  const bool may_be_plain = field != nullptr && !is_named_as_table(terms.file);
  const std::size_t columns = may_be_plain ? 1 : count_filled(form.header);
  bool is_apart = false;
  for (std::size_t at = form.at; at-- > 0;) {
    is_apart = is_apart || is_empty_row(head[at]);
    if (is_empty_row(head[at]) || declared_separator(head[at]) != 0) {
      continue;
    }
    form.has_title = true;
    const bool is_no_value =
        field != nullptr &&
        !CellParser{';'}.parse(head[at], parse_type(field->type).value_or(TypeText{})).ok();
    if (!is_apart && !is_no_value && !head[at].starts_with("#TYPE ") &&
        count_filled(cells_of_line(head[at], form.separator)) >= columns) {
      return unreadable_form(
          at, "this line may be a title or a message",
          "'" + base::abridged(head[form.at], 40) + "' below it looks like a header",
          "put a header with the fields' names on the first line, or an empty line below a title");
    }
  }
  return form;
}

std::optional<InputForm> find_table(const std::vector<std::string>& head, const InputTerms& terms,
                                    bool is_last) {
  char declared = 0;
  std::optional<InputForm> faulty;
  for (std::size_t at = 0; at < head.size(); ++at) {
    if (const char separator = declared_separator(head[at]); separator != 0) {
      declared = separator;
      continue;
    }
    HeaderGuess guess = guess_header(head[at], declared, terms);
    guess.form.at = at;
    if (guess.names == 0) {
      // JSON lines go on after a bad first line.
      if (!faulty && is_json_object(head[at])) {
        return InputForm{};
      }
    } else if (guess.is_whole() || !terms.key.empty() ||
               (terms.fields && guess.names >= terms.fields->size())) {
      // A title may be the name of a field too. The header below it then has more names.
      const bool is_one_of_several =
          guess.names == 1 && terms.only_field() == nullptr && terms.key.empty();
      const auto is_wider = [&](const std::string& line) {
        const HeaderGuess below = guess_header(line, declared, terms);
        return below.is_whole() && below.names > 1;
      };
      if (is_one_of_several &&
          std::any_of(head.begin() + static_cast<std::ptrdiff_t>(at), head.end(), is_wider)) {
        continue;
      }
      InputForm form = with_title_checked(std::move(guess.form), head, terms);
      return form.kind == FormKind::unreadable && faulty ? faulty : form;
    } else if (!faulty) {
      faulty = std::move(guess.form);
    }
  }
  // The unknown columns of this header will be named.
  return is_last ? faulty : std::nullopt;
}

bool begins_array(std::string_view line) {
  const std::string_view rest = without_blanks(line.substr(1));
  // "[draft] a.jpg" is a plain line.
  return line.starts_with('[') && (rest.empty() || rest[0] == '{' || rest[0] == '"' ||
                                   rest.ends_with(',') || parse_json(line).ok());
}

}  // namespace

bool is_json_object(std::string_view line) {
  return without_blanks(line).starts_with('{') && parse_json(line).ok();
}

std::optional<InputForm> find_input_form(const std::vector<std::string>& head,
                                         const InputTerms& terms, bool is_last) {
  const std::string_view first = without_blanks(head.front());
  if (first == "{") {
    if (head.size() == 1 && !is_last) {
      return std::nullopt;
    }
    const bool is_bad_line = head.size() == 1 || is_json_object(head[1]);
    return InputForm{.kind = is_bad_line ? FormKind::json_lines : FormKind::json_values};
  }
  if (first.empty() || first.starts_with('{') || (terms.takes_any_json && parse_json(first).ok())) {
    return InputForm{};
  }
  if (begins_array(first)) {
    return InputForm{.kind = FormKind::json_values};
  }
  if (auto table = find_table(head, terms, is_last)) {
    return table;
  }
  // A file that is named as a table has a header. If that is misspelt, it must not become a job.
  if (terms.only_field() != nullptr && !is_named_as_table(terms.file)) {
    return InputForm{.kind = FormKind::plain_lines};
  }
  if (!is_last) {
    return std::nullopt;
  }
  const std::string what = "'" + base::abridged(first, 40) + "' is neither JSON nor a header";
  if (!terms.key.empty()) {
    return unreadable_form(0, what, "none of the first 32 lines has the column '" + terms.key + "'",
                           "begin with a line that names the columns");
  }
  if (terms.fields) {
    return unreadable_form(
        0, what, "none of the first 32 lines names a field; " + terms.fits,
        "begin with a line of the fields' names, with commas, semicolons or tabs "
        "between them, or write one JSON object on each line");
  }
  return unreadable_form(0, what, "the cluster does not know the fields of this message",
                         "begin with a line of the fields' names, such as file,width:int, or "
                         "file:string for one column");
}

}  // namespace troupe::cli
