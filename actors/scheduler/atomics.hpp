#pragma once

#include <atomic>

#include "base/mutex.hpp"

namespace troupe::actors {

/// The atomics of lock-free code. Model tests replace them with atomics that switch threads before
/// each operation.
struct StdAtomics {
  template <class T>
  using Atomic = std::atomic<T>;
  using Mutex = base::Mutex;
  using MutexLock = base::MutexLock;

  /// Two halves of a full fence. The light one is nearly free; the heavy one pays for both, by
  /// Linux's membarrier(2). Without that call, has_heavy_fence() returns false.
  static void light_fence() { std::atomic_signal_fence(std::memory_order_seq_cst); }
  static void heavy_fence();
  [[nodiscard]] static bool has_heavy_fence();
};

}  // namespace troupe::actors
