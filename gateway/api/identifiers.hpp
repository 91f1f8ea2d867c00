#pragma once

#include <set>
#include <string>

namespace troupe::node::gateway {

/// A name of Troupe, such as "ask/account/*/Get", with only the signs that OpenAPI allows.
[[nodiscard]] std::string identifier_of(std::string text);

/// Identifiers that stay apart in a generated client, which writes them in camel case or snake
/// case. Not thread-safe.
class Identifiers {
 public:
  /// Returns false if one is taken that differs only in case and signs.
  [[nodiscard]] bool take(const std::string& identifier);
  /// Appends a number if that is needed.
  [[nodiscard]] std::string take_fresh(const std::string& identifier);

 private:
  std::set<std::string> taken_;  ///< only their letters and digits, in lower case
};

}  // namespace troupe::node::gateway
