// Random runs: accounts sleep, wake and move while nodes are killed, frozen, cut off, added and
// drained. Their books must add up.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "registry/slots.hpp"

namespace troupe::harness {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::int64_t accounts = 60;
/// The accounts up to here always run.
constexpr std::int64_t started = 5;

/// The reply is the balance.
struct Pay {
  using Reply = std::int64_t;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(Pay, cents)
};
/// Pays another account, too, and waits for its answer.
struct PayBoth {
  using Reply = std::int64_t;
  std::int64_t other = 0;
  TROUPE_MESSAGE(PayBoth, other)
};

/// A node may still learn that it was declared dead. So the balance is asked again.
struct GetBalance {
  using Reply = std::int64_t;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GetBalance)
};

/// What only one actor of a name may do at a time.
struct Acts {
  std::map<std::string, std::uint64_t> epochs;
  std::vector<std::string> errors;
};

class Account : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Pay, PayBoth, GetBalance>;
  explicit Account(Acts& acts) : acts_(acts) {}
  void on_start() override { act(); }
  std::int64_t on(const Pay& m) {
    act();
    return cents_ += m.cents;
  }
  std::int64_t on(const GetBalance&) { return cents_; }
  actors::Task<std::int64_t> on(PayBoth m) {
    act();
    cents_ += 1;
    const auto paid = co_await find<Account>("account", m.other).ask<Pay>(1);
    act();
    co_return paid.value();
  }

 private:
  void act() {
    std::uint64_t& last = acts_.epochs[name()];
    if (epoch() < last) {
      acts_.errors.push_back(name() + " acts after its successor");
    }
    last = epoch();
  }

  Acts& acts_;
  std::int64_t cents_ = 0;
  TROUPE_STATE(cents_)
};

class RandomRun {
 public:
  explicit RandomRun(std::uint64_t seed) : world_(seed) {
    world_.prepare = [this](node::Node& node) {
      node.host<Account>("account/*", {.idle = milliseconds{500}}, std::ref(acts_));
    };
  }

  void run() {
    ASSERT_TRUE(world_.start_all()) << world_.differences();
    for (std::int64_t i = 0; i < started; ++i) {
      world_.node("n1").start<Account>("account", i);
    }
    for (int round = 0; round < 12; ++round) {
      pay();
      fail_something();
    }
    end_faults();
    check_books();
    check_places();
    for (const std::string& error : acts_.errors) {
      ADD_FAILURE() << error;
    }
    for (const std::string& problem : world_.problems()) {
      ADD_FAILURE() << problem;
    }
  }

 private:
  struct Paid {
    std::int64_t cents;
    std::shared_ptr<Asked<std::int64_t>> ask;
  };

  base::Random& random() { return world_.random(); }
  std::string any_node() {
    const auto running = world_.running();
    return running[random().below(running.size())];
  }

  void pay() {
    for (int i = 0; i < 50; ++i) {
      const auto from = static_cast<std::int64_t>(random().below(accounts));
      const auto other = static_cast<std::int64_t>(random().below(accounts));
      const auto account = world_.node(any_node()).find<Account>("account", from);
      if (from != other && random().chance(0.2)) {
        paid_.push_back({2, world_.follow(account.ask(PayBoth{other}, seconds{20}))});
      } else {
        paid_.push_back({1, world_.follow(account.ask(Pay{1}, seconds{20}))});
      }
      world_.run_for(milliseconds{random().below(20)});
    }
  }

  void fail_something() {
    const std::string name = "n" + std::to_string(2 + random().below(4));
    if (!world_.is_running(name)) {
      world_.start(name);
      world_.run_for(milliseconds{random().below(15'000)});
      return;
    }
    if (!world_.is_staying(name)) {
      return;
    }
    switch (random().below(5)) {
      case 0: world_.crash(name); return;
      case 1:
        world_.leave(name);
        (void)world_.run_until([&] { return !world_.is_running(name); },
                               milliseconds{random().below(30'000)});
        return;
      case 2:
        world_.freeze(name);
        world_.run_for(milliseconds{random().below(6'000)});
        world_.thaw(name);
        return;
      case 3:
        for (const std::string& other : world_.running()) {
          if (other != name) {
            world_.network().partition(world_.address(name), world_.address(other),
                                       transport::Direction::both);
          }
        }
        world_.run_for(milliseconds{random().below(6'000)});
        world_.network().heal();
        return;
      default: world_.run_for(milliseconds{random().below(15'000)});
    }
  }

  void end_faults() {
    for (const char* name : {"n2", "n3", "n4", "n5"}) {
      ASSERT_TRUE(world_.run_until(
          [&] { return !world_.is_running(name) || world_.is_staying(name); }, seconds{60}));
      if (!world_.is_running(name)) {
        world_.start(name);
      }
    }
    ASSERT_TRUE(world_.run_until([&] { return world_.has_converged(); }, seconds{60}))
        << world_.differences();
    ASSERT_TRUE(world_.run_until(
        [&] { return std::ranges::all_of(paid_, [](const auto& p) { return p.ask->is_over(); }); },
        seconds{60}));
  }

  void check_books() {
    std::int64_t sure = 0;
    std::int64_t unsure = 0;
    for (const Paid& paid : paid_) {
      const auto& result = paid.ask->result;
      if (result && result->ok()) {
        sure += paid.cents;
      } else if (!result || result->error().kind != actors::AskError::Kind::not_run) {
        unsure += paid.cents;
      }
    }
    std::int64_t sum = 0;
    for (std::int64_t i = 0; i < accounts; ++i) {
      const auto account = world_.node("n1").find<Account>("account", i);
      const auto balance = world_.finish(account.ask(GetBalance{}, seconds{20}));
      ASSERT_TRUE(balance.ok()) << balance.error().text();
      sum += balance.value();
    }
    EXPECT_GE(sum, sure);
    EXPECT_LE(sum, sure + unsure);
    EXPECT_GT(sure, 300);
  }

  /// Slots are where they should be, and who always runs does so.
  void check_places() {
    const auto is_settled = [&] {
      return std::ranges::all_of(world_.running(), [&](const std::string& name) {
        return world_.node(name).core().cluster().misplaced(world_.now(), true).empty();
      });
    };
    EXPECT_TRUE(world_.run_until(is_settled, seconds{90}));
    world_.run_for(seconds{2});
    std::size_t awake = 0;
    for (const std::string& name : world_.running()) {
      awake += world_.node(name).core().hosting().list_actors({}).names.size();
    }
    EXPECT_EQ(awake, static_cast<std::size_t>(started));
  }

  Acts acts_;
  World world_;
  std::vector<Paid> paid_;
};

TEST(Entities, KeepTheirBooksInRandomRuns) {
  for (const std::uint64_t seed : seeds(4)) {
    RandomRun{seed}.run();
    ASSERT_FALSE(::testing::Test::HasFailure()) << "replay: TROUPE_SEED=" << seed;
  }
}

}  // namespace
}  // namespace troupe::harness
