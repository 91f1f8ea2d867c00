#include <gtest/gtest.h>

#include <deque>
#include <latch>

#include "actors/scheduler/handler_timer.hpp"
#include "actors/testing/calls.hpp"
#include "actors/testing/fake_driver.hpp"

// These pools have no patrols, and their slow handlers wait for what they hold up. So a test hangs
// if anything waits beside an idle worker.

namespace troupe::actors {
namespace {

/// The parameter says whether the pool has a driver.
struct Sharing : ::testing::TestWithParam<bool> {
  static constexpr int rounds = 10;

  void start(std::uint32_t workers) {
    pool = std::make_unique<WorkerPool>(testing::without_stealing(workers));
    if (GetParam()) {
      pool->set_driver(driver);
    }
    pool->start();
  }
  Runnable& quick(std::function<void()> call) {
    return runnables.emplace_back(
        [call = std::move(call)] { return call(), Runnable::After::idle; });
  }
  /// Its handler makes the call, and then computes.
  Runnable& slow(std::function<void()> call, std::latch& done) {
    return quick([call = std::move(call), &done] {
      {
        const HandlerTimer::Scope scope{{1, HandlerKey::Phase::message}};
        call();
        const base::SteadyClock clock;
        for (const auto end = clock.now() + 8 * HandlerTime::long_min; clock.now() < end;) {
        }
      }
      done.count_down();
    });
  }
  void run_slow(const std::function<void()>& call, int count) {
    for (int i = 0; i < count; ++i) {
      std::latch& done = latches.emplace_back(1);
      pool->schedule(slow(call, done));
      done.wait();
    }
  }
  void schedule_on_one_worker(const std::vector<Runnable*>& all) {
    pool->schedule(quick([this, all] {
      for (Runnable* const runnable : all) {
        pool->schedule(*runnable);
      }
    }));
  }

  testing::FakeDriver driver;
  std::deque<testing::Calls> runnables;
  std::deque<std::latch> latches;
  std::unique_ptr<WorkerPool> pool;
};
using SharingTheDriver = Sharing;
INSTANTIATE_TEST_SUITE_P(Pools, Sharing, ::testing::Bool());
INSTANTIATE_TEST_SUITE_P(Pools, SharingTheDriver, ::testing::Values(true));

TEST_P(Sharing, GivesEachSlowHandlerAWorker) {
  for (const std::uint32_t workers : {2U, 3U, 12U}) {
    start(workers);
    run_slow([] {}, 2);
    for (int round = 0; round < rounds; ++round) {
      std::latch& begun = latches.emplace_back(workers);
      std::latch& done = latches.emplace_back(workers);
      std::vector<int> runs(workers);
      std::vector<Runnable*> all;
      for (std::uint32_t i = 0; i < workers; ++i) {
        all.push_back(
            &slow([&] { ++runs[WorkerPool::current_worker()], begun.arrive_and_wait(); }, done));
        if (round % 2 == 1) {
          all.push_back(&quick([] {}));
        }
      }
      schedule_on_one_worker(all);
      done.wait();
      EXPECT_EQ(runs, std::vector<int>(workers, 1));
    }
  }
}

TEST_P(Sharing, FreesTheRunSlotBeforeASlowHandler) {
  start(2);
  run_slow([] {}, 2);
  for (int round = 0; round < rounds; ++round) {
    std::latch& ran = latches.emplace_back(1);
    std::latch& done = latches.emplace_back(1);
    std::uint32_t helper = WorkerPool::no_worker;
    Runnable& next = quick([&] { helper = WorkerPool::current_worker(), ran.count_down(); });
    Runnable& handler = slow(
        [&] {
          ran.wait();
          EXPECT_NE(helper, WorkerPool::current_worker());
        },
        done);
    pool->schedule(quick([&] { pool->schedule(next), handler.run({}); }));
    done.wait();
  }
}

TEST_P(Sharing, RunsReceiversWhileTheirSlowSenderGoesOn) {
  start(2);
  run_slow(&HandlerTimer::note_send, 2);
  for (int count = 1; count < rounds; ++count) {
    std::latch& ran = latches.emplace_back(count);
    int received = 0;
    std::vector<Runnable*> receivers(static_cast<std::size_t>(count));
    for (Runnable*& receiver : receivers) {
      receiver = &quick([&] { ++received, ran.count_down(); });
    }
    const auto send_and_wait = [&] {
      for (Runnable* const receiver : receivers) {
        pool->schedule(*receiver);
      }
      ran.wait();
      EXPECT_EQ(received, count);
    };
    run_slow(send_and_wait, 1);
  }
}

TEST_P(SharingTheDriver, HandsTheDriverOnBeforeASlowHandler) {
  start(2);
  run_slow([] {}, 2);
  for (int round = 0; round < rounds; ++round) {
    std::latch& handled = latches.emplace_back(1);
    std::latch& done = latches.emplace_back(1);
    std::uint32_t relief = WorkerPool::no_worker;
    const auto await_event = [&] {
      driver.happen([&] { relief = WorkerPool::current_worker(), handled.count_down(); });
      handled.wait();
      EXPECT_NE(relief, WorkerPool::current_worker());
    };
    driver.happen([this, &handler = slow(await_event, done)] { pool->schedule(handler); });
    done.wait();
  }
}

TEST_P(SharingTheDriver, SendsWhatWasLeftBeforeASlowHandlerOrEarlyInIt) {
  start(2);
  run_slow(&HandlerTimer::note_send, 2);
  for (int round = 0; round < rounds; ++round) {
    std::latch& before = latches.emplace_back(1);
    std::latch& within = latches.emplace_back(1);
    std::latch& done = latches.emplace_back(2);
    const auto send_and_wait = [&] {
      before.wait();
      HandlerTimer::note_send();
      driver.leave([&] { within.count_down(); });
      within.wait();
    };
    pool->schedule(quick([&, &handler = slow(send_and_wait, done)] {
      driver.leave([&] { before.count_down(); });
      handler.run({});
      EXPECT_NE(base::Driver::is_poll_due, nullptr) << "later handlers gather their messages again";
      done.count_down();
    }));
    done.wait();
  }
}

}  // namespace
}  // namespace troupe::actors
