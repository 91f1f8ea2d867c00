#include "registry/names/names.hpp"

#include <gtest/gtest.h>

#include <algorithm>

#include "registry/slots.hpp"
#include "registry/testing/simulation.hpp"

namespace troupe::registry {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Simulation;

Claim counter(const std::string& name, const std::string& placement, bool respawn = true) {
  return Claim{.name = name,
               .actor = {},
               .kind = "counter",
               .args = {},
               .respawn = respawn,
               .placement = placement};
}

/// The members n1 (the oldest), n2 and n3.
class NamesOfThree : public ::testing::Test {
 protected:
  NamesOfThree() : simulation_(1, options()) {
    for (const char* const name : {"n1", "n2", "n3"}) {
      simulation_.start_node(name);
    }
    simulation_.run_for(seconds{3});
  }

  static ClusterOptions options() {
    ClusterOptions options;
    options.seeds = {"tcp://n1", "tcp://n2", "tcp://n3"};
    return options;
  }

  void TearDown() override {
    for (const std::string& problem : simulation_.problems()) {
      ADD_FAILURE() << problem;
    }
  }

  std::string holder(const std::string& name, const std::string& seen_by = "n3") {
    const Record* record = simulation_.cluster(seen_by).find(name);
    return record == nullptr ? "nobody" : record->holder.name;
  }

  /// The last claim's result, in words.
  std::string last_result() {
    if (simulation_.claims_done().empty()) {
      return "none";
    }
    const auto& result = simulation_.claims_done().rbegin()->second;
    return result ? "ok" : std::string{to_string(result.error().code)};
  }

  Simulation simulation_;
};

TEST_F(NamesOfThree, StartANameWhereItsPlacementSays) {
  simulation_.claim("n3", counter("hits", "node:n2"));
  simulation_.run_for(milliseconds{200});
  EXPECT_EQ(last_result(), "ok");
  for (const char* const node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(holder("hits", node), "n2");
  }
  EXPECT_EQ(simulation_.holders("hits"), std::vector<std::string>{"n2"});
}

TEST_F(NamesOfThree, TellANewLinkOfTheirLastChange) {
  simulation_.claim("n3", counter("hits", "node:n2"));
  simulation_.run_for(milliseconds{200});
  Cluster& holder = simulation_.cluster("n2");
  const Record row = *holder.find("hits");
  const Effects effects = holder.on_link_up(row.claim.requester, "tcp://n3", simulation_.now());
  EXPECT_EQ(std::ranges::count(effects.sends, encode_message(Nudge{row.revision}), &Send::body), 1);
}

TEST_F(NamesOfThree, AnswerABadClaimWithItsReason) {
  simulation_.claim("n2", counter("", "any"));
  EXPECT_EQ(last_result(), "invalid_argument");
  simulation_.claim("n2", counter("x", "nowhere"));
  EXPECT_EQ(last_result(), "invalid_argument");
  simulation_.claim("n2", counter("x", "node:n9"));
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(last_result(), "unavailable");
  simulation_.claim("n2", counter("x", "any"));
  simulation_.run_for(milliseconds{100});
  simulation_.claim("n3", counter("x", "any"));
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(last_result(), "already_exists");
  simulation_.withdraw("n3", "y");
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(last_result(), "not_found");
}

TEST_F(NamesOfThree, KeepInASlotWhatAlwaysRuns) {
  const std::string slot = slot_of("account/7", "account/*");
  const auto kept = [&](const char* node) {
    const Record* record = simulation_.cluster(node).find(slot);
    return record == nullptr ? std::set<std::string>{} : kept_names(*record);
  };
  simulation_.keep("n1", {.name = slot, .kind = "account/*", .respawn = true}, {"account/7", true});
  simulation_.keep("n2", {.name = slot, .kind = "account/*", .respawn = true}, {"account/8", true});
  simulation_.run_for(seconds{1});
  EXPECT_EQ(last_result(), "ok");
  EXPECT_EQ(kept("n3"), (std::set<std::string>{"account/7", "account/8"}));
  const std::string before = holder(slot);
  simulation_.crash(before, false);
  simulation_.run_for(seconds{5});
  const char* other = before == "n3" ? "n1" : "n3";
  EXPECT_NE(holder(slot, other), before);
  simulation_.keep(other, {.name = slot, .kind = "account/*"}, {"account/7", false});
  simulation_.run_for(seconds{1});
  EXPECT_EQ(kept(other), std::set<std::string>{"account/8"});
}

TEST_F(NamesOfThree, RespawnElsewhereWithinTwoSecondsOfAKill) {
  simulation_.claim("n3", counter("hits", "node:n2"));
  simulation_.run_for(milliseconds{200});
  const std::uint64_t epoch = simulation_.cluster("n3").find("hits")->epoch;
  simulation_.crash("n2", false);
  simulation_.run_for(seconds{2});
  ASSERT_EQ(simulation_.holders("hits").size(), 1U);
  EXPECT_NE(holder("hits"), "n2");
  EXPECT_GT(simulation_.cluster("n3").find("hits")->epoch, epoch);
}

TEST_F(NamesOfThree, RespawnWhatTheOldestNodeHeldWhenItDies) {
  simulation_.claim("n3", counter("hits", "node:n1"));
  simulation_.run_for(milliseconds{200});
  simulation_.crash("n1", false);
  simulation_.run_for(seconds{3});
  EXPECT_EQ(simulation_.holders("hits").size(), 1U);
  EXPECT_EQ(simulation_.cluster("n3").leader()->name, "n2");
}

TEST_F(NamesOfThree, RespawnWithEveryNodesReturnTwentyTimes) {
  simulation_.claim("n3", counter("hits", "any"));
  simulation_.run_for(milliseconds{200});
  for (int i = 0; i < 20; ++i) {
    const std::vector<std::string> at = simulation_.holders("hits");
    ASSERT_EQ(at.size(), 1U) << i;
    simulation_.crash(at[0], i % 3 == 0);
    simulation_.run_for(seconds{5});
    simulation_.start_node(at[0]);
    simulation_.run_for(seconds{2});
  }
}

TEST_F(NamesOfThree, ReleaseWhatIsNotRespawned) {
  simulation_.claim("n3", counter("once", "node:n2", false));
  simulation_.run_for(milliseconds{200});
  simulation_.crash("n2", false);
  simulation_.run_for(seconds{3});
  EXPECT_EQ(holder("once"), "nobody");
  EXPECT_TRUE(simulation_.holders("once").empty());
}

TEST_F(NamesOfThree, NeverBringBackAnActorThatEndedByItself) {
  simulation_.claim("n3", counter("hits", "node:n2"));
  simulation_.run_for(milliseconds{200});
  simulation_.end_actor("hits");
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(holder("hits"), "nobody");
  simulation_.crash("n2", false);
  simulation_.crash("n1", false);
  simulation_.run_for(seconds{5});
  EXPECT_TRUE(simulation_.holders("hits").empty());
}

TEST_F(NamesOfThree, WaitForANodeThatFitsTheLabel) {
  simulation_.claim("n3", counter("hits", "label:zone=a"));  // only n1 has it
  simulation_.run_for(milliseconds{200});
  EXPECT_EQ(holder("hits"), "n1");
  simulation_.crash("n1", false);
  simulation_.run_for(seconds{3});
  EXPECT_EQ(simulation_.cluster("n3").find("hits")->state, NameState::unplaced);
  simulation_.start_node("n1");
  simulation_.run_for(seconds{3});
  EXPECT_EQ(simulation_.holders("hits"), std::vector<std::string>{"n1"});
}

TEST_F(NamesOfThree, MoveNamesOffALeavingNodeBeforeItIsDrained) {
  for (int i = 0; i < 10; ++i) {
    simulation_.claim("n3", counter("a" + std::to_string(i), "node:n2", i != 0));
  }
  simulation_.run_for(milliseconds{300});
  simulation_.leave("n2");
  simulation_.run_for(milliseconds{400});
  EXPECT_FALSE(simulation_.is_running("n2"));
  const auto& events = simulation_.events("n2");
  const auto drained = std::find_if(events.begin(), events.end(), [](const Event& event) {
    return std::holds_alternative<Drained>(event);
  });
  ASSERT_NE(drained, events.end());
  EXPECT_EQ(std::get<Drained>(*drained).moved, 9U);
  EXPECT_TRUE(simulation_.holders("a0").empty());
  for (int i = 1; i < 10; ++i) {
    EXPECT_EQ(simulation_.holders("a" + std::to_string(i)).size(), 1U) << i;
  }
}

TEST_F(NamesOfThree, AreKeptWhenTheOldestNodeLeaves) {
  for (int i = 0; i < 10; ++i) {
    simulation_.claim("n3", counter("a" + std::to_string(i), "spread"));
  }
  simulation_.run_for(milliseconds{300});
  simulation_.leave("n1");
  simulation_.run_for(seconds{2});
  EXPECT_FALSE(simulation_.is_running("n1"));
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(simulation_.holders("a" + std::to_string(i)).size(), 1U) << i;
  }
}

TEST_F(NamesOfThree, AreStoppedWhenTheLastNodeLeaves) {
  simulation_.crash("n2", false);
  simulation_.crash("n3", false);
  simulation_.run_for(seconds{3});
  simulation_.claim("n1", counter("hits", "any"));
  simulation_.run_for(milliseconds{200});
  simulation_.leave("n1");
  simulation_.run_for(milliseconds{300});
  EXPECT_FALSE(simulation_.is_running("n1"));
}

TEST_F(NamesOfThree, BelongToTheNodeThatClaimsThemForItsOwnActor) {
  Claim own{.name = "own", .actor = {77}, .kind = {}, .args = {}, .placement = {}};
  simulation_.claim("n2", own);
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(last_result(), "ok");
  EXPECT_EQ(holder("own"), "n2");
  EXPECT_EQ(simulation_.cluster("n3").find("own")->actor.value, 77U);
  simulation_.claim("n3", own);
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(last_result(), "already_exists");
}

TEST_F(NamesOfThree, EndForAllWhenWithdrawn) {
  simulation_.claim("n3", counter("hits", "node:n2"));
  simulation_.run_for(milliseconds{200});
  simulation_.withdraw("n3", "hits");
  simulation_.run_for(milliseconds{200});
  EXPECT_EQ(last_result(), "ok");
  EXPECT_TRUE(simulation_.holders("hits").empty());
  EXPECT_EQ(holder("hits"), "nobody");
}

TEST_F(NamesOfThree, AreWithdrawnOnlyAfterTheyHaveArrivedAtASuspect) {
  simulation_.claim("n3", counter("hits", "node:n1"));
  simulation_.run_for(milliseconds{200});
  simulation_.freeze("n2", milliseconds{1'900});
  simulation_.move_actor("n1", "hits", "n2");
  const auto is_suspect = [](const Member& member) { return member.state == MemberState::suspect; };
  for (int i = 0; i < 170 && std::ranges::none_of(simulation_.cluster("n3").members(), is_suspect);
       ++i) {
    simulation_.run_for(milliseconds{10});
  }
  ASSERT_EQ(std::ranges::count_if(simulation_.cluster("n3").members(), is_suspect), 1);
  simulation_.withdraw("n3", "hits");
  simulation_.run_for(milliseconds{100});
  EXPECT_EQ(holder("hits"), "n2");
  EXPECT_EQ(simulation_.cluster("n3").find("hits")->state, NameState::starting);
  simulation_.run_for(seconds{5});
  EXPECT_EQ(last_result(), "ok");
  EXPECT_EQ(holder("hits"), "nobody");
}

TEST_F(NamesOfThree, ClaimsInFlightSurviveTheOldestNodesDeath) {
  for (int i = 0; i < 50; ++i) {
    simulation_.claim("n3", counter("a" + std::to_string(i), "spread"));
  }
  simulation_.run_for(milliseconds{2});
  simulation_.crash("n1", false);
  simulation_.run_for(seconds{8});
  EXPECT_EQ(simulation_.claims_done().size(), 50U);
  for (int i = 0; i < 50; ++i) {
    EXPECT_EQ(simulation_.holders("a" + std::to_string(i)).size(), 1U) << i;
  }
  simulation_.check_converged();
}

TEST_F(NamesOfThree, AThousandMoveInOneGo) {
  for (int i = 0; i < 1000; ++i) {
    simulation_.claim("n3", counter("a" + std::to_string(i), "spread"));
  }
  simulation_.run_for(seconds{2});
  EXPECT_EQ(simulation_.claims_done().size(), 1000U);
  simulation_.crash("n2", false);
  simulation_.run_for(seconds{3});
  simulation_.check_converged();
  EXPECT_EQ(simulation_.cluster("n1").names().size(), 1000U);
}

/// One node and its store, which answers at once.
class OneNode : public ::testing::Test {
 protected:
  explicit OneNode(ClusterOptions options = {})
      : cluster_({.id = {"n1", 1}, .address = "tcp://n1", .labels = {}, .hosts = {"counter"}},
                 std::move(options), base::Random{1}) {
    run(cluster_.start(now_));
  }

  void run(Effects effects) {
    while (true) {
      events_.insert(events_.end(), effects.events.begin(), effects.events.end());
      if (!effects.store) {
        return;
      }
      store_.apply(cluster_.self().id, *effects.store);
      effects = cluster_.on_store(store_.answer(cluster_.self().id, *effects.store), now_);
    }
  }

  /// The events of this type since the last call.
  template <class E>
  std::vector<E> take() {
    std::vector<E> found;
    for (const Event& event : events_) {
      if (const E* wanted = std::get_if<E>(&event)) {
        found.push_back(*wanted);
      }
    }
    events_.clear();
    return found;
  }

  base::TimePoint now_{seconds{1}};
  Cluster cluster_;
  StoreState store_;
  std::vector<Event> events_;
};

TEST_F(OneNode, HoldsALeaseFromItsLastRenewal) {
  EXPECT_EQ(cluster_.acts_until(), now_ + NamesOptions{}.lease);
  const base::TimePoint sent = now_ + seconds{1};
  Effects effects = cluster_.tick(sent);
  ASSERT_TRUE(effects.store);
  now_ = sent + milliseconds{700};
  run(std::move(effects));
  EXPECT_EQ(cluster_.acts_until(), sent + NamesOptions{}.lease);
}

TEST_F(OneNode, ReadsWithoutACommitAndGainsNoLeaseByIt) {
  const base::TimePoint lease_end = cluster_.acts_until();
  now_ += milliseconds{100};
  Effects effects = cluster_.refresh_all(now_);
  ASSERT_TRUE(effects.store);
  EXPECT_TRUE(effects.store->only_reads);
  run(std::move(effects));
  EXPECT_EQ(cluster_.acts_until(), lease_end);
}

TEST_F(OneNode, AsksAtOnceToEndItsEarlierLife) {
  Cluster again{{.id = {"n1", 2}, .address = "tcp://n1", .labels = {}, .hosts = {}}, {}, base::Random{1}};
  const StoreRequest first = again.start(now_).store.value();
  store_.apply(again.self().id, first);
  const Effects next = again.on_store(store_.answer(again.self().id, first), now_);
  EXPECT_EQ(next.store.value().endings.at(0).life, cluster_.self().id);
}

TEST_F(OneNode, ActsNoLongerThanTheStoreMayHaveHeard) {
  const base::NodeId other{"n2", 1};
  const auto answer = [&](const Effects& effects) {
    StoreRequest request = effects.store.value();
    request.endings.clear();  // nothing proves that the other node is dead
    store_.apply(cluster_.self().id, request);
    return cluster_.on_store(store_.answer(cluster_.self().id, request), now_);
  };
  store_.apply(other, {.number = 1, .lease_wanted = seconds{20}});
  now_ += seconds{1};
  const Effects longer = answer(cluster_.tick(now_));
  EXPECT_EQ(longer.store.value().lease, seconds{20});
  EXPECT_EQ(cluster_.acts_until(), now_ + lease_default) << "the store does not know it yet";
  (void)answer(longer);
  EXPECT_EQ(cluster_.acts_until(), now_ + seconds{20});

  store_.apply(other, {.number = 2, .lease_wanted = seconds{1}});
  now_ += seconds{1};
  EXPECT_EQ(answer(cluster_.tick(now_)).store.value().lease, lease_default);
  EXPECT_EQ(cluster_.acts_until(), now_ + lease_default) << "the answer may be lost";
}

TEST_F(OneNode, TellsWhyAFirstStartFailed) {
  run(cluster_.claim(counter("x", "any"), now_));
  const std::vector<StartHere> starts = take<StartHere>();
  ASSERT_EQ(starts.size(), 1U);
  run(cluster_.failed("x", starts[0].record.epoch, "no such file", now_));
  const std::vector<ClaimDone> done = take<ClaimDone>();
  ASSERT_EQ(done.size(), 1U);
  EXPECT_EQ(done[0].result.error().context, "no such file");
  EXPECT_EQ(cluster_.find("x"), nullptr);
}

TEST_F(OneNode, StartsAnActorThatRanBeforeAgainAfterPauses) {
  Record record;
  record.name = "x";
  record.kind = "counter";
  record.holder = {"n0", 1};
  record.state = NameState::bound;
  record.respawn = true;
  record.ran = true;
  store_.apply(record.holder, {.number = 1, .puts = {{record}}});
  std::vector<base::TimePoint> starts;
  for (int i = 0; i < 500; ++i) {
    now_ += milliseconds{10};
    run(cluster_.tick(now_));
    for (const StartHere& start : take<StartHere>()) {
      starts.push_back(now_);
      run(cluster_.failed("x", start.record.epoch, "it is broken", now_));
    }
  }
  ASSERT_EQ(starts.size(), NamesOptions{}.start_failures_max);
  for (std::size_t i = 1; i < starts.size(); ++i) {
    EXPECT_GE(starts[i] - starts[i - 1], NamesOptions{}.restart_pause);
  }
  EXPECT_EQ(cluster_.find("x"), nullptr) << "given up";
}

TEST_F(OneNode, ReadsManyNamesInParts) {
  StoreRequest request{.number = 1};
  for (int i = 0; i < 30; ++i) {
    Record record;
    record.name = "x" + std::to_string(i);
    record.kind = "counter";
    record.args.resize(100'000);
    record.holder = {"n0", 1};
    record.state = NameState::bound;
    record.respawn = true;
    record.ran = true;
    record.placement = "label:zone=c";
    request.puts.push_back({record});
  }
  store_.apply({"n0", 1}, request);
  EXPECT_TRUE(store_.answer({"n0", 1}, {.number = 1}).more);
  now_ += seconds{1};
  run(cluster_.tick(now_));
  EXPECT_EQ(cluster_.names().size(), 30U);
}

TEST_F(OneNode, RefusesClaimsWithLargeArguments) {
  run(cluster_.claim(Claim{.name = "x", .kind = "counter", .args = base::Bytes(2U << 20U)}, now_));
  const std::vector<ClaimDone> done = take<ClaimDone>();
  ASSERT_EQ(done.size(), 1U);
  EXPECT_EQ(done[0].result.error().code, base::Errc::limit_exceeded);
}

TEST_F(OneNode, AppliesItsEventsToTheLatestTree) {
  using Kind = TreeEvent::Kind;
  run(cluster_.note({.kind = Kind::start, .name = "p"}, now_));
  ASSERT_EQ(take<TreeChanged>().size(), 1U);
  Effects effects = cluster_.note({.kind = Kind::start, .name = "p/b"}, now_);
  ASSERT_TRUE(effects.store);
  // Meanwhile, another node writes.
  Record other = *cluster_.find("p/**");
  Tree tree = base::from_wire<Tree>(other.args).value();
  ASSERT_TRUE(apply(tree, {.kind = Kind::start, .name = "p/a"}));
  other.args = base::to_wire(tree);
  store_.apply({"n2", 1}, {.number = 1, .seen = other.revision, .puts = {{other}}});
  run(std::move(effects));
  const std::vector<TreeChanged> changes = take<TreeChanged>();
  ASSERT_EQ(changes.size(), 2U);
  std::string names;
  EXPECT_EQ(changes.back().tree.names.size(), 1U);
  tree.update(changes.back().tree, changes.back().removed);
  EXPECT_EQ(base::to_wire(tree), cluster_.find("p/**")->args);
  for (const TreeName& name : tree.names) {
    names += name.name + " ";
  }
  EXPECT_EQ(names, "p p/a p/b ");
  EXPECT_TRUE(take<StartHere>().empty());
}

class OneNodeWithRoomForOne : public OneNode {
 protected:
  OneNodeWithRoomForOne() : OneNode({.names = {.names_max = 1}}) {}
};

TEST_F(OneNodeWithRoomForOne, RefusesMoreNames) {
  for (const std::uint64_t actor : {1U, 2U}) {
    run(cluster_.claim(Claim{.token = actor, .name = "x" + std::to_string(actor), .actor = {actor}},
                       now_));
  }
  const std::vector<ClaimDone> done = take<ClaimDone>();
  ASSERT_EQ(done.size(), 2U);
  EXPECT_TRUE(done[0].result);
  EXPECT_EQ(done[1].result.error().code, base::Errc::limit_exceeded);
}

TEST_F(NamesOfThree, ComeBackAfterARestartOfAllNodes) {
  simulation_.claim("n3", counter("hits", "any"));
  simulation_.claim("n3", counter("once", "any", false));
  simulation_.run_for(milliseconds{200});
  const std::uint64_t epoch = simulation_.cluster("n3").find("hits")->epoch;
  for (const char* const node : {"n1", "n2", "n3"}) {
    simulation_.crash(node, true);
  }
  for (const char* const node : {"n1", "n2", "n3"}) {
    simulation_.start_node(node);
    simulation_.claim(node, counter("hits", "any"));
  }
  simulation_.run_for(seconds{5});
  EXPECT_EQ(simulation_.holders("hits").size(), 1U);
  EXPECT_GT(simulation_.cluster("n3").find("hits")->epoch, epoch);
  EXPECT_EQ(holder("once"), "nobody");
  // Programs that claim it again get the actor that came back.
  ASSERT_EQ(simulation_.claims_done().size(), 5U);
  for (const auto& [token, result] : simulation_.claims_done()) {
    EXPECT_TRUE(result) << token << ": " << result.error().text();
  }
  simulation_.claim("n1", Claim{.name = "hits", .kind = "other", .placement = "any"});
  simulation_.run_for(milliseconds{200});
  EXPECT_EQ(last_result(), "already_exists");
}

TEST_F(OneNode, WritesOnlyTheNewNamesOfATree) {
  Tree expected;
  for (int i = 0; i < 300; ++i) {
    const TreeEvent start{.name = "p/" + std::to_string(i), .above = {"p"}};
    ASSERT_TRUE(apply(expected, start));
    Effects effects = cluster_.note(start, now_);
    EXPECT_LT(effects.store->puts.at(0).record.args.size(), 50U);
    run(std::move(effects));
    ASSERT_EQ(cluster_.find("p/**")->args, base::to_wire(expected));
  }
}

}  // namespace
}  // namespace troupe::registry
