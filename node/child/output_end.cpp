#include "node/child/output_end.hpp"

#include <algorithm>

#include "base/text/characters.hpp"
#include "base/text/output_text.hpp"

namespace troupe::node {

namespace {

/// A reason is cut after 1,024 bytes, and the end of an output says the most.
constexpr std::size_t last_words_bytes_max = 700;

std::string_view last_bytes(std::string_view text, std::size_t bytes_max) {
  return text.substr(text.size() - std::min(text.size(), bytes_max));
}

}  // namespace

void OutputEnd::add(std::string_view part) {
  text_ += last_bytes(part, bytes_max_);
  if (text_.size() / 2 >= bytes_max_) {
    text_.erase(0, text_.size() - bytes_max_);
  }
}

std::string_view OutputEnd::text() const {
  return last_bytes(text_, bytes_max_);
}

std::string with_last_words(const std::string& what, std::string_view output) {
  std::string text = base::text_of_output(output, true).text;
  text.erase(text.find_last_not_of(" \t\n") + 1);
  std::string line;
  for (const char letter : last_bytes(text, 2 * last_words_bytes_max)) {
    if (letter != '\n') {
      line += letter == '\t' ? ' ' : letter;
    } else if (!line.empty() && !line.ends_with(" | ")) {
      line += " | ";
    }
  }
  std::string_view words = last_bytes(line, last_words_bytes_max);
  while (!words.empty() && base::printable_length(words) == 0) {
    words.remove_prefix(1);  // the cut was inside a character
  }
  return words.empty() ? what
                       : what + (words.size() < line.size() ? ": …" : ": ") + std::string{words};
}

}  // namespace troupe::node
