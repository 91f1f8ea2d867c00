// The sick node leaves, and the healthy ones stay (G18). These tests judge the nodes while their
// faults last.

#include <gtest/gtest.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/wire/message.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/node.hpp"
#include "node/testing/world.hpp"
#include "protocol/control_protocol.hpp"
#include "transport/memory/memory_network.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct CallNurse {
  using Reply = bool;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(CallNurse)
};
struct Nurse : actors::Actor {
  using Protocol = actors::Protocol<CallNurse>;
  bool on(const CallNurse& /*message*/) { return ++calls > 0; }
  int calls = 0;
};

/// The nodes "a", "b" and so on, the oldest first, on one kept store and without seeds. A set of
/// nodes is a text such as "ace".
class Ward {
 public:
  explicit Ward(std::uint64_t seed) : world(seed, {.seeds = {}, .demo = false}) {
    world.names().proves_deaths = false;
  }

  /// Only `rare_hosts` host the kind "rare".
  void open(std::size_t count, const std::string& rare_hosts = "") {
    for (const char node : std::string{"abcdefg"}.substr(0, count)) {
      world.prepare = [is_rare = has(rare_hosts, node)](node::Node& host) {
        host.host<Nurse>("nurse/*");
        if (is_rare) {
          host.host<Nurse>("rare");
        }
      };
      world.start({node}, {.store = 1});
      EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
      nodes += node;
    }
    EXPECT_EQ(failures_in(seconds{1}), "");
    for (const char node : nodes) {
      first_lives_[node] = world.node({node}).id();
    }
  }

  void break_link(char a, char b, transport::Direction direction = transport::Direction::both) {
    links_[{a, b}] = direction;
    rewire();
  }
  /// Breaks the link from each of `some` to each of `others`.
  void break_links(const std::string& some, const std::string& others) {
    for (const char a : some) {
      for (const char b : others) {
        break_link(a, b);
      }
    }
  }
  void slow_down(const std::string& some, base::Duration round_trip) {
    for (const char node : some) {
      world.names().round_trips[{node}] = round_trip;
    }
  }
  /// Again and again, these nodes lose the store and all other nodes for `cut`.
  void flap(const std::string& some, base::Duration cut, base::Duration calm) {
    flapping_ = {some, cut, calm, false, world.now()};
  }
  void cure() {
    links_.clear();
    flapping_ = {};
    world.names().round_trips.clear();
    rewire();
  }

  void run_for(base::Duration time) {
    const base::TimePoint end = world.now() + time;
    while (flapping_.changes_at <= end) {
      world.run_for(flapping_.changes_at - world.now());
      flapping_.is_cut = !flapping_.is_cut;
      flapping_.changes_at += flapping_.is_cut ? flapping_.cut : flapping_.calm;
      rewire();
    }
    world.run_for(end - world.now());
  }
  /// Asks at each ready node for `time`. Returns the nodes at which an ask has failed.
  std::string failures_in(base::Duration time) {
    constexpr int nurses = 12;
    std::vector<std::pair<char, std::shared_ptr<Asked<bool>>>> asks;
    for (const base::TimePoint end = world.now() + time; world.now() < end; run_for(seconds{2})) {
      for (const char at : ready()) {
        for (int key = 0; key < nurses; ++key) {
          const auto nurse = world.node({at}).find<Nurse>("nurse/" + std::to_string(key));
          asks.emplace_back(at, world.follow(nurse.ask(CallNurse{}, seconds{5})));
        }
      }
    }
    std::set<char> failed;
    for (const auto& [at, ask] : asks) {
      while (!ask->is_over()) {
        run_for(seconds{1});
      }
      if (!ask->result || !ask->result->ok()) {
        failed.insert(at);
      }
    }
    return {failed.begin(), failed.end()};
  }

  [[nodiscard]] std::string ready() {
    return those([this](char at) { return world.is_running({at}) && health(at).ready; });
  }
  /// The nodes that still have their first incarnation.
  [[nodiscard]] std::string stayed() {
    return those([this](char at) { return world.node({at}).id() == first_lives_.at(at); });
  }
  [[nodiscard]] std::string with_condition(const std::string& code) {
    return those([&](char at) {
      return std::ranges::count(health(at).conditions, code, &node::control::Condition::code) != 0;
    });
  }
  [[nodiscard]] bool is_broken(char a, char b) const {
    return links_.contains({a, b}) || links_.contains({b, a});
  }
  [[nodiscard]] node::control::HealthReply health(char at) { return world.node({at}).health(); }
  [[nodiscard]] std::string lives() {
    std::string text;
    for (const std::string& at : world.running()) {
      text += world.node(at).id().text() + " ";
    }
    return text;
  }
  [[nodiscard]] static bool has(const std::string& some, char node) {
    return some.find(node) != std::string::npos;
  }
  template <class Test>
  [[nodiscard]] std::string those(const Test& test) const {
    std::string found = nodes;
    std::erase_if(found, [&](char node) { return !test(node); });
    return found;
  }

  World world;
  std::string nodes;

 private:
  struct Flapping {
    std::string nodes{};
    base::Duration cut{};
    base::Duration calm{};
    bool is_cut = false;
    base::TimePoint changes_at = base::time_never;
  };

  void rewire() {
    world.network().heal();
    world.names().cut_off.clear();
    for (const auto& [ends, direction] : links_) {
      world.network().partition(world.address({ends.first}), world.address({ends.second}),
                                direction);
    }
    for (const char node : flapping_.is_cut ? flapping_.nodes : "") {
      world.names().cut_off.insert(std::string{node});
      for (const char other : those([node](char each) { return each != node; })) {
        world.network().partition(world.address({node}), world.address({other}),
                                  transport::Direction::both);
      }
    }
  }

  std::map<char, base::NodeId> first_lives_;
  std::map<std::pair<char, char>, transport::Direction> links_;
  Flapping flapping_;
};

class SickNodes : public ::testing::Test, public Ward {
 protected:
  SickNodes() : Ward(seed(1)) {}
  void TearDown() override { EXPECT_EQ(world.problems(), std::vector<std::string>{}); }

  /// From second 30 on, these nodes serve, and no other one comes or goes.
  void expect_only(const std::string& serving) {
    run_for(seconds{30});
    EXPECT_EQ(ready(), serving);
    const std::string settled = lives();
    EXPECT_EQ(failures_in(seconds{20}), "");
    EXPECT_EQ(ready(), serving);
    EXPECT_EQ(stayed(), serving);
    EXPECT_EQ(lives(), settled);
  }
  void expect_return_of_all() {
    cure();
    EXPECT_TRUE(world.run_until([&] { return ready() == nodes; }, seconds{10})) << ready();
    EXPECT_EQ(failures_in(seconds{2}), "");
  }
  [[nodiscard]] ::testing::AssertionResult says(char at, const std::string& text) {
    const std::string reason = health(at).reason;
    return ::testing::AssertionResult{reason.find(text) != std::string::npos} << reason;
  }
};

TEST_F(SickNodes, ANodeWithASlowWayToTheStoreLeavesUntilItIsWell) {
  open(5);
  slow_down("a", milliseconds{1200});
  expect_only("bcde");
  EXPECT_EQ(with_condition("store_distant"), "a");
  EXPECT_TRUE(says('a', "check the network between this node and the store"));
  expect_return_of_all();
  run_for(seconds{1});
  EXPECT_EQ(with_condition("store_distant"), "");
}

TEST_F(SickNodes, ANodeThatIsTooSlowForAnyLeaseDoesNotJoinAgainAndAgain) {
  open(3);
  slow_down("b", seconds{3});
  expect_only("ac");
  expect_return_of_all();
}

TEST_F(SickNodes, AStoreThatIsSlowForAllExpelsNobody) {
  open(5);
  slow_down(nodes, milliseconds{900});
  EXPECT_EQ(failures_in(seconds{20}), "");
  slow_down(nodes, milliseconds{1400});
  run_for(seconds{40});
  EXPECT_EQ(stayed(), nodes);
}

TEST_F(SickNodes, TheOnlyHostsOfAKindStayAlthoughTheyAreSlow) {
  open(5, "de");
  slow_down("de", milliseconds{1200});
  run_for(seconds{40});
  EXPECT_EQ(stayed(), nodes);
  EXPECT_EQ(with_condition("store_distant"), "de");
}

TEST_F(SickNodes, ASlowNodeReturnsIfItBecomesTheOnlyHostOfAKind) {
  open(4, "cd");
  slow_down("d", milliseconds{1200});
  expect_only("abc");
  world.crash("c");
  run_for(seconds{20});
  EXPECT_TRUE(world.finish(world.node("a").find<Nurse>("rare").ask(CallNurse{}, seconds{20})).ok());
}

TEST_F(SickNodes, ASlowNodeReturnsIfTheOthersBecomeAsSlow) {
  open(3);
  slow_down("c", milliseconds{1200});
  expect_only("ab");
  slow_down(nodes, milliseconds{1200});
  EXPECT_TRUE(world.run_until([&] { return world.node("c").is_ready(); }, seconds{30}));
}

TEST_F(SickNodes, ASlowNodeTakesTheStoreOverIfTheOthersAreGone) {
  open(2);
  slow_down("b", milliseconds{1200});
  expect_only("a");
  world.crash("a");
  EXPECT_TRUE(world.run_until([&] { return world.node("b").is_ready(); }, seconds{60}));
}

TEST_F(SickNodes, TheNodeWithTwoBrokenLinksLeavesAlone) {
  open(5);
  break_links("a", "de");
  expect_only("bcde");
  EXPECT_TRUE(says('a', "no connection to the members d, e"));
  expect_return_of_all();
}

TEST_F(SickNodes, TheNodeWithThreeBrokenLinksAwaitsAllItsPeers) {
  open(5);
  break_links("a", "cde");
  expect_only("bcde");
  cure();
  break_links("a", "e");
  expect_only("bcde");
  expect_return_of_all();
}

TEST_F(SickNodes, TwoAgainstTwoEndsWithThreeNodes) {
  open(5);
  break_links("ab", "cd");
  expect_only("abe");
  expect_return_of_all();
}

TEST_F(SickNodes, TheOnlyHostOfAKindOutlastsTwoPeers) {
  open(5, "e");
  break_links("e", "ab");
  expect_only("cde");
}

TEST_F(SickNodes, NobodyLeavesIfUnderHalfWouldRemain) {
  open(5);
  break_links("a", "cd");
  break_links("b", "de");
  break_links("c", "e");
  run_for(seconds{60});
  EXPECT_EQ(stayed(), nodes);
  EXPECT_EQ(with_condition("split"), nodes);
}

TEST_F(SickNodes, AFlappingNodeIsNotReadyUntilItHasBeenSteady) {
  open(5);
  flap("b", seconds{6}, seconds{6});
  run_for(seconds{30});
  EXPECT_EQ(failures_in(seconds{28}), "");
  EXPECT_EQ(ready(), "acde");
  EXPECT_EQ(with_condition("unsteady"), "b");
  EXPECT_TRUE(says('b', "check its network"));
  cure();
  run_for(seconds{20});
  EXPECT_EQ(ready(), "acde");
  run_for(seconds{12});
  EXPECT_EQ(ready(), nodes);
}

TEST_F(SickNodes, ANodeIsReadyAtOnceAfterASingleCut) {
  open(3);
  flap("b", seconds{6}, seconds{60});
  run_for(seconds{10});
  EXPECT_EQ(stayed(), "ac");
  EXPECT_EQ(ready(), nodes);
}

/// Draws lasting faults, and judges the nodes after a minute of them.
class Epidemic : public Ward {
 public:
  explicit Epidemic(std::uint64_t seed) : Ward(seed) { open(3 + below(4)); }

  /// Returns what went wrong, with all that led to it.
  std::string run() {
    const std::string wrong = below(6) == 0 ? hit_all() : hit_some();
    if (wrong.empty()) {
      return world.problems().empty() ? "" : world.problems().front();
    }
    for (const char at : nodes) {
      story_ += "\n" + world.node({at}).id().text() + (health(at).ready ? " ready " : " ") +
                health(at).reason;
    }
    return wrong + "\nnodes " + nodes + story_;
  }

 private:
  std::uint64_t below(std::uint64_t end) { return world.random().below(end); }
  milliseconds between(std::uint64_t least, std::uint64_t most) {
    const milliseconds time{least + below(most - least)};
    story_ += " " + std::to_string(time.count()) + " ms";
    return time;
  }
  char sicken(const std::string& fault) {
    const char node = nodes.at(below(nodes.size()));
    story_ += "\n" + fault + " " + node;
    sick_ += node;
    return node;
  }

  std::string hit_all() {
    if (below(2) == 0) {
      story_ += "\nall are slow";
      slow_down(nodes, between(300, 1500));
      run_for(seconds{40});
    } else {
      story_ += "\nthe store is away";
      for (int outage = 0; outage < 4; ++outage) {
        const milliseconds away = between(1000, 9000);
        world.names().down_until = world.now() + away;
        run_for(away + between(100, 4000));
      }
    }
    return stayed() == nodes ? recover() : "a fault of all nodes has expelled some";
  }

  std::string hit_some() {
    // Mostly one kind of fault, for which the demands are the strictest.
    const std::uint64_t kinds = below(3) == 0 ? 1 + below(7) : 1U << std::min(below(4), 2UL);
    if ((kinds & 1U) != 0) {
      const char node = sicken("slow");
      slow_down({node}, between(1100, 3000));
    }
    if ((kinds & 2U) != 0) {
      const char node = sicken("flapping");
      flapper_ = {node};
      const milliseconds cut = between(5500, 12'000);
      flap({node}, cut, between(3000, 8000));
    }
    const std::string unfit = sick_;
    if ((kinds & 4U) != 0) {
      break_some_links();
    }
    run_for(seconds{60});
    const std::string wrong = judge(unfit, std::has_single_bit(kinds));
    return wrong.empty() ? recover() : wrong;
  }

  void break_some_links() {
    const std::uint64_t percent = 10 + below(50);
    for (const char a : nodes) {
      for (const char b : nodes) {
        if (a < b && below(100) < percent) {
          const bool is_one_way = below(4) == 0;
          story_ += std::string{"\nbroken "} + a + (is_one_way ? '>' : '-') + b;
          sick_ += {a, b};
          break_link(a, b, is_one_way ? transport::Direction::one_way : transport::Direction::both);
          run_for(milliseconds{below(2) * below(500)});
        }
      }
    }
  }

  std::string judge(const std::string& unfit, bool is_one_kind) {
    const std::string failed = failures_in(seconds{12});
    std::string told = with_condition("split") + with_condition("store_distant");
    // If most nodes lose their lives, a flapping one is ready between its cuts. In them it reports
    // `paused` or `joining`.
    told += 2 * stayed().size() < nodes.size() ? flapper_ : "";
    const bool must_serve = is_one_kind && has_room(unfit);
    if (!failed.empty() &&
        (must_serve || those([&](char at) { return has(failed, at) && has(told, at); }).empty())) {
      return "asks have failed at " + failed;
    }
    if (must_serve && 2 * ready().size() < nodes.size()) {
      return "under half of the nodes are ready";
    }
    for (const char at : nodes) {
      if (!has(sick_, at) && !has(stayed(), at)) {
        return std::string{"the healthy node "} + at + " has left";
      }
      if (!health(at).ready && health(at).reason == "not joined yet") {
        return std::string{at} + " gives no reason";
      }
    }
    return {};
  }

  /// Whether at least half of the nodes are fit and all reach each other.
  [[nodiscard]] bool has_room(const std::string& unfit) const {
    for (unsigned chosen = 0; chosen < 1U << nodes.size(); ++chosen) {
      const std::string some = those([&](char at) { return (chosen >> (at - 'a') & 1U) != 0; });
      const auto fits = [&](char a) {
        return !has(unfit, a) &&
               std::ranges::none_of(some, [&](char b) { return is_broken(a, b); });
      };
      if (2 * some.size() >= nodes.size() && std::ranges::all_of(some, fits)) {
        return true;
      }
    }
    return false;
  }

  std::string recover() {
    cure();
    // A request that was on its slow way has to arrive first.
    run_for(seconds{8});
    for (int second = 0; second < 45 && ready() != nodes; ++second) {
      run_for(seconds{1});
    }
    return ready() == nodes && failures_in(seconds{2}).empty() ? "" : "not all nodes have returned";
  }

  std::string sick_;
  std::string flapper_;
  std::string story_;
};

TEST(SickNodesAtRandom, LeaveWhileTheHealthyOnesServe) {
  const std::uint64_t first = from_environment("TROUPE_FIRST_SEED", 1);
  for (const std::uint64_t number : seeds(20 / sanitizer_share)) {
    const std::string wrong = Epidemic{first + number - 1}.run();
    EXPECT_TRUE(wrong.empty()) << "TROUPE_SEED=" << first + number - 1 << ": " << wrong;
  }
}

TEST(SickNodesAtRandom, DoNotTakeTheHealthyOnesAlongIfHalfLeaveTogether) {
  EXPECT_EQ(Epidemic{186}.run(), "");
}

TEST(SickNodesAtRandom, HelpNoOtherWaitingNodeToFormACluster) {
  EXPECT_EQ(Epidemic{3054}.run(), "");
}

TEST(SickNodesAtRandom, KeepNoSlowNodeInByFlapping) {
  EXPECT_EQ(Epidemic{3589}.run(), "");
}

}  // namespace
}  // namespace troupe::harness
