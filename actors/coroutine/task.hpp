#pragma once

#include <coroutine>
#include <cstdint>
#include <exception>
#include <optional>
#include <stdexcept>
#include <type_traits>
#include <utility>

#include "actors/message/block_pool.hpp"
#include "base/check.hpp"

// Some older compilers destroy a temporary in a line with co_await twice, without a warning.
#if defined(__clang__) ? __clang_major__ < 22 : __GNUC__ < 16
#error "Troupe needs GCC 16 or Clang 22, or newer. Choose one, as with CXX=clang++-22 in a new build folder"
#endif

namespace troupe::actors {

template <class T = void>
class Task;

namespace detail {

/// Bounds the stack of tasks that await each other. They share the trampoline of the outermost.
///
/// An `await_suspend` that returns the next coroutine relies on a tail call, and GCC makes none
/// below -O2. So each 64th transfer looks at the stack. If that has grown, the transfer returns to a
/// loop, which resumes the next task. The functions return what `await_suspend` must return.
///
/// Not thread-safe, but the tasks may move between threads. A loop touches neither them nor their
/// trampoline once they wait, because another thread may already have resumed or destroyed them.
/// Most trampolines are never used, so one is initialised only when its task begins.
class Trampoline {
 public:
  /// Runs the outermost task, which nobody awaits, until it waits or ends.
  void start(std::coroutine_handle<> task) {
    reset(nullptr);
    task.resume();
  }
  /// For a task that `waiting` awaits, which has no trampoline to share. The task does not begin
  /// yet, because a program's awaiter may give the result to another thread.
  [[nodiscard]] std::coroutine_handle<> enter(std::coroutine_handle<> task,
                                              std::coroutine_handle<> waiting) {
    reset(waiting);
    return task;
  }
  [[nodiscard]] std::coroutine_handle<> transfer(std::coroutine_handle<> next) noexcept {
    if (--transfers_left_ == 0) [[unlikely]] {
      return bounce(next);
    }
    return next;
  }
  /// At the end of the outermost task.
  [[nodiscard]] std::coroutine_handle<> finish() noexcept {
    return waiting_ == nullptr ? std::noop_coroutine() : way_to_waiting();
  }

 private:
  class Loop;
  static constexpr std::uint32_t transfers_max = 64;

  void reset(std::coroutine_handle<> waiting) {
    waiting_ = waiting.address();
    loop_ = nullptr;
    transfers_left_ = transfers_max;
  }
  std::coroutine_handle<> bounce(std::coroutine_handle<> next) noexcept;
  std::coroutine_handle<> way_to_waiting() noexcept;

  void* waiting_;
  const Loop* loop_;  ///< the latest one, which may have ended
  std::uint32_t transfers_left_;
};

class TaskPromiseBase {
 public:
  static void* operator new(std::size_t bytes) { return allocate_frame(bytes); }
  static void operator delete(void* frame, std::size_t bytes) { free_frame(frame, bytes); }

  std::suspend_always initial_suspend() noexcept { return {}; }

  struct FinalAwaiter {
    bool await_ready() noexcept { return false; }
    template <class Promise>
    std::coroutine_handle<> await_suspend(std::coroutine_handle<Promise> finished) noexcept {
      TaskPromiseBase& promise = finished.promise();
      return promise.waiting_ ? promise.trampoline_->transfer(promise.waiting_)
                              : promise.own_trampoline_.finish();
    }
    void await_resume() noexcept {}
  };
  FinalAwaiter final_suspend() noexcept { return {}; }

  void unhandled_exception() noexcept { exception_ = std::current_exception(); }
  /// Makes this the outermost task.
  Trampoline& begin_alone() { return *(trampoline_ = &own_trampoline_); }
  template <class Promise>
  Trampoline& begin_within(std::coroutine_handle<Promise> waiting) {
    waiting_ = waiting;
    return *(trampoline_ = waiting.promise().trampoline_);
  }
  void rethrow() const {
    if (exception_) {
      std::rethrow_exception(exception_);
    }
  }

 private:
  std::coroutine_handle<> waiting_;  ///< the task that awaits this one, if any
  std::exception_ptr exception_;
  Trampoline* trampoline_;  ///< set when the task begins
  Trampoline own_trampoline_;
};

template <class T>
class TaskPromise : public TaskPromiseBase {
 public:
  TaskPromise() noexcept {}  // `= default` would fill the trampoline with zeros
  Task<T> get_return_object();
  template <class Value>
  void return_value(Value&& value) {
    value_.emplace(std::forward<Value>(value));
  }
  T take() {
    rethrow();
    return std::move(*value_);
  }

 private:
  std::optional<T> value_;
};

template <>
class TaskPromise<void> : public TaskPromiseBase {
 public:
  TaskPromise() noexcept {}
  Task<void> get_return_object();
  void return_void() {}
  void take() const { rethrow(); }
};

template <class T>
struct TaskAwaiter {
  std::coroutine_handle<TaskPromise<T>> task;

  bool await_ready() const { return false; }
  template <class Outer>
  std::coroutine_handle<> await_suspend(std::coroutine_handle<TaskPromise<Outer>> waiting) {
    return task.promise().begin_within(waiting).transfer(task);
  }
  /// For a coroutine of another library, or a program's awaiter around this one.
  std::coroutine_handle<> await_suspend(std::coroutine_handle<> waiting) {
    return task.promise().begin_alone().enter(task, waiting);
  }
  T await_resume() { return task.promise().take(); }
};

}  // namespace detail

/// A coroutine that starts when it is awaited, and returns one value or throws. A handler may
/// return a Task; it then runs in its actor. Move-only; owns its frame; not thread-safe.
template <class T>
class [[nodiscard]] Task {
 public:
  using promise_type = detail::TaskPromise<T>;
  using Value = T;

  Task() = default;
  explicit Task(std::coroutine_handle<promise_type> handle) : handle_(handle) {}
  Task(Task&& other) noexcept : handle_(std::exchange(other.handle_, nullptr)) {}
  Task& operator=(Task other) noexcept {
    std::swap(handle_, other.handle_);
    return *this;
  }
  ~Task() {
    if (handle_) {
      std::exchange(handle_, nullptr).destroy();
    }
  }

  /// Runs the task until it first suspends. For code that starts a coroutine without awaiting it.
  /// Throws std::logic_error if it is empty or has ended.
  void start() {
    if (done()) [[unlikely]] {
      throw std::logic_error{"a task is started that is empty, or has ended"};
    }
    handle_.promise().begin_alone().start(handle_);
  }
  [[nodiscard]] bool done() const { return !handle_ || handle_.done(); }
  /// Returns the value of a finished task, once, or rethrows its exception.
  /// Throws std::logic_error for any other task.
  T take() {
    if (!handle_ || !handle_.done()) [[unlikely]] {
      throw std::logic_error{"take() of a task that is empty, or has not ended: co_await it"};
    }
    return handle_.promise().take();
  }

  /// Throws std::logic_error if the task is empty or was awaited before.
  auto operator co_await() {
    if (done()) [[unlikely]] {
      throw std::logic_error{"a task is awaited that is empty, or has been awaited before"};
    }
    return detail::TaskAwaiter<T>{handle_};
  }

 private:
  std::coroutine_handle<promise_type> handle_;
};

namespace detail {

template <class T>
Task<T> TaskPromise<T>::get_return_object() {
  return Task<T>{std::coroutine_handle<TaskPromise<T>>::from_promise(*this)};
}
inline Task<void> TaskPromise<void>::get_return_object() {
  return Task<void>{std::coroutine_handle<TaskPromise<void>>::from_promise(*this)};
}

template <class T>
struct IsTask : std::false_type {};
template <class T>
struct IsTask<Task<T>> : std::true_type {};

}  // namespace detail

}  // namespace troupe::actors
