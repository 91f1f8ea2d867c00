// A cell announces slow code to its worker, in whichever way the code comes to run.
#include <gtest/gtest.h>

#include "actors/scheduler/handler_timer.hpp"
#include "actors/testing/test_system.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Polish {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Polish)
};
struct PolishLater {
  TROUPE_MESSAGE(PolishLater)
};
struct OrderPolishing {
  std::string name;
  TROUPE_MESSAGE(OrderPolishing, name)
};
struct Glance {
  TROUPE_MESSAGE(Glance)
};
struct GlanceOften {
  TROUPE_MESSAGE(GlanceOften)
};

/// Stands for the worker. Its clock is not that of the actors.
struct TimingWorker {
  void spend(base::Duration time) {
    seen += announced.is_long() ? 'L' : '-';
    clock.advance(time);
  }

  std::string seen;
  base::ManualClock clock;
  HandlerTimes times;
  HandlerTime announced;
  HandlerTimer timer{times, clock, [this](HandlerTime time) { announced = time; }};
};

struct Polisher : Actor {
  using Protocol = actors::Protocol<Polish, PolishLater, Glance, GlanceOften>;
  explicit Polisher(TimingWorker* given, bool starts_slowly = false) : worker(*given) {
    if (starts_slowly) {
      worker.spend(1ms);
    }
  }
  void on(const Polish&) { worker.spend(1ms); }
  void on(const Glance&) { worker.spend(0ms); }
  Task<> on(PolishLater) {
    worker.spend(0ms);
    co_await delay(1ms);
    worker.spend(1ms);
  }
  void on(const GlanceOften&) {
    for (int i = 0; i < 200; ++i) {
      EXPECT_EQ(ActorRef<Polisher>{self()}.tell(Glance{}), base::Outcome::accepted);
    }
    worker.spend(300us);
  }

  TimingWorker& worker;
};

struct StoredPolisher : Actor {
  using Protocol = actors::Protocol<Polish, OrderPolishing>;
  explicit StoredPolisher(TimingWorker* given) : worker(*given) {}
  void on(const Polish&) { ++polished, worker.spend(1ms); }
  void on(const OrderPolishing& m) { deliver(find<actors::Protocol<Polish>>(m.name), Polish{}); }
  void on(const Undelivered&) { ADD_FAILURE(); }

  TimingWorker& worker;
  int polished = 0;
  TROUPE_STATE(polished)
};

struct SlowHandlers : ::testing::Test {
  /// Has a letter for each piece of code that ran: L if it was announced as long.
  std::string four_times(const std::function<void()>& call) {
    for (int i = 0; i < 4; ++i) {
      call();
      actors.advance(1s);
    }
    return std::exchange(worker.seen, {});
  }
  template <class M>
  void ask_new_actor(const SpawnOptions& options = {}) {
    EXPECT_TRUE(actors.ask(actors.spawn<Polisher>(options, &worker), M{}).ok());
  }

  TimingWorker worker;
  testing::TestSystem actors;
};

TEST_F(SlowHandlers, AreKnownByKindAndMessageAlsoInNewActors) {
  EXPECT_EQ(four_times([&] { ask_new_actor<Glance>(), ask_new_actor<Polish>(); }), "-----L-L");
}

TEST_F(SlowHandlers, MayBeTheRestOfACoroutine) {
  EXPECT_EQ(four_times([&] { ask_new_actor<PolishLater>(); }), "-----L-L");
}

TEST_F(SlowHandlers, MayBeAConstructor) {
  EXPECT_EQ(four_times([&] { actors.spawn<Polisher>({}, &worker, true); }), "--LL");
}

TEST_F(SlowHandlers, MayRunInAPool) {
  EXPECT_EQ(four_times([&] { ask_new_actor<Polish>({.workers = 2}); }), "--LL");
}

TEST_F(SlowHandlers, MayRunStoredWork) {
  const auto sender = actors.spawn<StoredPolisher>({.name = "sender"}, &worker);
  actors.spawn<StoredPolisher>({.name = "stored"}, &worker);
  actors.spawn<Polisher>({.name = "plain"}, &worker);
  for (const char* const name : {"stored", "plain"}) {
    EXPECT_EQ(four_times([&] { (void)actors.ask(sender, OrderPolishing{name}); }), "--LL") << name;
  }
}

TEST_F(SlowHandlers, AreNotThoseThatOnlySend) {
  EXPECT_EQ(four_times([&] { ask_new_actor<GlanceOften>(); }), std::string(804, '-'));
}

}  // namespace
}  // namespace troupe::actors
