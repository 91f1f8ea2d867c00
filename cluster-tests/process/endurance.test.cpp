// What takes minutes: `./bootstrap endurance` runs it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <iostream>

#include "cli/cluster/client_channel.hpp"
#include "cli/commands/control.hpp"
#include "cluster-tests/process/harness/acts.hpp"
#include "cluster-tests/process/harness/asker.hpp"
#include "cluster-tests/process/harness/cluster.hpp"
#include "store/testing/postgres_server.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::seconds;

TEST(Endurance, ReleasedNamesNeedNoMemory) {
  Cluster cluster;
  cluster.start_nodes(3);
  const base::SteadyClock clock;
  cli::Settings settings = cluster.settings_for("n1");

  constexpr int count = 10'000;
  std::vector<std::size_t> bytes;
  for (int round = 0; round < 3; ++round) {
    const auto client = cli::connect_cluster(settings, clock);
    const cli::Asking asking{*client, cluster.address("n1"), seconds{10}};
    for (int i = 0; i < count; ++i) {
      const std::string name = "session/" + std::to_string(round) + "/" + std::to_string(i);
      const auto spawned =
          cli::ask_control(asking, cli::control::Spawn{.kind = "counter", .name = name});
      ASSERT_TRUE(spawned.ok()) << name;
      ASSERT_TRUE(cli::ask_control(asking, cli::control::Stop{.name = name}).ok()) << name;
    }
    // Freed names are remembered for a minute.
    ASSERT_FALSE(cluster.node("n1").wait(seconds{65}));
    bytes.push_back(cluster.node("n1").memory_bytes());
    std::cout << "after round " << round << ": " << bytes.back() / 1024 << " KiB\n";
  }
  EXPECT_LT(bytes[2], bytes[1] + 50 * count);
}

TEST(Endurance, ANodeMayRestartFiftyTimes) {
  Cluster cluster;
  cluster.start_nodes(3);
  for (int life = 0; life < 50; ++life) {
    cluster.node("n3").signal(SIGKILL);
    ASSERT_EQ(cluster.node("n3").wait(seconds{10}), 128 + SIGKILL);
    cluster.start("n3");
    const Ran ready =
        cluster.troupe_at("n3", {"wait", "--for", "ready", "--for", "nodes=3", "--timeout", "30s"});
    ASSERT_EQ(ready.exit_code, 0) << "life " << life << ": " << ready.text();
  }
  cluster.wait_for_nodes(3);
}

/// Kills the holder of the tickets again and again. Returns the times until the next answer.
std::vector<double> kill_holders(Cluster& cluster, int kills, const Words& flags) {
  const Ran spawned = cluster.troupe({"spawn", "tickets", "--name", "tickets"});
  EXPECT_EQ(spawned.exit_code, 0) << spawned.text();
  std::vector<double> times;
  for (int kill = 0; kill < kills && !testing::Test::HasFailure(); ++kill) {
    const std::string holder = cluster.node_of("tickets");
    Asker asker{cluster, holder == "n1" ? "n2" : "n1", "tickets"};
    EXPECT_LT(asker.wait_for_answer(now(), seconds{20}), seconds{20});
    const base::TimePoint killed = now();
    cluster.node(holder).signal(SIGKILL);
    times.push_back(
        std::chrono::duration<double>{asker.wait_for_answer(killed, seconds{20})}.count());
    EXPECT_EQ(cluster.node(holder).wait(seconds{10}), 128 + SIGKILL);
    cluster.start(holder, flags);
    cluster.wait_for_nodes(3);
  }
  std::sort(times.begin(), times.end());
  std::cout << times.size() << " kills, seconds until the next answer: p50 "
            << times[times.size() / 2] << ", p99 " << times[(times.size() * 99 - 1) / 100]
            << ", longest " << times.back() << "\n";
  return times;
}

TEST(Endurance, ASuccessorAnswersSoonAfterEachOfAHundredKills) {
  Cluster cluster;
  const Words flags{"--load", TROUPE_TEST_WITNESS};
  cluster.start_nodes(3, flags);
  const std::vector<double> times = kill_holders(cluster, rounds_or(100), flags);
  EXPECT_LE(times[times.size() / 2], 0.1);
  EXPECT_LE(times[(times.size() * 99 - 1) / 100], 0.5);
}

/// Three hosts and a PostgreSQL server on a fourth one.
class SeveralMachines : public testing::Test {
 protected:
  void SetUp() override {
    if (!cluster_.network().why_not().empty()) {
      GTEST_SKIP() << cluster_.network().why_not();
    }
    database_ = store::testing::PostgresServer::start({Network::ip(4), cluster_.space(4)});
    if (database_ == nullptr) {
      GTEST_SKIP() << "PostgreSQL is not installed";
    }
    cluster_.start_nodes(3, flags);
  }

  const Words flags{"--load", TROUPE_TEST_WITNESS, "--store",
                    "postgresql://troupe@" + Network::ip(4) + "/postgres"};
  Cluster cluster_{4};
  std::unique_ptr<store::testing::PostgresServer> database_;
};

TEST(Endurance, TheBankKeepsEachCentThroughSleepKillAndRestart) {
  Cluster cluster{4};
  ASSERT_EQ(cluster.network().why_not(), "");
  const auto database = store::testing::PostgresServer::start({Network::ip(4), cluster.space(4)});
  ASSERT_NE(database, nullptr) << "PostgreSQL is not installed";
  cluster.program = TROUPE_TEST_BANK;
  const auto restart_all = [&] {
    for (const std::string& node : cluster.running()) {
      cluster.node(node).signal(SIGKILL);
    }
    for (const char* node : {"n1", "n2", "n3"}) {
      cluster.start(node, {"--store", "postgresql://troupe@" + Network::ip(4) + "/postgres"});
    }
    cluster.wait_for_nodes(3);
  };
  const auto pay = [&](const std::string& id) {
    return cluster.troupe({"ask", "account/ada", "Transfer", "--timeout", "20s",
                           R"({"to": "bob", "cents": 200, "id": ")" + id + "\"}"}).out;
  };
  restart_all();
  ASSERT_EQ(cluster.troupe({"send", "account/ada", "Deposit", R"({"cents": 700})"}).exit_code, 0);
  EXPECT_EQ(pay("1"), "500\n");
  ASSERT_FALSE(cluster.node("n1").wait(seconds{620}));
  EXPECT_THAT(cluster.troupe({"why", "account/ada"}).out, testing::HasSubstr("is asleep"));
  EXPECT_EQ(pay("2"), "300\n");
  Process& holder = cluster.node(cluster.node_of("account/bob"));
  holder.signal(SIGKILL);
  ASSERT_TRUE(holder.wait(seconds{10}));
  EXPECT_EQ(pay("3"), "100\n");
  restart_all();
  ASSERT_FALSE(cluster.node("n1").wait(seconds{15}));
  EXPECT_EQ(cluster.troupe({"ask", "account/bob", "GetBalance"}).out, "600\n");
  EXPECT_EQ(cluster.troupe({"ask", "account/ada", "GetBalance"}).out, "100\n");
}

TEST_F(SeveralMachines, HaveASuccessorWithinFourAndAHalfSeconds) {
  const std::vector<double> times = kill_holders(cluster_, rounds_or(50), flags);
  EXPECT_LE(times[(times.size() * 99 - 1) / 100], 4.5);
}

TEST_F(SeveralMachines, NeverActOnBothSidesWhenOneLosesTheDatabase) {
  const std::string file = cluster_.folder() + "/written";
  const Ran spawned = cluster_.troupe(
      {"spawn", "diligent", "--name", "worker", "--args", R"({"file": ")" + file + R"("})"});
  ASSERT_EQ(spawned.exit_code, 0) << spawned.text();
  const int rounds = rounds_or(5);
  for (int round = 0; round < rounds; ++round) {
    const std::string holder = cluster_.node_of("worker");
    const std::size_t alone = holder.back() - '0';
    std::vector<Network::Way> cuts;
    for (std::size_t other = 1; other <= 4; ++other) {
      if (other != alone) {
        cuts.insert(cuts.end(), {{alone, other}, {other, alone}});
      }
    }
    const std::string observer = holder == "n1" ? "n2" : "n1";
    const std::size_t mark = cluster_.log_mark(observer);
    cluster_.network().cut(cuts);
    ASSERT_TRUE(cluster_.wait_for_down(observer, holder, mark));
    const Ran asked = cluster_.troupe_at(observer, {"ask", "worker", "Count", "--timeout", "20s"});
    ASSERT_EQ(asked.exit_code, 0) << asked.text();
    cluster_.network().heal();
    cluster_.wait_for_nodes(3);
  }
  const Acts acts = read_acts(file);
  EXPECT_EQ(acts.holders, static_cast<std::size_t>(rounds) + 1);
  EXPECT_EQ(acts.overlap, base::Duration::zero());
  EXPECT_EQ(cluster_.running(), (Words{"n1", "n2", "n3"}));
  std::cout << rounds << " cuts: two holders acted for " << acts.overlap.count() / 1'000'000
            << " ms; the longest time without one was "
            << std::chrono::duration<double>{acts.pause}.count() << " s\n";
}

TEST_F(SeveralMachines, GoOnWhenTheirDatabaseWasAwayForHalfAMinute) {
  ASSERT_EQ(cluster_.troupe({"spawn", "tickets", "--name", "tickets"}).exit_code, 0);
  const std::string holder = cluster_.node_of("tickets");
  std::vector<std::unique_ptr<Asker>> askers;
  for (const std::string node : {"n1", "n2", "n3"}) {
    askers.push_back(std::make_unique<Asker>(cluster_, node, "tickets"));
    ASSERT_LT(askers.back()->wait_for_answer(now(), seconds{20}), seconds{20});
  }
  database_->stop();
  EXPECT_FALSE(cluster_.node("n1").wait(seconds{30}));
  const Ran why = cluster_.troupe_at(holder, {"why", "tickets"});
  EXPECT_THAT(why.out, testing::HasSubstr("paused")) << why.text();
  std::cout << why.out;
  database_->start_again();
  const base::TimePoint back = now();
  for (const auto& asker : askers) {
    const base::Duration took = asker->wait_for_answer(back, seconds{20});
    EXPECT_LT(took, seconds{20});
    std::cout << "answers again after " << std::chrono::duration<double>{took}.count() << " s\n";
  }
  EXPECT_EQ(cluster_.node_of("tickets"), holder);
  EXPECT_EQ(cluster_.running(), (Words{"n1", "n2", "n3"}));
  const Books books = Books::of(askers);
  const Ran last = cluster_.troupe({"ask", "tickets", "Next", "{}"});
  const std::int64_t given = number_of(last.json()) - 1;
  EXPECT_GE(given, books.replies);
  EXPECT_LE(given, books.replies + books.may_have_run);
  std::cout << books.replies << " replies, " << books.may_have_run << " may have run, " << given
            << " stored\n";
}

}  // namespace
}  // namespace troupe::cluster_tests
