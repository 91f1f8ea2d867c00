// Nodes are replaced under new names, again and again. Memory and gossip must not grow with that.
// TROUPE_REPLACEMENTS=3000 runs the full count.

#include <gtest/gtest.h>
#include <malloc.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <cstdio>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "actors/cell/cell_parts.hpp"
#include "actors/system/observer.hpp"
#include "cluster-tests/harness/fixture.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::harness {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

struct Greeting {
  actors::AnyRef from;
  TROUPE_MESSAGE(Greeting, from)
};

/// Watches each actor that greets it.
class Neighbour : public actors::Actor {
 public:
  using Protocol = actors::Protocol<Greeting, Fine>;
  void on_start() override { subscribe<Greeting>("street"); }
  void on(const Greeting& message) {
    if (message.from != self()) {
      watch(message.from);
    }
  }
  std::int64_t on(const Fine& message) { return message.value; }
  void on(const actors::Terminated& /*notice*/) {}
};

/// 0 under a sanitizer, which has a heap of its own.
double heap_in_use() {
  const auto heap = ::mallinfo2();
  return static_cast<double>(heap.uordblks + heap.hblkhd);
}

struct CostOfAge {
  double heap_bytes = 0;
  double gossip_bytes_a_second = 0;
};

/// Three nodes with traffic.
class AgingCluster {
 public:
  /// With `keeps_first`, n1 is never replaced, and sees all deaths.
  explicit AgingCluster(bool keeps_first) {
    EXPECT_TRUE(world_.start_all()) << world_.differences();
    for (const std::string& name : world_.running()) {
      move_in(name);
    }
    if (keeps_first) {
      by_age_.pop_front();
      fill_events("n1");
    }
  }

  /// Ends the cluster.
  CostOfAge cost_after(std::uint64_t replacements) {
    for (std::uint64_t round = 0; round < replacements && !::testing::Test::HasFailure(); ++round) {
      make_traffic(round);
      replace_oldest(round);
      pass(minutes{20});
    }
    // A dead member is kept for an hour.
    for (int i = 0; i < 4; ++i) {
      pass(minutes{20});
    }
    const double gossip = measure_gossip();
    EXPECT_EQ(world_.problems(), std::vector<std::string>{});
    // The harness and the store remember the dead, too. So count what the end of the nodes frees.
    // That leaves out the PeerSinks, whose memory outlives their node. PeerTableTest bounds them.
    const double with_nodes = heap_in_use();
    for (const std::string& name : world_.running()) {
      world_.crash(name);
    }
    return {with_nodes - heap_in_use(), gossip};
  }

 private:
  void move_in(const std::string& name) {
    neighbours_[name] = world_.node(name).system().spawn<Neighbour>({}).value();
    by_age_.push_back(name);
  }

  /// The ring of `troupe events` has a bound, which the deaths would reach only after 500 rounds.
  void fill_events(const std::string& name) {
    for (std::size_t i = 0; i < actors::EventRing::groups_max; ++i) {
      world_.node(name).system().core().observer().events().add(
          {.what = "node", .reason = "earlier-" + std::to_string(i) + " has left"});
    }
  }

  void make_traffic(std::uint64_t round) {
    for (const auto& [name, neighbour] : neighbours_) {
      node::Node& node = world_.node(name);
      (void)node.publish("street", Greeting{neighbour});
      EXPECT_TRUE(world_.finish(node.find<Moody>("moody").ask(Fine{}, seconds{20})).ok());
      (void)node.find<node::demo::Counter>("counter/visits").tell(node::demo::Increment{});
      const std::string& oldest = by_age_.front();
      if (name != oldest) {
        const actors::ActorRef<Neighbour> by_number{
            node.core().router().ref(world_.node(oldest).id(), neighbours_.at(oldest).id())};
        EXPECT_TRUE(world_.finish(by_number.ask(Fine{})).ok());
      }
    }
    using Submit = node::control::SubmitBatch;
    const actors::ActorRef<actors::Protocol<Submit>> batch{
        world_.node(by_age_.back())
            .find_any(node::control::batch_prefix + std::to_string(round % 2))};
    const Submit jobs{.to = "squares",
                      .message = "Square",
                      .messages = {3, base::Bytes{std::byte{0x80}}},
                      .retention = seconds{1}};
    EXPECT_TRUE(world_.finish(batch.ask(jobs, seconds{20})).ok());
  }

  void replace_oldest(std::uint64_t round) {
    const std::string oldest = by_age_.front();
    by_age_.pop_front();
    neighbours_.erase(oldest);
    if (round % 2 == 0) {
      world_.leave(oldest);
    } else {
      world_.crash(oldest);
    }
    EXPECT_TRUE(world_.run_until([&] { return !world_.is_running(oldest); }, minutes{1}));
    const std::string name = "pod-" + std::to_string(10'000 + round);
    world_.start(name).core().set_seeds({world_.address(by_age_.back())});
    EXPECT_TRUE(world_.run_until([&] { return world_.has_converged(); }, minutes{1}))
        << world_.differences();
    move_in(name);
    world_.run_for(seconds{1});
  }

  void pass(base::Duration time) {
    world_.skip(time);
    world_.run_for(seconds{1});
  }

  double measure_gossip() {
    constexpr seconds time{60};
    std::vector<std::pair<std::string, std::string>> ways;
    for (const std::string& from : world_.running()) {
      for (const std::string& to : world_.running()) {
        world_.set_bandwidth(from, to, 0);  // which begins the count
        ways.emplace_back(world_.address(from), world_.address(to));
      }
    }
    world_.run_for(time);
    std::uint64_t bytes = 0;
    for (const auto& [from, to] : ways) {
      bytes += world_.network().bytes_sent(from, to);
    }
    return static_cast<double>(bytes) / time.count();
  }

  TestWorld world_{seed(1),
                   {.shares_store = true,
                    .calendar = base::WallTime{std::chrono::years{57}},
                    .skips_time = true}};
  std::map<std::string, actors::AnyRef> neighbours_;
  std::deque<std::string> by_age_;  ///< the nodes to replace
};

void expect_no_cost_of_age(bool keeps_first) {
  const std::uint64_t count = from_environment("TROUPE_REPLACEMENTS", 40 / sanitizer_share);
  const std::uint64_t few = std::clamp<std::uint64_t>(10, count / 10, count);
  const CostOfAge young = AgingCluster{keeps_first}.cost_after(few);
  const CostOfAge old = AgingCluster{keeps_first}.cost_after(count);
  std::printf("heap: %.0f and %.0f bytes; gossip: %.0f and %.0f bytes a second\n", young.heap_bytes,
              old.heap_bytes, young.gossip_bytes_a_second, old.gossip_bytes_a_second);
  EXPECT_LE(old.heap_bytes, 1.1 * young.heap_bytes);
  EXPECT_LE(old.gossip_bytes_a_second, 1.1 * young.gossip_bytes_a_second);
}

TEST(Aging, CostsNothingIfAllNodesAreReplaced) {
  expect_no_cost_of_age(false);
}

TEST(Aging, CostsLittleIfOneNodeSeesAllDeaths) {
  expect_no_cost_of_age(true);
}

class WatcherOnADeadNode : public WorldTest {};

TEST_F(WatcherOnADeadNode, IsForgottenByTheWatchedActor) {
  ASSERT_TRUE(world.start_all()) << world.differences();
  const auto watched = spawn<Moody>("n1");
  const auto is_watched = [&] {
    return !watched.sink()->local_cell()->parts().use_rare().watchers.is_empty();
  };
  (void)spawn<Agent>("n2").tell(Watch{remote("n2", "n1", watched)});
  world.run_for(seconds{1});
  ASSERT_TRUE(is_watched());
  world.crash("n2");
  world.run_for(seconds{10});
  EXPECT_FALSE(is_watched());
}

}  // namespace
}  // namespace troupe::harness
