#include "gateway/api/identifiers.hpp"

#include <algorithm>
#include <utility>

#include "base/text/classic_locale.hpp"
#include "gateway/api/route.hpp"

namespace troupe::node::gateway {

std::string identifier_of(std::string text) {
  std::erase(text, '*');
  std::ranges::replace(text, '|', '/');
  text = url_encoded(text);
  std::ranges::replace_if(text, [](char c) { return c == '/' || c == '%'; }, '_');
  return text.empty() ? "_" : text;
}

bool Identifiers::take(const std::string& identifier) {
  std::string letters;
  for (const char c : identifier) {
    if (const auto byte = static_cast<unsigned char>(c); base::is_ascii_letter_or_digit(byte)) {
      letters += base::ascii_lower(byte);
    }
  }
  return taken_.insert(std::move(letters)).second;
}

std::string Identifiers::take_fresh(const std::string& identifier) {
  std::string fresh = identifier;
  for (int number = 2; !take(fresh); ++number) {
    fresh = identifier + "_" + std::to_string(number);
  }
  return fresh;
}

}  // namespace troupe::node::gateway
