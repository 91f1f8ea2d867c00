// A failover may lose whole commits. Nothing takes effect whose cause was lost, and the operator is
// told (G15). A node on a copy of the store harms nobody (G18).

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/actor.hpp"
#include "actors/state/replied.hpp"
#include "cluster-tests/harness/failover.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/node.hpp"
#include "node/node_core.hpp"
#include "node/testing/world.hpp"
#include "registry/member.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t ledger_store = 7;
constexpr int till_count = 12;

struct Takings {
  std::int64_t cents = 0;
  std::set<int> orders;  ///< each has paid a cent, begun a job, and started a stall
  std::set<int> wrapped;
  TROUPE_MESSAGE(Takings, cents, orders, wrapped)
};
struct CountTakings {
  using Reply = Takings;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(CountTakings)
};
struct PlaceOrder {
  using Reply = bool;
  int number = 0;
  std::string payee;
  static constexpr auto once = &PlaceOrder::number;
  TROUPE_MESSAGE(PlaceOrder, number, payee)
};
struct PayCent {
  TROUPE_MESSAGE(PayCent)
};
struct WrapParcel {
  using Reply = int;
  int number = 0;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(WrapParcel, number)
};

/// The numbers of the jobs that have begun, each with the last boot of the store at which it did.
using Wrapped = std::map<int, std::uint64_t>;

class Wrapper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<WrapParcel>;
  explicit Wrapper(Wrapped& wrapped) : wrapped_(wrapped) {}
  actors::Task<int> on(WrapParcel m) {
    wrapped_[m.number] = system().core().lease().boot();
    co_await delay(20ms * (m.number % 16));
    co_return m.number;
  }

 private:
  Wrapped& wrapped_;
};

struct Stall : actors::Actor {
  using Protocol = actors::Protocol<PayCent>;
  explicit Stall(std::multiset<std::string>& open) : open_(open) {}
  ~Stall() override {
    if (!name_.empty()) {
      open_.erase(open_.find(name_));
    }
  }
  void on_start() override { open_.insert(name_ = name()); }
  void on(const PayCent& /*message*/) {}

 private:
  std::multiset<std::string>& open_;
  std::string name_;
};

/// Every fourth order starts a stall, half of them in a tree.
std::string stall_of(int order) {
  return order % 4 != 0 ? "" : (order % 8 == 0 ? "stall/" : "market/") + std::to_string(order);
}

class Till : public actors::Actor {
 public:
  using Protocol = actors::Protocol<PlaceOrder, PayCent, CountTakings>;
  bool on(const PlaceOrder& m) {
    --takings_.cents;
    takings_.orders.insert(m.number);
    deliver(find<Till>(m.payee), PayCent{});
    deliver(find<Wrapper>("wrappers"), WrapParcel{m.number});
    if (const std::string stall = stall_of(m.number); !stall.empty()) {
      start<Stall>(stall);
    }
    return true;
  }
  void on(const PayCent& /*message*/) { ++takings_.cents; }
  void on(const actors::Replied<WrapParcel>& done) {
    EXPECT_TRUE(takings_.wrapped.insert(done.reply).second);
  }
  void on(const actors::Undelivered& failed) { ADD_FAILURE() << failed.why; }
  [[nodiscard]] Takings on(const CountTakings& /*message*/) const { return takings_; }

 private:
  Takings takings_;
  TROUPE_STATE(takings_)
};

std::string complaint_of(World& world, const std::string& at, const std::string& code) {
  const auto conditions = world.node(at).health().conditions;
  const auto found = std::ranges::find(conditions, code, &node::control::Condition::code);
  return found == conditions.end() ? "" : found->text;
}

/// Three nodes whose database fails over at random.
class Bazaar {
 public:
  explicit Bazaar(std::uint64_t seed)
      : world_(seed, {.demo = false, .calendar = base::WallTime{24h * 20'000}}) {
    world_.prepare = [this](node::Node& node) {
      node.host<Till>("till/*", {.idle = 300ms});
      node.host<Wrapper>("wrappers", {.workers = 2}, std::ref(wrapped_));
      node.host<Stall>("stall/*", {}, std::ref(stalls_));
      node.host<Stall>("market/*", {}, std::ref(stalls_));
      node.host<Stall>("market", {}, std::ref(stalls_));
    };
    world_.names().proves_deaths = world_.random().chance(0.5);
    for (const char* name : {"n1", "n2", "n3"}) {
      world_.start(name, {.store = ledger_store});
    }
    settle();
    world_.node("n1").start<Stall>("market");
    // So later orders need no new slot, and some failovers lose no entry of the names.
    trade(1s, 10ms, till_count);
    settle();
  }

  void fail_over() {
    base::Random& random = world_.random();
    const base::Duration pause = std::chrono::milliseconds{1 + random.below(30)};
    // With one payer, the other nodes often have no lost commit of their own.
    const int payers = random.chance(0.5) ? 1 : till_count;
    trade(std::chrono::milliseconds{random.below(1'000)}, pause, payers);
    failover_.replicate();
    const std::uint64_t lag_max = random.chance(0.7) ? 20 : 1'500;
    trade(std::chrono::milliseconds{random.below(lag_max)}, pause, payers);
    failover_.crash();
    const std::string dead = random.chance(0.3) ? "n" + std::to_string(1 + random.below(3)) : "";
    const std::uint64_t boot = world_.names().state(ledger_store).boot();
    const bool has_lost = failover_.promote();
    if (!dead.empty()) {
      world_.crash(dead);
      failover_.forget(dead);
    }
    trade(std::chrono::milliseconds{random.below(random.chance(0.5) ? 500 : 8'000)}, 200ms, payers);
    std::vector<std::string> waiting = world_.running();
    while (!waiting.empty()) {
      std::swap(waiting.back(), waiting[random.below(waiting.size())]);
      failover_.reconnect(waiting.back());
      waiting.pop_back();
      trade(std::chrono::milliseconds{random.below(700)}, 100ms, payers);
    }
    if (!dead.empty()) {
      world_.run_for(std::chrono::milliseconds{random.below(6'000)});
      failover_.reconnect(dead);
      world_.start(dead, {.store = ledger_store});
    }
    settle();
    const bool has_gone_back = world_.names().state(ledger_store).boot() != boot;
    EXPECT_EQ(has_gone_back, has_lost || !dead.empty());
    losses_ += has_gone_back ? 1 : 0;
    audit(has_gone_back);
  }

 private:
  void trade(base::Duration time, base::Duration pause, int payers) {
    base::Random& random = world_.random();
    for (const base::TimePoint end = world_.now() + time; world_.now() < end;) {
      const std::vector<std::string> nodes = world_.running();
      const auto payer = world_.node(nodes[random.below(nodes.size())])
                             .find<Till>("till/" + std::to_string(random.below(payers)));
      const std::string payee = "till/" + std::to_string(random.below(till_count));
      (void)world_.follow(payer.ask(PlaceOrder{++orders_, payee}, 2s));
      world_.run_for(std::min(pause, end - world_.now()));
    }
  }

  void settle() {
    world_.run_for(5s);
    EXPECT_TRUE(world_.run_until([this] { return world_.has_converged(); }, 90s))
        << world_.differences();
    world_.run_for(25s);
  }

  void audit(bool has_gone_back) {
    Takings all;
    for (int till = 0; till < till_count; ++till) {
      const auto takings = world_.finish(
          world_.node("n1").find<Till>("till/" + std::to_string(till)).ask(CountTakings{}));
      ASSERT_TRUE(takings.ok()) << takings.error().text();
      all.cents += takings->cents;
      all.orders.insert(takings->orders.begin(), takings->orders.end());
      all.wrapped.insert(takings->wrapped.begin(), takings->wrapped.end());
    }
    EXPECT_EQ(all.cents, 0);
    EXPECT_EQ(all.wrapped, all.orders);
    std::multiset<std::string> stalls{"market"};
    for (const int order : all.orders) {
      stalls.insert(stall_of(order));
    }
    stalls.erase("");
    EXPECT_EQ(stalls_, stalls);
    const std::uint64_t boot = world_.names().state(ledger_store).boot();
    for (const auto& [order, its_boot] : wrapped_) {
      EXPECT_TRUE(all.orders.contains(order) || its_boot != boot) << "the job " << order;
    }
    for (const std::string& at : world_.running()) {
      EXPECT_EQ(complaint_of(world_, at, "commits_lost").empty(), losses_ == 0) << at;
      EXPECT_TRUE(!has_gone_back || world_.node(at).core().metrics_snapshot().store_losses > 0);
    }
    EXPECT_EQ(world_.problems(), std::vector<std::string>{});
  }

  Wrapped wrapped_;
  std::multiset<std::string> stalls_;
  World world_;
  Failover failover_{world_, ledger_store};
  int orders_ = 0;
  int losses_ = 0;
};

TEST(LostCommitsAtRandom, LeaveNoEffectWithoutItsCause) {
  const std::uint64_t first = from_environment("TROUPE_FIRST_SEED", 1);
  for (const std::uint64_t number : seeds(10 / sanitizer_share)) {
    SCOPED_TRACE("TROUPE_SEED=" + std::to_string(first + number - 1));
    Bazaar bazaar{first + number - 1};
    for (int round = 0; round < 2 && !HasFailure(); ++round) {
      bazaar.fail_over();
    }
    ASSERT_FALSE(HasFailure());
  }
}

/// The nodes p1, p2… use the original, and s1, s2… a dump of it.
class Staging {
 public:
  explicit Staging(std::uint64_t seed) : world(seed, {.demo = false}) {}

  void dump() {
    EXPECT_TRUE(world.names().state(copy).restore(world.names().state(ledger_store).snapshot()));
  }
  void start(const std::string& name, const std::vector<std::string>& seeds = {}) {
    if (name.starts_with('s')) {
      world.names().copies[name] = copy;
    }
    StartOptions options{.seeds = std::vector<std::string>{}, .store = ledger_store};
    for (const std::string& seed : seeds) {
      options.seeds->push_back("tcp://" + seed + ":7400");
    }
    world.start(name, options);
    world.run_for(5s);
  }
  /// Each ready node of the original with its life and its members.
  std::string production() {
    std::string text;
    for (const std::string& at : world.running()) {
      if (at.starts_with('p') && world.node(at).is_ready()) {
        text += world.node(at).id().text() + ":";
        for (const registry::Member& member : world.node(at).core().members()) {
          text += registry::is_live(member) ? " " + member.id.name : "";
        }
        text += "; ";
      }
    }
    return text;
  }
  void expect_no_harm() {
    const std::string before = production();
    EXPECT_EQ(before.find(" s"), std::string::npos) << before;
    EXPECT_FALSE(world.run_until([&] { return production() != before; }, 40s)) << production();
  }

  static constexpr std::uint64_t copy = 8;
  World world;
};

TEST(ACopy, ExpelsNobodyAlthoughItIsOlderAndAmongTheSeeds) {
  for (const int size : {1, 3}) {
    Staging both{seed(1)};
    both.dump();
    for (int i = 1; i <= size; ++i) {
      both.start("s" + std::to_string(i));
    }
    both.start("p1");
    both.start("p2", {"s1", "p1"});
    EXPECT_TRUE(both.world.node("p2").is_ready()) << both.world.node("p2").health().reason;
    both.expect_no_harm();
  }
}

TEST(ACopy, StaysOutsideIfItsSeedsUseTheOriginal) {
  Staging both{seed(1)};
  both.start("p1");
  both.start("p2");
  both.dump();  // with both lives
  const std::string before = both.production();
  both.start("s1", {"s1", "p1"});
  EXPECT_EQ(both.production(), before);
  both.expect_no_harm();
  EXPECT_NE(complaint_of(both.world, "s1", "joining").find("another copy of the store than p1"),
            std::string::npos)
      << both.world.node("s1").health().reason;
}

TEST(ACopy, IsNotSuspectedIfTheStoreAnswersLate) {
  Staging both{seed(1)};
  both.start("p1");
  both.world.names().cut_off = {"p2"};
  both.start("p2", {"p1"});
  both.world.run_for(5s);
  both.world.names().cut_off.clear();
  bool is_suspected = false;
  EXPECT_TRUE(both.world.run_until(
      [&] {
        is_suspected |= complaint_of(both.world, "p2", "joining").contains("another copy");
        return both.world.node("p2").is_ready();
      },
      10s));
  EXPECT_FALSE(is_suspected);
}

TEST(ACopy, DoesNotKeepTheOriginalFromStarting) {
  Staging both{seed(1)};
  both.dump();
  both.start("s1", {"s1", "p1"});
  both.start("p1");
  EXPECT_TRUE(both.world.node("p1").is_ready()) << both.world.node("p1").health().reason;
  both.expect_no_harm();
}

}  // namespace
}  // namespace troupe::harness
