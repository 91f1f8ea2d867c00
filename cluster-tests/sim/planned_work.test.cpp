// Work that begins later, after other work, or on a schedule. Results in order, and checkpoints.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/state/failure_note.hpp"
#include "base/log.hpp"
#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "jobs/batch/batch_window.hpp"
#include "jobs/schedule/schedule_actor.hpp"
#include "node/node_core.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::planned {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
namespace control = node::control;

struct Sew {
  using Reply = std::string;
  static constexpr bool idempotent = true;
  int seam = 0;
  base::Duration time{};
  bool tears = false;  ///< until the workshop is mended
  int stitches = 0;    ///< one a second, each with a checkpoint
  std::size_t reply_bytes = 0;
  std::string awaits{};  ///< the id of a batch
  TROUPE_MESSAGE(Sew, seam, time, tears, stitches, reply_bytes, awaits)
};
struct Commission {
  std::string pool;
  base::Duration delay{};
  base::Duration start_within{};
  TROUPE_MESSAGE(Commission, pool, delay, start_within)
};

struct Workshop {
  struct Start {
    std::string job;
    base::WallTime time;
    std::string node;
    int checkpoint = 0;
  };
  std::vector<Start> starts;
  std::vector<std::string> notices;
  int running = 0;
  int most_running = 0;
  int stitches = 0;
  bool is_mended = false;

  [[nodiscard]] std::vector<std::string> jobs() const {
    std::vector<std::string> ids;
    ids.reserve(starts.size());
    for (const Start& start : starts) {
      ids.push_back(start.job);
    }
    return ids;
  }
};

class Tailor : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Sew>;
  explicit Tailor(Workshop& shop) : shop_(shop) {}
  actors::Task<std::string> on(Sew m, actors::JobContext job) {
    const int done = job.last_checkpoint<int>().value_or(0);
    shop_.starts.push_back({job.id(), wall_now(), system().node().name, done});
    shop_.most_running = std::max(shop_.most_running, ++shop_.running);
    co_await delay(m.time);
    --shop_.running;
    for (int stitch = done + 1; stitch <= m.stitches && !job.stop_requested(); ++stitch) {
      co_await delay(1s);
      ++shop_.stitches;
      job.checkpoint(stitch);
    }
    for (bool waits = !m.awaits.empty(); waits;) {
      const control::ReadBatchInOrder request{.waits = true, .job = job.id()};
      auto reading = find<actors::Protocol<control::ReadBatchInOrder>>("system/batch", m.awaits)
                         .ask(request, 5s);
      const auto read = co_await std::move(reading);
      waits = !read.ok() || !read->is_over;
      co_await delay(10ms);
    }
    if (m.tears && !shop_.is_mended) {
      throw std::runtime_error{"the cloth tears"};
    }
    co_return std::to_string(m.seam) + std::string(m.reply_bytes, ' ');
  }

 private:
  Workshop& shop_;
};

class Customer : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Commission>;
  explicit Customer(Workshop& shop) : shop_(shop) {}
  void on(const Commission& m) {
    ++commissions_;
    deliver(find<Tailor>(m.pool), Sew{}, {.delay = m.delay, .start_within = m.start_within});
  }
  void on(const actors::Replied<Sew>& /*unused*/) { shop_.notices.emplace_back("replied"); }
  void on(const actors::Undelivered& u) { shop_.notices.emplace_back(to_string(u.reason)); }

 private:
  Workshop& shop_;
  int commissions_ = 0;
  TROUPE_STATE(commissions_)
};

std::vector<Sew> seams(int count, const Sew& like = {}) {
  std::vector<Sew> all(count, like);
  for (int i = 0; i < count; ++i) {
    all[i].seam = i;
  }
  return all;
}

class Planned : public WorldTest {
 protected:
  explicit Planned(std::vector<std::string> nodes = {"n1", "n2", "n3"})
      : WorldTest({.seeds = std::move(nodes),
                   .demo = false,
                   .shares_store = true,
                   .calendar = base::WallTime{} + 500'000h}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Tailor>("tailors", {.workers = 2}, std::ref(shop));
      node.host<Customer>("customer/*", {}, std::ref(shop));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
  }

  void restart_all(base::Duration outage = {}) {
    for (const std::string& name : world.running()) {
      world.crash(name);
    }
    world.run_for(outage);
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.run_for(5s);
  }
  /// Cheaper than living through that time.
  void set_calendars(base::Duration ahead) {
    for (const std::string& name : world.running()) {
      world.set_calendar_error(name, ahead);
    }
  }
  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(name)};
    return world.finish(to.ask(message, 30s));
  }
  template <class M>
  auto ask_control(const M& message) {
    return ask(control::actor_name, message);
  }
  template <class M>
  auto ask_batch(const std::string& id, const M& message) {
    return ask(control::batch_prefix + id, message);
  }
  template <class M>
  auto ask_schedule(const M& message) {
    return ask(std::string{control::schedule_prefix} + "night", message);
  }
  static control::PlanBatch planned(const std::vector<Sew>& jobs, control::BatchPlan plan) {
    control::PlanBatch batch{"tailors", "Sew", std::move(plan), {.attempts = 1}};
    for (const Sew& job : jobs) {
      batch.part.messages.push_back(base::to_wire_by_name(job));
    }
    return batch;
  }
  void submit(const std::string& id, const std::vector<Sew>& jobs, control::BatchPlan plan = {},
              base::Duration retention = 24h) {
    control::PlanBatch batch = planned(jobs, std::move(plan));
    batch.part.retention = retention;
    const auto submitted = ask_batch(id, batch);
    ASSERT_TRUE(submitted.ok()) << submitted.error().text();
  }
  control::BatchStatus status(const std::string& id) {
    return ask_batch(id, control::ShowBatch{}).value();
  }
  control::BatchStart start_of(const std::string& id) {
    return status(id).start.value_or(control::BatchStart{});
  }
  control::JobStatus job(const std::string& id, std::uint64_t index = 0) {
    return ask_batch(id, control::ShowJob{.index = index}).value();
  }
  bool exists(const std::string& id) {
    return !ask_control(control::ListBatches{.prefix = id}).value().batches.empty();
  }
  control::WorkTotal total() {
    const auto page = ask_control(control::ListWork{.with_totals = true}).value();
    return page.receivers.empty() ? control::WorkTotal{} : page.receivers.front();
  }
  /// The replies without their padding, or else the reasons.
  std::vector<std::string> in_order(const std::string& id, std::uint32_t limit = 0) {
    std::vector<std::string> all;
    for (control::ReadBatchInOrder request{.limit = limit};;) {
      const control::BatchResults page = ask_batch(id, request).value();
      std::size_t bytes = 0;
      for (const control::BatchResult& result : page.results) {
        EXPECT_EQ(result.index, all.size());
        const std::string reply =
            base::from_wire<std::string>(result.reply).value_or(result.reason);
        all.push_back(reply.substr(0, reply.find(' ')));
        bytes += result.reply.size();
      }
      EXPECT_TRUE(bytes <= (std::size_t{2} << 20U) || page.results.size() == 1);
      if (page.is_over || page.results.empty()) {
        return all;
      }
      request.from = page.next;
    }
  }
  static control::SetSchedule schedule(const std::string& cron, const Sew& job = {}) {
    return {.to = "tailors",
            .message = "Sew",
            .cron = cron,
            .messages = {base::to_wire_by_name(job)},
            .options = {.attempts = 1}};
  }
  /// As a client of this release does.
  void submit_with(const std::string& id, const std::vector<Sew>& jobs,
                   const control::JobOptions& options) {
    control::PlanBatch batch = planned(jobs, {});
    control::set_job_options(batch.part, batch.plan, options);
    const auto submitted = ask_batch(id, batch);
    ASSERT_TRUE(submitted.ok()) << submitted.error().text();
  }
  void set_schedule_with(const std::string& cron, const std::vector<Sew>& jobs,
                         const control::JobOptions& options) {
    control::SetSchedule order = schedule(cron);
    order.messages = planned(jobs, {}).part.messages;
    control::set_job_options(order.options, options);
    ASSERT_TRUE(ask_schedule(order).ok());
  }
  /// Whether the batch is still there so long after the test's start.
  bool lasts(const std::string& id, base::Duration time) {
    set_calendars(time);
    restart_all();
    world.run_for(10s);
    return exists(id);
  }
  std::vector<std::string> outcomes() {
    std::vector<std::string> all;
    const control::ScheduleStatus shown = ask_schedule(control::ShowSchedule{}).value();
    all.reserve(shown.runs.size());
    for (const control::ScheduleRun& run : shown.runs) {
      all.push_back(run.outcome);
    }
    return all;
  }

  Workshop shop;
};

// Later.

TEST_F(Planned, ADelayedBatchSleepsAndBeginsAtItsTimeAfterAllNodesHaveRestarted) {
  submit("cart", seams(1), {.delay = 40s});
  submit("many", seams(300), {.delay = 40s});
  const base::WallTime time = status("cart").created + 40s;
  EXPECT_EQ(std::tuple(start_of("cart").state, start_of("cart").time, status("cart").failure),
            std::tuple("scheduled", time, ""));
  EXPECT_EQ(std::tuple(job("cart").state, job("cart").next_time), std::tuple("scheduled", time));
  EXPECT_EQ(base::from_wire<Sew>(job("many", 299).input).value().seam, 299);
  world.run_for(5s);
  EXPECT_TRUE(ask_control(control::List{.prefix = control::batch_prefix, .limit = 9})
                  .value()
                  .names.empty());
  EXPECT_EQ(std::tuple(total().scheduled, total().waiting, total().oldest_ms),
            std::tuple(301U, 0U, 0));
  EXPECT_EQ(ask_control(control::RetryWork{.all = true}).value().changed, 0U);
  EXPECT_FALSE(ask_batch("cart", control::SteerJob{}).value().is_changed);

  restart_all();
  submit("cart", seams(1), {.delay = 40s});
  ASSERT_TRUE(world.run_until([&] { return shop.starts.size() >= 301; }, 60s));
  EXPECT_GE(shop.starts.front().time, time);
  EXPECT_LT(shop.starts.front().time, time + 1500ms);
  world.run_for(2s);
  EXPECT_EQ(shop.starts.size(), 301U);
  EXPECT_TRUE(ask_batch("cart", planned(seams(1), {.delay = 40s})).value().was_over);
}

TEST_F(Planned, ABadPlanOrAnotherOneIsRefused) {
  submit("cart", seams(1), {.delay = 1h});
  const auto refusal = [&](const std::string& id, const control::BatchPlan& plan) {
    const auto answer = ask_batch(id, planned(seams(1), plan));
    return answer.ok() ? std::pair{base::Errc::refused, std::string{}}
                       : std::pair{answer.error().code, answer.error().reason};
  };
  using base::Errc;
  using ::testing::Pair;
  EXPECT_THAT(refusal("cart", {.delay = 2h}), Pair(Errc::already_exists, HasSubstr("delay 3600s")));
  EXPECT_THAT(refusal("cart", {}), Pair(Errc::already_exists, HasSubstr("delay 3600s")));
  EXPECT_THAT(refusal("b", {.delay = -1s}), Pair(Errc::invalid_argument, HasSubstr("10 years")));
  EXPECT_THAT(refusal("b", {.start_at = base::WallTime::max()}),
              Pair(Errc::invalid_argument, HasSubstr("10 years")));
  EXPECT_THAT(refusal("b", {.delay = 1s, .start_at = base::WallTime{}}),
              Pair(Errc::invalid_argument, HasSubstr("not both")));
  EXPECT_THAT(refusal("b", {.after = {"b"}}), Pair(Errc::invalid_argument, HasSubstr("itself")));
  EXPECT_THAT(refusal("b", {.after = {"cart", "typo"}}),
              Pair(Errc::not_found, HasSubstr("'typo'")));
  EXPECT_FALSE(exists("b"));
}

TEST_F(Planned, ACancelEndsAScheduledJobAtOnce) {
  submit("whole", seams(300), {.delay = 1h});
  submit("one", seams(1), {.delay = 1h});
  ASSERT_TRUE(ask_batch("whole", control::CancelBatch{}).ok());
  EXPECT_TRUE(ask_batch("one", control::SteerJob{.cancels = true}).value().is_changed);
  world.run_for(1s);
  EXPECT_EQ(std::tuple(status("whole").failed, job("one").state), std::tuple(300U, "cancelled"));
  // Neither kind of retry lets it begin early.
  ASSERT_TRUE(ask_batch("whole", control::RetryBatch{}).ok());
  EXPECT_TRUE(ask_batch("one", control::SteerJob{}).value().is_changed);
  world.run_for(5s);
  EXPECT_EQ(std::tuple(job("whole", 7).state, job("one").state),
            std::tuple("scheduled", "scheduled"));
  EXPECT_TRUE(shop.starts.empty());
  set_calendars(1h);
  EXPECT_TRUE(world.run_until([&] { return shop.starts.size() == 301; }, 70s));
}

TEST_F(Planned, StartWithinEndsOnlyTheJobsThatHaveNotBegun) {
  const int count = static_cast<int>(node::BatchWindow::jobs_max) + 500;
  control::PlanBatch batch =
      planned(seams(count, {.time = 8s, .tears = true}), {.start_within = 3s});
  batch.part.attempts = 2;
  ASSERT_TRUE(ask_batch("late", batch).ok());
  world.run_for(5s);
  EXPECT_EQ(status("late").failed, count - 6U);
  EXPECT_EQ(std::tuple(job("late", count - 1).state, job("late", count - 1).reason),
            std::tuple("failed", "not_started"));
  shop.is_mended = true;
  world.run_for(5s);
  EXPECT_EQ(std::tuple(status("late").replied, shop.starts.size()), std::tuple(6U, 6U));
  submit("missed", seams(1), {.start_at = world.wall_now() - 2h, .start_within = 1h});
  EXPECT_THAT(job("missed").why, HasSubstr("before it was submitted"));
  // A retry has no deadline.
  EXPECT_TRUE(ask_batch("late", control::SteerJob{.index = 100}).value().is_changed);
  world.run_for(10s);
  EXPECT_EQ(job("late", 100).state, "succeeded");
}

TEST_F(Planned, AJobThatHasBegunInTimeKeepsItsFurtherAttempts) {
  control::PlanBatch batch = planned({{.tears = true}}, {.start_within = 1s});
  batch.part.attempts = 3;
  batch.part.backoff = 2s;
  ASSERT_TRUE(ask_batch("b", batch).ok());
  world.run_for(15s);
  EXPECT_EQ(std::tuple(job("b").reason, shop.starts.size()), std::tuple("attempts_used", 3U));
}

TEST_F(Planned, AJobOfDeliverIsScheduledAndMayMissItsStart) {
  ASSERT_TRUE(ask("customer/1", Commission{"tailors", 30s}).ok());
  ASSERT_TRUE(ask("customer/2", Commission{"nobody", 20s, 20s}).ok());
  const control::WorkPage page = ask_control(control::ListWork{}).value();
  ASSERT_EQ(page.rows.size(), 2U);
  EXPECT_EQ(std::tuple(page.rows[0].state, page.rows[0].failures, page.rows[0].age_ms),
            std::tuple("scheduled", 0U, 0));
  EXPECT_EQ(ask_control(control::RetryWork{.all = true}).value().changed, 0U);
  const base::WallTime time = world.wall_now() + 29s;
  restart_all();
  ASSERT_TRUE(world.run_until([&] { return !shop.notices.empty(); }, 40s));
  EXPECT_GE(shop.starts.at(0).time, time);
  world.run_for(8s);
  EXPECT_THAT(shop.notices, ElementsAre("replied"));
  world.run_for(4s);
  EXPECT_THAT(shop.notices, ElementsAre("replied", "not_started"));
}

TEST_F(Planned, RunningMaxLimitsOneBatchAndNoOther) {
  submit("slow", seams(12, {.time = 1s}), {.running_max = 2});
  world.run_for(8s);
  EXPECT_EQ(std::tuple(status("slow").replied, shop.most_running), std::tuple(12U, 2));
  submit("slow too", seams(12, {.time = 1s}), {.running_max = 2});
  submit("free", seams(12, {.time = 1s}));
  world.run_for(2s);
  EXPECT_EQ(shop.most_running, 6);
}

// After.

TEST_F(Planned, AFailureHoldsADiamondAndARetryLetsItGo) {
  submit("a", {{.time = 1s}, {.tears = true}});
  submit("b", seams(1, {.time = 2s}), {.after = {"a"}});
  submit("empty", {}, {.after = {"a"}});
  submit("d", seams(1), {.after = {"empty", "b", "b"}});
  world.run_for(5s);
  const control::BatchStart start = start_of("b");
  ASSERT_EQ(std::tuple(start.state, start.awaited.size()), std::tuple("blocked", 1U));
  EXPECT_EQ(std::tuple(start.awaited[0].id, start.awaited[0].state), std::tuple("a", "failed"));
  EXPECT_THAT(status("b").failure, HasSubstr("'a', in which jobs have failed"));
  EXPECT_EQ(std::tuple(job("d").state, start_of("d").awaited_count, status("d").failure),
            std::tuple("blocked", 2U, ""));
  EXPECT_EQ(total().blocked, 2U);

  restart_all();
  shop.is_mended = true;
  shop.starts.clear();
  ASSERT_TRUE(ask_batch("a", control::RetryBatch{}).ok());
  world.run_for(4s);
  ASSERT_THAT(shop.jobs(), ElementsAre("a/1", "b/0", "d/0"));
  EXPECT_GE(shop.starts[2].time, shop.starts[1].time + 2s);
  submit("e", seams(1), {.after = {"d"}});
  world.run_for(1s);
  EXPECT_EQ(status("e").replied, 1U);
}

TEST_F(Planned, TheNextStageStartsIfANodeWhoseCalendarIsAheadDiesBeforeItHasToldIt) {
  for (int step = 0; step < 4; ++step) {
    const std::string first = "first" + std::to_string(step);
    shop.starts.clear();
    shop.running = 0;
    set_calendars(72h);
    control::PlanBatch earlier = planned(seams(1, {.time = 1s}), {});
    control::PlanBatch later = planned(seams(1), {.after = {first}});
    earlier.part.attempts = later.part.attempts = 2;  // the kill may take one
    ASSERT_TRUE(ask_batch(first, earlier).ok());
    ASSERT_TRUE(ask_batch("next" + std::to_string(step), later).ok());
    ASSERT_TRUE(world.run_until([&] { return !shop.starts.empty() && shop.running == 0; }, 5s));
    for (int save = 0; save < step; ++save) {
      const auto bytes = world.states().saved_bytes;
      ASSERT_TRUE(world.run_until([&] { return world.states().saved_bytes != bytes; }, 5s));
    }
    set_calendars({});
    restart_all();
    EXPECT_TRUE(world.run_until([&] { return shop.starts.back().job.starts_with("next"); }, 30s))
        << step;
  }
}

TEST_F(Planned, ACancelReachesTheBatchesBehindAndEachMayBeRetriedFirst) {
  submit("a", seams(1, {.time = 5s}));
  submit("b", seams(1), {.after = {"a"}});
  submit("c", seams(1), {.after = {"b"}});
  ASSERT_TRUE(ask_batch("a", control::CancelBatch{}).ok());
  world.run_for(3s);
  EXPECT_EQ(std::tuple(job("b").state, job("c").state), std::tuple("cancelled", "cancelled"));
  EXPECT_EQ(status("c").failure, "the batch 'b' before it was cancelled");
  submit("late", seams(1), {.after = {"a"}});
  EXPECT_TRUE(status("late").is_cancelled);
  shop.starts.clear();
  for (const char* id : {"c", "b", "a"}) {
    ASSERT_TRUE(ask_batch(id, control::RetryBatch{}).ok());
    world.run_for(2s);
  }
  world.run_for(6s);
  EXPECT_THAT(shop.jobs(), ElementsAre("a/0", "b/0", "c/0"));
}

TEST_F(Planned, ABatchStaysWhileOneBehindItCanRunOrBeRetried) {
  submit("parts", seams(1, {.time = 1s}), {}, 1s);
  submit("join", seams(1), {.delay = 30s, .after = {"parts"}});
  submit("torn", {{.time = 1s, .tears = true}}, {}, 1s);
  submit("stuck", seams(1), {.after = {"torn"}}, 30s);
  world.run_for(10s);
  restart_all();
  EXPECT_TRUE(exists("parts") && exists("torn"));
  ASSERT_TRUE(ask_batch("stuck", control::CancelBatch{}).ok());
  world.run_for(25s);
  EXPECT_EQ(status("join").replied, 1U);
  EXPECT_EQ(std::tuple(exists("parts"), exists("torn")), std::tuple(false, true));
  world.run_for(12s);
  EXPECT_FALSE(exists("stuck") || exists("torn"));
}

TEST_F(Planned, TheRoundsOfAnEndlessLoopExpire) {
  submit("round/0.", seams(1), {.delay = 5s}, 1s);
  for (int i = 1; i <= 105; ++i) {
    submit(fmt::format("round/{}.", i), {{.tears = i == 105}},
           {.after = {fmt::format("round/{}.", i - 1)}}, i == 105 ? 1h : 1s);
  }
  world.run_for(30s);
  EXPECT_EQ(ask_control(control::ListBatches{}).value().batches.size(), 2U);
  EXPECT_TRUE(exists("round/104."));
}

TEST_F(Planned, HundredsOfBatchesWaitForOneAndOneForHundreds) {
  submit("first", {{.tears = true}});
  control::BatchPlan all;
  for (int i = 0; i < 300; ++i) {
    submit(all.after.emplace_back("part/" + std::to_string(i)), seams(1), {.after = {"first"}});
  }
  submit("join", seams(1), all);
  EXPECT_EQ(std::tuple(start_of("join").awaited_count, start_of("join").awaited.size()),
            std::tuple(300U, 20U));
  shop.is_mended = true;
  ASSERT_TRUE(ask_batch("first", control::RetryBatch{}).ok());
  ASSERT_TRUE(world.run_until([&] { return shop.starts.size() > 20; }, 10s));
  restart_all();
  // Nobody asks for any of them. A job whose node has died has used its attempt.
  world.run_for(20s);
  for (const std::string& id : all.after) {
    ASSERT_TRUE(status(id).is_over()) << id;
  }
  for (const std::string& id : all.after) {
    ASSERT_TRUE(ask_batch(id, control::RetryBatch{}).ok());
  }
  world.run_for(5s);
  EXPECT_EQ(shop.starts.back().job, "join/0");
}

TEST_F(Planned, APrefixCancelsAlsoTheBatchesThatComeMeanwhile) {
  submit("film/split", seams(1, {.time = 5s}));
  submit("film/join", seams(1), {.delay = 1h});
  submit("other", seams(1), {.delay = 1h});
  const actors::ActorRef<actors::Protocol<control::CancelWork>> service{world.node("n1").control()};
  auto cancelling = service.ask(
      control::CancelWork{.filter = {.sender = std::string{control::batch_prefix} + "film/"},
                          .all = true},
      30s);
  world.run_for(80ms);
  submit("film/parts", seams(3, {.time = 5s}));
  const control::WorkChanged changed = world.finish(std::move(cancelling)).value();
  EXPECT_THAT(changed.batches, ElementsAre("film/join", "film/split"));
  EXPECT_TRUE(changed.unknown.empty());
  EXPECT_TRUE(status("film/parts").is_over() && !status("other").is_cancelled);
  submit("film/again", seams(1));
  world.run_for(1s);
  EXPECT_THAT(shop.jobs(), ElementsAre("film/split/0", "film/again/0"));
}

TEST_F(Planned, AFilterForTheSenderAloneLeavesLaterBatches) {
  submit("film/split", seams(1, {.time = 5s}));
  const actors::ActorRef<actors::Protocol<control::CancelWork>> service{world.node("n1").control()};
  auto cancelling = service.ask(
      control::CancelWork{.filter = {.sender = std::string{control::batch_prefix} + "film/*"}},
      30s);
  world.run_for(80ms);
  submit("film/parts", seams(1));
  ASSERT_TRUE(world.finish(std::move(cancelling)).ok());
  world.run_for(1s);
  EXPECT_EQ(status("film/parts").replied, 1U);
}

TEST_F(Planned, WhyNamesAPoolWhoseWorkersAllWaitForItsJobs) {
  const auto state = [&] { return ask_control(control::Why{"tailors"}).value().state; };
  submit("children", seams(1), {.delay = 6s});
  submit("parents", seams(6, {.awaits = "children"}));
  world.run_for(4s);
  EXPECT_NE(state(), "deadlock");
  world.run_for(6s);
  EXPECT_EQ(state(), "deadlock");
  ASSERT_TRUE(ask_batch("parents", control::SteerJob{.cancels = true}).ok());
  world.run_for(6s);
  EXPECT_EQ(status("parents").replied, 5U);
  EXPECT_NE(state(), "deadlock");
}

// Results in order.

TEST_F(Planned, ResultsComeByIndexWhateverHasFailedOrWasSlow) {
  std::vector<Sew> jobs = seams(700);
  jobs[3].time = 3s;
  jobs[400].tears = true;
  for (std::size_t at = 500; at < 508; ++at) {
    jobs[at].reply_bytes = at == 503 ? 3'000'000 : 700'000;
    jobs[at].time = 10ms * (508 - at);
  }
  submit("b", jobs);
  world.run_for(2s);
  EXPECT_THAT(in_order("b"), ElementsAre("0", "1", "2"));
  const control::BatchResults waited =
      ask_batch("b", control::ReadBatchInOrder{.waits = true}).value();
  EXPECT_EQ(waited.results.empty(), !waited.status.is_over());
  world.run_for(3s);
  std::vector<std::string> expected;
  expected.reserve(jobs.size());
  for (const Sew& each : jobs) {
    expected.push_back(each.tears ? "attempts_used" : std::to_string(each.seam));
  }
  EXPECT_EQ(in_order("b"), expected);
  shop.is_mended = true;
  ASSERT_TRUE(ask_batch("b", control::RetryBatch{}).ok());
  world.run_for(1s);
  expected[400] = "400";
  EXPECT_EQ(in_order("b", 33), expected);
  EXPECT_TRUE(ask_batch("b", control::ReadBatchInOrder{.from = 700}).value().is_over);
  EXPECT_EQ(ask_batch("b", control::ReadBatchInOrder{.from = 701}).error().code,
            base::Errc::invalid_argument);
}

// Checkpoints.

TEST_F(Planned, TheNextAttemptGoesOnFromTheCheckpointAfterAKillAndARetry) {
  control::PlanBatch batch = planned({{.tears = true, .stitches = 20}}, {});
  batch.part.attempts = 2;
  ASSERT_TRUE(ask_batch("b", batch).ok());
  world.run_for(7500ms);
  EXPECT_EQ(job("b").checkpoint_bytes, 1U);
  restart_all();
  ASSERT_TRUE(world.run_until([&] { return shop.starts.size() == 2; }, 30s));
  EXPECT_EQ(shop.starts[1].checkpoint, 7);
  world.run_for(15s);
  EXPECT_EQ(job("b").state, "failed");
  shop.is_mended = true;
  ASSERT_TRUE(ask_batch("b", control::RetryBatch{}).ok());
  world.run_for(1s);
  EXPECT_EQ(std::tuple(job("b").state, shop.starts.at(2).checkpoint, shop.stitches),
            std::tuple("succeeded", 20, 20));
}

TEST_F(Planned, AnEarlierAttemptThatStillRunsCannotOverwriteALaterCheckpoint) {
  std::vector<actors::JobContext> attempts;
  std::vector<int> inherited;
  control::Work request{.name = "external"};
  const auto handler = [&](const control::Job& given, const actors::JobContext& context) {
    attempts.push_back(context);
    inherited.push_back(base::from_wire<int>(given.checkpoint).value_or(0));
    return ExternalWorker::Plan{.time = 1h, .ignores_stop = true};
  };
  std::vector<std::unique_ptr<ExternalWorker>> workers;
  for (const std::string& name : world.running()) {
    request.process = name + "#1";
    workers.emplace_back(std::make_unique<ExternalWorker>(request, handler))
        ->connect(world.node(name));
  }
  control::PlanBatch batch = planned(seams(1), {});
  batch.to = "external";
  batch.part.attempts = 3;
  batch.part.timeout = 5s;
  batch.part.backoff = 10ms;
  ASSERT_TRUE(ask_batch("b", batch).ok());
  ASSERT_TRUE(world.run_until([&] { return attempts.size() == 1; }, 5s));
  attempts[0].checkpoint(10);
  ASSERT_TRUE(world.run_until([&] { return attempts.size() == 2; }, 15s));
  attempts[1].checkpoint(20);
  world.run_for(2s);
  attempts[0].checkpoint(11);
  ASSERT_TRUE(world.run_until([&] { return attempts.size() == 3; }, 15s));
  EXPECT_THAT(inherited, ElementsAre(0, 10, 20));
  EXPECT_THROW(attempts[2].checkpoint(std::string(std::size_t{64} << 10U, 'x')), std::length_error);
}

// Schedules. The calendar begins at a full hour.

TEST_F(Planned, AScheduleSubmitsOneBatchForEachOccurrenceAndSkipsWhileOneRuns) {
  EXPECT_TRUE(ask_schedule(schedule("* * * * *", {.time = 70s})).value().is_new);
  EXPECT_FALSE(ask_schedule(schedule("* * * * *", {.time = 70s})).value().is_changed);
  ASSERT_TRUE(world.run_until([&] { return !shop.starts.empty(); }, 61s));
  EXPECT_THAT(shop.jobs(), ElementsAre("schedule/night/2027-01-15T08:01Z/0"));
  EXPECT_THAT(ask_schedule(control::RunSchedule{}).error().reason, HasSubstr("is not over"));
  EXPECT_TRUE(ask_schedule(schedule("* * * * *", {.tears = true})).value().is_changed);
  world.run_for(125s);
  EXPECT_THAT(outcomes(), ElementsAre("failed", "skipped", "succeeded"));
  const control::ScheduleStatus listed =
      ask_control(control::ListSchedules{}).value().schedules.at(0);
  EXPECT_THAT(listed.runs.at(0).why, HasSubstr("the cloth tears"));
  EXPECT_THAT(listed.runs.at(1).why, HasSubstr("08:01Z' was not over"));
  shop.is_mended = true;
  ASSERT_TRUE(ask_batch(listed.runs[0].batch, control::RetryBatch{}).ok());
  world.run_for(1s);
  EXPECT_THAT(outcomes(), ElementsAre("succeeded", "skipped", "succeeded"));
}

TEST_F(Planned, AScheduleWaitsForAnEarlierRunThatWasRetriedAndTellsWhyItFails) {
  control::SetSchedule order = schedule("@daily", {.tears = true});
  order.options.attempts = 0;
  ASSERT_TRUE(ask_schedule(order).ok());
  const std::string first = ask_schedule(control::RunSchedule{}).value().status.runs.at(0).batch;
  world.run_for(2s);
  EXPECT_THAT(ask_schedule(control::ShowSchedule{}).value().runs.at(0).why,
              HasSubstr("the cloth tears"));
  ASSERT_TRUE(ask_batch(first, control::CancelBatch{}).ok());
  ASSERT_TRUE(ask_schedule(schedule("@daily")).ok());
  world.run_for(1s);
  ASSERT_TRUE(ask_schedule(control::RunSchedule{}).ok());
  ASSERT_TRUE(ask_batch(first, control::RetryBatch{}).ok());
  world.run_for(1s);
  EXPECT_THAT(outcomes(), ElementsAre("succeeded", "working"));
  EXPECT_THAT(ask_schedule(control::RunSchedule{}).error().reason, HasSubstr(first));
}

TEST_F(Planned, AScheduleComesOnceAfterAnOutageAlsoIfItIsSetAnew) {
  ASSERT_TRUE(ask_schedule(schedule("30 * * * *")).ok());
  world.run_for(2s);
  set_calendars(72h);
  ASSERT_TRUE(ask_schedule(schedule("45 * * * *")).ok());
  restart_all();
  world.run_for(5s);
  EXPECT_THAT(shop.jobs(), ElementsAre("schedule/night/2027-01-18T07:45Z/0"));
}

TEST_F(Planned, AScheduleReturnsFromAWrongClockAlthoughNobodyAsksIt) {
  ASSERT_TRUE(ask_schedule(schedule("* * * * *")).ok());
  for (const bool restarts : {false, true}) {
    set_calendars(8'760h);
    shop.starts.clear();
    ASSERT_TRUE(world.run_until([&] { return !shop.starts.empty(); }, 70s));
    world.run_for(2s);
    set_calendars(0h);
    if (restarts) {
      restart_all();
    }
    ASSERT_TRUE(world.run_until([&] { return shop.starts.size() > 1; }, 90s)) << restarts;
    EXPECT_THAT(shop.jobs(), ElementsAre(HasSubstr("/2028-"), HasSubstr("/2027-")));
  }
}

TEST_F(Planned, AClockThatIsBehindForAWhileBringsNoOccurrenceTwiceOrFromThePast) {
  control::SetSchedule order = schedule("3 8 * * *");
  order.options.retention = 1s;  // so the id of its batch does not prevent a second run
  ASSERT_TRUE(ask_schedule(order).ok());
  const auto live_with = [&](base::Duration error) {
    set_calendars(error);
    ASSERT_TRUE(ask_schedule(order).ok());
    restart_all();
  };
  live_with(-100h);
  live_with(0h);
  EXPECT_THAT(shop.jobs(), ElementsAre());
  for (const base::Duration error : {10min, 0min, 4min, -6'000min, 20min}) {
    live_with(error);
  }
  EXPECT_THAT(shop.jobs(), ElementsAre("schedule/night/2027-01-15T08:03Z/0"));
}

TEST_F(Planned, AScheduleTakesAnotherIdIfABatchHasItsOwn) {
  control::PlanBatch foreign = planned(seams(1), {});
  foreign.to = "others";
  ASSERT_TRUE(ask_batch("schedule/night/2027-01-15T08:01Z", foreign).ok());
  submit("schedule/night/2027-01-15T08:02Z", seams(2), {.delay = 1h});
  ASSERT_TRUE(ask_schedule(schedule("* * * * *")).ok());
  world.run_for(125s);
  EXPECT_THAT(shop.jobs(), ElementsAre(HasSubstr("T08:01Z-"), HasSubstr("T08:02Z-")));
  EXPECT_THAT(outcomes(), ElementsAre("succeeded", "succeeded"));
}

TEST_F(Planned, AScheduleIsRunPausedAndRemoved) {
  EXPECT_EQ(ask_schedule(control::RunSchedule{}).error().code, base::Errc::not_found);
  EXPECT_THAT(ask_schedule(schedule("61 * * * *")).error().reason, HasSubstr("a minute from 0"));
  control::SetSchedule other = schedule("* * * * *");
  ASSERT_TRUE(ask_schedule(other).ok());
  other.to = "others";
  EXPECT_EQ(ask_schedule(other).error().code, base::Errc::already_exists);
  other.to = "system/control";
  EXPECT_EQ(ask_schedule(other).error().code, base::Errc::invalid_argument);

  EXPECT_TRUE(ask_schedule(control::PauseSchedule{}).value().status.is_paused);
  EXPECT_TRUE(ask_schedule(schedule("* * * * *", {.seam = 1})).value().status.is_paused);
  const control::ScheduleRun run = ask_schedule(control::RunSchedule{}).value().status.runs.at(0);
  world.run_for(65s);
  EXPECT_THAT(shop.jobs(), ElementsAre(run.batch + "/0"));
  ASSERT_TRUE(ask_schedule(control::PauseSchedule{.resumes = true}).ok());
  world.run_for(60s);
  EXPECT_THAT(outcomes(), ElementsAre("succeeded", "succeeded"));
  ASSERT_TRUE(ask_schedule(control::RemoveSchedule{}).ok());
  world.run_for(65s);
  EXPECT_EQ(shop.starts.size(), 2U);
  EXPECT_TRUE(ask_control(control::ListSchedules{}).value().schedules.empty());
}

// The last node. Its exit code is 2 if its drain has lost something.

class PlannedAlone : public Planned {
 protected:
  PlannedAlone() : Planned({"n1"}) {}

  /// Returns how much the drain has lost, and starts the node again.
  std::uint32_t restart(const std::function<void()>& each_millisecond = [] {}) {
    std::optional<control::DrainReply> left;
    world.node("n1").leave([&](const control::DrainReply& reply) { left = reply; });
    world.leave("n1");
    for (int ms = 0; !left && ms < 60'000; ++ms) {
      each_millisecond();
      world.run_for(1ms);
    }
    EXPECT_TRUE(world.run_until([&] { return !world.is_running("n1"); }, 1min));
    EXPECT_TRUE(world.start_all()) << world.differences();
    world.run_for(5s);
    EXPECT_TRUE(left.has_value());
    return left.value_or(control::DrainReply{}).lost;
  }
  /// A timer meets the short moment of its actor's end only on real threads. One of these tells
  /// always does.
  template <class M>
  std::uint32_t restart_while_telling(const std::string& name, const M& message) {
    world.states().time_a_save = 20ms;
    return restart([&] {
      (void)actors::ActorRef<actors::Protocol<M>>{world.node("n1").find_any(name)}.tell(message);
    });
  }
};

// Failures without a number of attempts, or without a retention.

TEST_F(PlannedAlone, AJobWithoutAttemptsGivesUpAfter25FailuresAndOneWithZeroNever) {
  submit_with("default", {{.time = 100ms, .tears = true}}, {.backoff = 0s});
  submit_with("endless", {{.time = 100ms, .tears = true}}, {.attempts = 0, .backoff = 0s});
  world.run_for(10s);
  EXPECT_EQ(std::ranges::count(shop.jobs(), "default/0"), 25);
  EXPECT_EQ(job("default").reason, "attempts_used");
  EXPECT_THAT(job("default").why, HasSubstr("all 25 attempts have failed: "));
  EXPECT_GT(job("endless").attempt, 30U);
  EXPECT_FALSE(job("endless").has_ended());

  ASSERT_TRUE(ask_batch("default", control::RetryBatch{}).ok());
  world.run_for(10s);
  EXPECT_EQ(std::ranges::count(shop.jobs(), "default/0"), 50);
}

TEST_F(PlannedAlone, TheBackoffOfAJobWithoutAttemptsGrowsToAnHour) {
  submit_with("default", {{.tears = true}}, {});
  base::Duration ahead{};
  base::Duration pause{};
  for (int failures = 1; failures < 25; ++failures) {
    world.run_for(100ms);
    const control::JobStatus failing = job("default");
    ASSERT_EQ(failing.attempt, failures);
    pause = failing.next_time.value_or(base::WallTime{}) - shop.starts.back().time;
    const base::Duration usual = std::min<base::Duration>(1s * (1 << (failures - 1)), 1h);
    EXPECT_TRUE(pause >= usual * 0.8 && pause <= usual * 1.2 + 100ms) << failures;
    ASSERT_TRUE(ask_batch("default", control::SteerJob{}).ok());  // ends the backoff
    ahead += pause;
  }
  world.run_for(1s);
  EXPECT_EQ(job("default").reason, "attempts_used");
  EXPECT_TRUE(ahead > 10h && ahead < 16h);
}

TEST_F(PlannedAlone, DeathsAndDeploymentsAreNoneOfThe25Failures) {
  submit_with("default", {{.time = 1h}}, {.backoff = 0s});
  for (int stop = 0; stop < 26; ++stop) {
    ASSERT_TRUE(world.run_until([&] { return std::cmp_greater(shop.starts.size(), stop); }, 3min));
    world.run_for(1s);
    stop < 2 ? restart_all() : (void)restart();
  }
  world.run_for(5s);
  EXPECT_GT(job("default").attempt, 25U);
  EXPECT_FALSE(job("default").has_ended());
}

TEST_F(PlannedAlone, ASubmitWithoutAttemptsRepeatsThatOfAnEarlierReleaseWhichKeepsNoLimit) {
  const std::vector<Sew> jobs{{.time = 100ms, .tears = true}};
  control::PlanBatch earlier = planned(jobs, {});
  earlier.part.attempts = 0;
  earlier.part.backoff = 0s;
  ASSERT_TRUE(ask_batch("old", earlier).ok());
  submit_with("old", jobs, {.backoff = 0s});
  submit_with("new", jobs, {.backoff = 0s});
  EXPECT_TRUE(ask_batch("new", earlier).ok());
  world.run_for(10s);
  EXPECT_EQ(std::tuple(job("old").has_ended(), job("new").has_ended()), std::tuple(false, true));
}

TEST_F(PlannedAlone, AFailedJobStaysFor30DaysUnlessARetentionWasGiven) {
  const std::vector<Sew> torn{{.tears = true}};
  submit_with("failed", torn, {.attempts = 1});
  submit_with("given", torn, {.attempts = 1, .retention = 24h});
  submit_with("whole", seams(1), {});
  world.run_for(2s);
  EXPECT_GT(status("failed").expires, status("failed").created + 30 * 24h - 1s);
  EXPECT_TRUE(lasts("failed", 25h));
  EXPECT_FALSE(exists("given") || exists("whole"));
  EXPECT_TRUE(lasts("failed", 30 * 24h - 1h));
  const control::ListEndedJobs failures{.filter = {.failing = true}};
  EXPECT_EQ(ask_control(failures).value().jobs.size(), 1U);

  base::Log::configure(base::LogLevel::warn, base::LogFormat::text, "");
  ::testing::internal::CaptureStderr();
  const bool has_lasted = lasts("failed", 30 * 24h + 1h);
  const std::string log = ::testing::internal::GetCapturedStderr();
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
  EXPECT_FALSE(has_lasted);
  EXPECT_THAT(log, HasSubstr("the batch 'failed' is deleted with its failed jobs (1)"));
}

TEST_F(PlannedAlone, FailuresThatWereDealtWithHaveTheUsualRetentionFromThenOn) {
  submit_with("accepted", {{.tears = true}}, {.attempts = 1});
  submit_with("retried", {{.tears = true}}, {.attempts = 1});
  world.run_for(2s);
  ASSERT_TRUE(lasts("accepted", 63h));
  shop.is_mended = true;
  ASSERT_TRUE(ask_batch("accepted", control::AcceptBatch{}).ok());
  ASSERT_TRUE(ask_batch("retried", control::RetryBatch{}).ok());
  world.run_for(2s);
  EXPECT_TRUE(lasts("accepted", 63h + 23h) && exists("retried"));
  EXPECT_FALSE(lasts("accepted", 63h + 25h) || exists("retried"));
}

TEST_F(PlannedAlone, AFailedRunStaysFor30DaysUnlessItsScheduleHasARetention) {
  const auto run_with = [&](std::optional<base::Duration> retention) {
    set_schedule_with("@yearly", {{.tears = true}}, {.attempts = 1, .retention = retention});
    std::string id = ask_schedule(control::RunSchedule{}).value().status.runs.at(0).batch;
    world.run_for(2s);
    return id;
  };
  const std::string kept = run_with({});
  const std::string week = run_with(7 * 24h);
  const std::string day = run_with(24h);
  EXPECT_TRUE(lasts(kept, 8 * 24h));
  EXPECT_FALSE(exists(week) || exists(day));
}

TEST_F(PlannedAlone, AJobThatKeepsFailingMakesWayForTheNextRunAndCanBeRetried) {
  // Each schedule that 0.6.0 has stored without attempts has this 0.
  set_schedule_with("* * * * *", {{}, {.tears = true}}, {.attempts = 0, .backoff = 1h});
  world.run_for(125s);
  EXPECT_THAT(outcomes(), ElementsAre("working", "failed"));
  const std::string first = "schedule/night/2027-01-15T08:01Z";
  EXPECT_THAT(job(first, 1).why, HasSubstr("the next run is due: the actor crashed: the cloth"));
  EXPECT_EQ(job("schedule/night/2027-01-15T08:02Z").state, "succeeded");

  ASSERT_TRUE(ask_batch(first, control::RetryBatch{}).ok());
  world.run_for(2s);
  EXPECT_EQ(job(first, 1).state, "failing");
  shop.is_mended = true;
  ASSERT_TRUE(ask_batch(first, control::SteerJob{.index = 1}).ok());
  world.run_for(2s);
  EXPECT_THAT(outcomes(), ElementsAre("working", "succeeded"));
}

TEST_F(PlannedAlone, SeveralFailingRunsMakeWayAtOnce) {
  set_schedule_with("* * * * *", {{.tears = true}}, {.backoff = 1h});
  world.run_for(185s);
  for (const char* minute : {"08:01Z", "08:02Z"}) {
    ASSERT_TRUE(
        ask_batch(std::string{"schedule/night/2027-01-15T"} + minute, control::RetryBatch{}).ok());
  }
  world.run_for(60s);
  EXPECT_THAT(outcomes(), ElementsAre("working", "failed", "failed", "failed"));
}

TEST_F(PlannedAlone, TheFailingJobsOfAPausedPoolKeepTheirAttempts) {
  set_schedule_with("* * * * *", {{.tears = true}}, {.backoff = 1h});
  world.run_for(65s);
  ASSERT_TRUE(ask_control(control::SteerPool{.pool = "tailors", .pauses = true}).ok());
  world.run_for(60s);
  EXPECT_THAT(outcomes(), ElementsAre("skipped", "working"));
}

TEST_F(PlannedAlone, TheNextRunWaitsForTheRunningAttemptOfAFailingJob) {
  set_schedule_with("* * * * *", {{.time = 40s, .tears = true}}, {});
  world.run_for(150s);
  EXPECT_THAT(outcomes(), ElementsAre("working", "failed"));
  EXPECT_THAT(shop.jobs(),
              ElementsAre(HasSubstr("08:01Z"), HasSubstr("08:01Z"), HasSubstr("08:02Z")));
  EXPECT_EQ(shop.most_running, 1);
}

TEST_F(PlannedAlone, FailingJobsOutsideOfTheOutboxMakeWayToo) {
  const int count = node::BatchWindow::jobs_max + 100;
  set_schedule_with("* * * * *", seams(count, {.tears = true}), {.backoff = 1h});
  ASSERT_TRUE(world.run_until([&] { return std::cmp_greater(shop.starts.size(), count); }, 150s));
  EXPECT_THAT(outcomes(), ElementsAre("working", "failed"));
  EXPECT_EQ(status("schedule/night/2027-01-15T08:01Z").failed, count);
}

TEST_F(PlannedAlone, ARunKeepsItsRetriesBesideAHealthyJobOrWithANumberOfAttempts) {
  set_schedule_with("* * * * *", {{.time = 90s}, {.tears = true}}, {});
  world.run_for(125s);
  EXPECT_THAT(outcomes(), ElementsAre("skipped", "working"));
  EXPECT_EQ(status("schedule/night/2027-01-15T08:01Z").failed, 0U);

  set_schedule_with("* * * * *", {{.tears = true}}, {.attempts = 2, .backoff = 1h});
  world.run_for(120s);
  EXPECT_THAT(outcomes(), ElementsAre("skipped", "working", "skipped", "failed"));
}

TEST_F(PlannedAlone, OnlyAnotherMeaningOfItsOptionsChangesASchedule) {
  control::SetSchedule order = schedule("@daily");
  order.options.retention = 1h;
  ASSERT_TRUE(ask_schedule(order).ok());
  control::set_job_options(order.options, {.attempts = 1, .retention = 1h});
  EXPECT_FALSE(ask_schedule(order).value().is_changed);
  control::set_job_options(order.options, {.attempts = 0});
  ASSERT_TRUE(ask_schedule(order).ok());
  control::set_job_options(order.options, {});
  EXPECT_TRUE(ask_schedule(order).value().is_changed);
}

TEST_F(PlannedAlone, ADrainLosesNothingByAMessageThatOnlyWakesABatchOrASchedule) {
  submit("later", seams(1), {.delay = 1h});
  ASSERT_TRUE(ask_schedule(schedule("@daily")).ok());
  EXPECT_EQ(restart_while_telling("system/batch/later", node::WakeBatchReaders{}), 0U);
  EXPECT_EQ(restart_while_telling("system/batch/later", node::LookAtBatch{}), 0U);
  EXPECT_EQ(restart_while_telling("system/schedule/night", node::LookAtSchedule{}), 0U);
  EXPECT_EQ(restart_while_telling("system/schedule/night", node::BatchNews{}), 0U);
}

TEST_F(PlannedAlone, ADrainCountsAndNamesACommandThatItsBatchHasNotGot) {
  submit("later", seams(1), {.delay = 1h});
  base::Log::configure(base::LogLevel::warn, base::LogFormat::text, "");
  ::testing::internal::CaptureStderr();
  const std::uint32_t lost = restart_while_telling("system/batch/later", control::PauseBatch{});
  const std::string log = ::testing::internal::GetCapturedStderr();
  base::Log::configure(base::LogLevel::off, base::LogFormat::text, "");
  EXPECT_GT(lost, 0U);
  EXPECT_THAT(log, HasSubstr("their receivers: PauseBatch to 'system/batch/later'\n"));
}

TEST_F(PlannedAlone, ADrainCountsAMessageOfTheProgramThatIsNamedLikeOneOfAService) {
  EXPECT_GT(restart_while_telling("customer/1", node::BatchNews{}), 0U);
  EXPECT_GT(restart_while_telling("customer/1", actors::KeepFailureNotes{}), 0U);
}

struct RunStep {
  int verb = 2;
  TROUPE_MESSAGE(RunStep, verb)
};
struct StoredDelivery {
  TROUPE_MESSAGE(StoredDelivery)
};

TEST_F(PlannedAlone, ADrainCountsAMessageOfTheProgramThatIsNamedLikeOneOfTheRuntime) {
  EXPECT_GT(restart_while_telling("customer/1", RunStep{}), 0U);
  EXPECT_GT(restart_while_telling("customer/1", StoredDelivery{}), 0U);
}

TEST_F(PlannedAlone, ADrainLosesNothingByARequestToASchedule) {
  ASSERT_TRUE(ask_schedule(schedule("@daily")).ok());
  int unanswered = 0;
  int not_run = 0;
  const auto ask_anew = [&] {
    ++unanswered;
    world.node("n1")
        .find<actors::Protocol<control::ShowSchedule>>("system/schedule/night")
        .ask(control::ShowSchedule{}, 1min)
        .then([&](const auto& answer) {
          --unanswered;
          if (!answer.ok()) {
            EXPECT_EQ(answer.error().kind, actors::AskError::Kind::not_run);
            ++not_run;
          }
        });
  };
  EXPECT_EQ(restart(ask_anew), 0U);
  EXPECT_EQ(unanswered, 0);
  EXPECT_GT(not_run, 0);
}

TEST_F(PlannedAlone, ADrainLosesNothingByTheEndOfAScheduledRun) {
  ASSERT_TRUE(ask_schedule(schedule("@daily", {.time = 1s})).ok());
  for (const base::Duration save : {0ms, 3ms, 20ms, 200ms}) {
    for (const base::Duration before : {500ms, 995ms, 1'000ms, 1'010ms, 1'100ms}) {
      world.states().time_a_save = save;
      ASSERT_TRUE(ask_schedule(control::RunSchedule{}).ok()) << "it knows of the last run's end";
      world.run_for(before);
      EXPECT_EQ(restart(), 0U) << base::exact_text(save) << ", " << base::exact_text(before);
    }
  }
  EXPECT_EQ(shop.starts.size(), 20U);
  EXPECT_FALSE(outcomes().empty());
  EXPECT_THAT(outcomes(), ::testing::Each("succeeded"));
}

TEST_F(PlannedAlone, ADrainLosesNothingByTheEndOfAStage) {
  int round = 0;
  for (const base::Duration save : {0ms, 3ms, 20ms, 200ms}) {
    for (const base::Duration before : {2'500ms, 2'995ms, 3'000ms, 3'010ms, 3'100ms}) {
      world.states().time_a_save = save;
      const std::string id = std::to_string(++round);
      submit("parts/" + id, seams(1, {.time = 1s}), {}, 1s);
      submit("join/" + id, seams(1, {.time = 2s}), {.after = {"parts/" + id}});
      world.run_for(before);
      EXPECT_EQ(restart(), 0U) << base::exact_text(save) << ", " << base::exact_text(before);
    }
  }
  EXPECT_EQ(std::ssize(shop.starts), 2 * round);
  set_calendars(2h);
  world.run_for(1min);
  EXPECT_FALSE(exists("parts/")) << "they expire without the word of the stage behind them";
}

}  // namespace
}  // namespace troupe::harness::planned
