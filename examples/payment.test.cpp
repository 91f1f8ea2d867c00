// Tests of a handler that awaits a blocking call. The kit runs the call's function on the test's
// thread, and lets timeouts and kills fall before and after it.
#include "payment.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <stop_token>
#include <string>
#include <troupe/cluster_testing.hpp>
#include <troupe/troupe.hpp>
#include <vector>

namespace {

using namespace std::chrono_literals;
using troupe::AskError;
using troupe::testing::Cluster;

/// Charges once for each key.
struct FakeService {
  std::map<std::string, std::int64_t> charges;
  std::vector<std::string> calls;  ///< their keys
  int stopped_calls = 0;

  [[nodiscard]] auto host() {
    return [this](troupe::Node& node) {
      node.host<Customer>("customer/*", {}, Charge{std::bind_front(&FakeService::charge, this)});
    };
  }
  std::string charge(const std::string& key, std::int64_t cents, const std::stop_token& stop) {
    calls.push_back(key);
    stopped_calls += stop.stop_requested() ? 1 : 0;
    if (cents > 10'000) {
      throw troupe::Refusal{"declined"};
    }
    charges.try_emplace(key, cents);
    return "receipt of " + key;
  }
};

void kill_and_restart_all(Cluster& cluster) {
  const std::vector<std::string> names = cluster.nodes();
  for (const std::string& name : names) {
    cluster.kill(name);
    cluster.start(name);
  }
}

TEST(Payment, ADeclinedCardIsARefusal) {
  FakeService service;
  Cluster cluster{1, service.host()};
  const auto ada = cluster.find<Customer>("customer", "ada");

  EXPECT_EQ(cluster.ask(ada, Pay{"order-7", 20'000}).error().kind, AskError::Kind::refusal);
  EXPECT_EQ(cluster.ask(ada, GetPaid{}).value(), 0);
}

TEST(Payment, ATimeoutAfterTheChargeIsMendedByARepeat) {
  FakeService service;
  Cluster cluster{1, service.host()};
  const auto ada = cluster.find<Customer>("customer", "ada");

  cluster.set_blocking_delays({.after = 1min});  // the service charges, and its answer is late
  EXPECT_EQ(cluster.ask(ada, Pay{"order-7", 500}, 30s).error().kind, AskError::Kind::may_have_run);
  cluster.set_blocking_delays();
  EXPECT_TRUE(cluster.ask(ada, Pay{"order-7", 500}).ok());

  EXPECT_EQ(service.calls.size(), 2U);
  EXPECT_EQ(service.charges.size(), 1U);
  EXPECT_EQ(cluster.ask(ada, GetPaid{}).value(), 500);
}

TEST(Payment, AKillBeforeOrAfterTheChargeChargesOnce) {
  for (const bool has_charged : {false, true}) {
    FakeService service;
    Cluster cluster{1, service.host(), 1};
    const auto ada = cluster.find<Customer>("customer", "ada");
    ASSERT_EQ(cluster.ask(ada, GetPaid{}).value(), 0);

    cluster.set_blocking_delays({.before = 1s, .after = 1s});
    auto paying = ada.ask(Pay{"order-7", 500}, 1min);
    cluster.run_for(has_charged ? 1500ms : 500ms);
    kill_and_restart_all(cluster);

    EXPECT_EQ(paying.get().value(), "receipt of customer/ada/order-7");
    EXPECT_EQ(service.calls.size(), has_charged ? 2U : 1U);
    EXPECT_EQ(cluster.ask(ada, GetPaid{}).value(), 500);
  }
}

TEST(Payment, ADrainWaitsForTheCall) {
  FakeService service;
  Cluster cluster{1, service.host(), 1};
  const auto ada = cluster.find<Customer>("customer", "ada");
  ASSERT_EQ(cluster.ask(ada, GetPaid{}).value(), 0);

  cluster.set_blocking_delays({.before = 2s, .after = 2s});
  auto paying = ada.ask(Pay{"order-7", 500}, 1min);
  cluster.run_for(500ms);
  cluster.drain("n1");

  EXPECT_TRUE(paying.get().ok());
  EXPECT_EQ(service.calls.size(), 1U);
}

/// Pays 20 orders of 5 cents while nodes fail and calls time out.
FakeService pay_during_faults(std::uint64_t seed) {
  FakeService service;
  Cluster cluster{seed, service.host()};
  const auto ada = cluster.find<Customer>("customer", "ada");
  cluster.begin_faults();
  for (int order = 0; order < 20; ++order) {
    bool is_paid = false;
    for (int attempt = 0; attempt < 10 && !is_paid; ++attempt) {
      is_paid = cluster.ask(ada, Pay{std::to_string(order), 5}, 1min).ok();
    }
  }
  cluster.end_faults();
  EXPECT_EQ(cluster.ask(ada, GetPaid{}).value(), 100);
  EXPECT_EQ(service.charges.size(), 20U);
  return service;
}

TEST(Payment, AgreesWithTheServiceWhateverFails) {
  troupe::testing::for_each_seed(20, [](std::uint64_t seed) { pay_during_faults(seed); });
}

TEST(Payment, FaultsRepeatCallsAndTheSeedRepeatsTheFaults) {
  int stopped_calls = 0;
  std::size_t repeats = 0;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    const FakeService service = pay_during_faults(seed);
    EXPECT_EQ(service.calls, pay_during_faults(seed).calls);
    stopped_calls += service.stopped_calls;
    repeats += service.calls.size() - service.charges.size();
  }
  EXPECT_GT(stopped_calls, 0);
  EXPECT_GT(repeats, static_cast<std::size_t>(stopped_calls));
}

}  // namespace
