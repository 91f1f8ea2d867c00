#pragma once

#include <charconv>
#include <locale>
#include <optional>
#include <string>
#include <string_view>

// A program may set any locale. In a Turkish one, the lower case of I is not i. In a French one, a
// stream reads "12 345" as one number. These functions ignore the locale.

namespace troupe::base {

[[nodiscard]] constexpr bool is_ascii_upper(int c) {
  return c >= 'A' && c <= 'Z';
}
[[nodiscard]] constexpr bool is_ascii_letter(int c) {
  return is_ascii_upper(c) || (c >= 'a' && c <= 'z');
}
[[nodiscard]] constexpr bool is_ascii_letter_or_digit(int c) {
  return is_ascii_letter(c) || (c >= '0' && c <= '9');
}
[[nodiscard]] constexpr char ascii_lower(int c) {
  return static_cast<char>(is_ascii_upper(c) ? c - 'A' + 'a' : c);
}

/// Empty unless the whole text is a number that fits. `form` is as for std::from_chars().
template <class Number>
[[nodiscard]] std::optional<Number> parse_number(std::string_view text, auto... form) {
  Number number{};
  const auto [stop, error] = std::from_chars(text.begin(), text.end(), number, form...);
  return error == std::errc{} && stop == text.end() ? std::optional{number} : std::nullopt;
}

/// A std::ifstream of a path, or a std::istringstream of a text, for reading numbers.
template <class Stream>
[[nodiscard]] Stream classic_stream(const std::string& source) {
  Stream stream{source};
  stream.imbue(std::locale::classic());
  return stream;
}

}  // namespace troupe::base
