#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <coroutine>
#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/coroutine/pause.hpp"
#include "actors/coroutine/suspension.hpp"
#include "base/mutex.hpp"
#include "base/outcome.hpp"

namespace troupe::actors {

/// A bounded queue of values between actors and threads of one process (Hoare's CSP, 1978).
///
/// Thread-safe, with any number of senders and receivers. Each value goes to one receiver, in
/// order. A Channel is a handle: copies refer to the same queue, which lives until its last copy
/// and operation have ended.
///
/// - The queue holds `capacity` values. With 0, each send waits for a receiver.
/// - Senders wait while it is full, receivers while it is empty; first come, first served.
/// - After close(), sends fail. Receivers get the remaining values, and then nothing.
/// - If an actor stops while it waits to send, its value is not sent. If it was just given a value,
///   the value returns to the front of the queue, which may then exceed its capacity.
///
/// `Wake` resumes a waiting coroutine. Only tests use another type than Suspension.
template <class T, class Wake = Suspension>
class Channel {
  struct State;
  struct Waiter;

 public:
  class SendAwaiter;
  class ReceiveAwaiter;
  template <class Awaiter>
  class Timed;

  struct Options {
    /// Whether a drain waits for a handler that waits in receive(). If not, it waits only while the
    /// channel has values, and then ends the handler.
    bool holds_drain = true;
  };
  /// The result of a send or a receive with a timeout.
  struct Attempt {
    /// `accepted`, `expired`, or `stopped` if the channel is closed.
    base::Outcome outcome = base::Outcome::expired;
    /// The value that was received, or the one that was not sent.
    std::optional<T> value;

    [[nodiscard]] bool ok() const { return outcome == base::Outcome::accepted; }
  };

  explicit Channel(std::size_t capacity) : Channel(capacity, Options{}) {}
  Channel(std::size_t capacity, Options options)
      : state_(std::make_shared<State>(capacity, options)) {}
  /// A move copies the handle, so that a channel is never empty.
  Channel(const Channel&) = default;
  Channel& operator=(const Channel&) = default;

  /// `co_await send(value)` returns true when the channel or a receiver has the value, and false if
  /// the channel is closed.
  template <class Value = T>
  requires std::is_convertible_v<Value, T>
  [[nodiscard]] SendAwaiter send(Value&& value) const {
    return {*state_, static_cast<T>(std::forward<Value>(value))};
  }
  /// `co_await receive()` returns a std::optional<T>. It is empty if the channel is closed and has
  /// no more values.
  [[nodiscard]] ReceiveAwaiter receive() const { return ReceiveAwaiter{*state_}; }

  /// The same with a timeout; `co_await` returns an Attempt. No value is lost: a send that fails
  /// gives its value back, and a receive that expires has taken none.
  template <class Value = T>
  requires std::is_convertible_v<Value, T>
  [[nodiscard]] Timed<SendAwaiter> send(Value&& value, base::WaitTime timeout) const {
    return {timeout, *state_, static_cast<T>(std::forward<Value>(value))};
  }
  [[nodiscard]] Timed<ReceiveAwaiter> receive(base::WaitTime timeout) const {
    return {timeout, *state_};
  }

  /// Returns false if the channel is full or closed, and leaves the value untouched.
  [[nodiscard]] bool try_send(T&& value) const;
  [[nodiscard]] bool try_send(const T& value) const {
    return try_send(T(value));  // braces would put a JSON document into a list
  }
  /// Returns nothing if no value is there now.
  [[nodiscard]] std::optional<T> try_receive() const;

  /// Like send() and receive(), for plain threads. Throws std::logic_error instead of blocking in
  /// an actor that shares the system's workers.
  [[nodiscard]] bool send_blocking(T value) const {
    return send_blocking(std::move(value), base::Duration::max()).ok();
  }
  [[nodiscard]] std::optional<T> receive_blocking() const {
    return receive_blocking(base::Duration::max()).value;
  }
  /// These timeouts are of real time. The thread of a test runs its simulation for so long.
  [[nodiscard]] Attempt send_blocking(T value, base::WaitTime timeout) const {
    return pass_blocking(std::addressof(value), timeout);
  }
  [[nodiscard]] Attempt receive_blocking(base::WaitTime timeout) const {
    return pass_blocking(nullptr, timeout);
  }

  /// Only the first call has an effect.
  void close() const;

  [[nodiscard]] bool is_closed() const;
  /// The number of values in the queue, without those of waiting senders.
  [[nodiscard]] std::size_t size() const;
  [[nodiscard]] std::size_t capacity() const { return state_->capacity; }
  [[nodiscard]] Options options() const { return state_->options; }

 private:
  /// Whether a coroutine that need not wait pauses, to let other actors run.
  static bool pauses(std::coroutine_handle<> coroutine) {
    if constexpr (requires { Wake::pause_if_due(coroutine); }) {
      return Wake::pause_if_due(coroutine);
    } else {
      return false;
    }
  }

  static void check_may_block(std::string_view what) {
    if constexpr (requires { Wake::check_may_block(what); }) {
      Wake::check_may_block(what);
    }
  }

  /// Sends `*sent`, or receives if that is null.
  [[nodiscard]] Attempt pass_blocking(T* sent, base::Duration timeout) const;

  /// For a waiter that is queued. If it throws, the waiter has left its queue.
  static void block(State& state, Waiter& waiter, bool is_sender, base::Duration timeout) {
    const auto wait = [&state, &waiter](base::Duration time) {
      constexpr base::Duration no_overflow = std::chrono::years{100};
      base::MutexLock lock(state.mutex);
      return waiter.is_done || (time > base::Duration{0} &&
                                waiter.thread->wait_for(lock, std::min(time, no_overflow),
                                                        [&waiter] { return waiter.is_done; }));
    };
    if constexpr (requires { Wake::block_thread("", wait, timeout); }) {
      try {
        Wake::block_thread(is_sender ? "send_blocking()" : "receive_blocking()", wait, timeout);
      } catch (...) {
        base::MutexLock lock(state.mutex);
        (void)(is_sender ? state.end_send(waiter) : state.end_receive(waiter));
        throw;
      }
    } else {
      (void)wait(timeout);
    }
  }

  std::shared_ptr<State> state_;
};

/// A sender or receiver that waits. It lives in an awaiter or on the stack of a blocked thread, and
/// leaves the queue before it is destroyed. The state's mutex guards it while it is queued.
template <class T, class Wake>
struct Channel<T, Wake>::Waiter {
  std::optional<T> value;  ///< the value to send, or the received one
  bool is_queued = false;
  bool is_done = false;
  bool is_sent = false;
  Wake coroutine;
  std::condition_variable_any* thread = nullptr;
  Waiter* previous = nullptr;
  Waiter* next = nullptr;
};

template <class T, class Wake>
struct Channel<T, Wake>::State : std::enable_shared_from_this<State> {
  /// First come, first served.
  struct Queue {
    Waiter* first = nullptr;
    Waiter* last = nullptr;

    void push(Waiter& waiter) {
      waiter.is_queued = true;
      waiter.previous = last;
      waiter.next = nullptr;
      (last != nullptr ? last->next : first) = &waiter;
      last = &waiter;
    }
    void remove(Waiter& waiter) {
      (waiter.previous != nullptr ? waiter.previous->next : first) = waiter.next;
      (waiter.next != nullptr ? waiter.next->previous : last) = waiter.previous;
      waiter.is_queued = false;
    }
  };

  State(std::size_t values_max, Options given) : capacity(values_max), options(given) {}

  /// Ends a wait. A thread is notified under the mutex, because its condition variable dies when
  /// the wait ends. A coroutine is resumed by the caller, after it has released the mutex, with the
  /// returned Wake.
  [[nodiscard]] Wake finish(Queue& queue, Waiter& waiter) TROUPE_REQUIRES(mutex) {
    queue.remove(waiter);
    waiter.is_done = true;
    if (waiter.thread != nullptr) {
      waiter.thread->notify_one();
    }
    return std::exchange(waiter.coroutine, Wake{});
  }

  /// Sends without waiting, if possible. Returns true if the send has ended; its result is in
  /// waiter.is_sent.
  bool send_now(Waiter& waiter, Wake& wake) TROUPE_REQUIRES(mutex) {
    waiter.is_sent = !is_closed && put(*waiter.value, wake);
    return is_closed || waiter.is_sent;
  }

  /// Moves from the value only if it returns true.
  bool put(T& value, Wake& wake) TROUPE_REQUIRES(mutex) {
    if (receivers.first != nullptr) {
      Waiter& receiver = *receivers.first;
      receiver.value.emplace(std::move(value));
      wake = finish(receivers, receiver);
      return true;
    }
    if (values.size() >= capacity) {
      return false;
    }
    values.push_back(std::move(value));
    return true;
  }

  /// Receives without waiting, if possible. Returns true if the wait is over; then `value` is empty
  /// if the channel is closed and has no more values.
  bool receive_now(std::optional<T>& value, Wake& wake) TROUPE_REQUIRES(mutex) {
    if (!values.empty()) {
      value.emplace(std::move(values.front()));
      values.pop_front();
      if (senders.first != nullptr && values.size() < capacity) {
        values.push_back(std::move(*senders.first->value));
        finish_sender(wake);
      }
      return true;
    }
    if (senders.first != nullptr) {
      value.emplace(std::move(*senders.first->value));
      finish_sender(wake);
      return true;
    }
    return is_closed;
  }

  void finish_sender(Wake& wake) TROUPE_REQUIRES(mutex) {
    Waiter& sender = *senders.first;
    sender.is_sent = true;
    wake = finish(senders, sender);
  }

  void abandon(Queue& queue, Waiter& waiter) TROUPE_REQUIRES(mutex) {
    if (waiter.is_queued) {
      queue.remove(waiter);
    }
  }

  // A timeout only wakes the waiter. What has happened is decided here, under the mutex, so a value
  // that was handed over in the meantime counts.
  Attempt end_send(Waiter& waiter) TROUPE_REQUIRES(mutex) {
    const base::Outcome failure = waiter.is_queued ? base::Outcome::expired : base::Outcome::stopped;
    abandon(senders, waiter);
    return waiter.is_sent ? Attempt{base::Outcome::accepted, std::nullopt}
                          : Attempt{failure, std::move(waiter.value)};
  }
  Attempt end_receive(Waiter& waiter) TROUPE_REQUIRES(mutex) {
    const base::Outcome failure = waiter.is_queued ? base::Outcome::expired : base::Outcome::stopped;
    abandon(receivers, waiter);
    return {waiter.value.has_value() ? base::Outcome::accepted : failure, std::move(waiter.value)};
  }

  const std::size_t capacity;
  const Options options;
  base::Mutex mutex;
  std::deque<T> values TROUPE_GUARDED_BY(mutex);
  Queue senders TROUPE_GUARDED_BY(mutex);
  Queue receivers TROUPE_GUARDED_BY(mutex);
  bool is_closed TROUPE_GUARDED_BY(mutex) = false;
};

/// The result of send(). Await it once, while the channel lives; from then on it keeps the channel
/// alive.
template <class T, class Wake>
class [[nodiscard]] Channel<T, Wake>::SendAwaiter {
 public:
  SendAwaiter(State& state, T&& value) : state_(&state) { waiter_.value.emplace(std::move(value)); }
  SendAwaiter(const SendAwaiter&) = delete;
  SendAwaiter& operator=(const SendAwaiter&) = delete;
  ~SendAwaiter() {
    if (waits_) {
      base::MutexLock lock(state_->mutex);
      state_->abandon(state_->senders, waiter_);
    }
  }

  /// Suspends first, so that one look under the lock is enough.
  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    Wake wake;
    {
      base::MutexLock lock(state_->mutex);
      if (!state_->send_now(waiter_, wake)) {
        waiter_.coroutine = Wake::of_current_actor(coroutine);
        keep_ = state_->shared_from_this();
        state_->senders.push(waiter_);
        waits_ = true;
        return true;
      }
    }
    if (wake) {
      wake.resume();
    }
    return pauses(coroutine);
  }
  [[nodiscard]] bool await_resume() {
    waits_ = false;
    return waiter_.is_sent;
  }
  /// For the sink of a pipeline.
  static base::Outcome troupe_outcome_of(bool is_sent) {
    return is_sent ? base::Outcome::accepted : base::Outcome::stopped;
  }

 private:
  friend class Timed<SendAwaiter>;
  State* state_;
  std::shared_ptr<State> keep_;  ///< while it waits
  Waiter waiter_;
  bool waits_ = false;
};

/// The result of receive(). Await it once, like the result of send().
template <class T, class Wake>
class [[nodiscard]] Channel<T, Wake>::ReceiveAwaiter {
 public:
  explicit ReceiveAwaiter(State& state) : state_(&state) {}
  ReceiveAwaiter(const ReceiveAwaiter&) = delete;
  ReceiveAwaiter& operator=(const ReceiveAwaiter&) = delete;
  ~ReceiveAwaiter() {
    if (waits_) {
      give_up();
    }
  }

  /// Suspends first, so that one look under the lock is enough.
  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    Wake wake;
    {
      base::MutexLock lock(state_->mutex);
      if (!state_->receive_now(waiter_.value, wake)) {
        waiter_.coroutine = Wake::of_current_actor(coroutine);
        keep_ = state_->shared_from_this();
        state_->receivers.push(waiter_);
        if constexpr (requires { wake.mark_idle(); }) {
          if (!state_->options.holds_drain) {
            waiter_.coroutine.mark_idle();
          }
        }
        waits_ = true;
        return true;
      }
    }
    if (wake) {
      wake.resume();
    }
    if (!pauses(coroutine)) {
      return false;
    }
    // If the actor ends during the pause, the value goes back to this channel.
    keep_ = state_->shared_from_this();
    waits_ = true;
    return true;
  }
  [[nodiscard]] std::optional<T> await_resume() {
    waits_ = false;
    return std::move(waiter_.value);
  }

 private:
  friend class Timed<ReceiveAwaiter>;
  /// Passes a value that was given to this waiter to the next receiver, or back to the front.
  void give_up() {
    Wake wake;
    {
      base::MutexLock lock(state_->mutex);
      state_->abandon(state_->receivers, waiter_);
      if (waiter_.value) {
        if (state_->receivers.first != nullptr) {
          (void)state_->put(*waiter_.value, wake);
        } else {
          state_->values.push_front(std::move(*waiter_.value));
        }
      }
    }
    if (wake) {
      wake.resume();
    }
  }

  State* state_;
  std::shared_ptr<State> keep_;  ///< while it waits
  Waiter waiter_;
  bool waits_ = false;
};

/// The result of send() or receive() with a timeout. Await it once, in an actor.
template <class T, class Wake>
template <class Awaiter>
class [[nodiscard]] Channel<T, Wake>::Timed {
 public:
  template <class... Value>
  Timed(base::Duration timeout, State& state, Value&&... value)
      : state_(state.shared_from_this()), untimed_(state, std::forward<Value>(value)...), timeout_(timeout) {}

  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    if (!untimed_.await_suspend(coroutine)) {
      return false;
    }
    Wake waiting;
    {
      base::MutexLock lock(state_->mutex);
      waiting = untimed_.waiter_.coroutine;
    }
    if (waiting) {
      timeout_.limit(waiting);
    }
    return true;
  }
  [[nodiscard]] Attempt await_resume() {
    untimed_.waits_ = false;
    State& state = *state_;
    base::MutexLock lock(state.mutex);
    return std::is_same_v<Awaiter, SendAwaiter> ? state.end_send(untimed_.waiter_)
                                                : state.end_receive(untimed_.waiter_);
  }
  /// For the sink of a pipeline.
  static base::Outcome troupe_outcome_of(const Attempt& attempt) { return attempt.outcome; }

 private:
  std::shared_ptr<State> state_;
  Awaiter untimed_;
  detail::Pause timeout_;
};

template <class T, class Wake>
bool Channel<T, Wake>::try_send(T&& value) const {
  Wake wake;
  {
    base::MutexLock lock(state_->mutex);
    if (state_->is_closed || !state_->put(value, wake)) {
      return false;
    }
  }
  if (wake) {
    wake.resume();
  }
  return true;
}

template <class T, class Wake>
std::optional<T> Channel<T, Wake>::try_receive() const {
  std::optional<T> value;
  Wake wake;
  {
    base::MutexLock lock(state_->mutex);
    (void)state_->receive_now(value, wake);
  }
  if (wake) {
    wake.resume();
  }
  return value;
}

template <class T, class Wake>
auto Channel<T, Wake>::pass_blocking(T* sent, base::Duration timeout) const -> Attempt {
  const std::shared_ptr<State> state = state_;
  const bool is_sender = sent != nullptr;
  std::condition_variable_any done;
  Waiter waiter;
  if (is_sender) {
    waiter.value.emplace(std::move(*sent));
  }
  waiter.thread = &done;
  Wake wake;
  bool waits = false;
  {
    base::MutexLock lock(state->mutex);
    waits = !(is_sender ? state->send_now(waiter, wake) : state->receive_now(waiter.value, wake));
    if (waits) {
      check_may_block(is_sender ? "send_blocking()" : "receive_blocking()");
      (is_sender ? state->senders : state->receivers).push(waiter);
    }
  }
  if (waits) {
    block(*state, waiter, is_sender, timeout);
  }
  if (wake) {
    wake.resume();
  }
  base::MutexLock lock(state->mutex);
  return is_sender ? state->end_send(waiter) : state->end_receive(waiter);
}

template <class T, class Wake>
void Channel<T, Wake>::close() const {
  std::vector<Wake> wakes;
  {
    base::MutexLock lock(state_->mutex);
    state_->is_closed = true;
    // Receivers wait only if no value is left. So they get nothing.
    while (state_->receivers.first != nullptr) {
      wakes.push_back(state_->finish(state_->receivers, *state_->receivers.first));
    }
    while (state_->senders.first != nullptr) {
      wakes.push_back(state_->finish(state_->senders, *state_->senders.first));
    }
  }
  for (const Wake& wake : wakes) {
    if (wake) {
      wake.resume();
    }
  }
}

template <class T, class Wake>
bool Channel<T, Wake>::is_closed() const {
  base::MutexLock lock(state_->mutex);
  return state_->is_closed;
}

template <class T, class Wake>
std::size_t Channel<T, Wake>::size() const {
  base::MutexLock lock(state_->mutex);
  return state_->values.size();
}

}  // namespace troupe::actors
