// A node of a release before 0.6.0 never shares a cluster with this one.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/message/readable_types.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "base/version.hpp"
#include "cluster-tests/harness/seeds.hpp"
#include "node/names/names_store.hpp"
#include "node/node.hpp"
#include "node/node_core.hpp"
#include "node/testing/world.hpp"
#include "registry/store.hpp"
#include "transport/testing/recording_sink.hpp"
#include "transport/transport.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;
using ::testing::HasSubstr;

/// The test plays the node "old": its hello, and its life in the store.
class OldNode : public ::testing::Test {
 protected:
  static constexpr std::uint64_t store_number = 20;
  static constexpr const char* cure =
      "old runs a release before 0.6.0. Upgrade all nodes to 0.6.0 first, or stop them all";
  static std::string address_of(const std::string& name) { return "tcp://" + name + ":7400"; }

  void start(const std::string& name, const std::vector<std::string>& seeds = {}) {
    StartOptions options{.store = store_number};
    options.seeds.emplace();
    for (const std::string& host : seeds) {
      options.seeds->push_back(address_of(host));
    }
    world.start(name, options);
  }
  void listen(std::vector<std::uint64_t> types = {transport::exact_values_type}) {
    link = world.network().make_transport(address_of("old"), world.clock());
    ASSERT_TRUE(link->start({"sim", old, address_of("old"), std::move(types), {}}, sink).ok());
  }
  /// As 0.5.0 does it: without Presence::unreached.
  void renew_for(int seconds) {
    if (!names) {
      names = world.names().open({.founded = store_number, .number = store_number}, old);
    }
    for (; seconds > 0; --seconds) {
      const registry::StoreRequest renewal{.number = ++renewals,
                                           .boot = world.names().state(store_number).boot(),
                                           .keeps_marks = true,
                                           .presence = {address_of("old"), 1}};
      names->ask(old, renewal, [](const auto& /*answer*/) {});
      world.run_for(1s);
    }
  }
  void end() {
    names.reset();
    if (link) {
      world.network().crash(address_of("old"));
    }
  }

  bool is_ready(const std::string& name) { return world.node(name).health().ready; }
  std::string old_member_at(const std::string& name) {
    for (const auto& condition : world.node(name).health().conditions) {
      if (condition.code == "old_member") {
        return condition.text;
      }
    }
    return {};
  }
  void expect_two_outside_until_its_end() {
    for (const char* name : {"n1", "n2"}) {
      EXPECT_FALSE(is_ready(name));
      EXPECT_THAT(world.node(name).health().reason, HasSubstr(cure));
    }
    end();
    EXPECT_TRUE(world.run_until([&] { return is_ready("n1") && is_ready("n2"); }, 20s));
    world.run_for(6s);
    EXPECT_TRUE(world.has_converged()) << world.differences();
    EXPECT_EQ(old_member_at("n1"), "");
  }

  const base::NodeId old{"old", 1'000};
  World world{seed(1), {.demo = false}};
  transport::testing::RecordingSink sink;
  std::unique_ptr<transport::Transport> link;
  std::unique_ptr<node::NamesStore> names;
  std::uint64_t renewals = 0;
};

TEST_F(OldNode, KeepsEvenMoreNodesOffItsStoreWhileItRenews) {
  renew_for(2);
  start("n1");
  start("n2");
  renew_for(30);
  expect_two_outside_until_its_end();
}

TEST_F(OldNode, KeepsNodesOutsideWhoseSeedItIs) {
  listen();
  start("n1", {"n1", "n2", "old"});
  start("n2", {"n1", "n2", "old"});
  world.run_for(30s);
  expect_two_outside_until_its_end();
}

TEST_F(OldNode, DoesNotCountOnceItHasStoppedThoughNoLockProvesThat) {
  world.names().proves_deaths = false;
  renew_for(2);
  end();
  start("n1");
  EXPECT_TRUE(world.run_until([&] { return is_ready("n1") || !old_member_at("n1").empty(); }, 5s));
  EXPECT_TRUE(is_ready("n1"));
}

TEST_F(OldNode, IsRefusedWithTheCureAndKeepsNobodyFromARunningCluster) {
  start("n1");
  world.run_for(1s);
  listen();
  link->connect(address_of("n1"));
  world.run_for(10s);
  const base::Error refusal = sink.state().unreachable.at(address_of("n1"));
  EXPECT_EQ(refusal.code, base::Errc::version_mismatch);
  EXPECT_THAT(refusal.context, HasSubstr(cure));
  EXPECT_EQ(world.node("n1").core().cluster().members().size(), 1U);
  EXPECT_EQ(old_member_at("n1"), cure);
  start("n2", {"old", "n1"});
  world.run_for(3s);
  EXPECT_TRUE(is_ready("n1") && is_ready("n2"));
  end();
  world.run_for(7s);
  EXPECT_EQ(old_member_at("n1"), "");
}

TEST_F(OldNode, IsShownByARunningNodeOnWhoseStoreItRenews) {
  start("n1");
  world.run_for(1s);
  renew_for(20);
  EXPECT_TRUE(is_ready("n1"));
  EXPECT_EQ(old_member_at("n1"), cure);
}

TEST_F(OldNode, OfTheLastReleaseIsWelcomedAndToldTheRelease) {
  start("n1");
  listen(actors::readable_types());
  link->connect(address_of("n1"));
  world.run_for(2s);
  EXPECT_EQ(sink.state().links.at("n1")->peer().labels.at("troupe/release"), base::version);
  EXPECT_EQ(old_member_at("n1"), "");
}

}  // namespace
}  // namespace troupe::harness
