#include <gtest/gtest.h>

#include <chrono>
#include <map>
#include <string>
#include <tuple>

#include "cluster-tests/harness/fixture.hpp"

namespace troupe::harness {
namespace {

using std::chrono::seconds;
using transport::Direction;

/// Two nodes cannot reach each other. Both reach all others, and the store.
class BrokenLink : public WorldTest {
 protected:
  static std::string name(int number) { return "n" + std::to_string(number); }

  void begin(int nodes) {
    ASSERT_TRUE(world.start_all());
    for (int number = 4; number <= nodes; ++number) {
      world.start(name(number));
    }
    expect_healed();
  }
  void cut(const std::string& from, const std::string& to, Direction direction = Direction::both) {
    world.network().partition(world.address(from), world.address(to), direction);
    world.run_for(seconds{30});
  }

  /// Asks all names at each ready node. Returns the other nodes.
  std::string ask_everywhere() {
    std::string not_ready;
    for (const std::string& at : world.running()) {
      if (!world.node(at).is_ready()) {
        not_ready += at;
        continue;
      }
      for (int key = 0; key < 30; ++key) {
        const auto counter =
            world.node(at).find<node::demo::Counter>("counter/" + std::to_string(key));
        const auto answer = world.finish(counter.ask(node::demo::Get{}, seconds{1}));
        EXPECT_TRUE(answer.ok()) << at << ": " << answer.error().text();
      }
    }
    return not_ready;
  }
  std::string lives() {
    std::string all;
    for (const std::string& at : world.running()) {
      all += world.node(at).id().text() + (world.node(at).is_ready() ? " ready; " : "; ");
    }
    return all;
  }
  void expect_healed() {
    world.run_for(seconds{10});
    EXPECT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}))
        << world.differences();
    EXPECT_EQ(ask_everywhere(), "");
  }
};

class AnyBrokenLink
    : public BrokenLink,
      public ::testing::WithParamInterface<std::tuple<int, std::pair<int, int>, bool>> {};
INSTANTIATE_TEST_SUITE_P(NodesEndsOneWay, AnyBrokenLink,
                         ::testing::Combine(::testing::Values(3, 4, 7),
                                            ::testing::Values(std::pair{1, 2}, std::pair{3, 1},
                                                              std::pair{2, 3}),
                                            ::testing::Bool()));

TEST_P(AnyBrokenLink, KeepsItsYoungerEndOutUntilItIsMended) {
  const auto [nodes, ends, is_one_way] = GetParam();
  const std::string older = name(std::min(ends.first, ends.second));
  const std::string younger = name(std::max(ends.first, ends.second));
  begin(nodes);
  cut(name(ends.first), name(ends.second), is_one_way ? Direction::one_way : Direction::both);
  EXPECT_EQ(ask_everywhere(), younger);
  const std::string settled = lives();
  for (int second = 0; second < 45; ++second) {
    world.run_for(seconds{1});
    ASSERT_EQ(lives(), settled);
    const std::string reason = world.node(younger).health().reason;
    ASSERT_NE(reason.find("no connection to the member " + older), std::string::npos) << reason;
  }
  EXPECT_EQ(ask_everywhere(), younger);
  world.network().heal();
  expect_healed();
}

TEST_F(BrokenLink, KeepsTheOnlyHostOfAKind) {
  begin(3);
  world.prepare = [usual = world.prepare](node::Node& node) {
    usual(node);
    node.host<Moody>("rare");
  };
  world.start("n4");
  expect_healed();
  cut("n1", "n4");
  EXPECT_EQ(ask_everywhere(), "n1");
  EXPECT_TRUE(world.finish(world.node("n2").find<Moody>("rare").ask(Fine{1})).ok());
}

TEST_F(BrokenLink, LetsOneEndInWhileTheOtherIsGone) {
  begin(3);
  cut("n2", "n3");
  world.crash("n2");
  expect_healed();
  world.start("n2");
  world.run_for(seconds{30});
  EXPECT_EQ(ask_everywhere(), "n2");
}

TEST_F(BrokenLink, IsAConditionOfBothEndsWhileItBreaksAgainAndAgain) {
  const auto complaints = [&] {
    std::string all;
    for (const std::string& at : world.running()) {
      for (const auto& condition : world.node(at).health().conditions) {
        all += at + " " + condition.code + "; ";
      }
    }
    return all;
  };
  begin(3);
  const std::string before = lives();
  for (int round = 0; round < 5; ++round) {
    ASSERT_EQ(complaints(), "") << round;
    world.network().break_connection(world.address("n2"), world.address("n3"));
    world.run_for(seconds{10});
  }
  EXPECT_EQ(complaints(), "n2 link_breaking; n3 link_breaking; ");
  EXPECT_NE(world.node("n2").health().reason.find("to n3 5 times"), std::string::npos);
  world.run_for(seconds{55});
  EXPECT_EQ(complaints(), "");
  EXPECT_EQ(lives(), before);
}

TEST_F(BrokenLink, EndsNobodyIfItIsMendedSoon) {
  begin(3);
  const std::string before = lives();
  for (int round = 0; round < 5; ++round) {
    world.network().partition(world.address("n2"), world.address("n3"), Direction::both);
    world.run_for(seconds{6});
    world.network().heal();
    world.run_for(seconds{4});
  }
  EXPECT_EQ(lives(), before);
}

using CordonedNodes = WorldTest;

TEST_F(CordonedNodes, DeclareAKilledNodeDown) {
  ASSERT_TRUE(world.start_all());
  for (const char* const at : {"n1", "n2"}) {
    const actors::ActorRef<actors::Protocol<node::control::Cordon>> control{
        world.node(at).control()};
    ASSERT_TRUE(world.finish(control.ask(node::control::Cordon{.node = at})).ok());
  }
  world.crash("n3");
  world.run_for(seconds{1});
  EXPECT_EQ(world.node("n1").members().size(), 2U);
}

}  // namespace
}  // namespace troupe::harness
