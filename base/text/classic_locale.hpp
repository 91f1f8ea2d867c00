#pragma once

#include <locale>
#include <string>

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

/// A std::ifstream of a path, or a std::istringstream of a text, for reading numbers.
template <class Stream>
[[nodiscard]] Stream classic_stream(const std::string& source) {
  Stream stream{source};
  stream.imbue(std::locale::classic());
  return stream;
}

}  // namespace troupe::base
