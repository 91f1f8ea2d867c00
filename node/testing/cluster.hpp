#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/ask.hpp"
#include "actors/testing/testing.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"
#include "node/node.hpp"

namespace troupe::clients {
class Connection;
class KitClient;
}  // namespace troupe::clients

namespace troupe::harness {
class SimulatedClients;
class World;
}  // namespace troupe::harness

namespace troupe::testing {

/// Whole nodes for one test, with a simulated network, disk and clock. They have one thread, and run
/// only during the calls of this class. The seed decides everything, so the same seed repeats a
/// failure. Use it with for_each_seed():
///
///   troupe::testing::for_each_seed(100, [](std::uint64_t seed) {
///     troupe::testing::Cluster cluster{
///         seed, [](troupe::Node& node) { node.host<Account>("account/*"); }};
///     const auto account = cluster.node("n1").find<Account>("account", 7);
///     EXPECT_EQ(cluster.ask(account, Deposit{5}).value(), 5);
///     cluster.kill("n2");
///     EXPECT_EQ(cluster.ask(account, Deposit{5}).value(), 10);
///   });
///
/// Not thread-safe. A failed expectation throws Failure. The method of testing with whole simulated
/// systems is from FoundationDB (W. Wilson, "Testing Distributed Systems w/ Deterministic
/// Simulation", 2014).
class Cluster {
 public:
  /// Starts the nodes n1, n2, … and runs until they form one cluster. `prepare` is called for each
  /// node before it starts, also after kill(): host your actors there.
  Cluster(std::uint64_t seed, std::function<void(node::Node&)> prepare, std::size_t nodes = 3);
  /// Reports what the nodes themselves found wrong, such as a message that got lost.
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  /// A running node.
  [[nodiscard]] node::Node& node(const std::string& name);
  [[nodiscard]] bool is_running(const std::string& name) const;
  /// The names of the running nodes.
  [[nodiscard]] std::vector<std::string> nodes() const;

  /// Starts a new node, or one that has ended.
  void start(const std::string& name);
  /// Ends a node at once, as `kill -9` does. What it did not store is gone.
  void kill(const std::string& name);
  /// Lets a node leave in order, and runs until it has.
  void drain(const std::string& name);
  /// Stops a node until thaw(), as a long pause of its machine does.
  void freeze(const std::string& name);
  void thaw(const std::string& name);
  /// From now on these nodes do not reach the others.
  void cut(const std::vector<std::string>& some);
  /// Ends all cuts.
  void heal();
  /// Lets the seed choose: kills, freezes, drains or cuts off a node for up to 5 s. No effect while
  /// the last such fault lasts. The first node is spared, so that the test can ask from there.
  void disturb();

  void run_for(base::Duration time);
  /// Runs until the condition is true. Returns false after `limit`.
  bool run_until(const std::function<bool()>& condition, base::WaitTime limit);
  /// Asks, and runs until the result is there.
  template <class T, base::Message M>
  actors::AskResult<actors::ReplyOf<M>> ask(const actors::ActorRef<T>& actor, M message,
                                            base::WaitTime timeout = std::chrono::seconds{5}) {
    auto asked = actor.ask(std::move(message), timeout);
    const auto is_ready = [&] { return asked.is_ready(); };
    if (!run_until(is_ready, timeout) && !run_until(is_ready, std::chrono::seconds{1})) {
      fail("an ask has not ended by its deadline");
    }
    return asked.get();
  }

  /// A new troupe::Client, for batches, schedules and asks. It needs <troupe/client.hpp>. It talks to
  /// any running node over the simulated network, and its blocking calls run the simulation.
  template <class C = clients::KitClient>
  [[nodiscard]] C client(const typename C::Options& options = {}) {
    return C{connect_client(), options};
  }

  /// Random numbers that follow from the seed.
  [[nodiscard]] base::Random& random();

 private:
  void partition(const std::vector<std::string>& some, bool is_cut);
  void repair();
  [[nodiscard]] std::shared_ptr<clients::Connection> connect_client();
  [[noreturn]] void fail(const std::string& what) const;

  const std::uint64_t seed_;
  std::unique_ptr<harness::World> world_;
  std::unique_ptr<harness::SimulatedClients> clients_;  ///< ends before the world
  /// The node with the fault of disturb(), and when that ends.
  std::string victim_;
  base::TimePoint repair_time_ = base::time_never;
};

}  // namespace troupe::testing
