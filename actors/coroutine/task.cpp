#include "actors/coroutine/task.hpp"

#include <utility>

namespace troupe::actors::detail {

namespace {

/// With tail calls the stack never grows so far. So a function that resumes a task within that
/// task's own `await_suspend`, as a strand may, keeps it until it really waits.
constexpr std::uintptr_t task_stack_bytes_max = std::uintptr_t{64} << 10U;

std::uintptr_t stack_position() {
  return reinterpret_cast<std::uintptr_t>(__builtin_frame_address(0));
}

bool has_stack_grown_since(std::uintptr_t position) {
  return stack_position() + task_stack_bytes_max < position;
}

}  // namespace

/// Resumes coroutines until they wait or end. Lives on the stack. It serves the tasks of one
/// trampoline, or without an owner its first coroutine, which has none.
class Trampoline::Loop {
 public:
  // Inlined, GCC warns that `loop_` outlives it. But that is only compared; see of().
  [[gnu::noinline]] Loop(Trampoline* owner, std::coroutine_handle<> first)
      : owner_(owner), first_(first), outer_(std::exchange(innermost(), this)) {
    if (owner != nullptr) {
      owner->loop_ = this;
    }
  }
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;
  ~Loop() { innermost() = outer_; }

  /// Returns a handle that runs a new loop. That must be after `await_suspend`, or the exception of
  /// a later coroutine could not reach its resumer.
  static std::coroutine_handle<> begin(Trampoline* owner, std::coroutine_handle<> first) {
    // A real coroutine would need memory at a point that must not fail. So this begins like the
    // frame of one, as that of std::noop_coroutine() does.
    struct Frame {
      void (*resume)(Frame*) = [](Frame* self) { Loop{self->owner, self->first}.run(); };
      void (*destroy)(Frame*) = nullptr;
      Trampoline* owner = nullptr;
      std::coroutine_handle<> first;
    };
    static constinit thread_local Frame frame;  // each loop reads it before anything else runs
    frame.owner = owner;
    frame.first = first;
    return std::coroutine_handle<>::from_address(&frame);
  }

  /// The loop to which the running task of `owner` can return, or null. Never one behind that of
  /// other tasks: whoever has resumed these expects them to run until they wait.
  static Loop* of(const Trampoline& owner) {
    Loop* loop = innermost();
    while (loop != nullptr && loop->owner_ == nullptr) {
      loop = loop->outer_;
    }
    // Each must name the other, because the address of either may have been used again.
    return loop != nullptr && loop == owner.loop_ && loop->owner_ == &owner ? loop : nullptr;
  }
  /// The same for a coroutine that has no trampoline.
  static Loop* of(std::coroutine_handle<> coroutine) {
    Loop* outermost = nullptr;
    for (Loop* loop = innermost(); loop != nullptr && loop->owner_ == nullptr;
         loop = loop->outer_) {
      outermost = loop->first_ == coroutine ? loop : outermost;
    }
    return outermost;
  }
  /// False if the stack ends near a loop. Tasks of several trampolines may pass control to each
  /// other by tail calls, and a new loop for each turn would never leave the stack.
  static bool is_needed() {
    return innermost() == nullptr || has_stack_grown_since(innermost()->position_);
  }
  /// The same for tasks. They can leave the loops of other coroutines only by one of their own.
  static bool is_needed_by_tasks() {
    const Loop* loop = innermost();
    while (loop != nullptr && loop->owner_ == nullptr && loop->outer_ != nullptr) {
      loop = loop->outer_;
    }
    return loop == nullptr || has_stack_grown_since(loop->position_);
  }

  void run() {
    for (next_ = first_; next_;) {
      std::exchange(next_, nullptr).resume();
    }
  }
  std::coroutine_handle<> pass_to(std::coroutine_handle<> next) {
    if (!has_stack_grown_since(position_)) {
      return next;
    }
    next_ = next;
    return std::noop_coroutine();
  }
  /// Its tasks have ended, and this coroutine has awaited them.
  void serve(std::coroutine_handle<> coroutine) {
    owner_ = nullptr;
    first_ = coroutine;
  }

 private:
  static Loop*& innermost() {
    static constinit thread_local Loop* loop = nullptr;
    return loop;
  }

  std::uintptr_t position_ = stack_position();
  const Trampoline* owner_;
  std::coroutine_handle<> first_;
  std::coroutine_handle<> next_;
  Loop* outer_;
};

std::coroutine_handle<> Trampoline::bounce(std::coroutine_handle<> next) noexcept {
  transfers_left_ = transfers_max;
  if (Loop* const loop = Loop::of(*this)) {
    return loop->pass_to(next);
  }
  return Loop::is_needed_by_tasks() ? Loop::begin(this, next) : next;
}

std::coroutine_handle<> Trampoline::way_to_waiting() noexcept {
  const auto waiting = std::coroutine_handle<>::from_address(waiting_);
  // Or the loop of each task would stay on the stack, below the further awaits of `waiting`.
  if (Loop* const own = Loop::of(*this)) {
    own->serve(waiting);
  }
  if (Loop* const loop = Loop::of(waiting)) {
    return loop->pass_to(waiting);
  }
  return Loop::is_needed() ? Loop::begin(nullptr, waiting) : waiting;
}

}  // namespace troupe::actors::detail
