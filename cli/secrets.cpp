#include "cli/secrets.hpp"

#include <algorithm>

#include "base/text/classic_locale.hpp"

namespace troupe::cli {

namespace {

bool is_secret_flag(std::string_view word) {
  return word == "--password" || word == "--token" || word == "--secret";
}

/// A token has 43 letters of base64url, and a key 40 of Z85.
bool has_form_of_key(std::string_view text) {
  const auto has_only = [&](std::string_view signs) {
    return std::ranges::all_of(
        text, [&](char c) { return base::is_ascii_letter_or_digit(c) || signs.contains(c); });
  };
  // Of 40 random letters, about 14 are capitals. A path or a name has few.
  constexpr std::ptrdiff_t capitals_min = 5;
  return std::ranges::count_if(text, base::is_ascii_upper) >= capitals_min &&
         ((text.size() == 43 && has_only("-_")) ||
          (text.size() == 40 && has_only(".-:+=^!/*?&<>()[]{}@%$#")));
}

/// Finds it in USER:PASSWORD@HOST, also if the scheme is missing or mistyped.
void add_password_of_url(std::string_view word, std::vector<Secret>& secrets) {
  const std::size_t at = word.rfind('@');
  const std::size_t scheme_end = word.find(":/");
  const bool has_scheme =
      scheme_end < at && scheme_end == word.find(':') && word.find(':', scheme_end + 1) < at;
  const std::size_t colon = word.find(':', has_scheme ? scheme_end + 1 : 0);
  // JSON with an e-mail address, and the ids of jobs, are no URLs.
  if (at == std::string_view::npos || colon >= at - std::min<std::size_t>(at, 1) ||
      word.substr(0, colon).find_first_of("\"{") != std::string_view::npos ||
      (!has_scheme && (word.substr(colon).starts_with("://") ||
                       word.substr(0, colon).find('/') != std::string_view::npos))) {
    return;
  }
  // With its @, so that a password such as "troupe" leaves the rest of the error readable.
  secrets.push_back({std::string{word.substr(colon + 1, at - colon)}, "***@"});
}

}  // namespace

std::vector<Secret> passwords_in(const std::vector<std::string>& words) {
  std::vector<Secret> secrets;
  for (std::size_t at = 0; at < words.size(); ++at) {
    const std::string& word = words[at];
    std::string lower = word;
    std::ranges::transform(lower, lower.begin(), base::ascii_lower);
    for (const std::string_view key : {"password=", "passwd=", "pwd=", "token=", "secret="}) {
      if (const std::size_t begin = lower.find(key); begin != std::string::npos) {
        secrets.push_back({word.substr(begin), word.substr(begin, key.size()) + "***"});
      }
    }
    add_password_of_url(word, secrets);
    if (at > 0 && is_secret_flag(words[at - 1]) && !word.empty()) {
      secrets.push_back({word});
    }
  }
  return secrets;
}

std::vector<Secret> key_texts_in(const std::vector<std::string>& words) {
  std::vector<Secret> secrets;
  for (const std::string& word : words) {
    // npos + 1 is the whole word. A blank follows "Bearer".
    for (const std::string& text :
         {word, word.substr(word.find('=') + 1), word.substr(word.rfind(' ') + 1)}) {
      if (has_form_of_key(text)) {
        secrets.push_back({text});
        break;
      }
    }
  }
  return secrets;
}

std::string without_secrets(std::string text, const std::vector<Secret>& secrets) {
  for (const Secret& secret : secrets) {
    for (std::size_t at = text.find(secret.text); at != std::string::npos;
         at = text.find(secret.text, at + secret.shown.size())) {
      text.replace(at, secret.text.size(), secret.shown);
    }
  }
  return text;
}

}  // namespace troupe::cli
