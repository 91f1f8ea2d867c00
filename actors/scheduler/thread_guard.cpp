#include "actors/scheduler/thread_guard.hpp"

#include <sys/mman.h>

#include <atomic>
#include <csignal>
#include <cstddef>

namespace troupe::actors {

namespace {

std::atomic<void (*)()> at_thread_end{nullptr};

class ThreadGuard {
 public:
  ThreadGuard() {
    stack_t stack{};
    if (::sigaltstack(nullptr, &stack) != 0 || (stack.ss_flags & SS_DISABLE) == 0) {
      return;  // a sanitizer has brought one
    }
    memory_ = ::mmap(nullptr, stack_bytes, PROT_READ | PROT_WRITE,
                     MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
    if (memory_ != MAP_FAILED) {
      stack = {.ss_sp = memory_, .ss_flags = 0, .ss_size = stack_bytes};
      (void)::sigaltstack(&stack, nullptr);
    }
  }
  ~ThreadGuard() {
    if (auto* const function = at_thread_end.load()) {
      function();
    }
    // This fails while the stack is in use: a signal handler has called exit().
    const stack_t none{.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
    if (memory_ != MAP_FAILED && ::sigaltstack(&none, nullptr) == 0) {
      ::munmap(memory_, stack_bytes);
    }
  }
  ThreadGuard(const ThreadGuard&) = delete;
  ThreadGuard& operator=(const ThreadGuard&) = delete;

 private:
  /// The user's signal handlers run on it, too. It costs memory only then.
  static constexpr std::size_t stack_bytes = std::size_t{1} << 20U;

  void* memory_ = MAP_FAILED;
};

}  // namespace

void guard_this_thread() {
  static thread_local const ThreadGuard guard;
}

void call_at_end_of_guarded_threads(void (*function)()) {
  at_thread_end = function;
}

}  // namespace troupe::actors
