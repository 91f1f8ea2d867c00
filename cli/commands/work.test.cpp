// The history of jobs, and pauses and limits. cluster-tests/watching/batches.test.py has real
// nodes.

#include <gtest/gtest.h>

#include <chrono>
#include <iterator>
#include <map>
#include <sstream>

#include "cli/testing/session.hpp"

namespace troupe::cli {
namespace {

using namespace std::chrono_literals;

::testing::AssertionResult shows(const std::string& text, const std::string& part) {
  return ::testing::AssertionResult{text.find(part) != std::string::npos} << text;
}

/// A cluster that answers what it was told to, and refuses other requests.
struct HistorySession : testing::Session {
  HistorySession() {
    cluster.on_control = [this](const Request& request) -> Answer {
      const auto found = handlers.find(request.type);
      return found == handlers.end() ? Failure{FailureKind::not_run, base::Outcome::refused, ""}
                                     : found->second(request);
    };
    cluster.on_message = [this](const Request& request) { return cluster.on_control(request); };
    answer<control::ListWork>({});
    answer<control::ListBatches>({});
  }

  template <class Message, class Handler>
  void on(const Handler& handler) {
    handlers[base::fnv1a(Message::troupe_message_name())] = [handler](const Request& request) {
      return testing::reply_with(handler(base::from_wire<Message>(request.body).value()));
    };
  }
  template <class Message>
  void answer(const typename Message::Reply& reply) {
    on<Message>([reply](const Message& /*unused*/) { return reply; });
  }
  void keep_batches(const std::vector<control::BatchStatus>& batches) {
    on<control::ListBatches>([batches](const control::ListBatches& request) {
      control::BatchList list{batches};
      std::erase_if(list.batches,
                    [&](auto& batch) { return !batch.id.starts_with(request.prefix); });
      return list;
    });
  }
  /// Runs the words of the line.
  ExitCode type(const std::string& line) {
    std::istringstream words{line};
    return run({std::istream_iterator<std::string>{words}, {}});
  }

  std::map<std::uint32_t, std::function<Answer(const Request&)>> handlers;
};

control::WorkRow night_row() {
  return {.id = "system/batch/night@1.8",
          .kind = "job",
          .state = "failing",
          .receiver = "renderers",
          .message = "Render",
          .failure = "no font",
          .job = "night/7",
          .failed_on = "n2"};
}

TEST(WorkList, ShowsJobIdsButKeepsTheIdsThatScriptsRead) {
  HistorySession session;
  session.keep_batches({{"night"}});
  std::string after;
  session.on<control::ListWork>([&](const control::ListWork& request) {
    after = request.after;
    return control::WorkPage{.rows = {night_row()}, .total = 1};
  });
  EXPECT_EQ(session.type("work ls"), ExitCode::done);
  EXPECT_TRUE(shows(session.out, "\nnight/7  renderers"));
  EXPECT_TRUE(shows(session.out, "failed on n2: no font"));
  EXPECT_EQ(session.type("work ls -o name --after night/7"), ExitCode::done);
  EXPECT_EQ(session.out, "system/batch/night@1.8\n");
  EXPECT_EQ(after, "system/batch/night@1.8");
  EXPECT_EQ(session.type("work ls --after night/8"), ExitCode::unknown);
}

TEST(WorkList, IsAnOverviewOnlyAsATableWithoutAFilter) {
  HistorySession session;
  bool is_overview = false;
  session.on<control::ListWork>([](const control::ListWork& request) {
    return control::WorkPage{.is_partial = request.sleeping_max > 0};
  });
  session.on<control::ListBatches>([&](const control::ListBatches& request) {
    is_overview = request.is_overview;
    return control::BatchList{.omitted = {"some are left out"}};
  });
  EXPECT_EQ(session.type("work ls"), ExitCode::done);
  EXPECT_TRUE(is_overview);
  EXPECT_TRUE(shows(session.out, "some are left out; -o json lists all"));
  EXPECT_TRUE(shows(session.err, "partial"));
  for (const char* line : {"work ls --limit 5", "work ls --kind reminder", "work ls -o json"}) {
    EXPECT_EQ(session.type(line), ExitCode::done);
    EXPECT_FALSE(shows(session.err, "partial")) << line;
  }
  EXPECT_FALSE(is_overview);
}

TEST(WorkList, SaysWhatIsWrongWithItsCounts) {
  HistorySession session;
  session.answer<control::ListWork>({.receivers = {{.receiver = "mail", .failed = 1'500}},
                                     .age_ms = 12'000,
                                     .partial = {{"upgrade", "n2 is old"}},
                                     .missing_index = "create the index"});
  EXPECT_EQ(session.type("work ls"), ExitCode::done);
  EXPECT_TRUE(shows(session.out, "1500"));
  for (const char* part : {"12s ago", "partial: n2 is old", "create the index"}) {
    EXPECT_TRUE(shows(session.err, part));
  }
}

TEST(WorkRetry, TakesAllStepsThroughFailedJobsAndIgnoresNoFilter) {
  HistorySession session;
  session.on<control::SteerFailedJobs>([](const control::SteerFailedJobs& order) {
    EXPECT_TRUE(order.receiver == "mail" && order.failure == "down" && order.since);
    return order.after.empty() ? control::FailedJobsSteered{"more", 9, 4, 3, 3}
                               : control::FailedJobsSteered{"", 9, 9, 7, 7};
  });
  EXPECT_EQ(session.type("work retry --failed --to mail --failure down --since 1h"),
            ExitCode::done);
  EXPECT_TRUE(shows(session.out + session.err, "retried 7 of 9 failed jobs"));
  for (const char* line :
       {"work retry --failed", "work retry --failed --to mail --key a",
        "work retry --failed --to mail a/1", "work accept", "work accept --batch a --dry-run",
        "work accept --failed --to mail --batch a", "work ls --behind-failure --key a"}) {
    EXPECT_EQ(session.type(line), ExitCode::usage) << line;
  }
}

TEST(WorkList, TakesABatchByItsWholeIdUnlessThatEndsInAStar) {
  HistorySession session;
  session.keep_batches({{"film-1", "pool"}, {"film-10", "pool"}});
  control::WorkFilter filter;
  session.on<control::ListWork>([&](const control::ListWork& request) {
    filter = request.filter;
    return control::WorkPage{};
  });
  session.type("work ls --batch film-1");
  EXPECT_EQ(filter, control::WorkFilter{.batch = "film-1"});
  EXPECT_FALSE(shows(session.out, "film-10"));
  session.type("work ls --batch film-");
  EXPECT_EQ(filter, control::WorkFilter{.batch = "film-"});
  session.type("work ls --batch film-*");
  EXPECT_EQ(filter, control::WorkFilter{.sender = "system/batch/film-*"});
  EXPECT_TRUE(shows(session.out, "film-10"));
}

TEST(WorkList, GoesOnThroughEmptyPagesOfEndedJobs) {
  HistorySession session;
  control::WorkFilter filter;
  session.on<control::ListEndedJobs>([&](const control::ListEndedJobs& request) {
    filter = request.filter;
    if (request.after.empty()) {
      return control::EndedJobs{.next = "a:x y"};
    }
    return request.after == "a:x y" ? control::EndedJobs{{{"night/1", "failed"}}, "h:z z"}
                                    : control::EndedJobs{{{"night/2", "failed"}}};
  });
  EXPECT_EQ(session.type("work ls --failed --node n2 --since 12h -o name"), ExitCode::done);
  EXPECT_EQ(session.out, "night/1\nnight/2\n");
  EXPECT_EQ(filter,
            (control::WorkFilter{
                .node = "n2", .state = "failed", .since = session.cluster.clock.wall_now() - 12h}));
  EXPECT_EQ(session.type("work ls --ended --failing --until 1970-01-02 --limit 1"), ExitCode::done);
  EXPECT_EQ(filter, (control::WorkFilter{.failing = true, .until = base::WallTime{24h}}));
  EXPECT_TRUE(shows(session.err, "--after 'h:z z'"));
  for (const char* line :
       {"work ls --failed --succeeded", "work ls --ended --running", "work ls --since yesterday",
        "work ls --since 1h --until 2h", "work cancel --failed", "work cancel --only-matching",
        "work retry --failed --pool mail --node n2", "work retry --failed --batch night"}) {
    EXPECT_EQ(session.type(line), ExitCode::usage) << line;
  }
}

TEST(WorkList, PutsFailuresThatHaveEndedJobsBeforeMoreFrequentOnes) {
  HistorySession session;
  control::EndedJobs ended;
  ended.failures.assign(12, {.text = "busy", .attempts = 90});
  ended.failures.push_back(
      {.text = "no font", .job = "night/7", .attempts = 3, .jobs = 1, .nodes = {{"n2", 3}}});
  session.answer<control::ListEndedJobs>(ended);
  session.type("work ls");
  EXPECT_TRUE(shows(session.out, "n2:3"));
  EXPECT_LT(session.out.find("night/7  no font"), session.out.find("busy"));
}

TEST(WorkList, PointsToWhatTheUserHasMeant) {
  HistorySession session;
  session.keep_batches({{"night", "counter", "Go", 3, 1, 2}});
  session.answer<control::ListEndedJobs>({{{"night/1", "failed"}}});
  session.answer<control::RetryWork>({});
  for (const auto& [line, advice] : std::map<std::string, std::string>{
           {"work ls --failing", "such as night/1, are not among the rows: add --failed"},
           {"work ls --receiver countr", "did you mean 'counter'?"},
           {"work ls --receiver night", "--batch=night"},
           {"work ls --batch nihgt", "did you mean 'night'?"},
           {"work ls --message Incremnt", "did you mean 'Increment'?"},
           {"work ls --node elsewhere", "no member has this name"},
           {"work retry nihgt/1", "did you mean 'night/1'?"},
           {"work retry --failing", "troupe work retry --batch=night"}}) {
    session.type(line);
    EXPECT_TRUE(shows(session.err, advice)) << line;
  }
  EXPECT_EQ(session.type("work retry --pool countr -q"), ExitCode::unknown);
  EXPECT_EQ(session.type("work retry --pool counter -q"), ExitCode::done);
}

TEST(WorkShow, TellsTheAttemptsAsTextAndOutlinesThemForAnObserver) {
  HistorySession session;
  const base::WallTime start{24h};
  control::JobStatus job{.id = "night/7", .state = "failing", .omitted_attempts = 3};
  job.attempts = {{1, "failed", "n1", start, start + 2s, "no \033[2J font", "a\n\033]0;b\n", true},
                  {5, "timed_out", "n2", start, start + 90s, "too slow", "", true},
                  {1, "lost", "n3", std::nullopt, start, "its node died"}};
  session.answer<control::OutlineWork>({.row = night_row(), .job = job});
  EXPECT_EQ(session.type("work show night/7"), ExitCode::done);
  EXPECT_TRUE(shows(session.err, "hidden"));
  EXPECT_TRUE(shows(session.out, "1  1970-01-02T00:00:00Z         n1     2.0s  failed     no "));
  EXPECT_LT(session.out.find("omitted"), session.out.find("too slow"));
  EXPECT_LT(session.out.find("too slow"), session.out.find("retried"));
  EXPECT_LT(session.out.find("retried"), session.out.find("its node died"));
  EXPECT_TRUE(shows(session.out, "  | a\n  |  ]0;b\n"));
  EXPECT_FALSE(shows(session.out, "\033"));
}

TEST(AskForAStream, NeverSaysThatTheHandlerHasNotRun) {
  HistorySession session;
  control::KindRow& kind = session.cluster.types.kinds.front();
  kind.messages.push_back({"Watch", "Stream"});
  kind.structs.insert(kind.structs.end(), {{"Watch", {}}, {"Stream", {{"source", "ref"}}}});
  session.cluster.on_message = [](const Request&) { return testing::reply_with(0); };
  EXPECT_EQ(session.type("ask hits Watch"), ExitCode::in_doubt) << session.err;
  EXPECT_TRUE(shows(session.err, "may have run"));
}

TEST(WorkShow, AsksTheWorkersHowLongAJobHasBeenQuiet) {
  HistorySession session;
  control::WorkRow row = night_row();
  row.state = "running";
  session.answer<control::ShowWork>({.row = row});
  session.answer<control::RunningJobs>(
      {{{.quiet_ms = 9'000, .job = "night/6"},
        {.quiet_ms = 7'000, .is_stopping = true, .job = row.job}}});
  session.type("work show night/7");
  EXPECT_TRUE(shows(session.out, "7s\noverdue "));
}

TEST(WorkShow, ARefusedScheduleStandsOutEverywhere) {
  HistorySession session;
  const control::WorkRow row{.id = "hits@Night/",
                             .kind = "reminder",
                             .state = "waiting",
                             .schedule = "0 3 * * *",
                             .last_outcome = "refused",
                             .last_why = "no folder",
                             .last_ago_ms = 5'000};
  session.answer<control::ListWork>({{row}});
  session.answer<control::ShowWork>({.row = row, .runs = {{1, "refused", "n3"}}});
  session.cluster.why.reminders = {
      {.last_outcome = "refused", .last_why = "no folder", .last_ago_ms = 5'000}};
  for (const char* line : {"work ls", "why hits", "work show hits@Night/"}) {
    session.type(line);
    EXPECT_TRUE(shows(session.out, "last run REFUSED 5s ago: no folder")) << line;
  }
  EXPECT_TRUE(shows(session.out, "n3"));
}

TEST(WorkCancel, SendsTheFilterOfTheListAndNeverAsksForWholeBatchesByIt) {
  HistorySession session;
  control::WorkFilter listed;
  session.on<control::ListWork>([&](const control::ListWork& request) {
    listed = request.filter;
    return control::WorkPage{};
  });
  session.on<control::CancelWork>([&](const control::CancelWork& request) {
    EXPECT_EQ(request.filter, listed);
    EXPECT_FALSE(request.all);
    return control::WorkChanged{.matched = 4, .changed = 4, .jobs = 4};
  });
  for (const std::string filter :
       {"--waiting", "--batch a --kind job", "--batch a*", "--node n2 --since 1h",
        "--batch a --until 2200-01-01", "--sender system/batch/a"}) {
    session.type("work ls " + filter);
    EXPECT_EQ(session.type("work cancel --all " + filter), ExitCode::done) << filter;
    EXPECT_EQ(session.out, "cancelled 4 of 4 that match: 4 jobs\n");
  }
}

TEST(WorkCancel, NamesTheLaterStagesBeforeItEndsThem) {
  HistorySession session;
  session.handlers[base::fnv1a("CancelWork")] = [](const Request& request) {
    return base::from_wire<control::CancelWork>(request.body).value().is_dry_run
               ? testing::reply_with(
                     control::WorkChanged{.later_stages = {{"b", "p", 50}, {"c", "p", 1}}})
               : testing::refusal(base::Errc::unavailable, "the real one has failed");
  };
  EXPECT_EQ(session.type("work cancel --prefix a"), ExitCode::try_again);
  EXPECT_TRUE(
      session.err.starts_with("2 later stages end too, with 51 jobs: b (50 jobs), c (1 job)\n"));
}

TEST(WorkRun, AsksForARunBeforeItsTime) {
  HistorySession session;
  session.on<control::RetryWork>([](const control::RetryWork& request) {
    const std::uint64_t changed = request.runs_now ? 1 : 0;
    return control::WorkChanged{.matched = 1, .changed = changed, .schedules = changed};
  });
  session.type("work retry a@B/");
  EXPECT_TRUE(shows(session.err, "troupe work run a@B/"));
  session.type("work run a@B/");
  EXPECT_EQ(session.out, "started 1 of 1 that matches: 1 schedule\n");
}

TEST(WorkPause, FailsForAnUnknownPoolAndForSilentNodes) {
  HistorySession session;
  const control::PoolRule paused{"countr", base::WallTime{}};
  session.answer<control::SteerPool>({.after = paused});
  EXPECT_EQ(session.type("work pause countr"), ExitCode::unknown);
  EXPECT_TRUE(shows(session.err, "did you mean 'counter'?"));
  EXPECT_TRUE(shows(session.err, "troupe work resume countr"));
  control::PoolSteered silent{.after = paused, .unanswered = {"n3"}};
  silent.is_known = true;
  session.answer<control::SteerPool>(silent);
  EXPECT_EQ(session.type("work pause countr"), ExitCode::partly_done);
  EXPECT_TRUE(shows(session.err, "n3 did not answer"));
  EXPECT_EQ(session.type("work resume countr"), ExitCode::negative);
  for (const char* line : {"work pause", "work pause a --batch b", "work limit a --running=-1",
                           "work limit a --running 1.5", "work limit a --per-second nan"}) {
    EXPECT_EQ(session.type(line), ExitCode::usage) << line;
  }
}

TEST(WorkPause, ShowsWhereverThePoolDoes) {
  HistorySession session;
  const control::PoolRule rule{"render/*", session.cluster.clock.wall_now() - 5min, 4, 0.5};
  session.answer<control::WorkLoad>({{{.receiver = rule.pool, .rule = rule}}});
  session.answer<control::ListWork>({.rules = {rule}});
  session.answer<control::Top>({});
  for (const char* line : {"work ls", "status", "top", "work limit render/a"}) {
    EXPECT_EQ(session.type(line), ExitCode::done) << line;
    EXPECT_TRUE(shows(session.out, "was paused 5m00s ago, runs at most 4 jobs at a time, and"));
  }
}

TEST(WorkPause, OfManyPoolsDoesNotFloodTheStatus) {
  HistorySession session;
  control::WorkLoadReply load;
  for (int i = 0; i < 300; ++i) {
    const control::PoolRule rule{"render/" + std::to_string(i), session.cluster.clock.wall_now()};
    load.receivers.push_back({.receiver = rule.pool, .rule = rule});
  }
  session.answer<control::WorkLoad>(load);
  EXPECT_EQ(session.type("status"), ExitCode::done);
  EXPECT_TRUE(shows(session.out, "290 more pools have a pause or a limit"));
  EXPECT_EQ(session.out.find("render/10 "), std::string::npos);
}

control::BatchStatus blocked_join() {
  control::BatchStatus batch{.id = "join", .to = "hits", .size = 1, .is_closed = true};
  batch.failure = "retry that batch";
  batch.start = {.state = "blocked", .awaited_count = 3, .awaited = {{"parts", "failed"}}};
  return batch;
}

TEST(WorkSubmit, SendsAPlanOnlyWithTheFirstPartAndOnlyIfThereIsOne) {
  HistorySession session;
  control::BatchPlan plan;
  session.on<control::PlanBatch>([&](const control::PlanBatch& request) {
    plan = request.plan;
    return control::BatchSubmitted{.next = "n"};
  });
  session.answer<control::SubmitBatch>({.status = blocked_join()});
  const std::string line = R"({"text": ")" + std::string(530'000, 'x') + "\"}\n";
  EXPECT_EQ(session.run({"work", "submit", "--after", "a", "later", "Go", "--each-line",
                         "--after=b", "--allow-unhosted", "--start-at", "1970-01-02 01:00",
                         "--start-within=1h", "--running-max=4"},
                        line + line),
            ExitCode::done);
  EXPECT_EQ(plan, (control::BatchPlan{{}, base::WallTime{25h}, 1h, 4, {"a", "b"}}));
  EXPECT_TRUE(shows(session.out, "is blocked: it waits for parts (failed) and 2 more"));
  EXPECT_EQ(session.type("work submit later Go {} --allow-unhosted --delay 0s"), ExitCode::done);
  std::vector<bool> are_plans;
  are_plans.reserve(session.cluster.messages.size());
  for (const Request& request : session.cluster.messages) {
    are_plans.push_back(request.type == base::fnv1a("PlanBatch"));
  }
  EXPECT_EQ(are_plans, (std::vector<bool>{true, false, false}));
  for (const std::string wrong : {"--delay soon", "--delay=-1s", "--start-at 1h", "--after a/",
                                  "--delay 1h --start-at 2027-01-04", "--running-max=-1"}) {
    EXPECT_EQ(session.type("work submit later Go {} --allow-unhosted " + wrong), ExitCode::usage)
        << wrong;
  }
}

TEST(WorkSubmit, SaysThatItsIdHasFinished) {
  HistorySession session;
  session.answer<control::SubmitBatch>({.was_over = true});
  const std::string submit = "work submit later Go {} --allow-unhosted --id night";
  EXPECT_EQ(session.type(submit), ExitCode::done);
  EXPECT_TRUE(shows(session.out, "night had already finished, so nothing runs"));
  session.type(submit + " -o jsonl");
  EXPECT_TRUE(shows(session.out, R"("was_over":true)"));
  session.type(submit + " -o name");
  EXPECT_EQ(session.out, "night\n");
  EXPECT_TRUE(shows(session.err, "already finished"));
}

TEST(WorkSubmit, NamesTheBatchInAnyErrorAfterItsFirstPart) {
  HistorySession session;
  session.handlers[base::fnv1a("SubmitBatch")] = [&](const Request& /*unused*/) {
    return session.cluster.messages.size() == 1
               ? testing::reply_with(control::BatchSubmitted{.next = "n", .status = {.size = 1}})
               : testing::refusal(base::Errc::already_exists, "it is closed");
  };
  const std::string line = R"({"text": ")" + std::string(530'000, 'x') + "\"}\n";
  EXPECT_EQ(
      session.run({"work", "submit", "later", "Go", "--each-line", "--allow-unhosted", "--id=a"},
                  line + line),
      ExitCode::negative);
  EXPECT_TRUE(shows(session.err, "the batch a has 1 job so far"));
}

TEST(WorkList, ShowsWhatABatchWaitsFor) {
  HistorySession session;
  control::BatchStatus later{.id = "later", .to = "mailers", .size = 1, .is_closed = true};
  later.start = {.state = "scheduled", .time = session.cluster.clock.wall_now() + 1h};
  session.keep_batches({blocked_join(), later});
  session.answer<control::ShowBatch>(blocked_join());
  session.answer<control::ShowWork>({.row = {.kind = "job", .state = "blocked", .job = "join/0"}});
  session.answer<control::ListWork>({.total = 2, .receivers = {{.scheduled = 1, .blocked = 1}}});
  session.answer<control::Top>({});
  session.cluster.why.work = control::ReceiverLoad{};
  for (const char* line :
       {"work ls", "work show --batch join", "work show join/0", "top", "why hits"}) {
    EXPECT_EQ(session.type(line), ExitCode::done) << line;
    EXPECT_TRUE(shows(session.out, "blocked")) << line;
    EXPECT_TRUE(shows(session.out, "parts (failed) and 2 more")) << line;
    EXPECT_FALSE(shows(session.out, "retry that batch")) << line;
  }
  session.type("work ls");
  EXPECT_TRUE(shows(session.out, "Z, in 1h00m"));
  EXPECT_TRUE(shows(session.out, "SCHEDULED  BLOCKED"));
}

TEST(WorkSubmit, SaysWhatTheBatchBeforeItReallyDoes) {
  HistorySession session;
  control::BatchStatus join = blocked_join();
  join.start = {.state = "blocked", .awaited_count = 1, .awaited = {{"parts", "working"}}};
  session.answer<control::PlanBatch>({.status = join});
  session.answer<control::ShowBatch>(join);
  const std::string submit = "work submit later Go {} --allow-unhosted --after parts";
  session.type(submit);
  EXPECT_TRUE(shows(session.out, "parts (not over)"));
  control::BatchStatus parts{.id = "parts", .to = "hits", .size = 1, .is_closed = true};
  parts.start = {.state = "scheduled"};
  session.keep_batches({join, parts});
  for (const std::string line : {submit.c_str(), "work ls", "work show --batch join"}) {
    session.type(line);
    EXPECT_TRUE(shows(session.out, "parts (scheduled)")) << line;
  }
  parts.is_closed = false;
  session.keep_batches({parts});
  session.type(submit);
  EXPECT_TRUE(shows(session.out, "parts (open)"));
  EXPECT_TRUE(shows(session.err, "submit all of it again with --id=parts"));
}

TEST(WorkSubmit, SaysThatItsBatchIsCancelled) {
  HistorySession session;
  control::BatchStatus batch = blocked_join();
  batch.is_cancelled = true;
  batch.failure = "the one before";
  const std::string submit = "work submit later Go {} --allow-unhosted --id join";
  session.answer<control::SubmitBatch>({.status = batch});
  EXPECT_EQ(session.type(submit), ExitCode::negative);
  EXPECT_TRUE(shows(session.out, "was cancelled at once, so no job begins: the one before"));
  session.answer<control::SubmitBatch>({.status = {.is_cancelled = true}});
  EXPECT_EQ(session.type(submit + " -o name"), ExitCode::negative);
  EXPECT_TRUE(shows(session.err, "or of a prefix of it"));
  session.answer<control::SubmitBatch>({.status = batch, .was_over = true});
  EXPECT_EQ(session.type(submit), ExitCode::negative);
  EXPECT_TRUE(shows(session.out, "join was cancelled, so nothing runs"));
  EXPECT_EQ(session.type(submit + " -q"), ExitCode::negative);
  EXPECT_TRUE(shows(session.err, "join was cancelled, so nothing runs"));
}

TEST(WorkSubmit, TakesATimeWithoutSecondsAndNotesThatItHasPassed) {
  HistorySession session;
  control::BatchPlan plan;
  const base::WallTime soon = session.cluster.clock.wall_now() + 990ms;
  session.on<control::PlanBatch>([&](const control::PlanBatch& request) {
    plan = request.plan;
    control::BatchSubmitted reply;
    reply.status.start = {.state = "scheduled", .time = soon};
    return reply;
  });
  const std::string submit = "work submit later Go {} --allow-unhosted ";
  for (const char* time :
       {"1970-01-02T01:00Z", "1970-01-02T02:00+01:00", "1970-01-02T00:00-01:00"}) {
    EXPECT_EQ(session.type(submit + "--start-at " + time), ExitCode::done) << time;
    EXPECT_EQ(plan.start_at, base::WallTime{25h}) << time;
  }
  EXPECT_TRUE(shows(session.out, ", in 1s"));
  session.type(submit + "--start-at 1960-01-01");
  EXPECT_TRUE(shows(session.err, "has passed, so the batch begins at once"));
  session.type(submit + "--start-at 1960-01-01 --start-within 1h");
  EXPECT_TRUE(shows(session.err, "not_started"));
  session.type(submit + "--start-at 2200-01-01");
  EXPECT_FALSE(shows(session.err, "has passed"));
  EXPECT_EQ(session.type(submit + "--start-within 0s"), ExitCode::usage);
}

TEST(WorkList, LeavesOutFailuresThatARetryHasEmptied) {
  HistorySession session;
  control::EndedJobs ended;
  ended.failures = {{.text = "too late"}};
  session.answer<control::ListEndedJobs>(ended);
  session.type("work ls");
  EXPECT_FALSE(shows(session.out, "Failed jobs"));
  ended.failures.push_back({.text = "busy", .attempts = 1});
  session.answer<control::ListEndedJobs>(ended);
  session.type("work ls");
  EXPECT_TRUE(shows(session.out, "busy"));
  EXPECT_FALSE(shows(session.out, "too late"));
}

TEST(WorkList, CallsADeadlockOne) {
  HistorySession session;
  session.cluster.why.state = "deadlock";
  session.type("why hits");
  EXPECT_TRUE(shows(session.out, " is in a deadlock: "));
}

TEST(WorkResults, WaitForTheEndAndComeInPagesForTheJobThatReads) {
  HistorySession session;
  session.environment["TROUPE_JOB_ID"] = "film/0";
  session.answer<control::ShowBatch>(blocked_join());
  int looks = 0;
  session.on<control::ReadBatchInOrder>([&](const control::ReadBatchInOrder& request) {
    EXPECT_EQ(request.job, "film/0");
    EXPECT_TRUE(request.waits);
    if (++looks < 3) {
      return control::BatchResults{.status = blocked_join()};
    }
    const control::BatchResult result{.index = request.from,
                                      .reply = base::to_wire(std::string{"a\n"}),
                                      .reason = request.from == 2 ? "not_started" : ""};
    return control::BatchResults{{result}, request.from + 1, request.from == 3};
  });
  EXPECT_EQ(session.type("work results join --from 1 --limit 1"), ExitCode::done);
  EXPECT_EQ(session.out, R"({"index":1,"position":0,"id":"join/1","reply":"a\n"})"
                         "\n");
  EXPECT_EQ(session.err,
            "the batch is blocked: it waits for parts (failed) and 2 more\n"
            "it goes on once this has succeeded: troupe work retry --batch=parts\n");
  EXPECT_EQ(session.type("work results join"), ExitCode::partly_done);
  EXPECT_TRUE(shows(session.out, "join/3"));
  EXPECT_EQ(session.type("work results join --raw"), ExitCode::partly_done);
  EXPECT_EQ(session.out, "a\na\n");
  EXPECT_TRUE(shows(session.err, "the job join/2 has no reply"));
  session.on<control::ReadBatch>([](const control::ReadBatch& request) {
    return control::BatchResults{.is_over = true,
                                 .status = {.failed = request.job == "film/0" ? 0U : 1U}};
  });
  EXPECT_EQ(session.type("work wait join"), ExitCode::done);
}

TEST(WorkResults, NeverMixTwoBatchesOfOneId) {
  HistorySession session;
  session.answer<control::ShowBatch>({});
  const control::BatchResults other{{{}}, 1, true, {.created = base::WallTime{1h}}};
  session.answer<control::ReadBatchInOrder>(other);
  session.answer<control::ReadBatch>(other);
  for (const char* line : {"work results a", "work wait a"}) {
    EXPECT_EQ(session.type(line), ExitCode::unknown) << line;
    EXPECT_EQ(session.out, "");
  }
}

TEST(WorkCancel, TakesAPrefixAlone) {
  HistorySession session;
  session.on<control::CancelWork>([](const control::CancelWork& request) {
    EXPECT_EQ(request.filter, control::WorkFilter{.sender = "system/batch/crawl/"});
    return control::WorkChanged{.changed = 5, .unanswered = {"n3"}, .batches = {"crawl/1"}};
  });
  EXPECT_EQ(session.type("work cancel --prefix crawl/"), ExitCode::partly_done);
  EXPECT_EQ(session.out, "cancelled 5 jobs of 1 batch: crawl/1\n");
  EXPECT_EQ(session.run({"work", "cancel", "--prefix", "", "--all"}), ExitCode::usage);
  EXPECT_EQ(session.type("work cancel --prefix a --failing"), ExitCode::usage);
}

control::ScheduleStatus nightly_schedule(const std::string& outcome) {
  return {.name = "nightly",
          .to = "reports",
          .message = "Report",
          .cron = "0 3 * * *",
          .runs = {{.outcome = outcome, .batch = "schedule/nightly/1", .why = "no paper"}}};
}

TEST(Schedule, IsSetWithTheOptionsOfASubmit) {
  HistorySession session;
  control::SetSchedule order;
  session.on<control::SetSchedule>([&](const control::SetSchedule& request) {
    order = request;
    return control::ScheduleChanged{.is_new = true};
  });
  const auto set = [&](const std::string& input) {
    return session.run(
        {"schedule", "set", "nightly", "0 3 * * *", "--zone", "Europe/Berlin", "later", "Go",
         "--each-line", "--allow-unhosted", "--attempts=3", "--overlap", "--start-within=1h"},
        input);
  };
  EXPECT_EQ(set("{}\n{}\n"), ExitCode::done);
  EXPECT_EQ(session.cluster.messages.at(0).target, "system/schedule/nightly");
  EXPECT_EQ(order.cron + order.zone, "0 3 * * *Europe/Berlin");
  EXPECT_EQ(order.messages.size(), 2U);
  EXPECT_EQ(order.options,
            (control::ScheduleOptions{.attempts = 3, .start_within = 1h, .overlaps = true}));
  EXPECT_EQ(set(""), ExitCode::payload);
  EXPECT_EQ(set(R"({"text": ")" + std::string(530'000, 'x') + "\"}\n"), ExitCode::payload);
  for (const char* line : {"schedule set a @daily later Go", "schedule show a/",
                           "schedule set a @daily later Go {} --delay 1h"}) {
    EXPECT_EQ(session.type(line), ExitCode::usage) << line;
  }
  EXPECT_EQ(session.cluster.messages.size(), 1U);
}

TEST(Schedule, IsShownWithoutItsMessagesToALimitedKey) {
  HistorySession session;
  session.answer<control::ShowSchedule>(nightly_schedule("failed"));
  EXPECT_EQ(session.type("schedule show nightly"), ExitCode::done);
  EXPECT_TRUE(shows(session.out, "troupe work retry --batch=schedule/nightly/1"));
  EXPECT_TRUE(shows(session.err, "hidden"));
  EXPECT_EQ(session.type("schedule rm nightly"), ExitCode::not_allowed);
}

TEST(Schedule, TellsWhyARunDoesNotEnd) {
  HistorySession session;
  control::ScheduleStatus stored = nightly_schedule("working");
  stored.runs.front().why.clear();
  session.answer<control::ListSchedules>({std::vector<control::ScheduleStatus>(30, stored)});
  EXPECT_EQ(session.type("schedule ls"), ExitCode::done);
  EXPECT_EQ(session.err, "");
  EXPECT_EQ(session.cluster.messages.size(), 1U);
  control::ScheduleStatus living = nightly_schedule("working");
  living.options.backoff = 10min;
  session.answer<control::ShowSchedule>(living);
  session.type("schedule ls");
  EXPECT_TRUE(shows(session.out, "no paper"));
  EXPECT_EQ(session.cluster.messages.size(), 21U);
  session.type("schedule show nightly");
  for (const char* part : {"is not over: no paper", " 10m\n", " 7d\n", "ENDED"}) {
    EXPECT_TRUE(shows(session.out, part)) << part;
  }
}

TEST(Schedule, AsksForQuotesAroundItsCronText) {
  HistorySession session;
  EXPECT_EQ(session.type("schedule set a 0 3 * * * later Go {}"), ExitCode::usage);
  EXPECT_TRUE(shows(session.err, "in quotes"));
  EXPECT_EQ(session.type("schedule set a @daily later Go {} more"), ExitCode::usage);
  EXPECT_FALSE(shows(session.err, "in quotes"));
}

TEST(Schedule, StandsOutInTheListOfWorkAfterABadRun) {
  HistorySession session;
  for (const std::string outcome : {"failed", "refused", "skipped", "succeeded", "working"}) {
    const bool is_bad = outcome != "succeeded" && outcome != "working";
    const control::ScheduleCheck check{"nightly", is_bad ? outcome : "", is_bad ? "no paper" : ""};
    session.answer<control::ListSchedules>(
        {.schedules = {nightly_schedule(outcome)}, .checks = {check}});
    session.type("work ls");
    EXPECT_EQ(static_cast<bool>(shows(session.out, "no paper; see troupe schedule show nightly")),
              is_bad)
        << outcome;
    session.type("schedule ls");
    EXPECT_TRUE(shows(session.out, outcome));
  }
  session.answer<control::RetryWork>({});
  session.type("work run nightly");
  EXPECT_TRUE(shows(session.err, "is the name of a schedule"));
  session.type("__complete schedule run ni");
  EXPECT_EQ(session.out, "nightly\t0 3 * * *: Report for reports\n");
  session.type("__complete schedule set nightly @daily hits Inc");
  EXPECT_TRUE(session.out.starts_with("Increment\t"));
}

TEST(WorkIds, AreInEventsAndCompleted) {
  HistorySession session;
  session.answer<control::Events>({{{.what = "failure", .job = "night/7"}}});
  session.type("events");
  EXPECT_TRUE(shows(session.out, "night/7"));
  session.answer<control::ListWork>({{night_row()}});
  session.answer<control::ListEndedJobs>({{{"night/1", "failed", "renderers", "Render"}}});
  session.type("__complete work show ni");
  EXPECT_EQ(session.out, "night/1\tRender, failed\nnight/7\tRender, failing\n");
}

}  // namespace
}  // namespace troupe::cli
