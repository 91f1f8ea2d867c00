#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <cstdlib>

#include "base/clock.hpp"

namespace troupe::actors {

/// Code that usually takes the same time: one message at one kind, for example. The key is a hash,
/// so now and then two handlers share their times.
class HandlerKey {
 public:
  enum class Phase : std::uint8_t { message, resume, start, callback };
  static constexpr std::size_t count = 4'096;

  /// The ids of message types are hashes already.
  constexpr HandlerKey(std::uint8_t kind, Phase phase, std::uint32_t message_type = 0)
      : index_((message_type + kind + 256U * static_cast<std::uint32_t>(phase)) % count) {}
  [[nodiscard]] constexpr std::size_t index() const { return index_; }

 private:
  std::size_t index_;
};

/// How long a handler keeps its worker.
struct HandlerTime {
  /// A shorter handler is quick: it ends before other work could move to another core.
  static constexpr base::Duration quick_max = std::chrono::microseconds{4};
  /// So long a wait pays for waking a worker, which takes 5 to 30 µs.
  static constexpr base::Duration long_min = std::chrono::microseconds{50};

  base::Duration whole{};
  base::Duration after_send{};  ///< from its first message on; 0 if it sends none

  [[nodiscard]] bool is_quick() const { return whole < quick_max; }
  [[nodiscard]] bool is_long() const { return whole >= long_min; }
  [[nodiscard]] bool sends_early() const { return after_send >= long_min; }
};

/// The moving means of the times of all handlers. Unknown handlers are quick.
///
/// Thread-safe, without a lock. Two threads may overwrite each other's samples.
class HandlerTimes {
 public:
  [[nodiscard]] HandlerTime expected(HandlerKey key) const {
    const Means& means = means_[key.index()];
    return {base::Duration{means.whole_ns.load(std::memory_order_relaxed)},
            base::Duration{means.after_send_ns.load(std::memory_order_relaxed)}};
  }
  void note(HandlerKey key, HandlerTime sample) {
    add(means_[key.index()].whole_ns, sample.whole);
    add(means_[key.index()].after_send_ns, sample.after_send);
  }

 private:
  static constexpr std::int32_t samples_a_mean = 8;
  /// One sample never makes a quick handler long, because its thread may have been preempted. Two
  /// in a row do.
  static constexpr base::Duration sample_max = 7 * HandlerTime::long_min;
  static constexpr std::int32_t noise_ns = 1'000;

  struct Means {
    std::atomic<std::int32_t> whole_ns{0};
    std::atomic<std::int32_t> after_send_ns{0};
  };

  static void add(std::atomic<std::int32_t>& mean, base::Duration sample) {
    const std::int32_t before = mean.load(std::memory_order_relaxed);
    const auto error =
        static_cast<std::int32_t>(std::clamp(sample, {}, sample_max).count()) - before;
    // A steady handler writes nothing, so that the cores do not fight for this cache line.
    if (std::abs(error) > std::max(before / 8, noise_ns)) {
      mean.store(before + error / samples_a_mean, std::memory_order_relaxed);
    }
  }

  std::array<Means, HandlerKey::count> means_;
};

}  // namespace troupe::actors
