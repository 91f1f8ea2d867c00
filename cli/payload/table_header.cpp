#include "cli/payload/table_header.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/text/characters.hpp"

namespace troupe::cli {

namespace {

Cells cells_of_line(std::string_view line, char separator) {
  const auto cells = RowSplitter{separator}.add(line);
  return cells && cells->ok() ? **cells : Cells{std::string{line}};
}

/// Excel's line "sep=;". 0 for any other line.
char declared_separator(std::string_view line) {
  line.remove_prefix(line.starts_with('"') ? 1 : 0);
  const bool is_declared = line.size() > 4 && folded_name(line.substr(0, 4)) == "sep=";
  return is_declared && is_empty_row(line.substr(5)) ? line[4] : '\0';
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

/// A number, a date, or a label such as "Exported:".
bool looks_like_data(const std::string& cell) {
  const std::string_view text = without_blanks(cell);
  return text.ends_with(':') ||
         (text.find_first_of("0123456789") != std::string_view::npos &&
          text.find_first_not_of("0123456789 +-.,:/") == std::string_view::npos);
}

/// Without the empty cells at its end.
std::size_t width_of_row(const Cells& cells) {
  std::size_t width = cells.size();
  while (width > 0 && without_blanks(cells[width - 1]).empty()) {
    --width;
  }
  return width;
}

/// One line, read as a header.
struct HeaderGuess {
  std::size_t names = 0;  ///< the cells that speak for a header
  /// The fields are unknown, and a name is no identifier. So the line may as well be a title.
  bool is_free_text = false;
  bool has_type = false;
  InputForm form{.kind = InputForm::Kind::table};

  [[nodiscard]] bool is_whole() const { return names > 0 && names == count_filled(form.header); }
};

/// One search through the first lines.
class HeaderSearch {
 public:
  HeaderSearch(const std::vector<std::string>& head, const InputTerms& terms)
      : head_(head),
        terms_(terms),
        is_declared_(is_declared_table(head, terms)),
        // The last is RowSplitter::no_separator.
        separators_(terms.options.format == InputFormat::tsv ? "\t\n" : "\t;,|\n") {}

  std::optional<InputForm> find(bool is_last);

 private:
  [[nodiscard]] bool is_untyped() const { return !terms_.fields && terms_.key.empty(); }
  [[nodiscard]] bool is_json_line(std::size_t at) const {
    return terms_.options.format == InputFormat::detected && is_json_object(head_[at]);
  }
  [[nodiscard]] bool is_known_name(const std::string& name) const;
  [[nodiscard]] std::size_t first_row_of(const InputForm& form) const;
  [[nodiscard]] bool fits_first_row(const InputForm& form) const;
  [[nodiscard]] bool resembles_first_row(const InputForm& form) const;
  [[nodiscard]] bool stands_out_as_header(const InputForm& form, bool is_second) const;
  [[nodiscard]] HeaderGuess guess_with(std::size_t at, char separator) const;
  [[nodiscard]] HeaderGuess guess_at(std::size_t at) const;
  [[nodiscard]] bool is_title(const HeaderGuess& guess) const;
  [[nodiscard]] bool is_title_of(const HeaderGuess& upper, const HeaderGuess& lower) const;
  [[nodiscard]] std::optional<std::size_t> header_below_comment(const InputForm& form) const;
  [[nodiscard]] InputForm with_title_checked(InputForm form) const;

  const std::vector<std::string>& head_;
  const InputTerms& terms_;
  const bool is_declared_;
  std::string separators_;
};

bool HeaderSearch::is_known_name(const std::string& name) const {
  const std::string folded = folded_name(name);
  if (!terms_.key.empty()) {
    return folded == folded_name(terms_.key);
  }
  const auto is_it = [&](const auto& field) { return folded_name(field.name) == folded; };
  return terms_.fields && std::any_of(terms_.fields->begin(), terms_.fields->end(), is_it);
}

/// The number of lines if no row has come yet.
std::size_t HeaderSearch::first_row_of(const InputForm& form) const {
  std::size_t at = form.at + form.header_lines;
  while (at < head_.size() && is_empty_row(head_[at])) {
    ++at;
  }
  return at;
}

bool HeaderSearch::fits_first_row(const InputForm& form) const {
  const std::size_t row = first_row_of(form);
  return form.header.size() > 1 && row < head_.size() &&
         cells_of_line(head_[row], form.separator).size() == form.header.size();
}

/// As "a.jpg" above "b.jpg", or one path or address above another.
bool HeaderSearch::resembles_first_row(const InputForm& form) const {
  const std::size_t row = first_row_of(form);
  const Cells cells = row < head_.size() ? cells_of_line(head_[row], form.separator) : Cells{};
  const auto is_place = [](std::string_view cell) {
    return cell.starts_with('/') || cell.starts_with("./") ||
           cell.find("://") != std::string_view::npos;
  };
  for (std::size_t at = 0; at < std::min(cells.size(), form.header.size()); ++at) {
    const std::string_view name = without_blanks(form.header[at]);
    const std::string_view cell = without_blanks(cells[at]);
    const std::string_view ending = name.substr(std::min(name.rfind('.'), name.size()));
    // Not the digits of "PM2.5" above "7.5".
    if ((ending.size() > 1 && ending[1] >= 'A' && cell.ends_with(ending)) ||
        (is_place(name) && is_place(cell))) {
      return true;
    }
  }
  return false;
}

/// For identifiers below an empty line: "File,Size" above "a.jpg,12", unlike "Ada,Rome" above
/// "Bob,Paris". Unless they are the second line with text, a mistake loses rows, so it takes more.
bool HeaderSearch::stands_out_as_header(const InputForm& form, bool is_second) const {
  const std::size_t row = form.at + form.header_lines;
  // Some programs write an empty line below every row.
  if (row >= head_.size() || is_empty_row(head_[row])) {
    return false;
  }
  const auto is_value = [](const std::string& cell) {
    return !looks_like_field(cell) && cell.find_first_of("./@0123456789") != std::string::npos;
  };
  const Cells cells = cells_of_line(head_[row], form.separator);
  return is_second ? form.header.front() >= "a" || std::ranges::any_of(cells, is_value)
                   : std::ranges::all_of(cells, is_value);
}

HeaderGuess HeaderSearch::guess_with(std::size_t at, char separator) const {
  HeaderGuess guess;
  InputForm& form = guess.form;
  form.at = at;
  form.separator = separator;
  RowSplitter splitter{separator};
  auto cells = splitter.add(head_[at]);
  while (!cells && at + form.header_lines < head_.size()) {
    cells = splitter.add(head_[at + form.header_lines++]);
  }
  if (!cells || !cells->ok()) {
    return guess;
  }
  form.header = std::move(**cells);
  for (const std::string& cell : form.header) {
    const ColumnTitle title{cell};
    form.is_padded = form.is_padded || without_blanks(cell) != cell;
    guess.has_type = guess.has_type || title.type.has_value();
    if (!title.name.empty() && (is_untyped() || is_known_name(title.name))) {
      ++guess.names;
      guess.is_free_text = guess.is_free_text || (is_untyped() && !looks_like_field(title.name));
    }
  }
  // Unless something says "table", one word may be the first of a list, and numbers a first row.
  if (is_untyped() && !is_declared_ && !guess.has_type &&
      (width_of_row(form.header) == 1 ||
       std::any_of(form.header.begin(), form.header.end(), looks_like_data))) {
    guess.names = 0;
  }
  return guess;
}

HeaderGuess HeaderSearch::guess_at(std::size_t at) const {
  const auto rank_of = [&](const HeaderGuess& guess) {
    const InputForm& form = guess.form;
    // Free text may contain other separators, as in "Name;Price, net, EUR". The first row tells.
    const bool fits_row = !guess.is_free_text || fits_first_row(form);
    // A header of one name leaves commas in its cells.
    return std::tuple{fits_row, guess.names, form.header.size() > 1,
                      form.separator == RowSplitter::no_separator};
  };
  HeaderGuess best;
  for (const char separator : separators_) {
    HeaderGuess guess = guess_with(at, separator);
    if (guess.names > 0 && (best.names == 0 || rank_of(guess) > rank_of(best))) {
      best = std::move(guess);
    }
  }
  return best;
}

bool HeaderSearch::is_title(const HeaderGuess& guess) const {
  RowSplitter rows{guess.form.separator};
  for (std::size_t at = first_row_of(guess.form); at < head_.size(); ++at) {
    // The further lines of a quoted cell may look like anything.
    const bool is_in_cell = rows.is_in_quotes();
    if (const auto row = rows.add(head_[at]); row && !row->ok()) {
      rows = RowSplitter{guess.form.separator};
    } else if (is_in_cell) {
      continue;
    }
    // JSON lines go on after a bad first line, and Excel's line comes before the header.
    if (guess.is_free_text && (is_json_line(at) || declared_separator(head_[at]) != 0)) {
      return true;
    }
    if (const HeaderGuess lower = guess_at(at); lower.is_whole() && is_title_of(guess, lower)) {
      return true;
    }
  }
  return false;
}

/// Both lines could be the header. The upper one is, unless the lower one cannot be its row.
bool HeaderSearch::is_title_of(const HeaderGuess& upper, const HeaderGuess& lower) const {
  const std::string& line = head_[lower.form.at];
  const bool is_apart = is_empty_row(head_[lower.form.at - 1]);
  const bool is_next = lower.form.at == first_row_of(upper.form);
  if (lower.has_type && !lower.is_free_text && upper.is_free_text) {
    return true;
  }
  // A title may be as wide as its table. Such a file was read rightly before any text was a name.
  if (terms_.options.format == InputFormat::detected && upper.is_free_text && upper.names > 1 &&
      !lower.is_free_text && is_apart && stands_out_as_header(lower.form, is_next)) {
    return true;
  }
  const std::size_t width = width_of_row(upper.form.header);
  if (lower.names == 1) {
    const auto is_text = [](const std::string& above) {
      return is_empty_row(above) || above.find_first_of(" :") != std::string::npos;
    };
    // "First Name" above "Ada", unlike "Export of March" above "File".
    const bool seems_value = upper.names == 1 && is_next && lower.form.header.front() < "a" &&
                             std::ranges::count(head_[upper.form.at], ' ') < 2;
    return upper.is_free_text && !lower.is_free_text && is_apart && !seems_value &&
           (upper.names == 1 || lower.form.header.size() == 1) &&
           (is_next || std::all_of(head_.data(), &line, is_text));
  }
  if (width == 1 || !is_untyped()) {
    return !lower.is_free_text ||
           (upper.is_free_text
                ? is_apart || fits_first_row(lower.form) || is_next
                : is_apart && is_next && !lower.form.is_padded && !resembles_first_row(lower.form));
  }
  const Cells row = cells_of_line(line, upper.form.separator);
  const bool is_wider = width_of_row(row) > width || row.size() == 1;
  const bool is_prose = upper.form.is_padded && !lower.form.is_padded;  // "Sales, March 2027"
  if (lower.is_free_text) {
    return is_wider && (is_apart || is_prose);
  }
  const bool seems_title = is_prose || looks_like_data(upper.form.header[width - 1]) ||
                           looks_like_data(upper.form.header[0]);
  return is_apart ? is_wider || row.size() < width || (seems_title && is_next)
                  : is_wider && (seems_title || fits_first_row(lower.form));
}

/// "# made by export.py, do not edit" is as wide as "file,width" below it. But a header may begin
/// with a mark too, as in "# file,width" or "#,name".
std::optional<std::size_t> HeaderSearch::header_below_comment(const InputForm& form) const {
  const auto is_marked = [](const std::string& line) {
    return line.starts_with('#') || line.starts_with("//") || line.starts_with("-- ") ||
           line.starts_with("% ");
  };
  std::size_t at = first_row_of(form);
  while (at < head_.size() && (is_marked(head_[at]) || is_empty_row(head_[at]))) {
    ++at;
  }
  const HeaderGuess lower = at < head_.size() ? guess_at(at) : HeaderGuess{};
  if (!lower.is_whole() || head_[form.at].starts_with('"')) {
    return std::nullopt;
  }
  const bool is_prose = form.is_padded && !lower.form.is_padded;
  const bool tops_values = !lower.is_free_text && stands_out_as_header(lower.form, false);
  const bool has_only_names = std::ranges::all_of(form.header, [](const std::string& cell) {
    return looks_like_field(cell.substr(std::min(cell.find_first_not_of("#/-% "), cell.size())));
  });
  const bool is_comment =
      is_marked(head_[form.at])
          ? tops_values || (!has_only_names && (is_prose || !fits_first_row(form)) &&
                            !resembles_first_row(lower.form))
          : tops_values && is_prose;
  return is_comment ? std::optional{at} : std::nullopt;
}

/// Lines above the header are left out, so none of them may look like a row.
InputForm HeaderSearch::with_title_checked(InputForm form) const {
  // Among plain lines, each is a row, and one of them may happen to contain the field's name.
  const bool may_be_plain = terms_.only_field() != nullptr && !is_declared_;
  const std::size_t columns = may_be_plain ? 1 : count_filled(form.header);
  bool is_apart = false;
  for (std::size_t at = form.at; at-- > 0;) {
    const std::string& line = head_[at];
    is_apart = is_apart || is_empty_row(line);
    if (is_empty_row(line) || declared_separator(line) != 0) {
      continue;
    }
    form.has_title = true;
    if (!is_apart && !is_no_value(line, terms_) && !line.starts_with("#TYPE ") &&
        count_filled(cells_of_line(line, form.separator)) >= columns) {
      return InputForm::unreadable(
          at, "this line may be a title or a message",
          "'" + base::abridged(head_[form.at], 40) + "' below it looks like a header",
          std::string{may_be_plain ? "for a plain list, add --input-format lines; else " : ""} +
              "put a header with the fields' names on the first line, or an empty line below a "
              "title");
    }
  }
  return form;
}

std::optional<InputForm> HeaderSearch::find(bool is_last) {
  std::optional<InputForm> faulty;
  bool has_skipped_row = false;
  for (std::size_t at = 0; at < head_.size(); ++at) {
    if (const char separator = declared_separator(head_[at]); separator != 0) {
      separators_ = separator;
      continue;
    }
    HeaderGuess guess = guess_at(at);
    if (guess.is_free_text && guess.names == 1 && !guess.has_type && head_[at].starts_with('#')) {
      continue;  // a comment, such as PowerShell's #TYPE
    }
    if ((guess.names == 0 || guess.is_free_text) && !faulty && is_json_line(at)) {
      return InputForm{};  // JSON lines go on after a bad first line
    }
    // An entry of a list that happens to have a comma is no header for the rest.
    if (guess.names == 0 ||
        (guess.is_free_text && !guess.has_type && !is_declared_ && has_skipped_row)) {
      has_skipped_row = !is_empty_row(head_[at]) && !head_[at].starts_with('#');
      continue;
    }
    if (!guess.is_whole() && terms_.key.empty() && terms_.fields &&
        guess.names < terms_.fields->size()) {
      faulty = faulty ? faulty : guess.form;
      continue;
    }
    // A title may be the name of a field too. The header below it then has more names.
    const bool is_one_of_several =
        guess.names == 1 && terms_.only_field() == nullptr && terms_.key.empty();
    const bool may_be_title = !guess.has_type && (is_one_of_several || guess.is_free_text);
    if (may_be_title && is_title(guess)) {
      continue;
    }
    if (const auto below = guess.is_free_text && !guess.has_type ? header_below_comment(guess.form)
                                                                 : std::nullopt) {
      return InputForm::unreadable(
          at, "this line may be a comment or the header",
          "'" + base::abridged(head_[*below], 40) + "' below it looks like a header too",
          "remove the comment; if it is the header, put its first name in double quotes");
    }
    // A table without a header would lose its first job, and the batch would succeed.
    if (guess.is_free_text && !guess.has_type && terms_.options.format == InputFormat::detected &&
        resembles_first_row(guess.form)) {
      return std::nullopt;
    }
    guess.form.is_provisional = may_be_title || guess.is_free_text;
    const bool is_free_text = guess.is_free_text;
    InputForm form = with_title_checked(std::move(guess.form));
    if (form.kind != InputForm::Kind::unreadable) {
      return form;
    }
    if (!is_free_text) {
      return faulty ? faulty : form;
    }
  }
  // The unknown columns of this header will be named.
  return is_last ? faulty : std::nullopt;
}

}  // namespace

bool is_empty_row(std::string_view line) {
  return line.find_first_not_of(" \t,;|\"") == std::string_view::npos;
}

bool is_no_value(const std::string& line, const InputTerms& terms) {
  const base::FieldSchema* field = terms.only_field();
  return field != nullptr &&
         !CellParser{';'}.parse(line, parse_type(field->type).value_or(TypeText{})).ok();
}

bool is_declared_table(const std::vector<std::string>& head, const InputTerms& terms) {
  const std::string name = folded_name(terms.file);
  const InputFormat format = terms.options.format;
  return format == InputFormat::csv || format == InputFormat::tsv || name.ends_with(".csv") ||
         name.ends_with(".tsv") || declared_separator(head.front()) != 0 ||
         head.front().starts_with("#TYPE ");
}

std::optional<InputForm> find_table(const std::vector<std::string>& head, const InputTerms& terms,
                                    bool is_last) {
  return HeaderSearch{head, terms}.find(is_last);
}

}  // namespace troupe::cli
