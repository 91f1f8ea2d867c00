#include "cli/payload/cell_parser.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ctime>
#include <initializer_list>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"
#include "cli/payload/row_splitter.hpp"

namespace troupe::cli {

namespace {

Problem misfit_cell(const std::string& expected, std::string_view cell, std::string why,
                    std::string todo) {
  return {ExitCode::payload, "expected " + expected + ", got '" + base::abridged(cell, 40) + "'",
          std::move(why), std::move(todo)};
}

std::string_view without_plus(std::string_view text) {
  return text.substr(text.starts_with('+') && !text.starts_with("+-") ? 1 : 0);
}

/// As 1,234 and 12.500 can, but not 0.125.
bool may_mean_thousands(std::string_view text) {
  text.remove_prefix(text.starts_with('-') ? 1 : 0);
  const std::size_t mark = text.find_first_of(".,");
  return mark >= 1 && mark <= 3 && text[0] != '0' && text.size() == mark + 4 &&
         text.find_first_not_of("0123456789", mark + 1) == std::string_view::npos;
}

/// 1.500E+03, but not 1.23E+11: a spreadsheet has cut digits off there.
std::optional<Value> integer_with_exponent(std::string_view text) {
  const std::size_t at = text.find_first_of("eE");
  if (at == std::string_view::npos) {
    return std::nullopt;
  }
  std::string digits{text.substr(0, at)};
  const std::size_t mark = std::min(digits.find_first_of(".,"), digits.size());
  digits.erase(mark, 1);
  const bool is_exact = parse_integer(without_plus(text.substr(at + 1))) ==
                        Value{static_cast<std::int64_t>(digits.size() - mark)};
  return is_exact ? parse_integer(digits) : std::nullopt;
}

Checked<Value> parse_integer_cell(std::string_view text) {
  if (auto exact = integer_with_exponent(text)) {
    return std::move(*exact);
  }
  const std::size_t mark = std::min(text.find_first_of(".,"), text.size());
  // Spreadsheets and pandas write 640.0.
  const bool is_whole = text.find_first_not_of('0', mark + 1) == std::string_view::npos;
  auto number = parse_integer(text.substr(0, mark));
  if (!number || !is_whole || may_mean_thousands(text)) {
    return misfit_cell("int", text, "an integer has only digits, and at most 64 bits",
                       "write it without a fraction, an exponent or a mark for thousands");
  }
  return std::move(*number);
}

Checked<Value> parse_boolean_cell(std::string_view text) {
  const std::string word = text.starts_with('-') ? "" : folded_name(text);
  const bool is_true = word == "true" || word == "yes" || word == "1";
  if (!is_true && word != "false" && word != "no" && word != "0") {
    return misfit_cell("bool", text, {}, "write true or false, yes or no, 1 or 0");
  }
  return Value{is_true};
}

/// The text with its date as in ISO 8601. Empty if it begins with no date in one of these forms.
std::string with_iso_date(const std::string& text, std::initializer_list<const char*> forms) {
  for (const char* form : forms) {
    std::tm date{};
    const char* rest = strptime(text.c_str(), form, &date);
    // A year of two digits may as well be a day.
    if (rest != nullptr && (*rest == 0 || *rest == ' ') && date.tm_year + 1900 >= 1000) {
      return fmt::format("{}-{:02}-{:02}{}", date.tm_year + 1900, date.tm_mon + 1, date.tm_mday,
                         rest);
    }
  }
  return {};
}

}  // namespace

std::string folded_name(std::string_view name) {
  std::string folded;
  for (const char c : name) {
    if (c != ' ' && c != '_' && c != '-') {
      folded += c >= 'A' && c <= 'Z' ? static_cast<char>(c - 'A' + 'a') : c;
    }
  }
  return folded;
}

Checked<Value> CellParser::parse(const std::string& cell, const TypeText& type) {
  using Kind = TypeText::Kind;
  const std::string_view text = without_blanks(cell);
  const Kind kind = (type.kind == Kind::optional ? type.inner.at(0) : type).kind;
  switch (kind) {
    case Kind::text: return Value{cell};
    case Kind::integer: return parse_integer_cell(without_plus(text));
    case Kind::floating: return parse_float(without_plus(text));
    case Kind::boolean: return parse_boolean_cell(text);
    case Kind::time: return parse_date(std::string{text});
    case Kind::bytes:
    case Kind::duration:
    case Kind::ref: return Value{std::string{text}};
    case Kind::list:
    case Kind::map:
    case Kind::optional:
    case Kind::structure: break;
  }
  auto value = parse_json(text);
  if (!value.ok()) {
    return misfit_cell(to_string(type), text, value.error().context, "write this cell as JSON");
  }
  return std::move(*value);
}

Checked<Value> CellParser::parse_float(std::string_view text) {
  std::string digits{text};
  std::replace(digits.begin(), digits.end(), ',', '.');
  const auto number = base::parse_number<double>(digits);
  if (!number) {
    return misfit_cell("float", text, {},
                       "write it like 1234.5, without a unit or a mark for thousands");
  }
  const std::size_t at = text.find_first_of(".,");
  if (at == std::string_view::npos) {
    return Value{*number};
  }
  const bool is_usual = text[at] == usual_mark_ || !may_mean_thousands(text);
  if (decimal_mark_ != 0 ? decimal_mark_ != text[at] : !is_usual) {
    is_in_doubt_ = true;
    return misfit_cell("float", text,
                       decimal_mark_ != 0 ? "the numbers above have another decimal mark"
                                          : "its mark may stand for thousands or for a fraction",
                       fmt::format("write all numbers like 1234{}5", usual_mark_));
  }
  decimal_mark_ = text[at];
  return Value{*number};
}

Checked<Value> CellParser::parse_date(std::string text) {
  if (text.size() >= 10 && text[4] == '-' && text[7] == '-') {
    return Value{std::move(text)};
  }
  const std::string day_first = with_iso_date(text, {"%d/%m/%Y", "%d-%m-%Y"});
  const std::string month_first = with_iso_date(text, {"%m/%d/%Y", "%m-%d-%Y"});
  if (day_first == month_first) {
    const std::string date =
        with_iso_date(text, {"%d/%m/%Y", "%d-%m-%Y", "%Y/%m/%d", "%Y-%m-%d", "%Y.%m.%d", "%d.%m.%Y",
                             "%d %b %Y", "%d-%b-%Y", "%b %d, %Y", "%b %d %Y"});
    return Value{date.empty() ? text : date};
  }
  if (!is_day_first_ && (day_first.empty() || month_first.empty())) {
    is_day_first_ = month_first.empty();
  }
  if (!is_day_first_ || (*is_day_first_ ? day_first : month_first).empty()) {
    is_in_doubt_ = true;
    return misfit_cell("time", text,
                       is_day_first_ ? "the dates above have day and month in the other order"
                                     : "it may be " + day_first + " or " + month_first,
                       "write all dates like 2026-12-03");
  }
  return Value{*is_day_first_ ? day_first : month_first};
}

}  // namespace troupe::cli
