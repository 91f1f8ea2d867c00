#include <gtest/gtest.h>

#include <cstdio>
#include <filesystem>
#include <fstream>

#include "cli/payload/json.hpp"
#include "cli/testing/session.hpp"

namespace troupe::cli {
namespace {

using testing::reply_with;
using testing::Session;

std::string sent_json(const Session& session, std::size_t at = 0) {
  return to_json(*decode_value(session.cluster.messages.at(at).body));
}

bool contains(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST(Ask, PrintsJustTheNumber) {
  Session session;
  session.cluster.on_message = [](const Request&) { return reply_with(std::int64_t{12}); };
  EXPECT_EQ(session.run({"ask", "hits", "Get"}), ExitCode::done);
  EXPECT_EQ(session.out, "12\n");
  EXPECT_EQ(session.err, "");
  const Request& request = session.cluster.messages.at(0);
  EXPECT_EQ(request.target, "hits");
  EXPECT_EQ(request.type, base::fnv1a("Get"));
  EXPECT_FALSE(request.wants_receipt);
  EXPECT_EQ(request.timeout, std::chrono::seconds{5});
}

TEST(Ask, PrintsTextsUnquotedAndStructsAsJson) {
  Session session;
  session.cluster.on_message = [](const Request&) { return reply_with(std::string{"hello you"}); };
  session.run({"ask", "people", "Create", R"({"name": "Ada"})"});
  EXPECT_EQ(session.out, "hello you\n");
  session.run({"ask", "people", "Create", R"({"name": "Ada"})", "-o", "json"});
  EXPECT_EQ(session.out, "\"hello you\"\n");
  session.cluster.on_message = [](const Request&) -> Answer {
    return Answer{encode_untyped(Value::Object{{"id", "1"}, {"name", "Ada"}})};
  };
  session.run({"ask", "people", "Create", "{}"});
  EXPECT_EQ(session.out, "{\"id\":\"1\",\"name\":\"Ada\"}\n");
  session.run({"ask", "people", "Create", "{}", "-o", "yaml"});
  EXPECT_EQ(session.out, "id: \"1\"\nname: Ada\n");
}

TEST(Ask, CarriesItsTimeout) {
  Session session;
  session.run({"ask", "hits", "Get", "--timeout", "250ms"});
  EXPECT_EQ(session.cluster.messages.at(0).timeout, std::chrono::milliseconds{250});
}

TEST(Ask, WaitsForAMessageWithoutReply) {
  Session session;
  EXPECT_EQ(session.run({"ask", "hits", "Increment", "{}"}), ExitCode::done);
  EXPECT_EQ(session.out + session.err, "");
  EXPECT_FALSE(session.cluster.messages.at(0).wants_receipt);
}

TEST(Ask, PrintsARefusalAndExitsWithOne) {
  Session session;
  session.cluster.on_message = [](const Request&) -> Answer {
    return Failure{FailureKind::refusal, base::Outcome::accepted, "user not found"};
  };
  EXPECT_EQ(session.run({"ask", "people", "Create", "{}"}), ExitCode::negative);
  EXPECT_EQ(session.out, "");
  EXPECT_TRUE(session.err.starts_with("error: user not found\n")) << session.err;
}

TEST(Ask, SaysThatItMayHaveRun) {
  Session session;
  session.cluster.on_message = [](const Request&) -> base::Result<Answer> {
    return Answer{Failure{FailureKind::may_have_run, base::Outcome::expired, "no reply in 5 s"}};
  };
  EXPECT_EQ(session.run({"ask", "hits", "Get"}), ExitCode::try_again);
  EXPECT_TRUE(contains(session.err, "may have run")) << session.err;
  EXPECT_TRUE(contains(session.err, "no reply in 5 s")) << session.err;
}

/// The first two answers say that the node was lost.
Answer lost_twice(std::size_t asked) {
  return asked <= 2 ? Answer{Failure{FailureKind::may_have_run, base::Outcome::node_lost, "gone"}}
                    : reply_with(std::int64_t{12});
}

TEST(Ask, IsRepeatedIfItsNodeIsLostAndItMayRunTwice) {
  Session session;
  session.cluster.on_message = [&](const Request&) {
    return lost_twice(session.cluster.messages.size());
  };
  EXPECT_EQ(session.run({"ask", "hits", "Get"}), ExitCode::done) << session.err;
  EXPECT_EQ(session.out, "12\n");
  EXPECT_EQ(session.cluster.messages.at(2).timeout, std::chrono::milliseconds{4'800});
  session.cluster.messages.clear();
  EXPECT_EQ(session.run({"ask", "people", "Create", R"({"email": "a@b"})"}), ExitCode::done);
  session.cluster.messages.clear();
  EXPECT_EQ(session.run({"ask", "people", "Create", "{}"}), ExitCode::in_doubt);
  EXPECT_EQ(session.cluster.messages.size(), 1U) << "no email identifies the request";
}

TEST(Ask, IsRepeatedIfItsNodeIsLostBeforeItHasRun) {
  Session session;
  session.cluster.on_message = [&](const Request&) {
    return session.cluster.messages.size() == 1
               ? Answer{Failure{FailureKind::not_run, base::Outcome::node_lost, "gone"}}
               : reply_with(std::int64_t{12});
  };
  EXPECT_EQ(session.run({"ask", "people", "Create", "{}"}), ExitCode::done) << session.err;
  EXPECT_EQ(session.cluster.messages.size(), 2U);
}

TEST(Ask, IsNotRepeatedAfterAnException) {
  Session session;
  session.cluster.on_message = [](const Request&) {
    return Answer{Failure{FailureKind::may_have_run, base::Outcome::stopped,
                          "the actor crashed: a bug", base::Errc::internal}};
  };
  EXPECT_NE(session.run({"ask", "hits", "Get"}), ExitCode::done);
  EXPECT_EQ(session.cluster.messages.size(), 1U);
  EXPECT_NE(session.err.find("a bug"), std::string::npos) << session.err;
}

TEST(Ask, NeverSaysNotRunAfterMayHaveRun) {
  Session session;
  session.cluster.on_message = [&](const Request&) {
    return session.cluster.messages.size() == 1
               ? lost_twice(1)
               : Answer{Failure{FailureKind::not_run, base::Outcome::no_such_actor, "it is gone"}};
  };
  EXPECT_NE(session.run({"ask", "hits", "Get"}), ExitCode::done);
  EXPECT_NE(session.err.find("may have run"), std::string::npos) << session.err;
}

TEST(Ask, ReportsAnInvalidReplyAsABug) {
  Session session;
  session.cluster.on_message = [](const Request&) { return Answer{base::Bytes{std::byte{0xC1}}}; };
  EXPECT_EQ(session.run({"ask", "hits", "Get"}), ExitCode::internal);
}

TEST(Send, WantsAReceiptAndPrintsNothing) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Increment", R"({"by": 2})"}), ExitCode::done);
  EXPECT_EQ(session.out + session.err, "");
  EXPECT_TRUE(session.cluster.messages.at(0).wants_receipt);
  EXPECT_EQ(sent_json(session), R"({"by":2})");
  session.run({"send", "hits", "Increment", "{}", "-o", "jsonl"});
  EXPECT_EQ(session.out, "{\"outcome\":\"accepted\"}\n");
}

TEST(Send, HasAnExitCodeForEachOutcome) {
  const std::pair<base::Outcome, ExitCode> cases[] = {
      {base::Outcome::mailbox_full, ExitCode::try_again},
      {base::Outcome::no_such_actor, ExitCode::unknown},
      {base::Outcome::undecodable, ExitCode::payload}};
  for (const auto& [outcome, code] : cases) {
    Session session;
    session.cluster.on_message = [outcome = outcome](const Request&) { return Answer{outcome}; };
    EXPECT_EQ(session.run({"send", "hits", "Increment", "{}"}), code);
    EXPECT_TRUE(contains(session.err, std::string{base::to_string(outcome)})) << session.err;
  }
}

TEST(Send, ChecksThePayloadBeforeItSends) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Increment", R"({"by": "two"})"}), ExitCode::payload);
  EXPECT_EQ(session.err,
            "error: /by: expected int, got \"two\"\n"
            "  why: Increment takes {\"by\": int}\n"
            "  try: nothing was sent\n");
  EXPECT_EQ(session.run({"send", "hits", "Increment", "{by: 2}"}), ExitCode::payload);
  EXPECT_TRUE(contains(session.err, "not JSON")) << session.err;
  EXPECT_EQ(session.run({"send", "hits", "Increment", R"({"by": 99999999999999999999})"}),
            ExitCode::payload);
  EXPECT_TRUE(session.err.starts_with("error: /by: expected an int of at most 64 bits"))
      << session.err;
  EXPECT_TRUE(session.cluster.messages.empty());
}

TEST(Send, SuggestsMessagesAndActors) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Incremnt"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "did you mean 'Increment'?")) << session.err;
  EXPECT_TRUE(contains(session.err, "takes Increment, Get")) << session.err;
  EXPECT_EQ(session.run({"send", "hist", "Increment", "{}"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "did you mean 'hits'?")) << session.err;
  EXPECT_EQ(session.run({"send", "nobody-at-all", "Increment", "{}"}), ExitCode::unknown);
  EXPECT_TRUE(contains(session.err, "troupe ls")) << session.err;
}

TEST(Send, WorksForSystemActors) {
  Session session;
  EXPECT_EQ(session.run({"ask", "system/control", "Health", "{}"}), ExitCode::done);
  EXPECT_EQ(session.out, "{\"live\":true,\"ready\":true,\"reason\":\"\",\"conditions\":[]}\n");
  EXPECT_EQ(session.run({"ask", "system/control", "Describe", R"({"name": "x"})"}),
            ExitCode::unknown);
}

TEST(Send, SendsUncheckedIfTheReceiverIsNotDescribed) {
  Session session;
  session.cluster.types.kinds.push_back({"", "", {}, {}});
  session.cluster.names.push_back({"far", "", "n3", 1, 1, "running"});
  EXPECT_EQ(session.run({"send", "far", "Anything", R"({"x": [1, "y"]})"}), ExitCode::done);
  EXPECT_EQ(sent_json(session), R"({"x":[1,"y"]})");
}

TEST(Send, ReadsThePayloadFromAFileOrTheInput) {
  Session session;
  const auto path = std::filesystem::temp_directory_path() /
                    ("troupe-cli-test-" +
                     std::to_string(::testing::UnitTest::GetInstance()->random_seed()) + ".json");
  std::ofstream{path} << R"({"by": 7})";
  EXPECT_EQ(session.run({"send", "hits", "Increment", "@" + path.string()}), ExitCode::done);
  std::filesystem::remove(path);
  EXPECT_EQ(session.run({"send", "hits", "Increment", "-"}, "{\"by\": 8}\n"), ExitCode::done);
  EXPECT_EQ(sent_json(session, 0), R"({"by":7})");
  EXPECT_EQ(sent_json(session, 1), R"({"by":8})");
}

TEST(Send, ReportsAMissingFile) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Increment", "@/no/such/file"}), ExitCode::input_file);
  EXPECT_TRUE(contains(session.err, "/no/such/file")) << session.err;
  EXPECT_TRUE(contains(session.err, "No such file")) << session.err;
}

TEST(Send, TakesOneMessageALine) {
  Session session;
  EXPECT_EQ(
      session.run({"send", "hits", "Increment", "--each-line"}, "{\"by\": 1}\n\n{\"by\": 2}\n{}"),
      ExitCode::done);
  ASSERT_EQ(session.cluster.messages.size(), 3U);
  EXPECT_EQ(sent_json(session, 1), R"({"by":2})");
}

/// The most of 50 lines that are on their way together, to `grid` as an actor of this kind.
std::size_t lines_at_once(const control::KindRow& kind, std::vector<std::string> words) {
  Session session;
  session.cluster.types.kinds.back() = kind;
  session.cluster.why.mailbox_messages = 0;
  session.cluster.why.mailbox_messages_max = 10'000;
  session.cluster.on_message = [](const Request& request) {
    return request.wants_receipt ? Answer{base::Outcome::accepted} : reply_with(std::int64_t{1});
  };
  words.insert(words.begin() + 1, {"grid", "Fill", "--each-line"});
  std::string lines;
  for (int i = 0; i < 50; ++i) {
    lines += "{}\n";
  }
  EXPECT_EQ(session.run(words, lines), ExitCode::done) << session.err;
  EXPECT_EQ(session.cluster.messages.size(), 50U);
  return session.cluster.requests_at_once_max;
}

TEST(Ask, GivesAPoolOneLineAtATimeUnlessAFlagSaysOtherwise) {
  const control::KindRow single = testing::FakeCluster{}.types.kinds.back();
  control::KindRow pool = single;
  pool.structs.push_back({"Resize", {{"workers", "uint32"}}});
  const control::KindRow workers_in_python{.kind = single.kind};
  for (const control::KindRow& kind : {pool, workers_in_python}) {
    EXPECT_EQ(lines_at_once(kind, {"ask"}), 1U);
    EXPECT_EQ(lines_at_once(kind, {"ask", "--in-flight", "8"}), 8U);
    EXPECT_GT(lines_at_once(kind, {"send"}), 8U);
  }
  EXPECT_GT(lines_at_once(single, {"ask"}), 8U);
}

TEST(Send, ContinuesAfterALineThatFailed) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Increment", "-", "--each-line"},
                        "{\"by\": 1}\n{\"by\": \"x\"}\n{\"by\": 3}\n"),
            ExitCode::partly_done);
  EXPECT_EQ(session.cluster.messages.size(), 2U);
  EXPECT_TRUE(contains(session.err, "error: line 2: /by: expected int")) << session.err;
  EXPECT_EQ(session.run({"send", "hits", "Increment", "--each-line"}, "x\ny\n"), ExitCode::payload);
}

TEST(Send, TakesATableAndPlainLines) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Increment", "--each-line"}, "1\n2\n"), ExitCode::done);
  EXPECT_EQ(session.run({"send", "people", "Create", "--each-line"}, "Name;Email\r\n007;a@b\r\n"),
            ExitCode::done);
  ASSERT_EQ(session.cluster.messages.size(), 3U);
  EXPECT_EQ(sent_json(session, 1), R"({"by":2})");
  EXPECT_EQ(sent_json(session, 2), R"({"name":"007","email":"a@b"})");
}

TEST(Send, TakesTheEncodingAndTheTitleFromFlags) {
  Session session;
  const auto send = [&](std::vector<std::string> words) {
    words.insert(words.begin(), {"send", "people", "Create", "--each-line"});
    return session.run(words, "a,b\nname,email\n\xA3\xF3,c\n");
  };
  EXPECT_EQ(send({"--skip-lines", "1"}), ExitCode::payload);
  EXPECT_TRUE(contains(session.err, "line 3: the line is not text in UTF-8")) << session.err;
  EXPECT_TRUE(contains(session.err, "--input-encoding")) << session.err;
  EXPECT_EQ(send({"--input-encoding", "cp1250"}), ExitCode::payload);
  EXPECT_TRUE(contains(session.err, "--skip-lines")) << session.err;
  EXPECT_EQ(send({"--input-encoding", "polish"}), ExitCode::usage);
  EXPECT_EQ(send({"--input-encoding", "cp1250", "--input-format", "nul"}), ExitCode::usage);
  EXPECT_EQ(send({"--skip-lines=-1"}), ExitCode::usage);
  EXPECT_EQ(send({"--input-encoding", "cp1250", "--skip-lines", "1"}), ExitCode::done);
  ASSERT_EQ(session.cluster.messages.size(), 1U);
  EXPECT_EQ(sent_json(session, 0), R"({"name":"Łó","email":"c"})");
}

TEST(Send, EndsWhenTheConnectionIsLost) {
  Session session;
  session.cluster.on_message = [&](const Request&) -> base::Result<Answer> {
    session.cluster.connection_errors.push_back({base::Errc::unavailable, "gone"});
    return Answer{base::Outcome::accepted};
  };
  EXPECT_EQ(session.run({"send", "hits", "Increment", "--each-line"}, "{}\n{}\n{}\n{}\n"),
            ExitCode::partly_done);
  EXPECT_EQ(session.cluster.messages.size(), 1U);
}

TEST(Send, WithoutAClusterIsUnreachable) {
  Session session;
  session.cluster.connection_errors.push_back({base::Errc::unavailable, "connection refused"});
  EXPECT_EQ(session.run({"-s", "a:1,b:2", "send", "hits", "Increment", "{}"}), ExitCode::unreachable);
  EXPECT_EQ(session.err,
            "error: no node answers at a:1, b:2\n"
            "  why: connection refused\n"
            "  try: start one with 'trouped' or 'troupe dev', or name another with -s HOST:PORT\n");
}

TEST(Ask, SaysWhatHasBecomeOfEachLineAfterAnEarlyEnd) {
  Session session;
  session.cluster.on_message = [&](const Request& /*unused*/) -> Answer {
    if (session.cluster.messages.size() < 3) {
      return base::Bytes{};
    }
    session.cluster.connection_errors.assign(9, {base::Errc::unavailable, "gone"});
    return Failure{FailureKind::may_have_run, base::Outcome::node_lost, "gone"};
  };
  const std::vector<std::string> words{"ask",         "hits", "Increment", "--each-line",
                                       "--in-flight", "1",    "-q"};
  EXPECT_EQ(session.run(words, "{}\n{}\n{x\n{}\n{}\n{}\n"), ExitCode::partly_done);
  EXPECT_TRUE(
      session.err.ends_with("  handled: lines 1-2\n  failed: line 3\n  in doubt: line 4\n"
                            "  not sent: line 5, and the rest after line 5\n"))
      << session.err;
}

TEST(Send, CountsTheElementsOfAnArrayThatBreaksOff) {
  Session session;
  EXPECT_EQ(session.run({"send", "hits", "Increment", "--each-line"}, "[{}, {}, }, {}]\n"),
            ExitCode::partly_done);
  EXPECT_TRUE(contains(session.err, "accepted: elements 1-2\n")) << session.err;
  EXPECT_TRUE(session.err.ends_with("not sent: the rest after element 3\n")) << session.err;
  session.run({"send", "hits", "Increment", "--each-line"}, "{}\n{x\n{}\n");
  EXPECT_FALSE(contains(session.err, "has stopped")) << session.err;
}

TEST(Ask, DoubtsALineWhoseStreamBreaksOff) {
  Session session;
  control::KindRow& counter = session.cluster.types.kinds.front();
  counter.messages.front().reply = "Stream";
  base::StructSchema& stream = counter.structs.emplace_back();
  stream.name = "Stream";
  stream.fields.emplace_back().name = "source";
  stream.fields.back().type = "ref";
  session.cluster.on_message = [&](const Request& /*unused*/) -> Answer {
    session.cluster.connection_errors.assign(9, {base::Errc::unavailable, "gone"});
    return base::Bytes{};
  };
  session.run({"ask", "hits", "Increment", "--each-line"}, "{}\n{}\n");
  EXPECT_TRUE(contains(session.err, "handled: none\n  failed: none\n  in doubt: line 1\n"))
      << session.err;
}

TEST(Send, CountsAllLinesOfARowThatHasSeveral) {
  Session session;
  session.cluster.on_message = [&](const Request& /*unused*/) -> Answer {
    session.cluster.connection_errors.assign(9, {base::Errc::unavailable, "gone"});
    return base::Outcome::accepted;
  };
  session.run({"send", "people", "Create", "--each-line", "--in-flight", "1"},
              "name,email\n\"a\nb\",c\n\"d\ne\nf\",g\nh,i\n");
  EXPECT_TRUE(contains(session.err, "accepted: lines 2-3\n")) << session.err;
  EXPECT_TRUE(session.err.ends_with("not sent: lines 4-6, and the rest after line 6\n"))
      << session.err;
}

TEST(Send, NamesTheRestThatAnOpenQuoteOrBraceHasTaken) {
  Session session;
  session.run({"send", "hits", "Increment", "--each-line"}, "by\n1\n\"2\n3\n4\n");
  EXPECT_TRUE(session.err.ends_with("not sent: the rest after line 3\n")) << session.err;
  session.run({"send", "hits", "Increment", "--each-line"}, "{\n}\n{\n{\n}\n{\n}\n");
  EXPECT_TRUE(session.err.ends_with("not sent: the rest after element 2\n")) << session.err;
}

TEST(Ask, DemandsThePayloadOfAMessageWithFields) {
  Session session;
  session.cluster.on_control = [](const Request& /*unused*/) {
    return reply_with(control::Published{});
  };
  session.cluster.on_message = [](const Request& /*unused*/) {
    return reply_with(std::int64_t{12});
  };
  EXPECT_EQ(session.run({"ask", "hits", "Increment"}, "{}"), ExitCode::usage);
  EXPECT_EQ(session.run({"send", "hits", "Increment"}), ExitCode::usage);
  EXPECT_EQ(session.run({"pub", "news", "Increment"}), ExitCode::usage);
  EXPECT_EQ(session.run({"pub", "news", "Unknown"}, "{}"), ExitCode::usage);
  EXPECT_EQ(session.run({"pub", "news", "Unknown"}), ExitCode::done) << "no input waits";
  EXPECT_EQ(session.run({"ask", "hits", "Increment", "{}"}), ExitCode::done);
  EXPECT_EQ(session.run({"ask", "hits", "Get"}), ExitCode::done);
  EXPECT_EQ(session.run({"pub", "news", "Get"}), ExitCode::done);
}

TEST(Ask, HasACodeOfItsOwnForAnUnsafeMessageThatMayHaveRun) {
  const auto code = [](FailureKind kind, const std::vector<std::string>& words) {
    Session session;
    session.cluster.on_control = [kind](const Request& /*unused*/) -> Answer {
      return Failure{kind, base::Outcome::expired, "late"};
    };
    session.cluster.on_message = session.cluster.on_control;
    return session.run(words, "{}\n");
  };
  for (const std::vector<std::string>& words :
       std::vector<std::vector<std::string>>{{"ask", "hits", "Increment", "{}"},
                                             {"ask", "hits", "Increment", "--each-line"},
                                             {"ask", "hits", "Increment", "{}", "--trace"},
                                             {"ask", "people", "Create", "{}"},
                                             {"send", "hits", "Increment", "{}"},
                                             {"pub", "news", "Said", "{}"}}) {
    EXPECT_EQ(code(FailureKind::may_have_run, words), ExitCode::in_doubt) << words.back();
    EXPECT_EQ(code(FailureKind::not_run, words), ExitCode::try_again) << words.back();
  }
  EXPECT_EQ(code(FailureKind::may_have_run, {"ask", "hits", "Get"}), ExitCode::try_again);
  EXPECT_EQ(code(FailureKind::may_have_run, {"ask", "people", "Create", R"({"email": "a"})"}), ExitCode::try_again);
}

TEST(Send, NamesWhatItLeavesOutAlsoWhenQuiet) {
  Session session;
  session.run({"send", "hits", "Increment", "--each-line", "-q"}, "by,remark\n1,a\n");
  EXPECT_TRUE(contains(session.err, "left out: remark")) << session.err;
  session.run({"send", "hits", "Increment", "--each-line", "-q"}, ",by\na,1\n");
  EXPECT_TRUE(contains(session.err, "left out as an index")) << session.err;
  session.run({"send", "hits", "Increment", "--each-line", "-q"});
  EXPECT_TRUE(contains(session.err, "the input is empty")) << session.err;
}

}  // namespace
}  // namespace troupe::cli
