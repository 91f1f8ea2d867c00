#include <gtest/gtest.h>

#include <atomic>
#include <latch>
#include <thread>

#include "actors/actor_system.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/scheduler/worker_pool.hpp"

// Jobs whose handlers block their threads, which no simulation can show.

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

struct Grind {
  static constexpr bool idempotent = true;
  bool hangs = false;
  TROUPE_MESSAGE(Grind, hangs)
};
struct Mill {
  std::latch released{1};
  std::atomic<std::size_t> hanging{0};
  std::atomic<std::size_t> timed_out{0};
  std::atomic<std::size_t> replied{0};
};

class Grinder : public Actor {
 public:
  using Protocol = actors::Protocol<Grind>;
  explicit Grinder(Mill* mill) : mill_(*mill) {}
  void on(const Grind& m) {
    if (m.hangs) {
      ++mill_.hanging;
      mill_.released.wait();
    }
  }

 private:
  Mill& mill_;
};

class Miller : public Actor {
 public:
  using Protocol = actors::Protocol<Grind>;
  Miller(Mill* mill, ActorRef<Grinder> pool) : mill_(*mill), pool_(std::move(pool)) {}
  void on(const Grind& m) { deliver(pool_, m, {.attempts = 1, .timeout = m.hangs ? 1s : 0s}); }
  void on(const Replied<Grind>& /*unused*/) { ++mill_.replied; }
  void on(const Undelivered& u) {
    mill_.timed_out += u.reason == Undelivered::Reason::timed_out ? 1 : 0;
  }

 private:
  Mill& mill_;
  ActorRef<Grinder> pool_;
  TROUPE_STATE()
};

TEST(BlockedWorkers, LoseTheirWorkerSlotsUpToTheBoundAndTheirResultsAreDropped) {
  base::ManualClock clock;
  WorkerPool threads{{.workers = 2}};
  ActorSystem system{ActorSystemOptions{}, clock, threads};
  threads.start();
  const auto wait_until = [&](const auto& condition) {
    while (!condition()) {
      system.timers().run_due(clock.now());
      std::this_thread::yield();
    }
  };
  Mill mill;
  const RunTracker& book = system.core().runs();
  const auto pool = system.spawn<Grinder>({.own_thread = true, .workers = 1}, &mill).value();
  const auto miller = system.spawn<Miller>({}, &mill, pool).value();
  // Time passes only while a handler hangs.
  const auto hang = [&](std::size_t count) {
    (void)miller.tell(Grind{true});
    wait_until([&] { return mill.hanging == count; });
    clock.advance(1s);
    wait_until([&] { return mill.timed_out == count; });
    clock.advance(1s);
    system.timers().run_due(clock.now());
  };
  for (std::size_t count = 1; count <= RunTracker::left_threads_max; ++count) {
    hang(count);
    (void)miller.tell(Grind{});
    wait_until([&] { return mill.replied == count; });
    EXPECT_EQ(book.left_threads(), count);
  }
  hang(RunTracker::left_threads_max + 1);
  EXPECT_EQ(book.left_threads(), RunTracker::left_threads_max);
  EXPECT_EQ(book.running().size(), RunTracker::left_threads_max + 1);

  mill.released.count_down();
  wait_until([&] { return book.running().empty(); });
  EXPECT_EQ(book.left_threads(), 0U);
  std::atomic<bool> is_stopped{false};
  system.stop_all([&] { is_stopped = true; });
  wait_until([&] { return is_stopped.load(); });
  threads.stop();
  EXPECT_EQ(mill.replied, RunTracker::left_threads_max);
  EXPECT_TRUE(system.ledger().is_balanced());
}

}  // namespace
}  // namespace troupe::actors
