#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <string_view>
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
class FaultInjector;
class Recorder;
class SimulatedClients;
class World;
}  // namespace troupe::harness

namespace troupe::testing::detail {
class PostMortem;
class UnexpectedExceptions;
}  // namespace troupe::testing::detail

namespace troupe::testing {

/// Whole nodes for one test, with a simulated network, disk and clock. They have one thread, and run
/// only during the calls of this class. The seed decides everything, so the same seed repeats a
/// failure. Use it with for_each_seed():
///
///   troupe::testing::for_each_seed(100, [](std::uint64_t seed) {
///     troupe::testing::Cluster cluster{
///         seed, [](troupe::Node& node) { node.host<Account>("account/*"); }};
///     const auto account = cluster.find<Account>("account", 7);
///     cluster.begin_faults();
///     for (int i = 0; i < 20; ++i) {
///       ASSERT_TRUE(cluster.ask(account, Deposit{std::to_string(i), 5}, 1min).ok());
///     }
///     cluster.end_faults();
///     EXPECT_EQ(cluster.ask(account, GetBalance{}).value(), 100);
///   });
///
/// Not thread-safe. A failed expectation throws Failure. A failed test prints the last faults,
/// handlers, exceptions and lines of the log. The method of testing with whole simulated systems is
/// from FoundationDB (W. Wilson, "Testing Distributed Systems w/ Deterministic Simulation", 2014).
class Cluster {
 public:
  struct Options {
    std::size_t nodes = 3;
    /// What wall_now() gives at the start, such as `std::chrono::sys_days{2027y / 3 / 1}`.
    base::WallTime calendar{};
  };

  /// Starts the nodes n1, n2, … and runs until they form one cluster. `prepare` is called for each
  /// node before it starts, also after kill(): host your actors there.
  Cluster(std::uint64_t seed, std::function<void(node::Node&)> prepare, std::size_t nodes = 3);
  Cluster(std::uint64_t seed, std::function<void(node::Node&)> prepare, const Options& options);
  /// Reports unexpected exceptions, and what the nodes found wrong, such as a message that got lost.
  /// A start() counts as an exception if the cluster has refused it, or no node has hosted its name.
  ~Cluster();
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  /// Finds an actor from the node `test`, which hosts nothing and meets no fault. So each request
  /// and each reply is serialised, and the reference outlives the other nodes.
  ///
  /// The first call of find() or begin_faults() starts that node.
  template <class A, class... Key>
  [[nodiscard]] actors::ActorRef<A> find(const std::string& name, const Key&... key) {
    return own_node().find<A>(name, key...);
  }
  /// From now on the seed kills, freezes, drains and cuts off nodes just when they have run a handler.
  /// It also lets some calls of blocking() time out, before or after their function has run.
  void begin_faults();
  /// Ends those faults, and kills and restarts each node once more, so that each actor has to come
  /// back from its stored state. Then runs for 30 s, in which the remaining work ends.
  ///
  /// Those restarts also refresh what is stale in memory. So `check`, if given, is called twice: 30 s
  /// after the last fault, and again at the end.
  void end_faults(const std::function<void()>& check = {});
  /// From now on, actors may throw exceptions whose what() contains this text. Any other one fails
  /// the test at its end. A Refusal of a message needs no such call.
  void allow_exception(std::string text);
  /// Throws Failure now if an actor has thrown another exception. end_faults() calls it.
  void check_exceptions();

  /// Sets how long later calls of blocking() take before and after their function runs:
  /// `set_blocking_delays({.after = 1min})`. Without an argument, the seed chooses again.
  void set_blocking_delays(const BlockingDelays& delays);
  void set_blocking_delays();

  /// A running node.
  [[nodiscard]] node::Node& node(const std::string& name);
  [[nodiscard]] bool is_running(const std::string& name) const;
  /// The names of the running nodes, without the one of find().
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
  /// From now on these running nodes do not reach the others.
  void cut(const std::vector<std::string>& some);
  /// From now on no node reaches the store.
  void cut_store();
  /// Ends all cuts.
  void heal();
  /// A rolling upgrade: drains each node in turn, and starts it with the new `prepare`. Calls
  /// `between` after each node, so that the test can use both versions together.
  void roll(std::function<void(node::Node&)> prepare, const std::function<void()>& between = {});

  void run_for(base::Duration time);
  /// As run_for(), but jumps over the time in which no actor has anything to do. Each timer and
  /// reminder still fires at its time.
  void advance(base::Duration time);
  [[nodiscard]] base::WallTime wall_now() const;
  /// Runs until the condition is true. Returns false after `limit`.
  bool run_until(const std::function<bool()>& condition, base::WaitTime limit);
  /// Asks, and runs until the result is there.
  template <class T, base::Message M>
  actors::AskResult<actors::ReplyOf<M>> ask(const actors::ActorRef<T>& actor, M message,
                                            base::WaitTime timeout = std::chrono::seconds{5}) {
    check_reference(actor);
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
  class Simulation;
  [[nodiscard]] node::Node& own_node();
  void check_reference(const actors::AnyRef& actor);
  void note_exception(actors::Activation actor, std::string_view text);
  void note_fault(const std::string& node, std::string_view text);
  void await_drain(const std::string& name);
  void await_one_cluster(const std::string& after);
  void step(base::TimePoint end, bool may_jump);
  [[nodiscard]] std::shared_ptr<clients::Connection> connect_client();
  [[noreturn]] void fail(const std::string& what) const;

  const std::uint64_t seed_;
  std::unique_ptr<Simulation> simulation_;
  std::unique_ptr<harness::World> world_;
  std::unique_ptr<harness::SimulatedClients> clients_;  ///< ends before the world
  std::unique_ptr<harness::Recorder> recorder_;
  std::unique_ptr<harness::FaultInjector> faults_;
  std::function<void(node::Node&)> prepare_;
  /// During roll(): the nodes that still have the earlier version, and their `prepare`.
  std::map<std::string, std::function<void(node::Node&)>> unrolled_;
  bool has_own_node_ = false;
  std::unique_ptr<detail::UnexpectedExceptions> unexpected_;
  /// Of the moment of the first unexpected exception. Later handlers would not explain it.
  std::string early_report_;
  base::TimePoint disturbed_at_{};
  std::unique_ptr<detail::PostMortem> post_mortem_;  ///< ends first, because it reads the recorder
};

}  // namespace troupe::testing
