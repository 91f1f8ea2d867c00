#include "base/text/output_text.hpp"

#include <algorithm>

#include "base/text/characters.hpp"

namespace troupe::base {

namespace {

/// Enough for two colours of 24 bits.
constexpr std::size_t control_sequence_bytes_max = 64;

/// The offset of the last byte of a control sequence (ECMA-48, 5.4), which may be behind the text.
std::size_t final_byte_offset(std::string_view text) {
  std::size_t at = 2;
  while (at < std::min(text.size(), control_sequence_bytes_max) && text[at] >= ' ' &&
         text[at] < '@') {
    ++at;
  }
  return at;
}

/// 0 unless the text begins with a whole one.
std::size_t control_sequence_length(std::string_view text) {
  const std::size_t last = text.starts_with("\x1b[") ? final_byte_offset(text) : text.size();
  return last < text.size() && text[last] >= '@' && text[last] <= '~' ? last + 1 : 0;
}

bool may_be_unfinished(std::string_view rest) {
  if (rest.starts_with("\x1b[")) {
    return final_byte_offset(rest) == rest.size();
  }
  const auto is_high = [](char byte) { return static_cast<unsigned char>(byte) >= 0x80; };
  return rest == "\r" || rest == "\x1b" ||
         (rest.size() < 4 && std::ranges::all_of(rest, is_high) && printable_length(rest) == 0);
}

}  // namespace

OutputText text_of_output(std::string_view output, bool is_whole) {
  std::string text;
  std::string_view rest = output;
  while (!rest.empty() && (is_whole || !may_be_unfinished(rest))) {
    std::size_t length = control_sequence_length(rest);
    if (rest.front() == '\r') {
      text += '\n';
      length = rest.starts_with("\r\n") ? 2 : 1;
    } else if (length == 0) {
      length = std::max<std::size_t>(printable_length(rest), 1);
      text += escaped(rest.substr(0, length), "\n\t");
    }
    rest.remove_prefix(length);
  }
  return {std::move(text), output.size() - rest.size()};
}

}  // namespace troupe::base
