// Only actors may send the messages of a class's `using Internal`.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "actors/behaviour.hpp"
#include "clients/cpp/client.hpp"
#include "node/testing/cluster.hpp"

namespace troupe::private_messages_test {
namespace {

using namespace std::chrono_literals;
using actors::AskError;
using ::testing::HasSubstr;
using ::troupe::testing::Cluster;

struct Mint {
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(Mint)
};
struct CountMinted {
  using Reply = int;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(CountMinted)
};
struct MintLater {
  std::string other;
  TROUPE_MESSAGE(MintLater, other)
};
struct MintTwice {
  TROUPE_MESSAGE(MintTwice)
};

/// What a client that does not know the class may try.
using AnyMint = actors::Protocol<Mint, CountMinted, actors::StoredDelivery, actors::UrgentDelivery>;

class Purse : public actors::Actor {
 public:
  using Protocol = actors::Protocol<CountMinted, MintLater, MintTwice>;
  using Internal = actors::Protocol<Mint>;

  void on_start() override { subscribe<Mint>("mints"); }
  void on(const Mint& /*unused*/) { ++minted_; }
  void on(const MintLater& m) {
    remind(1min, Mint{});
    deliver(find<Purse>(m.other), Mint{});
  }
  void on(const MintTwice& /*unused*/) { become<Twice>(*this); }
  [[nodiscard]] int on(const CountMinted& /*unused*/) const { return minted_; }
  void on(const actors::Undelivered& /*unused*/) { ADD_FAILURE(); }

 private:
  struct Twice : actors::Behaviour<Purse> {
    using Protocol = actors::Protocol<Mint>;
    using Behaviour::Behaviour;
    void on(const Mint& /*unused*/) { actor().minted_ += 2; }
  };

  int minted_ = 0;
  TROUPE_STATE(minted_)
};

/// The same message is public here, and `Internal` is the program's own.
struct OpenMinter : actors::Actor {
  using Protocol = actors::Protocol<Mint>;
  struct Internal {};

  explicit OpenMinter(int* count) : minted(count) {}
  void on(const Mint& /*unused*/) const { ++*minted; }
  int* minted;
};
struct OpenListener : OpenMinter {
  using OpenMinter::OpenMinter;
  void on_start() override { subscribe<Mint>("mints"); }
};

struct Minter : actors::Actor {
  using Internal = actors::Protocol<Mint>;

  explicit Minter(int* count) : minted(count) {}
  void on(const Mint& /*unused*/) const { ++*minted; }
  int* minted;
};
struct MinterHeir : Minter {
  using Minter::Minter;
};

/// Passes on whatever it gets.
struct MintProxy : actors::Actor {
  using Protocol = actors::Protocol<>;

  explicit MintProxy(int* count) : child(spawn<Minter>({}, count).value()) {}
  void on_unhandled(actors::Envelope&& message) const { (void)child.pass_on(std::move(message)); }
  actors::AnyRef child;
};

void host_purses(node::Node& node) {
  node.host<Purse>("purse/*");
}

template <class Result>
void expect_unknown(const Result& result) {
  ASSERT_FALSE(result.ok());
  EXPECT_EQ(result.error().kind, AskError::Kind::not_run);
  EXPECT_EQ(result.error().outcome, base::Outcome::refused);
  EXPECT_THAT(result.error().reason, HasSubstr("the actor's protocol has no message"));
}

void expect_refused(const Client& client, const std::string& name) {
  SCOPED_TRACE(name);
  expect_unknown(client.find<AnyMint>(name).ask(Mint{}, 1min).get());
  expect_unknown(client.find<AnyMint>(name).send(Mint{}, 1min).get());
}

int minted_by(Cluster& cluster, const std::string& name) {
  return cluster.ask(cluster.find<Purse>(name), CountMinted{}, 1min).value();
}

TEST(PrivateMessages, AreRefusedWhereverTheActorRunsOrStartsOrMoves) {
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    Cluster cluster{seed, host_purses};
    const Client client = cluster.client();
    for (const std::string& leaving : cluster.nodes()) {
      for (int key = 0; key < 8; ++key) {
        expect_refused(client, "purse/" + std::to_string(key));
      }
      cluster.drain(leaving);
      cluster.start(leaving);
    }
    for (int key = 0; key < 8; ++key) {
      EXPECT_EQ(minted_by(cluster, "purse/" + std::to_string(key)), 0);
    }
  }
}

TEST(PrivateMessages, AreRefusedByPoolsHeirsChildrenAndMailboxesWithAPolicy) {
  int minted = 0;
  Cluster cluster{1, [&](node::Node& node) {
                    node.host<Minter>("pool", {.workers = 2}, &minted);
                    node.host<MinterHeir>("heir", {}, &minted);
                    node.host<MintProxy>("proxy", {}, &minted);
                    node.host<Minter>("sorted", {.mailbox_by_priority = true}, &minted);
                  }};
  ASSERT_TRUE(cluster.node("n2").spawn<Minter>({.name = "spawned"}, &minted).ok());
  cluster.run_for(2s);
  const Client client = cluster.client();
  for (const char* name : {"pool", "heir", "sorted", "spawned"}) {
    expect_refused(client, name);
  }
  expect_unknown(client.find<AnyMint>("proxy").ask(Mint{}, 1min).get());
  EXPECT_EQ(minted, 0);

  for (const char* name : {"pool", "heir", "sorted", "spawned"}) {
    EXPECT_TRUE(cluster.ask(cluster.find<actors::Protocol<Mint>>(name), Mint{}).ok()) << name;
  }
  EXPECT_EQ(minted, 4);
}

TEST(PrivateMessages, StayPrivateInABehaviour) {
  Cluster cluster{1, host_purses};
  const Client client = cluster.client();
  ASSERT_TRUE(client.find<Purse>("purse/a").ask(MintTwice{}, 1min).get().ok());
  expect_refused(client, "purse/a");
  ASSERT_TRUE(cluster.ask(cluster.find<Purse>("purse/a"), Mint{}).ok());
  EXPECT_EQ(minted_by(cluster, "purse/a"), 2);
}

TEST(PrivateMessages, CannotBeWrappedInADelivery) {
  Cluster cluster{1, host_purses};
  const Client client = cluster.client();
  const actors::StoredDelivery delivery{.key = {"purse/b", 1, 1},
                                        .type_id = actors::message_type<Mint>.id,
                                        .body = base::to_wire_by_name(Mint{})};
  const auto purse = client.find<AnyMint>("purse/a");
  expect_unknown(purse.ask(delivery, 1min).get());
  expect_unknown(purse.ask(actors::UrgentDelivery{delivery}, 1min).get());
  EXPECT_EQ(minted_by(cluster, "purse/a"), 0);
}

TEST(PrivateMessages, ReachASubscriberOnlyFromActors) {
  int heard = 0;
  Cluster cluster{1, [&](node::Node& node) {
                    host_purses(node);
                    node.host<OpenListener>("open", {}, &heard);
                    node.start<OpenListener>("open");
                  }};
  ASSERT_EQ(minted_by(cluster, "purse/a"), 0);
  cluster.run_for(2s);
  const Client client = cluster.client();
  client.publish("mints", Mint{});
  ASSERT_TRUE(client.find<AnyMint>("system/topic/mints").ask(Mint{}, 1min).get().ok());
  cluster.run_for(1s);
  EXPECT_EQ(heard, 2);
  EXPECT_EQ(minted_by(cluster, "purse/a"), 0);

  ASSERT_EQ(cluster.node("n1").publish("mints", Mint{}), base::Outcome::accepted);
  cluster.run_for(1s);
  EXPECT_EQ(minted_by(cluster, "purse/a"), 1);
}

TEST(PrivateMessages, OfDeliveriesAndRemindersOutliveAllNodes) {
  Cluster cluster{1, host_purses};
  const Client client = cluster.client();
  ASSERT_TRUE(client.find<Purse>("purse/a").ask(MintLater{"purse/b"}, 1min).get().ok());
  for (const std::string& name : cluster.nodes()) {
    cluster.kill(name);
  }
  for (const char* name : {"n1", "n2", "n3"}) {
    cluster.start(name);
  }
  cluster.advance(2min);
  EXPECT_EQ(minted_by(cluster, "purse/a"), 1);
  EXPECT_EQ(minted_by(cluster, "purse/b"), 1);
}

TEST(PrivateMessages, FailTheStoredJobsAndSchedulesOfClients) {
  int minted = 0;
  Cluster cluster{
      1, [&](node::Node& node) { node.host<OpenMinter>("pool", {.workers = 2}, &minted); }};
  const Client client = cluster.client();
  (void)client.submit<OpenMinter>("pool", Mint{}).reply(0);
  ASSERT_EQ(minted, 1);
  auto stored = client.submit<OpenMinter>("pool", Mint{}, {.delay = 10min});
  (void)client.set_schedule<OpenMinter>("yearly", "0 3 1 7 *", "pool", Mint{});

  cluster.roll([&](node::Node& node) { node.host<Minter>("pool", {.workers = 2}, &minted); });
  cluster.advance(10min);
  const std::string run = client.run_schedule("yearly").runs.at(0).batch;
  cluster.run_for(1s);
  auto scheduled = client.batch<Mint>(run);
  auto fresh = client.submit<AnyMint>("pool", Mint{});
  int failed = 0;
  for (auto* batch : {&stored, &scheduled, &fresh}) {
    for (const auto& result : *batch) {
      ASSERT_FALSE(result.reply.ok());
      EXPECT_THAT(result.reply.error().reason, HasSubstr("has no message 'Mint'"));
      ++failed;
    }
  }
  EXPECT_EQ(failed, 3);
  EXPECT_EQ(minted, 1);
}

}  // namespace
}  // namespace troupe::private_messages_test
