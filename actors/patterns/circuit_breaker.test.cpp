#include "actors/patterns/circuit_breaker.hpp"

#include <gtest/gtest.h>

#include "actors/testing/test_system.hpp"
#include "base/log.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

constexpr base::TimePoint start{base::Duration{1000}};
constexpr CircuitBreakerOptions three{.failures_max = 3, .window = 10s, .open_for = 5s};

void fail(CircuitBreaker& breaker, base::TimePoint now) {
  const auto permit = breaker.admit(now);
  ASSERT_TRUE(permit);
  breaker.failed(*permit, now);
}
/// A breaker that opened at `start`.
CircuitBreaker opened() {
  CircuitBreaker breaker{three};
  for (int i = 0; i < 3; ++i) {
    fail(breaker, start);
  }
  return breaker;
}

TEST(CircuitBreaker, OpensAfterTooManyFailuresInTheWindow) {
  CircuitBreaker breaker{three};
  fail(breaker, start);
  breaker.succeeded(breaker.admit(start + 1s).value());  // so that they are not in a row
  fail(breaker, start + 6s);
  fail(breaker, start + 11s);  // the first failure no longer counts
  EXPECT_EQ(breaker.state(start + 11s), CircuitBreaker::State::closed);
  fail(breaker, start + 12s);
  EXPECT_EQ(breaker.state(start + 12s), CircuitBreaker::State::open);
  EXPECT_EQ(breaker.retry_at(), start + 17s);
  EXPECT_FALSE(breaker.admit(start + 16s));
}

TEST(CircuitBreaker, LetsOneTrialThroughWhenHalfOpen) {
  CircuitBreaker breaker = opened();
  EXPECT_EQ(breaker.state(start + 5s), CircuitBreaker::State::half_open);
  EXPECT_TRUE(breaker.admit(start + 5s));
  EXPECT_EQ(breaker.state(start + 6s), CircuitBreaker::State::half_open);
  EXPECT_FALSE(breaker.admit(start + 6s));
}

TEST(CircuitBreaker, ClosesAfterATrialThatSucceeds) {
  CircuitBreaker breaker = opened();
  const auto trial = breaker.admit(start + 5s);
  breaker.succeeded(*trial);
  EXPECT_EQ(breaker.state(start + 5s), CircuitBreaker::State::closed);
  fail(breaker, start + 5s);
  fail(breaker, start + 5s);
  EXPECT_EQ(breaker.state(start + 5s), CircuitBreaker::State::closed);
}

TEST(CircuitBreaker, OpensAgainAfterATrialThatFails) {
  CircuitBreaker breaker = opened();
  const auto trial = breaker.admit(start + 5s);
  breaker.failed(*trial, start + 6s);
  EXPECT_EQ(breaker.state(start + 10s), CircuitBreaker::State::open);
  EXPECT_EQ(breaker.state(start + 11s), CircuitBreaker::State::half_open);
}

TEST(CircuitBreaker, TriesAgainWhenATrialNeverEnds) {
  CircuitBreaker breaker = opened();
  ASSERT_TRUE(breaker.admit(start + 5s));
  EXPECT_FALSE(breaker.admit(start + 9s));
  const auto second = breaker.admit(start + 10s);
  ASSERT_TRUE(second);
  EXPECT_EQ(breaker.state(start + 10s), CircuitBreaker::State::half_open);
  breaker.succeeded(*second);
  EXPECT_EQ(breaker.state(start + 10s), CircuitBreaker::State::closed);
}

TEST(CircuitBreaker, IgnoresCallsOfAnEarlierPeriod) {
  CircuitBreaker breaker{three};
  const auto slow = breaker.admit(start);
  for (int i = 0; i < 3; ++i) {
    fail(breaker, start);
  }
  breaker.succeeded(*slow);
  EXPECT_EQ(breaker.state(start + 1s), CircuitBreaker::State::open);
  breaker.failed(*slow, start + 4s);
  EXPECT_EQ(breaker.retry_at(), start + 5s);
}

TEST(CircuitBreaker, OpensAfterFailuresInARowHoweverSlow) {
  CircuitBreaker breaker{{.failures_max = 2}};
  fail(breaker, start);
  breaker.succeeded(*breaker.admit(start + 1min));
  fail(breaker, start + 2min);
  fail(breaker, start + 3min);
  EXPECT_EQ(breaker.state(start + 3min), CircuitBreaker::State::open);
}

TEST(CircuitBreaker, OpensByTheRatioInItsWindow) {
  CircuitBreaker breaker{{.failure_ratio = 0.5}};
  base::TimePoint now = start;
  for (int call = 0; const auto permit = breaker.admit(now); ++call, now += 10ms) {
    ASSERT_LT(now, start + 66s);
    if (call % 20 == 0 || now >= start + 1min) {
      breaker.failed(*permit, now);
    } else {
      breaker.succeeded(*permit);
    }
  }
  EXPECT_GT(now, start + 64s);
}

TEST(CircuitBreaker, AcceptsALateTrialButNoEarlierCall) {
  CircuitBreaker breaker{{.failures_max = 1}};
  const auto earlier = breaker.admit(start);
  fail(breaker, start);
  const auto late = breaker.admit(start + 5s);
  const auto next = breaker.admit(start + 10s);
  breaker.succeeded(*earlier);
  EXPECT_EQ(breaker.state(start + 11s), CircuitBreaker::State::half_open);
  breaker.succeeded(*late);
  breaker.failed(*next, start + 11s);
  EXPECT_EQ(breaker.state(start + 11s), CircuitBreaker::State::closed);
}

TEST(CircuitBreaker, OpensByDefaultForAReceiverThatHangs) {
  CircuitBreaker breaker{CircuitBreakerOptions{}};
  for (int call = 0; call < 5; ++call) {
    fail(breaker, start + call * ask_timeout_default);
  }
  EXPECT_FALSE(breaker.admit(start + 4 * ask_timeout_default));
}

TEST(CircuitBreaker, ThrowsOnBadOptions) {
  EXPECT_THROW(CircuitBreaker{{.window = -2s}}, std::invalid_argument);
  EXPECT_THROW(CircuitBreaker{{.failure_ratio = 50}}, std::invalid_argument);
}

struct Work {
  using Reply = std::int64_t;
  std::int64_t number = 0;
  TROUPE_MESSAGE(Work, number)
};

class Backend : public Actor {
 public:
  using Protocol = actors::Protocol<Work>;
  void on(const Work& m, ReplyTo<std::int64_t> reply) {
    ++calls;
    if (m.number < 0) {
      reply.refuse("no negative work");
    } else if (is_healthy) {
      reply.send(m.number);
    }
  }
  static inline bool is_healthy = true;
  static inline int calls = 0;
};

class Client : public Actor {
 public:
  using Protocol = actors::Protocol<Work>;
  explicit Client(ActorRef<Backend> backend) : backend_(backend) {}
  Task<std::int64_t> on(Work m) {
    auto call = breaker_.call(backend_, m, 1s);
    const auto result = co_await std::move(call);
    if (!result.ok()) {
      throw Refusal{result.error().text()};
    }
    co_return result.value();
  }

 private:
  ActorRef<Backend> backend_;
  CircuitBreaker breaker_{three};
};

TEST(CircuitBreakerInActors, FailsFastAndClosesWhenTheReceiverRecovers) {
  testing::TestSystem world;
  Backend::is_healthy = false;
  Backend::calls = 0;
  const auto client = world.spawn<Client>({}, world.spawn<Backend>());
  for (int i = 0; i < 3; ++i) {
    EXPECT_FALSE(world.ask(client, Work{1}).ok());
  }
  EXPECT_EQ(world.ask(client, Work{1}).error().reason,
            "not_run (refused): the circuit breaker is open");
  EXPECT_EQ(Backend::calls, 3);
  Backend::is_healthy = true;
  world.advance(5s);
  EXPECT_EQ(world.ask(client, Work{7}).value(), 7);
  EXPECT_EQ(world.ask(client, Work{8}).value(), 8);
}

TEST(CircuitBreakerInActors, RefusalIsNotAFailure) {
  testing::TestSystem world;
  Backend::is_healthy = true;
  const auto client = world.spawn<Client>({}, world.spawn<Backend>());
  for (int i = 0; i < 5; ++i) {
    EXPECT_EQ(world.ask(client, Work{-1}).error().reason, "no negative work");
  }
  EXPECT_EQ(world.ask(client, Work{2}).value(), 2);
}

}  // namespace
}  // namespace troupe::actors
