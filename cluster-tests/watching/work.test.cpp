#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <set>

#include "cluster-tests/watching/studio.hpp"
#include "jobs/admin/work_findings.hpp"
#include "node/testing/world.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::studio {
namespace {

using namespace std::chrono_literals;
namespace control = node::control;

class WatchingWork : public ::testing::Test {
 protected:
  WatchingWork() {
    world.prepare = studio::host;
    EXPECT_TRUE(world.start_all());
  }

  template <class M>
  auto ask(const std::string& name, const M& message) {
    return world.finish(ActorRef<Protocol<M>>{world.node("n1").find_any(name)}.ask(message, 40s),
                        41s);
  }
  template <class M>
  typename M::Reply look(const M& message) {
    return ask(control::actor_name, message).value();
  }
  template <class M>
  void give(const std::string& name, const M& message) {
    EXPECT_TRUE(ask(name, message).ok());
  }
  control::WorkPage list(const control::WorkFilter& filter = {}) {
    return look(control::ListWork{.filter = filter, .with_totals = true});
  }
  control::WhyReply why(const std::string& name) { return look(control::Why{.name = name}); }
  double metric(const std::string& series) {
    double sum = 0;
    for (const std::string& name : world.running()) {
      const std::string all = world.node(name).metrics();
      const std::size_t at = all.find("\n" + series + " ");
      sum += at == std::string::npos ? 0 : std::stod(all.substr(at + series.size() + 2));
    }
    return sum;
  }
  std::string film_on(const std::string& node) {
    for (int key = 0;; ++key) {
      std::string name = "film/" + node + "-" + std::to_string(key);
      if (ask(name, Cancelled{}).ok() && look(control::Describe{name}).where.node == node) {
        return name;
      }
    }
  }
  void submit(const std::string& id, const std::string& how, std::size_t count) {
    const std::vector<base::Bytes> messages(count, base::to_wire_by_name(Render{how}));
    give(control::batch_prefix + id,
         control::SubmitBatch{
             .to = "renderers", .message = "Render", .messages = messages, .retention = 1min});
  }
  /// Five jobs have failed, two hang, and one makes progress.
  void have_a_bad_day() {
    give("film/1", Shoot{"fail", 5});
    world.run_for(1s);
    give("film/2", Shoot{"hang", 2});
    give("film/3", Shoot{"crawl"});
    world.run_for(20s);
  }

  harness::World world{1, {.demo = false, .calendar = base::WallTime{std::chrono::years{55}}}};
};

TEST_F(WatchingWork, TellsHangingJobsFromHealthyOnesAndGroupsFailures) {
  have_a_bad_day();
  const control::WorkPage all = list();
  EXPECT_EQ(all.total, 8);
  const control::WorkTotal total = all.receivers.at(0);
  EXPECT_EQ(std::tie(total.receiver, total.waiting, total.running, total.failing),
            std::tuple("renderers", 0U, 3U, 5U));
  ASSERT_EQ(all.failures.size(), 1U);
  EXPECT_EQ(all.failures[0].text, "the actor crashed: disk # is full");
  EXPECT_EQ(list({.failure = all.failures[0].text}).total, 5);
  EXPECT_EQ(list({.running_ms = 10'000}).total, 3);
  EXPECT_EQ(list({.running_ms = 30'000}).total, 0);
  const control::WorkPage quiet = list({.quiet_ms = 10'000});
  ASSERT_EQ(quiet.rows.size(), 2U);
  EXPECT_EQ(std::tie(quiet.rows[0].key, quiet.rows[0].done), std::tuple("hang", 1U));
  EXPECT_FALSE(quiet.rows[0].node.empty());
  EXPECT_TRUE(quiet.unknown.empty());
  EXPECT_EQ(look(control::ShowWork{quiet.rows[1].id}).body, R"({"how":"hang","frame":1})");
}

TEST_F(WatchingWork, CancelsAndRetriesOnlyWhatIsSelected) {
  have_a_bad_day();
  EXPECT_EQ(ask(control::actor_name, control::CancelWork{}).error().code, Errc::invalid_argument);
  EXPECT_EQ(look(control::CancelWork{.all = true, .is_dry_run = true}).changed, 8U);
  const control::WorkChanged cancelled = look(control::CancelWork{{.quiet_ms = 10'000}});
  EXPECT_EQ(cancelled.changed, 2U);
  const control::WorkChanged retried = look(control::RetryWork{{.receiver = "renderers"}});
  EXPECT_EQ(retried.changed, 5U);
  world.run_for(2s);
  EXPECT_EQ(ask("film/2", Cancelled{}).value(), 2);
  EXPECT_EQ(list().total, 6);
  EXPECT_EQ(list({.failing = true}).rows.at(4).attempts, 2U);
  EXPECT_EQ(look(control::ShowWork{cancelled.examples.at(0).id}).row.state, "cancelled");
  EXPECT_EQ(ask(control::actor_name, control::ShowWork{"film/2@1.999"}).error().code,
            Errc::not_found);
  EXPECT_EQ(metric(R"(troupe_work_ended_total{receiver="renderers",outcome="cancelled"})"), 2);
  EXPECT_EQ(metric(R"(troupe_work_failed_attempts_total{receiver="renderers"})"), 10);
}

TEST_F(WatchingWork, CountsTheJobsThatAnActorHasGivenUp) {
  give("film/1", Shoot{.how = "fail", .count = 2, .attempts = 1});
  give("film/2", Shoot{"fail"});
  world.run_for(2s);
  EXPECT_EQ(metric(R"(troupe_work_given_up_total{receiver="renderers"})"), 2);
}

TEST_F(WatchingWork, APoolWhoseWorkersHangIsStalledAndARetriedJobWaitsForThem) {
  give("film/1", Shoot{"fail"});
  world.run_for(1s);
  give("film/2", Shoot{"hang", 6});
  world.run_for(15s);
  ASSERT_EQ(look(control::RunningJobs{}).total, 6U) << "all workers";
  EXPECT_EQ(look(control::RetryWork{.all = true}).changed, 1U);
  world.run_for(2s);  // a busy crew may take it early, and give it back
  EXPECT_EQ(list({.failing = true}).rows.at(0).state, "waiting");
  EXPECT_EQ(look(control::RetryWork{.all = true, .is_dry_run = true}).changed, 0U);
  EXPECT_EQ(metric(R"(troupe_work_failing{receiver="renderers"})"), 0);
  EXPECT_EQ(why("renderers").state, "working");
  world.run_for(61s);
  EXPECT_EQ(why("renderers").state, "stalled");
}

TEST_F(WatchingWork, CountsAndCancelsAlsoTheJobsOfABatchThatAreInNoOutbox) {
  submit("quick", "", 2);
  world.run_for(1s);
  submit("long", "hang", 2'200);
  submit("other", "hang", 1);
  world.run_for(1s);
  EXPECT_EQ(list().total, 2'201) << "and not the reminder of the batch that is over";
  EXPECT_EQ(list({.key = "long", .waiting = true}).receivers.at(0).waiting, 2'194U);
  const control::WorkChanged plan = look(control::CancelWork{{.key = "long"}, false, true});
  EXPECT_EQ(std::tuple(plan.changed, plan.batches.size()), std::tuple(2'200U, 0U));
  EXPECT_EQ(look(control::CancelWork{{.key = "long"}}).changed, 2'200U);
  world.run_for(5s);
  EXPECT_EQ(list().total, 1);
  const control::BatchList first = look(control::ListBatches{.limit = 1});
  EXPECT_EQ(std::tuple(first.batches.at(0).id, first.batches.at(0).failed),
            std::tuple("long", 2'200U));
  EXPECT_EQ(look(control::ListBatches{.after = first.next}).batches.size(), 2U);
  EXPECT_EQ(look(control::ListBatches{.prefix = "q"}).batches.at(0).replied, 2U);
  EXPECT_EQ(look(control::CancelWork{.all = true}).changed, 1U);
  world.run_for(80s);
  EXPECT_TRUE(look(control::ListBatches{}).batches.empty()) << "all have expired";
  world.states().is_away = true;
  EXPECT_EQ(ask(control::actor_name, control::ListBatches{}).error().code, Errc::unavailable);
}

TEST_F(WatchingWork, PagesHaveEachRowOnce) {
  for (int film = 0; film < 12; ++film) {
    give("film/" + std::to_string(film), Plan{"a b@c", 1h});
  }
  world.run_for(15s);  // they sleep
  for (int film = 0; film < 12; film += 2) {
    give("film/" + std::to_string(film), Shoot{"hang", 11});
  }
  std::multiset<std::string> ids;
  control::ListWork request{.limit = 7};
  do {
    const control::WorkPage page = look(request);
    EXPECT_LE(page.rows.size(), 7U);
    std::ranges::for_each(page.rows, [&](const auto& row) { ids.insert(row.id); });
    request.after = page.next;
  } while (!request.after.empty());
  EXPECT_EQ(ids.size(), 78U);
  EXPECT_EQ(std::set(ids.begin(), ids.end()).size(), 78U);
  EXPECT_EQ(look(control::ListWork{.limit = 1, .with_totals = true}).total, 78);
}

TEST_F(WatchingWork, StartsNoThreadThatCouldRaceWithTheSimulatedClock) {
  const auto threads = [] {
    return std::distance(std::filesystem::directory_iterator{"/proc/self/task"}, {});
  };
  const auto before = threads();
  EXPECT_EQ(list().total, 0);
  EXPECT_EQ(threads(), before);
}

TEST_F(WatchingWork, WakesASenderOnlyToChangeItsReminder) {
  give("film/1", Plan{"first", 1h});
  give("film/1", Plan{"second", 2h});
  world.run_for(15s);
  const control::WorkPage page = list({.kind = "reminder"});
  ASSERT_EQ(page.rows.size(), 2U);
  EXPECT_EQ(page.rows[0].id, "film/1@Review/first");
  EXPECT_EQ(look(control::RetryWork{{.sender = "film/*"}}).changed, 0U);
  EXPECT_EQ(look(control::CancelWork{.all = true}).matched, 0U) << "it takes only jobs";
  EXPECT_EQ(look(control::CancelWork{{.kind = "reminder", .sender = "film/"}}).matched, 0U);
  EXPECT_EQ(why("film/1").state, "asleep");
  const control::WorkChanged cancelled = look(control::CancelWork{{.ids = {page.rows[0].id}}});
  EXPECT_EQ(std::tie(cancelled.matched, cancelled.changed), std::tuple(1U, 1U));
  world.run_for(15s);
  ASSERT_EQ(list().rows.size(), 1U);
  EXPECT_EQ(list().rows[0].key, "second");
}

TEST_F(WatchingWork, ShowsAndEndsRemindersAndDeliveriesThatFail) {
  give("film/1", Plan{"bad", 1s});
  give("film/2", Send{"film/3", "bad"});
  world.run_for(4s);
  EXPECT_EQ(why("film/1").state, "failing");
  EXPECT_EQ(list({.overdue = true}).rows.at(0).failure, "the actor crashed: no critic");
  EXPECT_EQ(metric(R"(troupe_work_failing{receiver="film/*"})"), 1);
  EXPECT_EQ(look(control::CancelWork{{.failing = true}}).changed, 0U);
  for (const char* kind : {"reminder", "delivery"}) {
    EXPECT_EQ(look(control::CancelWork{{.kind = kind, .failing = true}}).changed, 1U);
  }
  world.run_for(20s);
  EXPECT_EQ(list().total, 0);
  EXPECT_EQ(ask("film/2", Cancelled{}).value(), 1);
}

TEST_F(WatchingWork, WhatNobodyTellsIsUnknown) {
  const std::string far = film_on("n3");
  give("film/1", Plan{"first", 1h});
  give(far, Shoot{"fail"});
  world.run_for(15s);
  world.states().is_away = true;
  EXPECT_EQ(why("film/1").unknown.size(), 1U);
  const control::WorkPage without_store = list();
  EXPECT_EQ(std::tuple(without_store.total, without_store.unknown.size()), std::tuple(1, 1U));
  EXPECT_EQ(ask(control::actor_name, control::ShowWork{"film/1@Review/first"}).error().code,
            Errc::unavailable);
  world.states().is_away = false;
  world.run_for(2s);
  world.freeze("n3");
  const control::WorkPage without_node = list({.kind = "job"});
  EXPECT_EQ(without_node.unanswered, std::vector<std::string>{"n3"});
  EXPECT_EQ(without_node.rows.at(0).sender, far) << "from the store";
}

TEST_F(WatchingWork, APoolWithWorkIsNotIdleAndHasOneName) {
  give("renderers", Render{});
  world.run_for(1s);
  EXPECT_EQ(why("renderers").state, "idle");
  const auto open =
      ActorRef<Renderer>{world.node("n1").find_any("renderers")}.ask(Render{"hang"}, 1h);
  world.run_for(1s);
  EXPECT_EQ(why("renderers").state, "working");
  have_a_bad_day();
  const control::WhyReply pool = why("renderers");
  const control::ReceiverLoad jobs = pool.work.value_or(control::ReceiverLoad{});
  EXPECT_EQ(std::tie(jobs.running, jobs.failing), std::tuple(3U, 5U));
  EXPECT_GE(jobs.oldest_ms, 21'000);
  EXPECT_EQ(look(control::ShowWork{pool.running_jobs.at(0).id}).row.state, "running");
  look(control::RetryWork{.all = true});
  world.run_for(1s);
  EXPECT_FALSE(look(control::Events{.actor = "failure"}).events.empty());
  for (const control::EventRow& event : look(control::Events{.actor = "failure"}).events) {
    EXPECT_EQ(event.actor, "renderers");
  }
  EXPECT_EQ(look(control::Top{"failures"}).actors.at(0).name, "renderers");
}

TEST_F(WatchingWork, JobsForAMistypedNameAreSeen) {
  give("film/1", Shoot{"", 3, "rendrers"});
  world.run_for(2s);
  const control::WhyReply absent = why("rendrers");
  EXPECT_EQ(absent.state, "unserved");
  EXPECT_EQ(absent.work.value_or(control::ReceiverLoad{}).waiting, 3U);
  EXPECT_TRUE(list().failures.at(0).text.starts_with("no node hosts"));
  EXPECT_EQ(ask(control::actor_name, control::Why{.name = "nobody"}).error().code, Errc::not_found);
}

TEST_F(WatchingWork, CountersFollowASenderThatMoves) {
  const std::string far = film_on("n3");
  give(far, Shoot{"fail", 4});
  give(far, Shoot{"", 3});
  world.run_for(2s);
  EXPECT_EQ(metric(R"(troupe_work_ended_total{receiver="renderers",outcome="replied"})"), 3);
  const std::string id = list().rows.at(0).id;
  world.leave("n3");
  world.run_for(20s);
  const control::ReceiverLoad load = look(control::WorkLoad{}).receivers.at(0);
  EXPECT_EQ(std::tie(load.receiver, load.waiting, load.failing), std::tuple("renderers", 0U, 4U));
  EXPECT_GE(metric(R"(troupe_work_oldest_seconds{receiver="renderers"})"), 22);
  EXPECT_EQ(list().rows.at(0).id, id);
}

TEST(WorkId, ReadsItsOwnTextAndNoOther) {
  using node::WorkId;
  for (const WorkId& id : {WorkId{.sender = "a@b %\xff\n", .serial = {3, ~std::uint64_t{0}}},
                           WorkId{"film/7", WorkId::Part::reminder, {}, "Night/@ 1.2"},
                           WorkId{"film/7", WorkId::Part::end}}) {
    EXPECT_EQ(WorkId::parse(id.text()), id) << id.text();
  }
  for (const char* text :
       {"", "film/7", "@1.2", "a@", "a@1", "a@1.", "a@1.2x", "a%4@1.2", "a@T/%"}) {
    EXPECT_FALSE(WorkId::parse(text)) << text;
  }
}

TEST(WorkFindings, CountARefusedScheduleAmongTheFailures) {
  const node::WorkSelection selection{{.with_totals = true}, {}};
  node::WorkFindings findings{selection};
  findings.offer({.sender = "a", .part = node::WorkId::Part::reminder, .reminder = "Night/"},
                 {.kind = "reminder", .last_outcome = "refused", .last_why = "no folder"});
  const control::FailureGroup group = findings.take_result().page.failures.at(0);
  EXPECT_EQ(group.text, "its last run was refused: no folder");
  EXPECT_EQ(group.id, "a@Night/");
}

TEST(WorkFindings, KeepTheLargestFailureAmongManyAndBoundAPage) {
  const node::WorkSelection selection{{.limit = 10'000, .with_totals = true}, {}};
  node::WorkFindings findings{selection};
  for (std::uint64_t i = 0; i < 6'000; ++i) {
    std::string text = "no route to ";
    for (std::uint64_t rest = i % 2 == 0 ? 0 : i; rest > 0; rest /= 26) {
      text += static_cast<char>('a' + (rest % 26));
    }
    findings.offer({.sender = "a", .serial = {1, i}},
                   {.key = std::string(1'000, 'k'), .failure = text});
  }
  const control::WorkPage page = findings.take_result().page;
  EXPECT_EQ(std::tuple(page.total, page.failures.at(0).count), std::tuple(6'000, 3'000U));
  EXPECT_EQ(page.failures.size(), node::WorkFindings::groups_max);
  EXPECT_LT(page.rows.size(), 6'000U);
  EXPECT_EQ(page.next, page.rows.back().id);
}

}  // namespace
}  // namespace troupe::studio
