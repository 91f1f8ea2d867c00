#include "actors/jobs/dispatcher.hpp"

#include <gtest/gtest.h>

#include "actors/jobs/testing/run_test.hpp"
#include "actors/state/large_body.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class DispatcherTest : public testing::RunTest {
 protected:
  using Room = Dispatcher::Room;

  /// The first letter of the key is the type.
  JobOffer job(const std::string& key, int priority = 0) {
    JobOffer made = offer;
    made.job.key.number = ++last_number;
    made.job.type_id = static_cast<unsigned char>(key.at(0));
    made.terms = {.priority = priority, .key = key};
    return made;
  }
  void push(Dispatcher& to, JobOffer content) {
    Envelope message = request_of(std::move(content));
    message->deadline = clock.now() + 1h;
    to.push(std::move(message), clock.now());
  }
  void push(const std::string& key, int priority = 0) { push(dispatcher, job(key, priority)); }
  /// As a crew does. The run has the job's number.
  void push_early(const std::string& key) {
    JobOffer early = job(key);
    early.early_run = EarlyRun::ask(runner, early, last_number);
    push(dispatcher, std::move(early));
  }
  std::string take_all(const Room& room = {}) {
    std::string keys;
    while (const Envelope next = dispatcher.next(room, clock.now())) {
      keys += next->as<JobOffer>().terms.key + " ";
    }
    return keys;
  }
  /// Lets the time pass until the alarm that the dispatcher asks for.
  Dispatcher::Alarm ring() {
    advance(dispatcher.take_alarm().value_or(clock.now()) - clock.now());
    return dispatcher.on_alarm(clock.now());
  }
  static Room only(char type) {
    return {.takes = [type](std::uint32_t other) { return static_cast<char>(other) == type; }};
  }

  Dispatcher dispatcher;
  std::uint64_t last_number = 0;
};

TEST_F(DispatcherTest, AppliesEachRuleToTheFirstJob) {
  const Room early{.is_early = true};
  const base::Bytes large = LargeBody{.bytes = 1 << 20}.wrapped();
  struct Row {
    const char* rule;
    bool begins;
    Room room{};
    JobLimits::Values limits{};
    std::uint32_t attempts = 0;  ///< the offer is of the second
    base::Bytes body{};
  };
  const std::vector<Row> table{
      {"a free worker", true},
      {"below the limit", true, {.running = 1}, {2}},
      {"at the limit", false, {.running = 2}, {2}},
      {"the last attempt", true, {}, {}, 2},
      {"a worker without the handler", false, only('b')},
      {"early", true, early, {}, 3},
      {"early, the last attempt", false, early, {}, 2},
      {"early, with a limit", false, early, {2}},
      {"early, with a rate", false, early, {0, 10}},
      {"early, before a message", false, {.is_early = true, .has_messages = true}},
      {"early, without the handler", false, {.is_early = true, .takes = only('b').takes}},
      {"early, with a large body", false, early, {}, 0, large},
  };
  for (const Row& row : table) {
    Dispatcher one;
    one.set_limits(row.limits);
    JobOffer content = job("a");
    content.job.attempts = row.attempts;
    content.job.body = row.body;
    push(one, std::move(content));
    const Envelope next = one.next(row.room, clock.now());
    EXPECT_EQ(static_cast<bool>(next), row.begins) << row.rule;
    EXPECT_EQ(one.is_empty(), row.begins) << row.rule;
    EXPECT_TRUE(!next || next->as<JobOffer>().is_early == row.room.is_early) << row.rule;
  }
}

TEST_F(DispatcherTest, LetsAnUrgentJobPassThoseThatArePermittedEarly) {
  push_early("a-early");
  push("a-plain");
  push("a-urgent", 1);
  EXPECT_EQ(take_all(), "a-urgent a-early a-plain ");
}

TEST_F(DispatcherTest, KeepsJobsForTheWorkerThatHasTheirHandler) {
  for (const char* key : {"b1", "a1", "b2", "a2"}) {
    push(key);
  }
  EXPECT_EQ(take_all(only('a')), "a1 a2 ");
  EXPECT_FALSE(dispatcher.may_have_next(only('a'), clock.now()));
  EXPECT_TRUE(dispatcher.obstacle(only('a'), clock.now()).starts_with("no connected worker has"));
  push("a3");
  push("a4");
  EXPECT_EQ(take_all({.is_early = true}), "");
  EXPECT_EQ(take_all(), "b1 a3 b2 a4 ");
}

TEST_F(DispatcherTest, LetsJobsAndMessagesTakeTurnsUnlessTheirPrioritiesDiffer) {
  EXPECT_FALSE(dispatcher.is_turn_of_jobs());
  push("a1", 1);
  push("a2", 1);
  EXPECT_TRUE(dispatcher.is_turn_of_jobs());
  EXPECT_FALSE(dispatcher.is_turn_of_jobs(2));
  (void)dispatcher.next({}, clock.now());
  EXPECT_FALSE(dispatcher.is_turn_of_jobs(1));
  EXPECT_TRUE(dispatcher.is_turn_of_jobs(0));
  dispatcher.note_message();
  EXPECT_TRUE(dispatcher.is_turn_of_jobs());
}

TEST_F(DispatcherTest, AsksForOneAlarmAtEachStartOfItsRate) {
  dispatcher.set_limits({.per_second = 2});
  for (const char* key : {"a1", "a2", "a3"}) {
    push(key);
  }
  EXPECT_EQ(take_all(), "a1 ");
  EXPECT_EQ(dispatcher.obstacle({}, clock.now()), "jobs_per_second is 2");
  EXPECT_EQ(dispatcher.take_alarm(), clock.now() + 500ms);
  EXPECT_EQ(dispatcher.take_alarm(), std::nullopt);
  advance(500ms);
  (void)dispatcher.on_alarm(clock.now());
  EXPECT_EQ(take_all(), "a2 ");
  dispatcher.take_start_back();
  EXPECT_EQ(take_all(), "a3 ");
}

TEST_F(DispatcherTest, ReturnsEarlyJobsThatNoWorkerTakes) {
  const base::TimePoint start = clock.now();
  push_early("a1");
  advance(100ms);
  push_early("a2");
  EXPECT_EQ(take_all({.running = 0, .is_early = true}), "");
  EXPECT_EQ(ring().returned.size(), 2U);
  EXPECT_EQ(clock.now() - start, Dispatcher::early_time);
  EXPECT_EQ(state_of(2), State::not_begun);
  EXPECT_TRUE(dispatcher.is_empty());
}

TEST_F(DispatcherTest, SaysEachMinuteThatNoJobHasBegun) {
  const base::TimePoint start = clock.now();
  push("a1");
  push("a2");
  advance(30s);
  (void)dispatcher.next({}, clock.now());
  EXPECT_TRUE(ring().is_overdue);
  EXPECT_TRUE(ring().is_overdue);
  EXPECT_EQ(clock.now() - start, 150s);
  dispatcher.set_limits({.per_second = 0.001});
  EXPECT_FALSE(ring().is_overdue) << "it waits for the rate";
}

TEST_F(DispatcherTest, GivesNoJobWhoseSenderHasStoppedWaiting) {
  push("a1");
  advance(59min);
  push("a2");
  advance(2min);
  EXPECT_EQ(take_all(), "a2 ");
}

}  // namespace
}  // namespace troupe::actors
