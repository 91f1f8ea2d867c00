#include "node/node.hpp"

#include <gtest/gtest.h>
#include <signal.h>

#include <future>
#include <optional>
#include <thread>
#include <vector>

#include "actors/testing/test_actors.hpp"
#include "node/node_core.hpp"
#include "node/process/build_id.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;
using testing::Get;

class Counter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Get>;
  std::int64_t on(const Get&) { return 7; }
};

Config alone() {
  Config config;
  config.name = "alone";
  config.listen = "tcp://127.0.0.1:0";
  config.log_level = base::LogLevel::off;
  return config;
}

TEST(Node, StartsWhenANameIsLookedUp) {
  Node node{alone()};
  EXPECT_FALSE(node.find<Counter>("nobody").ask(Get{}, 1s).get().ok());
  EXPECT_FALSE(node.find<Counter>(std::string(300, 'n')).ask(Get{}, 1s).get().ok());
}

TEST(Node, RefusesRequestsBeforeItsStart) {
  Node node{alone()};
  const auto counter = node.system().spawn<Counter>({}).value();
  const auto early = counter.ask(Get{}).get();
  ASSERT_FALSE(early.ok());
  EXPECT_NE(early.error().reason.find("start() the node first"), std::string::npos);
  ASSERT_TRUE(node.start().ok());
  EXPECT_EQ(counter.ask(Get{}).get().value(), 7);
}

TEST(Node, RefusesInvalidNames) {
  Node node{alone()};
  for (const std::string& name :
       {std::string{"two words"}, std::string{"system/control"}, std::string(256, 'n')}) {
    const auto spawned = node.spawn<Counter>({.name = name});
    ASSERT_FALSE(spawned.ok()) << name;
    EXPECT_EQ(spawned.error().code, base::Errc::invalid_argument);
  }
  EXPECT_TRUE(node.spawn<Counter>({.name = std::string(255, 'n')}).ok());
}

TEST(Node, HostsNamesAndPatterns) {
  Node node{alone()};
  for (const char* wrong : {"", "*", "/*", "a*", "a/*/b", "a/*b"}) {
    EXPECT_THROW(node.host<Counter>(wrong), base::WrongResult) << wrong;
  }
  node.host<Counter>("counter/*");
  node.host<Counter>("counter");
  EXPECT_THROW(node.host<Counter>("counter"), base::WrongResult);
  EXPECT_EQ(node.find<Counter>("counter", 7, "a").ask(Get{}, 5s).get().value(), 7);
  EXPECT_EQ(node.start<Counter>("counter").ask(Get{}, 5s).get().value(), 7);
  EXPECT_TRUE(node.find<Counter>("counter", "two words").ask(Get{}, 5s).get().ok());
  for (const std::string& wrong : {std::string(300, 'n'), std::string{}}) {
    EXPECT_FALSE(node.find<Counter>("counter", wrong).ask(Get{}, 1s).get().ok()) << wrong;
  }
  const auto spawned = node.spawn<Counter>({.name = "counter/8"});
  ASSERT_FALSE(spawned.ok());
  EXPECT_EQ(spawned.error().code, base::Errc::invalid_argument);
}

class Customer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Get, testing::Note>;
  std::int64_t on(const Get&) { return 0; }
  void on(const testing::Note&) {}
};

TEST(Node, TellsThatANameHasAnotherClass) {
  Node node{alone()};
  node.host<Counter>("counter/*");
  try {
    (void)node.find<Customer>("counter", 7);
    ADD_FAILURE();
  } catch (const std::logic_error& error) {
    EXPECT_STREQ(error.what(),
                 "'counter/7' is of the class Counter, which has no message 'Note' of Customer");
  }
  EXPECT_NO_THROW((void)node.find<actors::Protocol<Get>>("counter", 8));
}

struct Tally : Counter {
  TROUPE_STATE()
};

TEST(Node, RefusesStoredClassesWithoutAStore) {
  Node node{alone()};
  EXPECT_THROW(node.host<Tally>("tally/*"), base::WrongResult);
  node.host<Counter>("pool", {.workers = 1});
  const auto spawned = node.spawn<Tally>({.name = "tally"});
  ASSERT_FALSE(spawned.ok());
  EXPECT_NE(spawned.error().context.find("Config::store"), std::string::npos);
  EXPECT_EQ(node.find<Counter>("pool").ask(Get{}, 10s).get().value(), 7);
}

TEST(Node, DoesNotStartTheDemoWithoutAStore) {
  Config config = alone();
  config.demo = true;
  Node node{std::move(config)};
  EXPECT_EQ(node.start().error().code, base::Errc::refused);
}

TEST(Node, HasDemoKindsOnlyIfAsked) {
  Node node{alone()};
  EXPECT_TRUE(node.kinds().all().empty());
  ASSERT_TRUE(node.wait_until_ready(10s).ok());
  const actors::ActorRef<actors::Protocol<control::List>> control{node.control()};
  EXPECT_TRUE(control.ask(control::List{}, 10s).get().value().names.empty());
}

TEST(Node, LetsTheUsersKindsReplaceTheDemoKinds) {
  Config config = alone();
  config.demo = true;
  config.store = "temporary:";
  Node node{std::move(config)};
  node.host<Counter>("counter");
  EXPECT_EQ(node.find<Counter>("counter").ask(Get{}, 10s).get().value(), 7);
}

TEST(Node, EndsWithoutComplaintWhileANameIsBeingStarted) {
  ::testing::internal::CaptureStderr();
  for (int round = 0; round < 20; ++round) {
    Config config = alone();
    config.log_level = base::LogLevel::info;
    config.demo = true;
    config.store = "temporary:";
    Node node{std::move(config)};
    ASSERT_TRUE(node.wait_until_ready(10s).ok());
    for (const char* name : {"one", "two", "three"}) {
      node.core().hosting().start_kind("counter", {.name = name}, [](const auto&) {});
    }
  }
  const std::string log = ::testing::internal::GetCapturedStderr();
  EXPECT_EQ(log.find("could not be started"), std::string::npos) << log;
}

TEST(Node, SaysOnceIfItWasCompiledWithoutOptimisation) {
  ::testing::internal::CaptureStderr();
  {
    Config config = alone();
    config.log_level = base::LogLevel::info;
    Node node{std::move(config)};
    EXPECT_TRUE(node.wait_until_ready(10s).ok());
  }
  const std::string log = ::testing::internal::GetCapturedStderr();
  const std::size_t first = log.find("without optimisation");
  EXPECT_EQ(first, log.rfind("without optimisation")) << log;
  EXPECT_EQ(first == std::string::npos, is_library_optimised()) << log;
}

TEST(Node, EndsWaitsForNamesWhenItEnds) {
  Config config = alone();
  config.seeds = {"tcp://127.0.0.1:1"};  // nobody: it never learns who holds a name
  std::optional<actors::AskError> error;
  {
    Node node{std::move(config)};
    node.find<Counter>("hits").ask(Get{}, 1h).then([&](const auto& got) { error = got.error(); });
  }
  ASSERT_TRUE(error.has_value());
  EXPECT_EQ(error->kind, actors::AskError::Kind::not_run) << error->reason;
  EXPECT_EQ(error->outcome, base::Outcome::stopped);
}

TEST(Node, LeavesTheClusterWhenItIsDestroyed) {
  Node stays{alone()};
  ASSERT_TRUE(stays.wait_until_ready(10s).ok());
  ::testing::internal::CaptureStderr();
  {
    Config config = alone();
    config.name = "guest";
    config.seeds = {stays.address()};
    config.log_level = base::LogLevel::info;
    Node guest{std::move(config)};
    ASSERT_TRUE(guest.wait_until_ready(10s).ok());
  }
  const actors::ActorRef<actors::Protocol<control::Status>> control{stays.control()};
  while (control.ask(control::Status{}, 10s).get().value().members.size() > 1) {
  }
  const std::string log = ::testing::internal::GetCapturedStderr();
  EXPECT_NE(log.find("has left"), std::string::npos) << log;
  EXPECT_EQ(log.find("is down"), std::string::npos) << log;
}

TEST(Node, WaitsForOtherNodesAndListsThem) {
  Node first{alone()};
  EXPECT_TRUE(first.wait_for_nodes(1, 10s));
  EXPECT_FALSE(first.wait_for_nodes(2, 0s));
  Config config = alone();
  config.name = "second";
  config.seeds = {first.address()};
  config.labels = {{"site", "north"}};
  Node second{std::move(config)};
  ASSERT_TRUE(second.wait_for_nodes(2, 10s));
  ASSERT_TRUE(first.wait_for_nodes(2, 10s));
  const std::vector<actors::Member> members = first.members();
  ASSERT_EQ(members.size(), 2U);
  EXPECT_EQ(members[0].node, "alone");
  EXPECT_EQ(members[1].node, "second");
  EXPECT_EQ(members[1].state, "up");
  EXPECT_EQ(members[1].labels.at("site"), "north");
}

TEST(Node, EndsDuringALookupOfItsSeeds) {
  for (int round = 0; round < 20; ++round) {
    Config config = alone();
    config.seeds = {"dns://localhost:1"};
    Node node{std::move(config)};
    ASSERT_TRUE(node.start().ok());
  }
}

TEST(Node, StartsAndEndsOnceWithManyCallers) {
  Node node{alone()};
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      EXPECT_TRUE(node.start().ok());
      EXPECT_FALSE(node.address().empty());
    });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  threads.clear();
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] { EXPECT_EQ(node.leave().lost, 0U); });
  }
  for (std::thread& thread : threads) {
    thread.join();
  }
  EXPECT_EQ(node.start().error().code, base::Errc::closed);
}

TEST(Node, CallsTheExitHookOfANamedActor) {
  Node node{alone()};
  std::promise<actors::ExitReason> ended;
  const auto hits = node.spawn<Counter>(
      {.name = "hits", .on_exit = [&](actors::ExitReason reason, std::function<void()> proceed) {
         ended.set_value(reason);
         proceed();
       }});
  ASSERT_TRUE(hits.ok());
  node.system().stop(hits.value());
  EXPECT_EQ(ended.get_future().get(), actors::ExitReason::stopped);
  // And the name becomes free.
  const actors::ActorRef<actors::Protocol<control::List>> control{node.control()};
  while (!control.ask(control::List{}, 10s).get().value().names.empty()) {
  }
}

struct Hang {
  TROUPE_MESSAGE(Hang)
};
class Hanging : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Hang>;
  explicit Hanging(std::promise<void>* begun) : begun_(begun) {}
  void on(const Hang&) {
    begun_->set_value();
    std::promise<void>{}.get_future().wait();
  }

 private:
  std::promise<void>* begun_;
};

TEST(NodeDeathTest, EndsTheProgramIfAHandlerDoesNotReturn) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  for (const bool own_thread : {false, true}) {
    EXPECT_EXIT(
        {
          Node node{alone()};
          std::promise<void> begun;
          const auto hanging =
              node.spawn<Hanging>({.stop_timeout = 2s, .own_thread = own_thread}, &begun);
          (void)hanging.value().tell(Hang{});
          begun.get_future().wait();
          const actors::ActorRef<actors::Protocol<control::Drain>> control{node.control()};
          (void)control.ask(control::Drain{}, 10s).get();
          std::_Exit(100 + node.run());
        },
        ::testing::ExitedWithCode(2), "");
  }
}

TEST(NodeDeathTest, LeavesSignalsAloneUntilItRuns) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(
      {
        Node node{alone()};
        (void)node.start();
        ::raise(SIGTERM);
      },
      ::testing::KilledBySignal(SIGTERM), "");
}

TEST(Node, EndsAtOnceIfItWasDrainedBefore) {
  Node node{alone()};
  ASSERT_TRUE(node.wait_until_ready(10s).ok());
  const actors::ActorRef<actors::Protocol<control::Drain>> control{node.control()};
  ASSERT_TRUE(control.ask(control::Drain{}, 10s).get().ok());
  EXPECT_EQ(node.run(), 0);
}

}  // namespace
}  // namespace troupe::node
