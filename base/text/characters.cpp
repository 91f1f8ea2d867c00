#include "base/text/characters.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace troupe::base {

std::size_t printable_length(std::string_view text) {
  const auto first = static_cast<unsigned char>(text.front());
  if (first < 0xC2 || first > 0xF4) {
    return first >= 0x20 && first < 0x7F ? 1 : 0;
  }
  const std::size_t length = first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
  std::uint32_t code = first & (0x7FU >> length);
  for (std::size_t i = 1; i < length; ++i) {
    if (i == text.size() || (static_cast<unsigned char>(text[i]) & 0xC0U) != 0x80U) {
      return 0;
    }
    code = code << 6U | (static_cast<unsigned char>(text[i]) & 0x3FU);
  }
  const std::uint32_t least = length == 2 ? 0xA0 : length == 3 ? 0x800 : 0x10000;
  return code >= least && code <= 0x10FFFF && (code < 0xD800 || code > 0xDFFF) ? length : 0;
}

bool is_valid_utf8(std::string_view text) {
  while (!text.empty()) {
    // Most text is ASCII, which passes eight bytes at a time.
    std::uint64_t word = 0x80;
    if (text.size() >= sizeof word) {
      std::memcpy(&word, text.data(), sizeof word);
    }
    std::size_t length = (word & 0x8080'8080'8080'8080U) == 0 ? sizeof word : 1;
    if (static_cast<unsigned char>(text.front()) >= 0x80) {
      // The controls U+0080 to U+009F are valid, but not printable.
      const bool is_control = text.size() > 1 && text[0] == '\xC2' && (text[1] & 0xE0) == 0x80;
      length = is_control ? 2 : printable_length(text);
    }
    if (length == 0) {
      return false;
    }
    text.remove_prefix(length);
  }
  return true;
}

bool starts_with_layout_control(std::string_view text) {
  const std::string_view first = text.substr(0, 3);
  // U+2028 to U+202E, and U+2066 to U+2069. The marks that ordinary Arabic and Hebrew use stay.
  return first.size() == 3 && ((first >= "\xE2\x80\xA8" && first <= "\xE2\x80\xAE") ||
                               (first >= "\xE2\x81\xA6" && first <= "\xE2\x81\xA9"));
}

std::string_view without_bom(std::string_view text) {
  constexpr std::string_view mark = "\xEF\xBB\xBF";
  return text.substr(text.starts_with(mark) ? mark.size() : 0);
}

std::size_t start_of_character(std::string_view text, std::size_t at) {
  for (int i = 0; i < 3 && at > 0 && (static_cast<unsigned char>(text[at]) & 0xC0U) == 0x80U; ++i) {
    --at;
  }
  return at;
}

std::string abridged(std::string_view text, std::size_t bytes_max) {
  if (text.size() <= bytes_max) {
    return std::string{text};
  }
  return std::string{text.substr(0, start_of_character(text, bytes_max / 2))} + "…" +
         std::string{text.substr(start_of_character(text, text.size() - 1 - bytes_max / 2))};
}

std::string escaped(std::string_view text, std::string_view kept) {
  constexpr std::string_view digits = "0123456789abcdef";
  std::string out;
  while (!text.empty()) {
    if (starts_with_layout_control(text)) {
      out += text[1] == '\x80' ? "\\u202" : "\\u206";
      out += digits[static_cast<unsigned char>(text[2]) % 16];
      text.remove_prefix(3);
      continue;
    }
    const std::size_t length =
        kept.find(text.front()) == std::string_view::npos ? printable_length(text) : 1;
    if (length == 0) {
      const auto code = static_cast<unsigned char>(text.front());
      out += {'\\', 'x', digits[code / 16], digits[code % 16]};
    }
    out += text.substr(0, length);
    text.remove_prefix(std::max<std::size_t>(length, 1));
  }
  return out;
}

}  // namespace troupe::base
