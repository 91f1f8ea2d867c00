// The waits that only a simulation has: see actors::Simulation.

#include <gtest/gtest.h>

#include <atomic>
#include <future>
#include <stdexcept>
#include <string>
#include <thread>

#include "actors/coroutine/channel.hpp"
#include "actors/patterns/ask_future.hpp"
#include "actors/patterns/pipeline.hpp"
#include "node/testing/cluster.hpp"

namespace troupe::testing::waits {
namespace {

using namespace std::chrono_literals;

struct Nap {
  base::Duration time{};
  TROUPE_MESSAGE(Nap, time)
};
class Napper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Nap>;
  actors::Task<> on(Nap m) { co_await delay(m.time); }
};

void host_napper(node::Node& node) {
  node.host<Napper>("napper");
}
bool names_the_kit(const std::string& text) {
  return text.find("test kit") != std::string::npos;
}

TEST(Waits, GetMovesTheClockOnlyAsFarAsNecessary) {
  TestSystem system;
  const auto napper = system.spawn<Napper>();
  const base::TimePoint start = system.now();
  EXPECT_TRUE(napper.ask(Nap{2h}, base::Duration::max()).get().ok());
  EXPECT_EQ(system.now() - start, 2h);
  EXPECT_EQ(napper.ask(Nap{2h}, 1h).get().error().outcome, base::Outcome::expired);
}

TEST(Waits, EachRunsTheSimulationOfItsOwnActor) {
  TestSystem first;
  TestSystem second;
  const base::TimePoint start = second.now();
  EXPECT_TRUE(first.spawn<Napper>().ask(Nap{1s}).get().ok());
  EXPECT_EQ(second.now(), start);
}

TEST(Waits, AFutureRunsNothingBeforeItsGetAndBecomesReadyByItself) {
  TestSystem system;
  auto future = system.spawn<Napper>().ask(Nap{1s}).to_future();
  EXPECT_EQ(future.wait_for(0s), std::future_status::timeout);
  system.advance(1s);
  EXPECT_EQ(future.wait_for(0s), std::future_status::ready);
  EXPECT_TRUE(future.get().ok());
}

TEST(Waits, AFutureOutlivesItsNode) {
  Cluster cluster{1, host_napper};
  auto future = cluster.node("n2").find<Napper>("napper").ask(Nap{1s}).to_future();
  cluster.kill("n2");
  EXPECT_FALSE(future.get().ok());
}

TEST(Waits, OneThatNothingEndsFailsAndNamesTheKit) {
  TestSystem system;
  const auto silent = system.probe().as<Napper>();
  EXPECT_PRED1(names_the_kit, silent.ask(Nap{}, base::Duration::max()).get().error().reason);

  const actors::Channel<int> empty{1};
  const auto run = actors::pipeline_from(system.system(), empty).into([](int) {});
  EXPECT_THROW((void)run->wait(), std::logic_error);
  empty.close();
  EXPECT_TRUE(run->wait().ok());
}

TEST(Waits, OneInACallbackFailsAndNamesTheKit) {
  TestSystem system;
  const auto napper = system.spawn<Napper>();
  std::string why;
  napper.ask(Nap{}).then([&](const auto&) { why = napper.ask(Nap{}).get().error().reason; });
  system.run_until_idle();
  EXPECT_PRED1(names_the_kit, why);
}

TEST(Waits, OneOnAFrozenNodeEndsAtItsDeadline) {
  Cluster cluster{1, host_napper};
  const auto napper = cluster.node("n2").find<Napper>("napper");
  cluster.freeze("n2");
  EXPECT_PRED1(names_the_kit, napper.ask(Nap{}, 1s).get().error().reason);
}

TEST(Waits, AChannelThatAThreadFillsDoesNotMoveTheClock) {
  TestSystem system;
  const base::TimePoint start = system.now();
  const actors::Channel<int> numbers{1};
  std::atomic<bool> has_received{false};
  std::thread sender{[&] {
    EXPECT_TRUE(numbers.send_blocking(1));
    has_received.wait(false);
  }};
  EXPECT_EQ(numbers.receive_blocking(), 1);
  has_received = true;
  has_received.notify_one();
  sender.join();
  EXPECT_EQ(system.now(), start);
}

TEST(Waits, ANewNodeJoinsWhileTheTestWaitsForIt) {
  Cluster cluster{1, host_napper};
  cluster.start("n4");
  EXPECT_TRUE(cluster.node("n4").wait_until_ready(1min).ok());
  EXPECT_TRUE(cluster.node("n1").wait_for_nodes(4, 1min));
  EXPECT_FALSE(cluster.node("n1").wait_for_nodes(5, 10s));
}

TEST(Waits, ANodeMayEndWhileTheTestWaitsForIt) {
  Cluster cluster{1, host_napper};
  cluster.node("n3").begin_leave();
  EXPECT_FALSE(cluster.node("n3").wait_for_nodes(5, 5min));
  EXPECT_FALSE(cluster.is_running("n3"));
}

TEST(Waits, OneThatPreparesANodeFailsAndNamesTheKit) {
  const auto prepare = [](node::Node& node) {
    EXPECT_PRED1(names_the_kit, node.spawn<Napper>({.name = "early"}).error().context);
    EXPECT_PRED1(names_the_kit, node.wait_until_ready(1h).error().context);
    EXPECT_THROW((void)node.wait_for_nodes(3, 1h), std::logic_error);
  };
  const Cluster cluster{1, prepare};
}

TEST(Waits, OneForRoomInACallbackThrows) {
  TestSystem system;
  const auto narrow = system.spawn<Napper>({.mailbox_messages_max = 1});
  system.spawn<Napper>().ask(Nap{}).then([&](const auto&) {
    while (narrow.tell(Nap{}) == base::Outcome::accepted) {
    }
    (void)narrow.send(Nap{}).get();
  });
  system.run_until_idle();
  EXPECT_THROW(system.finish(), Failure);
}

}  // namespace
}  // namespace troupe::testing::waits
