#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace troupe::testing::detail {

/// The exceptions of the code under test that fail the test. The runtime catches them, and a
/// restart would hide them. Not thread-safe.
class UnexpectedExceptions {
 public:
  /// Later exceptions whose text contains `part` are expected.
  void allow(std::string part);
  /// `thrower` is for example "account/ada on Deposit". Prints a new text at once, because another
  /// failure or an exit may end the test before take(). Keeps at most 20 different texts.
  void note(std::string_view thrower, std::string_view text);
  /// Why the test fails, or nothing. Forgets what it has returned.
  [[nodiscard]] std::string take();

  [[nodiscard]] bool empty() const { return throwers_.empty(); }

 private:
  std::vector<std::string> allowed_;
  std::map<std::string, std::string> throwers_;  ///< the first one of each text
};

}  // namespace troupe::testing::detail
