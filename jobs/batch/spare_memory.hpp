#pragma once

#include <array>
#include <cstddef>
#include <new>

#include "actors/message/block_pool.hpp"
#include "base/mutex.hpp"

namespace troupe::node {

/// Keeps the memory of some ended objects of one size for the next ones. For each allocation of
/// more than 1 KiB, glibc first merges all small free blocks, which the next small allocations then
/// have to split again. With a batch for each job, that would happen for each job.
///
/// Thread-safe.
template <std::size_t bytes>
class SpareMemory {
 public:
  /// Objects end in bursts.
  static constexpr std::size_t spares_max = 256;

  SpareMemory() = default;
  ~SpareMemory() {
    for (std::size_t i = 0; i < count_; ++i) {
      ::operator delete(spares_[i]);
    }
  }
  SpareMemory(const SpareMemory&) = delete;
  SpareMemory& operator=(const SpareMemory&) = delete;

  [[nodiscard]] void* take() {
    if (const base::MutexLock lock{mutex_}; count_ > 0) {
      return spares_[--count_];
    }
    return ::operator new(bytes);
  }

  void give(void* memory) {
    // Sanitizers have to see each allocation.
    if (const base::MutexLock lock{mutex_};
        count_ != spares_max && !actors::block_pool::is_bypassed()) {
      spares_[count_++] = memory;
      return;
    }
    ::operator delete(memory);
  }

 private:
  base::Mutex mutex_;
  std::array<void*, spares_max> spares_ TROUPE_GUARDED_BY(mutex_){};
  std::size_t count_ TROUPE_GUARDED_BY(mutex_) = 0;
};

}  // namespace troupe::node
