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
  class Awaiter;

 public:
  class SendAwaiter;
  class ReceiveAwaiter;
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
  [[nodiscard]] Timed send(Value&& value, base::WaitTime timeout) const {
    T sent = static_cast<T>(std::forward<Value>(value));
    return {timeout, *state_, std::addressof(sent)};
  }
  [[nodiscard]] Timed receive(base::WaitTime timeout) const { return {timeout, *state_, nullptr}; }

  /// Returns false if the channel is full or closed, and leaves the value untouched.
  [[nodiscard]] bool try_send(T&& value) const {
    Wake wake;
    {
      base::MutexLock lock(state_->mutex);
      if (state_->is_closed || !state_->put(value, wake)) {
        return false;
      }
    }
    wake.resume();
    return true;
  }
  [[nodiscard]] bool try_send(const T& value) const {
    return try_send(T(value));  // braces would put a JSON document into a list
  }
  /// Returns nothing if no value is there now.
  [[nodiscard]] std::optional<T> try_receive() const {
    std::optional<T> value;
    Wake wake;
    {
      base::MutexLock lock(state_->mutex);
      (void)state_->receive_now(value, wake);
    }
    wake.resume();
    return value;
  }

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
  void close() const {
    std::vector<Wake> wakes;
    {
      base::MutexLock lock(state_->mutex);
      state_->is_closed = true;
      // Receivers wait only if no value is left. So they get nothing.
      for (const auto* queue : {&state_->receivers, &state_->senders}) {
        while (queue->first != nullptr) {
          wakes.push_back(state_->finish(*queue->first));
        }
      }
    }
    for (const Wake& wake : wakes) {
      wake.resume();
    }
  }

  [[nodiscard]] bool is_closed() const {
    base::MutexLock lock(state_->mutex);
    return state_->is_closed;
  }
  /// The number of values in the queue, without those of waiting senders.
  [[nodiscard]] std::size_t size() const {
    base::MutexLock lock(state_->mutex);
    return state_->values.size();
  }
  [[nodiscard]] std::size_t capacity() const { return state_->capacity; }
  [[nodiscard]] Options options() const { return state_->options; }

 private:
  /// Sends `*sent`, or receives if that is null.
  [[nodiscard]] Attempt pass_blocking(T* sent, base::Duration timeout) const {
    const std::shared_ptr<State> state = state_;
    const std::string_view what = sent != nullptr ? "send_blocking()" : "receive_blocking()";
    std::condition_variable_any done;
    Waiter waiter{sent};
    waiter.thread = &done;
    Wake wake;
    bool waits = false;
    {
      base::MutexLock lock(state->mutex);
      waits = !state->pass_now(waiter, wake);
      if (waits) {
        Wake::check_may_block(what);
        state->queue_of(waiter).push(waiter);
      }
    }
    if (waits) {
      block(*state, waiter, what, timeout);
    }
    wake.resume();
    return state->end_wait(waiter);
  }

  /// For a waiter that is queued. If it throws, the waiter has left its queue.
  static void block(State& state, Waiter& waiter, std::string_view what, base::Duration timeout) {
    const auto wait = [&state, &waiter](base::Duration time) {
      constexpr base::Duration no_overflow = std::chrono::years{100};
      base::MutexLock lock(state.mutex);
      return waiter.is_done || (time > base::Duration{0} &&
                                waiter.thread->wait_for(lock, std::min(time, no_overflow),
                                                        [&waiter] { return waiter.is_done; }));
    };
    try {
      Wake::block_thread(what, wait, timeout);
    } catch (...) {
      (void)state.end_wait(waiter);
      throw;
    }
  }

  std::shared_ptr<State> state_;
};

/// A sender or receiver that waits. It lives in an awaiter or on the stack of a blocked thread, and
/// leaves the queue before it is destroyed. The state's mutex guards it while it is queued.
template <class T, class Wake>
struct Channel<T, Wake>::Waiter {
  /// It sends `*sent`, or receives if that is null.
  explicit Waiter(T* sent) : is_sender(sent != nullptr) {
    if (is_sender) {
      value.emplace(std::move(*sent));
    }
  }

  const bool is_sender;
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

  Queue& queue_of(const Waiter& waiter) TROUPE_REQUIRES(mutex) {
    return waiter.is_sender ? senders : receivers;
  }

  /// Ends a wait. A thread is notified under the mutex, because its condition variable dies when
  /// the wait ends. A coroutine is resumed by the caller, after it has released the mutex, with the
  /// returned Wake.
  [[nodiscard]] Wake finish(Waiter& waiter) TROUPE_REQUIRES(mutex) {
    queue_of(waiter).remove(waiter);
    waiter.is_done = true;
    if (waiter.thread != nullptr) {
      waiter.thread->notify_one();
    }
    return std::exchange(waiter.coroutine, Wake{});
  }

  /// Sends or receives without waiting, if possible. Returns true if that has ended; the waiter has
  /// the result.
  bool pass_now(Waiter& waiter, Wake& wake) TROUPE_REQUIRES(mutex) {
    if (!waiter.is_sender) {
      return receive_now(waiter.value, wake);
    }
    waiter.is_sent = !is_closed && put(*waiter.value, wake);
    return is_closed || waiter.is_sent;
  }

  /// Moves from the value only if it returns true.
  bool put(T& value, Wake& wake) TROUPE_REQUIRES(mutex) {
    if (receivers.first != nullptr) {
      receivers.first->value.emplace(std::move(value));
      wake = finish(*receivers.first);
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
    senders.first->is_sent = true;
    wake = finish(*senders.first);
  }

  void abandon(Waiter& waiter) TROUPE_REQUIRES(mutex) {
    if (waiter.is_queued) {
      queue_of(waiter).remove(waiter);
    }
  }

  // A timeout only wakes the waiter. What has happened is decided here, under the mutex, so a value
  // that was handed over in the meantime counts.
  Attempt end_wait(Waiter& waiter) TROUPE_EXCLUDES(mutex) {
    base::MutexLock lock(mutex);
    const base::Outcome failure = waiter.is_queued ? base::Outcome::expired : base::Outcome::stopped;
    abandon(waiter);
    if (waiter.is_sent) {
      return {base::Outcome::accepted, std::nullopt};
    }
    const bool has_received = !waiter.is_sender && waiter.value.has_value();
    return {has_received ? base::Outcome::accepted : failure, std::move(waiter.value)};
  }

  /// Passes a value that was given to this waiter to the next receiver, or back to the front.
  void give_up(Waiter& waiter) TROUPE_EXCLUDES(mutex) {
    Wake wake;
    {
      base::MutexLock lock(mutex);
      abandon(waiter);
      if (waiter.is_sender || !waiter.value.has_value()) {
        return;
      }
      if (receivers.first != nullptr) {
        (void)put(*waiter.value, wake);
      } else {
        values.push_front(std::move(*waiter.value));
      }
    }
    wake.resume();
  }

  const std::size_t capacity;
  const Options options;
  base::Mutex mutex;
  std::deque<T> values TROUPE_GUARDED_BY(mutex);
  Queue senders TROUPE_GUARDED_BY(mutex);
  Queue receivers TROUPE_GUARDED_BY(mutex);
  bool is_closed TROUPE_GUARDED_BY(mutex) = false;
};

/// A coroutine's send or receive. Await it once, while the channel lives; from then on it keeps the
/// channel alive.
template <class T, class Wake>
class Channel<T, Wake>::Awaiter {
 public:
  Awaiter(const Awaiter&) = delete;
  Awaiter& operator=(const Awaiter&) = delete;

  /// Suspends first, so that one look under the lock is enough.
  [[nodiscard]] bool await_ready() const { return false; }
  bool await_suspend(std::coroutine_handle<> coroutine) {
    Wake wake;
    {
      base::MutexLock lock(state_->mutex);
      if (!state_->pass_now(waiter_, wake)) {
        waiter_.coroutine = Wake::of_current_actor(coroutine);
        keep_ = state_->shared_from_this();
        state_->queue_of(waiter_).push(waiter_);
        if (!waiter_.is_sender && !state_->options.holds_drain) {
          waiter_.coroutine.mark_idle();
        }
        waits_ = true;
        return true;
      }
    }
    wake.resume();
    if (!Wake::pause_if_due(coroutine)) {
      return false;
    }
    // If the actor ends during the pause, a received value goes back to this channel.
    keep_ = state_->shared_from_this();
    waits_ = true;
    return true;
  }

 protected:
  Awaiter(State& state, T* sent) : state_(&state), waiter_(sent) {}
  ~Awaiter() {
    if (waits_) {
      state_->give_up(waiter_);
    }
  }
  Waiter& resumed() {
    waits_ = false;
    return waiter_;
  }

  State* state_;
  std::shared_ptr<State> keep_;  ///< while it waits
  Waiter waiter_;
  bool waits_ = false;
};

/// The result of send().
template <class T, class Wake>
class [[nodiscard]] Channel<T, Wake>::SendAwaiter : public Awaiter {
 public:
  SendAwaiter(State& state, T&& value) : Awaiter(state, std::addressof(value)) {}
  [[nodiscard]] bool await_resume() { return this->resumed().is_sent; }
  /// For the sink of a pipeline.
  static base::Outcome troupe_outcome_of(bool is_sent) {
    return is_sent ? base::Outcome::accepted : base::Outcome::stopped;
  }
};

/// The result of receive().
template <class T, class Wake>
class [[nodiscard]] Channel<T, Wake>::ReceiveAwaiter : public Awaiter {
 public:
  explicit ReceiveAwaiter(State& state) : Awaiter(state, nullptr) {}
  [[nodiscard]] std::optional<T> await_resume() { return std::move(this->resumed().value); }
};

/// The result of send() or receive() with a timeout. Await it in an actor.
template <class T, class Wake>
class [[nodiscard]] Channel<T, Wake>::Timed : public Awaiter {
 public:
  Timed(base::Duration timeout, State& state, T* sent) : Awaiter(state, sent), timeout_(timeout) {
    this->keep_ = state.shared_from_this();
  }

  bool await_suspend(std::coroutine_handle<> coroutine) {
    if (!Awaiter::await_suspend(coroutine)) {
      return false;
    }
    Wake waiting;
    {
      base::MutexLock lock(this->state_->mutex);
      waiting = this->waiter_.coroutine;
    }
    if (waiting) {
      timeout_.limit(waiting);
    }
    return true;
  }
  [[nodiscard]] Attempt await_resume() { return this->state_->end_wait(this->resumed()); }
  /// For the sink of a pipeline.
  static base::Outcome troupe_outcome_of(const Attempt& attempt) { return attempt.outcome; }

 private:
  detail::Pause timeout_;
};

}  // namespace troupe::actors
