#include <gtest/gtest.h>
#include <poll.h>
#include <sys/mount.h>

#include <algorithm>
#include <csignal>
#include <fstream>
#include <functional>
#include <iostream>
#include <map>
#include <set>

#include "cluster-tests/all-features/scenario.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "cluster-tests/process/harness/cluster.hpp"
#include "cluster-tests/process/harness/small_disk.hpp"
#include "store/testing/loop_disk.hpp"
#include "store/testing/postgres_server.hpp"

namespace troupe::all_features {
namespace {

using cluster_tests::Cluster;
using cluster_tests::Network;

constexpr std::size_t database_host = Machines::count + 1;

struct Store {
  std::string place;
  std::function<void(bool is_away)> set_away;
  Disk* disk = nullptr;
};

/// The nodes see a boot id of this object's, which each power cut changes.
class RealDisk final : public Disk {
 public:
  RealDisk(const store::testing::LoopDisk& disk, std::string boot_file)
      : disk_(disk), boot_file_(std::move(boot_file)) {
    std::ofstream{boot_file_} << "boot " << boots_ << '\n';
    EXPECT_EQ(::mount(boot_file_.c_str(), boot_id, nullptr, MS_BIND, nullptr), 0);
  }
  ~RealDisk() override { ::umount2(boot_id, MNT_DETACH); }
  RealDisk(const RealDisk&) = delete;
  RealDisk& operator=(const RealDisk&) = delete;

  void set_syncs_failing(bool is_failing) override {
    if (is_failing) {
      disk_.fail_syncs();
    } else {
      disk_.mend_syncs();
    }
  }
  void cut_power() override {
    disk_.cut_power();
    disk_.power_on();
    std::ofstream{boot_file_} << "boot " << ++boots_ << '\n';
  }

 private:
  static constexpr const char* boot_id = "/proc/sys/kernel/random/boot_id";

  const store::testing::LoopDisk& disk_;
  const std::string boot_file_;
  int boots_ = 0;
};

/// Each node has a network namespace of its own.
class RealMachines final : public Machines {
 public:
  RealMachines(Cluster& cluster, History& history, Store store)
      : cluster_(cluster), history_(history), store_(std::move(store)) {
    cluster_.program = TROUPE_TEST_NODE;
  }

  void pass(base::Duration time) override {
    poll(nullptr, 0, cluster_tests::poll_timeout(cluster_tests::now() + time));
    std::erase_if(running_, [this](Node node) { return has_ended(node); });
  }
  void start(Node node, ClientOptions client) override {
    std::string seeds = cluster_.address("n1");
    for (std::size_t host = 2; host <= count; ++host) {
      seeds += "," + cluster_.address("n" + std::to_string(host));
    }
    cluster_.start(node, {"--seeds", seeds, "--store", store_.place, cluster_.folder(),
                          std::to_string(client.number), client.has_bursts ? "1" : "0"});
    running_.insert(node);
    draining_.erase(node);
  }
  bool is_running(Node node) override { return running_.contains(node); }
  void kill(Node node) override {
    cluster_.node(node).signal(SIGKILL);
    (void)cluster_.node(node).wait(std::chrono::seconds{10});
    running_.erase(node);
  }
  void drain(Node node) override {
    draining_.insert(node);
    cluster_.node(node).signal(SIGTERM);
  }
  void set_frozen(Node node, bool is_frozen) override {
    cluster_.node(node).signal(is_frozen ? SIGSTOP : SIGCONT);
  }
  void cut(Node from, Node to) override {
    if (const Network::Way way{host_of(from), host_of(to)}; cuts_.insert(way).second) {
      cluster_.network().cut({way});
    }
  }
  void heal() override {
    cuts_.clear();
    cluster_.network().heal();
  }
  void reset_connections(Node one, Node other) override {
    (void)cluster_.network().reset(host_of(one), host_of(other));
  }
  void set_store_away(bool is_away) override { store_.set_away(is_away); }
  void rebalance(Node at) override {
    command_ = cluster_.begin({"-s", cluster_.address(at), "rebalance"});
  }
  Disk* disk() override { return store_.disk; }

 private:
  static std::size_t host_of(Node node) { return std::stoul(node.substr(1)); }

  bool has_ended(Node node) {
    const auto code = cluster_.node(node).wait(base::Duration::zero());
    if (!code) {
      return false;
    }
    // A process that has only just begun does not handle SIGTERM yet.
    if (!draining_.contains(node) || (*code != 0 && *code != 2 && *code != 128 + SIGTERM)) {
      history_.add({"wrong", *code, 1, node, "its process has ended with this code"});
    } else if (*code == 2) {
      history_.add({"lost", 0, 1, node});
    }
    return true;
  }

  Cluster& cluster_;
  History& history_;
  const Store store_;
  std::set<std::string> running_;
  std::set<std::string> draining_;
  std::set<Network::Way> cuts_;
  std::unique_ptr<cluster_tests::Process> command_;
};

class AllFeaturesInProcesses : public testing::Test {
 protected:
  void SetUp() override {
    if (!cluster_.network().why_not().empty()) {
      GTEST_SKIP() << cluster_.network().why_not();
    }
  }

  /// With `power_cuts`, these are the only faults beside failed syncs.
  void run(std::uint64_t seed, Store store, int power_cuts = 0) {
    FileHistory history{cluster_.folder()};
    RealMachines machines{cluster_, history, std::move(store)};
    Scenario scenario{seed, machines, history};
    for (const std::string& problem :
         power_cuts > 0 ? scenario.run_power_cuts(power_cuts) : scenario.run(1)) {
      ADD_FAILURE() << "TROUPE_SEED=" << seed << ": " << problem;
    }
    if (power_cuts > 0) {
      const std::vector<Event> events = history.events();
      const auto count = [&](const char* what) {
        return std::ranges::count(events, what, &Event::what);
      };
      EXPECT_GT(count("replied"), 10 * power_cuts) << "the cuts have to meet a load";
      std::cout << std::ranges::count(events, "power cut", &Event::text) << " power cuts; audited "
                << count("replied") << " confirmed requests, and " << count("on") + count("off")
                << " confirmed starts and stops\n";
    }
    if (HasFailure()) {  // a real run cannot be replayed
      for (const Event& event : history.events()) {
        if (event.what != "heard" && event.what != "acted") {
          std::cout << event << '\n';
        }
      }
    }
  }

  Cluster cluster_{database_host};
};

TEST_F(AllFeaturesInProcesses, KeepTheirPromisesWithAFolder) {
  const std::string folder = cluster_.folder() + "/disk";
  const cluster_tests::SmallDisk disk{folder, 256};
  if (!disk.is_there()) {
    GTEST_SKIP() << "no file system can be mounted";
  }
  run(harness::seed(3), {folder, [&](bool is_away) {
                           if (is_away) {
                             disk.fill();
                           } else {
                             disk.empty();
                           }
                         }});
}

TEST_F(AllFeaturesInProcesses, KeepAllConfirmedWorkThroughPowerCuts) {
  const store::testing::LoopDisk loop;
  if (!loop.is_there()) {
    GTEST_SKIP() << "this user cannot mount a loop device";
  }
  RealDisk disk{loop, cluster_.folder() + "/boot_id"};
  run(harness::seed(7) | 1U, {loop.path() + "/store", nullptr, &disk}, cluster_tests::rounds_or(3));
}

TEST_F(AllFeaturesInProcesses, KeepTheirPromisesWithPostgres) {
  const std::string ip = Network::ip(database_host);
  const auto server = store::testing::PostgresServer::start({ip, cluster_.space(database_host)});
  if (server == nullptr) {
    GTEST_SKIP() << "PostgreSQL is not installed";
  }
  run(harness::seed(5), {"postgresql://troupe@" + ip + "/postgres", [&](bool is_away) {
                           if (is_away) {
                             server->stop();
                           } else {
                             server->start_again();
                           }
                         }});
}

}  // namespace
}  // namespace troupe::all_features
