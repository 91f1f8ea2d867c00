#include "actors/rules/rate_limiter.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint start{base::Duration{1000}};

TEST(RateLimiter, StartsFullAndThenReturnsTheWait) {
  RateLimiter limiter{{.tokens = 10, .per = 1s, .burst = 3}};
  EXPECT_EQ(limiter.available(start), 3U);
  EXPECT_EQ(limiter.acquire(start), 0s);
  EXPECT_EQ(limiter.acquire(start), 0s);
  EXPECT_EQ(limiter.acquire(start), 0s);
  EXPECT_EQ(limiter.available(start), 0U);
  EXPECT_EQ(limiter.acquire(start), 100ms);
  EXPECT_EQ(limiter.acquire(start + 40ms), 60ms);
  EXPECT_EQ(limiter.acquire(start + 100ms), 0s);
}

TEST(RateLimiter, TakesNothingWhenItRefuses) {
  RateLimiter limiter{{.tokens = 10, .per = 1s, .burst = 5}};
  EXPECT_EQ(limiter.acquire(start, 4), 0s);
  EXPECT_EQ(limiter.acquire(start, 3), 200ms);
  EXPECT_EQ(limiter.acquire(start, 1), 0s);
}

TEST(RateLimiter, SavesAtMostItsBurst) {
  RateLimiter limiter{{.tokens = 10, .per = 1s, .burst = 5}};
  EXPECT_EQ(limiter.acquire(start, 5), 0s);
  EXPECT_EQ(limiter.available(start + 1h), 5U);
  EXPECT_EQ(limiter.acquire(start + 1h, 5), 0s);
  EXPECT_EQ(limiter.acquire(start + 1h, 1), 100ms);
}

TEST(RateLimiter, RefusesMoreThanItsBurst) {
  RateLimiter limiter{{.tokens = 10, .per = 1s, .burst = 5}};
  EXPECT_EQ(limiter.acquire(start, 6), base::Duration::max());
  EXPECT_EQ(limiter.acquire(start, 5), 0s);
}

TEST(RateLimiter, GrantsTheTokenAfterTheReturnedWait) {
  RateLimiter limiter{{.tokens = 3, .per = 1s, .burst = 2}};
  base::Random random{1};
  base::TimePoint now = start;
  std::uint32_t taken = 0;
  while (now < start + 100s) {
    const auto tokens = static_cast<std::uint32_t>(1 + random.below(2));
    if (const base::Duration wait = limiter.acquire(now, tokens); wait > 0s) {
      now += wait;
      ASSERT_EQ(limiter.acquire(now, tokens), 0s);
    }
    taken += tokens;
  }
  EXPECT_NEAR(taken, 302, 3);
}

TEST(RateLimiter, HoldsAtAnyRate) {
  for (const std::uint32_t rate : {1U, 7U, 3'000'001U, 512U << 20U, 0xFFFF'FFFFU}) {
    for (const std::uint32_t part : {1U, 65'536U}) {
      RateLimiter limiter{{.tokens = rate, .per = 1s, .burst = part}};
      base::TimePoint now = start;
      for (int i = 0; i <= 10'000; ++i) {
        now += limiter.reserve(now, part, base::Duration::max());
      }
      const double seconds = std::chrono::duration<double>{now - start}.count();
      EXPECT_NEAR(10'000.0 * part / seconds / rate, 1, 0.001) << rate << " in parts of " << part;
    }
  }
}

TEST(RateLimiter, MakesUpForLateTimersButNotForAStall) {
  RateLimiter limiter{{.tokens = 10'000}};
  base::TimePoint now = start;
  int taken = 0;
  for (; now < start + 1s; ++taken) {
    if (const base::Duration wait = limiter.reserve(now, 1, 1s); wait > 0s) {
      limiter.catch_up(now += wait + 1ms);
    }
  }
  EXPECT_NEAR(taken, 10'000, 20);
  limiter.catch_up(now += 1min);
  for (taken = 0; limiter.acquire(now) == 0s; ++taken) {
  }
  EXPECT_EQ(taken, 51);
}

TEST(RateLimiter, TakesTheLargestValues) {
  RateLimiter limiter{{.tokens = 1, .per = base::Duration::max(), .burst = 0xFFFF'FFFF}};
  EXPECT_EQ(limiter.available(start), 0xFFFF'FFFFU);
  EXPECT_EQ(limiter.acquire(start, 0xFFFF'FFFF), 0s);
  EXPECT_EQ(limiter.acquire(start, 2), base::Duration::max());
}

TEST(RateLimiter, ThrowsIfNothingCouldPass) {
  for (const RateLimit limit : {RateLimit{.tokens = 0}, {.per = 0s}, {.per = -2s}, {.burst = 0}}) {
    EXPECT_THROW(RateLimiter{limit}, std::invalid_argument);
  }
}

}  // namespace
}  // namespace troupe::actors
