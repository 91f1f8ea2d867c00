#pragma once

#include <cstdint>

#include "base/clock.hpp"

namespace troupe::actors {

/// Which work of an actor a drain waits for.
struct DrainTerms {
  /// A handler that writes a stream counts until its class's `stream_drain_time` after this time.
  base::TimePoint began_at{};
  bool counts_streams = true;
  /// Only the handlers count that are open when the wait begins. The actor works on.
  bool is_for_open_handlers = false;
  bool counts_children = true;  ///< their messages and handlers, and those of their descendants
  bool counts_jobs = false;     ///< those that it has sent, and that run on this node
};

/// The work that would be cut off if an actor ended now.
struct OpenWork {
  /// Coroutines, and requests whose ReplyTo has not answered. A request does not count once its
  /// asker has gone, unless its coroutine may have effects.
  std::uint32_t handlers = 0;
  bool has_more = false;    ///< an admitted message, or an answer of `once`, is on its way
  bool awaits_job = false;  ///< if the terms count jobs
  bool has_busy_children = false;
  std::uint32_t of_children = 0;  ///< their messages and handlers, as they last reported them

  [[nodiscard]] bool has_own() const { return handlers > 0 || has_more || awaits_job; }
  [[nodiscard]] bool is_quiet() const { return !has_own() && !has_busy_children; }
};

/// The messages of an actor that a drain holds.
struct HeldMail {
  bool is_alive = false;
  std::uint64_t waiting = 0;   ///< not admitted
  std::uint64_t admitted = 0;  ///< and not begun yet
  bool is_full = false;        ///< it has as many admitted ones as its mailbox takes
  bool has_coroutine = false;  ///< also one for which no drain waits
  bool is_unsaved = false;     ///< so messages that it has sent may not have left yet
};

}  // namespace troupe::actors
