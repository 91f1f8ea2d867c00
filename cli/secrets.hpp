#pragma once

#include <string>
#include <vector>

// A password in the wrong place of a command line would come back in the error, and so reach a log.

namespace troupe::cli {

/// A part of the command line, and what an error shows instead.
struct Secret {
  std::string text;
  std::string shown = "***";
};

/// The passwords of URLs and of "password=", and the values of flags such as --token.
[[nodiscard]] std::vector<Secret> passwords_in(const std::vector<std::string>& words);
/// The words, or their values behind "=", that have the form of a token or a secret key. An id may
/// have that form too, so pass only words that are no ids.
[[nodiscard]] std::vector<Secret> key_texts_in(const std::vector<std::string>& words);

[[nodiscard]] std::string without_secrets(std::string text, const std::vector<Secret>& secrets);

}  // namespace troupe::cli
