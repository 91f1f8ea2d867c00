#include "cli/payload/json_splitter.hpp"

#include <string_view>
#include <utility>

#include "base/text/characters.hpp"
#include "cli/payload/payload_source.hpp"

namespace troupe::cli {

void JsonSplitter::add(std::string line, std::size_t number) {
  line_ = std::move(line) + '\n';
  at_ = 0;
  number_ = number;
}

std::optional<Checked<std::string>> JsonSplitter::next() {
  while (at_ < line_.size()) {
    const char c = line_[at_];
    if (value_.empty()) {
      if (skip_between(c)) {
        ++at_;
        continue;
      }
      begun_ = number_;
      if (position_ == Position::outside
              ? c != '{'
              : position_ == Position::after_element || c == ',' || c == ']' || c == '}') {
        const char* expected = position_ == Position::outside         ? "an object or an array"
                               : position_ == Position::after_element ? "',' or ']'"
                                                                      : "a value";
        return Problem{ExitCode::payload, "the input is not JSON, so the rest is not read",
                       std::string{"expected "} + expected + ", got '" +
                           base::abridged(line_.substr(at_, line_.size() - at_ - 1), 40) + "'",
                       "correct it"};
      }
    }
    if (take(c)) {
      position_ = position_ == Position::outside ? position_ : Position::after_element;
      return std::exchange(value_, {});
    }
    if (value_.size() > payload_bytes_max) {
      return Problem{ExitCode::payload, "the value is too long, so the rest is not read",
                     "a message has at most 16 MiB", "look for a missing bracket or quote"};
    }
  }
  return std::nullopt;
}

bool JsonSplitter::skip_between(char c) {
  if (c == '[' && position_ == Position::outside) {
    position_ = Position::before_first;
    begun_ = number_;
  } else if (c == ',' && position_ == Position::after_element) {
    position_ = Position::before_element;
  } else if (c == ']' &&
             (position_ == Position::before_first || position_ == Position::after_element)) {
    position_ = Position::outside;
  } else {
    return c == ' ' || c == '\t' || c == '\n';
  }
  return true;
}

bool JsonSplitter::take(char c) {
  const bool is_bare = depth_ == 0 && !is_in_text_;
  if (is_bare && !value_.empty() && std::string_view{",] \t\n"}.find(c) != std::string_view::npos) {
    return true;  // the end of a number or a word belongs to the array
  }
  value_ += c;
  ++at_;
  if (is_in_text_) {
    is_in_text_ = is_escaped_ || c != '"';
    is_escaped_ = !is_escaped_ && c == '\\';
    return !is_in_text_ && depth_ == 0;
  }
  is_in_text_ = c == '"';
  depth_ += c == '{' || c == '[' ? 1 : 0;
  if ((c != '}' && c != ']') || depth_ == 0) {
    return false;
  }
  --depth_;
  return depth_ == 0;
}

std::optional<Problem> JsonSplitter::problem_of_end() const {
  if (value_.empty() && position_ == Position::outside) {
    return std::nullopt;
  }
  return Problem{ExitCode::payload,
                 value_.empty() ? "the array has no end" : "the value that begins here has no end",
                 "the input ends before its closing bracket or quote",
                 "check that the file is whole"};
}

}  // namespace troupe::cli
