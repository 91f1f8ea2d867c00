// Nodes that die, stand still, or come back.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <iostream>
#include <map>
#include <regex>

#include "cluster-tests/process/harness/cluster.hpp"
#include "cluster-tests/process/harness/word_pipe.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::HasSubstr;

class Crash : public testing::Test {
 protected:
  void SetUp() override { cluster_.start_nodes(3); }

  void spawn(const std::string& kind, const std::string& name, const std::string& node) {
    const Ran ran = cluster_.troupe({"spawn", kind, "--name", name, "--node", node});
    ASSERT_EQ(ran.exit_code, 0) << ran.text();
  }
  /// A node that runs, other than `name`.
  std::string other_than(const std::string& name) { return name == "n1" ? "n2" : "n1"; }
  void wait_for_three(const std::string& observer) {
    const Ran ran = cluster_.troupe_at(observer, {"wait", "--for", "nodes=3", "--timeout", "30s"});
    ASSERT_EQ(ran.exit_code, 0) << ran.text();
  }

  Cluster cluster_;
};

TEST_F(Crash, AnActorAnswersWithinFiveSecondsAfterEachOfTwentyKills) {
  spawn("counter", "hits", "n3");
  std::vector<double> times;
  std::int64_t epoch_before = 0;
  for (int kill = 0; kill < 20; ++kill) {
    const cli::Value where = cluster_.troupe({"where", "hits", "-o", "json"}).json();
    const std::string victim = text_of(at(where, "node"));
    ASSERT_NE(victim, "") << "after " << kill << " kills";
    EXPECT_GT(number_of(at(where, "epoch")), epoch_before);
    epoch_before = number_of(at(where, "epoch"));
    const std::string survivor = other_than(victim);

    const Words ask{"-s", cluster_.address(survivor), "ask", "hits", "Get", "--timeout", "10s"};
    const auto under_way = cluster_.begin(ask);
    const base::TimePoint killed_at = now();
    cluster_.node(victim).signal(SIGKILL);
    const Ran answer = cluster_.troupe(ask);
    const auto took = std::chrono::duration<double>{now() - killed_at};
    times.push_back(took.count());
    EXPECT_EQ(answer.out, "0\n") << answer.text();
    const Ran before = Cluster::finish(*under_way);
    EXPECT_EQ(before.out, "0\n") << before.text();
    ASSERT_LT(times.back(), 5) << "kill " << kill << " of " << victim << ": " << answer.text();

    ASSERT_EQ(cluster_.node(victim).wait(seconds{10}), 128 + SIGKILL);
    cluster_.start(victim);
    wait_for_three(survivor);
  }
  std::sort(times.begin(), times.end());
  std::cout << "kill to answer: p50 " << times[times.size() / 2] << " s, max " << times.back()
            << " s\n";
}

TEST_F(Crash, RequestsThatMayRunTwiceGoOnAtTheSuccessor) {
  spawn("echo", "echo", "n3");
  WordPipe words{cluster_.folder() + "/words"};
  WordPipe cut_off_words{cluster_.folder() + "/cut-off"};
  const auto stream = cluster_.begin({"-s", cluster_.address("n1"), "ask", "echo", "Say",
                                      "@" + words.path(), "--each-line", "--timeout", "10s"});
  const auto cut_off = cluster_.begin({"-s", cluster_.address("n3"), "ask", "echo", "Say",
                                       "@" + cut_off_words.path(), "--each-line"});
  ASSERT_TRUE(stream->wait_for_text(Stream::output, "word 50\n", seconds{20}));
  ASSERT_TRUE(cut_off->wait_for_text(Stream::output, "word 50\n", seconds{20}));
  cluster_.node("n3").signal(SIGKILL);
  ASSERT_TRUE(cluster_.node("n3").wait(seconds{20}));

  const std::string said = words.end();
  const Ran ran = Cluster::finish(*stream);
  EXPECT_EQ(ran.exit_code, 0) << ran.err;
  EXPECT_TRUE(ran.out == said) << "an answer is missing, doubled or out of order";

  const Ran alone = Cluster::finish(*cut_off);
  EXPECT_EQ(alone.exit_code, 2) << alone.err;
  EXPECT_THAT(alone.err, HasSubstr("no node answers at"));
}

TEST_F(Crash, AFreezeShorterThanASecondGoesUnnoticed) {
  spawn("counter", "hits", "n3");
  ASSERT_EQ(cluster_.troupe({"send", "hits", "Increment", "{}"}).exit_code, 0);
  const cli::Value before = cluster_.troupe({"where", "hits", "-o", "json"}).json();
  const std::size_t mark = cluster_.log_mark("n1");
  cluster_.node("n3").signal(SIGSTOP);
  EXPECT_FALSE(cluster_.node("n3").wait(milliseconds{300}));
  cluster_.node("n3").signal(SIGCONT);
  EXPECT_EQ(cluster_.troupe_at("n1", {"ask", "hits", "Get"}).out, "1\n") << "its state is kept";
  EXPECT_EQ(cluster_.troupe({"where", "hits", "-o", "json"}).json(), before);
  EXPECT_FALSE(cluster_.wait_for_down("n1", "n3", mark, milliseconds{1500}));
  const Ran status = cluster_.troupe_at("n1", {"status", "-o", "json"});
  EXPECT_EQ(text_of(at(find_in(at(status.json(), "members"), "name", "n3"), "state")), "up");
}

TEST_F(Crash, AFrozenNodeIsReplacedAndJoinsAgainWhenItWakes) {
  spawn("counter", "hits", "n3");
  ASSERT_EQ(cluster_.troupe({"send", "hits", "Increment", "{}"}).exit_code, 0);
  ASSERT_EQ(cluster_.troupe({"ask", "hits", "Get"}).out, "1\n") << "it is stored now";
  const std::size_t marks[] = {cluster_.log_mark("n1"), cluster_.log_mark("n2")};
  cluster_.node("n3").signal(SIGSTOP);
  ASSERT_TRUE(cluster_.wait_for_down("n1", "n3", marks[0]));
  ASSERT_TRUE(cluster_.wait_for_down("n2", "n3", marks[1]));
  EXPECT_EQ(cluster_.troupe_at("n1", {"ask", "hits", "Get", "--timeout", "10s"}).out, "1\n");
  const cli::Value after = cluster_.troupe_at("n1", {"where", "hits", "-o", "json"}).json();
  EXPECT_NE(text_of(at(after, "node")), "n3");
  EXPECT_EQ(cluster_.troupe_at("n1", {"send", "hits", "Increment", R"({"by": 7})"}).exit_code, 0);

  cluster_.node("n3").signal(SIGCONT);
  cluster_.wait_for_nodes(3);
  EXPECT_TRUE(cluster_.node("n3").is_running()) << "it joins again, and its process goes on";
  for (const std::string node : {"n1", "n3"}) {
    const Ran asked = cluster_.troupe_at(node, {"ask", "hits", "Get"});
    EXPECT_EQ(asked.out, "8\n") << "at " << node << ": " << asked.text();
    EXPECT_EQ(cluster_.troupe_at(node, {"where", "hits", "-o", "json"}).json(), after);
  }
}

TEST_F(Crash, ANodeIsRestartedTenTimesUnderItsName) {
  spawn("counter", "hits", "n1");
  std::int64_t before = 0;
  for (int life = 0; life < 10; ++life) {
    cluster_.node("n3").signal(SIGKILL);
    ASSERT_EQ(cluster_.node("n3").wait(seconds{10}), 128 + SIGKILL);
    const std::map<std::string, std::size_t> marks{{"n1", cluster_.log_mark("n1")},
                                                   {"n2", cluster_.log_mark("n2")}};
    Process& started = cluster_.start("n3");
    ASSERT_TRUE(started.wait_for_text(Stream::errors, " listens on ", seconds{20}));
    const std::string log = started.text(Stream::errors);
    std::smatch own;
    ASSERT_TRUE(std::regex_search(log, own, std::regex{"n3#([0-9]+) listens on "})) << log;
    const std::int64_t incarnation = std::stoll(own[1]);
    EXPECT_GT(incarnation, before);
    before = incarnation;
    for (const auto& [node, mark] : marks) {
      ASSERT_TRUE(cluster_.node(node).wait_for_text(Stream::errors, "n3#" + own[1].str() + " is up",
                                                    seconds{20}, mark));
    }
    wait_for_three("n3");
    const cli::Value status = cluster_.troupe_at("n1", {"status", "-o", "json"}).json();
    const cli::Value members = at(status, "members");
    EXPECT_EQ(size_of(members), 3U) << "one row a name";
    EXPECT_EQ(number_of(at(find_in(members, "name", "n3"), "incarnation")), incarnation);
    EXPECT_EQ(cluster_.troupe_at("n3", {"send", "hits", "Increment", "{}"}).exit_code, 0);
    // An actor of the new life, which the other nodes know under the same numbers as the old one's.
    const std::string name = "life" + std::to_string(life);
    spawn("counter", name, "n3");
    EXPECT_EQ(cluster_.troupe_at("n2", {"send", name, "Increment", "{}"}).exit_code, 0);
    EXPECT_EQ(cluster_.troupe_at("n1", {"ask", name, "Get"}).out, "1\n");
  }
  EXPECT_EQ(cluster_.troupe_at("n2", {"ask", "hits", "Get"}).out, "10\n");
}

TEST_F(Crash, TwoOfFiveNodesAreKilledAtOnce) {
  cluster_.start("n4");
  cluster_.start("n5");
  cluster_.wait_for_nodes(5);
  spawn("counter", "first", "n1");
  spawn("counter", "second", "n4");
  const base::TimePoint killed_at = now();
  cluster_.node("n1").signal(SIGKILL);  // the oldest, which would take over the names
  cluster_.node("n4").signal(SIGKILL);
  for (const std::string name : {"first", "second"}) {
    EXPECT_EQ(cluster_.troupe_at("n2", {"ask", name, "Get", "--timeout", "15s"}).out, "0\n");
  }
  const auto took = std::chrono::duration<double>{now() - killed_at}.count();
  std::cout << "two killed, both names answer after " << took << " s\n";
  EXPECT_LT(took, 10);
  EXPECT_EQ(cluster_.troupe_at("n3", {"ledger"}).exit_code, 0);
}

TEST_F(Crash, APoolContinuesWhenOneOfItsNodesDies) {
  const std::string holder = cluster_.node_of("squares");
  const std::string victim = holder == "n3" ? "n2" : "n3";
  constexpr int count = 600;
  std::string lines;
  for (int i = 0; i < count; ++i) {
    lines += "{\"number\": " + std::to_string(i) + "}\n";
  }
  const auto stream = cluster_.begin({"-s", cluster_.address(holder), "ask", "squares", "Square",
                                      "@" + cluster_.write_file("lines", lines), "--each-line",
                                      "--in-flight", "1024", "--timeout", "10s"});
  ASSERT_TRUE(stream->wait_for_text(Stream::output, "\n400\n", seconds{20}));
  cluster_.node(victim).signal(SIGKILL);
  const Ran ran = Cluster::finish(*stream);
  EXPECT_EQ(ran.exit_code, 0) << ran.err;
  EXPECT_EQ(std::count(ran.out.begin(), ran.out.end(), '\n'), count) << ran.err;
  EXPECT_THAT(ran.out, HasSubstr("\n358801\n"));
}

}  // namespace
}  // namespace troupe::cluster_tests
