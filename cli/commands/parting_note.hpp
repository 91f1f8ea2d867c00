#pragma once

#include <array>
#include <csignal>
#include <functional>
#include <string>

namespace troupe::cli {

/// While it lives, SIGINT and SIGTERM write a text to standard error before they end the program.
///
/// Not thread-safe. A process has at most one at a time.
class PartingNote {
 public:
  PartingNote();
  ~PartingNote();
  PartingNote(const PartingNote&) = delete;
  PartingNote& operator=(const PartingNote&) = delete;

  /// Runs `step`, and takes the text that it returns. A first signal waits until then, so the text
  /// always fits what the program has done. A second one ends the program at once.
  void renew(const std::function<std::string()>& step) const;

 private:
  std::array<struct sigaction, 2> former_{};
};

}  // namespace troupe::cli
