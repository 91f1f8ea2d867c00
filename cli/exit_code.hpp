#pragma once

namespace troupe::cli {

/// Scripts rely on these numbers. Those from 64 up follow sysexits.h.
enum class ExitCode : int {
  done = 0,
  negative = 1,       ///< the answer is no: a refusal, not ready, not balanced
  partly_done = 2,    ///< some lines failed, or a drain left something behind
  usage = 64,         ///< the command line itself
  payload = 65,       ///< JSON that does not fit the message
  input_file = 66,    ///< @file or standard input cannot be read
  unknown = 68,       ///< no such actor, node, kind or message
  unreachable = 69,   ///< no node answers
  internal = 70,      ///< a bug of Troupe
  in_doubt = 74,      ///< it may have run, and is not safe to repeat
  try_again = 75,     ///< timeout, full mailbox, lost node; it is safe to repeat
  version = 76,       ///< no common version of the protocol
  not_allowed = 77,   ///< the node does not allow it
  configuration = 78  ///< environment or cluster name
};

}  // namespace troupe::cli
