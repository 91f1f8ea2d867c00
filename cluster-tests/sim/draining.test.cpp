// What was accepted waits through a drain, a planned move and an outage of the store, in order.

#include "cluster-tests/harness/clerk_test.hpp"
#include "registry/slots.hpp"

namespace troupe::harness::clerk {
namespace {

using namespace std::chrono_literals;

class Draining : public ClerkTest {
 protected:
  void SetUp() override {
    ClerkTest::SetUp();
    join("guest");
  }
  static std::string job_that(const std::function<bool(const std::string&)>& fits) {
    for (int i = 2;; ++i) {
      if (std::string name = "job/" + std::to_string(i); fits(name)) {
        return name;
      }
    }
  }
  static std::string in_slot_of_first() {
    return job_that([](const std::string& name) {
      return registry::slot_of(name, "job/*") == registry::slot_of("job/1", "job/*");
    });
  }
  template <class M>
  std::shared_ptr<Asked<bool>> begin(const std::string& name, M request) {
    auto asked = world.follow(at("guest", name).ask(std::move(request), 60s));
    world.run_for(50ms);
    return asked;
  }
  actors::AskResult<bool> result(const std::shared_ptr<Asked<bool>>& asked) {
    world.run_until([&] { return asked->is_over(); }, 70s);
    return asked->result.value_or(actors::AskError{});
  }
};

TEST_F(Draining, FinishesTheOpenHandlerAndBeginsNoOther) {
  for (const std::string name : {"job/1", "solo"}) {
    const std::string home = wake(name);
    const auto open = begin(name, Await{12'000});
    ASSERT_EQ(at("guest", name).tell(Await{3'000}), base::Outcome::accepted);
    EXPECT_EQ(drain(home).lost, 0U);
    EXPECT_TRUE(result(open).ok());
    EXPECT_EQ(diaries[name].finished, 1);
    world.run_for(4s);
    EXPECT_EQ(diaries[name].finished, 2);
  }
}

TEST_F(Draining, WaitsForAReplyToAndForForwardedRequests) {
  const std::string home = wake("job/1");
  const auto owed = begin("job/1", Later{2'700});
  const auto open = begin("job/1", Await{2'000});
  const auto queued = begin("job/1", Await{7'000});
  EXPECT_EQ(drain(home).lost, 0U);
  EXPECT_TRUE(result(owed).ok() && result(open).ok() && result(queued).ok());
}

TEST_F(Draining, AnswersAHandlerThatAsksItsOwnSlot) {
  const std::string home = wake("job/1");
  const auto open = begin("job/1", Await{11'000, {in_slot_of_first()}});
  EXPECT_EQ(drain(home).lost, 0U);
  EXPECT_TRUE(result(open).value_or(false));
}

TEST_F(Draining, AnswersAChainThatReturnsOverAnotherNode) {
  const std::string home = wake("job/1");
  const std::string far = job_that([&](const std::string& name) { return wake(name) != home; });
  const auto open = begin("job/1", Await{1'300, {far, in_slot_of_first()}});
  EXPECT_EQ(drain(home).lost, 0U);
  EXPECT_TRUE(result(open).value_or(false));
}

TEST_F(Draining, AnswersHandlersOfTheLastHost) {
  (void)drain("n1");
  (void)drain("n2");
  (void)wake("job/1");
  const auto open = begin("job/1", Await{1'300, {"job/2", "solo", "pool"}});
  (void)drain("n3");
  EXPECT_TRUE(result(open).value_or(false));
}

TEST_F(Draining, WaitsForTheJobsOfAPool) {
  const std::string home = wake("pool");
  std::vector<std::shared_ptr<Asked<bool>>> jobs(6);
  std::ranges::generate(jobs, [&] { return begin("pool", Await{7'000}); });
  EXPECT_EQ(drain(home).lost, 0U);
  for (const auto& job : jobs) {
    EXPECT_TRUE(result(job).ok());
  }
}

TEST_F(Draining, ReportsWhatItCutsOff) {
  const std::string home = wake("job/1");
  const base::NodeId life = world.node(home).id();
  const auto open = begin("job/1", Await{50'000});
  ASSERT_EQ(at("guest", "job/1").tell(Note{"test"}), base::Outcome::accepted);
  const auto left = drain(home);
  EXPECT_EQ(left.lost, 1U);
  EXPECT_EQ(left.names_left, std::vector<std::string>{"job/1"});
  EXPECT_EQ(world.dead_letters_of(life), 1U);
  EXPECT_EQ(result(open).error().kind, actors::AskError::Kind::may_have_run);
  EXPECT_EQ(ask("job/1", Count{}).value_or(0), 1);
}

TEST_F(Draining, ReportsTheJobsOfAPoolThatItCutsOff) {
  const std::string home = wake("pool");
  std::vector<std::shared_ptr<Asked<bool>>> jobs(6);
  std::ranges::generate(jobs, [&] { return begin("pool", Await{25'000}); });
  const base::NodeId life = world.node(other_than(home)).id();
  const auto left = drain(life.name);
  EXPECT_EQ(left.lost, 2U);
  EXPECT_EQ(left.names_left, std::vector<std::string>{"pool (workers)"});
  const auto failed =
      std::ranges::count_if(jobs, [&](const auto& job) { return !result(job).ok(); });
  EXPECT_EQ(failed, 2);
  EXPECT_GE(world.dead_letters_of(life), 2U);
}

TEST_F(Draining, MovesAFullPoolAtOnce) {
  const std::string home = wake("pool");
  for (int i = 0; i < 6'000; ++i) {
    ASSERT_EQ(at(home, "pool").tell(Await{9'000}), base::Outcome::accepted);
    world.run_for(i % 1'000 == 0 ? 10ms : 0ms);
  }
  world.run_for(10ms);
  world.leave(home);
  world.run_for(1s);
  EXPECT_NE(holder("pool"), home);
}

TEST_F(Draining, WaitsForRoomInAFullLink) {
  const std::string home = wake("job/1");
  (void)begin("job/1", Await{1'000});
  std::vector<std::int64_t> sent;
  for (std::int64_t i = 0; i < 700; ++i) {
    ASSERT_EQ(at(home, "job/1").tell(Note{"test", sent.emplace_back(i), std::string(200'000, 'x')}),
              base::Outcome::accepted);
  }
  EXPECT_EQ(drain(home).lost, 0U);
  world.run_for(1s);
  EXPECT_EQ(diaries["job/1"].notes["test"], sent);
}

TEST_F(ClerkTest, AParentThatRanBeforeItsFirstChildShowsAsRunning) {
  for (const char* name : {"job/a", "job/a/b"}) {
    any_node().start<Clerk>(name);
    world.run_for(1s);
  }
  EXPECT_EQ(command(node::control::Tree{}).value().names.at(0).state, "running");
}

class OneSender : public ClerkTest {
 protected:
  /// Each node that stays tells numbered messages to the names.
  void send(const std::vector<std::string>& names, int rounds, base::Duration pause_max) {
    for (int round = 0; round < rounds; ++round) {
      for (const std::string& node : world.running()) {
        for (const std::string& name : names) {
          auto& numbers = sent_[name][node];
          if (world.is_staying(node)) {
            ASSERT_EQ(at(node, name).tell(Note{node, numbers.emplace_back(std::ssize(numbers))}),
                      base::Outcome::accepted);
          }
        }
      }
      world.run_for(base::Duration{world.random().below(pause_max.count())});
    }
  }
  void expect_all_in_order() {
    world.run_for(5s);
    for (const auto& [name, notes] : sent_) {
      EXPECT_TRUE(diaries[name].notes == notes) << name;
    }
  }

  const std::vector<std::string> some{"solo",  "job/1", "job/2", "job/3", "job/4",
                                      "job/5", "job/6", "job/7", "job/8"};

 private:
  std::map<std::string, decltype(Diary::notes)> sent_;
};

TEST_F(OneSender, KeepsItsOrderThroughDrainsAndRebalancing) {
  for (int i = 0; i < 2; ++i) {
    send(some, 50, 1ms);
    world.leave(holder("solo"));
    send(some, 150, 1ms);
    expect_all_in_order();
  }
  node::Node& last = any_node();
  join("n4");
  join("n5");
  last.core().hosting().rebalance_now();
  send(some, 600, 1ms);
  EXPECT_LT(last.core().hosting().rows().size(), 8U);
  expect_all_in_order();
}

TEST_F(OneSender, KeepsItsOrderWhileTheReceiverFallsAsleep) {
  send({"drowsy/1", "drowsy/2"}, 500, 8ms);
  expect_all_in_order();
  EXPECT_GT(diaries["drowsy/1"].starts, 20);
}

TEST_F(OneSender, LosesNothingWhileTheStoreOfNamesIsAway) {
  world.names().down_until = world.now() + 25s;
  send(some, 10, 1ms);
  world.run_for(25s);
  expect_all_in_order();
}

TEST_F(OneSender, LosesNothingWhileAStoppingActorWaitsForItsStore) {
  (void)wake("job/1");
  world.states().is_away = true;
  send({"job/1"}, 2, 1ms);
  ASSERT_EQ(at("n1", "job/1").tell(Quit{}), base::Outcome::accepted);
  send({"job/1"}, 10, 100ms);
  world.run_for(25s);
  world.states().is_away = false;
  expect_all_in_order();
}

TEST_F(OneSender, KeepsItsOrderThroughAStopAtAnyMomentOfAMove) {
  for (int moment = 0; moment < 12; ++moment) {
    const std::string home = wake("solo");
    send({"solo"}, 1, 200us);
    world.leave(home);
    send({"solo"}, 3 * moment, 200us);
    world.node(other_than(home)).stop("solo");
    send({"solo"}, 100, 200us);
    expect_all_in_order();
    join(home);
  }
}

TEST_F(OneSender, LosesNothingWhileItsNodeWaitsForTheStoreToJoin) {
  world.names().down_until = world.now() + 25s;
  world.start("n4");
  ASSERT_EQ(at("n4", "solo").tell(Note{"n4"}), base::Outcome::accepted);
  world.run_for(30s);
  EXPECT_EQ(diaries["solo"].notes["n4"].size(), 1U);
}

}  // namespace
}  // namespace troupe::harness::clerk
