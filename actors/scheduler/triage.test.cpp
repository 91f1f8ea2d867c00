// Real threads, and turns that take time. The tests count turns, so a busy machine changes nothing.
#include "actors/scheduler/triage.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <deque>
#include <functional>
#include <latch>
#include <semaphore>
#include <thread>

#include "actors/testing/blocking_call.hpp"
#include "actors/testing/calls.hpp"
#include "actors/testing/fake_driver.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class Classed final : public Runnable {
 public:
  Classed(Turn::Class first, std::function<After(Turn)> call)
      : work(first), call_(std::move(call)) {}
  After run(Turn turn) override { return call_(turn); }
  NextWork next_work() override { return {work}; }

  std::atomic<Turn::Class> work;

 private:
  std::function<After(Turn)> call_;
};

/// The parameter is the number of workers.
struct SaturatedPool : ::testing::TestWithParam<std::uint32_t> {
  static constexpr int flooded = 300;
  static constexpr int passing_max = flooded / 3;

  void TearDown() override { pool.stop(); }

  /// Returns once the pool has noticed it.
  void flood(Turn::Class work) {
    for (int i = 0; i < flooded; ++i) {
      pool.schedule(all.emplace_back(work, [this](Turn) {
        testing::blocking_call(3ms);
        ++slow_turns;
        slow_turns.notify_all();
        return is_flooded ? Runnable::After::again : Runnable::After::idle;
      }));
    }
    pool.set_driver(driver);
    pool.start();
    await_slow_turns(60);
  }
  void await_slow_turns(int count) {
    const int end = slow_turns + count;
    for (int seen = slow_turns; seen < end; seen = slow_turns) {
      slow_turns.wait(seen);
    }
  }
  Classed& add_signal(Turn::Class work) {
    return all.emplace_back(work, [this](Turn) {
      signalled_at = slow_turns.load();
      signalled.release();
      return Runnable::After::idle;
    });
  }
  int slow_turns_until_signal(const std::function<void()>& cause) {
    cause();
    const int before = slow_turns;
    signalled.acquire();
    return signalled_at - before;
  }

  std::atomic<bool> is_flooded{true};
  std::atomic<int> slow_turns{0};
  std::atomic<int> signalled_at{0};
  std::binary_semaphore signalled{0};
  std::deque<Classed> all;
  testing::FakeDriver driver;
  WorkerPool pool{{.workers = GetParam()}};
};

TEST_P(SaturatedPool, OtherWorkPassesAFloodOfAsks) {
  flood(Turn::Class::asks);
  for (const Turn::Class work : {Turn::Class::control, Turn::Class::timers, Turn::Class::tells}) {
    Classed& signal = add_signal(work);
    EXPECT_LT(slow_turns_until_signal([&] { pool.schedule(signal); }), passing_max);
  }
}

TEST_P(SaturatedPool, AnAskPassesAFloodOfTells) {
  flood(Turn::Class::tells);
  Classed& ask = add_signal(Turn::Class::asks);
  EXPECT_LT(slow_turns_until_signal([&] { driver.happen([&] { pool.schedule(ask); }); }),
            passing_max);
}

TEST_P(SaturatedPool, ANewAskWaitsForOneRound) {
  flood(Turn::Class::asks);
  Classed& ask = add_signal(Turn::Class::asks);
  int before = 0;
  driver.happen([&] {
    before = slow_turns;
    pool.schedule(ask);
  });
  signalled.acquire();
  EXPECT_GT(signalled_at - before, flooded - passing_max);
  EXPECT_LT(signalled_at - before, flooded + passing_max);
}

TEST_P(SaturatedPool, FindsTheControlMessageOfARunnableThatWaits) {
  flood(Turn::Class::asks);
  Classed& ask = add_signal(Turn::Class::asks);
  pool.schedule(ask);
  await_slow_turns(20);
  EXPECT_LT(slow_turns_until_signal([&] { ask.work = Turn::Class::control; }), 2 * passing_max);
}

TEST_P(SaturatedPool, CountsWhatWaitsAndRunsAllOfItWhenTheFloodEnds) {
  flood(Turn::Class::asks);
  EXPECT_GT(pool.load() * pool.workers(), flooded / 2);
  is_flooded = false;
  Classed& last = add_signal(Turn::Class::asks);
  (void)slow_turns_until_signal([&] { pool.schedule(last); });
  while (pool.load() != 0) {
    std::this_thread::yield();
  }
  EXPECT_GE(slow_turns, flooded);
}

INSTANTIATE_TEST_SUITE_P(Workers, SaturatedPool, ::testing::Values(1U, 2U, 4U));

struct SaturatedPair : SaturatedPool {};

TEST_P(SaturatedPair, RunsWhatAHandlerHasWokenBeforeItHangs) {
  flood(Turn::Class::asks);
  Classed& woken = add_signal(Turn::Class::tells);
  std::latch may_return{1};
  pool.schedule(all.emplace_back(Turn::Class::timers, [&](Turn) {
    pool.schedule(woken);
    may_return.wait();
    return Runnable::After::idle;
  }));
  EXPECT_TRUE(signalled.try_acquire_for(30s));
  may_return.count_down();
  pool.stop();
}

INSTANTIATE_TEST_SUITE_P(Workers, SaturatedPair, ::testing::Values(2U));

// Too few for a slow queue. Each comes again through the shared queue, as a caller's next ask does.
TEST(UnsaturatedPool, NewcomersStarveNobody) {
  constexpr int callers = 6;
  std::atomic<int> turns{0};
  std::atomic<int> passed_max{0};
  WorkerPool pool{{.workers = 1}};
  pool.start();
  {
    std::vector<std::jthread> threads;
    threads.reserve(callers);
    for (int i = 0; i < callers; ++i) {
      threads.emplace_back([&] {
        std::deque<testing::Calls> asks;
        std::binary_semaphore answered{0};
        std::atomic<int> queued_at{0};
        while (turns < 200) {
          queued_at = 1'000'000;
          pool.schedule(asks.emplace_back([&] {
            passed_max = std::max(passed_max.load(), turns - queued_at);
            testing::blocking_call(5ms);
            ++turns;
            answered.release();
            return Runnable::After::idle;
          }));
          queued_at = turns.load();
          answered.acquire();
        }
        while (pool.load() != 0) {
          std::this_thread::yield();
        }
      });
    }
  }
  EXPECT_LT(passed_max, 5 * callers);
}

}  // namespace
}  // namespace troupe::actors
