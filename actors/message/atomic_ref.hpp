#pragma once

#include <atomic>
#include <utility>

#include "base/mutex.hpp"

namespace troupe::actors::detail {

/// std::atomic of a reference to an actor. It takes a lock, because a reference to a name is
/// counted. Every memory order acts as the strongest.
template <class Ref>
class AtomicRef {
 public:
  static constexpr bool is_always_lock_free = false;

  AtomicRef() = default;
  AtomicRef(const Ref& ref) : ref_(ref) {}

  [[nodiscard]] bool is_lock_free() const { return false; }
  operator Ref() const { return load(); }
  AtomicRef& operator=(const Ref& ref) {
    store(ref);
    return *this;
  }
  [[nodiscard]] Ref load(std::memory_order = {}) const {
    const base::MutexLock lock{mutex_};
    return ref_;
  }
  void store(const Ref& ref, std::memory_order = {}) { exchange(ref); }
  Ref exchange(const Ref& ref, std::memory_order = {}) {
    const base::MutexLock lock{mutex_};
    return std::exchange(ref_, ref);
  }
  bool compare_exchange_strong(Ref& expected, const Ref& ref, auto... /*orders*/) {
    const base::MutexLock lock{mutex_};
    const bool is_expected = ref_ == expected;
    if (is_expected) {
      ref_ = ref;
    } else {
      expected = ref_;
    }
    return is_expected;
  }
  bool compare_exchange_weak(Ref& expected, const Ref& ref, auto... /*orders*/) {
    return compare_exchange_strong(expected, ref);
  }

 private:
  mutable base::Mutex mutex_;
  Ref ref_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::actors::detail
