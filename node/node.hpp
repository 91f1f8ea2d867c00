#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/names.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "node/config/config.hpp"
#include "protocol/control_protocol.hpp"
#include "node/hosting/kinds.hpp"
#include "node/names/names_store.hpp"
#include "registry/options.hpp"

namespace troupe::transport {
class Transport;
}

namespace troupe::node {

class MemoryMeter;
class NodeCore;

/// Parts for a node in a simulation or a test. All outlive the node.
struct NodeParts {
  const base::Clock& clock;
  transport::Transport& transport;
  actors::Scheduler& scheduler;
  /// Has to grow with every start under one name.
  std::uint64_t incarnation = 1;
  /// Returns the number of a new incarnation of this process, at least `least`.
  std::function<std::uint64_t(std::uint64_t)> next_incarnation = [](std::uint64_t least) {
    return least;
  };
  std::uint64_t seed = 1;
  registry::ClusterOptions cluster;
  /// The store of names that this node uses if it forms a cluster.
  registry::StoreId own_store{};
  OpenNamesStore open_names{};
  /// Opens the store of actors with TROUPE_STATE. Called when the first such actor gets a name.
  /// Empty: the state of actors ends with this process.
  std::function<base::Result<std::shared_ptr<base::StateStore>>(const registry::StoreId&)>
      open_states{};
  /// Whether a node that has used a lasting store refuses all others from then on.
  bool keeps_store = false;
  /// Null: the memory has no bound.
  MemoryMeter* memory = nullptr;
  /// False: `scheduler` also runs the actors that ask for a thread, so nothing races with a
  /// simulated clock.
  bool own_threads = true;
  /// Called when the node has become a member of a cluster with this store. `open_names` may be
  /// called earlier, only to look.
  std::function<void(const registry::StoreId&)> remember_store = [](const registry::StoreId&) {};
  /// What it announces in place of actors::readable_types(), unless this is empty. A simulation of a
  /// rollout has both versions of a message in one process.
  std::vector<std::uint64_t> types{};
};

/// One process of a cluster. It runs actors and connects them with other nodes.
///
/// Thread-safe. Call run() only once. Do not call functions that wait from an actor: use control()
/// or the members of Actor there. The destructor leaves the cluster first.
class Node : public actors::Names {
 public:
  /// A real node with ZeroMQ and a worker thread for each core.
  explicit Node(Config config);
  /// A node for tests and simulations, driven by step().
  Node(Config config, NodeParts parts);
  ~Node() override;
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  /// This node can run A under this name or, for a pattern such as "account/*", under every name
  /// that fits. The longest pattern counts.
  ///
  ///   node.host<Account>("account/*", {}, std::ref(database));
  ///   node.find<Account>("account", 7).ask(Deposit{500}).get();  // on any node
  ///
  /// The first message to a name starts its actor, on one of the nodes that host it. If that node
  /// dies or leaves, the next message starts the actor on another node. An actor with TROUPE_STATE
  /// goes on with its state there. `options` and `given`, the arguments of the constructor, are for
  /// each actor that starts here; give shared objects by std::ref.
  ///
  /// A hosted actor may stop() when it has nothing to do. The next message starts it again,
  /// and so do messages that it leaves behind.
  ///
  /// Call it before start(), and so before the first find() or spawn().
  /// All nodes that host a name must do so with the same class. Throws
  /// WrongResult if it comes later, if this node hosts the same name or pattern already, or if A has stored fields and
  /// the node has no store; see Config::store.
  ///
  /// With SpawnOptions::own_process, each worker runs main() again. There this call serves jobs, and
  /// never returns.
  template <class A, class... Given>
  void host(const std::string& names, actors::SpawnOptions options = {}, Given... given) {
    kinds().host<A>(names, std::move(options), std::move(given)...).value();
  }
  [[nodiscard]] Kinds& kinds();

  /// Starts to listen and joins the cluster. spawn(), find() and run() call it if necessary.
  /// system() does not: actors that you spawn there run only after start(). Fails with
  /// address_in_use, invalid_argument, refused (other machines without `insecure`), not_found (a
  /// plugin) or closed (the node has ended). With Config::check_states, it ends the process.
  base::Result<void> start();
  /// Runs the node until SIGTERM, SIGINT, SIGHUP or `troupe node drain`, then leaves the cluster.
  /// Handles these signals only from this call on. A second signal ends the program at once.
  /// Returns the exit code of the program: 0, 2 if something was not handed over (the log names
  /// it), or 69 or 78 if the node could not start (it prints the error).
  int run();
  /// Waits until the node has joined a cluster.
  base::Result<void> wait_until_ready(base::WaitTime timeout);
  /// Waits until the cluster has this many nodes, with this one. Returns false after `timeout`, or
  /// if this node cannot start.
  bool wait_for_nodes(std::size_t count, base::WaitTime timeout);
  /// Hands over the names, leaves the cluster and stops all actors. Waits for at most
  /// `drain_timeout` and 15 s. No effect if the node has left or was not started. On a worker,
  /// as in a handler, it throws std::logic_error: call begin_leave() there.
  control::DrainReply leave();
  /// Hands over the names and leaves, but does not wait and stops no actors. Calls `done` on a
  /// worker.
  void leave(std::function<void(control::DrainReply)> done);
  /// Begins a drain, as `troupe node drain` does, and does not wait. Afterwards run() returns.
  /// Further calls have no effect. Must not be called in a signal handler.
  void begin_leave();
  /// Whether a drain is over, whoever began it. A program with its own loop then calls leave(),
  /// which stops the remaining actors.
  [[nodiscard]] bool has_left() const;
  /// Calls `wake` once, when has_left() has become true: on a thread of the node, or in this call
  /// if the node has left already. It should only wake the program's loop, and must not wait for the
  /// node or destroy it. The destructor's drain calls it too. Exceptions are logged.
  void when_left(std::function<void()> wake);

  /// Starts an actor on this node. If it has a name, the actor starts after the cluster has granted
  /// it (else already_exists). A name has 1 to 255 bytes without blanks and does not begin with
  /// "system/" (else invalid_argument). If this node dies, another one starts the actor again, with
  /// the same options but without hooks and scheduler. This needs a hosted kind without arguments.
  template <class A, class... Args>
  base::Result<actors::ActorRef<A>> spawn(actors::SpawnOptions options = {}, Args... args) {
    auto spawned = spawn_named(
        actors::actor_type<A>(),
        actors::detail::factory_of<A>(args...),
        std::move(options), sizeof...(Args) == 0);
    if (!spawned.ok()) {
      return spawned.error();
    }
    return actors::ActorRef<A>{spawned.value()};
  }
  /// Starts the actor of a hosted name, which always runs from now on; see Names::start().
  using Names::start;
  /// Ends the actor of a name; see Names::stop().
  void stop(const std::string& name) override;
  /// The untyped form of find(). The node forgets a name that nothing refers to. If the node
  /// cannot start, the log says why.
  [[nodiscard]] actors::AnyRef find_any(const std::string& name) override;
  [[nodiscard]] actors::AnyRef find_as(const std::string& name, const Expected& as) override;
  void start_any(const std::string& name) override;
  void give_command(Order order, const std::string& name, std::function<void()> recorded) override;
  [[nodiscard]] std::vector<actors::Member> members() const override;
  [[nodiscard]] base::Outcome publish_any(const std::string& topic,
                                          actors::Envelope&& message) override;
  [[nodiscard]] actors::Send publish_any_when_room(const std::string& topic,
                                                   actors::Envelope&& message,
                                                   base::Duration timeout) override;
  void subscribe_any(const std::string& topic, actors::Subscription subscription) override;
  void unsubscribe_any(const std::string& topic, const actors::Subscription& subscription) override;
  [[nodiscard]] std::string key_of(const std::string& name) const override;
  [[nodiscard]] std::optional<bool> hosts_message(const std::string& name,
                                                  std::uint32_t type_id) const override;
  /// The control service of this or another node.
  [[nodiscard]] actors::AnyRef control();

  [[nodiscard]] const base::NodeId& id() const;
  /// The address for other nodes. Valid after start().
  [[nodiscard]] std::string address() const;
  [[nodiscard]] bool is_ready() const;
  [[nodiscard]] control::HealthReply health() const;
  [[nodiscard]] actors::ActorSystem& system();
  /// In the Prometheus text format.
  [[nodiscard]] std::string metrics() const;

  /// Drives a node in a simulation. Returns the time for the next call. Call it earlier if `waker`
  /// was called.
  base::TimePoint step();
  void set_waker(std::function<void()> waker);
  /// The inside of the node, for simulations and tests.
  [[nodiscard]] NodeCore& core() { return *core_; }

 private:
  struct Real;
  struct Idle;
  void become_worker_later(Config config);
  void make_core(Config config, NodeParts parts);
  void make_idle_core(Config config);
  [[noreturn]] void check_states_and_exit();
  base::Result<void> load_plugins();
  base::Result<void> start_now();
  base::Result<void> open_store();
  base::Result<void> start_real();
  void end(bool leaves);
  void start_or_log();
  void add_demo_if_wanted();
  base::Result<actors::AnyRef> spawn_named(const actors::ActorType& type,
                                           actors::ActorFactory factory,
                                           actors::SpawnOptions options, bool may_respawn);

  base::Result<void> usable_;  ///< the first error of the constructor, for start()
  std::once_flag starting_;
  base::Result<void> started_;
  std::atomic<bool> is_started_{false};
  std::atomic<bool> has_ended_{false};
  std::unique_ptr<Real> real_;
  std::unique_ptr<Idle> idle_;
  std::unique_ptr<NodeCore> core_;
};

}  // namespace troupe::node
