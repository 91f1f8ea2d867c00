#pragma once

// For handlers that run another program; installed as <troupe/program.hpp>.

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/state/job_context.hpp"
#include "base/clock.hpp"

namespace troupe::node {

/// How run_program() runs a program.
struct ProgramOptions {
  /// All of its standard input.
  std::string input{};
  /// Its working folder. Empty: that of the node.
  std::string folder{};
  /// Of the node's variables it gets only PATH, HOME, USER, LOGNAME, TMPDIR, TZ and the locale.
  /// This adds "NAME=VALUE", or for "NAME" the variable of the node.
  std::vector<std::string> environment{};
  /// The time between SIGTERM and SIGKILL, and for the rest of its group when it has exited.
  base::Duration grace = std::chrono::seconds{1};
  /// It is killed if it and its children have more memory. 0: no bound.
  std::uint64_t memory_bytes_max = 0;
  /// How much is kept of the end of its output.
  std::size_t output_bytes_max = std::size_t{64} << 10U;
  /// When it has exited, the rest of its process group gets any time, not only `grace`.
  bool waits_for_group = false;
  /// The rest of the group is killed at once instead. `waits_for_group` wins over it.
  bool kills_group_at_exit = false;
};

/// How a program has ended.
struct ProgramResult {
  /// After a signal, 128 and its number, as in a shell.
  int exit_code = 0;
  /// The signal that has ended it, or 0.
  int signal = 0;
  /// Whether its job was cancelled, or its time limit was over.
  bool was_stopped = false;
  /// The end of standard output and standard error together.
  std::string output{};
  /// The end of standard output alone.
  std::string standard_output{};
  /// One line for an exception or the log: "ffmpeg exited with 1: in.mp4: No such file or
  /// directory".
  std::string summary{};

  /// Whether it has exited with 0, and was not stopped.
  [[nodiscard]] bool ok() const { return exit_code == 0 && !was_stopped; }
};

/// Runs a program, and blocks until it has ended. There is no shell: each word is one argument, and
/// the first is looked up in PATH.
///
///   const auto ended = troupe::run_program({"ffmpeg", "-i", m.from, m.to}, job);
///   if (!ended.ok()) throw std::runtime_error{ended.summary};
///
/// The program has a process group of its own, and none of the node's descriptors. When the job's
/// stop token is set, the group gets SIGTERM, and SIGKILL after the grace. When the program exits,
/// the rest of the group has the grace to end by itself. If it must be killed then, the program has
/// failed, as by SIGKILL. The group ends with the node, also by `kill -9`. Thread-safe.
///
/// Throws std::runtime_error if the program cannot start, and std::logic_error in a handler that
/// has neither `own_thread` nor `own_process`. If the node lacks processes or descriptors, a job
/// gets a RetryAfter, and so uses no attempt.
[[nodiscard]] ProgramResult run_program(const std::vector<std::string>& command,
                                        const actors::JobContext& job = {},
                                        const ProgramOptions& options = {});

}  // namespace troupe::node

namespace troupe {

using node::ProgramOptions;
using node::ProgramResult;
using node::run_program;

}  // namespace troupe
