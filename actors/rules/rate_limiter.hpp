#pragma once

#include <cstdint>

#include "base/clock.hpp"

namespace troupe::actors {

/// Allows `tokens` in each `per`. Up to `burst` unused tokens can be saved.
struct RateLimit {
  std::uint32_t tokens = 1;
  base::Duration per = std::chrono::seconds{1};
  std::uint32_t burst = 1;
};

/// A token bucket that starts full. Not thread-safe: a member of an actor. The caller passes the
/// time, which must not go backwards.
///
/// Its only state is the time at which the bucket will be full again (the generic cell rate
/// algorithm, ITU-T I.371). So nothing needs refilling, and the rate does not drift.
class RateLimiter {
 public:
  /// Throws std::invalid_argument unless `tokens`, `per` and `burst` are all above 0.
  explicit RateLimiter(RateLimit limit);

  /// Takes the tokens and returns 0. If there are too few, takes none and returns how long to wait
  /// before the next attempt; Duration::max() if `tokens` exceeds the burst.
  [[nodiscard]] base::Duration acquire(base::TimePoint now, std::uint32_t tokens = 1) {
    return reserve(now, tokens, base::Duration::zero());
  }

  /// Reserves the tokens and returns how long to wait before using them. So callers are served in
  /// order. If the wait would exceed `wait_max`, reserves nothing and still returns the wait;
  /// Duration::max() if `tokens` exceeds the burst.
  [[nodiscard]] base::Duration reserve(base::TimePoint now, std::uint32_t tokens,
                                       base::Duration wait_max);

  /// A caller's wait for reserved tokens has ended only now. The tokens that have overflowed the
  /// bucket because its timer was late may still be taken, up to those of 5 ms.
  void catch_up(base::TimePoint now);

  /// The tokens in the bucket at `now`. 0 while tokens are reserved.
  [[nodiscard]] std::uint32_t available(base::TimePoint now) const;

 private:
  /// A nanosecond has `tokens` ticks. So a token takes a whole number of them, at any rate.
  __extension__ using Ticks = __int128;

  [[nodiscard]] Ticks missing(base::TimePoint now) const;

  RateLimit limit_;
  Ticks full_at_ = 0;
  Ticks overflow_ = 0;  ///< see catch_up()
};

}  // namespace troupe::actors
