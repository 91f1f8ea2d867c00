#include "actors/coroutine/trampoline.hpp"

#include <utility>

namespace troupe::actors::detail {

/// Resumes the tasks of one trampoline until they wait or end. Lives on the stack.
class Trampoline::Loop {
 public:
  explicit Loop(Trampoline& owner) : owner_(&owner), outer_(std::exchange(innermost(), this)) {
    owner.loop_ = this;
  }
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;
  ~Loop() { innermost() = outer_; }

  /// The loop to which the running task of `owner` returns, or null.
  static Loop* of(const Trampoline& owner) {
    // Each must name the other, because the address of either may have been used again.
    Loop* const loop = innermost();
    return loop != nullptr && loop == owner.loop_ && loop->owner_ == &owner ? loop : nullptr;
  }

  void run(std::coroutine_handle<> first) {
    for (next = first; next;) {
      std::exchange(next, nullptr).resume();
    }
  }

  std::coroutine_handle<> next;
  bool awaits_end = false;  ///< the coroutine that awaits the tasks is this loop's caller

 private:
  static Loop*& innermost() {
    static constinit thread_local Loop* loop = nullptr;
    return loop;
  }

  const Trampoline* owner_;
  Loop* outer_;
};

bool Trampoline::run(std::coroutine_handle<> task, std::coroutine_handle<> waiting) {
  reset(waiting);
  Loop loop{*this};
  loop.awaits_end = true;
  loop.run(task);
  return !loop.awaits_end;
}

void Trampoline::bounce(Call* frame) {
  Trampoline& self = *frame->owner;
  const auto next = std::coroutine_handle<>::from_address(frame->next);
  self.transfers_left_ = transfers_max;
  // Never the loop of other tasks: whoever has resumed these expects them to run until they wait.
  if (Loop* const loop = Loop::of(self)) {
    loop->next = next;
  } else {
    Loop{self}.run(next);
  }
}

void Trampoline::return_to_waiting(Call* frame) {
  const Trampoline& self = *frame->owner;
  Loop* const loop = Loop::of(self);
  if (loop != nullptr && loop->awaits_end) {
    loop->awaits_end = false;  // run() returns to that coroutine, so its stack does not grow either
  } else {
    std::coroutine_handle<>::from_address(self.waiting_).resume();
  }
}

}  // namespace troupe::actors::detail
