#include "actors/scheduler/worker_pool.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <filesystem>
#include <fstream>
#include <functional>
#include <latch>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "actors/testing/calls.hpp"
#include "actors/testing/failure.hpp"
#include "actors/testing/fake_driver.hpp"
#include "actors/scheduler/usable_cores.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

using After = Runnable::After;
using testing::Calls;
using testing::without_stealing;

TEST(WorkerPool, HasOneWorkerForEachCoreByDefault) {
  EXPECT_EQ(WorkerPool{}.workers(), usable_cores());
  EXPECT_EQ(WorkerPool{{.workers = 3}}.workers(), 3U);
}

TEST(WorkerPool, RunsRunnablesOfOtherThreadsOnItsWorkers) {
  WorkerPool pool{{.workers = 2}};
  EXPECT_EQ(WorkerPool::current_worker(), WorkerPool::no_worker);
  std::latch done{1};
  std::uint32_t worker = WorkerPool::no_worker;
  Calls runnable{[&] {
    worker = WorkerPool::current_worker();
    done.count_down();
    return After::idle;
  }};
  pool.schedule(runnable);
  pool.start();
  done.wait();
  EXPECT_LT(worker, 2U);
  EXPECT_EQ(WorkerPool::current_worker(), WorkerPool::no_worker);
}

TEST(WorkerPool, RunnablesOfATurnStayOnItsWorkerInOrder) {
  WorkerPool pool{without_stealing(2)};
  pool.start();
  std::latch done{1};
  std::vector<int> ran;
  std::uint32_t first_worker = 0;
  const auto note = [&](int who) {
    ran.push_back(who);
    EXPECT_EQ(WorkerPool::current_worker(), first_worker);
  };
  Calls b{[&] { return note(2), After::idle; }};
  Calls c{[&] { return note(3), After::idle; }};
  Calls d{[&] { return note(4), done.count_down(), After::idle; }};
  Calls a{[&] {
    first_worker = WorkerPool::current_worker();
    note(1);
    pool.schedule(b);
    pool.schedule(c);
    pool.schedule(d);
    return After::idle;
  }};
  pool.schedule(a);
  done.wait();
  pool.stop();
  EXPECT_EQ(ran, (std::vector{1, 2, 3, 4}));
}

TEST(WorkerPool, RequeuesBehindTheOthers) {
  WorkerPool pool{without_stealing(1)};
  std::latch done{2};
  std::vector<int> ran;
  const auto turns = [&](int who) {
    return [&, who, left = 3]() mutable {
      ran.push_back(who);
      if (--left > 0) {
        return After::again;
      }
      done.count_down();
      return After::idle;
    };
  };
  Calls a{turns(1)};
  Calls b{turns(2)};
  Calls first{[&] {
    pool.schedule(a);
    pool.schedule(b);
    return After::idle;
  }};
  pool.schedule(first);
  pool.start();
  done.wait();
  pool.stop();
  EXPECT_EQ(ran, (std::vector{1, 2, 1, 2, 1, 2}));
}

TEST(WorkerPool, BusyPairDoesNotStarveOthers) {
  WorkerPool pool{without_stealing(1)};
  std::latch done{2};
  std::atomic<int> others_left{2};
  Calls ring_one{[&] { return others_left.fetch_sub(1), After::idle; }};
  Calls outside_one{[&] { return others_left.fetch_sub(1), After::idle; }};
  const auto talk_to = [&](Calls*& other) {
    return [&] {
      if (others_left.load() > 0) {
        pool.schedule(*other);
      } else {
        done.count_down();
      }
      return After::idle;
    };
  };
  Calls* ping_address = nullptr;
  Calls* pong_address = nullptr;
  Calls ping{talk_to(pong_address)};
  Calls pong{talk_to(ping_address)};
  ping_address = &ping;
  pong_address = &pong;
  Calls first{[&] {
    pool.schedule(ping);
    pool.schedule(ring_one);
    done.count_down();
    return After::idle;
  }};
  pool.start();
  pool.schedule(first);
  pool.schedule(outside_one);
  done.wait();
}

TEST(WorkerPool, LongTurnsDoNotStarveTheWorkOfOtherThreads) {
  WorkerPool pool{without_stealing(1)};
  std::atomic<int> long_turns{0};
  std::latch done{200};
  Calls busy{[&] {
    const base::SteadyClock clock;
    for (const base::TimePoint end = clock.now() + 10ms; clock.now() < end;) {
    }
    ++long_turns;
    return After::again;
  }};
  std::deque<Calls> others;
  pool.schedule(busy);
  pool.start();
  while (long_turns == 0) {
    std::this_thread::yield();
  }
  for (int i = 0; i < 200; ++i) {
    pool.schedule(others.emplace_back([&] { return done.count_down(), After::idle; }));
  }
  const int before = long_turns;
  done.wait();
  EXPECT_LT(long_turns - before, 100);
  pool.stop();
}

TEST(WorkerPool, TurnMayScheduleMoreThanARingHolds) {
  WorkerPool pool{{.workers = 2}};
  pool.start();
  constexpr int count = 5000;
  std::latch done{count};
  std::vector<std::unique_ptr<Calls>> all;
  for (int i = 0; i < count; ++i) {
    all.push_back(std::make_unique<Calls>([&] { return done.count_down(), After::idle; }));
  }
  Calls first{[&] {
    for (const auto& runnable : all) {
      pool.schedule(*runnable);
    }
    return After::idle;
  }};
  pool.schedule(first);
  done.wait();
  pool.stop();
}

TEST(WorkerPool, StealsFromALongTurn) {
  for (const std::uint32_t workers : {2U, 4U}) {
    WorkerPool pool{{.workers = workers, .patrol_interval = 10us}};
    pool.start();
    // Also after idle times, in which patrols end.
    for (int round = 0; round < 30; ++round) {
      std::latch done{1};
      std::latch has_run{2};
      Calls next{[&] { return has_run.count_down(), After::idle; }};
      Calls in_ring{[&] { return has_run.count_down(), After::idle; }};
      Calls first{[&] {
        pool.schedule(next);
        pool.schedule(in_ring);
        has_run.wait();
        done.count_down();
        return After::idle;
      }};
      pool.schedule(first);
      done.wait();
      const base::SteadyClock clock;
      const base::TimePoint quiet_until = clock.now() + 30us * round;
      while (clock.now() < quiet_until) {
      }
    }
    pool.stop();
  }
}

TEST(WorkerPool, SpreadsLongTurnsOverItsWorkers) {
  for (int round = 0; round < 50; ++round) {
    WorkerPool pool{{.workers = 3}};
    std::latch all_run{3};
    const auto meet = [&] { return all_run.arrive_and_wait(), After::idle; };
    Calls a{meet};
    Calls b{meet};
    Calls c{meet};
    pool.schedule(a);
    pool.start();
    pool.schedule(b);
    pool.schedule(c);
    all_run.wait();
    pool.stop();
  }
}

TEST(WorkerPool, DoesNotTouchARunnableAfterItsEnd) {
  WorkerPool pool{{.workers = 2}};
  pool.start();
  constexpr int count = 2000;
  std::latch done{2 * count};
  struct Dying final : Runnable {
    Dying(WorkerPool& its_pool, std::latch& its_done, bool is_parent)
        : pool(its_pool), done(its_done), has_child(is_parent) {}
    After run(Turn) override {
      if (has_child) {
        pool.schedule(*new Dying{pool, done, false});
      }
      std::latch& after = done;
      delete this;
      after.count_down();
      return After::idle;
    }
    WorkerPool& pool;
    std::latch& done;
    bool has_child;
  };
  for (int i = 0; i < count; ++i) {
    pool.schedule(*new Dying{pool, done, true});
  }
  done.wait();
  pool.stop();
}

TEST(WorkerPool, RunsNothingAfterStop) {
  WorkerPool pool{{.workers = 2}};
  pool.start();
  pool.stop();
  Calls late{[] {
    ADD_FAILURE();
    return After::idle;
  }};
  pool.schedule(late);
  pool.stop();
}

TEST(WorkerPool, StopsAlthoughARunnableIsAlwaysBusy) {
  WorkerPool pool{{.workers = 2}};
  pool.start();
  std::latch began{1};
  Calls endless{[&, first = true]() mutable {
    if (first) {
      first = false;
      began.count_down();
    }
    return After::again;
  }};
  pool.schedule(endless);
  began.wait();
  pool.stop();
}

TEST(WorkerPool, MayNeverBeStarted) {
  Calls never{[] {
    ADD_FAILURE();
    return After::idle;
  }};
  WorkerPool pool{{.workers = 2}};
  pool.schedule(never);
}

/// Handles pokes like an actor handles messages: the first poke schedules it. A poke with hops left
/// pokes another one.
class Poked final : public Runnable {
 public:
  struct Shared {
    WorkerPool& pool;
    std::vector<std::unique_ptr<Poked>> all{};
    std::atomic<std::uint64_t> handled{0};
    std::uint64_t expected = 0;
    std::latch done{1};
  };

  Poked(Shared& shared, std::uint64_t its_seed) : shared_(shared), random_(its_seed) {}

  void poke() {
    if (pending_.fetch_add(1, std::memory_order_acq_rel) == 0) {
      scheduled_.fetch_add(1, std::memory_order_relaxed);
      shared_.pool.schedule(*this);
    }
  }

  After run(Turn turn) override {
    EXPECT_FALSE(is_running_);
    is_running_ = true;
    ++runs_;
    const std::uint64_t todo = std::min<std::uint64_t>(pending_.load(std::memory_order_acquire),
                                                       1 + random_.below(turn.messages_max));
    for (std::uint64_t i = 0; i < todo; ++i) {
      // Each poke leads to two others, until all have been used.
      const std::uint64_t number = shared_.handled.fetch_add(1, std::memory_order_acq_rel) + 1;
      if (number <= shared_.expected / 4) {
        for (int poke = 0; poke < 3; ++poke) {
          shared_.all[random_.below(shared_.all.size())]->poke();
        }
      }
      if (number == shared_.expected) {
        shared_.done.count_down();
      }
    }
    is_running_ = false;
    if (pending_.fetch_sub(todo, std::memory_order_acq_rel) == todo) {
      return After::idle;
    }
    scheduled_.fetch_add(1, std::memory_order_relaxed);
    return After::again;
  }

  [[nodiscard]] std::uint64_t runs() const { return runs_; }
  [[nodiscard]] std::uint64_t scheduled() const { return scheduled_.load(); }

 private:
  Shared& shared_;
  base::Random random_;
  std::atomic<std::uint64_t> pending_{0};
  std::atomic<std::uint64_t> scheduled_{0};
  bool is_running_ = false;  // not atomic, so that ThreadSanitizer finds two runs at once
  std::uint64_t runs_ = 0;
};

TEST(WorkerPool, RunsEachRunnableOnOneThreadAtATime) {
  const std::uint64_t chosen = testing::seed_or(1);
  SCOPED_TRACE("TROUPE_SEED=" + std::to_string(chosen));
  base::Random random{chosen};
  for (int round = 0; round < 40; ++round) {
    WorkerPool pool{{.workers = static_cast<std::uint32_t>(1 + random.below(4)),
                     .turn = {static_cast<std::uint32_t>(1 + random.below(8))},
                     .backlog_min = static_cast<std::uint32_t>(1 + random.below(8)),
                     .spins_max = static_cast<std::uint32_t>(random.below(50)),
                     .patrol_interval = 20us}};
    testing::FakeDriver driver;
    const bool has_driver = random.chance(0.5);
    if (has_driver) {
      pool.set_driver(driver);
    }
    Poked::Shared shared{.pool = pool};
    const std::uint64_t from_outside = 500 + random.below(500);
    // Of 4n pokes, the first n lead to three more each.
    shared.expected = from_outside * 4;
    const std::uint64_t actors = 1 + random.below(600);
    for (std::uint64_t i = 0; i < actors; ++i) {
      shared.all.push_back(std::make_unique<Poked>(shared, random.next()));
    }
    pool.start();
    std::vector<std::thread> outsiders;
    for (std::uint64_t outsider = 0; outsider < 2; ++outsider) {
      outsiders.emplace_back([&, outsider, from = random.split()]() mutable {
        for (std::uint64_t i = outsider; i < from_outside; i += 2) {
          Poked& poked = *shared.all[from.below(actors)];
          if (has_driver && from.chance(0.5)) {
            driver.happen([&poked] { poked.poke(); });
          } else {
            poked.poke();
          }
        }
      });
    }
    for (auto& outsider : outsiders) {
      outsider.join();
    }
    shared.done.wait();
    pool.stop();
    EXPECT_EQ(shared.handled.load(), shared.expected);
    for (const auto& poked : shared.all) {
      ASSERT_EQ(poked->runs(), poked->scheduled());
    }
  }
}

TEST(WorkerPool, FollowsTheLowestCpuQuota) {
  std::string root = ::testing::TempDir() + "quota-XXXXXX";
  ASSERT_NE(::mkdtemp(root.data()), nullptr);
  const auto cores_with = [&](const std::string& file, const char* text) {
    std::filesystem::create_directories(std::filesystem::path{root + file}.parent_path());
    std::ofstream{root + file} << text;
    return within_cpu_quota(64, root);
  };
  EXPECT_EQ(cores_with("/proc/self/cgroup", "3:cpu,cpuacct:/old\n0::/pod/app\n"), 64U);
  EXPECT_EQ(cores_with("/sys/fs/cgroup/pod/app/cpu.max", "max 100000\n"), 64U);
  EXPECT_EQ(cores_with("/sys/fs/cgroup/pod/cpu.max", "250000 100000\n"), 3U);
  EXPECT_EQ(cores_with("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_period_us", "100000\n"), 3U);
  EXPECT_EQ(cores_with("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "-1\n"), 3U);
  EXPECT_EQ(cores_with("/sys/fs/cgroup/cpu,cpuacct/cpu.cfs_quota_us", "10000\n"), 1U);
  std::filesystem::remove_all(root);
}

TEST(WorkerPool, HasNoCoresToSpinUnderAnyQuotaOrOnOneCore) {
  std::string root = ::testing::TempDir() + "spin-XXXXXX";
  ASSERT_NE(::mkdtemp(root.data()), nullptr);
  const auto spins_with = [&](const std::string& file, const char* text) {
    std::filesystem::create_directories(std::filesystem::path{root + file}.parent_path());
    std::ofstream{root + file} << text;
    return has_cores_to_spin(2, root);
  };
  EXPECT_TRUE(spins_with("/proc/self/cgroup", "3:cpu:/pod/app\n0::/pod/app\n"));
  EXPECT_FALSE(has_cores_to_spin(1, root));
  for (const std::string group : {"", "/pod", "/pod/app"}) {
    EXPECT_FALSE(spins_with("/sys/fs/cgroup" + group + "/cpu.max", "800000 100000\n"));
    EXPECT_TRUE(spins_with("/sys/fs/cgroup" + group + "/cpu.max", "max 100000\n"));
    EXPECT_TRUE(spins_with("/sys/fs/cgroup/cpu" + group + "/cpu.cfs_period_us", "100000\n"));
    EXPECT_FALSE(spins_with("/sys/fs/cgroup/cpu" + group + "/cpu.cfs_quota_us", "800000\n"));
    EXPECT_TRUE(spins_with("/sys/fs/cgroup/cpu" + group + "/cpu.cfs_quota_us", "-1\n"));
  }
  std::filesystem::remove_all(root);
}

}  // namespace
}  // namespace troupe::actors
