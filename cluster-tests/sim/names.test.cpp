#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"

namespace troupe::harness {
namespace {

using actors::ActorRef;
using node::ControlActor;
using std::chrono::milliseconds;
using std::chrono::seconds;
namespace control = node::control;

/// Ends before anybody can know that it runs.
class Brief : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Fine>;
  void on_start() override { stop(); }
  std::int64_t on(const Fine& message) { return message.value; }
};

class Names : public WorldTest {
 protected:
  void SetUp() override { ASSERT_TRUE(world.start_all()) << world.differences(); }
  void TearDown() override {
    world.check_ledgers();
    WorldTest::TearDown();
  }

  ActorRef<ControlActor> control_of(const std::string& node) {
    return ActorRef<ControlActor>{world.node(node).control()};
  }
  /// Starts an actor in the program of a node, as Node::spawn() does.
  template <class A = Moody>
  base::Result<control::NameRow> spawn_named(const std::string& node,
                                             actors::SpawnOptions options) {
    auto done = std::make_shared<std::optional<base::Result<control::NameRow>>>();
    world.node(node).core().hosting().spawn(
        {&actors::actor_type<A>(),
         [this] {
           ++made_;
           return std::make_unique<A>();
         },
         std::move(options)},
        true, [done](auto result) { done->emplace(std::move(result)); });
    EXPECT_TRUE(world.run_until([&] { return done->has_value(); }, seconds{30}));
    return done->value();
  }
  /// Whether all nodes soon know that nobody holds the name.
  bool is_free(const std::string& name) {
    return world.run_until(
        [&] {
          return std::ranges::all_of(world.running(), [&](const std::string& node) {
            return world.find(node, name) == nullptr;
          });
        },
        seconds{1});
  }
  void end(const std::string& name) {
    world.run_for(milliseconds{100});  // until n1 knows it
    ASSERT_EQ(world.node("n1").find<Moody>(name).tell(EndIt{}), base::Outcome::accepted);
    ASSERT_TRUE(is_free(name));
  }
  /// What a request to the control service of a node was refused with; empty if it was not.
  template <class Message>
  std::string refusal(const std::string& node, Message message) {
    const auto told = world.finish(control_of(node).ask(message));
    return told.ok() ? "" : told.error().reason;
  }

  int made_ = 0;  ///< objects of spawn_named()
};

TEST_F(Names, OfTheClusterAreNotToldByANodeThatHasNotJoined) {
  ASSERT_TRUE(world.start_actor("n1", "moody", {.name = "mood", .placement = "n2"}).ok());
  world.start("n4");
  const std::string refused = "unavailable: not joined yet";
  EXPECT_EQ(refusal("n4", control::List{}), refused);
  EXPECT_EQ(refusal("n4", control::Describe{"mood"}), refused);
  EXPECT_EQ(refusal("n4", control::Why{.name = "mood"}), refused);
  EXPECT_EQ(refusal("n4", control::Spawn{.kind = "moody", .name = "other"}), refused);
  EXPECT_EQ(refusal("n4", control::Stop{"mood"}), refused);
  EXPECT_EQ(refusal("n4", control::Drain{"n2"}), refused);
  EXPECT_EQ(refusal("n4", control::Ledger{}), refused);
  EXPECT_FALSE(world.finish(control_of("n4").ask(control::Status{}))->ready);

  ASSERT_TRUE(world.run_until([&] { return world.node("n4").is_ready(); }, seconds{5}));
  const auto names = world.finish(control_of("n4").ask(control::List{})).value().names;
  ASSERT_EQ(names.size(), 2U) << "with the demo's pool";
  EXPECT_EQ(names.front().name, "mood");
}

TEST_F(Names, CanBeEndedThroughANodeThatHasNotHeardOfThemYet) {
  ASSERT_TRUE(world.start_actor("n1", "moody", {.name = "mood", .placement = "n1"}).ok());
  EXPECT_EQ(refusal("n3", control::Stop{"mood"}), "");
  EXPECT_TRUE(refusal("n3", control::Stop{"mood"}).starts_with("not_found: no actor 'mood' in"));
}

TEST_F(Names, ThatComeAndGoAreForgottenByAllNodes) {
  const auto known = [&] {
    std::size_t names = 0;
    for (const std::string& node : world.running()) {
      names += world.node(node).core().names().size();
    }
    return names;
  };
  const std::size_t before = known();
  for (int i = 0; i < 30; ++i) {
    const std::string name = "session/" + std::to_string(i);
    ASSERT_TRUE(world.start_actor("n1", "moody", {.name = name, .placement = "spread"}).ok());
    ASSERT_EQ(refusal("n2", control::Stop{name}), "");
  }
  world.run_for(seconds{1});
  EXPECT_EQ(known(), before);
}

TEST_F(Names, WaitForANodeThatHostsTheirKind) {
  world.prepare = [](node::Node& node) { node.host<Moody>("rare"); };
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return world.has_converged(); }, seconds{5}));
  ASSERT_TRUE(world.start_actor("n4", "rare", {.name = "mood", .placement = "n4"}).ok());
  world.run_for(milliseconds{100});  // until n1 knows it
  const auto mood = world.node("n1").find<Moody>("mood");
  ASSERT_TRUE(world.finish(mood.ask(Fine{1})).ok());
  world.crash("n4");
  world.run_for(seconds{8});
  const auto asked = world.follow(mood.ask(Fine{2}, seconds{9}));
  world.start("n4");
  ASSERT_TRUE(world.run_until([&] { return asked->is_over(); }, seconds{10}));
  EXPECT_TRUE(asked->result->ok()) << asked->result->error().text();
}

TEST_F(Names, OfActorsThatEndAtOnceAreFreeAgain) {
  for (int i = 0; i < 10; ++i) {
    const auto started = spawn_named<Brief>("n2", {.name = "brief"});
    ASSERT_TRUE(started.ok()) << started.error().text();
    ASSERT_TRUE(is_free("brief"));
  }
  world.leave("n2");
  EXPECT_TRUE(world.run_until([&] { return !world.is_running("n2"); }, seconds{1}));
}

TEST_F(Names, ThatAreTakenStartNothing) {
  ASSERT_TRUE(spawn_named("n2", {.name = "mood"}).ok());
  const auto again = spawn_named("n3", {.name = "mood"});
  ASSERT_FALSE(again.ok());
  EXPECT_EQ(again.error().code, base::Errc::already_exists);
  EXPECT_EQ(made_, 1);
}

TEST_F(Names, ThatAreNotGrantedInTimeAreGivenUp) {
  world.names().down_until = world.now() + seconds{15};
  const auto late = spawn_named("n2", {.name = "mood"});
  ASSERT_FALSE(late.ok());
  EXPECT_EQ(late.error().code, base::Errc::timed_out);
  world.run_for(seconds{10});
  EXPECT_TRUE(is_free("mood"));
}

TEST_F(Names, HoldWatchersBackUntilTheyAreFreeInEachLifeAnew) {
  const auto watcher = spawn<Agent>("n2");
  const auto notices = [&] { return world.finish(watcher.ask(Notices{})).value().size(); };
  const auto start_watched = [&] {
    const base::ActorId actor{spawn_named("n2", {.name = "mood"}).value().actor};
    world.finish(watcher.ask(Watch{world.node("n2").system().ref_of(actor)})).value();
  };
  start_watched();
  end("mood");
  world.run_for(milliseconds{100});
  ASSERT_EQ(notices(), 1U);
  start_watched();
  world.run_for(milliseconds{4600});
  world.names().down_until = base::time_never;  // so that the name cannot be freed
  ASSERT_EQ(world.node("n2").find<Moody>("mood").tell(EndIt{}), base::Outcome::accepted);
  world.run_for(milliseconds{600});  // five seconds after the first life's end
  EXPECT_EQ(notices(), 1U);
  world.run_for(seconds{6});
  EXPECT_EQ(notices(), 2U);
}

TEST_F(Names, GiveSuccessorsTheOptionsOfTheFirst) {
  ASSERT_TRUE(spawn_named("n2", {.name = "mood", .mailbox_messages_max = 5}).ok());
  world.run_for(seconds{1});
  world.crash("n2");
  world.run_for(milliseconds{100});  // what is sent before that is noticed may have run
  ASSERT_TRUE(world.finish(world.node("n1").find<Moody>("mood").ask(Fine{1}, seconds{20})).ok());
  const registry::Record* record = world.find("n1", "mood");
  ASSERT_NE(record->holder.name, "n2");
  actors::MessageSink* successor = world.node(record->holder.name).system().sink_of(record->actor);
  EXPECT_EQ(successor->local_cell()->queued_max(), 5U);
}

TEST_F(Names, TellHowTheirLastHolderEnded) {
  ASSERT_TRUE(world.start_actor("n1", "moody", {.name = "mood", .placement = "n2"}).ok());
  const auto mood = world.node("n1").find<Moody>("mood");
  for (int i = 0; i < 4; ++i) {  // once more than it is restarted
    EXPECT_FALSE(world.finish(mood.ask(CrashIt{})).ok());
  }
  ASSERT_TRUE(is_free("mood"));
  world.run_for(seconds{2});
  for (const char* node : {"n1", "n2", "n3"}) {
    const auto why = world.finish(control_of(node).ask(control::Why{.name = "mood"})).value();
    EXPECT_EQ(why.state, "gone");
    EXPECT_EQ(why.where.node, "n2");
    ASSERT_TRUE(why.last_end.has_value());
    EXPECT_EQ(why.last_end->reason, "crashed");
    EXPECT_EQ(why.last_end->text, "on purpose");
    EXPECT_GE(why.last_end->ago_ms, 2000);
    EXPECT_LE(why.last_end->ago_ms, 3100);
  }
  EXPECT_TRUE(refusal("n1", control::Why{.name = "nobody"}).starts_with("not_found: "));

  // The last one counts, wherever it was.
  ASSERT_TRUE(world.start_actor("n1", "moody", {.name = "mood", .placement = "n3"}).ok());
  ASSERT_EQ(refusal("n1", control::Stop{"mood"}), "");
  const auto why = world.finish(control_of("n1").ask(control::Why{.name = "mood"})).value();
  EXPECT_EQ(why.where.node, "n3");
  EXPECT_EQ(why.last_end->reason, "stopped");
}

}  // namespace
}  // namespace troupe::harness
