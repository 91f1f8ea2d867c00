#pragma once

#include <functional>

#include "base/clock.hpp"

namespace troupe::actors {

/// Runs functions that block, away from the workers: on threads, or in a simulation.
class BlockingRunner {
 public:
  /// Neither function may throw.
  struct Work {
    /// May block, and may go on after close(). So it owns all that it uses.
    std::function<void()> call;
    /// Follows `call`, but never after close() has returned. It may start() other work.
    std::function<void()> done;
    /// For so long its caller still waits.
    base::Duration time_left{};
  };

  virtual ~BlockingRunner() = default;

  /// Begins the work soon, beside all other work: the caller bounds how much that is. Returns false
  /// after close(), or if the process gets no thread.
  [[nodiscard]] virtual bool start(Work work) = 0;
  /// Drops the work that has not begun, and waits for no `call`. May be called several times.
  virtual void close() = 0;
};

}  // namespace troupe::actors
