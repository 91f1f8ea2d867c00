#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <latch>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "actors/scheduler/worker_pool.hpp"
#include "actors/testing/stepped_test.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Hit {
  std::int64_t depth = 0;
  TROUPE_MESSAGE(Hit, depth)
};
struct Count {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(Count)
};

/// What the short-lived actors of one test did.
struct Tally {
  std::atomic<int> starts{0};
  std::atomic<int> hits{0};
  std::atomic<int> stops{0};
};

/// Ends with its first message; before that it may have children of its kind.
class ShortLived : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit ShortLived(Tally* tally) : tally_(tally) {}
  void on_start() override { ++tally_->starts; }
  void on_stop(ExitReason) override { ++tally_->stops; }
  void on(const Hit& m) {
    ++tally_->hits;
    for (std::int64_t i = 0; i < m.depth; ++i) {
      const auto child = spawn<ShortLived>({}, tally_);
      if (child.ok()) {  // not while the system is stopping
        (void)child->tell(Hit{m.depth - 1});
      }
    }
    stop();
  }

 private:
  Tally* tally_;
};

class Spawner : public Actor {
 public:
  using Protocol = actors::Protocol<Hit, Count>;
  explicit Spawner(Tally* tally) : tally_(tally) {}
  void on(const Hit& m) {
    for (int i = 0; i < 40; ++i) {
      const auto child = spawn<ShortLived>({}, tally_);
      if (!child.ok()) {
        return;  // the system is stopping
      }
      spawned_ += child->tell(Hit{2}) == base::Outcome::accepted ? 1 : 0;
      if (i % 3 == 0) {
        stop(*child);  // perhaps before its message
      }
    }
    if (m.depth > 0) {
      (void)self_as<Spawner>().tell(Hit{m.depth - 1});
    }
  }
  std::int64_t on(const Count&) { return spawned_; }

 private:
  using Actor::stop;
  Tally* tally_;
  std::int64_t spawned_ = 0;
};

TEST(ActorLifecycle, ManyActorsStartAndStopOnSeveralThreads) {
  Tally tally;
  const base::SteadyClock clock;
  WorkerPool pool{{.workers = 3, .backlog_min = 2}};
  ActorSystem system{{}, clock, pool};
  pool.start();
  std::vector<ActorRef<Spawner>> spawners;
  for (int i = 0; i < 4; ++i) {
    spawners.push_back(system.spawn<Spawner>({}, &tally).value());
    (void)spawners.back().tell(Hit{20});
  }
  for (int i = 0; i < 500; ++i) {  // and children of the root beside them
    (void)system.spawn<ShortLived>({}, &tally)->tell(Hit{1});
  }
  for (const auto& spawner : spawners) {
    EXPECT_TRUE(spawner.ask(Count{}, 20s).get().ok());
    system.stop(spawner);
  }
  std::promise<void> stopped;
  system.stop_all([&] { stopped.set_value(); });
  stopped.get_future().wait();
  pool.stop();
  EXPECT_EQ(tally.starts, tally.stops);
  EXPECT_GT(tally.hits, 0);
  EXPECT_EQ(system.actor_count(), 0U);
  EXPECT_TRUE(system.ledger().is_balanced());
}

class ActorLife : public testing::SteppedTest {
 protected:
  Tally tally;
};

TEST_F(ActorLife, CellsAreUsedAgainUnderNewNumbers) {
  std::set<std::uint64_t> numbers;
  std::set<MessageSink*> cells;
  for (int i = 0; i < 1000; ++i) {
    const auto actor = system.spawn<ShortLived>({}, &tally).value();
    EXPECT_TRUE(numbers.insert(actor.id().value).second);
    cells.insert(actor.sink());
    EXPECT_EQ(actor.tell(Hit{}), base::Outcome::accepted);
    run();
    EXPECT_EQ(actor.tell(Hit{}), base::Outcome::stopped);
  }
  EXPECT_LE(cells.size(), 100U);
}

TEST_F(ActorLife, StopMayArriveBeforeTheStart) {
  const auto actor = system.spawn<ShortLived>({}, &tally).value();
  system.stop(actor);
  run();
  EXPECT_EQ(tally.starts, 1);
  EXPECT_EQ(tally.stops, 1);
}

class SpawnsAtItsEnd : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit SpawnsAtItsEnd(Tally* tally) : tally_(tally) {}
  void on(const Hit&) { stop(); }
  void on_stop(ExitReason) override {
    const auto late = spawn<ShortLived>({}, tally_);
    ASSERT_FALSE(late.ok());
    EXPECT_EQ(late.error().code, base::Errc::closed);
    ++tally_->stops;
  }

 private:
  Tally* tally_;
};

TEST_F(ActorLife, EndingActorCannotSpawn) {
  EXPECT_EQ(system.spawn<SpawnsAtItsEnd>({}, &tally)->tell(Hit{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(tally.stops, 1);
  EXPECT_EQ(tally.starts, 0);
}

class StopsItselfAtOnce : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit StopsItselfAtOnce(Tally* tally) : tally_(tally) { stop(); }
  void on(const Hit&) { ++tally_->hits; }
  void on_start() override { ++tally_->starts; }
  void on_stop(ExitReason) override { ++tally_->stops; }

 private:
  Tally* tally_;
};

TEST_F(ActorLife, AnActorMayStopInItsConstructor) {
  const auto actor = system.spawn<StopsItselfAtOnce>({}, &tally).value();
  EXPECT_EQ(actor.tell(Hit{}), base::Outcome::accepted);
  run();
  EXPECT_EQ(tally.starts, 1);
  EXPECT_EQ(tally.stops, 1);
  EXPECT_EQ(tally.hits, 0);
  EXPECT_EQ(actor.tell(Hit{}), base::Outcome::stopped);
}

class StopsWhenRestarted : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit StopsWhenRestarted(Tally* tally) : tally_(tally) {}
  void on_restart(const std::string&) override { stop(); }
  void on(const Hit&) {
    ++tally_->hits;
    throw std::runtime_error{"trouble"};
  }
  void on_stop(ExitReason) override { ++tally_->stops; }

 private:
  Tally* tally_;
};

TEST_F(ActorLife, AnActorMayStopWhileItRestarts) {
  world.allow_exception("trouble");
  const auto actor = system.spawn<StopsWhenRestarted>({}, &tally).value();
  EXPECT_EQ(actor.tell(Hit{}), base::Outcome::accepted);
  advance(1s);
  EXPECT_EQ(actor.tell(Hit{}), base::Outcome::stopped);
  EXPECT_EQ(tally.hits, 1);
  EXPECT_EQ(tally.stops, 1);
}

/// Wants to end, and throws before it has returned.
class StopsAndThrows : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit StopsAndThrows(Tally* tally) { ++tally->starts; }
  void on(const Hit&) {
    stop();
    throw std::runtime_error{"trouble"};
  }
};

class Watcher : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  Watcher(AnyRef watched, std::vector<Terminated>* heard) : watched_(watched), heard_(heard) {}
  void on_start() override { watch(watched_); }
  void on(const Hit&) {}
  void on(const Terminated& notice) { heard_->push_back(notice); }

 private:
  AnyRef watched_;
  std::vector<Terminated>* heard_;
};

TEST_F(ActorLife, AHandlerThatStopsTheActorAndThrowsHasFailed) {
  world.allow_exception("trouble");
  std::vector<Terminated> heard;
  const auto actor =
      system.spawn<StopsAndThrows>({.restart = {.restart = Restart::temporary}}, &tally).value();
  (void)system.spawn<Watcher>({}, actor, &heard).value();
  run();
  EXPECT_EQ(actor.tell(Hit{}), base::Outcome::accepted);
  run();
  ASSERT_EQ(heard.size(), 1U);
  EXPECT_EQ(heard.front().reason, ExitReason::crashed);
  EXPECT_EQ(heard.front().text, "trouble");
}

TEST_F(ActorLife, AHandlerThatStopsTheActorAndThrowsLeavesARestartToItsPolicy) {
  world.allow_exception("trouble");
  const auto actor =
      system.spawn<StopsAndThrows>({.restart = {.restart = Restart::transient}}, &tally).value();
  EXPECT_EQ(actor.tell(Hit{}), base::Outcome::accepted);
  advance(1s);
  EXPECT_EQ(tally.starts, 2);
}

// The end of all actors.

using Log = std::vector<std::string>;

class Witness : public Actor {
 public:
  using Protocol = actors::Protocol<>;
  Witness(std::string name, Log* log) : name_(std::move(name)), log_(log) {}
  void on_stop(ExitReason) override { log_->push_back(name_); }

 protected:
  std::string name_;
  Log* log_;
};

class Parent : public Witness {
 public:
  using Witness::Witness;
  void on_start() override { (void)spawn<Witness>({}, name_ + "'s child", log_); }
};

class StopAll : public testing::SteppedTest {
 protected:
  void stop_all() {
    system.stop_all([this] { stopped_at.push_back(world.now()); });
  }
  /// Its end does not come before go_on() is called.
  ExitHook held() {
    return [this](ExitReason, std::function<void()> proceed) {
      proceeds.push_back(std::move(proceed));
    };
  }
  void go_on() {
    for (const auto& proceed : std::exchange(proceeds, {})) {
      proceed();
    }
    run();
  }
  Log log;
  std::vector<base::TimePoint> stopped_at;
  std::vector<std::function<void()>> proceeds;
};

TEST_F(StopAll, RefusesAnActorWhoseSpawnBeganBeforeTheStop) {
  system.stop(system.core().root().ref());  // spawn() only sees that the root has ended
  run();
  const auto late = system.spawn<Witness>({}, "late", &log);
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.error().code, base::Errc::closed);
  run();
  EXPECT_EQ(log, Log{});
  EXPECT_EQ(system.actor_count(), 0U);
}

TEST_F(StopAll, StopsActorsInReverseOrderWithTheirChildren) {
  spawn<Witness>({}, "first", &log);
  spawn<Parent>({}, "second", &log);
  spawn<Witness>({}, "third", &log);
  run();
  stop_all();
  run();
  EXPECT_EQ(log, (Log{"third", "second's child", "second", "first"}));
  EXPECT_EQ(stopped_at.size(), 1U);
}

TEST_F(StopAll, WaitsForActorsThatStartedLater) {
  spawn<Witness>({}, "first", &log);
  spawn<Witness>({.on_exit = held()}, "second", &log);
  run();
  stop_all();
  advance(4s);
  EXPECT_EQ(log, (Log{"second"}));
  go_on();
  EXPECT_EQ(log, (Log{"second", "first"}));
}

TEST_F(StopAll, AbandonsActorsThatDoNotStopInTime) {
  const base::TimePoint began = world.now();
  spawn<Witness>({.stop_timeout = 2s, .on_exit = held()}, "first", &log);
  spawn<Witness>({}, "second", &log);
  spawn<Witness>({.stop_timeout = 3s, .on_exit = held()}, "third", &log);
  run();
  stop_all();
  advance(2999ms);
  EXPECT_EQ(log, (Log{"third"}));
  advance(1ms);
  EXPECT_EQ(log, (Log{"third", "second", "first"}));
  EXPECT_TRUE(stopped_at.empty());
  advance(2s);
  EXPECT_EQ(stopped_at, (std::vector<base::TimePoint>{began + 5s}));
  EXPECT_EQ(system.actor_count(), 2U);  // let go of, not ended
  EXPECT_EQ(system.timers().size(), 0U);
  go_on();
  EXPECT_EQ(system.actor_count(), 0U);
}

class ParentOfHeld : public Witness {
 public:
  ParentOfHeld(std::string name, Log* log, ExitHook held)
      : Witness(std::move(name), log), held_(std::move(held)) {}
  void on_start() override {
    (void)spawn<Witness>({.stop_timeout = 1h, .on_exit = held_}, name_ + "'s child", log_);
  }

 private:
  ExitHook held_;
};

TEST_F(StopAll, AbandonedActorsDoNotDelayOthers) {
  spawn<ParentOfHeld>({.stop_timeout = 1s}, "parent", &log, held());
  run();
  stop_all();
  advance(1s);
  EXPECT_EQ(stopped_at.size(), 1U);
  EXPECT_EQ(system.actor_count(), 1U);  // the child, whose end is held
  EXPECT_EQ(system.timers().size(), 0U);
  go_on();
}

TEST_F(StopAll, WaitsForeverWithoutAStopTimeout) {
  spawn<Witness>({.stop_timeout = base::Duration::max(), .on_exit = held()}, "first", &log);
  run();
  stop_all();
  advance(24h);
  EXPECT_TRUE(stopped_at.empty());
  go_on();
  EXPECT_EQ(stopped_at.size(), 1U);
}

TEST_F(StopAll, CallsBackLateCallersToo) {
  spawn<Witness>({}, "first", &log);
  run();
  stop_all();
  stop_all();
  run();
  EXPECT_EQ(stopped_at.size(), 2U);
  stop_all();
  EXPECT_EQ(stopped_at.size(), 3U);
}

TEST_F(StopAll, ExceptionsInCallbacksAreContained) {
  world.allow_exception("too late");
  bool is_called = false;
  system.stop_all([] { throw std::runtime_error{"too late"}; });
  system.stop_all([&] { is_called = true; });
  run();
  EXPECT_TRUE(is_called);
}

class Sleeper : public Actor {
 public:
  using Protocol = actors::Protocol<Hit>;
  explicit Sleeper(std::latch* done) : done_(done) {}
  void on(const Hit&) { done_->count_down(); }

 private:
  std::latch* done_;
};

TEST(ActorSystemOnThreads, MayBeDestroyedWhileItsWorkersRun) {
  for (int round = 0; round < 20; ++round) {
    std::latch done{50};
    std::latch stopped{1};
    const base::SteadyClock clock;
    WorkerPool pool{{.workers = 2}};
    ActorSystem system{ActorSystemOptions{}, clock, pool};
    pool.start();
    for (int i = 0; i < 50; ++i) {
      auto sleeper = system.spawn<Sleeper>({}, &done).value();
      EXPECT_EQ(sleeper.tell(Hit{}), base::Outcome::accepted);
    }
    done.wait();  // the last turns may not have ended
    if (round % 2 == 0) {
      system.stop_all([&] { stopped.count_down(); });
      stopped.wait();
    }
  }
}

/// The actors that live, and whether all had ended when the system said so.
struct Lives {
  std::atomic<int> now{0};
  std::atomic<bool> is_over{false};
  std::atomic<int> after_the_end{0};
};
class Living : public Actor {
 public:
  using Protocol = actors::Protocol<>;
  explicit Living(Lives* lives) : lives_(*lives) {
    ++lives_.now;
    lives_.after_the_end += lives_.is_over ? 1 : 0;
  }
  ~Living() override {
    lives_.after_the_end += lives_.is_over ? 1 : 0;
    --lives_.now;
  }

 private:
  Lives& lives_;
};

TEST(ActorSystemOnThreads, AwaitsActorsThatAreSpawnedWhileItStops) {
  for (int round = 0; round < 50; ++round) {
    Lives lives;
    std::latch started{1};
    std::latch stopped{1};
    const base::SteadyClock clock;
    WorkerPool pool{{.workers = 2}};
    ActorSystem system{ActorSystemOptions{}, clock, pool};
    pool.start();
    std::thread spawner{[&] {
      started.count_down();
      while (system.spawn<Living>({}, &lives).ok()) {
      }
    }};
    started.wait();
    system.stop_all([&] {
      lives.is_over = true;
      EXPECT_EQ(lives.now, 0);
      stopped.count_down();
    });
    spawner.join();
    stopped.wait();
    EXPECT_EQ(lives.after_the_end, 0);
    EXPECT_EQ(system.actor_count(), 0U);
  }
}

}  // namespace
}  // namespace troupe::actors
