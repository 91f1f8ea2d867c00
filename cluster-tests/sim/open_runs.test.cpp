// Jobs that run while their node drains, or while their sender forgets them.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::open_runs {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

struct Bake {
  static constexpr bool idempotent = true;
  base::Duration time{};
  TROUPE_MESSAGE(Bake, time)
};
struct OrderBread {
  using Reply = bool;
  std::string to{};
  std::vector<Bake> jobs{};
  std::uint32_t attempts = 0;
  TROUPE_MESSAGE(OrderBread, to, jobs, attempts)
};

struct Bakery {
  int begun = 0;
  int running = 0;
  int replies = 0;
  std::string failure;
  std::vector<actors::JobContext> contexts;

  /// The job runs until the result is released.
  std::shared_ptr<void> begin() {
    ++begun;
    ++running;
    return {nullptr, [this](void*) { --running; }};
  }
};

/// It takes no JobContext, so its jobs may begin before their sender has stored that.
class Oven : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bake>;
  explicit Oven(Bakery& bakery) : bakery_(bakery) {}
  actors::Task<> on(Bake m) {
    const std::shared_ptr<void> counted = bakery_.begin();
    co_await delay(m.time);
  }

 private:
  Bakery& bakery_;
};

class WatchedOven : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bake>;
  explicit WatchedOven(Bakery& bakery) : bakery_(bakery) {}
  actors::Task<> on(Bake m, actors::JobContext job) {
    bakery_.contexts.push_back(job);
    co_await delay(m.time);
  }

 private:
  Bakery& bakery_;
};

class Baker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<OrderBread>;
  explicit Baker(Bakery& bakery) : bakery_(bakery) {}
  bool on(const OrderBread& m) {
    for (const Bake& job : m.jobs) {
      deliver(find<Oven>(m.to), job, {.attempts = m.attempts});
    }
    return ++orders_ > 0;
  }
  void on(const actors::Replied<Bake>& /*unused*/) { ++bakery_.replies; }
  void on(const actors::Undelivered& notice) { bakery_.failure = notice.why; }

 private:
  Bakery& bakery_;
  int orders_ = 0;
  TROUPE_STATE(orders_)
};

/// A base class, so that the bakery outlives the world.
struct HasBakery {
  Bakery bakery;
};

/// Only n1 hosts the pool "oven", with one worker.
class OpenRuns : protected HasBakery, public WorldTest {
 protected:
  OpenRuns() : WorldTest({.seeds = {"n1"}, .demo = false, .shares_store = true}) {
    world.prepare = [this](node::Node& node) {
      if (node.id().name == "n1" && has_oven) {
        node.host<Oven>("oven", {.workers = 1}, std::ref(bakery));
      }
      node.host<WatchedOven>("watched", {.workers = 2}, std::ref(bakery));
      node.host<Baker>("baker/*", {}, std::ref(bakery));
    };
  }
  void start(int nodes) {
    ASSERT_TRUE(world.start_all());
    for (int number = 2; number <= nodes; ++number) {
      world.start("n" + std::to_string(number));
    }
    world.run_for(2s);
  }
  void hire() {
    const auto handler = [this](const control::Job& job, const actors::JobContext& /*unused*/) {
      return ExternalWorker::Plan{.time = base::from_wire<Bake>(job.body).value().time,
                                  .guard = bakery.begin()};
    };
    externals.emplace_back(control::Work{.name = "external"}, handler).connect(world.node("n1"));
    world.run_for(3s);
  }

  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(name)};
    return world.finish(to.ask(message, 2s));
  }
  void send(const std::string& sender, const OrderBread& order, const std::string& job = {}) {
    if (sender.starts_with("baker/")) {
      ASSERT_TRUE(ask(sender, order).ok());
      return;
    }
    control::PlanBatch batch{.to = order.to, .message = "Bake", .job = job};
    batch.part.is_last = true;
    batch.part.attempts = order.attempts;
    for (const Bake& each : order.jobs) {
      batch.part.messages.push_back(base::to_wire_by_name(each));
    }
    ASSERT_TRUE(ask(sender, batch).ok()) << sender;
  }
  std::uint64_t replies(const std::string& sender) {
    return sender.starts_with("baker/") ? static_cast<std::uint64_t>(bakery.replies)
                                        : ask(sender, control::ShowBatch{}).value_or({}).replied;
  }
  std::string holder(const std::string& name) {
    return ask(control::actor_name, control::Describe{name}).value().where.node;
  }
  std::string name_on(const std::string& node, const std::string& prefix) {
    for (int number = 0; number < 100; ++number) {
      std::string name = prefix + std::to_string(number);
      (void)ask(name, control::ShowBatch{});  // any message places a name
      if (holder(name) == node) {
        return name;
      }
    }
    ADD_FAILURE() << "no name on " << node;
    return {};
  }
  /// A job of a minute begins while its sender cannot save, and then the sender's node dies.
  std::string forget_a_run(const std::string& prefix) {
    start(3);
    std::string sender = name_on("n3", prefix);
    send(name_on("n1", "system/batch/first"), {"oven", {{2s}}});
    world.run_for(1s);
    send(sender, {"oven", {{1min}}});
    world.run_for(500ms);
    world.states().is_away = true;
    EXPECT_TRUE(world.run_until([&] { return bakery.begun == 2; }, 2s));
    world.crash("n3");
    world.states().is_away = false;
    world.run_for(3s);
    return sender;
  }
  void drain(const std::string& node) {
    world.node(node).leave(
        [this, node](const control::DrainReply& reply) { drains[node] = reply; });
    world.leave(node);
  }
  /// Returns how much the drain has lost.
  std::uint32_t await_exit(const std::string& node, base::Duration time) {
    EXPECT_TRUE(world.run_until([&] { return !world.is_running(node); }, time));
    return drains.at(node).lost;
  }

  bool has_oven = true;
  std::list<ExternalWorker> externals;
  std::map<std::string, control::DrainReply> drains;
};

TEST_F(OpenRuns, OfAPoolsOnlyNodeHoldUpNoBatchInItsDrain) {
  start(3);
  const std::string batch = name_on("n1", control::batch_prefix);
  send(batch, {"oven", {{15s}}, 1});
  world.run_for(1s);
  drain("n1");
  world.run_for(1s);
  for (int number = 0; number < 20; ++number) {
    send("system/batch/mail" + std::to_string(number), {"watched", {Bake{}}});
  }
  world.run_for(1s);
  EXPECT_EQ(bakery.contexts.size(), 20U);
  EXPECT_EQ(bakery.running, 1);
  EXPECT_EQ(await_exit("n1", 15s), 0U);
  EXPECT_EQ(replies(batch), 1U);
}

TEST_F(OpenRuns, OfTheLastNodeSubmitAndReadUntilTheyEnd) {
  start(1);
  hire();
  send("system/batch/long", {"oven", {{17s}, {1s}}, 1});
  world.run_for(500ms);
  drain("n1");
  for (const std::string id : {"system/batch/early", "system/batch/late"}) {
    world.run_for(7s);
    send(id, {"external", {Bake{}}}, "long/0");
    send(id + "-own", {"watched", {Bake{}}, 1}, "long/0");
    world.run_for(500ms);
    EXPECT_EQ(ask(id, control::ReadBatch{"external", "Bake"}).value().results.size(), 1U);
  }
  EXPECT_EQ(await_exit("n1", 3s), 0U);
  EXPECT_EQ(bakery.begun, 3);
  EXPECT_TRUE(bakery.contexts.empty()) << "its own workers begin no further job";
  start(1);
  world.run_for(15s);
  EXPECT_EQ(replies("system/batch/long"), 2U);
  EXPECT_EQ(replies("system/batch/late-own"), 1U);
}

TEST_F(OpenRuns, OfNodesThatAllStopAtOnceCanStillSubmit) {
  has_oven = false;
  start(3);
  send("system/batch/long", {"watched", std::vector(6, Bake{9s}), 1});
  world.run_for(1s);
  for (const std::string& node : world.running()) {
    drain(node);
  }
  world.run_for(4s);
  for (int number = 0; number < 10; ++number) {
    send("system/batch/part" + std::to_string(number), {"watched", {Bake{}}}, "long/0");
  }
  for (const char* node : {"n1", "n2", "n3"}) {
    EXPECT_EQ(await_exit(node, 10s), 0U) << node;
  }
  start(1);
  EXPECT_EQ(replies("system/batch/long"), 6U);
}

TEST_F(OpenRuns, OfExternalWorkersLoseNothingWithTheLastNode) {
  start(1);
  hire();
  hire();
  send("system/batch/b", {"external", std::vector(300, Bake{7ms}), 1});
  for (int round = 1; round <= 4; ++round) {
    ASSERT_TRUE(world.run_until([&] { return bakery.begun >= round * 50; }, 30s));
    world.run_for(round * 1700us);
    drain("n1");
    EXPECT_EQ(await_exit("n1", 5s), 0U);
    world.prepare = [](node::Node& /*unused*/) {};  // such a node waits for no external job
    ASSERT_TRUE(world.start_all());
    for (ExternalWorker& worker : externals) {
      worker.connect(world.node("n1"));
    }
  }
  world.run_for(30s);
  EXPECT_EQ(replies("system/batch/b"), 300U);
  EXPECT_EQ(bakery.begun, 300);
}

/// The parameter is the prefix of the sender's name.
class OpenRunsOf : public OpenRuns, public ::testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(Senders, OpenRunsOf, ::testing::Values("system/batch/", "baker/"));

TEST_P(OpenRunsOf, TheLastNodesAreRecordedAsStoppedHoweverLongTheirProcessesTake) {
  has_oven = false;
  for (const auto& [nodes, stop_time] : {std::pair{1, 0s}, {1, 8s}, {2, 0s}, {2, 8s}}) {
    start(nodes);
    const std::string sender = GetParam() + std::to_string(nodes + stop_time.count());
    bakery = {};
    send(sender, {"watched", std::vector(2 * static_cast<std::size_t>(nodes), Bake{1h}), 1});
    world.run_for(2s);
    ASSERT_EQ(std::ssize(bakery.contexts), 2 * nodes);
    for (const actors::JobContext& job : bakery.contexts) {
      ASSERT_TRUE(stop_time == 0s || actors::detail::state_of_job(job)->add_process());
    }
    for (const std::string& node : world.running()) {
      drain(node);
    }
    world.run_for(18s + stop_time);
    for (const actors::JobContext& job : bakery.contexts) {
      if (stop_time > 0s) {
        actors::detail::state_of_job(job)->remove_process();
      }
      world.run_for(500ms);
    }
    ASSERT_TRUE(world.run_until([&] { return world.running().empty(); }, 5s));
    EXPECT_EQ(drains.at("n1").names_left, std::vector<std::string>{"watched (workers)"});
    start(1);
    world.run_for(10s);
    for (std::uint64_t index = 0; index < bakery.contexts.size(); ++index) {
      EXPECT_THAT(sender.starts_with("baker/")
                      ? bakery.failure
                      : ask(sender, control::ShowJob{"watched", "Bake", index}).value().why,
                  ::testing::HasSubstr("ran out of time"))
          << sender;
    }
    drain("n1");
    EXPECT_EQ(await_exit("n1", 10s), 0U);
  }
}

TEST_P(OpenRunsOf, ASenderThatHasDiedAreAdoptedByItsSuccessor) {
  const std::string sender = forget_a_run(GetParam());
  world.run_for(70s);
  EXPECT_EQ(replies(sender), 1U);
  EXPECT_EQ(bakery.begun, 2) << "the job that has kept the worker, and this one";
}

TEST_F(OpenRuns, ThatTheirBatchHasForgottenStopAfterACancel) {
  const std::string batch = forget_a_run(control::batch_prefix);
  ASSERT_TRUE(ask(batch, control::CancelBatch{"oven", "Bake"}).ok());
  EXPECT_TRUE(world.run_until([&] { return bakery.running == 0; }, 15s));
}

TEST_P(OpenRunsOf, AnErasedSenderStop) {
  start(3);
  hire();
  for (const std::string pool : {"oven", "external"}) {
    const std::string doomed = pool == "external" && holder(pool) != "n1" ? holder(pool) : "n3";
    const std::string sender = name_on(doomed, GetParam() + pool);
    send(sender, {pool, {{10h}}, 3});
    world.run_for(3s);
    ASSERT_EQ(bakery.running, 1);
    world.crash(doomed);
    ASSERT_TRUE(world.states().connect()->erase(sender).ok());
    world.start(doomed);
    EXPECT_TRUE(world.run_until([&] { return bakery.running == 0; }, 20s)) << pool;
    world.run_for(2s);
    EXPECT_FALSE(ask(control::actor_name, control::ReadState{sender}).ok()) << "it stays erased";
  }
}

TEST_P(OpenRunsOf, ASenderThatCannotLoadItsStateGoOn) {
  start(3);
  hire();
  const std::string own = name_on("n3", GetParam() + std::string{"own"});
  const std::string external = name_on("n3", GetParam() + std::string{"external"});
  send(own, {"oven", {{2min}}, 1});
  send(external, {"external", {{2min}}, 1});
  world.run_for(2s);
  world.states().is_away = true;
  world.crash("n3");
  world.run_for(90s);
  world.states().is_away = false;
  world.run_for(20s);
  EXPECT_EQ(bakery.running, 2);
  world.run_for(15s);
  EXPECT_EQ(own.starts_with("baker/") ? replies(own) : replies(own) + replies(external), 2U);
}

}  // namespace
}  // namespace troupe::harness::open_runs
