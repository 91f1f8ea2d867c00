#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>

#include "cli/payload/json.hpp"
#include "cli/payload/wire_json.hpp"
#include "cli/testing/session.hpp"
#include "transport/frame.hpp"

namespace troupe::cli {
namespace {

using testing::Session;

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

Value parsed(const std::string& text) {
  const auto value = parse_json(text);
  EXPECT_TRUE(value.ok()) << text;
  return value.value_or(Value{});
}

/// A cluster with three jobs, which answers in pages of two.
struct WorkSession : Session {
  WorkSession() {
    cluster.on_control = [this](const Request& request) {
      if (request.type == base::fnv1a("ListBatches")) {
        return batches;
      }
      if (request.type == base::fnv1a("ListEndedJobs")) {
        return testing::reply_with(control::EndedJobs{});
      }
      if (request.type != base::fnv1a("ListWork")) {
        changes.push_back(*base::from_wire<control::CancelWork>(request.body));
        return testing::reply_with(control::WorkChanged{3, 2, {row("a@1.1")}, {}, unknown});
      }
      const auto list = *base::from_wire<control::ListWork>(request.body);
      control::WorkPage page{{row("a@1.1"), row("a@1.2")}, "a@1.2", 3};
      page.receivers = {{"renderers", "job", 0, 0, 3, 0, 61'000}};
      page.failures = {{"renderers", "Render", "disk # is\033 full", "disk 3 is full", 3, "a@1.1"}};
      return testing::reply_with(
          list.after.empty() ? page : control::WorkPage{.rows = {row("b@1.1")}, .unknown = unknown});
    };
  }
  static control::WorkRow row(const char* id) {
    return {id, "job", "failing", "a", "renderers", "Render"};
  }

  std::vector<control::CancelWork> changes;
  Answer batches = testing::reply_with(control::BatchList{});
  std::vector<std::string> unknown;
};

TEST(Ask, AdvisesARepeatOnlyIfThatIsSafe) {
  Session session;
  session.cluster.on_message = [](const Request& /*unused*/) {
    return Answer{Failure{FailureKind::may_have_run, base::Outcome::expired, ""}};
  };
  const auto advice = [&](const std::vector<std::string>& words) {
    const ExitCode code = session.run(words);
    EXPECT_EQ(code, contains(session.err, "is safe") ? ExitCode::try_again : ExitCode::in_doubt);
    return session.err;
  };
  EXPECT_PRED2(contains, advice({"ask", "people", "Create", R"({"email": "ada@example.org"})"}),
               "send the same request again");
  EXPECT_PRED2(contains, advice({"ask", "hits", "Get"}), "send the same request again");
  EXPECT_PRED2(contains, advice({"ask", "hits", "Increment", "{}"}), "check the result");
}

TEST(Work, ListsAllPagesAndSumsThemUp) {
  WorkSession session;
  EXPECT_EQ(session.run({"work", "ls"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "renderers  job         0        0        3")) << session.out;
  EXPECT_TRUE(contains(session.out, "disk # is  full")) << session.out;
  EXPECT_EQ(session.run({"work", "ls", "-o", "json"}), ExitCode::done);
  EXPECT_EQ(parsed(session.out).find("rows")->list()->size(), 3U);
  EXPECT_EQ(session.run({"work", "ls", "-o", "name", "--limit", "2"}), ExitCode::done);
  EXPECT_EQ(session.out, "a@1.1\na@1.2\n");
  EXPECT_TRUE(contains(session.err, "--after a@1.2"));
}

TEST(Work, ShowsBatchesAndNeverTakesARefusalForNone) {
  WorkSession session;
  session.batches = testing::reply_with(control::BatchList{
      {{"old", "pool", "Go", 2, 2, 0, 0, true}, {"new\033", "pool", "Go", 9, 3, 1, 0, true}}});
  EXPECT_EQ(session.run({"work", "ls"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "new\\x1b  pool  Go       working   4/9")) << session.out;
  EXPECT_LT(session.out.find("new"), session.out.find("old"));
  EXPECT_EQ(session.run({"work", "ls", "--to", "other", "-o", "json"}), ExitCode::done);
  EXPECT_EQ(*parsed(session.out).find("batches"), Value{Value::List{}});
  session.batches = Failure{FailureKind::not_run, base::Outcome::refused, ""};
  EXPECT_EQ(session.run({"work", "ls", "-o", "json"}), ExitCode::partly_done);
  EXPECT_TRUE(parsed(session.out).find("batches")->is_null());
  EXPECT_TRUE(contains(session.err, "the batches are unknown")) << session.err;
}

TEST(Work, WritesJsonFromTheWireAsFromValues) {
  for (const char* text :
       {R"({"a":[1,-2,true,null,{}],"b\n":"x\"\\ \u007f\u0085é","c":[]})", "[1,2.50]",
        "18446744073709551615", "-9223372036854775808"}) {
    std::string out = ">";
    EXPECT_TRUE(append_json(out, encode_untyped(parsed(text))).ok());
    EXPECT_EQ(out, ">" + to_json(parsed(text)));
  }
  std::string out;
  EXPECT_FALSE(append_json(out, base::as_bytes("\x92\x01")).ok());
  EXPECT_EQ(out, "");
  WorkSession session;
  session.run({"work", "ls", "-o", "json"});
  const Value all = parsed(session.out);
  for (const Value& row : *all.find("rows")->list()) {
    out += to_json(row) + "\n";
  }
  session.run({"work", "ls", "-o", "jsonl"});
  EXPECT_EQ(session.out, out);
}

TEST(Work, RepeatsAPartWhoseAnswerIsLostButNoRetry) {
  Session session;
  const Answer lost = Failure{FailureKind::may_have_run, base::Outcome::node_lost, ""};
  const auto& sent = session.cluster.messages;
  session.cluster.on_message = [&](const Request& /*unused*/) {
    return sent.size() < 3 ? lost : testing::reply_with(control::BatchSubmitted{});
  };
  EXPECT_EQ(session.run({"work", "submit", "later", "Go", "{}", "--allow-unhosted"}),
            ExitCode::done);
  ASSERT_EQ(sent.size(), 3U);
  EXPECT_EQ(std::tie(sent[0].target, sent[0].body), std::tie(sent[2].target, sent[2].body));
  session.cluster.on_message = [&](const Request& request) {
    return request.type == base::fnv1a("RetryBatch")
               ? lost
               : testing::reply_with(control::BatchStatus{.size = 1, .failed = 1});
  };
  EXPECT_EQ(session.run({"work", "retry", "--batch", "b"}), ExitCode::try_again);
  EXPECT_EQ(sent.size(), 5U);
}

TEST(Work, SendsPartsTogetherAndAgainIfTheBatchHasForgottenALabel) {
  Session session;
  std::vector<std::string> afters;
  session.cluster.on_message = [&](const Request& request) -> Answer {
    afters.push_back(base::from_wire<control::SubmitBatch>(request.body).value().after.substr(0, 1));
    if (afters.back() == "@") {
      return testing::refusal(base::Errc::not_found, "forgotten");
    }
    return testing::reply_with(control::BatchSubmitted{.next = "n"});
  };
  const std::string line = R"({"text": ")" + std::string(530'000, 'x') + "\"}\n";
  EXPECT_EQ(session.run({"work", "submit", "later", "Go", "--each-line", "--allow-unhosted"},
                        line + line + line),
            ExitCode::done);
  EXPECT_EQ(afters, (std::vector<std::string>{"", "n", "@", "n"}));
  EXPECT_EQ(session.cluster.requests_at_once_max, 2U);
}

TEST(Work, SubmitsNothingOfATableWithABadRow) {
  Session session;
  EXPECT_EQ(session.run({"work", "submit", "later", "Go", "--each-line", "--allow-unhosted"},
                        "file,width:int\na,1\nb,wide\n"),
            ExitCode::payload);
  EXPECT_TRUE(contains(session.err, "line 3: width: expected int, got 'wide'")) << session.err;
  EXPECT_TRUE(contains(session.err, "nothing was submitted")) << session.err;
  EXPECT_TRUE(session.cluster.messages.empty());
}

/// A cluster whose batch fails in this way for ten minutes, and then stores the job.
struct FailingSubmit : Session {
  ExitCode submit(const base::Result<Answer>& failure) {
    const base::TimePoint start = cluster.clock.now();
    cluster.on_message = [&](const Request& /*unused*/) -> base::Result<Answer> {
      waited = cluster.clock.now() - start;
      if (waited < std::chrono::minutes{10}) {
        return failure;
      }
      return testing::reply_with(control::BatchSubmitted{});
    };
    return run({"work", "submit", "later", "Go", "{}", "--allow-unhosted"});
  }

  base::Duration waited{};
};

TEST(Work, WaitsForABatchThatIsAway) {
  FailingSubmit session;
  for (const base::Errc code :
       {base::Errc::unavailable, base::Errc::timed_out, base::Errc::closed}) {
    EXPECT_EQ(session.submit(testing::refusal(code, "not now")), ExitCode::done);
    EXPECT_EQ(session.submit(base::Error{code, "no node"}), ExitCode::done);
  }
}

TEST(Work, RepeatsOnlyBrieflyAfterAnExceptionOrARefusedKey) {
  FailingSubmit session;
  const Answer thrown =
      Failure{FailureKind::may_have_run, base::Outcome::stopped, "a bug", base::Errc::internal};
  EXPECT_EQ(session.submit(thrown), ExitCode::in_doubt);
  EXPECT_EQ(session.waited, std::chrono::seconds{30});
  EXPECT_EQ(session.submit(base::Error{base::Errc::refused, "revoked"}), ExitCode::not_allowed);
  EXPECT_EQ(session.waited, std::chrono::seconds{30});
}

TEST(Work, NotesABreakOnceAndItsEnd) {
  FailingSubmit session;
  ASSERT_EQ(session.submit(base::Error{base::Errc::unavailable, "no node"}), ExitCode::done);
  EXPECT_TRUE(contains(session.err, "(no node); trying again")) << session.err;
  EXPECT_EQ(session.err.find("trying again"), session.err.rfind("trying again"));
  EXPECT_TRUE(contains(session.err, "the cluster answers again")) << session.err;
}

TEST(Work, DoesNotWaitForAClusterThatHasNeverAnswered) {
  Session session;
  session.cluster.connection_errors = {{base::Errc::unavailable, "no node"}};
  EXPECT_EQ(session.run({"work", "wait", "film-7"}), ExitCode::unreachable);
  EXPECT_FALSE(contains(session.err, "trying again")) << session.err;
}

TEST(Work, SaysThatAClusterHasNoBatches) {
  Session session;
  session.cluster.on_message = [](const Request& /*unused*/) {
    return Answer{Failure{FailureKind::not_run, base::Outcome::no_such_actor, ""}};
  };
  EXPECT_EQ(session.run({"work", "wait", "film-7"}), ExitCode::version);
  EXPECT_TRUE(contains(session.err, "--store")) << session.err;
  EXPECT_EQ(session.cluster.messages.size(), 1U);
}

TEST(Work, SaysWhatIsUnknown) {
  WorkSession session;
  session.unknown = session.cluster.why.unknown = {"the store is slow"};
  for (const std::vector<std::string>& words : std::vector<std::vector<std::string>>{
           {"work", "ls", "-o", "jsonl", "-q"}, {"work", "retry", "--all"}, {"why", "hits"}}) {
    EXPECT_EQ(session.run(words), ExitCode::partly_done);
    EXPECT_TRUE(contains(session.err, "the store is slow")) << session.err;
  }
}

TEST(Work, ChangesNothingWithoutASelection) {
  WorkSession session;
  EXPECT_EQ(session.run({"work", "cancel"}), ExitCode::usage);
  EXPECT_EQ(session.run({"work", "retry", "--dry-run"}), ExitCode::usage);
  EXPECT_EQ(session.run({"work", "cancel", "--kind", "job", "--key", ""}), ExitCode::usage);
  EXPECT_EQ(session.run({"work", "cancel", "--kind", "job", "--older-than", "0s"}), ExitCode::usage);
  EXPECT_TRUE(session.changes.empty());
  EXPECT_EQ(session.run({"work", "cancel", "--quiet-for", "2m", "--dry-run"}),
            ExitCode::done);
  EXPECT_TRUE(session.out.starts_with("would cancel 2 of 3 that match")) << session.out;
  EXPECT_EQ(session.changes.at(0).filter, control::WorkFilter{.quiet_ms = 120'000});
  EXPECT_TRUE(session.changes.at(0).is_dry_run);
}

TEST(Status, IsATable) {
  Session session;
  EXPECT_EQ(session.run({"status"}), ExitCode::done);
  EXPECT_EQ(session.out,
            "cluster demo   ready   2/3 nodes   epoch 41\n"
            "NODE  STATE    ADDRESS               ACTORS  MSG/S  MBOX     UP\n"
            "n1    up       tcp://127.0.0.1:7401     412   8.1k     3  2h13m\n"
            "n2    up       tcp://127.0.0.1:7402     398   7.9k     0  2h13m\n"
            "n3    leaving  tcp://127.0.0.1:7403       -      -     -      -\n");
  EXPECT_EQ(session.err, "");
}

TEST(Status, ShowsConditionsAndCountsNoSilentNode) {
  Session session;
  session.cluster.status.members[0].conditions = {{"store_slow", 40'000, "it takes long"}};
  session.cluster.status.unanswered = {"n2"};
  EXPECT_EQ(session.run({"status"}), ExitCode::done);
  EXPECT_TRUE(session.out.ends_with("n1: store_slow for 40s: it takes long\nn2: did not answer\n"))
      << session.out;
  EXPECT_EQ(session.run({"wait", "--for", "nodes=2"}), ExitCode::try_again);
  EXPECT_TRUE(contains(session.err, "n2: did not answer")) << session.err;
}

TEST(Status, HasTheFieldsThatScriptsRead) {
  Session session;
  EXPECT_EQ(session.run({"status", "-o", "json"}), ExitCode::done);
  const Value status = parsed(session.out);
  for (const char* field : {"cluster", "node", "ready", "epoch", "members"}) {
    EXPECT_NE(status.find(field), nullptr) << field;
  }
  const auto& member = status.find("members")->list()->at(0);
  EXPECT_EQ(*member.find("name"), Value{"n1"});
  EXPECT_EQ(*member.find("state"), Value{"up"});
  EXPECT_EQ(*member.find("address"), Value{"tcp://127.0.0.1:7401"});
}

TEST(Status, PrintsOneLinePerNodeByName) {
  Session session;
  session.run({"node", "ls", "-o", "name"});
  EXPECT_EQ(session.out, "n1\nn2\nn3\n");
  session.run({"node", "ls", "-o", "jsonl"});
  EXPECT_EQ(std::count(session.out.begin(), session.out.end(), '\n'), 3);
  EXPECT_EQ(*parsed(session.out.substr(0, session.out.find('\n'))).find("name"), Value{"n1"});
}

TEST(Table, RemovesControlCharacters) {
  Session session;
  session.cluster.names = {{"evil\033[2J", "counter", "n1", 1, 1, "running"}};
  session.run({"ls"});
  EXPECT_FALSE(contains(session.out, "\033"));
  session.is_terminal = true;
  session.run({"ls"});
  EXPECT_TRUE(contains(session.out, "\033[1mNAME"));
  session.run({"where", "nobody"});
  EXPECT_TRUE(session.err.starts_with("\033[31merror: ")) << session.err;
  session.environment["NO_COLOR"] = "1";
  session.run({"ls"});
  EXPECT_FALSE(contains(session.out, "\033"));
}

TEST(List, IsATableOrAnArray) {
  Session session;
  EXPECT_EQ(session.run({"ls"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "NAME    KIND     NODE  STATE\n")) << session.out;
  EXPECT_TRUE(contains(session.out, "hits    counter  n2    running\n")) << session.out;
  session.run({"ls", "-o", "wide"});
  EXPECT_TRUE(contains(session.out, "12884901889")) << session.out;
  session.run({"ls", "-o", "json"});
  EXPECT_EQ(parsed(session.out).list()->size(), 3U);
  session.run({"ls", "-o", "name"});
  EXPECT_EQ(session.out, "grid\nhits\npeople\n");
}

TEST(List, OfANameIsItsTree) {
  Session session;
  session.cluster.tree = {{"plant", "run", "running", "n1", 65'000, ""},
                          {"plant/north", "run", "given up", "", -1, "no disk"}};
  EXPECT_EQ(session.run({"ls", "plant/"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "plant        run     running   n1    65 s")) << session.out;
  EXPECT_TRUE(contains(session.out, "plant/north  run     given up  -     -")) << session.out;
  EXPECT_TRUE(contains(session.out, "no disk")) << session.out;
}

TEST(Start, SaysThatTheActorAlwaysRuns) {
  Session session;
  EXPECT_EQ(session.run({"start", "plant/north"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "plant/north always runs from now on")) << session.out;
}

TEST(Where, HasTheFieldsThatScriptsRead) {
  Session session;
  EXPECT_EQ(session.run({"where", "hits", "-o", "json"}), ExitCode::done);
  const Value row = parsed(session.out);
  EXPECT_EQ(row, (Value{Value::Object{{"name", "hits"},
                                      {"kind", "counter"},
                                      {"node", "n2"},
                                      {"epoch", 3},
                                      {"actor", std::int64_t{12884901889}},
                                      {"state", "running"}}}));
}

TEST(Where, OfAnUnknownNameFails) {
  Session session;
  EXPECT_EQ(session.run({"where", "nobody"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "no actor 'nobody' in the cluster")) << session.err;
}

TEST(Why, ExplainsWhyAnActorDoesNotAnswer) {
  Session session;
  session.cluster.why = {
      .state = "stuck",
      .verdict = "its handler has not returned for 2100 ms",
      .type = "Counter",
      .mailbox_messages = 3,
      .mailbox_messages_max = 10000,
      .held_ms = 2100,
      .workers = 2,
      .held_workers = {{0, 12884901889, "hits", "Counter", 2100}, {1, 17, "", "Crawler", 61000}},
      .dead_letters = {{"Get", 5, "mailbox_full", ""},
                       {"Increment", 5, "refused", "it crashed three times"}}};
  EXPECT_EQ(session.run({"why", "hits"}), ExitCode::done);
  EXPECT_EQ(session.out,
            "hits is stuck: its handler has not returned for 2100 ms\n"
            "ABOUT        KNOWN\n"
            "holder       n2, epoch 3, actor 12884901889\n"
            "class        Counter\n"
            "mailbox      3 of 10000 messages\n"
            "worker       0 of 2 kept by 'hits' (Counter) for 2.1 s\n"
            "worker       1 of 2 kept by an actor of class Crawler for 61 s\n"
            "dead letter  Get: mailbox_full\n"
            "dead letter  Increment: refused: it crashed three times\n");
  EXPECT_EQ(session.err, "");
}

TEST(Why, TellsHowTheLastHolderOfANameEnded) {
  Session session;
  session.cluster.why = {.state = "gone",
                         .verdict = "the name has no holder",
                         .last_end = control::PastEnd{"crashed", "bad input", 61000}};
  EXPECT_EQ(session.run({"why", "hits"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "last end  61 s ago, crashed: bad input\n")) << session.out;
}

TEST(Why, HasTheFieldsThatScriptsRead) {
  Session session;
  session.cluster.why = {.state = "waiting", .type = "Counter", .waits_for = "people"};
  EXPECT_EQ(session.run({"why", "hits", "-o", "json"}), ExitCode::done);
  const Value why = parsed(session.out);
  EXPECT_EQ(*why.find("state"), Value{"waiting"});
  EXPECT_EQ(*why.find("waits_for"), Value{"people"});
  EXPECT_EQ(*why.find("held_ms"), Value{-1});
  EXPECT_EQ(*why.find("where")->find("node"), Value{"n2"});
  session.run({"why", "hits", "-o", "name"});
  EXPECT_EQ(session.out, "hits\n");
}

TEST(Why, FailsForAnUnknownNameAndASilentNode) {
  Session session;
  EXPECT_EQ(session.run({"why", "nobody"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "no actor 'nobody' in the cluster")) << session.err;
  session.cluster.holder_is_silent = true;
  EXPECT_EQ(session.run({"why", "hits"}), ExitCode::try_again);
  EXPECT_TRUE(contains(session.err, "node 'n2', which holds 'hits', does not answer"))
      << session.err;
}

TEST(Spawn, SendsKindNameNodeAndArguments) {
  Session session;
  EXPECT_EQ(session.run({"spawn", "counter", "--name", "views", "--node", "n2", "--args",
                         R"({"start": 5})", "--no-respawn"}),
            ExitCode::done);
  EXPECT_EQ(session.out, "spawned views (counter) on n2\n");
  const auto& spawn = session.cluster.spawned.at(0);
  EXPECT_EQ(spawn.kind, "counter");
  EXPECT_EQ(spawn.name, "views");
  EXPECT_EQ(spawn.node, "n2");
  EXPECT_FALSE(spawn.respawn);
  EXPECT_EQ(spawn.args.size(), 8U);
}

TEST(Spawn, RespawnsAndHasNoArgumentsByDefault) {
  Session session;
  EXPECT_EQ(session.run({"spawn", "users", "--name", "staff", "-q"}), ExitCode::done);
  EXPECT_EQ(session.out, "");
  EXPECT_TRUE(session.cluster.spawned.at(0).respawn);
  EXPECT_TRUE(session.cluster.spawned.at(0).args.empty());
  EXPECT_EQ(session.cluster.spawned.at(0).node, "");
}

TEST(Spawn, ChecksItsArguments) {
  Session session;
  EXPECT_EQ(session.run({"spawn", "counter", "--name", "v", "--args", R"({"strat": 5})"}),
            ExitCode::payload);
  EXPECT_TRUE(contains(session.err, "did you mean 'start'?")) << session.err;
  EXPECT_TRUE(contains(session.err, R"(counter takes {"start": int})")) << session.err;
  EXPECT_EQ(session.run({"spawn", "users", "--name", "v", "--args", R"({"x": 1})"}),
            ExitCode::payload);
  EXPECT_TRUE(contains(session.err, "takes no arguments")) << session.err;
  EXPECT_TRUE(session.cluster.spawned.empty());
}

TEST(Spawn, OfAnUnknownKindSuggestsOne) {
  Session session;
  EXPECT_EQ(session.run({"spawn", "conuter", "--name", "v"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "did you mean 'counter'?")) << session.err;
}

TEST(Spawn, UnderATakenNameIsANegativeAnswer) {
  Session session;
  EXPECT_EQ(session.run({"spawn", "counter", "--name", "hits"}), ExitCode::negative);
  EXPECT_TRUE(contains(session.err, "the name 'hits' is taken")) << session.err;
}

TEST(Stop, FreesTheName) {
  Session session;
  EXPECT_EQ(session.run({"stop", "hits"}), ExitCode::done);
  EXPECT_EQ(session.out, "stopped hits on n2\n");
  EXPECT_EQ(session.run({"stop", "hits"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "did you mean 'hits'?")) << session.err;
}

TEST(Types, ShowsMessagesWithTheirFields) {
  Session session;
  EXPECT_EQ(session.run({"types", "counter"}), ExitCode::done);
  EXPECT_EQ(session.out,
            "KIND     MESSAGE      REPLY  FIELDS\n"
            "counter  (arguments)  -      {\"start\": int}\n"
            "counter  Increment    -      {\"by\": int}\n"
            "counter  Get          int    {}\n");
  session.run({"types", "-o", "name"});
  EXPECT_EQ(session.out, "counter\nusers\nmatrix\n");
  EXPECT_EQ(session.run({"types", "countr"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "did you mean 'counter'?")) << session.err;
}

TEST(Health, IsTheExitCode) {
  Session session;
  EXPECT_EQ(session.run({"health"}), ExitCode::done);
  EXPECT_EQ(session.out, "ready\n");
  session.cluster.health = {.live = true, .ready = false, .reason = "joining"};
  EXPECT_EQ(session.run({"health", "--ready"}), ExitCode::negative);
  EXPECT_EQ(session.out, "not ready: joining\n");
  EXPECT_EQ(session.run({"health", "--ready", "-q"}), ExitCode::negative);
  EXPECT_EQ(session.out + session.err, "");
  EXPECT_EQ(session.run({"health", "--live"}), ExitCode::done);
  EXPECT_EQ(session.run({"health"}), ExitCode::negative);
  session.cluster.connection_errors = {{base::Errc::unavailable, "refused"}};
  EXPECT_EQ(session.run({"health"}), ExitCode::unreachable);
}

TEST(Cordon, SaysWhatTheNodeGets) {
  Session session;
  EXPECT_EQ(session.run({"node", "cordon", "n3"}), ExitCode::done);
  EXPECT_EQ(session.out, "n3 gets no new actors\n");
  EXPECT_EQ(session.run({"node", "uncordon", "n3"}), ExitCode::done);
  EXPECT_EQ(session.out, "n3 gets new actors again\n");
}

TEST(Rebalance, AddsUpWhatGoesToEachNode) {
  Session session;
  EXPECT_EQ(session.run({"rebalance", "--dry-run"}), ExitCode::done);
  EXPECT_EQ(session.out, "every actor is where it should be\n");
  session.cluster.status.members[0].conditions = {{"overloaded", 4'000, "by workers"}};
  EXPECT_EQ(session.run({"rebalance", "--dry-run"}), ExitCode::done);
  EXPECT_TRUE(session.out.starts_with("nothing moves, although there is overload on n1."));
  session.cluster.moves = {{"account/*", "n1", "n4", 30, 256, 1000, 0, ""},
                           {"account/*", "n2", "n4", 34, 256, 1113, 3, "'account/9' has a timer"},
                           {"bank", "n1", "n4", 1, 0, 1, 0, ""}};
  EXPECT_EQ(session.run({"rebalance", "--dry-run"}), ExitCode::done);
  EXPECT_EQ(session.out,
            "WHAT MOVES\n"
            "account/*: 64 of 256 slots (2113 awake actors) to n4; 3 stay: 'account/9' has a "
            "timer\n"
            "bank: to n4\n");
}

TEST(Rebalance, MovesPinnedActors) {
  Session session;
  session.cluster.moves = {{"account/*", "n1", "n4", 30, 256, 90, 0, "'account/9' has a timer"},
                           {"bank", "n1", "n4", 1, 0, 1, 0, "'bank' has children"}};
  EXPECT_EQ(session.run({"rebalance", "--pinned"}), ExitCode::done);
  EXPECT_EQ(session.out,
            "WHAT MOVES\n"
            "account/*: 30 of 256 slots (90 awake actors) to n4, although 'account/9' has a timer\n"
            "bank: to n4, although 'bank' has children\n");
  EXPECT_EQ(session.cluster.rebalances, 1);
}

TEST(Drain, ReportsMovedAndLostActors) {
  Session session;
  session.cluster.drained = {"n3", 398, 0, 12800};
  EXPECT_EQ(session.run({"node", "drain", "n3"}), ExitCode::done);
  EXPECT_EQ(session.out, "drained n3 in 12.8 s: 398 moved, 0 lost\n");
  EXPECT_TRUE(contains(session.err, "draining n3")) << session.err;
  EXPECT_GT(session.cluster.drain_timeouts.at(0), std::chrono::minutes{1});
  session.cluster.drained.lost = 2;
  EXPECT_EQ(session.run({"node", "drain", "n3", "--timeout", "9s"}), ExitCode::partly_done);
  EXPECT_EQ(session.cluster.drain_timeouts.at(1), std::chrono::seconds{9});
}

TEST(Ledger, SaysWhetherItBalances) {
  Session session;
  session.cluster.ledger.nodes = {{"n1", 10, 7, 1, {{"stopped", 2}, {"expired", 0}}, true}};
  EXPECT_EQ(session.run({"ledger"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "every message is accounted for\n")) << session.out;
  EXPECT_TRUE(contains(session.out, "2 stopped")) << session.out;
  EXPECT_FALSE(contains(session.out, "expired")) << session.out;
  session.cluster.ledger.nodes.push_back({"n2", 10, 7, 1, {}, false});
  EXPECT_EQ(session.run({"ledger", "-o", "json"}), ExitCode::negative);
  const Value ledger = parsed(session.out);
  EXPECT_EQ(*ledger.find("balanced"), Value{false});
  EXPECT_EQ(ledger.find("nodes")->list()->size(), 2U);
}

TEST(Wait, EndsAtOnceIfTheConditionIsTrue) {
  Session session;
  EXPECT_EQ(session.run({"wait", "--for", "nodes=2", "--for", "ready", "--for", "name=hits"}),
            ExitCode::done);
  EXPECT_EQ(session.out + session.err, "");
}

TEST(Wait, AsksAgainUntilTheConditionIsTrue) {
  Session session;
  int pauses = 0;
  session.cluster.on_pause = [&] {
    if (++pauses == 5) {
      session.cluster.status.members[2].state = "up";
    }
  };
  EXPECT_EQ(session.run({"wait", "--for", "nodes=3"}), ExitCode::done);
  EXPECT_EQ(pauses, 5);
}

TEST(Wait, CountsNodesOnlyWhenTheServerIsReady) {
  Session session;
  session.cluster.status.ready = false;
  int pauses = 0;
  session.cluster.on_pause = [&] { session.cluster.status.ready = ++pauses == 3; };
  EXPECT_EQ(session.run({"wait", "--for", "nodes=2"}), ExitCode::done);
  EXPECT_EQ(pauses, 3);
}

TEST(Wait, ContinuesWhileNoNodeAnswers) {
  Session session;
  session.cluster.connection_errors.assign(7, {base::Errc::unavailable, "connection refused"});
  EXPECT_EQ(session.run({"wait", "--for", "ready"}), ExitCode::done);
}

TEST(Wait, NamesTheMissingConditionAfterItsTimeout) {
  Session session;
  EXPECT_EQ(session.run({"wait", "--for", "nodes=3", "--timeout", "2s"}), ExitCode::try_again);
  EXPECT_TRUE(contains(session.err, "gave up waiting for nodes=3 after 2 s: 2 of 3 nodes are up"))
      << session.err;
  EXPECT_EQ(session.run({"wait", "--for", "name=nobody"}), ExitCode::try_again);
  EXPECT_TRUE(contains(session.err, "after 30 s: no actor 'nobody'")) << session.err;
}

TEST(Wait, IsUnreachableIfNoNodeEverAnswers) {
  Session session;
  session.cluster.connection_errors.assign(1000, {base::Errc::unavailable, "connection refused"});
  EXPECT_EQ(session.run({"wait", "--for", "ready", "--timeout", "1s"}), ExitCode::unreachable);
  EXPECT_TRUE(contains(session.err, "connection refused")) << session.err;
}

TEST(Wait, StopsAtPermanentErrors) {
  Session session;
  session.cluster.connection_errors = {{base::Errc::cluster_mismatch, "it is 'shop'"}};
  EXPECT_EQ(session.run({"wait", "--for", "ready"}), ExitCode::configuration);
  EXPECT_EQ(session.run({"wait", "--for", "nodes=x"}), ExitCode::usage);
  EXPECT_EQ(session.run({"wait", "--for", "nodes=0"}), ExitCode::usage);
  EXPECT_EQ(session.run({"wait", "--for", "rain"}), ExitCode::usage);
}

TEST(Output, ReportsAFullDisk) {
  Session session;
  session.is_disk_full = true;
  EXPECT_EQ(session.run({"ls"}), ExitCode::partly_done);
  EXPECT_TRUE(contains(session.err, "could not be written")) << session.err;
}

TEST(DevCommand, GetsItsOptions) {
  Session session;
  EXPECT_EQ(session.run({"dev", "--nodes", "5"}), ExitCode::done);
  EXPECT_EQ(session.dev_nodes, 5);
}

TEST(Help, GoesToStandardOutput) {
  Session session;
  EXPECT_EQ(session.run({"--help"}), ExitCode::done);
  EXPECT_TRUE(contains(session.out, "spawn"));
  EXPECT_EQ(session.err, "");
  EXPECT_EQ(session.run({}), ExitCode::usage);
  EXPECT_EQ(session.out, "");
}

TEST(Version, NamesTheProtocolToo) {
  Session session;
  EXPECT_EQ(session.run({"version"}), ExitCode::done);
  EXPECT_TRUE(session.out.starts_with("troupe ")) << session.out;
  const std::string version = session.out;
  EXPECT_EQ(session.run({"--version"}), ExitCode::done);
  EXPECT_EQ(session.out, version);
  session.run({"version", "-o", "json"});
  EXPECT_EQ(*parsed(session.out).find("protocol"),
            Value{std::int64_t{transport::protocol_version}});
}

TEST(Ledger, TakesNeitherAPassingDifferenceNorASilentNodeForALoss) {
  Session session;
  session.cluster.ledger.nodes = {{"n1", 10, 7, 1, {}, false}};
  session.cluster.on_pause = [&] { session.cluster.ledger.nodes.at(0).balanced = true; };
  EXPECT_EQ(session.run({"ledger"}), ExitCode::done);
  session.cluster.ledger.nodes.push_back({.node = "n2"});
  session.cluster.ledger.unanswered = {"n2"};
  EXPECT_EQ(session.run({"ledger"}), ExitCode::partly_done);
  EXPECT_FALSE(contains(session.out, "NOT") || contains(session.out, "every")) << session.out;
  EXPECT_TRUE(contains(session.err, "n2 did not answer")) << session.err;
  session.cluster.ledger.nodes.push_back({"n3", 10, 7, 1, {}, false});
  EXPECT_EQ(session.run({"ledger"}), ExitCode::negative);
}

TEST(Sub, NamesMissedMessagesWhenQuietAndWaitsForItsCountOnlyUntilTheTimeoutFlag) {
  Session session;
  const base::TimePoint start = session.cluster.clock.now();
  session.cluster.on_control = [&](const Request& request) {
    const auto listen = base::from_wire<control::Listen>(request.body).value();
    session.cluster.clock.advance(std::chrono::milliseconds{listen.wait_ms});
    control::ListenReply reply{.next = "n"};
    if (session.cluster.clock.now() - start > std::chrono::minutes{1}) {
      reply = {{{"n", "Said", {}}}, 78, "n"};
    }
    return testing::reply_with(reply);
  };
  EXPECT_EQ(session.run({"sub", "news", "--count", "1", "--timeout", "3s"}), ExitCode::try_again);
  EXPECT_EQ(session.cluster.clock.now() - start, std::chrono::seconds{3});
  session.environment["TROUPE_TIMEOUT"] = "3s";
  EXPECT_EQ(session.run({"sub", "news", "--count", "1", "-q"}), ExitCode::partly_done);
  EXPECT_EQ(session.err, "messages missed: 78\n");
}

TEST(Drain, NamesItsLossesAlsoWhenQuiet) {
  Session session;
  session.cluster.drained = {"n3", 398, 2, 12800};
  EXPECT_EQ(session.run({"node", "drain", "n3", "-q"}), ExitCode::partly_done);
  EXPECT_EQ(session.out, "");
  EXPECT_TRUE(contains(session.err, "2 lost")) << session.err;
}

TEST(Work, NamesEachIdThatMatchesNothing) {
  WorkSession session;
  for (const char* verb : {"cancel", "retry", "ls"}) {
    EXPECT_EQ(session.run({"work", verb, "a@1.1", "typo/3", "a@1.2", "b@1.1", "-q"}),
              verb == std::string{"ls"} ? ExitCode::done : ExitCode::partly_done);
    EXPECT_EQ(session.err, "warning: no work matches the id typo/3\n") << verb;
  }
}

}  // namespace
}  // namespace troupe::cli
