#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>

#include "actors/testing/model/explorer.hpp"
#include "base/alarm.hpp"

// The real Alarm, between models of its users: invariant 8 of WorkerPool, and ZmqDuty.

namespace troupe::actors {
namespace {

using testing::Explorer;
using testing::ModelAtomic;

enum class Bug : std::uint8_t {
  none,
  cancels_beside_a_busy_worker,
  counts_on_a_watchdog_at_the_sockets,
  takes_the_sockets_without_telling_the_pool,
  sleeps_without_a_second_look,
};

/// Its timer may expire at any moment while it runs.
struct Parts : testing::ModelAtomics {
  struct Timer {
    void set(base::Duration delay) { runs.store(delay != base::Duration{}); }
    [[nodiscard]] bool wait_for(base::Duration /*longest*/) const { return runs.load(); }
    ModelAtomic<bool> runs{false};
  };
};
using Alarm = base::BasicAlarm<Parts>;

struct Node {
  enum class Patrols : std::uint8_t { off, after_alarm, on };
  enum class Holder : std::uint8_t { nobody, worker, watchdog };

  explicit Node(Bug its_bug) : bug(its_bug) {}

  void begin_turn() {
    const std::lock_guard lock{mutex};
    ++busy_workers;
    if (patrols.load() != Patrols::off) {
      return;
    }
    if (holder.load() == Holder::watchdog && bug != Bug::counts_on_a_watchdog_at_the_sockets) {
      patrols.store(Patrols::on);
    } else {
      alarm.set(Alarm::Reason::busy_workers);
      patrols.store(Patrols::after_alarm);
    }
  }
  void end_turn() {
    const std::lock_guard lock{mutex};
    if (--busy_workers == 0 || bug == Bug::cancels_beside_a_busy_worker) {
      if (patrols.load() == Patrols::after_alarm) {
        alarm.cancel(Alarm::Reason::busy_workers);
      }
      patrols.store(Patrols::off);  // running patrols also end in an idle pool
    }
  }
  void on_alarm() {
    const std::lock_guard lock{mutex};
    if (patrols.load() == Patrols::after_alarm) {
      patrols.store(Patrols::on);
    }
  }

  void leave_sockets() {
    holder.store(Holder::nobody);
    if (is_asleep.load()) {
      alarm.set(Alarm::Reason::unattended_sockets);
    }
  }
  void wait_for_sockets() {
    if (Holder nobody = Holder::nobody; holder.compare_exchange_strong(nobody, Holder::worker)) {
      if (is_asleep.load()) {
        alarm.cancel(Alarm::Reason::unattended_sockets);
      }
      leave_sockets();
    }
  }

  /// One round of the watchdog. If it is left asleep, only the alarm can wake it.
  void watch(bool may_take_sockets) {
    if (holder.load() == Holder::watchdog) {
      return;
    }
    if (!is_left_asleep) {
      const bool was_attended = holder.load() == Holder::worker;
      is_asleep.store(true);
      is_left_asleep =
          bug == Bug::sleeps_without_a_second_look ? was_attended : holder.load() == Holder::worker;
    }
    if (alarm.wait_for({})) {
      is_left_asleep = false;
      is_asleep.store(false);
      on_alarm();
    } else if (!is_left_asleep) {
      is_asleep.store(false);
      Holder nobody = Holder::nobody;
      if (may_take_sockets && holder.compare_exchange_strong(nobody, Holder::watchdog) &&
          bug != Bug::takes_the_sockets_without_telling_the_pool) {
        on_alarm();
      }
    }
  }

  const Bug bug;
  base::ManualClock clock;
  Alarm alarm{clock, std::chrono::milliseconds{1}};
  testing::ModelMutex mutex;
  int busy_workers = 0;
  ModelAtomic<Patrols> patrols{Patrols::off};
  ModelAtomic<Holder> holder{Holder::worker};
  ModelAtomic<bool> is_asleep{false};
  bool is_left_asleep = false;
};

/// One worker runs a quick turn, and then looks at the sockets. The other one leaves the sockets
/// for a turn that never ends.
Explorer::Result explore_watchdog(Bug bug) {
  return Explorer{{2}}.explore([=](Explorer::Case& made) {
    const auto node = std::make_shared<Node>(bug);
    made.thread("quick worker", [node] {
      node->begin_turn();
      node->end_turn();
      node->wait_for_sockets();
    });
    made.thread("stuck worker", [node] {
      node->leave_sockets();
      node->begin_turn();
    });
    made.thread("watchdog", [node] {
      node->watch(true);
      node->watch(true);
    });
    made.at_end([node] {
      node->watch(false);
      Explorer::expect(node->patrols.load() == Node::Patrols::on, "no patrol finds a stuck worker");
      Explorer::expect(!node->is_left_asleep, "the watchdog sleeps beside unattended sockets");
    });
  });
}

TEST(PatrolsModel, LeavesNeitherAStuckWorkerNorTheSocketsUnwatched) {
  const auto result = explore_watchdog(Bug::none);
  EXPECT_EQ(result.failure, "") << result.trace;
  EXPECT_TRUE(result.is_complete);
}

TEST(PatrolsModel, LetsNoStopOfTheTimerUndoAStart) {
  const auto result = Explorer{}.explore([](Explorer::Case& made) {
    const auto node = std::make_shared<Node>(Bug::none);
    const auto is_awaited = std::make_shared<ModelAtomic<bool>>(false);
    made.thread("quick worker", [node] {
      node->alarm.set(Alarm::Reason::unattended_sockets);
      node->alarm.cancel(Alarm::Reason::unattended_sockets);
    });
    made.thread("stuck worker", [=] {
      is_awaited->store(true);
      node->alarm.set(Alarm::Reason::busy_workers);
    });
    made.thread("watchdog", [=] {
      if (node->alarm.wait_for({})) {
        is_awaited->store(false);
      }
    });
    made.at_end([=] {
      Explorer::expect(!is_awaited->load() || node->alarm.wait_for({}), "the alarm never rings");
    });
  });
  EXPECT_EQ(result.failure, "") << result.trace;
  EXPECT_TRUE(result.is_complete);
}

TEST(PatrolsModel, FindsEachLostWakeUp) {
  for (const Bug bug :
       {Bug::cancels_beside_a_busy_worker, Bug::counts_on_a_watchdog_at_the_sockets,
        Bug::takes_the_sockets_without_telling_the_pool, Bug::sleeps_without_a_second_look}) {
    EXPECT_NE(explore_watchdog(bug).failure, "") << static_cast<int>(bug);
  }
}

}  // namespace
}  // namespace troupe::actors
