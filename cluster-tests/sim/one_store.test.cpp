// One store is one cluster (G18). These tests judge the nodes while their faults last.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor.hpp"
#include "base/wire/message.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/node.hpp"
#include "node/node_core.hpp"
#include "node/testing/world.hpp"
#include "protocol/control_protocol.hpp"
#include "registry/member.hpp"
#include "transport/keys/keys.hpp"
#include "transport/memory/memory_network.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct RingDoorbell {
  using Reply = bool;
  TROUPE_MESSAGE(RingDoorbell)
};
struct Doorman : actors::Actor {
  using Protocol = actors::Protocol<RingDoorbell>;
  bool on(const RingDoorbell& /*message*/) { return ++rings > 0; }
  int rings = 0;
};

constexpr std::uint64_t older_store = 10;
constexpr std::uint64_t right_store = 20;
constexpr std::uint64_t newer_store = 30;

/// The settings of a node, and its place in the network.
struct Machine {
  std::vector<std::string> seeds{};  ///< hosts
  std::uint64_t store = right_store;
  std::string key = "right";
  std::string name{};  ///< empty: that of its host
  std::uint64_t zone = 0;
};

/// Nodes with their own settings. Those of different zones cannot reach each other.
class Datacenter {
 public:
  explicit Datacenter(std::uint64_t seed) : world(seed, {.demo = false}) {
    world.prepare = [](node::Node& node) { node.host<Doorman>("door/*"); };
  }

  void start(const std::string& host, const Machine& machine = {}) {
    StartOptions options{.address = address_of(host), .store = machine.store};
    options.discovers_by_store = discovers_by_store;
    std::ranges::transform(machine.seeds, std::back_inserter(options.seeds.emplace()), address_of);
    if (has_keys) {
      options.keys = {{machine.key, ""},
                      transport::AllowList{{{machine.key, transport::Role::member, "*"}}}};
    }
    const std::string name = machine.name.empty() ? host : machine.name;
    machines[world.is_running(name) ? options.address : name] = machine;
    world.start(name, options);
    rewire();
  }
  /// Returns when all running nodes are one cluster, and its actors run.
  void deploy(const std::vector<std::string>& hosts, const Machine& machine = {}) {
    for (const std::string& host : hosts) {
      start(host, machine);
    }
    EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}))
        << world.differences();
    world.run_for(seconds{5});
    EXPECT_EQ(unanswered(hosts.front()), 0);
  }
  void move(const std::string& node, std::uint64_t zone) {
    machines.at(node).zone = zone;
    rewire();
  }
  void rewire() {
    for (const std::string& a : world.running()) {
      for (const std::string& b : world.running()) {
        if (a < b && is_cut(a, b)) {
          world.network().partition(world.address(a), world.address(b), transport::Direction::both);
        } else if (a < b) {
          world.network().heal(world.address(a), world.address(b));
        }
      }
    }
  }
  [[nodiscard]] bool is_cut(const std::string& a, const std::string& b) const {
    return machines.at(a).zone != machines.at(b).zone || broken_link == std::pair{a, b} ||
           broken_link == std::pair{b, a};
  }

  [[nodiscard]] std::vector<std::string> ready() {
    std::vector<std::string> nodes = world.running();
    std::erase_if(nodes, [this](const std::string& at) { return !world.node(at).health().ready; });
    return nodes;
  }
  [[nodiscard]] bool reports_split(const std::string& at) {
    return std::ranges::count(world.node(at).health().conditions, "split",
                              &node::control::Condition::code) != 0;
  }
  [[nodiscard]] ::testing::AssertionResult says(const std::string& at, const std::string& text) {
    const std::string reason = world.node(at).health().reason;
    return ::testing::AssertionResult{reason.find(text) != std::string::npos} << reason;
  }
  std::ptrdiff_t unanswered(const std::string& at) {
    std::vector<std::shared_ptr<Asked<bool>>> asks(12);
    for (std::size_t door = 0; door < asks.size(); ++door) {
      const auto doorman = world.node(at).find<Doorman>("door/" + std::to_string(door));
      asks[door] = world.follow(doorman.ask(RingDoorbell{}, seconds{1}));
    }
    world.run_until([&] { return std::ranges::all_of(asks, &Asked<bool>::is_over); }, seconds{2});
    return std::ranges::count_if(
        asks, [](const auto& ask) { return !ask->result || !ask->result->ok(); });
  }

  /// The rule: each ready node is in one cluster with all others on its store, and reaches every
  /// name. Only where `may_stay_split`, two members may instead both report that they are apart.
  std::string violation(bool may_stay_split = false) {
    for (const std::string& at : ready()) {
      if (is_temporary(world.node(at).core().cluster().store())) {
        continue;  // only seeds count there
      }
      bool is_split = false;
      for (const std::string& other : ready()) {
        const auto& cluster = world.node(at).core().cluster();
        if (cluster.store() != world.node(other).core().cluster().store()) {
          continue;
        }
        const bool is_member = std::ranges::any_of(cluster.members(), [&](const auto& member) {
          return member.id == world.node(other).id() && registry::is_live(member);
        });
        const bool is_apart = !is_member || is_cut(at, other);
        if (is_apart && !(may_stay_split && reports_split(at) && reports_split(other))) {
          return std::string{at}.append(" is ready apart from ").append(other);
        }
        is_split = is_split || is_apart;
      }
      if (!is_split && unanswered(at) > 0) {
        return at + " is ready, and does not reach every name";
      }
    }
    return world.problems().empty() ? "" : world.problems().front();
  }

  World world;
  std::map<std::string, Machine> machines;
  std::pair<std::string, std::string> broken_link;
  bool has_keys = true;
  bool discovers_by_store = true;

 private:
  static std::string address_of(const std::string& host) { return "tcp://" + host + ":7400"; }
};

/// Changes nodes, settings and the network at random.
class CarelessOperator : public Datacenter {
 public:
  explicit CarelessOperator(std::uint64_t seed) : Datacenter(seed) {
    has_keys = world.random().chance(0.7);
    world.names().proves_deaths = world.random().chance(0.3);
  }

  /// Returns what went wrong, with all that led to it.
  std::string run() {
    for (std::uint64_t nodes = 2 + below(4); nodes > 0; --nodes) {
      add_node();
    }
    for (int round = 0; round < 4; ++round) {
      world.run_for(seconds{30});
      for (int look = 0; look < 2; ++look) {
        if (const std::string wrong = judge(); !wrong.empty()) {
          return wrong + story_ + healths();
        }
        world.run_for(milliseconds{below(6000)});
      }
      for (std::uint64_t changes = 1 + below(3); changes > 0; --changes) {
        world.run_for(milliseconds{below(2) * below(8000)});
        change();
      }
    }
    return {};
  }

 private:
  std::uint64_t below(std::uint64_t end) { return world.random().below(end); }
  std::string any_node() { return world.running().at(below(world.running().size())); }
  void tell(const std::string& what) {
    story_ += "\n" + std::to_string(world.now().time_since_epoch() / milliseconds{1}) + " " + what;
  }

  /// Each start has a new name and a new address.
  void add_node() {
    const std::string host = "m" + std::to_string(++hosts_);
    Machine machine{.zone = below(zones_)};
    // The seeds may be nodes that have gone, or that start later or never.
    for (std::uint64_t seeds = below(2) * below(4); seeds > 0; --seeds) {
      machine.seeds.push_back("m" + std::to_string(hosts_ + 2 - below(std::min(hosts_ + 2, 7UL))));
    }
    if (!machine.seeds.empty() && below(4) != 0) {
      machine.seeds.insert(below(2) == 0 ? machine.seeds.begin() : machine.seeds.end(), host);
    }
    switch (below(18)) {
      case 0: machine.store = 0; break;
      case 1: machine.store = older_store; break;
      case 2: machine.store = newer_store; break;
      case 3:
      case 4: machine.key = has_keys ? "other" : machine.key; break;
      case 5: machine.name = world.running().empty() ? "" : world.node(any_node()).id().name; break;
      default: break;
    }
    tell("start " + host + " " +
         ::testing::PrintToString(machine.seeds)
             .append(" store ")
             .append(std::to_string(machine.store)) +
         " key " + machine.key + " zone " + std::to_string(machine.zone) + " " + machine.name);
    start(host, machine);
    world.run_for(milliseconds{below(2) * below(1500)});
  }
  void end_node(const std::string& node) {
    const bool is_killed = below(2) == 0;
    tell((is_killed ? "kill " : "drain ") + node);
    is_killed ? world.crash(node) : world.leave(node);
    world.run_until([&] { return !world.is_running(node); }, seconds{60});
  }
  void change() {
    const std::vector<std::string> nodes = world.running();
    switch (below(8)) {
      case 0: nodes.size() > 2 ? end_node(any_node()) : add_node(); break;
      case 1: nodes.size() < 6 ? add_node() : end_node(any_node()); break;
      case 2:
        end_node(any_node());
        add_node();
        break;
      case 3: restart_all_but(any_node()); break;
      case 4:
        broken_link = {any_node(), any_node()};
        broken_link.second = broken_link.first == broken_link.second ? "" : broken_link.second;
        tell("break " + broken_link.first + " " + broken_link.second);
        break;
      default:
        zones_ = 1 + below(5) / 2;
        broken_link = {};
        for (const std::string& node : nodes) {
          machines.at(node).zone = below(zones_);
          tell("zone " + std::to_string(machines.at(node).zone) + " " + node);
        }
    }
    rewire();
  }
  void restart_all_but(const std::string& kept) {
    for (const std::string& node : world.running()) {
      if (node != kept) {
        end_node(node);
      }
    }
    world.run_for(seconds{below(2) * 20});
    for (int count = 0; count < 3; ++count) {
      add_node();
    }
  }

  std::string judge() {
    const bool has_broken_link = !broken_link.first.empty();
    if (std::string wrong = violation(zones_ + (has_broken_link ? 1 : 0) > 2); !wrong.empty()) {
      return wrong;
    }
    std::size_t right = 0;
    std::size_t serving = 0;
    for (const std::string& at : world.running()) {
      const Machine& machine = machines.at(at);
      const node::control::HealthReply health = world.node(at).health();
      if (health.reason == "not joined yet") {
        return at + " gives no reason";
      }
      const bool may_form = machine.seeds.empty() || std::ranges::count(machine.seeds, at) != 0;
      if (may_form && machine.store == right_store && machine.key == "right") {
        ++right;
        serving += health.ready ? 1 : 0;
      }
    }
    // Of two nodes with one name, either may be the one that stays outside.
    const std::size_t namesakes = static_cast<std::size_t>(std::ranges::count_if(
        world.running(), [this](const auto& at) { return !machines.at(at).name.empty(); }));
    const bool has_one_wrong_node = right >= 3 && right + 1 >= world.running().size() + namesakes;
    was_served_ = was_served_ || serving > 0;
    const bool must_serve = has_one_wrong_node && zones_ == 1 && !has_broken_link && was_served_;
    return must_serve && serving + namesakes < right ? "one wrong node keeps right ones down" : "";
  }
  std::string healths() {
    std::string text;
    for (const std::string& at : world.running()) {
      const node::control::HealthReply health = world.node(at).health();
      text += "\n" + world.node(at).id().text() + (health.ready ? " ready " : " ") + health.reason;
    }
    return text;
  }

  std::uint64_t hosts_ = 0;
  std::uint64_t zones_ = 1;
  bool was_served_ = false;
  std::string story_;
};

TEST(OneStoreAtRandom, IsOneClusterWhileFaultsAndMistakesLast) {
  const std::uint64_t first = from_environment("TROUPE_FIRST_SEED", 1);
  for (const std::uint64_t number : seeds(30 / sanitizer_share)) {
    const std::string wrong = CarelessOperator{first + number - 1}.run();
    EXPECT_TRUE(wrong.empty()) << "TROUPE_SEED=" << first + number - 1 << ": " << wrong;
  }
}

TEST(OneStoreAtRandom, IsOneClusterBesideNamesakesAndOtherStores) {
  for (const std::uint64_t number : {207U, 1670U, 700384U, 700436U}) {
    EXPECT_EQ(CarelessOperator{number}.run(), "") << number;
  }
}

class OneStore : public ::testing::Test, public Datacenter {
 protected:
  using Nodes = std::vector<std::string>;

  OneStore() : Datacenter(seed(1)) { world.names().proves_deaths = false; }

  void expect_serving(const Nodes& nodes) {
    world.run_for(seconds{30});
    for (int look = 0; look < 5; ++look) {
      EXPECT_EQ(ready(), nodes);
      EXPECT_EQ(violation(), "");
      world.run_for(seconds{3});
    }
  }
  void kill(const Nodes& nodes) {
    for (const std::string& node : nodes) {
      world.crash(node);
    }
  }
  bool is_ready_within(const std::string& node, milliseconds time) {
    return world.run_until([&] { return world.node(node).is_ready(); }, time);
  }
};

TEST_F(OneStore, NodesFindEachOtherWithoutSeeds) {
  deploy({"a", "b", "c"});
  start("d");
  ASSERT_TRUE(is_ready_within("d", milliseconds{1500}));
  EXPECT_EQ(world.node("d").members().size(), 4U);
}

TEST_F(OneStore, AJoinThroughASeedDoesNotWaitForItsNextRenewal) {
  deploy({"a", "b"});
  for (const std::string node : {"c", "d", "e", "f"}) {
    world.run_for(milliseconds{1270});
    start(node, {.seeds = {"a"}});
    EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, milliseconds{50})) << node;
  }
}

TEST_F(OneStore, WithoutDiscoveryEachNodeFormsItsOwnCluster) {
  discovers_by_store = false;
  deploy({"a"});
  start("b");
  world.run_for(seconds{30});
  EXPECT_EQ(violation(), "a is ready apart from b");
}

TEST_F(OneStore, AMinorityStaysOutsideUntilTheCutEnds) {
  deploy({"a", "b", "c", "d", "e"});
  move("a", 1);
  move("b", 1);
  world.run_for(seconds{10});
  EXPECT_FALSE(world.run_until([&] { return ready().size() != 3; }, seconds{10}));
  expect_serving({"c", "d", "e"});
  EXPECT_TRUE(says("a", "c at tcp://c:7400 (and 2 more) uses this store, but cannot be joined"));
  EXPECT_TRUE(reports_split("a") && reports_split("c"));
  move("a", 0);
  move("b", 0);
  expect_serving({"a", "b", "c", "d", "e"});
  EXPECT_FALSE(reports_split("a") || reports_split("c"));
}

TEST_F(OneStore, SidesThatAreAllTooSmallGoOnAndReportIt) {
  deploy({"a", "b", "c"});
  move("b", 1);
  move("c", 2);
  world.run_for(seconds{30});
  EXPECT_EQ(ready(), (Nodes{"a", "b", "c"}));
  EXPECT_EQ(violation(true), "");
}

TEST_F(OneStore, OfNodesThatFormedApartOnlyTheOldestGoesOn) {
  start("a");
  start("b", {.zone = 1});
  start("c", {.zone = 2});
  expect_serving({"a"});
}

TEST_F(OneStore, ThreeNodesTakeTheStoreFromAWrongOne) {
  deploy({"w"}, {.key = "other"});
  for (const char* host : {"a", "b", "c"}) {
    start(host);
  }
  expect_serving({"a", "b", "c"});
}

TEST_F(OneStore, AWrongNodeDoesNotSeizeTheStoreDuringARestart) {
  deploy({"a"});
  start("w", {.key = "other"});
  world.run_for(seconds{20});
  kill({"a"});
  world.run_for(seconds{5});
  start("b");
  EXPECT_FALSE(is_ready_within("w", seconds{30}));
  EXPECT_EQ(ready(), Nodes{"b"});
}

TEST_F(OneStore, ALoneNodeIsReadyAtOnceAfterARestart) {
  deploy({"a"});
  kill({"a"});
  start("a");
  EXPECT_TRUE(is_ready_within("a", milliseconds{10}));
  world.run_for(seconds{10});
  world.leave("a");
  world.run_for(seconds{10});
  start("b");
  EXPECT_TRUE(is_ready_within("b", milliseconds{10}));
}

TEST_F(OneStore, WatchingADeadNodeDoesNotDelayItsActors) {
  const auto time_to_answer = [](bool discovers) {
    Datacenter center{1};
    center.discovers_by_store = discovers;
    center.world.names().proves_deaths = false;
    center.deploy({"a"});
    center.world.crash("a");
    center.start("b");
    const auto began = center.world.now();
    const auto doorman = center.world.node("b").find<Doorman>("door/0");
    EXPECT_TRUE(center.world.finish(doorman.ask(RingDoorbell{}, seconds{10})).ok());
    return (center.world.now() - began) / milliseconds{1};
  };
  EXPECT_LE(time_to_answer(true), time_to_answer(false) + 100);
}

TEST_F(OneStore, AStalledStoreLetsNoOutsiderForm) {
  deploy({"a", "b"});
  start("w", {.zone = 1});
  world.run_for(seconds{5});
  world.names().down_until = world.now() + seconds{40};
  EXPECT_FALSE(is_ready_within("w", seconds{60}));
  EXPECT_EQ(ready(), (Nodes{"a", "b"}));
}

TEST_F(OneStore, ATemporaryStoreGivesWayToAKeptOne) {
  deploy({"t"}, {.seeds = {"t", "a"}, .store = 0});
  start("a", {.seeds = {"t", "a"}});
  expect_serving({"a", "t"});
  EXPECT_EQ(world.node("t").core().cluster().store().number, right_store);
}

TEST_F(OneStore, ALoneNodeWithAnOlderStoreKeepsNoClusterDown) {
  const Machine right{.seeds = {"w", "a", "b", "c"}};
  deploy({"a", "b", "c"}, right);
  start("w", {.store = older_store});
  EXPECT_FALSE(world.run_until([&] { return !world.node("a").is_ready(); }, seconds{10}));
  expect_serving({"a", "b", "c"});
  kill({"a", "b", "c"});
  expect_serving({"w"});
  for (const char* host : {"a", "b", "c"}) {
    start(host, right);
  }
  expect_serving({"a", "b", "c"});
}

TEST_F(OneStore, ANodeThatGaveWayToAnOlderStoreDoesNotReturnAgainAndAgain) {
  deploy({"v", "w"}, {.store = older_store});
  start("a");
  world.run_for(seconds{1});
  start("b");
  world.run_for(seconds{5});
  start("x", {.seeds = {"b"}, .store = older_store});
  expect_serving({"a", "v", "w", "x"});
}

TEST_F(OneStore, NodesWithAnEmptyStoreDoNotReplaceOneThatHasState) {
  deploy({"a"});
  for (const char* host : {"b", "c", "d"}) {
    start(host, {.seeds = {"a", "b", "c", "d"}, .store = newer_store});
  }
  expect_serving({"a"});
}

TEST_F(OneStore, TwoAddedNodesWithAnotherStoreGiveWayAlthoughTheyHaveFormed) {
  deploy({"a"});
  world.freeze("a");
  start("b", {.seeds = {"a", "b", "c"}, .store = newer_store});
  start("c", {.seeds = {"a", "b", "c"}, .store = newer_store});
  EXPECT_TRUE(is_ready_within("c", seconds{10}));
  world.thaw("a");
  expect_serving({"a"});
}

TEST_F(OneStore, ARefusalEndsWhenTheMachineOfItsCauseVanishes) {
  deploy({"w"}, {.store = older_store});
  start("a", {.seeds = {"w", "a"}});
  expect_serving({"w"});
  EXPECT_TRUE(says("a", "the cluster uses the store 10"));
  world.freeze("w");
  EXPECT_TRUE(is_ready_within("a", seconds{30}));
}

TEST_F(OneStore, ANodeThatHasWaitedForLongNoticesTheNextCut) {
  deploy({"a", "b"});
  start("c", {.zone = 1});
  world.run_for(seconds{90});
  move("c", 0);
  expect_serving({"a", "b", "c"});
  move("a", 1);
  expect_serving({"b", "c"});
}

TEST_F(OneStore, ASeedMayBeALoadBalancer) {
  has_keys = false;
  deploy({"a", "b"});
  world.network().add_alias("tcp://balancer:7400", world.address("a"));
  deploy({"c"}, {.seeds = {"balancer"}});
  world.network().add_alias("tcp://balancer:7400", world.address("b"));
  world.network().break_connection(world.address("c"), world.address("a"));
  EXPECT_FALSE(world.run_until([&] { return ready().size() != 3; }, seconds{30}));
  EXPECT_EQ(violation(), "");
}

TEST_F(OneStore, AWaitingNodeGivesThePresentReason) {
  start("a", {.seeds = {"b"}});
  world.run_for(seconds{5});
  EXPECT_TRUE(says("a", "tcp://b:7400 cannot be reached"));
  start("b", {.seeds = {"a"}});
  world.run_for(seconds{5});
  EXPECT_FALSE(says("a", "cannot be reached"));
  EXPECT_TRUE(says("a", "none of its seeds leads to itself"));
}

}  // namespace
}  // namespace troupe::harness
