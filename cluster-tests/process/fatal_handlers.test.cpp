#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
#include <string>

#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;
using testing::Not;

constexpr const char* banned = "has ended several processes";

std::string how(const std::string& way) {
  return R"({"how": ")" + way + R"("})";
}

/// Nodes of harness/fatal_node.cpp.
class FatalHandlers : public testing::Test {
 protected:
  void begin(std::size_t nodes, const Words& more = {}) {
    cluster_.program = TROUPE_TEST_FATAL;
    nodes_ = nodes;
    std::string seeds = cluster_.address("n1");
    for (std::size_t i = 2; i <= nodes; ++i) {
      seeds += "," + cluster_.address("n" + std::to_string(i));
    }
    flags_ = {"--seeds", seeds, "--workers=2"};
    flags_.insert(flags_.end(), more.begin(), more.end());
    start_all();
  }
  void start_all() {
    for (std::size_t i = 1; i <= nodes_; ++i) {
      cluster_.start("n" + std::to_string(i), flags_);
    }
    cluster_.wait_for_nodes(nodes_);
  }
  void kill_all() {
    for (const std::string& name : cluster_.running()) {
      cluster_.node(name).signal(SIGKILL);
      ASSERT_TRUE(cluster_.node(name).wait(seconds{10}));
    }
  }
  std::string say(const Words& words) {
    const Ran ran = cluster_.troupe(words);
    return ran.out + ran.err;
  }
  void repeat_until(const Words& words, const std::string& wanted) {
    const base::TimePoint deadline = now() + seconds{40};
    std::string said;
    while (said.find(wanted) == std::string::npos && now() < deadline &&
           !cluster_.running().empty()) {
      said = say(words);
    }
    EXPECT_THAT(said, HasSubstr(wanted));
  }
  /// Each dead node has named the culprit.
  void expect_few_deaths(const std::string& culprit) {
    std::size_t dead = 0;
    for (std::size_t i = 1; i <= nodes_; ++i) {
      if (Process& node = cluster_.node("n" + std::to_string(i)); node.wait(milliseconds{50})) {
        ++dead;
        EXPECT_THAT(node.text(Stream::errors), HasSubstr(culprit + " ends this process"));
      }
    }
    EXPECT_GE(dead, 2U);
    EXPECT_LE(dead, 3U);
    EXPECT_THAT(say({"ask", "victim/other", "Do", how("fine")}), HasSubstr("done"));
  }

  Cluster cluster_;
  std::size_t nodes_ = 0;
  Words flags_;
};

TEST_F(FatalHandlers, AreRefusedAcrossRestartsUntilAnOperatorLiftsThat) {
  begin(4);
  const Words fatal{"ask", "victim/1", "Do", how("segv")};
  repeat_until(fatal, banned);
  expect_few_deaths("the message Do to 'victim/1'");
  kill_all();
  start_all();
  EXPECT_THAT(say(fatal), HasSubstr(banned));
  EXPECT_THAT(say({"ask", "sender/1", "Relay", how("segv")}), HasSubstr(banned));
  EXPECT_THAT(say({"ask", "victim/1", "Do", how("fine")}), HasSubstr("done"));
  EXPECT_THAT(say({"why", "victim/1"}), HasSubstr(banned));
  (void)cluster_.write_file("mended", "");
  EXPECT_THAT(say({"ask", "victim/2", "Do", how("segv")}), HasSubstr("done"));
  EXPECT_EQ(cluster_.troupe({"stop", "victim/1"}).exit_code, 0);
  repeat_until(fatal, "done");
  EXPECT_EQ(cluster_.running().size(), 4U);
}

TEST_F(FatalHandlers, FailTheAskOfAnActor) {
  begin(4);
  repeat_until({"ask", "sender/1", "Relay", how("segv")}, banned);
  expect_few_deaths("the message Do to 'victim/1'");
}

TEST_F(FatalHandlers, FailTheAskOfAPythonClient) {
  begin(4);
  const std::string script = R"(
import sys, troupe
for attempt in range(20):
    try:
        with troupe.Client(*sys.argv[2:], keys=sys.argv[1]) as cluster:
            cluster.ask("victim/1", "Do", {"how": "segv"})
    except troupe.Refused as refusal:
        sys.exit(str(refusal))
    except Exception as error:
        print(error)
)";
  Process python{
      {.words = {"/usr/bin/python3", "-B", "-c", script, cluster_.keys, cluster_.address("n1"),
                 cluster_.address("n2"), cluster_.address("n3"), cluster_.address("n4")},
       .files = cluster_.folder() + "/python",
       .directory = TROUPE_TEST_PYTHON_CLIENT}};
  const Ran ran = Cluster::finish(python);
  EXPECT_THAT(ran.err, HasSubstr(banned)) << ran.text();
  expect_few_deaths("the message Do to 'victim/1'");
}

TEST_F(FatalHandlers, ReturnADelivery) {
  begin(4);
  (void)say({"send", "sender/1", "Deliver", R"({"to": "victim/1"})"});
  repeat_until({"ask", "sender/1", "Returned"}, banned);
  expect_few_deaths("the message Do to 'victim/1'");
}

TEST_F(FatalHandlers, FailOneJobOfAPool) {
  begin(4);
  repeat_until({"ask", "pool", "Do", how("segv")}, banned);
  expect_few_deaths("the message Do to 'Worker' of 'pool'");
  EXPECT_THAT(say({"ask", "pool", "Do", how("fine")}), HasSubstr("done"));
  EXPECT_THAT(say({"why", "pool"}), HasSubstr(banned));
}

TEST_F(FatalHandlers, AreKnownAfterACoroutineHasWaited) {
  begin(4);
  repeat_until({"ask", "victim/1", "DoLater", how("segv")}, banned);
  expect_few_deaths("the message DoLater to 'victim/1'");
  EXPECT_THAT(say({"ask", "victim/1", "DoLater", how("fine")}), HasSubstr("done"));
}

TEST_F(FatalHandlers, StopATimerWhoseMessagesDiffer) {
  begin(4);
  (void)say({"start", "victim/timer"});
  repeat_until({"why", "victim/timer"}, "its own messages of this type are refused");
  repeat_until({"ask", "victim/timer", "Do", how("fine")}, "done");
  expect_few_deaths("the message Do to 'victim/timer'");
}

TEST_F(FatalHandlers, GiveUpAStartedName) {
  begin(4);
  for (const std::string name : {"victim/constructor", "victim/start"}) {
    (void)say({"start", name});
    repeat_until({"why", name}, name + " is given up");
    repeat_until({"ask", name, "Do", how("fine")}, banned);
    expect_few_deaths("of '" + name + "'");
    kill_all();
    start_all();
  }
  (void)cluster_.write_file("mended", "");
  // It waits for the actor, whose start may have a backoff of 10 s.
  EXPECT_EQ(cluster_.troupe({"start", "victim/start", "--timeout", "30s"}).exit_code, 0);
  repeat_until({"ask", "victim/start", "Do", how("fine")}, "done");
  EXPECT_EQ(cluster_.running().size(), 4U);
}

TEST_F(FatalHandlers, GiveUpANameThatIsDue) {
  begin(4);
  (void)say({"send", "sender/due", "Deliver", R"({"to": "victim/1"})"});
  ASSERT_EQ(cluster_.troupe({"ask", "sender/due", "Returned"}).exit_code, 0);
  kill_all();
  for (const char* const name : {"n1", "n2", "n3", "n4"}) {
    cluster_.start(name, flags_);
  }
  repeat_until({"why", "sender/due"}, "sender/due is given up");
  expect_few_deaths("of 'sender/due'");
}

TEST_F(FatalHandlers, CountAlsoIfTheirProcessCannotTellTheStore) {
  begin(4);
  repeat_until({"ask", "victim/1", "Jam", "{}"}, banned);
  expect_few_deaths("the message Jam to 'victim/1'");
}

TEST_F(FatalHandlers, KeepTheirWayOfEndingAndLeaveADeadLetter) {
  struct End {
    std::string actor;
    std::string way;
    std::string cause;
    ExitCode code;
  };
  const auto raised = [](int signal, const char* name) {
    return End{std::string{"victim/"} + name, std::to_string(signal), name, 128 + signal};
  };
  begin(1);
  for (const End& end :
       {raised(SIGBUS, "SIGBUS"), raised(SIGFPE, "SIGFPE"), raised(SIGILL, "SIGILL"),
        End{"victim/1", "terminate", "SIGABRT", 128 + SIGABRT},
        End{"victim/2", "exit", "exit()", 3}, End{"victim/3", "overflow", "SIGSEGV", 128 + SIGSEGV},
        End{"blocking", "overflow", "SIGSEGV", 128 + SIGSEGV}}) {
    const Words tell{"send", end.actor, "Do", how(end.way)};
    for (int death = 0; death < 2; ++death) {
      {
        const auto sender = cluster_.begin(tell);
        ASSERT_EQ(cluster_.node("n1").wait(seconds{20}), end.code) << end.way;
      }
      EXPECT_THAT(cluster_.node("n1").text(Stream::errors),
                  HasSubstr("Do to '" + end.actor + "' ends this process: " + end.cause));
      start_all();
    }
    (void)say(tell);
    EXPECT_THAT(say({"ask", end.actor, "Do", how("fine")}), HasSubstr("done"));
    const cli::Value why = cluster_.troupe({"why", end.actor, "-o", "json"}).json();
    EXPECT_EQ(size_of(at(why, "dead_letters")), 1U) << end.way;
  }
}

TEST_F(FatalHandlers, MayEndTheirProgramWithSuccessInEachRun) {
  begin(1);
  for (int run = 0; run < 4; ++run) {
    {
      const auto sender = cluster_.begin({"send", "victim/1", "Do", how("finish")});
      ASSERT_EQ(cluster_.node("n1").wait(seconds{20}), 0);
    }
    start_all();
  }
}

TEST_F(FatalHandlers, AreNotBlamedForSignalsFromOutside) {
  begin(1, {"handlers"});
  for (const int signal : {SIGKILL, SIGKILL, SIGABRT, SIGSEGV, SIGUSR1}) {
    Process& node = cluster_.node("n1");
    (void)say({"send", "victim/1", "Do", how("hang")});
    ASSERT_TRUE(node.wait_for_text(Stream::output, "hangs", seconds{20}));
    ASSERT_EQ(::tgkill(node.id(), std::stoi(node.text(Stream::output)), signal), 0);
    EXPECT_EQ(node.wait(seconds{20}), signal == SIGSEGV || signal == SIGUSR1 ? 42 : 128 + signal);
    EXPECT_THAT(node.text(Stream::errors), Not(HasSubstr("ends this process"))) << signal;
    start_all();
  }
}

TEST_F(FatalHandlers, LeaveTheProgramsOwnSignalHandlerWorking) {
  begin(1, {"handlers"});
  for (int life = 0; life < 3; ++life) {
    for (int fault = 0; fault < 3; ++fault) {
      EXPECT_THAT(say({"ask", "victim/1", "Do", how("repaired")}), HasSubstr("done"));
    }
    cluster_.node("n1").signal(SIGTERM);
    ASSERT_EQ(cluster_.node("n1").wait(seconds{20}), 0);
    start_all();
  }
  const auto sender = cluster_.begin({"send", "victim/1", "Do", how("segv")});
  EXPECT_EQ(cluster_.node("n1").wait(seconds{20}), 42);
  EXPECT_THAT(cluster_.node("n1").text(Stream::errors), HasSubstr("ends this process: SIGSEGV"));
}

}  // namespace
}  // namespace troupe::cluster_tests
