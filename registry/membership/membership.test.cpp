#include <gtest/gtest.h>

#include <algorithm>
#include <set>

#include "registry/messages.hpp"
#include "registry/testing/simulation.hpp"

namespace troupe::registry {
namespace {

using base::Duration;
using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::Simulation;

ClusterOptions three_seeds() {
  ClusterOptions options;
  options.seeds = {"tcp://n1", "tcp://n2", "tcp://n3"};
  return options;
}

/// Three members n1, n2 and n3.
class ThreeNodes : public ::testing::Test {
 protected:
  ThreeNodes() : simulation_(1, three_seeds()) {
    for (const char* const name : {"n1", "n2", "n3"}) {
      simulation_.start_node(name);
    }
    simulation_.run_for(seconds{3});
  }

  MemberState state(const std::string& at, const std::string& of) {
    for (const Member& member : simulation_.cluster(at).members()) {
      if (member.id.name == of) {
        return member.state;
      }
    }
    return MemberState::joining;
  }

  template <class E>
  int count(const std::string& at) {
    const auto& events = simulation_.events(at);
    return static_cast<int>(std::count_if(events.begin(), events.end(), [](const Event& event) {
      return std::holds_alternative<E>(event);
    }));
  }

  /// The time until `at` sees `of` in this state, in steps of 10 ms. At most a minute.
  Duration wait_for(const std::string& at, const std::string& of, MemberState wanted) {
    const base::TimePoint begin = simulation_.now();
    while (state(at, of) != wanted && simulation_.now() - begin < seconds{60}) {
      simulation_.run_for(milliseconds{10});
    }
    return simulation_.now() - begin;
  }

  Simulation simulation_;
};

TEST_F(ThreeNodes, FindEachOtherWithinASecondAndAgreeOnTheOldest) {
  simulation_.check_converged();
  EXPECT_TRUE(simulation_.problems().empty());
  EXPECT_EQ(simulation_.cluster("n3").leader()->name, "n1");
  EXPECT_EQ(count<Ready>("n2"), 1);
  EXPECT_FALSE(simulation_.had_islands());
}

TEST_F(ThreeNodes, DeclareAKilledNodeDownAtOnceIfItsDeathIsProven) {
  simulation_.crash("n2", false);
  EXPECT_LE(wait_for("n1", "n2", MemberState::down), milliseconds{50});
}

TEST_F(ThreeNodes, DeclareASilentlyKilledNodeDownWithinTwoSeconds) {
  simulation_.crash("n2", true);
  EXPECT_LE(wait_for("n1", "n2", MemberState::down), seconds{2});
  simulation_.run_for(seconds{1});
  EXPECT_EQ(count<MemberDown>("n1"), 1);
  EXPECT_EQ(count<MemberDown>("n3"), 1);
}

TEST_F(ThreeNodes, TolerateFreezesBelowASecond) {
  for (int i = 0; i < 20; ++i) {
    simulation_.freeze(i % 2 == 0 ? "n1" : "n3", milliseconds{900});
    simulation_.run_for(seconds{4});
  }
  for (const char* const name : {"n1", "n2", "n3"}) {
    EXPECT_EQ(count<MemberDown>(name), 0) << name;
  }
}

TEST_F(ThreeNodes, TellAFrozenNodeThatItWasDeclaredDown) {
  simulation_.freeze("n2", seconds{10});
  simulation_.run_for(seconds{8});
  EXPECT_EQ(state("n1", "n2"), MemberState::down);
  simulation_.run_for(seconds{4});
  EXPECT_EQ(count<SelfDown>("n2"), 1);
  simulation_.run_for(seconds{4});  // restarted by then
  EXPECT_EQ(state("n1", "n2"), MemberState::up);
  simulation_.check_converged();
  EXPECT_TRUE(simulation_.problems().empty());
}

TEST_F(ThreeNodes, TolerateConnectionsThatBreakAndReturn) {
  for (int i = 0; i < 20; ++i) {
    simulation_.flap("n1", "n2");
    simulation_.flap("n2", "n3");
    simulation_.run_for(seconds{2});
  }
  for (const char* const name : {"n1", "n2", "n3"}) {
    EXPECT_EQ(count<MemberDown>(name), 0) << name;
  }
  EXPECT_GT(count<MemberAlive>("n1"), 0);
}

TEST_F(ThreeNodes, ReplaceARestartedNodeAtOnce) {
  simulation_.crash("n2", true);
  simulation_.start_node("n2");
  simulation_.run_for(milliseconds{900});
  EXPECT_EQ(count<MemberDown>("n1"), 1);
  EXPECT_EQ(state("n1", "n2"), MemberState::up);
  EXPECT_EQ(state("n3", "n2"), MemberState::up);
}

TEST_F(ThreeNodes, SurviveAThousandRestartsOfOneNode) {
  for (int i = 0; i < 1000; ++i) {
    simulation_.crash("n2", i % 2 == 0);
    simulation_.start_node("n2");
    simulation_.run_for(milliseconds{30});
  }
  simulation_.run_for(seconds{6});
  simulation_.check_converged();
  EXPECT_TRUE(simulation_.problems().empty());
  EXPECT_EQ(simulation_.cluster("n1").members().size(), 3U);
}

TEST_F(ThreeNodes, SeeThatANodeHasLeft) {
  simulation_.leave("n2");
  simulation_.run_for(seconds{4});
  EXPECT_EQ(state("n1", "n2"), MemberState::left);
  EXPECT_EQ(state("n3", "n2"), MemberState::left);
  EXPECT_EQ(count<MemberLeaving>("n1"), 1);
  EXPECT_EQ(count<MemberLeft>("n1"), 1);
  EXPECT_EQ(count<MemberDown>("n1"), 0);
}

TEST_F(ThreeNodes, NeverAcceptADeadIncarnation) {
  const base::NodeId dead{"n2", 2};
  simulation_.crash("n2", false);
  wait_for("n1", "n2", MemberState::down);
  Cluster& n1 = simulation_.cluster("n1");
  const Member ghost{.id = dead,
                     .address = "tcp://n2",
                     .labels = {},
                     .state = MemberState::up,
                     .leaving = false,
                     .refutation = 99};
  const base::Bytes body = encode_message(News{{ghost}});
  (void)n1.on_message({"n3", 3}, body, simulation_.now());
  EXPECT_EQ(state("n1", "n2"), MemberState::down);
  (void)n1.on_message(dead, body, simulation_.now());
  EXPECT_EQ(state("n1", "n2"), MemberState::down);
  EXPECT_EQ(n1.stats().from_dead, 1U);
}

/// Five members whose network can be cut.
class FiveNodes : public ::testing::Test {
 protected:
  using Sides = std::vector<std::set<std::string>>;

  FiveNodes() : simulation_(1, three_seeds()) {
    for (const char* const name : {"n1", "n2", "n3", "n4", "n5"}) {
      simulation_.start_node(name);
    }
    simulation_.run_for(seconds{5});
  }

  /// Cuts the network for `time`. Returns the nodes that started a new incarnation.
  std::set<std::string> cut(const Sides& sides, Duration time) {
    simulation_.partition(sides);
    simulation_.run_for(time);
    simulation_.heal();
    simulation_.run_for(seconds{10});
    simulation_.check_converged();
    EXPECT_EQ(simulation_.problems(), std::vector<std::string>{});
    std::set<std::string> renewed;
    for (const char* const name : {"n1", "n2", "n3", "n4", "n5"}) {
      if (simulation_.cluster(name).self().id.incarnation > 5) {
        renewed.insert(name);
      }
    }
    return renewed;
  }

  Simulation simulation_;
};

TEST_F(FiveNodes, KeepTheLargerSideWithinTenSecondsAfterACut) {
  EXPECT_EQ(cut({{"n1", "n2"}, {"n3", "n4", "n5"}}, seconds{20}),
            (std::set<std::string>{"n1", "n2"}));
}

TEST_F(FiveNodes, LetASingleNodeGiveWay) {
  EXPECT_EQ(cut({{"n1"}, {"n2", "n3", "n4", "n5"}}, seconds{20}), (std::set<std::string>{"n1"}));
}

TEST_F(FiveNodes, EndNobodyIfAllWereAlone) {
  EXPECT_EQ(cut({{"n1"}, {"n2"}, {"n3"}, {"n4"}, {"n5"}}, seconds{20}), std::set<std::string>{});
}

TEST_F(FiveNodes, AgreeAfterCutsWithoutTwoSides) {
  const Sides ring{{"n1", "n2"}, {"n2", "n3"}, {"n3", "n4"}, {"n4", "n5"}, {"n5", "n1"}};
  EXPECT_LT(cut(ring, seconds{20}).size(), 5U);
}

TEST_F(FiveNodes, AgreeAfterACutWithANodeOnBothSides) {
  EXPECT_LT(cut({{"n1", "n2", "n3"}, {"n3", "n4", "n5"}}, seconds{20}).size(), 5U);
}

TEST(Membership, SuspectsNoSlowNodeWhileManyStart) {
  Simulation simulation{1, three_seeds()};
  for (int number = 1; number <= 24; ++number) {
    simulation.start_node("n" + std::to_string(number));
  }
  const auto suspicions = [&] {
    return std::ranges::count_if(simulation.events("n1"), [](const Event& event) {
      return std::holds_alternative<MemberSuspect>(event);
    });
  };
  simulation.run_for(seconds{2});
  simulation.freeze("n7", seconds{2});
  simulation.run_for(seconds{12});
  EXPECT_EQ(suspicions(), 0);
  for (const std::string name : {"n7", "n8", "n9"}) {  // each gets a ping in about a second
    simulation.freeze(name, seconds{2});
  }
  simulation.run_for(seconds{3});
  EXPECT_GT(suspicions(), 0);
}

TEST(Membership, GetsPatientAfterManyFalseSuspicions) {
  Simulation simulation{1, three_seeds()};
  for (int number = 1; number <= 24; ++number) {
    simulation.start_node("n" + std::to_string(number));
  }
  const auto suspects = [&] {
    std::set<std::string> names;
    for (const Event& event : simulation.events("n1")) {
      if (const auto* suspect = std::get_if<MemberSuspect>(&event)) {
        names.insert(suspect->member.id.name);
      }
    }
    return names;
  };
  simulation.run_for(seconds{15});
  for (int number = 5; number <= 24; ++number) {
    simulation.freeze("n" + std::to_string(number), milliseconds{1'500});
    simulation.run_for(milliseconds{300});
  }
  simulation.run_for(seconds{2});
  ASSERT_GE(suspects().size(), 6U);
  for (const std::string name : {"n2", "n3", "n4"}) {
    simulation.freeze(name, milliseconds{1'100});
  }
  const auto before = suspects();
  simulation.run_for(seconds{3});
  EXPECT_EQ(suspects(), before);
}

TEST(Membership, RemembersDeadNodesOnAMachineThatRunsForLong) {
  base::TimePoint now{std::chrono::hours{100}};
  Cluster n1({{"n1", 1}, "tcp://n1", {}}, {}, base::Random{1});
  (void)n1.start(now);
  const base::NodeId n2{"n2", 2};
  const auto member = [](const base::NodeId& id, MemberState state) {
    return Member{.id = id, .address = "tcp://" + id.name, .labels = {}, .state = state};
  };
  (void)n1.on_link_up(n2, "tcp://n2", now);
  const State state{.sender = member(n2, MemberState::up),
                    .ready = true,
                    .members = {member({"n3", 3}, MemberState::down)}};
  (void)n1.on_message(n2, encode_message(state), now);
  now += seconds{1};
  (void)n1.tick(now);
  const std::vector<Member> members = n1.members();
  EXPECT_TRUE(std::any_of(members.begin(), members.end(), [](const Member& each) {
    return each.id.name == "n3" && each.state == MemberState::down;
  }));
}

/// n3 has just died. The dead are kept for two minutes.
class DeadMember : public ::testing::Test {
 protected:
  DeadMember() {
    for (const char* const name : {"n1", "n2", "n3"}) {
      simulation_.start_node(name);
    }
    simulation_.run_for(seconds{3});
    simulation_.crash("n3", false);
  }
  static ClusterOptions options() {
    ClusterOptions options = three_seeds();
    options.membership.dead_kept = seconds{120};
    return options;
  }
  bool is_listed_at(const std::string& name) {
    return std::ranges::any_of(simulation_.cluster(name).members(), is_dead);
  }

  Simulation simulation_{1, options()};
};

TEST_F(DeadMember, IsToldToANewNodeWhichDoesNotTellItBack) {
  simulation_.run_for(seconds{50});
  simulation_.start_node("n4");
  simulation_.run_for(seconds{65});
  EXPECT_TRUE(is_listed_at("n1") && is_listed_at("n2") && is_listed_at("n4"));
  simulation_.run_for(seconds{45});
  EXPECT_FALSE(is_listed_at("n1") || is_listed_at("n2"));
  simulation_.run_for(seconds{20});
  EXPECT_FALSE(is_listed_at("n4"));
}

TEST_F(DeadMember, IsNotToldShortlyBeforeItIsForgotten) {
  simulation_.run_for(seconds{110});
  simulation_.start_node("n4");
  simulation_.run_for(seconds{15});
  EXPECT_FALSE(is_listed_at("n1") || is_listed_at("n2") || is_listed_at("n4"));
}

// Nodes up to 0.4.0 tell of the dead for ever.
TEST(Membership, NeitherSpreadsNorMakesRoomForDeadNodesThatItNeverKnew) {
  const base::TimePoint now{std::chrono::hours{1}};
  ClusterOptions options;
  options.membership.members_max = 2;
  Cluster n1({{"n1", 1}, "tcp://n1", {}}, options, base::Random{1});
  (void)n1.start(now);
  const base::NodeId n2{"n2", 2};
  (void)n1.on_link_up(n2, "tcp://n2", now);
  const auto hear = [&](const base::NodeId& id, MemberState state) {
    const Member member{.id = id, .address = "tcp://" + id.name, .labels = {}, .state = state};
    return n1.on_message(n2, encode_message(News{{member}}), now);
  };
  (void)hear(n2, MemberState::up);
  EXPECT_TRUE(hear({"n3", 3}, MemberState::down).sends.empty());
  EXPECT_TRUE(hear({"n4", 4}, MemberState::left).sends.empty());
  EXPECT_EQ(n1.members().back().id.name, "n3");
  (void)hear({"n5", 5}, MemberState::up);
  EXPECT_EQ(n1.members().back().id.name, "n5");
}

TEST(Membership, SpeaksAgainToANewNodeWhoseConnectionWasLost) {
  base::TimePoint now{std::chrono::hours{1}};
  Cluster n1({{"n1", 1}, "tcp://n1", {}}, {}, base::Random{1});
  (void)n1.start(now);
  const base::NodeId n2{"n2", 2};
  (void)n1.on_link_up(n2, "tcp://n2", now);
  (void)n1.on_link_lost(n2, true, now);  // the link itself stays, and connects again
  const State state{
      .sender = {.id = n2, .address = "tcp://n2", .labels = {}, .state = MemberState::up},
      .ready = true,
      .members = {}};
  (void)n1.on_message(n2, encode_message(state), now);
  std::size_t sent = 0;
  for (int i = 0; i < 20; ++i) {
    now += milliseconds{100};
    const Effects effects = n1.tick(now);
    sent += static_cast<std::size_t>(std::count_if(
        effects.sends.begin(), effects.sends.end(), [&](const auto& each) { return each.to == n2; }));
  }
  EXPECT_GT(sent, 0U);
}

TEST(Membership, IgnoresStrangersThatRefuseIt) {
  Simulation simulation{1, three_seeds()};
  simulation.start_node("n1");
  simulation.run_for(seconds{1});
  Cluster& n1 = simulation.cluster("n1");
  EXPECT_TRUE(n1.on_stale("tcp://stranger", 99, simulation.now()).events.empty());
  EXPECT_TRUE(n1.is_ready());
  EXPECT_FALSE(n1.on_stale("tcp://n2", 99, simulation.now()).events.empty());
}

TEST(Membership, DoesNotTrustAResetBetweenTwoNodes) {
  ClusterOptions options = three_seeds();
  options.seeds.pop_back();
  Simulation simulation{1, options};
  simulation.start_node("n1");
  simulation.start_node("n2");
  simulation.run_for(seconds{2});
  Cluster& n1 = simulation.cluster("n1");
  const base::NodeId n2 = simulation.cluster("n2").self().id;
  const auto down_after = [&](bool refused) {
    base::TimePoint now = simulation.now();
    const base::TimePoint begin = now;
    Effects effects = n1.on_link_lost(n2, refused, now);
    const auto is_down = [](const Event& event) {
      return std::holds_alternative<MemberDown>(event);
    };
    while (std::none_of(effects.events.begin(), effects.events.end(), is_down) &&
           now < begin + seconds{60}) {
      now = std::max(n1.next_tick(), now + milliseconds{1});
      effects = n1.tick(now);
    }
    return now - begin;
  };
  EXPECT_GE(down_after(false), seconds{2});
}

TEST(Discovery, MakesANodeWithoutSeedsReadyAtOnce) {
  for (const std::vector<std::string>& seeds :
       {std::vector<std::string>{}, std::vector<std::string>{"tcp://n1"}}) {
    ClusterOptions options;
    options.seeds = seeds;
    Cluster cluster({{"n1", 1}, "tcp://n1", {}}, options, base::Random{1});
    (void)cluster.start(base::TimePoint{seconds{1}});
    EXPECT_TRUE(cluster.is_ready());
    EXPECT_EQ(cluster.leader(), (base::NodeId{"n1", 1}));
  }
}

TEST(Discovery, LetsSeedsFormAClusterInTheOrderOfTheList) {
  struct Case {
    std::string name;
    Duration ready_after;
  };
  for (const Case& c : {Case{"n1", milliseconds{500}}, Case{"n2", seconds{3}},
                        Case{"n3", milliseconds{3500}}, Case{"n4", seconds{60}}}) {
    Simulation simulation{1, three_seeds()};
    simulation.start_node(c.name);
    simulation.run_for(c.ready_after - milliseconds{50});
    EXPECT_FALSE(simulation.cluster(c.name).is_ready()) << c.name;
    simulation.run_for(milliseconds{100});
    EXPECT_EQ(simulation.cluster(c.name).is_ready(), c.name != "n4") << c.name;
  }
}

TEST(Discovery, FormsNoSecondClusterWhileASeedRefuses) {
  ClusterOptions options;
  options.seeds = {"tcp://n1", "tcp://n2"};
  for (const bool is_let_in : {false, true}) {
    Cluster cluster({{"n1", 1}, "tcp://n1", {}}, options, base::Random{1});
    base::TimePoint now{seconds{1}};
    (void)cluster.start(now);
    (void)cluster.on_refusal("tcp://n2", true, now);
    now += seconds{60};
    (void)cluster.tick(now);
    EXPECT_FALSE(cluster.is_ready());
    // Either the seed has ended, or it takes this node now. No error is reported then.
    (void)(is_let_in ? cluster.on_link_up({"n2", 2}, "tcp://10.0.0.2:7400", now)
                     : cluster.on_refusal("tcp://n2", false, now));
    (void)cluster.tick(cluster.next_tick());
    EXPECT_TRUE(cluster.is_ready()) << is_let_in;
  }
}

TEST(Discovery, LetsANodeOutsideOfTheSeedListJoin) {
  Simulation simulation{3, three_seeds()};
  simulation.start_node("n9");
  simulation.run_for(seconds{5});
  simulation.start_node("n3");
  simulation.run_for(seconds{6});
  EXPECT_TRUE(simulation.cluster("n9").is_ready());
  simulation.check_converged();
  EXPECT_TRUE(simulation.problems().empty());
}

/// They keep their names in one store, or in one each.
class ClustersFormedApart : public ::testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(OwnStores, ClustersFormedApart, ::testing::Bool());

TEST_P(ClustersFormedApart, BecomeOne) {
  ClusterOptions options = three_seeds();
  options.membership.form_alone_other = milliseconds{600};
  Simulation simulation{5, options, {.has_own_stores = GetParam()}};
  for (const char* const name : {"n1", "n2", "n3"}) {
    simulation.start_node(name);
  }
  simulation.partition({{"n1"}, {"n2"}, {"n3"}});
  simulation.run_for(seconds{3});
  for (const char* const name : {"n1", "n2", "n3"}) {
    simulation.claim(
        name, Claim{.name = "same", .kind = "counter", .respawn = true, .placement = "local"});
  }
  simulation.run_for(seconds{1});
  EXPECT_TRUE(simulation.had_islands());
  EXPECT_EQ(simulation.holders("same").size(), GetParam() ? 3U : 1U);
  // In one store, the claim that came first has won.
  const auto winner = GetParam() ? std::vector<std::string>{"n1"} : simulation.holders("same");
  simulation.heal();
  simulation.run_for(seconds{10});
  simulation.check_converged();
  EXPECT_EQ(simulation.problems(), std::vector<std::string>{});
  EXPECT_EQ(simulation.holders("same"), winner);
  for (const char* const name : {"n1", "n2", "n3"}) {
    EXPECT_EQ(simulation.cluster(name).store().founded, 1U) << "the older store stays";
  }
}

TEST(MembershipPause, IsReportedOnceHoweverManyMessagesWaited) {
  Cluster cluster({{"n1", 1}, "tcp://n1", {}}, {}, base::Random{1});
  base::TimePoint now{std::chrono::seconds{1}};
  (void)cluster.start(now);
  now += std::chrono::seconds{10};
  std::size_t pauses = 0;
  for (int message = 0; message < 5; ++message) {
    for (const Event& event : cluster.on_message({"n2", 2}, {}, now).events) {
      pauses += std::holds_alternative<SelfPaused>(event) ? 1 : 0;
    }
  }
  EXPECT_EQ(pauses, 1U);
}

}  // namespace
}  // namespace troupe::registry
