#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "cluster-tests/harness/clerk.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"

namespace troupe::harness::clerk {

/// A base class, so that it outlives the actors of the world.
struct WithDiaries {
  Diaries diaries;
};

/// Three nodes that host Clerk under each form of name. The node `guest` hosts none.
class ClerkTest : protected WithDiaries, public WorldTest {
 protected:
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      if (node.id().name == guest) {
        return;
      }
      for (const char* names : {"solo", "job/*", "top", "top/a", "top/p/*"}) {
        node.host<Clerk>(names, options(), &diaries);
      }
      node.host<Clerk>("drowsy/*", {.idle = std::chrono::milliseconds{2}}, &diaries);
      node.host<Clerk>("tough/*",
                       {.restart = {.restarts_max = actors::RestartPolicy::restarts_unlimited}},
                       &diaries);
      node.host<Clerk>("pools/*", {.workers = 2}, &diaries);
      node.host<Clerk>("pool", {.workers = 2}, &diaries);
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  actors::SpawnOptions options() {
    return {.idle = std::chrono::seconds{30},
            .on_exit = [this](actors::ExitReason, const std::function<void()>& proceed) {
              ++diaries[std::string{actors::ActorCell::current()->label()}].hooks;
              proceed();
            }};
  }
  node::Node& any_node() { return world.node(world.running().front()); }
  actors::ActorRef<Clerk> at(const std::string& node, const std::string& name) {
    return world.node(node).find<Clerk>(name);
  }
  template <class M>
  auto ask(const std::string& name, M message) {
    return world.finish(any_node().find<Clerk>(name).ask(std::move(message)));
  }
  template <class M>
  auto command(M message) {
    return world.finish(
        actors::ActorRef<node::ControlActor>{any_node().control()}.ask(std::move(message)));
  }
  std::string holder(const std::string& name) {
    return any_node().core().hosting().status(name).value_or(node::control::NameRow{}).node;
  }
  /// Starts the actor by a message, and returns its node.
  std::string wake(const std::string& name) {
    EXPECT_TRUE(ask(name, Count{}).ok());
    world.run_for(std::chrono::milliseconds{100});
    return holder(name);
  }
  static std::string other_than(const std::string& node) { return node == "n1" ? "n2" : "n1"; }
  void join(const std::string& name) {
    world.start(name);
    ASSERT_TRUE(
        world.run_until([&] { return world.node(name).is_ready() && world.has_converged(); },
                        std::chrono::seconds{30}));
  }
  node::control::DrainReply drain(const std::string& name) {
    const auto reply = std::make_shared<node::control::DrainReply>();
    world.node(name).core().leave([reply](const auto& left) { *reply = left; });
    world.leave(name);
    EXPECT_TRUE(world.run_until([&] { return !world.is_running(name); }, std::chrono::seconds{40}));
    EXPECT_EQ(reply->node, name);
    return *reply;
  }
  void restart_all() {
    for (const std::string& name : world.running()) {
      world.crash(name);
    }
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  std::string guest = "guest";
};

}  // namespace troupe::harness::clerk
