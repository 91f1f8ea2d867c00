// The auction in the test kit: first its rules, then with nodes and a provider that fail.
#include "auction.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <stdexcept>
#include <stop_token>
#include <string>
#include <troupe/cluster_testing.hpp>
#include <troupe/testing.hpp>
#include <troupe/troupe.hpp>
#include <vector>

namespace {

using namespace std::chrono_literals;
using troupe::AskError;
using troupe::testing::Cluster;
using troupe::testing::for_each_seed;

/// Charges once for each key. It lies outside of the cluster, so no kill undoes a charge.
struct FakeProvider {
  std::map<std::string, Cents> charges;
  std::vector<std::string> calls;  ///< their keys
  int stopped_calls = 0;
  bool is_down = false;

  void charge(const std::string& key, const std::string& card, Cents cents,
              const std::stop_token& stop) {
    calls.push_back(key);
    stopped_calls += stop.stop_requested() ? 1 : 0;
    if (is_down) {
      throw std::runtime_error{"the provider is down"};
    }
    require(card != "stolen", "declined");
    charges.try_emplace(key, cents);
  }
  [[nodiscard]] Cents charged() const {
    Cents sum = 0;
    for (const auto& [key, cents] : charges) {
      sum += cents;
    }
    return sum;
  }
  [[nodiscard]] auto prepare() {
    return [this](auto& node) { host_auction(node, std::bind_front(&FakeProvider::charge, this)); };
  }
};

/// The reason of a refusal.
std::string refusal(const auto& result) {
  const bool is_refused = !result.ok() && result.error().kind == AskError::Kind::refusal;
  return is_refused ? result.error().reason : "no refusal";
}

/// Sam sells a vase for an hour. Ada and Bob have 1,000 cents each.
class Auction : public testing::Test {
 protected:
  void SetUp() override {
    provider.prepare()(system);
    vase = system.find<Lot>("lot", "vase");
    ASSERT_TRUE(system.ask(vase, Open{"1", "A vase", "sam", 100, 1h}).ok());
    ASSERT_TRUE(system.ask(wallet("ada"), TopUp{"1", "visa", 1000}).ok());
    ASSERT_TRUE(system.ask(wallet("bob"), TopUp{"1", "visa", 1000}).ok());
  }
  troupe::ActorRef<Wallet> wallet(const std::string& who) {
    return system.find<Wallet>("wallet", who);
  }
  Balance balance(const std::string& who) {
    system.run_until_idle();
    return system.ask(wallet(who), GetBalance{}).value();
  }

  FakeProvider provider;
  troupe::testing::TestSystem system;
  troupe::ActorRef<Lot> vase;
};

TEST_F(Auction, HoldsTheLeadingBidAndPaysTheSellerAtTheEnd) {
  EXPECT_EQ(system.ask(vase, Bid{"1", "ada", 300}).value().who, "ada");
  EXPECT_EQ(balance("ada"), (Balance{.free = 700, .held = 300}));
  EXPECT_EQ(system.ask(vase, Bid{"2", "bob", 400}).value().who, "bob");
  EXPECT_EQ(balance("ada"), (Balance{.free = 1000}));

  system.advance(1h);
  EXPECT_EQ(balance("bob"), (Balance{.free = 600}));
  EXPECT_EQ(balance("sam"), (Balance{.free = 400}));
}

TEST_F(Auction, RefusesBidsThatAreLowUncoveredOrLate) {
  EXPECT_EQ(refusal(system.ask(vase, Bid{"1", "ada", 99})), "the bid is too low");
  EXPECT_EQ(refusal(system.ask(vase, Bid{"2", "ada", 1001})), "the wallet does not cover the bid");
  system.advance(1h);
  EXPECT_EQ(refusal(system.ask(vase, Bid{"3", "ada", 100})), "the lot is not open");

  EXPECT_EQ(balance("ada"), (Balance{.free = 1000}));
  EXPECT_EQ(balance("sam"), Balance{});
}

TEST_F(Auction, RefusesNamesAndIdsThatCannotBeKeys) {
  const std::string why = "a key of a StoredMap may take 1024 bytes";
  const std::string too_long(2000, 'x');
  EXPECT_EQ(refusal(system.ask(vase, Bid{"1", "", 300})),
            "the key of 'wallet/' is empty; a key has at least one byte");
  EXPECT_EQ(refusal(system.ask(vase, Bid{too_long, "ada", 300})), why);
  EXPECT_EQ(refusal(system.ask(wallet("ada"), TopUp{too_long, "visa", 300})), why);
  EXPECT_EQ(refusal(system.ask(system.find<Lot>("lot", 2), Open{"1", "A clock", too_long})),
            "a seller's name has 1 to 100 bytes");
}

TEST_F(Auction, ARepeatedBidHoldsItsMoneyOnce) {
  EXPECT_EQ(system.ask(vase, Bid{"1", "ada", 300}).value().bids, 1);
  EXPECT_EQ(system.ask(vase, Bid{"1", "ada", 300}).value().bids, 1);
  EXPECT_EQ(balance("ada"), (Balance{.free = 700, .held = 300}));
}

TEST_F(Auction, ADeclinedCardIsARefusal) {
  EXPECT_EQ(refusal(system.ask(wallet("ada"), TopUp{"2", "stolen", 500})), "declined");
  EXPECT_EQ(balance("ada").free, 1000);
}

TEST_F(Auction, BidsGoOnAndTopUpsWaitWhileTheProviderIsDown) {
  system.allow_exception("the provider is down");
  provider.is_down = true;
  const TopUp top_up{"2", "visa", 500};
  EXPECT_EQ(system.ask(wallet("ada"), top_up).error().kind, AskError::Kind::may_have_run);
  EXPECT_TRUE(system.ask(vase, Bid{"1", "ada", 300}).ok());

  provider.is_down = false;
  EXPECT_EQ(system.ask(wallet("ada"), top_up, 1min).value().free, 1200);
}

TEST(Charge, IsBookedAlthoughItsAnswerIsLateAndTheAskerHasGivenUp) {
  FakeProvider provider;
  Cluster cluster{1, provider.prepare()};
  const auto ada = cluster.find<Wallet>("wallet", "ada");

  cluster.set_blocking_delays({.after = 1min});
  EXPECT_EQ(cluster.ask(ada, TopUp{"1", "visa", 500}).error().kind, AskError::Kind::may_have_run);
  cluster.set_blocking_delays();
  cluster.run_for(10s);

  EXPECT_EQ(provider.calls.size(), 2U);
  EXPECT_EQ(provider.charged(), 500);
  EXPECT_EQ(cluster.ask(ada, GetBalance{}).value().free, 500);
}

TEST(Charge, CountsOnceIfItsNodeIsKilledBeforeOrAfterIt) {
  for (const bool has_charged : {false, true}) {
    FakeProvider provider;
    Cluster cluster{1, provider.prepare(), 1};
    const auto ada = cluster.find<Wallet>("wallet", "ada");
    ASSERT_EQ(cluster.ask(ada, GetBalance{}).value().free, 0);

    cluster.set_blocking_delays({.before = 1s, .after = 1s});
    auto top_up = ada.ask(TopUp{"1", "visa", 500}, 1min);
    cluster.run_for(has_charged ? 1500ms : 500ms);
    cluster.kill("n1");
    cluster.start("n1");

    EXPECT_EQ(top_up.get().value().free, 500);
    EXPECT_EQ(provider.calls.size(), has_charged ? 2U : 1U);
    EXPECT_EQ(provider.charged(), 500);
  }
}

TEST(Charge, EndsBeforeItsNodeHasDrained) {
  FakeProvider provider;
  Cluster cluster{1, provider.prepare(), 1};
  const auto ada = cluster.find<Wallet>("wallet", "ada");
  ASSERT_EQ(cluster.ask(ada, GetBalance{}).value().free, 0);

  cluster.set_blocking_delays({.before = 2s, .after = 2s});
  auto top_up = ada.ask(TopUp{"1", "visa", 500}, 1min);
  cluster.run_for(500ms);
  cluster.drain("n1");
  cluster.start("n1");

  EXPECT_EQ(top_up.get().value().free, 500);
  EXPECT_EQ(provider.calls.size(), 1U);
}

/// Three rivals top up and bid, all at once, while nodes fail and calls time out. One lot outlasts
/// the faults. Each round has another one, which closes so soon that bids may be under way.
FakeProvider trade_during_faults(std::uint64_t seed) {
  FakeProvider provider;
  Cluster cluster{seed, provider.prepare()};
  const auto wallet = [&](const std::string& who) { return cluster.find<Wallet>("wallet", who); };
  const auto open = [&](const std::string& title, std::chrono::seconds lasts) {
    const auto lot = cluster.find<Lot>("lot", title);
    EXPECT_TRUE(cluster.ask(lot, Open{"1", title, "sam", 1, lasts}, 5min).ok());
    return lot;
  };
  const auto slow_lot = open("clock", 1h);

  cluster.begin_faults();
  std::map<std::string, Cents> expected{{"sam", 0}};  // by the answers that each person has got
  std::map<std::string, LotView> highest;             // by title
  for (int round = 1; round <= 8; ++round) {
    const auto quick_lot = open("vase" + std::to_string(round), 3s);
    std::vector<troupe::Ask<Balance>> top_ups;
    std::vector<troupe::Ask<LotView>> bids;
    for (const std::string who : {"ada", "bob", "cy"}) {
      const std::string id = who + std::to_string(round);
      top_ups.push_back(wallet(who).ask(TopUp{id, "visa", 500}, 5min));
      expected[who] += 500;
      for (const auto& lot : {slow_lot, quick_lot}) {
        const Cents cents = (Cents{50} * round) - static_cast<Cents>(cluster.random().below(50));
        bids.push_back(lot.ask(Bid{id, who, cents}, 5min));
      }
    }
    for (auto& top_up : top_ups) {
      EXPECT_TRUE(top_up.get().ok());
    }
    for (auto& bid : bids) {
      const auto view = bid.get();
      if (!view.ok()) {
        EXPECT_EQ(view.error().kind, AskError::Kind::refusal);
      } else if (view.value().cents > highest[view.value().title].cents) {
        highest[view.value().title] = view.value();
      }
    }
  }
  cluster.end_faults();
  cluster.advance(1h);

  EXPECT_FALSE(highest.empty());
  for (const auto& [title, view] : highest) {
    expected[view.who] -= view.cents;
    expected[view.seller] += view.cents;
  }
  Cents sum = 0;
  for (const auto& [who, cents] : expected) {
    const Balance balance = cluster.ask(wallet(who), GetBalance{}).value();
    EXPECT_EQ(balance.free, cents) << who;
    EXPECT_EQ(balance.held, 0) << who;
    sum += balance.free;
  }
  EXPECT_EQ(sum, provider.charged());
  return provider;
}

TEST(Faults, LoseAndMakeNoCent) {
  for_each_seed(20, [](std::uint64_t seed) { trade_during_faults(seed); });
}

TEST(Faults, RepeatCallsAndFollowFromTheSeed) {
  const FakeProvider provider = trade_during_faults(1);
  EXPECT_GT(provider.stopped_calls, 0);
  EXPECT_GT(provider.calls.size(), provider.charges.size());
  EXPECT_EQ(provider.calls, trade_during_faults(1).calls);
}

}  // namespace
