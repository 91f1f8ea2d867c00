#include "node/testing/simulated_clients.hpp"

#include <gtest/gtest.h>

#include <map>
#include <optional>
#include <stdexcept>

#include "clients/cpp/client.hpp"
#include "node/testing/cluster.hpp"

namespace troupe::harness {
namespace {

using namespace std::chrono_literals;
using ::troupe::testing::Cluster;

struct KitTriple {
  using Reply = int;
  static constexpr bool idempotent = true;
  int number = 0;
  std::string padding{};
  TROUPE_MESSAGE(KitTriple, number, padding)
};
class KitTripler : public actors::Actor {
 public:
  using Protocol = actors::Protocol<KitTriple>;
  actors::Task<int> on(KitTriple m) {
    if (m.number < 0) {
      throw actors::Refusal{"it is negative"};
    }
    co_await delay(100ms);
    co_return 3 * m.number;
  }
};

struct KitAdd {
  using Reply = int;
  TROUPE_MESSAGE(KitAdd)
};
struct KitTotal {
  int total = 0;
  TROUPE_MESSAGE(KitTotal, total)
};
class KitTally : public actors::Actor {
 public:
  using Protocol = actors::Protocol<KitAdd>;
  int on(const KitAdd& /*unused*/) { return ++total_; }

 private:
  int total_ = 0;
  TROUPE_STATE(total_)
};

void host_kit_actors(node::Node& node) {
  node.host<KitTripler>("triplers", {.workers = 2});
  node.host<KitTally>("tally/*");
}

KitTriple triple_of(std::size_t index) {
  return {static_cast<int>(index)};
}

/// The id of the batch, and the order of its results.
std::string run_batch_with_faults(std::uint64_t seed) {
  Cluster cluster{seed, host_kit_actors};
  const Client client = cluster.client();
  cluster.begin_faults();
  auto batch = client.submit<KitTripler>("triplers", 60, triple_of);
  std::string story = batch.id();
  std::map<std::uint64_t, int> replies;
  for (const auto& result : batch) {
    EXPECT_TRUE(replies.emplace(result.index, result.reply.value()).second);
    EXPECT_EQ(result.reply.value(), 3 * static_cast<int>(result.index));
    story += " " + std::to_string(result.index);
  }
  EXPECT_EQ(replies.size(), 60U);
  return story;
}

TEST(SimulatedClients, GetEachResultOnceWhileNodesFailAndRepeatWithTheSeed) {
  for (std::uint64_t seed = 1; seed <= 8; ++seed) {
    EXPECT_EQ(run_batch_with_faults(seed), run_batch_with_faults(seed)) << seed;
  }
  EXPECT_NE(run_batch_with_faults(1), run_batch_with_faults(2));
}

TEST(SimulatedClients, OutliveEachNodeThatTheyTalkTo) {
  Cluster cluster{1, host_kit_actors};
  const Client client = cluster.client();
  auto batch = client.submit<KitTripler>("triplers", 300, triple_of);
  const auto ask = [&] {
    return client.find<KitTripler>("triplers").ask(KitTriple{2}, 1min).get();
  };
  for (const char* name : {"n1", "n2", "n3"}) {
    cluster.kill(name);
    EXPECT_EQ(ask().value(), 6);
    cluster.start(name);
  }
  for (const char* name : {"n1", "n2", "n3"}) {
    cluster.freeze(name);
    EXPECT_EQ(ask().value(), 6);
    cluster.thaw(name);
    cluster.run_for(10s);
  }
  for (const std::string& name : cluster.nodes()) {
    cluster.kill(name);
  }
  EXPECT_EQ(client.find<KitTally>("tally/a").ask(KitAdd{}).get().error().kind,
            actors::AskError::Kind::not_run);
  for (const char* name : {"n1", "n2", "n3"}) {
    cluster.start(name);
  }
  EXPECT_EQ(batch.reply(299), 897);
}

TEST(SimulatedClients, SubmitLargeBatchesStagesAndSchedulesAndReadStates) {
  Cluster cluster{2, host_kit_actors};
  const Client client = cluster.client();
  const auto large = [](std::size_t /*index*/) { return KitTriple{1, std::string(400'000, 'x')}; };
  (void)client.submit<KitTripler>("triplers", 12, large, {.id = "first"});
  auto second = client.submit<KitTripler>("triplers", KitTriple{-1}, {.after = {"first"}});
  EXPECT_EQ((*second.begin()).reply.error().reason, "it is negative");

  (void)client.set_schedule<KitTripler>("often", "* * * * *", "triplers", KitTriple{5});
  cluster.run_for(90s);
  EXPECT_EQ(client.batch<KitTriple>(client.schedule("often").runs.at(0).batch).reply(0), 15);

  EXPECT_EQ(client.find<KitTally>("tally/a").ask(KitAdd{}).to_future().get().value(), 1);
  int total = 0;
  for (const auto& row : client.states<KitTotal>("tally/*")) {
    total += row.state.total;
  }
  EXPECT_EQ(total, 1);
}

TEST(SimulatedClients, CallBackWhileTheTestRunsTheClusterAndMayBlockThere) {
  Cluster cluster{3, host_kit_actors};
  const Client client = cluster.client();
  const auto tally = client.find<KitTally>("tally/a");
  int second = 0;
  tally.ask(KitAdd{}).then(
      [&](const auto& /*first*/) { second = tally.ask(KitAdd{}).get().value(); });
  cluster.run_for(5s);
  EXPECT_EQ(second, 2);
}

TEST(SimulatedClients, FailInsteadOfHanging) {
  Cluster cluster{4, host_kit_actors, 1};
  const Client client = cluster.client();
  auto batch = client.submit<KitTripler>("nobody", KitTriple{1});
  EXPECT_FALSE(batch.poll(0s));
  EXPECT_THROW((void)batch.follow([](const auto& /*result*/) {}), std::logic_error);
  EXPECT_THROW((void)client.subscribe<KitAdd>("news", [](KitAdd /*message*/) {}), std::logic_error);
  try {
    (void)batch.reply(0);
    ADD_FAILURE();
  } catch (const ::troupe::testing::Failure& failure) {
    EXPECT_NE(std::string{failure.what()}.find("jobs wait for 'nobody'"), std::string::npos)
        << failure.what();
  }
}

TEST(SimulatedClients, AreClosedWithTheirCluster) {
  std::optional<Client> client;
  std::optional<base::Outcome> outcome;
  {
    Cluster cluster{5, host_kit_actors};
    client = cluster.client();
    client->find<KitTally>("tally/a").ask(KitAdd{}).then(
        [&](const auto& result) { outcome = result.error().outcome; });
  }
  EXPECT_EQ(outcome, base::Outcome::cancelled);
  EXPECT_EQ(client->find<KitTally>("tally/a").ask(KitAdd{}).get().error().outcome,
            base::Outcome::cancelled);
  EXPECT_THROW((void)client->submit<KitTripler>("triplers", KitTriple{}), ClientError);
}

}  // namespace
}  // namespace troupe::harness
