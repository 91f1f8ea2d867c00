#pragma once

#include <sys/types.h>

#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/errors.hpp"

namespace troupe::cli {

/// A program to start; the first word is its path.
struct ChildCommand {
  std::string name;
  std::vector<std::string> words;
};

struct ChildEnd {
  std::string name;
  std::string how;  ///< "exit code 3", "signal 9"
};

/// Child processes that never outlive this one. SIGINT, SIGTERM and SIGHUP are forwarded to them as
/// SIGTERM, a second signal as SIGKILL.
///
/// Not thread-safe. One object for each process, because signals are global. The destructor kills
/// all children that still run.
class Children {
 public:
  Children();
  ~Children();
  Children(const Children&) = delete;
  Children& operator=(const Children&) = delete;

  /// Fails with not_found if the program cannot be executed, or unavailable if there is no new
  /// process.
  base::Result<void> start(const ChildCommand& command);
  /// Handles the signals that have arrived. Does not wait.
  void poll();
  /// Waits for at least one signal and handles it.
  void wait();
  /// Stops the children, as a signal would.
  void stop();

  /// Whether a signal or stop() asked the children to stop.
  [[nodiscard]] bool stop_requested() const { return stop_requested_; }
  [[nodiscard]] std::size_t running() const { return running_.size(); }
  /// The children that have ended since the last call.
  [[nodiscard]] std::vector<ChildEnd> take_ended() { return std::exchange(ended_, {}); }

 private:
  struct Signals;

  void expect_signal();
  void reap();

  std::unique_ptr<Signals> signals_;
  std::map<pid_t, std::string> running_;
  std::vector<ChildEnd> ended_;
  bool stop_requested_ = false;
};

}  // namespace troupe::cli
