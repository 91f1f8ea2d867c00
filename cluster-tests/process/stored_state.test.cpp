// The state of named actors, while their nodes are killed and frozen under load.

#include <gtest/gtest.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <memory>
#include <utility>

#include "cluster-tests/process/harness/asker.hpp"
#include "cluster-tests/process/harness/cluster.hpp"
#include "cluster-tests/process/harness/small_disk.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::seconds;

class StoredState : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.start_nodes(3, flags);
    cluster_.start("n4");  // lacks the kind, so that it never holds tickets
    cluster_.wait_for_nodes(4);
  }
  void spawn_tickets(const std::string& name, const std::string& node) {
    const Ran spawned = cluster_.troupe({"spawn", "tickets", "--name", name, "--node", node});
    ASSERT_EQ(spawned.exit_code, 0) << spawned.text();
  }

  const Words flags{"--load", TROUPE_TEST_WITNESS};
  Cluster cluster_;
};

TEST_F(StoredState, GivesEachTicketOnceWhoeverDies) {
  spawn_tickets("tickets", "n3");
  std::vector<std::unique_ptr<Asker>> askers;
  for (int i = 0; i < 4; ++i) {
    askers.push_back(std::make_unique<Asker>(cluster_, "n4", "tickets"));
  }
  const int rounds = rounds_or(4);
  for (int round = 0; round < rounds; ++round) {
    ASSERT_LT(askers[0]->wait_for_answer(now(), seconds{20}), seconds{20}) << "nobody answers";
    const std::string holder = cluster_.node_of("tickets");
    ASSERT_NE(holder, "");
    const std::size_t mark = cluster_.log_mark("n4");
    const bool is_killed = round % 2 == 0;
    cluster_.node(holder).signal(is_killed ? SIGKILL : SIGSTOP);
    ASSERT_TRUE(cluster_.wait_for_down("n4", holder, mark));
    if (is_killed) {
      ASSERT_EQ(cluster_.node(holder).wait(seconds{10}), 128 + SIGKILL);
      cluster_.start(holder, flags);
    } else {
      ASSERT_LT(askers[0]->wait_for_answer(now(), seconds{20}), seconds{20}) << "no successor";
      cluster_.node(holder).signal(SIGCONT);
    }
    cluster_.wait_for_nodes(4);
  }

  const Books books = Books::of(askers);
  const Ran last = cluster_.troupe_at("n4", {"ask", "tickets", "Next", "{}", "--timeout", "10s"});
  ASSERT_EQ(last.exit_code, 0) << last.text();
  const std::int64_t given = std::stoll(last.out) - 1;
  EXPECT_GE(given, books.replies);
  EXPECT_LE(given, books.replies + books.may_have_run);
  EXPECT_GT(books.replies, 100);
  std::cout << rounds << " kills and freezes: " << books.replies << " replies, "
            << books.may_have_run << " may have run, " << given << " stored\n";
}

TEST_F(StoredState, IsWrittenWhileAnotherWriterStandsStill) {
  spawn_tickets("tickets", "n1");
  std::vector<std::unique_ptr<Asker>> askers;
  askers.push_back(std::make_unique<Asker>(cluster_, "n1", "tickets"));
  const int rounds = rounds_or(1);
  for (int round = 0; round < rounds; ++round) {
    const std::string busy = "busy-" + std::to_string(round);
    spawn_tickets(busy, "n3");
    std::vector<std::unique_ptr<Asker>> writers;
    for (int i = 0; i < 4; ++i) {
      writers.push_back(std::make_unique<Asker>(cluster_, "n4", busy));
    }
    ASSERT_LT(writers.back()->wait_for_answer(now(), seconds{20}), seconds{20});
    const std::size_t mark = cluster_.log_mark("n1");
    cluster_.node("n3").signal(SIGSTOP);
    ASSERT_TRUE(cluster_.wait_for_down("n1", "n3", mark));
    ASSERT_LT(askers[0]->wait_for_answer(now(), seconds{20}), seconds{20});
    cluster_.node("n3").signal(SIGCONT);
    cluster_.wait_for_nodes(4);
  }
  const double longest = std::chrono::duration<double>{Books::of(askers).longest}.count();
  EXPECT_LT(longest, 5);
  std::cout << rounds << " freezes of a writer: another's longest ask took " << longest << " s\n";
}

TEST_F(StoredState, ComesBackWithItsNamesAfterAllNodesWereKilled) {
  spawn_tickets("tickets", "n3");
  ASSERT_EQ(cluster_.troupe({"ask", "tickets", "Next", "{}"}).out, "1\n");
  const auto epoch = [this] {
    return number_of(at(cluster_.troupe({"where", "tickets", "-o", "json"}).json(), "epoch"));
  };
  const std::int64_t before = epoch();
  const Words nodes = cluster_.running();
  for (const std::string& node : nodes) {
    cluster_.node(node).signal(SIGKILL);
    ASSERT_EQ(cluster_.node(node).wait(seconds{10}), 128 + SIGKILL);
  }
  const base::TimePoint began = now();
  for (const std::string& node : nodes) {
    cluster_.start(node, node == "n4" ? Words{} : flags);
  }
  cluster_.wait_for_nodes(nodes.size());
  EXPECT_EQ(cluster_.troupe({"ask", "tickets", "Next", "{}", "--timeout", "20s"}).out, "2\n");
  std::cout << "the first answer came " << std::chrono::duration<double>{now() - began}.count()
            << " s after the start of all\n";
  spawn_tickets("tickets", "n2");  // gives the one that came back
  EXPECT_EQ(cluster_.troupe({"ask", "tickets", "Next", "{}"}).out, "3\n");
  EXPECT_GT(epoch(), before);
}

TEST_F(StoredState, GivesARepeatedRequestItsFirstTicketAfterItsNodeHasDied) {
  spawn_tickets("tickets", "n3");
  const auto ask = [&](const std::string& message) {
    return cluster_.troupe({"ask", "tickets", "Next", message, "--timeout", "10s"}).out;
  };
  EXPECT_EQ(ask("{}"), "1\n");
  EXPECT_EQ(ask(R"({"id": "mine"})"), "2\n");
  EXPECT_EQ(ask("{}"), "3\n");
  const std::size_t mark = cluster_.log_mark("n1");
  cluster_.node("n3").signal(SIGKILL);
  ASSERT_TRUE(cluster_.wait_for_down("n1", "n3", mark));
  EXPECT_EQ(ask(R"({"id": "mine"})"), "2\n");
  EXPECT_EQ(ask("{}"), "4\n");
}

TEST(FullDisk, LosesNothingAndEndsNobody) {
  Cluster cluster;
  const std::string folder = cluster.folder() + "/disk";
  const SmallDisk disk{folder};
  if (!disk.is_there()) {
    GTEST_SKIP() << "no file system can be mounted";
  }
  cluster.start_nodes(3, {"--load", TROUPE_TEST_WITNESS, "--store", folder});
  const Ran spawned = cluster.troupe({"spawn", "tickets", "--name", "tickets", "--node", "n2"});
  ASSERT_EQ(spawned.exit_code, 0) << spawned.text();
  std::vector<std::unique_ptr<Asker>> askers;
  askers.push_back(std::make_unique<Asker>(cluster, "n1", "tickets"));
  ASSERT_LT(askers[0]->wait_for_answer(now(), seconds{20}), seconds{20});

  disk.fill();
  ASSERT_TRUE(cluster.node("n2").wait_for_text(Stream::errors, "store of names does not work",
                                               seconds{20}));
  const base::TimePoint full = now();
  Ran why;
  do {
    why = cluster.troupe_at("n2", {"why", "tickets"});
    ASSERT_LT(now() - full, seconds{20}) << why.text();
  } while (why.out.find("paused") == std::string::npos);
  std::cout << why.out;
  disk.empty();
  const base::Duration took = askers[0]->wait_for_answer(now(), seconds{20});
  EXPECT_LT(took, seconds{20});
  std::cout << "answers " << std::chrono::duration<double>{took}.count()
            << " s after there is room again\n";

  EXPECT_EQ(cluster.node_of("tickets"), "n2");
  EXPECT_EQ(cluster.running(), (Words{"n1", "n2", "n3"}));
  const Books books = Books::of(askers);
  EXPECT_EQ(books.may_have_run, 0);
  EXPECT_EQ(cluster.troupe({"ask", "tickets", "Next", "{}"}).out,
            std::to_string(books.replies + 1) + "\n");
}

TEST(HolderOfAnEarlierRun, IsWaitedForByAnAsk) {
  Cluster cluster;
  cluster.start_nodes(1);
  ASSERT_EQ(cluster.troupe({"send", "counter/a", "Increment", "{}"}).exit_code, 0);
  ASSERT_EQ(cluster.troupe({"ask", "counter/a", "Get"}).out, "1\n");
  cluster.node("n1").signal(SIGKILL);
  ASSERT_TRUE(cluster.node("n1").wait(std::chrono::seconds{10}));
  cluster.start("n2", {"--seeds", cluster.address("n2")});
  cluster.wait_for_nodes(1);
  const Ran asked = cluster.troupe({"ask", "counter/a", "Get", "--timeout", "20s"});
  EXPECT_EQ(asked.out, "1\n") << asked.text();
}

}  // namespace
}  // namespace troupe::cluster_tests
