// What the cluster remembers of jobs and schedules, and how operators pause and limit work.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <numeric>
#include <set>
#include <string>
#include <vector>

#include "actors/state/failure_note.hpp"
#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "jobs/batch/batch_window.hpp"
#include "node/node_core.hpp"
#include "protocol/watch_protocol.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::history {
namespace {

using namespace std::chrono_literals;
using ::testing::ElementsAre;
using ::testing::HasSubstr;
namespace control = node::control;

struct Bake {
  using Reply = int;
  static constexpr bool idempotent = true;
  int loaf = 0;
  std::vector<std::string> errors{};  ///< of its first attempts. The last one repeats
  bool recovers = false;              ///< or not
  base::Duration time{};
  TROUPE_MESSAGE(Bake, loaf, errors, recovers, time)
};
struct Order {
  std::string pool;
  std::vector<Bake> loaves;
  TROUPE_MESSAGE(Order, pool, loaves)
};
struct Withdraw {
  TROUPE_MESSAGE(Withdraw)
};
struct Night {
  TROUPE_MESSAGE(Night)
};

struct Bakery {
  std::string bad_site;
  std::string night_error;
  std::string night_refusal;
  bool is_mended = false;
  int nights = 0;
  std::vector<std::string> begun;  ///< the ids of the jobs

  /// Returns the error of this attempt, or none.
  std::string begin(const std::string& site, const Bake& job, std::string id, std::size_t attempt) {
    begun.push_back(std::move(id));
    if (site == bad_site) {
      return "no flour in bin " + std::to_string(job.loaf);
    }
    if (is_mended || job.errors.empty() || (job.recovers && attempt > job.errors.size())) {
      return {};
    }
    return job.errors[std::min(attempt, job.errors.size()) - 1];
  }
};

class Baker : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Bake>;
  explicit Baker(Bakery& bakery) : bakery_(bakery) {}
  actors::Task<int> on(Bake m, actors::JobContext job) {
    const std::string error = bakery_.begin(system().node().name, m, job.id(), job.attempt());
    job.progress(3, 10);
    co_await delay(m.time);
    if (!error.empty()) {
      throw std::runtime_error{error};
    }
    co_return m.loaf;
  }

 private:
  Bakery& bakery_;
};

class Shop : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Order, Withdraw, Night>;
  explicit Shop(Bakery& bakery) : bakery_(bakery) {}
  void on_start() override {
    if (key() == "nightly") {
      remind(actors::CronSchedule{"0 * * * *"}, Night{});
    }
  }
  void on(const Order& m) {
    for (const Bake& loaf : m.loaves) {
      deliver(find<Baker>(m.pool), loaf, {.attempts = 2, .backoff = 10ms});
    }
  }
  void on(const Withdraw& /*unused*/) { cancel<Bake>(""); }
  void on(const actors::Undelivered& /*unused*/) { ++returned_; }
  void on(const Night& /*unused*/) {
    ++bakery_.nights;
    if (!bakery_.night_refusal.empty()) {
      throw actors::Refusal{bakery_.night_refusal};
    }
    if (!bakery_.night_error.empty()) {
      throw std::runtime_error{std::exchange(bakery_.night_error, {})};
    }
  }

 private:
  Bakery& bakery_;
  int returned_ = 0;
  TROUPE_STATE(returned_)
};

std::vector<Bake> loaves(int count, const Bake& like = {}) {
  std::vector<Bake> all(count, like);
  for (int i = 0; i < count; ++i) {
    all[i].loaf = i;
  }
  return all;
}

/// "1 failed: …" for each attempt.
std::vector<std::string> story_of(const std::vector<control::JobAttempt>& attempts) {
  std::vector<std::string> lines;
  for (const control::JobAttempt& each : attempts) {
    const std::string why = each.why.substr(std::min(each.why.rfind(": ") + 2, each.why.size()));
    lines.push_back((each.is_before_retry ? "earlier " : "") + std::to_string(each.number) + " " +
                    each.outcome +
                    (each.why.empty()
                         ? ""
                         : ": " + (each.why.find(": ") == std::string::npos ? each.why : why)));
  }
  return lines;
}

class History : public WorldTest {
 protected:
  History()
      : WorldTest({.demo = false, .shares_store = true, .calendar = base::WallTime{} + 500'000h}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Baker>("nodes", {.workers = 2}, std::ref(bakery));
      node.host<Baker>("lone", {}, std::ref(bakery));
      node.host<Shop>("shop/*", {}, std::ref(bakery));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
    hire();
  }
  void TearDown() override {
    externals_.clear();
    WorldTest::TearDown();
  }
  [[nodiscard]] virtual std::string pool() const { return "nodes"; }

  /// As on the nodes, each of three sites has two workers.
  void hire() {
    externals_.clear();
    for (const std::string& site :
         pool() == "external" ? world.running() : std::vector<std::string>{}) {
      control::Work request{.name = "external"};
      request.process = site + "#" + std::to_string(++lives_);
      const auto handler = [this, site](const control::Job& job,
                                        const actors::JobContext& context) {
        const Bake bake = base::from_wire<Bake>(job.body).value();
        ExternalWorker::Plan plan{.time = bake.time};
        plan.result.reason = bakery.begin(site, bake, job.id, job.attempt);
        plan.result.reply = base::to_wire(bake.loaf);
        context.progress(3, 10);
        return plan;
      };
      for (int place = 0; place < 2; ++place) {
        externals_.push_back(std::make_unique<ExternalWorker>(request, handler));
        externals_.back()->connect(world.node(site));
      }
    }
  }
  void restart_all() {
    externals_.clear();
    for (const std::string& name : world.running()) {
      world.crash(name);
    }
    ASSERT_TRUE(world.start_all()) << world.differences();
    hire();
    world.run_for(5s);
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
  void submit(const std::string& id, const std::vector<Bake>& jobs, std::uint32_t attempts = 1,
              base::Duration backoff = 10ms, const std::string& to = {}) {
    control::SubmitBatch part{.to = to.empty() ? pool() : to,
                              .message = "Bake",
                              .attempts = attempts,
                              .backoff = backoff};
    for (const Bake& job : jobs) {
      part.messages.push_back(base::to_wire_by_name(job));
    }
    ASSERT_TRUE(ask_batch(id, part).ok());
  }
  control::BatchStatus status(const std::string& id) {
    return ask_batch(id, control::ShowBatch{}).value();
  }
  control::BatchStatus await_end(const std::string& id) {
    for (int looks = 0; looks < 600 && !status(id).is_over(); ++looks) {
      world.run_for(250ms);
    }
    world.run_for(200ms);
    return status(id);
  }
  control::JobStatus job(const std::string& id, std::uint64_t index) {
    return ask_batch(id, control::ShowJob{.index = index}).value();
  }
  /// The ids of all pages.
  std::vector<std::string> ended(const control::WorkFilter& filter, std::uint32_t limit = 100) {
    std::vector<std::string> ids;
    control::ListEndedJobs request{.filter = filter, .limit = limit};
    do {
      const control::EndedJobs page = ask_control(request).value();
      EXPECT_TRUE(page.unknown.empty());
      EXPECT_LE(page.jobs.size(), limit);
      for (const control::JobStatus& each : page.jobs) {
        ids.push_back(each.id);
      }
      request.after = page.next;
    } while (!request.after.empty());
    return ids;
  }
  template <class Change>
  std::uint64_t change(const std::string& id) {
    const control::WorkChanged changed = ask_control(Change{.filter = {.ids = {id}}}).value();
    EXPECT_TRUE(changed.unknown.empty());
    EXPECT_EQ(changed.jobs, changed.changed);
    return changed.changed;
  }
  control::PoolSteered steer(control::SteerPool order) {
    order.pool = order.pool.empty() ? pool() : order.pool;
    return ask_control(order).value();
  }

  Bakery bakery;

 private:
  std::vector<std::unique_ptr<ExternalWorker>> externals_;
  int lives_ = 0;
};

/// With workers on nodes, and with workers that are no actors.
class PoolHistory : public History, public ::testing::WithParamInterface<const char*> {
 protected:
  [[nodiscard]] std::string pool() const override { return GetParam(); }
};
INSTANTIATE_TEST_SUITE_P(At, PoolHistory, ::testing::Values("nodes", "external"));

// One job.

TEST_P(PoolHistory, AJobTellsEachAttemptAfterAllNodesHaveRestarted) {
  submit("night",
         {{.loaf = 5, .time = 2s}, {.loaf = 6, .errors = {"cold", "wet", "burnt"}, .time = 1s}}, 3);
  EXPECT_EQ(await_end("night").failed, 1U);
  EXPECT_EQ(std::ranges::count(bakery.begun, "night/1"), 3);
  restart_all();

  const control::JobStatus good = job("night", 0);
  EXPECT_EQ(std::tuple(good.id, good.state, good.reply),
            std::tuple("night/0", "succeeded", base::to_wire(5)));
  ASSERT_THAT(story_of(good.attempts), ElementsAre("1 succeeded"));
  EXPECT_THAT(good.node, ::testing::AnyOf("n1", "n2", "n3"));
  const base::Duration ran =
      good.attempts[0].ended - good.attempts[0].began.value_or(base::WallTime{});
  EXPECT_TRUE(ran >= 1'990ms && ran < 2'200ms) << ran.count();

  const control::WorkDetails bad = ask_control(control::ShowWork{"night/1"}).value();
  const control::JobStatus failed = bad.job.value_or(control::JobStatus{});
  EXPECT_EQ(std::tuple(failed.state, failed.reason), std::tuple("failed", "attempts_used"));
  EXPECT_THAT(story_of(failed.attempts),
              ElementsAre("1 failed: cold", "2 failed: wet", "3 failed: burnt"));
  EXPECT_THAT(bad.body, HasSubstr(R"("loaf":6)"));
  EXPECT_EQ(ask_control(control::OutlineWork{"night/1"}).value().body, "");
  EXPECT_EQ(ask_control(control::ShowWork{"night/2"}).error().code, base::Errc::not_found);
  EXPECT_EQ(ask_batch("night", control::ShowJob{.index = 2}).error().code, base::Errc::not_found);
}

TEST_P(PoolHistory, ARunningJobTellsItsNodeAndItsBatchSumsTheProgress) {
  submit("slow", loaves(4, {.time = 1min}));
  world.run_for(10s);
  const control::JobStatus running = job("slow", 2);
  EXPECT_EQ(std::tuple(running.state, running.attempt, running.done, running.total),
            std::tuple("running", 1U, 3U, 10U));
  EXPECT_THAT(running.node, ::testing::AnyOf("n1", "n2", "n3"));
  EXPECT_EQ(std::tuple(status("slow").progress_done, status("slow").progress_total),
            std::tuple(12U, 40U));
  EXPECT_EQ(await_end("slow").progress_total, 0U);
}

TEST_P(PoolHistory, FailuresAreGroupedByTextAndNode) {
  submit("warm", loaves(12, {.time = 1s}));
  await_end("warm");
  bakery.bad_site = "n2";
  submit("night", loaves(30, {.time = 100ms}));
  const std::uint64_t failed = await_end("night").failed;
  ASSERT_GT(failed, 1U);
  restart_all();

  const control::EndedJobs page =
      ask_control(control::ListEndedJobs{.filter = {.state = "failed"}, .with_totals = true})
          .value();
  ASSERT_EQ(page.failures.size(), 1U);
  const control::JobFailures& group = page.failures.front();
  EXPECT_THAT(group.text, HasSubstr("no flour in bin #"));
  ASSERT_EQ(group.nodes.size(), 1U);
  EXPECT_EQ(std::tuple(group.nodes[0].node, group.nodes[0].count, group.jobs),
            std::tuple("n2", failed, failed));
  EXPECT_EQ(ended({.node = "n2", .state = "failed"}, 2).size(), failed);
  EXPECT_TRUE(ended({.node = "n1", .state = "failed"}).empty());
  EXPECT_EQ(ended({.batch = "night", .state = "succeeded"}, 4).size(), 30 - failed);
  EXPECT_EQ(ended({}, 5).size(), 42U);
  EXPECT_TRUE(ended({.since = world.wall_now() - 1s}).empty());
}

TEST_F(History, AJobKeepsItsFirstAndItsLastAttempts) {
  submit("night",
         {{.errors = {"cold", "wet", "wet", "wet", "wet", "wet", "raw"}, .recovers = true}}, 0);
  await_end("night");
  const control::JobStatus story = job("night", 0);
  EXPECT_THAT(story_of(story.attempts),
              ElementsAre("1 failed: cold", "5 failed: wet", "6 failed: wet", "7 failed: raw",
                          "8 succeeded"));
  EXPECT_EQ(story.omitted_attempts, 3U);
  EXPECT_THAT(ended({.failing = true}), ElementsAre("night/0"));
  EXPECT_TRUE(ended({.state = "failed"}).empty());
}

TEST_F(History, ALostNodeIsAnAttempt) {
  submit("night", {{.time = 20s}}, 0);
  world.run_for(3s);
  const std::string node = job("night", 0).node;
  world.crash(node);
  world.run_for(1min);
  await_end("night");
  const control::JobStatus story = job("night", 0);
  ASSERT_EQ(story.attempts.size(), 2U);
  EXPECT_EQ(std::tuple(story.attempts[0].outcome, story.attempts[0].node),
            std::tuple("lost", node));
}

TEST_F(History, FindsAndCancelsAJobWhereverItWaits) {
  constexpr int count = 2 * node::BatchWindow::jobs_max + 400;
  steer({.pauses = true});
  submit("night", loaves(count, {.errors = {"cold"}}), 2, 1h);
  const std::string last = "night/" + std::to_string(count - 1);
  const control::JobStatus paged = job("night", count - 1);
  EXPECT_EQ(paged.state, "paused");
  EXPECT_EQ(base::from_wire<Bake>(paged.input).value().loaf, count - 1);
  EXPECT_EQ(change<control::CancelWork>(last), 1U);
  EXPECT_EQ(change<control::CancelWork>(last), 0U);
  EXPECT_EQ(change<control::CancelWork>("night/0"), 1U);

  // Most of them pause in the store then.
  steer({.pauses = false});
  ASSERT_TRUE(world.run_until([&] { return bakery.begun.size() >= count - 2; }, 5min));
  world.run_for(2s);
  const control::JobStatus stored = job("night", count - 2);
  EXPECT_EQ(std::tuple(stored.state, stored.next_time.has_value()), std::tuple("failing", true));
  EXPECT_THAT(story_of(stored.attempts), ElementsAre("1 failed: cold"));
  EXPECT_EQ(base::from_wire<Bake>(stored.input).value().loaf, count - 2);
  bakery.is_mended = true;
  EXPECT_EQ(change<control::RetryWork>(stored.id), 1U);
  EXPECT_EQ(change<control::CancelWork>("night/" + std::to_string(count - 3)), 1U);
  world.run_for(10s);
  EXPECT_THAT(story_of(job("night", count - 2).attempts),
              ElementsAre("1 failed: cold", "2 succeeded"));
  EXPECT_EQ(std::tuple(status("night").replied, status("night").failed), std::tuple(1U, 3U));
  EXPECT_EQ(std::ranges::count(bakery.begun, last), 0);
  EXPECT_EQ(job("night", count - 1).state, "cancelled");
  EXPECT_EQ(ended({.state = "cancelled"}, 1).size(), 3U);
}

TEST_F(History, AJobThatWasRetriedByItselfDoesNotRunAgainWithTheOthers) {
  submit("night", loaves(3, {.errors = {"cold"}}));
  await_end("night");
  EXPECT_EQ(change<control::RetryWork>("night/1"), 1U);
  EXPECT_EQ(await_end("night").failed, 3U);
  bakery.is_mended = true;
  EXPECT_EQ(change<control::RetryWork>("night/1"), 1U);
  EXPECT_EQ(await_end("night").failed, 2U);
  EXPECT_EQ(change<control::RetryWork>("night/1"), 0U);
  EXPECT_THAT(story_of(job("night", 1).attempts),
              ElementsAre("earlier 1 failed: cold", "earlier 1 failed: cold", "1 succeeded"));
  EXPECT_THAT(ended({.state = "failed"}), ElementsAre("night/0", "night/2"));
  EXPECT_EQ(status("night").failures.at(0).jobs, 2U);
  EXPECT_EQ(ask_batch("night", control::ReadBatch{}).value().results.size(), 3U);

  restart_all();
  ASSERT_TRUE(ask_batch("night", control::RetryBatch{}).ok());
  EXPECT_EQ(await_end("night").replied, 3U);
  EXPECT_EQ(std::ranges::count(bakery.begun, "night/1"), 3);
  EXPECT_THAT(story_of(job("night", 2).attempts),
              ElementsAre("earlier 1 failed: cold", "1 succeeded"));
  EXPECT_EQ(ask_batch("night", control::ReadBatch{}).value().results.size(), 3U);
}

// The history of a pool.

TEST_F(History, APoolKeepsTheJobsOfDeliverThatHaveFailedForAWeek) {
  ASSERT_TRUE(
      ask("shop/1", Order{"nodes", {{.loaf = 4}, {.loaf = 9, .errors = {"cold", "wet"}}}}).ok());
  world.run_for(5s);
  restart_all();
  const std::vector<std::string> ids = ended({.receiver = "nodes"});
  ASSERT_EQ(ids.size(), 1U);
  EXPECT_EQ(std::ranges::count(bakery.begun, ids[0]), 2);
  const control::WorkDetails details = ask_control(control::ShowWork{ids[0]}).value();
  EXPECT_THAT(details.body, HasSubstr(R"("loaf":9)"));
  EXPECT_THAT(story_of(details.job.value_or(control::JobStatus{}).attempts),
              ElementsAre("1 failed: cold", "2 failed: wet"));
  EXPECT_TRUE(ask_control(control::ListWork{}).value().rows.empty());

  for (const std::string& name : world.running()) {
    world.set_calendar_error(name, actors::FailureNote::job_retention + 2h);
  }
  world.run_for(2min);
  EXPECT_TRUE(ended({}).empty());
}

TEST_F(History, ManyCancelledJobsPushNoFailureOutOfThePoolsHistory) {
  constexpr int many = actors::FailureNote::shelf_notes_max + 50;
  ASSERT_TRUE(ask("shop/1", Order{"nodes", {{.errors = {"cold"}}}}).ok());
  world.run_for(5s);
  steer({.pauses = true});
  for (const char* shop : {"shop/1", "shop/2"}) {
    ASSERT_TRUE(ask(shop, Order{"nodes", loaves(many / 2)}).ok());
    ASSERT_TRUE(ask(shop, Withdraw{}).ok());
  }
  world.run_for(10s);
  EXPECT_EQ(ended({.state = "failed"}).size(), 1U);
  EXPECT_EQ(ended({.state = "cancelled"}, 300).size(), actors::FailureNote::shelf_notes_max);
  EXPECT_THAT(ask_control(control::ListEndedJobs{.filter = {.state = "cancelled"}}).value().omitted,
              ElementsAre(HasSubstr("are missing")));
}

TEST_F(History, FinishedBatchesLeaveMemoryHideNoOtherOneAndExpire) {
  submit("zz-failed", {{.errors = {"cold"}}});
  submit("zz-stuck", loaves(1), 1, 10ms, "nobody");
  for (int i = 0; i < 210; ++i) {
    submit("done-" + std::to_string(i), loaves(1));
  }
  world.run_for(10s);
  std::size_t awake = 0;
  for (const std::string& name : world.running()) {
    awake += std::ranges::count_if(
        world.node(name).core().hosting().list_actors({}).names,
        [](const auto& row) { return row.name.starts_with(control::batch_prefix); });
  }
  EXPECT_EQ(awake, 1U);

  const control::BatchList shown = ask_control(control::ListBatches{.is_overview = true}).value();
  ASSERT_EQ(shown.batches.size(), 2U);
  EXPECT_EQ(std::tuple(shown.batches[0].id, shown.batches[1].id),
            std::tuple("zz-failed", "zz-stuck"));
  // They are not among the sleeping senders either.
  const control::WorkPage page =
      ask_control(control::ListWork{.with_totals = true, .sleeping_max = 10}).value();
  EXPECT_EQ(std::tuple(page.total, page.is_partial), std::tuple(1, false));

  const auto batches_after = [this](base::Duration time) {
    for (const std::string& name : world.running()) {
      world.set_calendar_error(name, time);
    }
    world.run_for(30s);
    return ask_control(control::ListBatches{}).value().batches.size();
  };
  EXPECT_EQ(batches_after(control::batch_retention_default), 2U);
  EXPECT_EQ(batches_after(control::failed_batch_retention), 1U);
}

// Pauses and limits.

TEST_P(PoolHistory, NoJobBeginsInAPausedPoolWhateverDies) {
  submit("night", loaves(600, {.time = 5ms}), 0);
  ASSERT_TRUE(world.run_until([&] { return bakery.begun.size() > 100; }, 30s));
  const control::PoolSteered paused = steer({.pauses = true});
  EXPECT_TRUE(paused.is_known && paused.after.paused_since && !paused.before.paused_since);
  EXPECT_TRUE(paused.unanswered.empty());
  world.run_for(10ms);  // for what is on its way to a worker that is no actor
  const std::size_t begun = bakery.begun.size();
  ASSERT_LT(begun, 600U);
  world.run_for(2min);
  const control::WhyReply why = ask_control(control::Why{.name = pool()}).value();
  EXPECT_EQ(why.state, "paused") << why.verdict;
  const control::WorkPage page = ask_control(control::ListWork{.with_totals = true}).value();
  EXPECT_EQ(std::tuple(page.rows.at(0).state, page.rules.size(), page.failures.size()),
            std::tuple("paused", 1U, 0U));
  restart_all();
  world.run_for(1min);
  EXPECT_EQ(bakery.begun.size(), begun);

  steer({.pauses = false});
  EXPECT_EQ(await_end("night").replied, 600U);
  EXPECT_EQ(bakery.begun.size(), 600U);
}

TEST_P(PoolHistory, AnOperatorsLimitsHoldUntilTheyAreReset) {
  steer({.running_jobs_max = 2});
  restart_all();
  submit("night", loaves(300, {.time = 1s}), 0);
  world.run_for(8s);
  EXPECT_EQ(status("night").running, 2U);

  EXPECT_EQ(steer({.running_jobs_max = 0, .jobs_per_second = 0.5}).before.running_jobs_max, 2U);
  const std::size_t begun = bakery.begun.size();
  world.run_for(20s);
  EXPECT_NEAR(static_cast<double>(bakery.begun.size() - begun), 10, 1);

  EXPECT_EQ(steer({.resets_limits = true}).after, control::PoolRule{pool()});
  world.run_for(2'500ms);
  EXPECT_GE(status("night").running, 5U);
}

TEST_F(History, PausesAnActorWithoutWorkersAndThePoolsOfAPattern) {
  EXPECT_FALSE(steer({.pool = "ovens/*", .pauses = true}).is_known);
  steer({.pool = "lone", .pauses = true});
  submit("night", loaves(3), 1, 10ms, "lone");
  submit("other", loaves(1), 1, 10ms, "ovens/big");
  world.run_for(10s);
  EXPECT_TRUE(bakery.begun.empty());
  EXPECT_EQ(job("other", 0).state, "paused");
  steer({.pool = "lone", .pauses = false});
  world.run_for(1s);
  EXPECT_EQ(status("night").replied, 3U);

  for (const char* wrong : {"", "shop/1", "o*vens", "system/batch/night"}) {
    EXPECT_EQ(ask_control(control::SteerPool{wrong, true}).error().code,
              base::Errc::invalid_argument);
  }
  EXPECT_FALSE(ask_control(control::SteerPool{.pool = "lone", .jobs_per_second = -1}).ok());
}

TEST_F(History, APausedBatchLetsOthersRunAndCanBeCancelled) {
  submit("night", loaves(100, {.time = 1s}), 0);
  world.run_for(3s);
  EXPECT_TRUE(ask_batch("night", control::PauseBatch{}).value().is_paused);
  const std::size_t begun = bakery.begun.size();
  submit("day", loaves(10));
  EXPECT_EQ(await_end("day").replied, 10U);
  world.run_for(5s);
  restart_all();
  world.run_for(1min);
  EXPECT_EQ(bakery.begun.size(), begun + 10);
  EXPECT_EQ(job("night", 99).state, "paused");
  const control::WorkPage page = ask_control(control::ListWork{.with_totals = true}).value();
  EXPECT_EQ(page.receivers.at(0).paused, 100 - begun);

  EXPECT_FALSE(ask_batch("night", control::PauseBatch{.resumes = true}).value().is_paused);
  world.run_for(2s);
  EXPECT_GT(bakery.begun.size(), begun + 10);
  ASSERT_TRUE(ask_batch("night", control::PauseBatch{}).ok());
  ASSERT_TRUE(ask_batch("night", control::CancelBatch{}).ok());
  const control::BatchStatus over = await_end("night");
  EXPECT_TRUE(over.is_over() && !over.is_paused);
}

// Schedules.

TEST_F(History, AScheduleTellsItsLastRunsAndRunsOnRequest) {
  const std::string id = "shop/nightly@Night/";
  auto pass_hour = [this, hours = 0h]() mutable {
    hours += 1h;
    for (const std::string& name : world.running()) {
      world.set_calendar_error(name, hours);
    }
    world.run_for(80s);
  };
  ASSERT_TRUE(ask("shop/nightly", Withdraw{}).ok());
  bakery.night_error = "cold";
  pass_hour();
  bakery.night_refusal = "the folder is not mounted";
  pass_hour();
  std::uint64_t refusals = 0;
  for (const std::string& name : world.running()) {
    for (const auto& [kind, figures] : world.node(name).core().metrics_snapshot().kinds) {
      refusals += figures.schedule_runs.at(2);
    }
  }
  EXPECT_EQ(refusals, 1U);
  const std::vector<control::EventRow> events = ask_control(control::Events{}).value().events;
  EXPECT_TRUE(std::ranges::any_of(events, [](const control::EventRow& row) {
    return row.what == "reminder" && row.text.ends_with("not mounted");
  }));
  restart_all();
  EXPECT_THAT(ask_control(control::Why{.name = "shop/nightly"}).value().verdict,
              HasSubstr("not mounted"));
  const control::WorkDetails before = ask_control(control::ShowWork{id}).value();
  EXPECT_THAT(story_of(before.runs),
              ElementsAre("2 succeeded: cold", "1 refused: the folder is not mounted"));
  EXPECT_EQ(before.row.last_outcome, "refused");

  bakery = {};
  const control::RetryWork now{.filter = {.ids = {id}}, .runs_now = true};
  EXPECT_EQ(ask_control(now).value().schedules, 1U);
  world.run_for(2s);
  EXPECT_EQ(bakery.nights, 1);
  const control::WorkDetails after = ask_control(control::ShowWork{id}).value();
  EXPECT_TRUE(after.runs.back().is_run_by_operator && after.row.last_outcome == "succeeded");
  EXPECT_LT(before.row.next_ms - after.row.next_ms, 10'000);
  EXPECT_GT(before.row.next_ms - after.row.next_ms, 0);

  const control::CancelWork all{.filter = {.kind = "reminder"}, .is_dry_run = true};
  EXPECT_THAT(ask_control(all).value().schedule_ids, ElementsAre(id));
}

}  // namespace
}  // namespace troupe::harness::history
