// What was accepted waits through a drain, a planned move and an outage of the store, in order.

#include "actors/patterns/reply_stream.hpp"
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

TEST_F(Draining, WaitsForNoReplyToWhoseAskerHasGone) {
  for (const bool is_killed : {false, true}) {
    const std::string home = wake("job/1");
    const auto asked = world.follow(at("guest", "job/1").ask(Later{90'000}, is_killed ? 60s : 1s));
    world.run_for(500ms);
    if (is_killed) {
      world.crash("guest");
      world.run_for(15s);
    }
    const base::TimePoint began = world.now();
    EXPECT_EQ(drain(home).lost, 0U);
    EXPECT_LT(world.now() - began, 3s);
  }
}

TEST_F(Draining, FinishesACoroutineWithEffectsAlthoughItsAskerHasGone) {
  const std::string home = wake("job/1");
  const auto asked = world.follow(at("guest", "job/1").ask(Await{8'000}, 1s));
  world.run_for(50ms);
  EXPECT_EQ(drain(home).lost, 0U);
  EXPECT_EQ(diaries["job/1"].finished, 1);
}

struct Poll {
  static constexpr bool idempotent = true;
  std::int64_t ms = 10'000;
  TROUPE_MESSAGE(Poll, ms)
};
struct PollWithReplyTo {
  static constexpr bool idempotent = true;
  bool answers_first = false;
  TROUPE_MESSAGE(PollWithReplyTo, answers_first)
};
struct Follow {
  using Reply = actors::Stream<std::int64_t>;
  std::int64_t items = 0;
  TROUPE_MESSAGE(Follow, items)
};
struct ReadFeed {
  using Reply = std::string;
  std::int64_t items = 0;
  std::string from = "studio/1";
  TROUPE_MESSAGE(ReadFeed, items, from)
};
struct Render {
  static constexpr bool idempotent = true;
  std::int64_t ms = 0;
  TROUPE_MESSAGE(Render, ms)
};
struct Submit {
  std::int64_t ms = 0;
  TROUPE_MESSAGE(Submit, ms)
};

/// Has handlers that wait long. Counts those that end in `finished` of the diary "studio".
class Studio final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Poll, PollWithReplyTo, Follow, ReadFeed, Submit>;
  static constexpr bool reentrant = true;
  explicit Studio(Diaries* diaries) : diary_((*diaries)["studio"]) {}

  actors::Task<> on(Poll m) {
    co_await delay(m.ms * 1ms);
    ++diary_.finished;
  }
  actors::Task<> on(PollWithReplyTo m, actors::ReplyTo<void> reply) {
    if (m.answers_first) {
      reply.send({});
    }
    co_await delay(10s);
    ++diary_.finished;
  }
  actors::Task<> on(Follow m, actors::StreamWriter<std::int64_t> to) {
    for (std::int64_t i = 0; i < m.items; ++i) {
      co_await delay(100ms);
      (void)to.try_write(i);
    }
    to.finish();
  }
  actors::Task<std::string> on(ReadFeed m) {
    auto opening = find<actors::Protocol<Follow>>(m.from).ask(Follow{m.items});
    const auto opened = co_await std::move(opening);
    actors::StreamReader<std::int64_t> items{opened.value()};
    while (true) {
      const auto item = co_await items.next();
      if (!item.ok() || !item.value()) {
        co_return item.ok() ? "complete" : "broken";
      }
    }
  }
  void on(const Submit& m) { deliver(find<actors::Protocol<Render>>("gpu"), Render{m.ms}); }
  void on(const actors::Replied<Render>& /*unused*/) { ++diary_.finished; }
  void on(const actors::Undelivered& /*unused*/) {}

 private:
  Diary& diary_;
  TROUPE_STATE()
};

/// Its streams have 10 s in a drain.
class Report final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Follow>;
  static constexpr auto stream_drain_time = 10s;
  actors::Task<> on(Follow m, actors::StreamWriter<std::int64_t> to) {
    for (std::int64_t i = 0; i < m.items; ++i) {
      co_await delay(100ms);
      (void)to.try_write(i);
    }
    to.finish();
  }

 private:
  TROUPE_STATE()
};

class Renderer final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Render>;
  explicit Renderer(Diaries* diaries) : diary_((*diaries)["gpu"]) {}
  actors::Task<> on(Render m) {
    ++diary_.starts;
    co_await delay(m.ms * 1ms);
  }

 private:
  Diary& diary_;
};

/// Each host that a test starts has "studio/*". The node "special" alone has the pool "gpu", and
/// maybe "model" and "tuners".
class DrainingStudios : public Draining {
 protected:
  void SetUp() override {
    Draining::SetUp();
    world.prepare = [this, clerks = world.prepare](node::Node& node) {
      clerks(node);
      node.host<Studio>("studio/*", {}, &diaries);
      node.host<Report>("report/*");
      if (node.id().name == "special") {
        node.host<Renderer>("gpu", {.workers = 1}, &diaries);
        if (has_model) {
          node.host<Clerk>("model", {}, &diaries);
          node.host<Clerk>("tuners", {.workers = 1}, &diaries);
        }
      }
    };
  }
  template <class M>
  auto ask_studio(M message, base::Duration timeout) {
    auto asked = world.follow(world.node("guest").find<Studio>("studio/1").ask(message, timeout));
    world.run_for(500ms);
    return asked;
  }
  base::Duration time_to_drain(const std::string& node) {
    const base::TimePoint began = world.now();
    EXPECT_EQ(drain(node).lost, 0U);
    return world.now() - began;
  }
  /// Starts "special", and returns some clerks that run on it.
  std::vector<std::string> join_special() {
    join("a");
    join("special");
    std::vector<std::string> names;
    for (int i = 0; names.size() < 3; ++i) {
      if (const std::string name = "job/" + std::to_string(i); wake(name) == "special") {
        names.push_back(name);
      }
    }
    return names;
  }
  void expect_answers(const std::vector<std::string>& names) {
    for (const std::string& name : names) {
      EXPECT_TRUE(world.finish(at("guest", name).ask(Count{}, 1s)).ok()) << name;
    }
  }
  /// A job runs on "special", and more wait, while that node leaves.
  void leave_during_a_job(const std::function<void()>& meanwhile) {
    for (int i = 0; i < 20; ++i) {
      (void)ask_studio(Submit{i == 0 ? 25'000 : 1}, 5s);
    }
    node::control::DrainReply left;
    world.node("special").core().leave([&](const auto& reply) { left = reply; });
    world.leave("special");
    world.run_for(1s);
    meanwhile();
    EXPECT_EQ(diaries["studio"].finished, 0);
    ASSERT_TRUE(world.run_until([&] { return !world.is_running("special"); }, 30s));
    EXPECT_EQ(left.node, "special");
    EXPECT_EQ(left.lost, 0U);
    world.run_for(5s);
    EXPECT_GT(diaries["studio"].finished, 0);
    EXPECT_EQ(diaries["studio"].finished, diaries["gpu"].starts) << "no result is lost";
  }

  bool has_model = false;
};

TEST_F(DrainingStudios, WaitsForAnIdempotentCoroutineOnlyWhileItsAskerDoes) {
  for (const base::Duration timeout : {1s, 60s}) {
    join("a");
    const auto plain = ask_studio(Poll{}, timeout);
    const auto with_reply_to = ask_studio(PollWithReplyTo{}, timeout);
    EXPECT_EQ(time_to_drain("a") < 3s, timeout == 1s);
    EXPECT_EQ(diaries["studio"].finished, timeout == 1s ? 0 : 2);
  }
}

TEST_F(DrainingStudios, WaitsForWhatACoroutineDoesAfterItsAnswer) {
  join("a");
  const auto asked = ask_studio(PollWithReplyTo{.answers_first = true}, 1s);
  (void)time_to_drain("a");
  EXPECT_EQ(diaries["studio"].finished, 1);
}

TEST_F(DrainingStudios, LetsAShortStreamFinishAndEndsALongOne) {
  const auto reader = world.node("guest").system().spawn<Studio>({}, &diaries).value();
  for (const std::int64_t items : {20, 100'000}) {
    join("a");
    const auto read = world.follow(reader.ask(ReadFeed{items}, 60s));
    world.run_for(500ms);
    EXPECT_LT(time_to_drain("a"), 5s);
    ASSERT_TRUE(world.run_until([&] { return read->is_over(); }, 1s));
    EXPECT_EQ(read->result.value_or(actors::AskError{}).value(),
              items == 20 ? "complete" : "broken");
  }
}

TEST_F(DrainingStudios, GivesAStreamTheTimeOfItsClass) {
  const auto reader = world.node("guest").system().spawn<Studio>({}, &diaries).value();
  for (const std::int64_t items : {80, 100'000}) {
    join("a");
    const auto read = world.follow(reader.ask(ReadFeed{items, "report/1"}, 60s));
    world.run_for(500ms);
    EXPECT_LT(time_to_drain("a"), 12s);
    ASSERT_TRUE(world.run_until([&] { return read->is_over(); }, 1s));
    EXPECT_EQ(read->result.value_or(actors::AskError{}).value(),
              items == 80 ? "complete" : "broken");
  }
}

TEST_F(DrainingStudios, TheOnlyHostOfAPoolMovesItsOtherActorsWhileItFinishesAJob) {
  const std::vector<std::string> names = join_special();
  leave_during_a_job([&] {
    expect_answers(names);
    EXPECT_NE(holder(names[0]), "special");
  });
}

TEST_F(DrainingStudios, TheOnlyHostOfANameLetsItsOtherActorsWorkOnWhileItFinishesAJob) {
  has_model = true;
  const std::vector<std::string> names = join_special();
  leave_during_a_job([&] {
    expect_answers(names);
    EXPECT_EQ(diaries[names[0]].starts, 1);
  });
  expect_answers(names);
}

TEST_F(DrainingStudios, TheOnlyHostServesAnOpenHandlerAndHoldsUpNoOtherActor) {
  has_model = true;
  const std::vector<std::string> names = join_special();
  const auto open = begin(names[0], Await{6'000, {"model", "tuners"}});
  world.leave("special");
  world.run_for(1s);
  expect_answers({names[1], names[2]});
  EXPECT_TRUE(result(open).value_or(false));
  EXPECT_TRUE(world.run_until([&] { return !world.is_running("special"); }, 6s));
}

TEST_F(DrainingStudios, TheOnlyHostLosesOnlyTheJobThatItCutsOff) {
  has_model = true;
  const std::vector<std::string> names = join_special();
  (void)ask_studio(Submit{60'000}, 5s);
  node::control::DrainReply left;
  world.node("special").core().leave([&](const auto& reply) { left = reply; });
  world.run_for(17'500ms);
  const auto late = begin(names[0], Await{900});  // it would not end here in time
  ASSERT_TRUE(world.run_until([&] { return !left.node.empty(); }, 5s));
  EXPECT_EQ(left.names_left, std::vector<std::string>{"gpu (workers)"});
  EXPECT_TRUE(result(late).ok());
}

TEST_F(DrainingStudios, TheOnlyHostMovesManyActorsInTurnsAfterItsJob) {
  has_model = true;
  join("special");
  for (std::size_t i = 0; i < node::DrainPacer::at_once_max + 200; ++i) {
    (void)world.node("special").find<Studio>("studio", i).tell(Poll{0});
  }
  (void)ask_studio(Poll{0}, 5s);
  (void)ask_studio(Submit{3'000}, 5s);
  const auto awake = [this] { return world.node("special").system().actor_count(); };
  join("a");
  node::control::DrainReply left;
  world.node("special").core().leave([&](const auto& reply) { left = reply; });
  while (left.node.empty()) {
    const std::size_t before = awake();
    world.run_for(1ms);
    ASSERT_LT(before, awake() + 300);
  }
  EXPECT_EQ(left.lost, 0U);
  EXPECT_GT(left.moved, node::DrainPacer::at_once_max);
}

TEST_F(DrainingStudios, HandlersThatBeginLaterDoNotKeepTheOnlyHost) {
  join("special");
  std::vector polls{ask_studio(Poll{60'000}, 1s)};  // it keeps the studio from moving
  join("a");
  for (int i = 0; i < 16; ++i) {
    polls.push_back(ask_studio(Poll{2'000}, 60s));
    if (i == 1) {
      ASSERT_EQ(holder("studio/1"), "special");
      world.leave("special");
    }
  }
  EXPECT_EQ(holder("studio/1"), "a");
  world.run_for(3s);
  EXPECT_EQ(diaries["studio"].finished, 16);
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
  EXPECT_LT(last.core().hosting().list_actors({}).names.size(), 8U);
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
