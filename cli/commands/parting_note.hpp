#pragma once

#include <array>
#include <csignal>
#include <functional>
#include <string>

namespace troupe::cli {

/// While it lives, SIGINT, SIGTERM and SIGHUP write a text to standard error before they end the
/// program.
///
/// Not thread-safe. A process has at most one at a time.
class PartingNote {
 public:
  /// What SIGPIPE does, as after `| head`. A command that only reads has nothing to say then.
  enum class ClosedPipe : bool { is_silent, parts };

  explicit PartingNote(ClosedPipe closed_pipe = ClosedPipe::is_silent);
  ~PartingNote();
  PartingNote(const PartingNote&) = delete;
  PartingNote& operator=(const PartingNote&) = delete;

  /// Runs `step`, and takes the text that it returns. A first signal waits until then, so the text
  /// always fits what the program has done. A second one ends the program at once.
  void renew(const std::function<std::string()>& step) const;

 private:
  std::array<struct sigaction, 4> former_{};
};

}  // namespace troupe::cli
