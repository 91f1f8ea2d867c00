#pragma once

#include <cstddef>
#include <string>
#include <string_view>

namespace troupe::base {

/// The length of the first character of a text that is not empty. 0 if it is a control character,
/// or not UTF-8 by RFC 3629.
[[nodiscard]] std::size_t printable_length(std::string_view text);

/// By RFC 3629. Control characters are valid.
[[nodiscard]] bool is_valid_utf8(std::string_view text);

/// Whether the text begins with a character that makes a terminal reorder or break the rest of the
/// line, such as U+202E. Each has three bytes.
[[nodiscard]] bool starts_with_layout_control(std::string_view text);

/// The text without the byte order mark that some editors put first.
[[nodiscard]] std::string_view without_bom(std::string_view text);

/// Where the character with this byte begins. Requires a byte of the text.
[[nodiscard]] std::size_t start_of_character(std::string_view text, std::size_t at);
/// The text, with "…" in place of its middle if it has more than `bytes_max` bytes.
[[nodiscard]] std::string abridged(std::string_view text, std::size_t bytes_max = 300);
/// Writes control characters, except those in `kept`, and bytes that are not UTF-8 like \x0a.
/// Writes layout controls like \u202e.
[[nodiscard]] std::string escaped(std::string_view text, std::string_view kept = {});

}  // namespace troupe::base
