#pragma once

#include <algorithm>
#include <array>
#include <cstdint>

#include "actors/scheduler/atomics.hpp"
#include "actors/scheduler/run_ring.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "base/check.hpp"

namespace troupe::actors {

/// The runnables that wait for a worker: a ring of fixed size, and a list for those that do not
/// fit.
///
/// push(), push_last(), pop(), pop_overflow() and the target of steal_into() belong to the owning
/// worker. Any thread may call steal_into() and size(). Owns no runnable.
///
/// Invariants
///   1. A runnable is in the ring or in the overflow list, from its push until one thread takes it.
///   2. Only the owner adds runnables, by push or by stealing into its empty queue. So if pop()
///      returns null, the queue stays empty, and the owner may sleep.
///   3. A runnable in a ring may be stolen, run and queued elsewhere at any moment. So it leaves
///      the overflow list before it enters the ring, and an owner that needs a runnable of the
///      overflow takes it from the list.
///   4. overflow_size_ is written under the mutex. The owner reads its own additions without it.
template <class Atomics = StdAtomics, std::uint32_t ring_capacity = 256>
class BasicRunQueue {
  using MutexLock = typename Atomics::MutexLock;

 public:
  using Ring = BasicRunRing<Atomics, ring_capacity>;

  /// Adds a runnable behind those in the ring, perhaps before those in the overflow list.
  void push(Runnable& runnable) {
    if (!ring_.push(runnable)) [[unlikely]] {
      overflow(runnable);
    }
  }

  /// Adds a runnable behind all others. For one that has just run.
  void push_last(Runnable& runnable) {
    if (overflow_size_.load(std::memory_order_relaxed) == 0) {
      push(runnable);
    } else {
      overflow(runnable);
    }
  }

  /// Returns null only if the queue is empty.
  [[nodiscard]] Runnable* pop() {
    Runnable* runnable = ring_.pop();
    if (runnable == nullptr && overflow_size_.load(std::memory_order_relaxed) != 0) [[unlikely]] {
      const MutexLock lock{mutex_};
      runnable = take_oldest();
      move_overflow_into(ring_, Ring::capacity);
    }
    return runnable;
  }

  /// Takes the oldest runnable of the overflow list, or null.
  [[nodiscard]] Runnable* pop_overflow() {
    if (overflow_size_.load(std::memory_order_relaxed) == 0) {
      return nullptr;
    }
    const MutexLock lock{mutex_};
    return take_oldest();
  }

  /// Moves half of the runnables into the caller's empty queue, as far as they fit, and returns the
  /// first one. Null if there were fewer than `runnables_min`, or if other threads were faster.
  [[nodiscard]] Runnable* steal_into(BasicRunQueue& to, std::uint32_t runnables_min) {
    const std::uint32_t overflowing = overflow_size_.load(std::memory_order_relaxed);
    if (ring_.size() + overflowing < runnables_min) {
      return nullptr;
    }
    if (ring_.steal_into(to.ring_, overflowing != 0 ? 1 : runnables_min) == 0 && overflowing != 0) {
      const MutexLock lock{mutex_};
      move_overflow_into(to.ring_, std::min((overflowing + 1) / 2, Ring::capacity / 2));
    }
    return to.ring_.pop();
  }

  /// Exact for the owner while no other thread steals; otherwise an estimate.
  [[nodiscard]] std::uint32_t size() const {
    return ring_.size() + overflow_size_.load(std::memory_order_relaxed);
  }

 private:
  /// Moves the older half of the ring into the list as well, to make room.
  void overflow(Runnable& runnable) {
    std::array<Runnable*, Ring::capacity / 2> older;
    const std::uint32_t count = ring_.take(older, 1);
    const MutexLock lock{mutex_};
    for (std::uint32_t i = 0; i < count; ++i) {
      overflow_.push(*older[i]);
    }
    overflow_.push(runnable);
    set_size(overflow_size_.load(std::memory_order_relaxed) + count + 1);
  }

  Runnable* take_oldest() TROUPE_REQUIRES(mutex_) {
    if (overflow_.first == nullptr) {
      return nullptr;
    }
    set_size(overflow_size_.load(std::memory_order_relaxed) - 1);
    return &overflow_.pop();
  }

  /// Fills the caller's own, empty ring from the overflow list.
  void move_overflow_into(Ring& to, std::uint32_t count_max) TROUPE_REQUIRES(mutex_) {
    const std::uint32_t size = overflow_size_.load(std::memory_order_relaxed);
    const std::uint32_t count = std::min(size, count_max);
    for (std::uint32_t i = 0; i < count; ++i) {
      // Remove it from the list first: once it is in the ring, another thread may run and link it.
      Runnable& runnable = overflow_.pop();
      runnable.prefetch();
      TROUPE_CHECK(to.push(runnable), "an empty ring has no room");
    }
    set_size(size - count);
  }

  void set_size(std::uint32_t size) TROUPE_REQUIRES(mutex_) {
    overflow_size_.store(size, std::memory_order_relaxed);
  }

  Ring ring_;
  alignas(64) typename Atomics::Mutex mutex_;
  RunnableList overflow_ TROUPE_GUARDED_BY(mutex_);
  typename Atomics::template Atomic<std::uint32_t> overflow_size_{0};
};

using RunQueue = BasicRunQueue<>;

}  // namespace troupe::actors
