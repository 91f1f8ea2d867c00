#pragma once

#include <cstddef>
#include <cstdint>

namespace troupe::actors {

/// The jobs of one outbox, and the bytes of their messages in memory.
struct JobLoad {
  std::size_t all = 0;
  std::size_t all_bytes = 0;
  std::size_t fresh = 0;  ///< they have neither begun nor paused here
  std::size_t fresh_bytes = 0;
  std::size_t used = 0;  ///< the others
  std::size_t used_bytes = 0;
  std::size_t paused = 0;   ///< those of them that have paused
  std::uint64_t begun = 0;  ///< runs, since the actor has started
  // The sums of what the jobs that run have told JobContext::progress().
  std::uint64_t progress_done = 0;
  std::uint64_t progress_total = 0;
  std::size_t history_bytes = 0;  ///< of their AttemptLogs and checkpoints
};

}  // namespace troupe::actors
