// Batches and large messages, on three nodes.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::batches {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;
using ::testing::ContainsRegex;

struct Tile {
  using Reply = base::Bytes;
  static constexpr bool idempotent = true;
  int number = 0;
  base::Bytes pixels{};
  base::Duration time{};
  static constexpr auto key = &Tile::number;
  TROUPE_MESSAGE(Tile, number, pixels, time)
};
struct Charge {
  TROUPE_MESSAGE(Charge)
};
struct Send {
  std::string to;
  std::size_t bytes = 0;
  TROUPE_MESSAGE(Send, to, bytes)
};

struct Studio {
  std::map<int, int> runs;
  std::vector<std::size_t> notices;  ///< the sizes of their messages
  bool odd_tiles_fail = false;
};

class Painter : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Tile, Charge>;
  explicit Painter(Studio& studio) : studio_(studio) {}
  void on(const Charge& /*unused*/) { ADD_FAILURE() << "it is not idempotent"; }
  actors::Task<base::Bytes> on(Tile m) {
    ++studio_.runs[m.number];
    if (m.time > 0s) {
      co_await delay(m.time);
    }
    if (studio_.odd_tiles_fail && m.number % 2 != 0) {
      throw std::runtime_error{"a bug"};
    }
    co_return std::move(m.pixels);
  }

 private:
  Studio& studio_;
};

class Patron : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Send, Tile>;
  explicit Patron(Studio& studio) : studio_(studio) {}
  void on(const Send& m) {
    deliver(find<actors::Protocol<Tile>>(m.to), Tile{1, base::Bytes(m.bytes)}, {.attempts = 1});
  }
  base::Bytes on(const Tile& m) { return ++studio_.runs[m.number], base::Bytes{}; }
  void on(const actors::Replied<Tile>& r) { studio_.notices.push_back(r.message.pixels.size()); }
  void on(const actors::Undelivered& u) {
    studio_.notices.push_back(u.message<Tile>().value().pixels.size() + 1);
  }

 private:
  Studio& studio_;
  TROUPE_STATE()
};

class Batches : public WorldTest {
 protected:
  /// More than the outbox of a batch takes.
  static constexpr int many = node::BatchWindow::jobs_max + 300;

  Batches() : WorldTest({.demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Painter>("painters", {.workers = 8}, std::ref(studio_));
      node.host<Painter>("keyed", {.workers = 2, .routing = actors::Routing::by_key},
                         std::ref(studio_));
      node.host<Patron>("patron/*", {}, std::ref(studio_));
      if (node.id().name == "n4") {
        node.host<Painter>("late", {.workers = 8}, std::ref(studio_));
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  template <class M>
  auto ask(const M& message, const std::string& name = "system/batch/film") {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(name)};
    return world.finish(to.ask(message, 20s));
  }
  static control::SubmitBatch tiles(const std::string& to, int count, std::size_t bytes = 1,
                                    base::Duration time = {}) {
    control::SubmitBatch all{.to = to, .message = "Tile", .attempts = 3, .backoff = 10ms};
    for (int i = 0; i < count; ++i) {
      all.messages.push_back(
          base::to_wire_by_name(Tile{i, base::Bytes(bytes, static_cast<std::byte>(i)), time}));
    }
    return all;
  }
  /// How many results have each reason. Checks that each job has one, and that a reply is its own.
  std::map<std::string, int> follow(std::size_t bytes = 1) {
    std::map<std::string, int> reasons;
    std::set<std::uint64_t> seen;
    control::BatchResults page;
    for (const base::TimePoint end = world.now() + 2min; !page.is_over && world.now() < end;) {
      page = ask(control::ReadBatch{.from = page.next, .waits = true}).value();
      for (const control::BatchResult& result : page.results) {
        EXPECT_TRUE(seen.insert(result.index).second) << result.index;
        EXPECT_TRUE(!result.reason.empty() ||
                    base::from_wire<base::Bytes>(result.reply).value() ==
                        base::Bytes(bytes, static_cast<std::byte>(result.index)));
        ++reasons[result.reason];
      }
    }
    EXPECT_EQ(seen.size(), page.status.size);
    return reasons;
  }
  void restart_all() {
    for (const std::string& name : world.running()) {
      world.crash(name);
    }
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  std::string holder() {
    return ask(control::Describe{"system/batch/film"}, control::actor_name).value().where.node;
  }
  using Reasons = std::map<std::string, int>;

  Studio studio_;
};

TEST_F(Batches, WaitForTheirPoolAndEndAfterARestartWithNobodyAsking) {
  ASSERT_EQ(ask(tiles("late", many)).value().status.size, std::uint64_t{many});
  const auto load = ask(control::WorkLoad{.receiver = "late"}, control::actor_name).value();
  EXPECT_EQ(load.receivers.at(0).waiting, std::uint64_t{many});
  restart_all();
  world.start("n4");
  ASSERT_TRUE(world.run_until([this] { return studio_.runs.size() == many; }, 1min));
  EXPECT_EQ(follow(), (Reasons{{"", many}}));
}

TEST_F(Batches, AreSubmittedOnceHoweverOftenThatIsRepeated) {
  control::SubmitBatch half = tiles("painters", 3);
  half.is_last = false;
  ASSERT_TRUE(ask(half).ok());
  world.run_for(5s);
  EXPECT_FALSE(ask(control::ReadBatch{}).value().is_over);
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(ask(tiles("painters", 6)).ok());
  }
  EXPECT_EQ(ask(tiles("painters", 6, 2)).error().code, base::Errc::already_exists);
  EXPECT_EQ(ask(tiles("keyed", 6)).error().code, base::Errc::already_exists);
  EXPECT_EQ(ask(control::ReadBatch{"keyed", "Tile"}).error().code, base::Errc::already_exists);
  EXPECT_EQ(follow(), (Reasons{{"", 6}}));
  EXPECT_TRUE(std::ranges::all_of(studio_.runs, [](const auto& run) { return run.second == 1; }));
  const auto expires = ask(control::ShowBatch{}).value().expires;
  world.run_for(1s);
  EXPECT_EQ(ask(tiles("painters", 6)).value().status.expires, expires);
  control::SubmitBatch patient = tiles("painters", 6);
  patient.attempts = 5;
  EXPECT_THAT(ask(patient).error().reason, ContainsRegex("attempts 3, not 5"));
}

TEST_F(Batches, ACancelReachesTheJobsInTheStore) {
  ASSERT_TRUE(ask(tiles("painters", many, 1, 1h)).ok());
  world.run_for(1s);
  EXPECT_EQ(ask(control::ShowBatch{}).value().running, 24U);
  ASSERT_TRUE(ask(control::CancelBatch{}).ok());
  restart_all();
  EXPECT_EQ(follow(), (Reasons{{"cancelled", many}}));
  EXPECT_EQ(studio_.runs.size(), 24U);
}

class BatchesInACancel : public Batches {
 protected:
  /// The orders arrive together, so no cancelled job has ended between them.
  template <class... Orders>
  void submit_and_order(const Orders&... orders) {
    ASSERT_TRUE(ask(tiles("late", many)).ok());
    world.states().time_a_save = 50ms;
    const actors::ActorRef<node::BatchActor> batch{
        world.node(holder()).find_any("system/batch/film")};
    const std::vector asks{world.follow(batch.ask(orders, 20s))...};
    ASSERT_TRUE(world.run_until([&] { return asks.back()->is_over(); }, 20s));
    world.states().time_a_save = {};
  }
};

TEST_F(BatchesInACancel, ARetryCoversAllJobs) {
  submit_and_order(control::CancelBatch{}, control::RetryBatch{});
  world.start("n4");
  EXPECT_EQ(follow(), (Reasons{{"", many}}));
}

TEST_F(BatchesInACancel, ARetryCoversAllJobsAlsoIfTheirNodeIsKilled) {
  submit_and_order(control::CancelBatch{}, control::RetryBatch{});
  restart_all();
  world.start("n4");
  EXPECT_EQ(follow(), (Reasons{{"", many}}));
}

TEST_F(BatchesInACancel, ASecondCancelUndoesTheRetry) {
  submit_and_order(control::CancelBatch{}, control::RetryBatch{}, control::CancelBatch{});
  world.start("n4");
  EXPECT_EQ(follow(), (Reasons{{"cancelled", many}}));
}

TEST_F(Batches, ARetryRunsOnlyTheFailedJobsAndHidesTheirFailures) {
  constexpr std::size_t bytes = 100'000;
  studio_.odd_tiles_fail = true;
  ASSERT_TRUE(ask(tiles("keyed", 6, bytes)).ok());
  EXPECT_EQ(follow(bytes), (Reasons{{"", 3}, {"attempts_used", 3}}));
  EXPECT_NE(ask(control::ShowBatch{}).value().failure.find("a bug"), std::string::npos);
  studio_.odd_tiles_fail = false;
  ASSERT_TRUE(ask(control::RetryBatch{}).ok());
  EXPECT_EQ(follow(bytes), (Reasons{{"", 6}}));
  EXPECT_EQ(studio_.runs, (std::map<int, int>{{0, 1}, {1, 4}, {2, 1}, {3, 4}, {4, 1}, {5, 4}}));
}

TEST_F(Batches, GoOnWithJobsInTheStoreAfterTheDeathOfANodeWhoseCalendarWasAhead) {
  studio_.odd_tiles_fail = true;
  ASSERT_TRUE(ask(tiles("painters", 2)).ok());
  EXPECT_EQ(follow(), (Reasons{{"", 1}, {"attempts_used", 1}}));
  studio_.odd_tiles_fail = false;
  const std::string first = holder();
  world.set_calendar_error(first, 1h);
  world.states().time_a_save = 50ms;  // so that the job has not reached the outbox in the store
  ASSERT_TRUE(ask(control::RetryBatch{}).ok());
  world.states().is_away = true;
  world.crash(first);
  world.run_for(1s);
  world.states().is_away = false;
  EXPECT_TRUE(world.run_until([this] { return studio_.runs[1] == 4; }, 1min));
}

TEST_F(Batches, ExpireOnlyAfterTheirLastPart) {
  control::SubmitBatch part = tiles("painters", 1, 1, 30s);
  part.retention = 20s;
  part.is_last = false;
  part.after = ask(part).value().next;
  world.run_for(40s);
  ASSERT_TRUE(ask(part).ok());
  world.run_for(45s);
  EXPECT_EQ(ask(control::ShowBatch{}).value().replied, 2U);
  EXPECT_TRUE(
      world.run_until([this] { return !world.states().has_row("system/batch/film"); }, 1min));
}

TEST_F(Batches, MoveInADrainWhileAReaderWaits) {
  ASSERT_TRUE(ask(tiles("painters", 100, 1, 2s)).ok());
  const std::string first = holder();
  const actors::ActorRef<actors::Protocol<control::ReadBatch>> batch{
      world.node(first == "n1" ? "n2" : "n1").find_any("system/batch/film")};
  const auto reading = world.follow(batch.ask(control::ReadBatch{.waits = true}, 20s));
  world.run_for(100ms);
  world.leave(first);
  ASSERT_TRUE(world.run_until([&] { return !world.is_running(first); }, 10s));
  EXPECT_TRUE(reading->result.has_value() && reading->result->ok());
  EXPECT_EQ(follow(), (Reasons{{"", 100}}));
  EXPECT_TRUE(std::ranges::all_of(studio_.runs, [](const auto& run) { return run.second == 1; }));
}

TEST_F(Batches, LoseNoAttemptWhenAllNodesStopTogether) {
  control::SubmitBatch all = tiles("painters", 120, 1, 2s);
  all.attempts = 1;
  ASSERT_TRUE(ask(all).ok());
  for (const base::Duration gap : {0ms, 100ms, 400ms}) {
    world.run_for(500ms);
    ASSERT_GT(ask(control::ShowBatch{}).value().running, 0U);
    std::vector<std::string> names = world.running();
    std::iter_swap(names.begin(), std::ranges::find(names, holder()));
    for (const std::string& name : names) {
      world.leave(name);
      world.run_for(gap);
    }
    ASSERT_TRUE(world.run_until([this] { return world.running().empty(); }, 4s));
    ASSERT_TRUE(world.start_all()) << world.differences();
  }
  EXPECT_EQ(follow(), (Reasons{{"", 120}}));
}

TEST_F(Batches, SayWhatHoldsUpTheirJobs) {
  studio_.odd_tiles_fail = true;
  const auto failure_of = [this](const std::string& to, const std::string& message) {
    control::SubmitBatch all = tiles(to, 2);
    all.message = message;
    all.attempts = 0;
    all.is_typed = true;
    const std::string name = control::batch_prefix + to + message;
    EXPECT_TRUE(ask(all, name).ok());
    world.run_for(1s);
    return ask(control::ShowBatch{}, name).value().failure;
  };
  EXPECT_THAT(failure_of("painters", "Tile"), ContainsRegex("job 1 is repeated after .*a bug"));
  EXPECT_THAT(failure_of("panters", "Tile"), ContainsRegex("'panters': no node hosts this name"));
  EXPECT_THAT(failure_of("painters", "Fresco"), ContainsRegex("has no message 'Fresco'"));
  studio_.odd_tiles_fail = false;
  world.run_for(1s);
  EXPECT_EQ(ask(control::ShowBatch{}, "system/batch/paintersTile").value().failure, "");
}

TEST_F(Batches, ALargeMessageIsReadOnlyForAFreeWorker) {
  constexpr std::size_t bytes = 70'000;
  ASSERT_TRUE(ask(tiles("painters", 150, bytes, 40ms)).ok());
  std::uint64_t running_max = 0;
  for (control::BatchStatus status; !status.is_over(); world.run_for(10ms)) {
    status = ask(control::ShowBatch{}).value();
    running_max = std::max(running_max, status.running);
  }
  EXPECT_EQ(running_max, 24U) << "the workers";
}

TEST_F(Batches, TheOffersOfCancelledJobsDoNotPassForShortJobs) {
  ASSERT_TRUE(ask(tiles("painters", 300, 1, 1h), "system/batch/cancelled").ok());
  world.run_for(1s);
  ASSERT_TRUE(ask(control::CancelBatch{}, "system/batch/cancelled").ok());
  world.run_for(2s);
  ASSERT_TRUE(ask(tiles("painters", 300, 1, 1h), "system/batch/long").ok());
  world.run_for(100ms);
  EXPECT_EQ(ask(control::ShowBatch{}, "system/batch/long").value().running, 24U) << "the workers";
}

TEST_F(Batches, LeaveNothingAfterTheirRetention) {
  control::SubmitBatch all = tiles("painters", 2, 100'000);
  all.retention = 20s;
  ASSERT_TRUE(ask(all).ok());
  world.run_for(15s);
  EXPECT_EQ(follow(100'000), (Reasons{{"", 2}}));
  restart_all();
  EXPECT_TRUE(
      world.run_until([this] { return !world.states().has_row("system/batch/film"); }, 1min));
  EXPECT_EQ(ask(control::ShowBatch{}).error().code, base::Errc::not_found);
}

TEST_F(Batches, FailTheDoubtfulJobOfAScriptAndKeepThatOfAStruct) {
  control::SubmitBatch rows = tiles("painters", 1);
  rows.messages[0] = base::to_wire(std::map<std::string, int>{{"row_id", 5}});
  ASSERT_TRUE(ask(rows).ok());
  EXPECT_EQ(follow(0), (Reasons{{"refused", 1}}));
  rows.is_typed = true;
  ASSERT_TRUE(ask(rows, "system/batch/typed").ok());
  world.run_for(2s);
  EXPECT_THAT(ask(control::ShowBatch{}, "system/batch/typed").value().failure,
              ContainsRegex("row_id.*former_fields"));
  EXPECT_TRUE(studio_.runs.empty());
}

TEST_F(Batches, EndTheJobsThatNoWorkerCouldEverRun) {
  control::SubmitBatch wrong = tiles("painters", 1);
  wrong.messages[0] = base::to_wire(std::map<std::string, std::string>{{"number", "one"}});
  for (const char* message : {"Tile", "Charge", "Unknown"}) {
    wrong.message = message;
    const std::string name = control::batch_prefix + wrong.message;
    ASSERT_TRUE(ask(wrong, name).ok());
    world.run_for(2s);
    EXPECT_EQ(ask(control::ReadBatch{}, name).value().results.at(0).reason, "refused") << message;
  }
}

TEST_F(Batches, TakeAMessageAndAReplyOfTheLargestSize) {
  constexpr std::size_t bytes = control::batch_value_bytes_max - 64;
  ASSERT_TRUE(ask(tiles("painters", 1, bytes)).ok());
  EXPECT_EQ(follow(bytes), (Reasons{{"", 1}}));
}

TEST_F(Batches, ALargeMessageOfDeliverComesBackWholeInItsNotice) {
  constexpr std::size_t bytes = 600'000;
  for (const char* to : {"patron/2", "painters", "nobody"}) {
    ASSERT_TRUE(ask(Send{to, bytes}, "patron/1").ok());
    world.run_for(2s);
  }
  EXPECT_EQ(studio_.notices, (std::vector{bytes, bytes, bytes + 1}));
  EXPECT_EQ(studio_.runs[1], 2);
}

}  // namespace
}  // namespace troupe::harness::batches
