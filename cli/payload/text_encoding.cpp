#include "cli/payload/text_encoding.hpp"

#include <algorithm>

#include "base/text/characters.hpp"

namespace troupe::cli {

namespace {

/// From 0x80 to 0x9F. 0 where the encoding has no character. The rest is as in Unicode.
constexpr std::uint16_t windows_characters[] = {
    0x20AC, 0,      0x201A, 0x0192, 0x201E, 0x2026, 0x2020, 0x2021, 0x02C6, 0x2030, 0x0160,
    0x2039, 0x0152, 0,      0x017D, 0,      0,      0x2018, 0x2019, 0x201C, 0x201D, 0x2022,
    0x2013, 0x2014, 0x02DC, 0x2122, 0x0161, 0x203A, 0x0153, 0,      0x017E, 0x0178};

bool is_ascii_byte(char c) {
  return static_cast<unsigned char>(c) < 0x80;
}

}  // namespace

void append_utf8(std::string& text, std::uint32_t code_point) {
  constexpr std::uint32_t first_bits[] = {0, 0xC0, 0xE0, 0xF0};
  unsigned rest = code_point < 0x80 ? 0 : code_point < 0x800 ? 1 : code_point < 0x10000 ? 2 : 3;
  text += static_cast<char>(first_bits[rest] | code_point >> (6 * rest));
  while (rest-- > 0) {
    text += static_cast<char>(0x80U | (code_point >> (6 * rest) & 0x3FU));
  }
}

Checked<std::string> TextEncoding::decode(std::string_view line) {
  if (line.find('\0') != std::string_view::npos || line.starts_with("PK\x03\x04")) {
    return Problem{ExitCode::payload, "the line is not text",
                   "it has a zero byte or a broken character",
                   "for find -print0, add --input-format nul; save a workbook as CSV in UTF-8"};
  }
  if (std::all_of(line.begin(), line.end(), is_ascii_byte)) {
    return std::string{line};
  }
  const bool is_valid = base::is_valid_utf8(line);
  if (is_valid ? is_windows_ : is_utf8_) {
    return Problem{ExitCode::payload, "the input mixes encodings",
                   is_valid ? "this line is in UTF-8, and an earlier one is not"
                            : "this line is not in UTF-8, and an earlier one is",
                   "save all of it as UTF-8"};
  }
  if (is_valid) {
    is_utf8_ = true;
    return std::string{base::without_bom(line)};
  }
  std::string text;
  for (const char c : line) {
    const std::uint32_t byte = static_cast<unsigned char>(c);
    const std::uint32_t code = byte >= 0x80 && byte < 0xA0 ? windows_characters[byte - 0x80] : byte;
    if (code == 0) {
      return Problem{ExitCode::payload, "the line has an unknown encoding",
                     "it is not in UTF-8, UTF-16 or Windows-1252", "save the file as UTF-8"};
    }
    append_utf8(text, code);
  }
  is_windows_ = true;
  return text;
}

}  // namespace troupe::cli
