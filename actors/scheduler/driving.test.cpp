#include <gtest/gtest.h>

#include <atomic>
#include <cstdint>
#include <latch>
#include <utility>

#include "actors/scheduler/worker_pool.hpp"
#include "actors/testing/blocking_call.hpp"
#include "actors/testing/calls.hpp"
#include "actors/testing/fake_driver.hpp"
#include "base/random.hpp"

// How workers look after a driver.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

using After = Runnable::After;
using testing::Calls;
using testing::FakeDriver;
using testing::without_stealing;

TEST(Driving, RunsWhatAnEventBringsOnTheWorkerThatWaited) {
  FakeDriver driver;
  WorkerPool pool{without_stealing(2)};
  pool.set_driver(driver);
  pool.start();
  for (int i = 0; i < 100; ++i) {
    std::latch done{1};
    std::uint32_t waited = WorkerPool::no_worker;
    Calls runnable{[&] {
      EXPECT_EQ(WorkerPool::current_worker(), waited);
      done.count_down();
      return After::idle;
    }};
    driver.happen([&] {
      waited = WorkerPool::current_worker();
      EXPECT_NE(waited, WorkerPool::no_worker);
      pool.schedule(runnable);
    });
    done.wait();
  }
  pool.stop();
}

TEST(Driving, StopsWaitingForEventsWhenThereIsWork) {
  FakeDriver driver;
  WorkerPool pool{without_stealing(1)};
  pool.set_driver(driver);
  pool.start();
  for (int i = 0; i < 100; ++i) {
    std::latch done{1};
    Calls runnable{[&] { return done.count_down(), After::idle; }};
    pool.schedule(runnable);
    done.wait();
  }
  pool.stop();
}

TEST(Driving, HandlesEventsBetweenTurns) {
  FakeDriver driver;
  WorkerPool pool{without_stealing(1)};
  pool.set_driver(driver);
  std::latch began{1};
  std::latch ended{1};
  bool is_over = false;
  Calls busy{[&, is_first = true]() mutable {
    if (std::exchange(is_first, false)) {
      began.count_down();
    }
    if (is_over) {
      ended.count_down();
    }
    return is_over ? After::idle : After::again;
  }};
  pool.schedule(busy);
  pool.start();
  began.wait();
  driver.happen([&] { is_over = true; });
  ended.wait();
  pool.stop();
}

TEST(Driving, HandlesEventsDuringALongTurn) {
  FakeDriver driver;
  WorkerPool pool{{.workers = 2, .patrol_interval = 10us}};
  pool.set_driver(driver);
  pool.start();
  for (int i = 0; i < 30; ++i) {
    std::latch next_event{1};
    std::latch done{1};
    Calls blocked{[&] { return next_event.wait(), done.count_down(), After::idle; }};
    driver.happen([&] {
      pool.schedule(blocked);
      driver.happen([&] { next_event.count_down(); });
    });
    done.wait();
  }
  pool.stop();
}

TEST(Driving, SendsWhatAnEarlierTurnHasLeftWhileALongOneRuns) {
  FakeDriver driver;
  WorkerPool pool{{.workers = 2}};
  pool.set_driver(driver);
  std::latch sent{1};
  std::uint32_t sender = WorkerPool::no_worker;
  Calls blocking{[&] { return sent.wait(), After::idle; }};
  Calls sending{[&] {
    driver.leave([&] {
      sender = WorkerPool::current_worker();
      sent.count_down();
    });
    pool.schedule(blocking);
    return After::idle;
  }};
  pool.schedule(sending);
  pool.start();
  sent.wait();
  pool.stop();
  EXPECT_LT(sender, 2U);
}

TEST(Driving, BeginsNoPatrolsForQuickTurns) {
  for (const std::uint32_t workers : {1U, 2U, 8U}) {
    FakeDriver driver;
    WorkerPool pool{{.workers = workers, .patrol_interval = 10min}};
    pool.set_driver(driver);
    const auto watchdog = driver.start_watchdog();
    pool.start();
    for (int i = 0; i < 100; ++i) {
      std::latch done{1};
      Calls runnable{[&] { return done.count_down(), After::idle; }};
      driver.happen([&] { pool.schedule(runnable); });
      done.wait();
      ASSERT_GT(driver.last_wait.load(), 10min);
      driver.is_alarm_set.wait(true);
      driver.clock.advance(10min);
    }
    pool.stop();
  }
}

// A lost wake-up makes it hang.
TEST(Driving, FindsWhatWaitsBehindALongTurnWhereverThreadsPause) {
  for (const std::uint32_t workers : {2U, 3U, 8U}) {
    std::atomic<std::uint64_t> seed{0};
    FakeDriver driver;
    driver.pause = [&] {
      if (base::Random random{++seed}; random.chance(0.2)) {
        testing::blocking_call(1us * random.below(200));
      }
    };
    WorkerPool pool{{.workers = workers, .patrol_interval = 50us}};
    pool.set_driver(driver);
    const auto watchdog = driver.start_watchdog();
    pool.start();
    base::Random random{workers};
    for (int i = 0; i < 100; ++i) {
      std::latch freed{1};
      std::latch done{3};
      const bool waits_for_event = random.chance(0.5);
      Calls quick{[&] { return done.count_down(), After::idle; }};
      Calls next{[&] { return freed.count_down(), done.count_down(), After::idle; }};
      Calls blocked{[&] {
        waits_for_event ? driver.happen([&] { pool.schedule(next); }) : pool.schedule(next);
        return freed.wait(), done.count_down(), After::idle;
      }};
      // The end of a quick turn must not cancel the alarm of the long one.
      for (Calls* const each : {&quick, &blocked}) {
        random.chance(0.5) ? driver.happen([&, each] { pool.schedule(*each); })
                           : pool.schedule(*each);
        driver.pause();
      }
      done.wait();
      testing::blocking_call(1us * random.below(1'500));  // patrols end sooner or later
      driver.clock.advance(10us);
    }
    pool.stop();
  }
}

}  // namespace
}  // namespace troupe::actors
