// Nodes that are members and ready, but on which starts or handlers throw.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <stdexcept>
#include <string>
#include <vector>

#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"
#include "registry/slots.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;

/// The reply is the node. A negative number fails every worker.
struct Probe {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  std::int64_t ms = 20;
  TROUPE_MESSAGE(Probe, number, ms)
};
/// The same with a key, and without a duration.
struct KeyedProbe {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  std::int64_t number = 0;
  static constexpr auto key = &KeyedProbe::number;
  TROUPE_MESSAGE(KeyedProbe, number)
};

struct Defects {
  std::set<std::string> starts;    ///< the nodes on which each start of a Tenant throws
  std::set<std::string> tenants;   ///< those on which each handler of a Tenant does
  std::set<std::string> handlers;  ///< those on which each handler of a Prober does
  std::set<std::string> workers;   ///< those on which no Prober starts
  std::set<std::string> poison;    ///< the names that start nowhere
  std::map<std::int64_t, std::vector<std::string>> begun;  ///< the nodes, by number
};

class Tenant : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Probe>;
  explicit Tenant(const Defects& defects) : defects_(defects) {}
  void on_start() override {
    if (name().starts_with("tenant/refused")) {
      throw actors::Refusal{"no such tenant"};
    }
    if (defects_.starts.contains(system().node().name) || defects_.poison.contains(name()) ||
        name().starts_with("tenant/unknown")) {
      throw std::runtime_error{"no such file"};
    }
  }
  std::string on(const Probe& /*unused*/) {
    if (defects_.tenants.contains(system().node().name)) {
      throw std::runtime_error{"no such file"};
    }
    ++visits_;
    return system().node().name;
  }

 private:
  const Defects& defects_;
  int visits_ = 0;
  TROUPE_STATE(visits_)
};

/// Starts on each node, and its child may not.
class Landlord : public actors::Actor {
 public:
  using Protocol = actors::Protocol<>;
  void on_start() override { start<Tenant>("house/flat"); }
};

class Prober : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Probe, KeyedProbe>;
  explicit Prober(Defects& defects) : defects_(defects) {}
  void on_start() override {
    if (defects_.workers.contains(system().node().name)) {
      throw std::runtime_error{"no such file"};
    }
  }
  actors::Task<std::string> on(Probe m) {
    const std::string node = begin(m.number);
    co_await delay(std::chrono::milliseconds{m.ms});
    co_return node;
  }
  std::string on(const KeyedProbe& m) { return begin(m.number); }

 private:
  std::string begin(std::int64_t number) {
    const std::string& node = system().node().name;
    defects_.begun[number].push_back(node);
    if (number < 0 || defects_.handlers.contains(node)) {
      throw std::runtime_error{"no such file"};
    }
    return node;
  }
  Defects& defects_;
};

/// A cluster of the nodes n1, n2 and so on, and what tests ask of it.
class Estate {
 public:
  using Asks = std::vector<std::shared_ptr<Asked<std::string>>>;
  using Counts = std::map<std::string, int>;

  Estate(std::uint64_t seed, int nodes) : world(seed, {.seeds = {"n1"}, .demo = false}) {
    world.prepare = [this](node::Node& node) {
      node.host<Tenant>("tenant/*", {}, std::cref(defects));
      node.host<Tenant>("porter", {}, std::cref(defects));
      node.host<Landlord>("house");
      node.host<Tenant>("house/flat", {}, std::cref(defects));
      node.host<Prober>("probers", {.workers = 2}, std::ref(defects));
      node.host<Prober>("keyed", {.workers = 2, .routing = actors::Routing::by_key},
                        std::ref(defects));
      node.host<Prober>("all", {.workers = 1, .routing = actors::Routing::broadcast},
                        std::ref(defects));
    };
    EXPECT_TRUE(world.start_all());
    for (int i = 2; i <= nodes; ++i) {
      world.start("n" + std::to_string(i));
    }
    EXPECT_TRUE(world.run_until([this] { return world.has_converged(); }, 10s));
    world.run_for(1s);
  }
  Estate(const Estate&) = delete;
  Estate& operator=(const Estate&) = delete;
  ~Estate() {
    for (const std::string& problem : world.problems()) {
      ADD_FAILURE() << problem;
    }
  }

  template <class Message = Probe>
  auto ask(const std::string& name, Message message = {}, base::Duration time = 5s,
           const std::string& from = "n1") {
    return world.follow(world.node(from).find<actors::Protocol<Message>>(name).ask(message, time));
  }
  Asks ask_tenants(int count, const std::string& from = "n1") {
    Asks asks;
    for (int i = 0; i < count; ++i) {
      asks.push_back(ask("tenant/" + std::to_string(i), Probe{}, 5s, from));
    }
    return asks;
  }
  Asks ask_probers(int count, const std::string& from = "n1") {
    Asks asks;
    for (int i = 0; i < count; ++i) {
      asks.push_back(ask("probers", Probe{++last_number_}, 5s, from));
    }
    return asks;
  }
  /// By the node that has answered, or "failed".
  Counts finish(const Asks& asks) {
    const auto is_over = [](const auto& each) { return each->is_over(); };
    EXPECT_TRUE(world.run_until([&] { return std::ranges::all_of(asks, is_over); }, 60s));
    Counts counts;
    for (const auto& each : asks) {
      ++counts[each->result ? each->result->value_or("failed") : "failed"];
    }
    return counts;
  }
  /// Asks the name each second. Returns the last answer.
  std::string keep_asking(const std::string& name, int times) {
    std::string answer;
    for (int i = 0; i < times; ++i) {
      answer = finish({ask(name)}).begin()->first;
      world.run_for(1s);
    }
    return answer;
  }
  /// Asks so many names that start nowhere, each for the first time.
  void ask_unknown(int count) {
    for (int i = 0; i < count; ++i) {
      (void)ask("tenant/unknown" + std::to_string(++last_number_));
    }
  }
  /// The slots that are not where the deal has them.
  std::size_t misplaced() {
    std::size_t count = 0;
    for (const std::string& node : world.running()) {
      count += world.node(node).core().cluster().misplaced(world.now(), true).size();
    }
    return count;
  }
  /// Each start throws on these nodes, until most of their slots have moved.
  void have_outage(std::set<std::string> nodes) {
    defects.starts = std::move(nodes);
    for (int round = 0; round < 3; ++round) {
      (void)finish(ask_tenants(90));
      world.run_for(2s);
    }
    defects.starts = {};
    EXPECT_GT(misplaced(), 20U);
  }
  void start_pool(const std::string& name) {
    (void)finish({ask(name)});
    world.run_for(1s);
  }
  const registry::Record& record_of(const std::string& name) {
    return *world.node("n1").core().hosting().claims().record_of(name);
  }
  /// The text of that condition, or empty.
  std::string complaint_of(const std::string& node, const std::string& code = "starts_failing") {
    for (const auto& condition : world.node(node).health().conditions) {
      if (condition.code == code) {
        return condition.text;
      }
    }
    return {};
  }

  Defects defects;
  World world;

 private:
  std::int64_t last_number_ = 0;
};

std::size_t nodes_among(const std::vector<std::string>& attempts) {
  return std::set(attempts.begin(), attempts.end()).size();
}

TEST(FailingStarts, MoveTheirSlotsToOtherNodes) {
  Estate estate{seed(1), 4};
  estate.defects.starts = {"n4"};
  for (int round = 0; round < 3; ++round) {
    (void)estate.finish(estate.ask_tenants(200));
    estate.world.run_for(2s);
  }
  auto counts = estate.finish(estate.ask_tenants(200));
  EXPECT_EQ(counts["failed"], 0);
  EXPECT_LE(std::max({counts["n1"], counts["n2"], counts["n3"]}), 90);
  EXPECT_NE(estate.complaint_of("n4"), "");
  EXPECT_EQ(estate.complaint_of("n1"), "");
  EXPECT_EQ(estate.complaint_of("n4", "crashing"), "") << "a drain is not needed";
  EXPECT_EQ(estate.world.node("n4").core().hosting().rebalancer().moves_by_load(), 0U);
  estate.world.run_for(70s);
  EXPECT_EQ(estate.finish(estate.ask_tenants(200))["failed"], 0) << "no slot goes back";
  EXPECT_EQ(estate.complaint_of("n4"), "");
}

TEST(FailingStarts, KeepNoNodeEmptyThatIsNewOrMended) {
  Estate estate{seed(1), 2};
  estate.defects.starts = {"n1", "n2"};
  for (int round = 0; round < 2; ++round) {
    (void)estate.finish(estate.ask_tenants(90));
    estate.world.run_for(2s);
  }
  estate.defects.starts = {};
  estate.world.start("n3");
  estate.world.run_for(65s);
  EXPECT_GE(estate.finish(estate.ask_tenants(90))["n3"], 15);
  const actors::ActorRef<node::ControlActor> control{estate.world.node("n1").control()};
  EXPECT_FALSE(estate.world.finish(control.ask(node::control::Rebalance{})).value().moves.empty());
  estate.world.run_for(2s);
  for (const std::string& node : estate.world.running()) {
    EXPECT_TRUE(estate.world.node(node).core().cluster().misplaced(estate.world.now()).empty());
  }
}

TEST(FailingStarts, LeaveSlotsThatFollowTheNextDealAtOnce) {
  Estate estate{seed(1), 2};
  estate.have_outage({"n1", "n2"});
  estate.world.start("n3");
  estate.world.run_for(15s);
  EXPECT_GE(estate.finish(estate.ask_tenants(90))["n3"], 20);
}

TEST(FailingStarts, LeaveSlotsThatFollowAnOrderAlthoughTheyAreBusy) {
  Estate estate{seed(1), 2};
  estate.have_outage({"n1", "n2"});
  (void)estate.finish(estate.ask_tenants(90));
  estate.world.set_hot_actors({"tenant/1"});
  estate.world.run_for(25s);
  const actors::ActorRef<node::ControlActor> control{estate.world.node("n1").control()};
  ASSERT_TRUE(estate.world.finish(control.ask(node::control::Rebalance{})).ok());
  estate.world.run_for(2s);
  EXPECT_EQ(estate.misplaced(), 0U);
}

TEST(FailingStarts, LeaveSlotsThatGoHomeByThemselves) {
  for (const auto& broken : {std::set<std::string>{"n1", "n2"}, {"n2"}}) {
    Estate estate{seed(1), 2};
    estate.have_outage(broken);
    for (int round = 0; round < 20; ++round) {
      EXPECT_EQ(estate.finish(estate.ask_tenants(90))["failed"], 0);
      estate.world.run_for(10s);
    }
    EXPECT_EQ(estate.misplaced(), 0U) << broken.size();
  }
}

TEST(FailingStarts, GiveANodeThatStaysBrokenOneSlotEverMoreRarely) {
  Estate estate{seed(1), 2};
  estate.have_outage({"n2"});
  estate.defects.starts = {"n2"};
  int failed = 0;
  for (int round = 0; round < 90; ++round) {
    failed += estate.finish(estate.ask_tenants(90))["failed"];
    estate.world.run_for(10s);
  }
  EXPECT_GT(failed, 0) << "only a start shows whether it is mended";
  EXPECT_LE(failed, 12);
}

TEST(UnknownNames, MoveNoSlotAndRaiseNoConditionWhileOthersStart) {
  Estate estate{seed(1), 3};
  for (int round = 1; round <= 15; ++round) {
    EXPECT_EQ(estate.finish(estate.ask_tenants(20 * round))["failed"], 0);
    estate.ask_unknown(40);
    estate.world.run_for(2s);
    EXPECT_EQ(estate.misplaced(), 0U);
    for (const std::string& node : estate.world.running()) {
      EXPECT_EQ(estate.complaint_of(node) + estate.complaint_of(node, "crashing"), "");
    }
  }
}

TEST(UnknownNames, ThatAreRefusedRaiseNoConditionOnAWarmCluster) {
  Estate estate{seed(1), 3};
  (void)estate.finish(estate.ask_tenants(150));
  estate.world.run_for(20s);
  for (int round = 0; round < 3; ++round) {
    for (int i = 0; i < 30; ++i) {
      (void)estate.ask("tenant/refused" + std::to_string(i));
    }
    estate.world.run_for(3s);
    EXPECT_EQ(estate.misplaced(), 0U);
    for (const std::string& node : estate.world.running()) {
      EXPECT_EQ(estate.complaint_of(node) + estate.complaint_of(node, "crashing"), "");
    }
  }
}

TEST(UnknownNames, AreGivenUpAlsoIfAFreezeHasSpreadTheirStarts) {
  Estate estate{seed(1), 1};
  estate.ask_unknown(1);
  estate.world.run_for(500ms);
  estate.world.freeze("n1");
  estate.world.run_for(6s);
  estate.world.thaw("n1");
  estate.world.run_for(30s);
  const auto& events = estate.world.node("n1").system().core().observer().events();
  const auto failures = [&] {
    std::uint64_t count = 0;
    for (const auto& group : events.since(0)) {
      count += group.incident.reason == "start" ? group.count : 0;
    }
    return count;
  };
  const std::uint64_t before = failures();
  estate.world.run_for(60s);
  EXPECT_GT(before, 0U);
  EXPECT_EQ(failures(), before);
}

TEST(UnknownNames, RaiseNoConditionOnAWarmClusterAndFillNoLog) {
  Estate estate{seed(1), 3};
  (void)estate.finish(estate.ask_tenants(150));
  estate.world.run_for(20s);
  base::Log::configure(base::LogLevel::warn, base::LogFormat::text, "");
  ::testing::internal::CaptureStderr();
  for (int round = 0; round < 10; ++round) {
    estate.ask_unknown(60);
    estate.world.run_for(3s);
    for (const std::string& node : estate.world.running()) {
      EXPECT_EQ(estate.complaint_of(node) + estate.complaint_of(node, "crashing"), "");
    }
  }
  const auto lines = std::ranges::count(::testing::internal::GetCapturedStderr(), '\n');
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
  EXPECT_GT(lines, 0);
  EXPECT_LT(lines, 400);
}

TEST(FailingStarts, MoveASlotInWhichSomeStartIsAlwaysUnderWay) {
  Estate estate{seed(1), 2};
  std::vector<std::string> names;
  for (int i = 0; names.size() < 30; ++i) {
    const std::string name = "tenant/" + std::to_string(i);
    if (registry::slot_of(name, "tenant/*") == registry::slot_of("tenant/0", "tenant/*")) {
      names.push_back(name);
    }
  }
  estate.defects.starts = {"n1", "n2"};
  (void)estate.finish({estate.ask(names[0])});
  estate.defects.starts = {estate.record_of(names[0]).holder.name};
  for (const std::string& name : names) {
    (void)estate.ask(name);
    estate.world.run_for(100ms);
  }
  EXPECT_FALSE(estate.defects.starts.contains(estate.record_of(names[0]).holder.name));
}

TEST(FailingStarts, MoveASingletonPastTwoBrokenNodes) {
  for (const char* healthy : {"n1", "n2", "n3"}) {
    Estate estate{seed(1), 3};
    estate.defects.starts = {"n1", "n2", "n3"};
    estate.defects.starts.erase(healthy);
    EXPECT_EQ(estate.keep_asking("porter", 10), healthy);
  }
}

TEST(FailingStarts, MoveAChildBeforeItsTreeEnds) {
  for (const char* healthy : {"n1", "n2"}) {
    Estate estate{seed(1), 2};
    estate.defects.starts = {"n1", "n2"};
    estate.defects.starts.erase(healthy);
    estate.world.node("n1").start<Landlord>("house");
    estate.world.run_for(20s);
    EXPECT_EQ(estate.keep_asking("house/flat", 1), healthy);
  }
}

TEST(FailingStarts, LeaveASlotWithRunningActorsAndSaySo) {
  Estate estate{seed(1), 2};
  const std::string holder = estate.keep_asking("tenant/0", 1);
  const std::uint64_t epoch = estate.record_of("tenant/0").epoch;
  std::string neighbour;
  for (int i = 1; neighbour.empty(); ++i) {
    const std::string name = "tenant/" + std::to_string(i);
    neighbour =
        registry::slot_of(name, "tenant/*") == estate.record_of("tenant/0").name ? name : "";
  }
  ASSERT_EQ(estate.keep_asking(neighbour, 1), holder) << "its state shows that it is no bad key";
  estate.world.node("n1").stop(neighbour);
  estate.defects.starts = {holder};
  estate.world.run_for(node::FailingSlots::without_start_min);
  EXPECT_EQ(estate.keep_asking(neighbour, 5), "failed");
  EXPECT_EQ(estate.record_of("tenant/0").epoch, epoch);
  const std::string complaint = estate.complaint_of(holder);
  EXPECT_EQ(complaint.find("drain"), std::string::npos) << "it may fail anywhere: " << complaint;
  EXPECT_NE(complaint.find("troupe why " + neighbour), std::string::npos) << complaint;
  EXPECT_TRUE(estate.world.node(holder).health().ready);
}

TEST(FailingStarts, FailTheCommandThatStartsThem) {
  Estate estate{seed(1), 3};
  const actors::ActorRef<node::ControlActor> control{estate.world.node("n1").control()};
  const auto start = [&](const std::string& name) {
    const auto reply = estate.world.finish(control.ask(node::control::Start{name}));
    return reply.ok() ? "started" : reply.error().reason;
  };
  estate.defects.poison = {"porter", "house/flat"};
  EXPECT_EQ(start("tenant/1"), "started");
  EXPECT_EQ(start("probers"), "started");
  for (const char* name : {"tenant/unknown", "porter", "house/flat"}) {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, "could not start: no such file", start(name));
  }
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, "no such tenant", start("tenant/refused"));
}

TEST(FailingStarts, IncludeThoseOfWhichNoAnswerComes) {
  Estate estate{seed(1), 3};
  const auto start = [&](const std::string& from) {
    const actors::ActorRef<node::ControlActor> control{estate.world.node(from).control()};
    return estate.world.finish(control.ask(node::control::Start{"tenant/1"}, 2s));
  };
  ASSERT_TRUE(start("n1").ok());
  const std::string holder = estate.record_of("tenant/1").holder.name;
  estate.world.freeze(holder);
  EXPECT_FALSE(start(holder == "n1" ? "n2" : "n1").ok());
}

TEST(FailingStarts, MoveAPoisonNameOnceAMinute) {
  Estate estate{seed(1), 3};
  estate.defects.poison = {"tenant/0"};
  std::set<std::uint64_t> epochs;
  for (const base::TimePoint end = estate.world.now() + 100s; estate.world.now() < end;) {
    EXPECT_EQ(estate.keep_asking("tenant/0", 1), "failed");
    epochs.insert(estate.record_of("tenant/0").epoch);
  }
  EXPECT_EQ(epochs.size(), 3U);
}

TEST(FailingCrew, FailsNoIdempotentAskOfABurst) {
  Estate estate{seed(1), 4};
  estate.start_pool("probers");
  estate.defects.handlers = {"n4"};
  EXPECT_EQ(estate.finish(estate.ask_probers(200))["failed"], 0);
  for (const auto& [number, nodes] : estate.defects.begun) {
    EXPECT_LE(std::ranges::count(nodes, "n4"), 1) << number;
  }
}

TEST(FailingCrew, FailsNoFurtherAskOnceItIsFullIfItsWorkersCannotStart) {
  Estate estate{seed(1), 3};
  estate.defects.workers = {"n3"};
  estate.start_pool("probers");
  EXPECT_LE(estate.finish(estate.ask_probers(50))["failed"], 2);
  for (int round = 0; round < 5; ++round) {
    estate.world.run_for(6s);
    EXPECT_EQ(estate.finish(estate.ask_probers(50))["failed"], 0) << round;
  }
  EXPECT_TRUE(estate.complaint_of("n3", "crashing").starts_with("actors of 'probers' keep"))
      << estate.complaint_of("n3", "crashing");
}

TEST(FailingCrew, LeavesABadRequestThreeAttempts) {
  for (const int nodes : {1, 2, 4}) {
    Estate estate{seed(1), nodes};
    estate.start_pool("probers");
    const auto asked = estate.ask("probers", Probe{-1});
    (void)estate.finish({asked});
    const auto& result = asked->result;
    EXPECT_EQ(result ? result->error().text() : "open",
              "may_have_run (refused): its workers have failed: the actor crashed: no such file");
    EXPECT_EQ(estate.defects.begun[-1].size(), 3U);
    EXPECT_EQ(nodes_among(estate.defects.begun[-1]), static_cast<std::size_t>(std::min(nodes, 3)));
  }
}

TEST(FailingCrew, KeepsItsKeysTellsAndBroadcasts) {
  Estate estate{seed(1), 3};
  for (const char* pool : {"probers", "keyed", "all"}) {
    estate.start_pool(pool);
  }
  (void)estate.finish({estate.ask("keyed", KeyedProbe{-1}), estate.ask("all", Probe{-2})});
  EXPECT_EQ(estate.world.node("n1").find<Prober>("probers").tell(Probe{-3}),
            base::Outcome::accepted);
  estate.world.run_for(1s);
  for (const int number : {-1, -2, -3}) {
    EXPECT_EQ(estate.defects.begun[number].size(), 3U) << number;
    EXPECT_EQ(nodes_among(estate.defects.begun[number]), number == -2 ? 3U : 1U) << number;
  }
}

/// Of two crews, that of n2 is busy for a minute, and that of n1 is free.
void occupy_n2(Estate& estate) {
  estate.start_pool("probers");
  estate.defects.handlers = {"n1"};
  for (const int number : {1001, 1002}) {
    (void)estate.ask("probers", Probe{number, 60'000}, 2min);
  }
  estate.world.run_for(100ms);
  estate.defects.handlers = {};
}

TEST(FailingCrew, HoldsUpNoOtherAskWhileOneWaitsForABusyCrew) {
  Estate estate{seed(1), 2};
  occupy_n2(estate);
  const auto bad = estate.ask("probers", Probe{-1}, 10s);
  estate.world.run_for(100ms);
  EXPECT_EQ(estate.finish(estate.ask_probers(20))["n1"], 20);
  EXPECT_EQ(estate.defects.begun[-1].size(), 1U);
  (void)estate.finish({bad});
  EXPECT_EQ(estate.defects.begun[-1].size(), 3U) << "it stops waiting before its deadline";
}

TEST(FailingCrew, GetsTheAskAgainIfTheAwaitedCrewEnds) {
  for (const bool crashes : {false, true}) {
    Estate estate{seed(1), 2};
    occupy_n2(estate);
    estate.defects.handlers = {"n1"};
    const auto asked = estate.ask("probers", Probe{1}, 50s);
    estate.world.run_for(100ms);
    ASSERT_FALSE(asked->is_over());
    estate.defects.handlers = {};
    (void)estate.world.node("n1").find<actors::Pool>("probers").tell(actors::Resize{5});
    crashes ? estate.world.crash("n2") : estate.world.leave("n2");
    EXPECT_EQ(estate.finish({asked})["n1"], 1);
    EXPECT_LT(asked->until - asked->since, 20s);
  }
}

// The random tests.

constexpr int tenants = 60;

/// From TROUPE_FIRST_SEED on.
std::vector<std::uint64_t> some_seeds(std::uint64_t count) {
  std::vector<std::uint64_t> all = seeds(count);
  for (std::uint64_t& each : all) {
    each += from_environment("TROUPE_FIRST_SEED", 1) - 1;
  }
  return all;
}

/// Asks all tenants, the porter and the pool, from a random node. Takes about 8 s, in which
/// `looper` starts and crashes. Returns the number of failures.
int run_round(Estate& estate, const std::string& looper = {}) {
  World& world = estate.world;
  const std::vector<std::string> nodes = world.running();
  const std::string& from = nodes[world.random().below(nodes.size())];
  const base::TimePoint begin = world.now();
  if (!looper.empty()) {
    world.start(looper);
    world.run_for(1s);
  }
  Estate::Asks asks = estate.ask_tenants(tenants, from);
  std::ranges::copy(estate.ask_probers(20, from), std::back_inserter(asks));
  asks.push_back(estate.ask("porter", Probe{}, 5s, from));
  const int failed = estate.finish(asks)["failed"];
  world.run_for(std::max<base::Duration>(begin + 6s - world.now(), 0s));
  if (!looper.empty()) {
    world.crash(looper);
  }
  world.run_for(2s);
  return failed;
}

TEST(FailingNodesAtRandom, AnswerEachSafeRequestAfterAMinute) {
  for (const std::uint64_t each : some_seeds(2)) {
    SCOPED_TRACE("replay: TROUPE_SEED=" + std::to_string(each));
    base::Random random{each};
    const std::uint64_t nodes = 2 + random.below(3);
    Estate estate{each, static_cast<int>(nodes)};
    const auto any_node = [&] { return "n" + std::to_string(1 + random.below(nodes)); };
    const std::string broken = any_node();
    estate.defects.starts = {broken};
    // Three attempts get past two broken crews.
    estate.defects.handlers = {any_node(), nodes > 2 ? any_node() : ""};
    const std::string looper = random.chance(0.5) ? "looper" : "";
    if (random.chance(0.5)) {
      estate.world.start("late");
    }
    for (const base::TimePoint end = estate.world.now() + 1min; estate.world.now() < end;) {
      (void)run_round(estate, looper);
    }
    // The end of the quiet time may give the broken node further slots, which move on likewise.
    for (int round = 0; round < (looper.empty() ? 0 : 4); ++round) {
      EXPECT_TRUE(run_round(estate, looper) == 0 || !estate.complaint_of(broken).empty()) << round;
    }
    for (int round = 0; round < 3; ++round) {
      EXPECT_EQ(run_round(estate, looper), 0) << "round " << round << ", broken " << broken;
    }
    if (estate.world.is_running("late")) {
      EXPECT_GT(estate.finish(estate.ask_tenants(tenants))["late"], 0);
    }
  }
}

TEST(FailingNodesAtRandom, NameTheNodeAndTheCureIfSlotsCannotMove) {
  for (const std::uint64_t each : some_seeds(1)) {
    SCOPED_TRACE("replay: TROUPE_SEED=" + std::to_string(each));
    Estate estate{each, 3};
    ASSERT_EQ(estate.finish(estate.ask_tenants(150))["failed"], 0);
    const std::string broken = "n" + std::to_string(2 + estate.world.random().below(2));
    estate.defects.starts = {broken};
    for (int round = 0; round < 4; ++round) {
      (void)estate.finish(estate.ask_tenants(300));
      estate.world.run_for(16s);
    }
    EXPECT_GT(estate.finish(estate.ask_tenants(300))["failed"], 0);
    EXPECT_NE(estate.complaint_of(broken).find("troupe node drain " + broken), std::string::npos);
    estate.world.leave(broken);
    ASSERT_TRUE(estate.world.run_until([&] { return !estate.world.is_running(broken); }, 30s));
    EXPECT_EQ(estate.finish(estate.ask_tenants(300))["failed"], 0);
  }
}

TEST(FailingNodesAtRandom, NameTheNodesAndTheCureIfHandlersThrow) {
  for (const std::uint64_t each : some_seeds(2)) {
    SCOPED_TRACE("replay: TROUPE_SEED=" + std::to_string(each));
    Estate estate{each, 4};
    World& world = estate.world;
    // The workers of a pool on three nodes, or the named actors on one.
    const bool hits_pool = each % 2 == 0;
    const std::string other = "n" + std::to_string(2 + world.random().below(3));
    std::set<std::string> broken{other};
    if (hits_pool) {
      broken = {"n1", "n2", "n3", "n4"};
      broken.erase(other);
    }
    (hits_pool ? estate.defects.handlers : estate.defects.tenants) = broken;
    for (int round = 0; round < 4; ++round) {
      EXPECT_TRUE(run_round(estate) > 0 || hits_pool);
    }
    for (const std::string& node : world.running()) {
      const std::string complaint = estate.complaint_of(node, "crashing");
      EXPECT_EQ(complaint.ends_with("`troupe node drain " + node + "`"), broken.contains(node))
          << node << ": " << complaint;
      EXPECT_TRUE(world.node(node).health().ready) << node;
    }
    for (const std::string& node : broken) {
      world.leave(node);
      ASSERT_TRUE(world.run_until([&] { return !world.is_running(node); }, 30s));
    }
    EXPECT_EQ(run_round(estate), 0);
  }
}

TEST(FailingNodesAtRandom, ExpelAndOverloadNobodyForAFaultOfAll) {
  for (const std::uint64_t each : some_seeds(2)) {
    SCOPED_TRACE("replay: TROUPE_SEED=" + std::to_string(each));
    Estate estate{each, 4};
    World& world = estate.world;
    const std::vector<std::string> nodes = world.running();
    std::map<std::string, base::NodeId> lives;
    for (const std::string& node : nodes) {
      lives[node] = world.node(node).id();
    }
    if (each % 2 == 0) {
      estate.defects.poison = {"porter", "tenant/1", "tenant/2", "tenant/3"};
    } else {
      estate.defects.starts = estate.defects.handlers = {nodes.begin(), nodes.end()};
    }
    for (auto rounds = 3 + world.random().below(8); rounds > 0; --rounds) {
      for (int i = 1; i <= 20; ++i) {
        (void)estate.ask("probers", Probe{-i});
      }
      const int failed = run_round(estate);
      EXPECT_TRUE(estate.defects.poison.empty() || failed == 4) << failed;
    }
    // The nodes recover one after the other, and the first must not get everything.
    estate.defects.poison = estate.defects.handlers = {};
    for (const std::string& node : nodes) {
      estate.defects.starts.erase(node);
      (void)run_round(estate);
    }
    EXPECT_EQ(run_round(estate), 0);
    auto actors = estate.finish(estate.ask_tenants(tenants));
    auto asks = estate.finish(estate.ask_probers(80));
    for (const std::string& node : nodes) {
      EXPECT_EQ(world.node(node).id(), lives[node]);
      EXPECT_TRUE(world.node(node).health().ready) << node;
      EXPECT_LE(actors[node], tenants * 6 / 10) << node;
      EXPECT_GE(asks[node], 10) << node;
    }
  }
}

}  // namespace
}  // namespace troupe::harness
