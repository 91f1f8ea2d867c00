// A test of a whole cluster, in one thread: nodes are killed, frozen, drained and cut off, as the
// seed decides. It finds a bug that no test of one actor shows.
#include <gtest/gtest.h>

#include <string>
#include <troupe/cluster_testing.hpp>
#include <troupe/troupe.hpp>
#include <vector>

using namespace std::chrono_literals;
using troupe::testing::Cluster;
using troupe::testing::for_each_seed;

struct Deposit {
  using Reply = std::int64_t;
  std::string id;
  std::int64_t cents = 0;
  static constexpr auto once = &Deposit::id;
  TROUPE_MESSAGE(Deposit, id, cents)
};
struct GetBalance {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetBalance)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance>;
  std::int64_t on(const GetBalance&) const { return cents_; }
  std::int64_t on(const Deposit& m) { return cents_ += m.cents; }

 private:
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

/// The planted bug: the number of deposits is not in TROUPE_STATE. So the fee of every third
/// deposit is wrong once the account has moved.
class Forgetful : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance>;
  std::int64_t on(const GetBalance&) const { return cents_; }
  std::int64_t on(const Deposit& m) {
    cents_ += m.cents - (++deposits_ % 3 == 0 ? 1 : 0);
    return cents_;
  }

 private:
  std::int64_t cents_ = 0;
  int deposits_ = 0;
  TROUPE_STATE(cents_)
};

/// Pays 30 times 10 cents while nodes fail. Returns the balance.
template <class A>
std::int64_t balance_after_faults(std::uint64_t seed) {
  Cluster cluster{seed, [](troupe::Node& node) { node.host<A>("account/*"); }};
  const auto account = cluster.find<A>("account", 7);
  cluster.begin_faults();
  for (int i = 1; i <= 15; ++i) {
    auto one = account.ask(Deposit{"cash " + std::to_string(i), 10}, 1min);
    auto rival = account.ask(Deposit{"card " + std::to_string(i), 10}, 1min);
    EXPECT_TRUE(one.get().ok());
    EXPECT_TRUE(rival.get().ok());
  }
  cluster.end_faults();
  return cluster.ask(account, GetBalance{}).value();
}

TEST(Account, KeepsEveryCentWhateverFails) {
  for_each_seed(20, [](std::uint64_t seed) {
    EXPECT_EQ(balance_after_faults<Account>(seed), 300);
  });
}

TEST(Account, ThatForgetsItsDepositsIsCaught) {
  std::uint64_t seed = 1;
  while (seed <= 20 && balance_after_faults<Forgetful>(seed) == 290) {
    ++seed;
  }
  EXPECT_LE(seed, 20) << "no seed has found the bug";
}
