#pragma once

#include <coroutine>
#include <cstdint>

namespace troupe::actors::detail {

/// Bounds the stack of tasks that await each other. They share the trampoline of the outermost.
///
/// An `await_suspend` that returns the next coroutine relies on a tail call, and GCC makes none
/// below -O2. So each 64th transfer returns to a loop, which resumes the next task.
///
/// Not thread-safe, but the tasks may move between threads. A loop touches neither them nor their
/// trampoline once they wait, because another thread may already have resumed or destroyed them.
/// Most trampolines are never used, so only start() and run() initialise one.
class Trampoline {
 public:
  /// Runs the outermost task, which nobody awaits, until it waits or ends.
  void start(std::coroutine_handle<> task) {
    reset(nullptr);
    task.resume();
  }
  /// The same for the coroutine `waiting`, which is no task. Returns true if the task has ended
  /// within this call. Otherwise its end resumes `waiting`.
  [[nodiscard]] bool run(std::coroutine_handle<> task, std::coroutine_handle<> waiting);

  /// Returns what an `await_suspend` must return, so that the task `next` runs.
  [[nodiscard]] std::coroutine_handle<> transfer(std::coroutine_handle<> next) noexcept {
    if (--transfers_left_ == 0) [[unlikely]] {
      return call(&bounce, next);
    }
    return next;
  }
  /// Returns what the last `await_suspend` of the outermost task must return.
  [[nodiscard]] std::coroutine_handle<> finish() noexcept {
    return waiting_ == nullptr ? std::noop_coroutine() : call(&return_to_waiting, nullptr);
  }

 private:
  class Loop;
  /// Begins like the frame of a coroutine, as that of std::noop_coroutine() does. So its function
  /// runs after `await_suspend`, from where the exception of a coroutine can reach its resumer.
  /// A real coroutine would need memory at a point that must not fail.
  struct Call {
    void (*resume)(Call*);
    void (*destroy)(Call*);
    Trampoline* owner;
    void* next;
  };
  static constexpr std::uint32_t transfers_max = 64;

  void reset(std::coroutine_handle<> waiting) {
    waiting_ = waiting.address();
    loop_ = nullptr;
    transfers_left_ = transfers_max;
  }
  std::coroutine_handle<> call(void (*function)(Call*), std::coroutine_handle<> next) noexcept {
    static constinit thread_local Call frame{};  // the function reads it before anything else runs
    frame.resume = function;
    frame.owner = this;
    frame.next = next.address();
    return std::coroutine_handle<>::from_address(&frame);
  }
  static void bounce(Call* frame);
  static void return_to_waiting(Call* frame);

  void* waiting_;
  const Loop* loop_;  ///< the latest one, which may have ended
  std::uint32_t transfers_left_;
};

}  // namespace troupe::actors::detail
