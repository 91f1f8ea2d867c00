#pragma once

#include <cstdint>
#include <utility>

#include "actors/scheduler/atomics.hpp"

namespace troupe::actors {

/// The place of an open request. It serves one request after the other, and each use has a number,
/// its generation. A use begins with open(). It ends when the reply is taken, or with close().
///
/// The one that asks opens the place and waits for the reply. Any thread may fill the place, close
/// it or look at it. Only the first reply counts, and it wakes the waiter once.
///
/// Thread-safe. No function takes a lock, but while one thread fills the place, others wait for a
/// few instructions. The place owns the reply until it is taken. `release` is called at the end of
/// a use. From then on, the place may be opened again.
///
/// Types: Reply, movable; Suspension, which can be copied and has resume(); Function, which is
/// movable and is called with the reply; BlockedThread, with wake(), and with wake_closed() for
/// a thread that gets no reply and must not look at the place again.
///
/// Invariants
///   1. state_ is the generation and a Status. A thread replaces a state only if it is still the
///      one that the thread has seen. So a call with an old generation changes nothing.
///   2. Only one thread at a time uses reply_ and the fields of the waiter: the one that asks while
///      the status is `open` or `ready`; the one that fills during `filling`; the one that has
///      closed the place from `closed` until it releases the place.
///   3. Only one thread changes a generation to `filling`.
///   4. The thread that ends `waiting` owns the waiter. fill() wakes it. close() drops it, and
///      wakes it if it is a thread. resume_when_ready() replaces it by another one. fill() copies
///      the waiter before it changes the status again.
///   5. Only one thread changes a generation to `closed`, and only this thread releases the place.
template <class Types, class Atomics = StdAtomics>
class BasicReplySlot {
  using Reply = typename Types::Reply;
  using Suspension = typename Types::Suspension;
  using Function = typename Types::Function;
  using BlockedThread = typename Types::BlockedThread;
  enum class Kind : std::uint8_t { coroutine, function, thread };

 public:
  enum class Status : std::uint8_t { closed, open, waiting, filling, ready };
  static constexpr std::uint32_t generation_mask = 0x7FFFFFFFU;

  struct View {
    std::uint32_t generation;
    Status status;
    /// A reply would still be taken.
    [[nodiscard]] bool is_open() const {
      return status == Status::open || status == Status::waiting;
    }
  };
  [[nodiscard]] View look(std::memory_order order = std::memory_order_seq_cst) const {
    return view_of(state_.load(order));
  }
  /// The same, but waits while another thread fills the place.
  [[nodiscard]] View look_settled() const { return view_of(settled()); }

  /// Begins a new use of a closed place. Returns its generation.
  [[nodiscard]] std::uint32_t open() {
    const std::uint64_t state =
        with_status(state_.load(std::memory_order_relaxed) + generation_step, Status::open);
    // seq_cst, as in look(): either a sweep of all places sees this request, or this thread sees
    // that the sweep is over.
    state_.store(state, std::memory_order_seq_cst);
    return view_of(state).generation;
  }

  [[nodiscard]] bool is_ready() const { return look_settled().status == Status::ready; }

  /// Resumes `waiting` when the reply comes. An earlier waiter is forgotten. Returns false if the
  /// reply is there already.
  [[nodiscard]] bool resume_when_ready(std::uint32_t generation, const Suspension& waiting) {
    std::uint64_t state = settled();
    while (view_of(state).status == Status::waiting &&
           !state_.compare_exchange_weak(state, with_status(state, Status::open),
                                         std::memory_order_acq_rel)) {
      state = settled();
    }
    if (view_of(state).status == Status::ready) {
      return false;
    }
    suspended_ = waiting;
    return add_waiter(generation, Kind::coroutine) != Status::ready;
  }
  /// Calls the function when the reply comes, and closes the place. If the reply is there already,
  /// returns false and leaves the function to the caller.
  [[nodiscard]] bool call_when_ready(std::uint32_t generation, Function& function) {
    function_ = std::move(function);
    if (add_waiter(generation, Kind::function) != Status::ready) {
      return true;
    }
    function = std::move(function_);
    return false;
  }
  /// Wakes the thread when the reply comes. The thread then takes it. Returns false if the reply is
  /// there already.
  [[nodiscard]] bool wake_when_ready(std::uint32_t generation, BlockedThread& blocked) {
    if (is_ready()) {
      return false;
    }
    blocked_ = &blocked;
    const Status status = add_waiter(generation, Kind::thread);
    if (status == Status::closed) {
      blocked.wake_closed();
    }
    return status != Status::ready;
  }
  /// Takes the reply of a place that is ready, and closes the place.
  template <class Release>
  [[nodiscard]] Reply take(Release&& release) {
    Reply reply = std::move(reply_);
    state_.store(with_status(state_.load(std::memory_order_relaxed), Status::closed),
                 std::memory_order_release);
    release();
    return reply;
  }

  /// Returns false, and does not take the reply, if this use is over or has a reply.
  template <class Release>
  [[nodiscard]] bool fill(std::uint32_t generation, Reply&& reply, Release&& release);

  /// Ends this use, if it is not over, and drops the reply or the waiter.
  template <class Release>
  void close(std::uint32_t generation, Release&& release);

 private:
  static constexpr unsigned status_bits = 8;
  static constexpr std::uint64_t generation_step = std::uint64_t{1} << status_bits;

  static View view_of(std::uint64_t state) {
    return {static_cast<std::uint32_t>(state >> status_bits) & generation_mask,
            static_cast<Status>(state & (generation_step - 1))};
  }
  static std::uint64_t with_status(std::uint64_t state, Status status) {
    return (state & ~(generation_step - 1)) | static_cast<std::uint64_t>(status);
  }

  [[nodiscard]] std::uint64_t settled() const {
    for (;;) {
      const std::uint64_t now = state_.load(std::memory_order_acquire);
      if (view_of(now).status != Status::filling) {
        return now;
      }
    }
  }

  /// Lets fill() see the waiter, and returns `waiting`. Too late, it returns `ready` or `closed`.
  [[nodiscard]] Status add_waiter(std::uint32_t generation, Kind kind) {
    kind_ = kind;
    std::uint64_t state = settled();
    while (view_of(state).generation == generation && view_of(state).status == Status::open) {
      // The release pairs with the acquire in fill().
      if (state_.compare_exchange_weak(state, with_status(state, Status::waiting),
                                       std::memory_order_acq_rel)) {
        return Status::waiting;
      }
      state = settled();
    }
    return view_of(state).generation == generation ? view_of(state).status : Status::closed;
  }

  void keep(std::uint64_t state, Reply&& reply) {
    reply_ = std::move(reply);
    // Pairs with the acquire in settled().
    state_.store(with_status(state, Status::ready), std::memory_order_release);
  }

  typename Atomics::template Atomic<std::uint64_t> state_{0};
  Reply reply_{};
  Suspension suspended_{};
  Function function_{};
  BlockedThread* blocked_ = nullptr;
  Kind kind_ = Kind::coroutine;
};

template <class Types, class Atomics>
template <class Release>
bool BasicReplySlot<Types, Atomics>::fill(std::uint32_t generation, Reply&& reply,
                                          Release&& release) {
  std::uint64_t state = state_.load(std::memory_order_relaxed);
  do {
    if (view_of(state).generation != generation || !view_of(state).is_open()) {
      return false;
    }
  } while (!state_.compare_exchange_weak(state, with_status(state, Status::filling),
                                         std::memory_order_acq_rel, std::memory_order_relaxed));
  if (view_of(state).status == Status::open) {
    keep(state, std::move(reply));
    return true;
  }
  switch (kind_) {
    case Kind::coroutine: {
      const Suspension suspended = suspended_;
      keep(state, std::move(reply));
      suspended.resume();
      break;
    }
    case Kind::function: {
      const Function function = std::move(function_);
      state_.store(with_status(state, Status::closed), std::memory_order_release);
      release();
      function(std::move(reply));
      break;
    }
    case Kind::thread: {
      BlockedThread& blocked = *blocked_;
      keep(state, std::move(reply));
      blocked.wake();
      break;
    }
  }
  return true;
}

template <class Types, class Atomics>
template <class Release>
void BasicReplySlot<Types, Atomics>::close(std::uint32_t generation, Release&& release) {
  BlockedThread* blocked = nullptr;
  for (;;) {
    std::uint64_t state = settled();
    if (view_of(state).generation != generation || view_of(state).status == Status::closed) {
      return;
    }
    if (state_.compare_exchange_weak(state, with_status(state, Status::closed),
                                     std::memory_order_seq_cst)) {
      if (view_of(state).status == Status::waiting && kind_ == Kind::thread) {
        blocked = blocked_;
      }
      break;
    }
  }
  // Destroyed at the end: it may hold a right to reply, which uses the table.
  const Function unused = std::move(function_);
  const Reply dropped = std::move(reply_);
  release();
  if (blocked != nullptr) {
    blocked->wake_closed();
  }
}

}  // namespace troupe::actors
