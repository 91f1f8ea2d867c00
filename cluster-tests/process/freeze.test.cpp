// Nodes that stand still for a while, as when a laptop sleeps or a machine is paused.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>

#include "cluster-tests/process/harness/acts.hpp"
#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

void signal_all(Cluster& cluster, const Words& nodes, int signal) {
  for (const std::string& node : nodes) {
    cluster.node(node).signal(signal);
  }
}

TEST(Freeze, OfAllNodesEndsNoneAndALaterDeathIsNoticed) {
  Cluster cluster;
  cluster.start_nodes(3);
  const Ran spawned = cluster.troupe({"spawn", "counter", "--name", "hits", "--node", "n3"});
  ASSERT_EQ(spawned.exit_code, 0) << spawned.text();
  ASSERT_EQ(cluster.troupe({"send", "hits", "Increment", "{}"}).exit_code, 0);
  const std::size_t mark = cluster.log_mark("n1");

  signal_all(cluster, {"n1", "n2", "n3"}, SIGSTOP);
  EXPECT_FALSE(cluster.node("n3").wait(seconds{3}));
  signal_all(cluster, {"n1", "n2", "n3"}, SIGCONT);
  EXPECT_EQ(cluster.troupe_at("n1", {"ask", "hits", "Get"}).out, "1\n") << "its state is kept";

  cluster.node("n3").signal(SIGKILL);
  ASSERT_TRUE(cluster.wait_for_down("n1", "n3", mark));
  EXPECT_EQ(cluster.troupe_at("n1", {"ask", "hits", "Get", "--timeout", "15s"}).out, "1\n");
  EXPECT_THAT(cluster.node("n1").text(Stream::errors).substr(mark),
              testing::Not(testing::ContainsRegex("n2#[0-9]+ is down")));
}

TEST(Freeze, OfSomeNodesEndsWithAllMembersBack) {
  Cluster cluster;
  cluster.start_nodes(5);
  const Words frozen{"n1", "n4"};  // n1 is the oldest, which takes over names
  const std::size_t mark = cluster.log_mark("n2");
  signal_all(cluster, frozen, SIGSTOP);
  for (const std::string& node : frozen) {
    ASSERT_TRUE(cluster.wait_for_down("n2", node, mark));
  }
  signal_all(cluster, frozen, SIGCONT);
  cluster.wait_for_nodes(5);
  EXPECT_EQ(cluster.running(), (Words{"n1", "n2", "n3", "n4", "n5"}));
  const Ran asked = cluster.troupe_at("n1", {"ask", "squares", "Square", R"({"number": 7})"});
  EXPECT_EQ(asked.out, "49\n") << asked.text();
}

TEST(Freeze, OfAHolderEndsItBeforeItActsAgain) {
  Cluster cluster;
  cluster.start_nodes(3, {"--load", TROUPE_TEST_WITNESS});
  const std::string file = cluster.folder() + "/written";
  const Ran spawned = cluster.troupe({"spawn", "diligent", "--name", "worker", "--node", "n3",
                                      "--args", R"({"file": ")" + file + R"("})"});
  ASSERT_EQ(spawned.exit_code, 0) << spawned.text();
  ASSERT_EQ(cluster.troupe({"ask", "worker", "Count"}).exit_code, 0);
  const std::size_t marks[] = {cluster.log_mark("n1"), cluster.log_mark("n3")};

  cluster.node("n3").signal(SIGSTOP);
  ASSERT_TRUE(cluster.wait_for_down("n1", "n3", marks[0]));
  const Ran successor = cluster.troupe_at("n1", {"ask", "worker", "Count", "--timeout", "20s"});
  ASSERT_EQ(successor.exit_code, 0) << successor.text();
  cluster.node("n3").signal(SIGCONT);
  ASSERT_TRUE(cluster.node("n3").wait_for_text(Stream::errors, "ready: ", seconds{20}, marks[1]));
  ASSERT_EQ(cluster.troupe_at("n3", {"ask", "worker", "Count"}).exit_code, 0);
  const Acts acts = read_acts(file);
  EXPECT_EQ(acts.holders, 2U);
  EXPECT_EQ(acts.overlap, base::Duration::zero());
}

}  // namespace
}  // namespace troupe::cluster_tests
