#pragma once

#include <array>
#include <atomic>
#include <cstdint>

namespace troupe::actors {

/// How many threads can have a number at once: the workers of the largest pool, and some others.
inline constexpr std::uint32_t thread_numbers_max = 1'087;

namespace detail {

/// 0 before the first call. Above thread_numbers_max if no number was left.
[[gnu::visibility("default")]]
inline constinit thread_local std::uint32_t own_thread_number = 0;

/// Gives this thread a number until it ends.
std::uint32_t take_thread_number();

}  // namespace detail

/// The number of this thread, from 1. No other thread has it at the same time, and the next owner
/// of the number sees what this one wrote. So data for each number needs neither locks nor atomic
/// additions. 0 if all numbers were taken; this thread then never gets one.
[[nodiscard]] inline std::uint32_t thread_number() {
  std::uint32_t number = detail::own_thread_number;
  if (number == 0) [[unlikely]] {
    number = detail::take_thread_number();
  }
  return number <= thread_numbers_max ? number : 0;
}

/// One part for each thread, so that most writes need neither a lock nor an atomic addition.
/// Thread-safe. The parts live as long as this object.
template <class Part>
class PerThread {
 public:
  PerThread() = default;
  ~PerThread() {
    for (auto& place : parts_) {
      delete place.load(std::memory_order_acquire);
    }
  }
  PerThread(const PerThread&) = delete;
  PerThread& operator=(const PerThread&) = delete;

  /// The part of this thread. Null before make_own(), and for a thread without a number.
  [[nodiscard]] Part* own() const {
    return parts_[detail::own_thread_number].load(std::memory_order_relaxed);
  }
  /// Makes the part of this thread on the first call. Null for a thread without a number.
  Part* make_own() {
    const std::uint32_t thread = thread_number();
    if (thread == 0) {
      return nullptr;
    }
    Part* part = parts_[thread].load(std::memory_order_relaxed);
    if (part == nullptr) {
      part = new Part;
      parts_[thread].store(part, std::memory_order_release);
      for (std::uint32_t last = last_; last < thread && !last_.compare_exchange_weak(last, thread);) {
      }
    }
    return part;
  }
  /// The part that all threads without a number share.
  [[nodiscard]] Part& shared() { return shared_; }
  template <class Function>
  void visit(Function&& function) const {
    function(shared_);
    for (std::uint32_t place = 1, last = last_; place <= last; ++place) {
      if (const Part* part = parts_[place].load(std::memory_order_acquire)) {
        function(*part);
      }
    }
  }

 private:
  /// The first place is for threads that have not called thread_number(), the last one for threads
  /// without a number. Both stay empty.
  std::array<std::atomic<Part*>, thread_numbers_max + 2> parts_{};
  std::atomic<std::uint32_t> last_{0};  ///< no later place has a part
  Part shared_;
};

}  // namespace troupe::actors
