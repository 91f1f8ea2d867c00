// The snippets of docs/testing.md about dates, the store and new versions.
#include <gtest/gtest.h>

#include <chrono>
#include <stdexcept>
#include <string>
#include <troupe/cluster_testing.hpp>
#include <troupe/troupe.hpp>

namespace {

using namespace std::chrono_literals;
using troupe::testing::Cluster;

struct Deposit {
  std::string id;
  int cents = 0;
  static constexpr auto once = &Deposit::id;
  TROUPE_MESSAGE(Deposit, id, cents)
};
struct GetBalance {
  using Reply = int;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetBalance)
};
struct ChargeFee {
  TROUPE_MESSAGE(ChargeFee)
};

class Account : public troupe::Actor {
 public:
  using Protocol = troupe::Protocol<Deposit, GetBalance>;
  using Internal = troupe::Protocol<ChargeFee>;

  void on_start() override { remind(troupe::CronSchedule{"0 3 * * *"}, ChargeFee{}); }
  void on(const ChargeFee& /*unused*/) { --cents_; }
  void on(const Deposit& m) {
    if (m.cents < 0) {
      throw std::range_error{"the amount is negative"};
    }
    cents_ += m.cents;
  }
  [[nodiscard]] int on(const GetBalance& /*unused*/) const { return cents_; }

 private:
  int cents_ = 0;
  TROUPE_STATE(cents_)
};

/// The next version renames the stored field.
class NextAccount : public troupe::Actor {
 public:
  using Protocol = Account::Protocol;
  using Internal = Account::Internal;
  static constexpr int state_version = 2;

  void on_upgrade(const troupe::OldState& old) { balance_ = old.get<int>("cents"); }
  void on(const ChargeFee& /*unused*/) { --balance_; }
  void on(const Deposit& m) { balance_ += m.cents; }
  [[nodiscard]] int on(const GetBalance& /*unused*/) const { return balance_; }

 private:
  int balance_ = 0;
  TROUPE_STATE(balance_)
};

void host_accounts(troupe::Node& node) {
  node.host<Account>("account/*");
}

TEST(Faults, AFeeIsChargedEachNight) {
  Cluster cluster{1, host_accounts, {.calendar = std::chrono::sys_days{2027y / 3 / 1}}};
  const auto ada = cluster.find<Account>("account", "ada");
  ASSERT_TRUE(cluster.ask(ada, Deposit{"d-1", 500}).ok());

  cluster.advance(std::chrono::days{31});
  EXPECT_EQ(cluster.ask(ada, GetBalance{}).value(), 500 - 31);
}

TEST(Faults, NoDepositIsConfirmedWithoutTheStore) {
  Cluster cluster{1, host_accounts};
  const auto ada = cluster.find<Account>("account", "ada");

  cluster.cut_store();
  EXPECT_FALSE(cluster.ask(ada, Deposit{"d-1", 500}, 30s).ok());
  cluster.heal();
  EXPECT_TRUE(cluster.ask(ada, Deposit{"d-1", 500}, 1min).ok());
  EXPECT_EQ(cluster.ask(ada, GetBalance{}).value(), 500);
}

TEST(Faults, TheNextVersionKeepsTheBalance) {
  Cluster cluster{1, host_accounts};
  const auto ada = cluster.find<Account>("account", "ada");
  ASSERT_TRUE(cluster.ask(ada, Deposit{"d-1", 500}).ok());

  const auto host_next = [](troupe::Node& node) { node.host<NextAccount>("account/*"); };
  cluster.roll(host_next, [&] { EXPECT_EQ(cluster.ask(ada, GetBalance{}, 1min).value(), 500); });
}

TEST(Faults, AnExpectedExceptionPasses) {
  Cluster cluster{1, host_accounts};
  const auto ada = cluster.find<Account>("account", "ada");

  cluster.allow_exception("is negative");
  EXPECT_FALSE(cluster.ask(ada, Deposit{"d-1", -5}).ok());
}

}  // namespace
