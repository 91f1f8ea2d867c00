// Work that does not end keeps an actor on its node, and the operator is told so.

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cluster-tests/harness/fixture.hpp"
#include "node/control/control_actor.hpp"
#include "registry/slots.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;

struct Invoice {
  TROUPE_MESSAGE(Invoice)
};
struct CountInvoices {
  using Reply = std::int64_t;
  TROUPE_MESSAGE(CountInvoices)
};

class Bookkeeper : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Invoice, CountInvoices>;
  void on(Invoice /*unused*/) { ++invoices_; }
  [[nodiscard]] std::int64_t on(CountInvoices /*unused*/) const { return invoices_; }

 private:
  std::int64_t invoices_ = 0;
  TROUPE_STATE(invoices_)
};

struct Sell {
  bool sends_invoice = false;
  std::int64_t waits_ms = 0;
  TROUPE_MESSAGE(Sell, sends_invoice, waits_ms)
};

class Stall : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Sell>;
  static constexpr bool reentrant = true;
  actors::Task<void> on(Sell m) {
    if (m.sends_invoice) {
      deliver(find<Bookkeeper>("books", 1), Invoice{});
    }
    if (m.waits_ms > 0) {
      co_await delay(std::chrono::milliseconds{m.waits_ms});
    }
  }
  void on(const actors::Undelivered& /*unused*/) {
    ADD_FAILURE() << name() << " has lost an invoice";
  }
  TROUPE_STATE()
};

/// n1 has all stalls, and the only host of the books has left.
class LastingWork : public WorldTest {
 protected:
  static constexpr int stalls = 600;  ///< so that most slots have one

  LastingWork() : WorldTest({.seeds = {"n1"}, .demo = false, .shares_store = true}) {}
  void SetUp() override {
    world.prepare = [](node::Node& node) {
      if (node.id().name == "office") {
        node.host<Bookkeeper>("books/*");
      } else {
        node.host<Stall>("stall/*");
      }
    };
    ASSERT_TRUE(world.start_all()) << world.differences();
    world.start("office");
    world.run_for(2s);
    ASSERT_EQ(count_invoices(), 0);
    world.leave("office");
    world.run_for(2s);
  }

  void sell_and_add_a_node(Sell message) {
    for (int i = 0; i < stalls; ++i) {
      ASSERT_EQ(world.node("n1").find<Stall>("stall", i).tell(message), base::Outcome::accepted);
    }
    world.run_for(6s);
    world.start("n2");
    world.run_for(2s);
  }
  node::control::MoveRow rebalance(node::control::Rebalance request) {
    const actors::ActorRef<node::ControlActor> control{world.node("n1").control()};
    const auto moves = world.finish(control.ask(request)).value().moves;
    const auto row = std::ranges::find(moves, "stall/*", &node::control::MoveRow::names);
    return row != moves.end() ? *row : node::control::MoveRow{};
  }
  const std::string& pins() { return world.node("n1").core().hosting().rebalancer().pins(); }
  bool reports_pins_within(base::Duration time) {
    return world.run_until([this] { return !pins().empty(); }, time);
  }
  std::int64_t awake_on_n2() {
    return world.node("n2").core().hosting().list_actors({.limit = 1}).total;
  }
  bool is_on_n1(const std::string& name) {
    return static_cast<bool>(world.node("n1").core().names().holder_here(name));
  }
  /// Each in a slot of its own.
  std::vector<std::string> stalls_on_n1(std::size_t count) {
    std::vector<std::string> names;
    std::set<std::string> slots;
    for (int i = 0; i < stalls && names.size() < count; ++i) {
      const std::string name = "stall/" + std::to_string(i);
      if (is_on_n1(name) && slots.insert(registry::slot_of(name, "stall/*")).second) {
        names.push_back(name);
      }
    }
    return names;
  }
  std::int64_t open_the_books() {
    world.start("office");
    world.run_for(1min);
    return count_invoices();
  }
  std::int64_t count_invoices() {
    const auto books = world.node("n1").find<Bookkeeper>("books", 1);
    return world.finish(books.ask(CountInvoices{})).value_or(-1);
  }
};

TEST_F(LastingWork, AWaitingDeliveryIsReportedUntilItsReceiverIsBack) {
  sell_and_add_a_node({.sends_invoice = true});
  const auto plan = rebalance({.is_dry_run = true});
  EXPECT_EQ(plan.actors, 0U);
  EXPECT_GT(plan.stay, 0U);
  EXPECT_NE(plan.why.find("delivery"), std::string::npos) << plan.why;
  ASSERT_TRUE(reports_pins_within(15s));
  EXPECT_NE(pins().find("--pinned"), std::string::npos) << pins();
  EXPECT_FALSE(world.run_until([this] { return pins().empty(); }, 15s)) << "also while it tries";

  EXPECT_EQ(open_the_books(), stalls);
  EXPECT_TRUE(world.run_until([this] { return pins().empty(); }, 2min));
}

TEST_F(LastingWork, AWaitingDeliveryMovesOnRequest) {
  sell_and_add_a_node({.sends_invoice = true});
  const auto plan = rebalance({.moves_pinned = true});
  EXPECT_EQ(plan.stay, 0U);
  EXPECT_GT(plan.actors, stalls / 3U);
  world.run_for(30s);
  EXPECT_EQ(rebalance({.is_dry_run = true}).stay, 0U);
  EXPECT_EQ(open_the_books(), stalls);
}

TEST_F(LastingWork, AWaitingDeliveryDelaysOnlyItsOwnMoveByLoad) {
  sell_and_add_a_node({});
  world.run_for(1min);
  const std::vector<std::string> hot = stalls_on_n1(8);
  ASSERT_EQ(hot.size(), 8U);
  const std::span senders = std::span{hot}.first(6);
  for (const std::string& name : senders) {
    (void)world.node("n1").find<Stall>(name).tell(Sell{.sends_invoice = true});
  }
  world.run_for(6s);
  world.set_hot_actors(hot);
  world.run_for(3s);
  const auto plan = rebalance({.is_dry_run = true});
  EXPECT_EQ(plan.slots, 2U);
  EXPECT_NE(plan.why.find("delivery"), std::string::npos) << plan.why;
  world.run_for(30s);
  EXPECT_TRUE(std::ranges::all_of(senders, [this](const auto& name) { return is_on_n1(name); }));
  EXPECT_FALSE(is_on_n1(hot[6]) || is_on_n1(hot[7]));

  EXPECT_EQ(open_the_books(), 6);
  EXPECT_FALSE(std::ranges::all_of(senders, [this](const auto& name) { return is_on_n1(name); }));
}

TEST_F(LastingWork, AHandlerThatOutlastsTwoMovesIsReported) {
  sell_and_add_a_node({.waits_ms = 3'600'000});
  ASSERT_TRUE(reports_pins_within(30s));
  EXPECT_NE(pins().find("is at work"), std::string::npos) << pins();
  world.run_for(3s);
  const auto plan = rebalance({.is_dry_run = true});
  EXPECT_EQ(plan.actors, 0U);
  EXPECT_GT(plan.stay, 0U);
  EXPECT_FALSE(world.run_until([this] { return pins().empty(); }, 30s)) << "also while it tries";
  EXPECT_EQ(awake_on_n2(), 0);
}

TEST_F(LastingWork, TheReportOfALongOutageEndsSoonAfterIt) {
  sell_and_add_a_node({.sends_invoice = true});
  world.run_for(11min);
  ASSERT_FALSE(pins().empty());
  EXPECT_EQ(open_the_books(), stalls);
  EXPECT_TRUE(world.run_until([this] { return pins().empty(); }, 15s)) << pins();
}

TEST_F(LastingWork, TheReportFollowsTheReason) {
  sell_and_add_a_node({.sends_invoice = true, .waits_ms = 3'600'000});
  world.run_for(1min);
  EXPECT_NE(pins().find("delivery"), std::string::npos) << pins();
  EXPECT_EQ(open_the_books(), stalls);
  EXPECT_NE(pins().find("is at work"), std::string::npos) << pins();
}

TEST_F(LastingWork, ACommandDoesNotEndTheReport) {
  sell_and_add_a_node({.waits_ms = 3'600'000});
  ASSERT_TRUE(reports_pins_within(30s));
  world.run_for(3s);
  EXPECT_EQ(rebalance({}).actors, 0U);
  EXPECT_FALSE(world.run_until([this] { return pins().empty(); }, 5s));
  EXPECT_EQ(rebalance({.is_dry_run = true}).actors, 0U);
}

TEST_F(LastingWork, WorkThatHasEndedKeepsNoBusyActorOnAnOverloadedNode) {
  sell_and_add_a_node({.waits_ms = 200'000});
  // From now on no stall is ever without work, but each handler is short. The next attempt that a
  // backoff allows is more than a minute after the long handlers.
  world.run_for(190s);
  std::vector<std::string> hot = stalls_on_n1(24);
  const auto owed = world.node("n1").core().cluster().misplaced(world.now(), true);
  std::erase_if(hot, [&](const std::string& name) {
    return std::ranges::count(owed, registry::slot_of(name, "stall/*"),
                              &registry::Misplaced::name) == 0;
  });
  world.set_hot_actors(hot);
  for (int tick = 0; tick < 600; ++tick) {
    for (const std::string& name : hot) {
      (void)world.node("n1").find<Stall>(name).tell(Sell{.waits_ms = 150});
    }
    world.run_for(100ms);
  }
  EXPECT_GT(world.node("n1").core().hosting().rebalancer().moves_by_load(), 0U);
}

TEST_F(LastingWork, AHandlerThatOutlastsOneMoveIsNoCondition) {
  sell_and_add_a_node({.waits_ms = 22'000});
  EXPECT_FALSE(reports_pins_within(30s)) << pins();
  EXPECT_EQ(rebalance({.is_dry_run = true}).stay, 0U);
}

}  // namespace
}  // namespace troupe::harness
