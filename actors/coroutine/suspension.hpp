#pragma once

#include <coroutine>
#include <cstdint>
#include <functional>
#include <string_view>

#include "base/clock.hpp"
#include "base/ids.hpp"

namespace troupe::actors {

class ActorCell;

/// Resumes a waiting coroutine in its actor, by a control message. Cheap to copy. After the actor's
/// end, resume() does nothing.
class Suspension {
 public:
  Suspension() = default;

  /// Suspends a coroutine of the actor that runs on this thread. Call it in await_suspend. Throws
  /// std::logic_error outside of an actor.
  [[nodiscard]] static Suspension of_current_actor(std::coroutine_handle<> waiting);

  /// For awaiters that need not wait. Returns true if the actor's turn is over: the coroutine is
  /// then suspended, and continues after other actors have run.
  [[nodiscard]] static bool pause_if_due(std::coroutine_handle<> running);

  /// Call it before this thread blocks in the function `what`. Throws std::logic_error in an actor
  /// that shares the system's workers.
  static void check_may_block(std::string_view what);
  /// Blocks this thread for at most `timeout`, by `block`, which returns whether the wait is over.
  /// The thread of a test runs its simulation instead; see Simulation::wait_for_anybody().
  static void block_thread(std::string_view what, const std::function<bool(base::Duration)>& block,
                           base::Duration timeout);

  /// The coroutine only waits for input, so a drain need not wait for it. In the actor's turn.
  void mark_idle() const;

  /// Resumes the coroutine. Only the first call has an effect. Thread-safe.
  void resume() const;

  explicit operator bool() const { return cell_ != nullptr; }

 private:
  ActorCell* cell_ = nullptr;
  base::ActorId actor_;
  std::uint64_t token_ = 0;
};

}  // namespace troupe::actors
