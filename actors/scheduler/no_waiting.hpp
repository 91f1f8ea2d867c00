#pragma once

#include <utility>

namespace troupe::actors {

/// A scope in which the thread that runs the timers calls user code. No timeout could end a wait
/// there, so the get() of an ask or a send refuses to wait.
class NoWaiting {
 public:
  NoWaiting() : was_active_(std::exchange(is_active_here, true)) {}
  ~NoWaiting() { is_active_here = was_active_; }
  NoWaiting(const NoWaiting&) = delete;
  NoWaiting& operator=(const NoWaiting&) = delete;

  [[nodiscard]] static bool is_active() { return is_active_here; }

 private:
  [[gnu::visibility("default")]]
  static inline constinit thread_local bool is_active_here = false;
  const bool was_active_;
};

}  // namespace troupe::actors
