#include "node/testing/cluster.hpp"

#include <gtest/gtest-spi.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "actors/testing/failure.hpp"
#include "node/testing/planted_bugs.hpp"
#include "node/testing/world.hpp"

namespace troupe::planted {
namespace {

using std::chrono::hours;
using std::chrono::minutes;
using std::chrono::seconds;
using testing::Cluster;

void sell_one(Cluster& cluster) {
  (void)cluster.ask(cluster.find<Shop>("shop", "ada"), Sell{"1"});
  cluster.run_for(seconds{1});
}

TEST(ClusterKit, FailsAtAnExceptionThatTheTestDoesNotExpect) {
  Outside outside{Bug::throws};
  Cluster strict{1, host_shops(outside)};
  strict.allow_exception("another one");
  sell_one(strict);
  EXPECT_THROW(strict.check_exceptions(), testing::Failure);

  Cluster lenient{1, host_shops(outside)};
  lenient.allow_exception("no such");
  sell_one(lenient);
}

TEST(ClusterKit, FailsAtItsEndAlsoWithoutFindAndFaults) {
  const auto test = [] {
    Outside outside{Bug::throws};
    Cluster cluster{1, host_shops(outside)};
    (void)cluster.ask(cluster.node("n1").find<Shop>("shop", 1), Sell{"1"});
    cluster.run_for(seconds{1});
  };
  EXPECT_NONFATAL_FAILURE(test(), "till/1 on Book threw: ");
}

class Stillborn : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  void on_start() override { throw std::runtime_error{"it cannot start"}; }
};

TEST(ClusterKit, FailsAtAnExceptionBeforeANodeHasJoined) {
  Cluster cluster{
      1, [](node::Node& node) {
        (void)node.spawn<Stillborn>({.restart = {.restart = actors::Restart::temporary}});
      }};
  EXPECT_THROW(cluster.check_exceptions(), testing::Failure);
}

class Idler : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
};

void host_idlers(node::Node& node) {
  node.host<Idler>("app");
  node.host<Idler>("app/db");
}

TEST(ClusterKit, FailsAtTheStartOfANameThatNoNodeHasHosted) {
  for (const char* const name : {"apq", "app/bd"}) {
    const auto test = [name] {
      Cluster cluster{1, host_idlers};
      cluster.node("n1").start<Idler>("app");
      cluster.node("n1").start<Idler>(name);
      cluster.run_for(seconds{1});
      cluster.kill("n1");
    };
    EXPECT_NONFATAL_FAILURE(test(), "no node hosts it");
  }
}

TEST(ClusterKit, FailsAtAStartBelowAStoppedName) {
  Cluster cluster{1, host_idlers};
  node::Node& node = cluster.node("n1");
  node.start<Idler>("app");
  node.start<Idler>("app/db");
  node.stop("app");
  cluster.run_for(seconds{2});
  cluster.check_exceptions();
  node.start<Idler>("app/db");
  cluster.run_for(seconds{2});
  EXPECT_THROW(cluster.check_exceptions(), testing::Failure);
}

TEST(ClusterKit, RefusesToCutOffANodeThatDoesNotRun) {
  Cluster cluster{1, [](node::Node& /*unused*/) {}};
  EXPECT_THROW(cluster.cut({"n33"}), testing::Failure);
}

TEST(ClusterKit, ExplainsACheckThatFailsAfterTheClusterHasEnded) {
  const auto test = [](std::uint64_t seed) {
    Outside outside;
    {
      Cluster cluster{seed, host_shops(outside)};
      sell_one(cluster);
    }
    if (seed == 2) {
      throw testing::Failure{"the sum is wrong"};
    }
  };
  ::testing::internal::CaptureStderr();
  EXPECT_THROW(testing::for_each_seed(3, test), testing::Failure);
  const std::string printed = ::testing::internal::GetCapturedStderr();
  EXPECT_TRUE(printed.starts_with("The cluster with the seed 2")) << printed;
  EXPECT_NE(printed.find("shop/ada on Sell"), std::string::npos) << printed;
}

TEST(ClusterKit, NamesTheSeedAndTheHandlerAfterAnAbort) {
  const auto test = [](std::uint64_t seed) {
    Outside outside{seed == 2 ? Bug::aborts : Bug::none};
    Cluster cluster{seed, host_shops(outside)};
    sell_one(cluster);
  };
  EXPECT_DEATH(testing::for_each_seed(3, test),
               "TROUPE_SEED=2.*running now, on n.: till/ada on Book");
}

TEST(ClusterKit, RollsOneNodeAtATimeAlsoUnderFaults) {
  testing::for_each_seed(3, [](std::uint64_t seed) {
    Outside outside;
    std::map<std::string, int> versions;
    const auto version = [&](int number) {
      return [&, number](node::Node& node) {
        versions[node.id().name] = number;
        host_shops(outside)(node);
      };
    };
    Cluster cluster{seed, version(1)};
    cluster.begin_faults();
    int sales = 0;
    cluster.roll(version(2), [&] {
      for (int i = 0; i < 5; ++i) {
        EXPECT_TRUE(
            cluster.ask(cluster.find<Shop>("shop", i), Sell{std::to_string(sales)}, minutes{1})
                .ok());
      }
      ++sales;
      EXPECT_EQ(versions.at("n1") + versions.at("n2") + versions.at("n3"), 3 + sales);
    });
    std::vector<int> counts;
    cluster.end_faults(
        [&] { counts.push_back(cluster.ask(cluster.find<Till>("till", 0), Count{}).value()); });
    EXPECT_EQ(counts, (std::vector{3, 3}));
    EXPECT_EQ(cluster.nodes(), (std::vector<std::string>{"n1", "n2", "n3"}));
  });
}

struct Chime {
  std::string what;
  TROUPE_MESSAGE(Chime, what)
};
using Chimes = std::map<std::string, std::vector<base::WallTime>>;

/// "tower/stored" sleeps between its reminders. Each other one waits in another way.
class Tower : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Chime, actors::Missed, Count>;
  explicit Tower(Chimes* chimes) : chimes_(chimes) {}

  void on_start() override {
    if (key() == "stored") {
      remind(actors::CronSchedule{"0 3 * * *"}, Chime{"night"});
    } else if (key() == "awake") {
      every(hours{7}, Chime{"every"});
      after(minutes{1234}, Chime{"after"});
      subscribe<Chime>("chimes");
      watch(find<Tower>("tower", "watched"));
    } else {
      set_receive_timeout(hours{10'000});
    }
  }
  void on(const Chime& m) {
    (*chimes_)[m.what].push_back(wall_now());
    if (m.what == "night") {
      (void)publish("chimes", Chime{"heard"});
    }
  }
  void on(const actors::Missed& /*unused*/) { on(Chime{"missed"}); }
  void on(const actors::Terminated& /*unused*/) { on(Chime{"terminated"}); }
  void on(const actors::ReceiveTimeout& /*unused*/) {}
  [[nodiscard]] static int on(const Count& /*unused*/) { return 0; }

 private:
  Chimes* chimes_;
  TROUPE_STATE()
};

TEST(ClusterKit, JumpsOverIdleDaysAndNoActorNotices) {
  testing::for_each_seed(3, [](std::uint64_t seed) {
    Chimes chimes;
    Outside outside;
    const auto prepare = [&](node::Node& node) {
      node.host<Tower>("tower/*", {.idle = minutes{1}}, &chimes);
      node.host<Till>("idle-pool", {.workers = 2}, &outside);
    };
    const base::WallTime first_day = std::chrono::sys_days{std::chrono::year{2027} / 3 / 1};
    Cluster cluster{seed, prepare, {.calendar = first_day}};
    for (const char* key : {"watched", "stored", "awake"}) {
      ASSERT_TRUE(cluster.ask(cluster.find<Tower>("tower", key), Count{}).ok());
    }
    const base::WallTime began = cluster.wall_now();
    cluster.advance(hours{24 * 7});
    EXPECT_EQ(cluster.wall_now(), began + hours{24 * 7});

    const auto expect_times = [&](const std::string& what, std::size_t count, base::WallTime first,
                                  base::Duration interval) {
      const std::vector<base::WallTime> times = std::exchange(chimes[what], {});
      chimes.erase(what);
      ASSERT_EQ(times.size(), count) << what;
      for (const base::WallTime time : times) {
        EXPECT_LT(std::chrono::abs(time - first), std::chrono::milliseconds{100}) << what;
        first += interval;
      }
    };
    expect_times("night", 7, first_day + hours{3}, hours{24});
    expect_times("heard", 7, first_day + hours{3}, hours{24});
    expect_times("every", 24, began + hours{7}, hours{7});
    expect_times("after", 1, began + minutes{1234}, {});
    EXPECT_TRUE(chimes.empty()) << chimes.begin()->first;
  });
}

TEST(ClusterKit, CountsTheStepsOfAMonthInMinutes) {
  Chimes chimes;
  const auto steps_of = [&](base::Duration time, bool may_jump) {
    harness::World world{1, {.demo = false}};
    world.prepare = [&](node::Node& node) { node.host<Tower>("tower/*", {}, &chimes); };
    EXPECT_TRUE(world.start_all());
    EXPECT_TRUE(world.finish(world.node("n1").find<Tower>("tower", "stored").ask(Count{})).ok());
    for (const base::TimePoint end = world.now() + time; world.now() < end;) {
      world.step(end, may_jump);
    }
    return world.instants();
  };
  // A new poll without Timers::set_slack() would make this a thousand times as many.
  EXPECT_LT(steps_of(hours{24 * 30}, true), steps_of(minutes{10}, false));
  EXPECT_EQ(chimes["night"].size(), 30U);
}

}  // namespace
}  // namespace troupe::planted
