// Rollouts of a program that renames fields and raises its state_version.

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <type_traits>
#include <vector>

#include "actors/system/simulation.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "protocol/control_protocol.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;

namespace first {
struct Slip {
  int sum = 0;
  TROUPE_MESSAGE(Slip, sum)
};
struct PayIn {
  using Reply = Slip;
  int cents = 0;
  TROUPE_MESSAGE(PayIn, cents)
};
struct Paid {
  int cents = 0;
  TROUPE_MESSAGE(Paid, cents)
};
}  // namespace first

namespace renamed {
struct Slip {
  int total = 0;
  static constexpr std::array former_fields{base::FormerField{.name = "sum", .now = "total"}};
  TROUPE_MESSAGE(Slip, total)
};
struct PayIn {
  using Reply = Slip;
  int amount = 0;
  static constexpr std::array former_fields{base::FormerField{.name = "cents", .now = "amount"}};
  TROUPE_MESSAGE(PayIn, amount)
};
struct Paid {
  int amount = 0;
  static constexpr auto former_fields = PayIn::former_fields;
  TROUPE_MESSAGE(Paid, amount)
};
}  // namespace renamed

/// The value of the only field.
template <class Message>
int value_of(const Message& message) {
  const auto& [value] = message;
  return value;
}

struct Locate {
  using Reply = std::string;
  TROUPE_MESSAGE(Locate)
};

class Purse1 : public actors::Actor {
 public:
  using PayIn = first::PayIn;
  using Paid = first::Paid;
  using Protocol = actors::Protocol<PayIn, Locate>;
  first::Slip on(const PayIn& m) { return {cents_ += m.cents}; }
  std::string on(const Locate& /*unused*/) { return system().node().name; }

 private:
  int cents_ = 0;
  TROUPE_STATE(cents_)
};

class Purse2 : public actors::Actor {
 public:
  using PayIn = renamed::PayIn;
  using Paid = renamed::Paid;
  using Protocol = actors::Protocol<PayIn, Locate>;
  static constexpr int state_version = 2;
  void on_upgrade(const actors::OldState& old) { balance_ = old.get<int>("cents"); }
  renamed::Slip on(const PayIn& m) { return {balance_ += m.amount}; }
  std::string on(const Locate& /*unused*/) { return system().node().name; }

 private:
  int balance_ = 0;
  TROUPE_STATE(balance_)
};

/// The manual's way back.
class Purse3 : public actors::Actor {
 public:
  using PayIn = first::PayIn;
  using Paid = first::Paid;
  using Protocol = actors::Protocol<PayIn, Locate>;
  static constexpr int state_version = 3;
  void on_upgrade(const actors::OldState& old) {
    cents_ = old.version() == 2 ? old.get<int>("balance") : cents_;
  }
  first::Slip on(const PayIn& m) { return {cents_ += m.cents}; }
  std::string on(const Locate& /*unused*/) { return system().node().name; }

 private:
  int cents_ = 0;
  TROUPE_STATE(cents_)
};

template <class Paid>
class Listener : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Paid>;
  explicit Listener(std::vector<int>& heard) : heard_(heard) {}
  void on_start() override { subscribe<Paid>("payments"); }
  void on(const Paid& m) { heard_.push_back(value_of(m)); }

 private:
  std::vector<int>& heard_;
};

/// Calls the function with the class of this version.
template <class Use>
void with_purse(int version, Use use) {
  if (version == 1) {
    use(std::type_identity<Purse1>{});
  } else if (version == 2) {
    use(std::type_identity<Purse2>{});
  } else {
    use(std::type_identity<Purse3>{});
  }
}

template <class... Messages>
std::vector<std::uint64_t> types_of() {
  return {std::uint64_t{actors::message_type<Messages>.id} << 32U |
          actors::message_type<Messages>.shape()...};
}

/// Tells the runtime that messages of one name are versions of one type, as Cluster::roll() does.
class TwoVersions final : public actors::Simulation {
 public:
  TwoVersions() { note_roll(); }

 private:
  bool run_until(const std::function<bool()>& is_over, base::Duration /*limit*/) override {
    return is_over();
  }
};

/// Nodes of several versions, and the sums that their purses should have.
class Rollout {
 public:
  static constexpr int purses = 40;

  Rollout(std::uint64_t seed, std::uint64_t nodes, int version = 1)
      : world(seed, {.seeds = {}, .demo = false, .shares_store = true}) {
    world.prepare = [this](node::Node& node) {
      with_purse(versions_.at(node.id().name), [&]<class Purse>(std::type_identity<Purse>) {
        node.host<Purse>("purse/*");
        node.host<Purse>("treasury");
      });
    };
    for (std::uint64_t i = 0; i < nodes; ++i) {
      start(new_name(), version);
    }
  }
  Rollout(const Rollout&) = delete;
  Rollout& operator=(const Rollout&) = delete;
  ~Rollout() {
    for (const std::string& problem : world.problems()) {
      ADD_FAILURE() << problem;
    }
    EXPECT_EQ(std::ranges::count(heard, 0), 0) << "a subscriber has read a default";
    for (const std::string& name : world.running()) {
      const auto dead = world.node(name).system().ledger().dead;
      EXPECT_EQ(dead[static_cast<std::size_t>(base::Outcome::undecodable)], 0U) << name;
    }
  }

  std::string new_name() { return "n" + std::to_string(++names_); }
  void start(const std::string& name, int version) {
    versions_[name] = version;
    node::Node& node = world.start(
        name,
        {.hidden_types = version == 2 ? types_of<first::PayIn, first::Slip, first::Paid>()
                                      : types_of<renamed::PayIn, renamed::Slip, renamed::Paid>()});
    with_purse(version, [&]<class Purse>(std::type_identity<Purse>) {
      (void)node.system().spawn<Listener<typename Purse::Paid>>({}, std::ref(heard));
    });
    EXPECT_TRUE(world.run_until([&] { return node.is_ready() && world.has_converged(); }, 30s));
  }
  /// With payments from the others, if there are any.
  void drain(const std::string& name) {
    world.leave(name);
    pay();
    EXPECT_TRUE(world.run_until([&] { return !world.is_running(name); }, 30s));
  }
  /// Long enough for a new node to get its share, with payments at any moment of that.
  void serve() {
    for (const base::TimePoint end = world.now() + 13s; world.now() < end;) {
      world.run_for(std::chrono::milliseconds{1500 + world.random().below(3000)});
      pay();
    }
  }
  /// Each purse gets a payment from some node, in the version of that node.
  void pay() {
    std::vector<std::string> payers = world.running();
    std::erase_if(payers, [this](const std::string& name) { return !world.is_staying(name); });
    const auto open = std::make_shared<int>(0);
    for (int i = 0; i <= purses && is_paying && !payers.empty(); ++i) {
      const std::string& payer = payers[world.random().below(payers.size())];
      with_purse(versions_.at(payer), [&]<class Purse>(std::type_identity<Purse>) {
        pay<Purse>(world.node(payer), name_of(i), open);
      });
    }
    EXPECT_TRUE(world.run_until([&] { return *open == 0; }, 10s));
  }
  std::map<std::string, int> purses_by_node(int count = purses) {
    node::Node& asker = world.node(world.running().front());
    std::map<std::string, int> counts;
    for (int i = 1; i <= count; ++i) {
      ++counts[world.finish(asker.find<actors::Protocol<Locate>>(name_of(i)).ask(Locate{}))
                   .value_or("failed")];
    }
    return counts;
  }
  [[nodiscard]] std::vector<std::string> nodes_of(int version) const {
    std::vector<std::string> nodes = world.running();
    std::erase_if(nodes, [&](const std::string& name) { return versions_.at(name) != version; });
    return nodes;
  }

  /// Replaces all nodes of one version. No node of the next version stops.
  void roll(int from, int to, bool keeps_names) {
    for (auto old = nodes_of(from); !old.empty(); old = nodes_of(from)) {
      const std::string name = old[world.random().below(old.size())];
      if (!keeps_names) {
        start(new_name(), to);
        serve();
      }
      drain(name);
      if (keeps_names) {
        start(name, to);
      }
      serve();
      if (old = nodes_of(from); !old.empty() && world.random().chance(0.25)) {
        drain(old.front());
        start(old.front(), from);
        serve();
      }
    }
  }

  TwoVersions two_versions;
  bool is_paying = true;
  std::vector<int> heard;
  World world;

 private:
  static std::string name_of(int purse) {
    return purse == 0 ? "treasury" : "purse/" + std::to_string(purse);
  }
  template <class Purse>
  void pay(node::Node& payer, const std::string& name, const std::shared_ptr<int>& open) {
    using PayIn = typename Purse::PayIn;
    const PayIn payment{1 + static_cast<int>(world.random().below(99))};
    if (name == "treasury") {
      (void)payer.publish("payments", typename Purse::Paid{value_of(payment)});
    }
    ++*open;
    payer.find<actors::Protocol<PayIn>>(name).ask(payment).then(
        [open, name, wanted = sums_[name] += value_of(payment)](
            const actors::AskResult<typename PayIn::Reply>& slip) {
          --*open;
          EXPECT_EQ(slip.ok() ? std::to_string(value_of(*slip)) : slip.error().text(),
                    std::to_string(wanted))
              << name;
        });
  }

  std::map<std::string, int> versions_;
  std::map<std::string, int> sums_;
  int names_ = 0;
};

TEST(ChangedVersionsAtRandom, GiveNoWrongReplyForwardAndBack) {
  const std::uint64_t first = from_environment("TROUPE_FIRST_SEED", 1);
  for (const std::uint64_t number : seeds(2)) {
    const std::uint64_t each = first + number - 1;
    SCOPED_TRACE("replay: TROUPE_SEED=" + std::to_string(each));
    Rollout rollout{each, 2 + each / 4 % 3};
    rollout.serve();
    rollout.roll(1, 2, each % 2 == 0);
    rollout.roll(2, 3, each / 2 % 2 == 0);
    EXPECT_FALSE(rollout.heard.empty());
    const auto counts = rollout.purses_by_node(120);
    EXPECT_EQ(counts.size(), rollout.world.running().size()) << "each node has its share";
    ASSERT_FALSE(HasFailure());
  }
}

TEST(ChangedVersions, PileNoActorsOntoTheLastNodeOfARollback) {
  Rollout rollout{seed(1), 5, 2};
  rollout.is_paying = false;  // so nothing is converted, and the old program may return
  for (const std::string& name : rollout.nodes_of(2)) {
    for (const auto& [node, count] : rollout.purses_by_node(400)) {
      EXPECT_LE(count, 400 * 2 / 5 + 30) << node;
    }
    rollout.drain(name);
    rollout.start(name, 1);
    rollout.world.run_for(20s);
  }
}

TEST(ChangedVersions, AreToldWithEachState) {
  Rollout rollout{seed(1), 1};
  rollout.pay();
  const auto hosted_version = [&] {
    using States = node::control::States;
    const actors::ActorRef<actors::Protocol<States>> control{rollout.world.node("n1").control()};
    const States request{.prefix = "purse/", .count_max = 1, .with_fields = true};
    return rollout.world.finish(control.ask(request)).value().states.at(0).hosted_version;
  };
  EXPECT_EQ(hosted_version(), 0);
  rollout.start("n2", 2);
  EXPECT_EQ(hosted_version(), 2);
}

}  // namespace
}  // namespace troupe::harness
