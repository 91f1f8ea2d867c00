// A bad job, a bad node and a short drain cost only themselves.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cluster-tests/harness/external_worker.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "node/node_core.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::harness::bad_jobs {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

struct Forge {
  static constexpr bool idempotent = true;
  base::Duration time{};
  bool is_deadly = false;
  TROUPE_MESSAGE(Forge, time, is_deadly)
};

/// What the workers do, on nodes and in other processes alike.
struct Smithy {
  std::set<std::string> bad_sites;
  std::set<std::string> doomed_sites;  ///< they run a deadly job
  std::map<std::string, int> runs;     ///< by site
  std::vector<actors::JobContext> contexts;

  /// Returns whether the run fails at once.
  bool begin(const std::string& site, const Forge& job, const actors::JobContext& context) {
    ++runs[site];
    contexts.push_back(context);
    if (job.is_deadly) {
      doomed_sites.insert(site);
    }
    return bad_sites.contains(site);
  }
};

class Smith : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Forge>;
  explicit Smith(Smithy& smithy) : smithy_(smithy) {}
  void on_start() override {
    if (system().node().name == "n4") {
      throw std::runtime_error{"no licence"};
    }
  }
  actors::Task<> on(Forge m, actors::JobContext job) {
    if (smithy_.begin(system().node().name, m, job)) {
      throw std::runtime_error{"no font"};
    }
    co_await delay(m.time);
  }

 private:
  Smithy& smithy_;
};

/// Three sites have four workers each: nodes, or processes that are none.
class BadJobs : public WorldTest, public ::testing::WithParamInterface<const char*> {
 protected:
  BadJobs() : WorldTest({.demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [this](node::Node& node) {
      node.host<Smith>("nodes", {.workers = 4, .own_process = own_process_, .blame = blame_},
                       std::ref(smithy_));
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
    for (const char* site : {"n1", "n2", "n3"}) {
      hire(site);
    }
    submit("start", {{}}, 0);
    world.run_for(3s);  // the pool has all its workers
    smithy_ = {};
  }
  [[nodiscard]] static bool is_external() { return std::string_view{GetParam()} == "external"; }

  void hire(const std::string& site) {
    node::control::Work request{.name = "external"};
    request.process = site + "#" + std::to_string(++lives_);
    request.blame = blame_;
    request.own_process = own_process_;
    const auto handler = [this, site](const node::control::Job& job,
                                      const actors::JobContext& context) {
      const Forge forge = base::from_wire<Forge>(job.body).value();
      ExternalWorker::Plan plan;
      if (smithy_.begin(site, forge, context)) {
        plan.result.reason = "no font";
      } else {
        plan.time = forge.time;
        plan.ignores_stop = true;
      }
      return plan;
    };
    externals_[site].clear();
    while (is_external() && externals_[site].size() < places_) {
      externals_[site].push_back(std::make_unique<ExternalWorker>(request, handler));
      externals_[site].back()->connect(world.node(site));
    }
  }
  template <class M>
  auto ask(const std::string& name, const M& message) {
    const actors::ActorRef<actors::Protocol<M>> to{
        world.node(world.running().front()).find_any(name)};
    return world.finish(to.ask(message, 30s));
  }
  void submit(const std::string& id, const std::vector<Forge>& jobs, std::uint32_t attempts,
              base::Duration timeout = {}) {
    node::control::SubmitBatch part{.to = GetParam(), .message = "Forge", .is_last = true};
    part.attempts = attempts;
    part.timeout = timeout;
    part.free_stops = free_stops_;
    for (const Forge& job : jobs) {
      part.messages.push_back(base::to_wire_by_name(job));
    }
    ASSERT_TRUE(ask("system/batch/" + id, part).ok());
  }
  node::control::BatchStatus status(const std::string& id) {
    return ask("system/batch/" + id, node::control::ShowBatch{}).value_or({});
  }
  /// Meanwhile each site with a deadly job dies, and a supervisor starts it again.
  node::control::BatchStatus await_end(const std::string& id, base::Duration time) {
    for (const base::TimePoint end = world.now() + time; world.now() < end;) {
      world.run_for(500ms);
      for (const std::string& site : std::exchange(smithy_.doomed_sites, {})) {
        ++deaths_;
        if (is_external()) {
          hire(site);
        } else {
          world.crash(site);
          world.start(site);
          world.run_for(2s);
        }
      }
      if (status(id).is_over()) {
        break;
      }
    }
    return status(id);
  }
  std::string why() {
    node::control::Why question;
    question.name = GetParam();
    return ask(node::control::actor_name, question).value_or({}).verdict;
  }
  /// The site announces its stop, and does not come back.
  void shut_down(const std::string& site) {
    for (const auto& worker : externals_[site]) {
      worker->shut_down(world.now());
    }
    if (!is_external()) {
      world.leave(site);
    }
    world.run_for(is_external() ? 5s : 30s);
    externals_[site].clear();
  }
  /// All jobs of the batch go on at once after each of three deaths.
  void expect_no_suspects() {
    submit("b", std::vector(12, Forge{1h}), 4);
    world.run_for(2s);
    for (int death = 0; death < 3; ++death) {
      smithy_.contexts.clear();
      smithy_.doomed_sites = {"n2"};
      EXPECT_EQ(await_end("b", is_external() ? 25s : 15s).running, 12U);
      EXPECT_EQ(smithy_.contexts.size(), 4U);
    }
  }
  std::string quarantines() {
    std::string texts;
    for (const std::string& name : world.running()) {
      const node::Conditions conditions = world.node(name).core().conditions();
      if (const auto* found = conditions.find(node::Conditions::Code::quarantine)) {
        texts += found->text;
      }
    }
    return texts;
  }

  Smithy smithy_;
  std::map<std::string, std::vector<std::unique_ptr<ExternalWorker>>> externals_;
  std::size_t places_ = 4;  ///< of an external process
  bool blame_ = true;
  bool own_process_ = false;
  bool free_stops_ = false;
  int lives_ = 0;
  int deaths_ = 0;
};
INSTANTIATE_TEST_SUITE_P(At, BadJobs, ::testing::Values("nodes", "external"),
                         [](const auto& each) { return std::string{each.param}; });

TEST_P(BadJobs, ABadSiteFailsNoBatchIsNamedAndComesBack) {
  smithy_.bad_sites = {"n2"};
  submit("first", std::vector(300, Forge{200ms}), 3);
  EXPECT_EQ(await_end("first", 20s).replied, 300U);
  EXPECT_THAT(quarantines(),
              HasSubstr("n2 is at fault: jobs of '" + std::string{GetParam()} + "'"));

  smithy_.runs.clear();
  submit("second", std::vector(100, Forge{200ms}), 2);
  EXPECT_EQ(await_end("second", 20s).replied, 100U);
  EXPECT_LE(smithy_.runs["n2"], 3);

  smithy_.bad_sites.clear();
  world.run_for(30s);
  smithy_.runs.clear();
  submit("third", std::vector(100, Forge{200ms}), 3);
  EXPECT_EQ(await_end("third", 20s).replied, 100U);
  EXPECT_GE(smithy_.runs["n2"], 20);
  world.run_for(2s);
  EXPECT_EQ(quarantines(), "");
}

TEST_P(BadJobs, AllSitesWorkOnThroughAFailureOfAll) {
  smithy_.bad_sites = {"n1", "n2", "n3"};
  submit("all", std::vector(60, Forge{1s}), 0);
  world.run_for(5s);
  smithy_.runs.clear();
  world.run_for(10s);
  EXPECT_EQ(smithy_.runs.size(), 3U);
  smithy_.bad_sites.clear();
  EXPECT_EQ(await_end("all", 25s).replied, 60U);
}

TEST_P(BadJobs, OneThatEndsItsProcessFailsNoOther) {
  std::vector<Forge> jobs(200, Forge{4s});
  jobs[5].is_deadly = true;
  submit("b", jobs, 3);
  const auto ended = await_end("b", 5min);
  EXPECT_EQ(std::pair(ended.replied, ended.failed),
            std::pair(std::uint64_t{199}, std::uint64_t{1}));
  EXPECT_EQ(deaths_, 3);
  EXPECT_LE(smithy_.contexts.size(), jobs.size() + 3 * places_) << "a death costs only its runs";
}

TEST_P(BadJobs, OneThatEndsThreeProcessesPausesUntilARetry) {
  submit("b", {{1h, true}}, 0);
  EXPECT_THAT(await_end("b", 70s).failure, HasSubstr("its worker was lost 3 times"));
  EXPECT_EQ(deaths_, 3);
  ASSERT_TRUE(ask(node::control::actor_name, node::control::RetryWork{.all = true}).ok());
  await_end("b", 2s);
  EXPECT_EQ(deaths_, 4);
}

TEST_P(BadJobs, TheLongJobsOfADeadSiteDoNotGoOnOneAfterTheOther) {
  submit("b", std::vector(8, Forge{1h}), 0);
  world.run_for(2s);
  smithy_.doomed_sites = {"n2"};
  EXPECT_EQ(await_end("b", 80s).running, 8U);
  EXPECT_GT(smithy_.contexts.size(), 8U);
}

TEST_P(BadJobs, LastAttemptsWaitForTheGoodSitesSaySoAndYieldToARetry) {
  smithy_.bad_sites = {"n2"};
  submit("b", std::vector(12, Forge{1h}), 2);
  EXPECT_EQ(await_end("b", 10s).failed, 0U);
  EXPECT_THAT(why(), HasSubstr("4 jobs are held back from free workers at which jobs fail"));
  smithy_.bad_sites.clear();
  std::uint64_t index = 0;
  while (!ask("system/batch/b", node::control::ShowJob{.index = index})
              .value()
              .why.starts_with("held back")) {
    ASSERT_LT(++index, 12U);
  }
  EXPECT_TRUE(ask("system/batch/b", node::control::SteerJob{.index = index}).value().is_changed);
  EXPECT_EQ(await_end("b", 4s).running, 12U) << "that one job has cleared the site";
  EXPECT_THAT(why(), ::testing::Not(HasSubstr("held back")));
}

TEST_P(BadJobs, ARetryOfTheFailedOnesSendsNoLastAttemptToABadSite) {
  smithy_.bad_sites = {"n2"};
  submit("b", std::vector(12, Forge{1h}), 2);
  world.run_for(5s);
  ASSERT_TRUE(ask("system/batch/b", node::control::SteerJob{.index = 0, .cancels = true}).ok());
  ASSERT_EQ(await_end("b", 3s).failed, 1U);
  ASSERT_TRUE(ask("system/batch/b", node::control::RetryBatch{}).ok());
  EXPECT_EQ(await_end("b", 3s).failed, 0U);
}

TEST_P(BadJobs, SuspectsKeepNoOtherJobFromAWorkerAndYieldToARetry) {
  submit("b", std::vector(12, Forge{1h}), 2);
  world.run_for(2s);
  smithy_.doomed_sites = {"n2"};
  EXPECT_EQ(await_end("b", 22s).running, 9U);
  EXPECT_THAT(why(), HasSubstr("3 jobs are held back after a lost worker"));
  submit("other", std::vector(3, Forge{1s}), 1);
  EXPECT_EQ(await_end("other", 2s).replied, 3U);
  world.run_for(2s);
  ASSERT_TRUE(ask("system/batch/b", node::control::RetryBatch{}).ok());
  EXPECT_EQ(await_end("b", 1s).running, 12U);
}

TEST_P(BadJobs, StoppedOnesWaitForARestartedSiteUnlessStopsAreFree) {
  submit("counted", {{1h}}, 2);
  world.run_for(1s);
  const std::string site = smithy_.runs.begin()->first;
  free_stops_ = true;
  submit("free", std::vector(7, Forge{1h}), 1);
  world.run_for(1s);
  shut_down(site);
  EXPECT_EQ(status("free").running, 7U);
  EXPECT_GT(smithy_.contexts.size(), 8U);
  EXPECT_EQ(smithy_.contexts.back().attempt(), 1U);
  EXPECT_THAT(status("counted").failure, HasSubstr("held back after a shutdown"));
  ASSERT_TRUE(ask(node::control::actor_name, node::control::RetryWork{.all = true}).ok());
  EXPECT_EQ(await_end("counted", 1s).running, 1U);
}

TEST_P(BadJobs, AStopMakesNoSuspectOfOneThatWasLostBefore) {
  submit("b", std::vector(12, Forge{1h}), 3);
  world.run_for(2s);
  smithy_.doomed_sites = {"n2"};
  EXPECT_EQ(await_end("b", 22s).running, 12U);
  shut_down("n2");
  if (is_external()) {
    hire("n2");
  } else {
    world.start("n2");
    world.run_for(2s);
  }
  EXPECT_EQ(await_end("b", 10s).running, 12U);
}

class BlamelessJobs : public BadJobs {
 protected:
  BlamelessJobs() { blame_ = false; }
};
INSTANTIATE_TEST_SUITE_P(At, BlamelessJobs, ::testing::Values("nodes", "external"));

TEST_P(BlamelessJobs, GoToAnyFreeWorker) {
  expect_no_suspects();
  ASSERT_TRUE(ask("system/batch/b", node::control::CancelBatch{}).ok());
  world.run_for(4s);
  smithy_.bad_sites = {"n2"};
  submit("c", std::vector(20, Forge{1h}), 2);
  EXPECT_EQ(await_end("c", 4s).failed, 12U);
}

class IsolatedJobs : public BadJobs {
 protected:
  IsolatedJobs() { own_process_ = true; }
};
INSTANTIATE_TEST_SUITE_P(At, IsolatedJobs, ::testing::Values("nodes"));

TEST_P(IsolatedJobs, AreNoSuspects) {
  expect_no_suspects();
}

/// Each ExternalWorker knows only its own left handlers.
class BadExternalJobs : public BadJobs {
 protected:
  BadExternalJobs() { places_ = 1; }
};
INSTANTIATE_TEST_SUITE_P(At, BadExternalJobs, ::testing::Values("external"));

TEST_P(BadExternalJobs, OneThatHangsLeavesThreeHandlersAndWaitsForOne) {
  submit("b", {{3min}}, 0, 1s);
  EXPECT_THAT(await_end("b", 2min).failure, HasSubstr("3 of its handlers still run"));
  EXPECT_EQ(smithy_.contexts.size(), 3U);
  hire("n1");  // its threads end with it
  world.run_for(5s);
  EXPECT_EQ(smithy_.contexts.size(), 4U);
}

class BadJobsOnNodes : public BadJobs {};
INSTANTIATE_TEST_SUITE_P(At, BadJobsOnNodes, ::testing::Values("nodes"));

TEST_P(BadJobsOnNodes, WorkersThatCannotStartKeepNoJob) {
  world.start("n4");
  world.run_for(1min);
  submit("b", std::vector(100, Forge{200ms}), 1);
  EXPECT_EQ(await_end("b", 10s).replied, 100U);
  smithy_.bad_sites = {"n1", "n2", "n3"};
  submit("c", std::vector(9, Forge{}), 2);
  EXPECT_EQ(await_end("c", 30s).failed, 9U) << "nor does a last attempt wait for them";
}

TEST_P(BadJobsOnNodes, ADrainThatRunsOutOfTimeStopsThemAndSaysSo) {
  submit("b", std::vector(3, Forge{1h}), 1);
  world.run_for(2s);
  const std::string batch_node =
      ask(node::control::actor_name, node::control::Describe{"system/batch/b"}).value().where.node;
  const std::string leaver = batch_node == "n2" ? "n3" : "n2";
  std::uint32_t lost = 0;
  world.node(leaver).leave([&](const node::control::DrainReply& reply) { lost = reply.lost; });
  world.run_for(1min);
  EXPECT_EQ(std::ranges::count_if(smithy_.contexts, &actors::JobContext::stop_requested), 1);
  EXPECT_THAT(status("b").failure,
              HasSubstr("the drain of the node " + leaver + " ran out of time"));
  EXPECT_EQ(lost, 1U);
}

TEST_P(BadJobsOnNodes, ADrainWaitsForNoResultThatADeadSenderHasStored) {
  // The sender dies at several points between the ends of its runs and their confirmation.
  for (int round = 0; round < 4; ++round) {
    const std::string id = "b" + std::to_string(round);
    std::vector<Forge> jobs(150);
    for (int number = 0; Forge& job : jobs) {
      job.time = 10ms + number++ % 13 * 1700us;
    }
    submit(id, jobs, 0);
    const node::control::Describe batch{"system/batch/" + id};
    const std::string sender = ask(node::control::actor_name, batch).value().where.node;
    world.run_for(60ms + round * 7300us);
    world.crash(sender);
    world.start(sender);
    world.run_for(3s);
    const std::string leaver = sender == "n2" ? "n3" : "n2";
    node::control::DrainReply drain;
    world.node(leaver).leave([&](const node::control::DrainReply& reply) { drain = reply; });
    world.run_for(25s);
    ASSERT_EQ(drain.node, leaver);
    EXPECT_EQ(drain.names_left, std::vector<std::string>{}) << id;
    EXPECT_EQ(status(id).replied, jobs.size()) << id;
    world.crash(leaver);
    world.start(leaver);
    world.run_for(10s);
  }
}

}  // namespace
}  // namespace troupe::harness::bad_jobs
