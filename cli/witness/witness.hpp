#pragma once

#include <sys/types.h>

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "base/cgroup.hpp"
#include "base/errors.hpp"
#include "protocol/witness_protocol.hpp"

namespace troupe::cli {

/// Runs a program as its child, and learns from it which nodes it has. It passes signals on, and
/// reaps orphans, so it can be process 1 of a container.
///
/// Not thread-safe. Blocks the signals of its thread for good, so make it before any other thread.
class Witness {
 public:
  using Warn = std::function<void(const std::string& text)>;

  explicit Witness(Warn warn);
  ~Witness();
  Witness(const Witness&) = delete;
  Witness& operator=(const Witness&) = delete;

  /// Searches the first word in PATH. Fails with not_found, or with refused if it cannot be run.
  base::Result<void> start(const std::vector<std::string>& words);
  /// Returns when no thread of the child is left: its exit code, or 128 and its signal.
  int wait(const base::Clock& clock);
  /// After wait(): whether the kernel has killed the child for lack of memory.
  [[nodiscard]] bool is_oom_kill() const { return is_oom_kill_; }
  /// The last note of each node of the child.
  [[nodiscard]] const std::map<std::string, node::control::WitnessNote>& notes() const {
    return notes_;
  }

 private:
  [[nodiscard]] std::string socket_name() const;
  void read_notes();
  void pass_signals_on() const;

  const Warn warn_;
  int signals_ = -1;
  int socket_ = -1;
  pid_t child_ = 0;
  std::map<std::string, node::control::WitnessNote> notes_;
  bool has_warned_ = false;
  base::OomWatch oom_;
  bool is_oom_kill_ = false;
};

}  // namespace troupe::cli
