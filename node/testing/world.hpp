#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "actors/ask.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"
#include "node/testing/journal.hpp"
#include "node/testing/simulated_names.hpp"
#include "node/hosting/name_options.hpp"
#include "node/node.hpp"
#include "protocol/witness_protocol.hpp"
#include "registry/record.hpp"
#include "store/testing/simulated_table.hpp"
#include "transport/memory/memory_network.hpp"

namespace troupe::harness {

struct WorldOptions {
  /// The nodes that all others use as seeds.
  std::vector<std::string> seeds{"n1", "n2", "n3"};
  transport::MemoryNetworkOptions network;
  /// Register counter, users, echo and square, and keep the pool `squares`.
  bool demo = true;
  /// Names whose holders and epochs are checked after every step of a node.
  std::vector<std::string> watched_names;
  /// The keys that may connect. Each node shows its own name as its key. Empty: no keys.
  std::optional<transport::AllowList> allowed;
  /// All nodes are given one store, as with --store. Otherwise the first node brings its own.
  bool shares_store = false;
  /// Each start of a node draws its Config::lease from these. Empty: the default.
  std::vector<base::Duration> leases{};
  /// What the calendars show at the start.
  base::WallTime calendar{};
  /// A lease lasts an hour, so that skip() ends no node. Only a proven death frees its names.
  bool skips_time = false;
  /// The process may hold two versions of the program; see types_of_any_version().
  bool may_roll = false;
};

/// Options for one node.
struct StartOptions {
  std::string cluster = "sim";
  std::string address;  ///< tcp://NAME:7400 if empty
  std::map<std::string, std::string> labels;
  std::uint32_t weight = 1;
  bool rebalance_by_load = true;
  /// The bound of its memory, in which each actor takes a megabyte. 0: none.
  std::uint64_t megabytes = 0;
  /// Addresses, in place of WorldOptions::seeds.
  std::optional<std::vector<std::string>> seeds{};
  /// The number of its --store, of which a lower one is older. 0: it has only a temporary store.
  std::optional<std::uint64_t> store{};
  /// In place of WorldOptions::allowed.
  std::optional<transport::Keys> keys{};
  bool discovers_by_store = true;
  std::vector<std::uint64_t> hidden_types{};  ///< readable ones that it does not announce
};

/// An ask. Its asker may die before it ends.
template <class T>
struct Asked {
  std::optional<actors::AskResult<T>> result;
  bool asker_gone = false;
  base::TimePoint since;
  base::TimePoint until;
  [[nodiscard]] bool is_over() const { return result.has_value() || asker_gone; }
};

/// A cluster of real nodes in one thread, with a simulated network and clock. The seed decides
/// everything.
///
/// Not thread-safe. Owns the nodes. References to a node and its actors are invalid after its end.
/// problems() lists the errors that were found.
class World {
 public:
  explicit World(std::uint64_t seed, WorldOptions options = {});
  ~World();
  World(const World&) = delete;
  World& operator=(const World&) = delete;

  /// Called for every new node before it starts, to register kinds.
  std::function<void(node::Node&)> prepare;
  /// The requests of these nodes for states wait.
  std::set<std::string> held_stores;

  /// Starts a node, which must not run yet. It gets a new incarnation.
  node::Node& start(const std::string& name, StartOptions options = {});
  /// Replaces the list of allowed keys on all running nodes.
  void allow(transport::AllowList allowed);
  /// Kills a node. Its connections are reset.
  void crash(const std::string& name);
  /// What the witness of a running node knows.
  [[nodiscard]] node::control::WitnessNote witness_note(const std::string& name);
  /// A witness reports the death of its node to the members of the note that still run.
  void report_death(const node::control::WitnessNote& note);
  /// From now on, each of these actors seems to want a whole worker, of which a node has two.
  void set_hot_actors(std::vector<std::string> names) { hot_actors_ = std::move(names); }
  /// From now on, a running node uses so much memory besides its actors.
  void set_other_megabytes(const std::string& name, std::uint64_t megabytes);
  /// Lets a node leave the cluster and end. is_running() tells when it has.
  void leave(const std::string& name);
  /// Stops a node until thaw().
  void freeze(const std::string& name);
  void thaw(const std::string& name);
  /// Limits the bytes a second between two nodes, in each direction, also after a restart. 0: no
  /// limit. network() can limit one direction alone, and counts the bytes.
  void set_bandwidth(const std::string& a, const std::string& b, std::uint64_t bytes_a_second) {
    network_.set_bandwidth(address(a), address(b), bytes_a_second, transport::Direction::both);
  }
  /// The calendar of this node's machine is so far ahead from now on, also after a restart.
  void set_calendar_error(const std::string& name, base::Duration ahead);

  [[nodiscard]] bool is_running(const std::string& name) const { return lives_.contains(name); }
  /// Whether the node runs and is not leaving.
  [[nodiscard]] bool is_staying(const std::string& name) const;
  [[nodiscard]] node::Node& node(const std::string& name);
  [[nodiscard]] std::vector<std::string> running() const;
  [[nodiscard]] std::string address(const std::string& name) const;
  /// The node whose code runs at this moment. Empty between the steps.
  [[nodiscard]] const std::string& acting_node() const { return acting_node_; }
  /// See SimulatedStore::commits().
  [[nodiscard]] std::uint64_t commits_of(const std::string& name);
  /// Nodes that have ended by themselves, with the reason.
  [[nodiscard]] const std::map<base::NodeId, std::string>& ended() const { return ended_; }

  /// Runs everything that is due, then moves the clock to the next event, at most to `latest`.
  /// `may_jump`: if nothing is under way, it passes over polls and heartbeats, to just before the
  /// next work. To the nodes, that is a pause of all machines.
  void step(base::TimePoint latest, bool may_jump = false);
  void run_for(base::Duration time);
  /// Moves the clock by up to 30 minutes. Each timer of that time then rings once, and late. Requires
  /// WorldOptions::skips_time.
  void skip(base::Duration time);
  /// Runs until the condition is true. Returns false after `limit`.
  bool run_until(const std::function<bool()>& condition, base::Duration limit);
  /// Starts the nodes of the seeds and runs until they form one cluster.
  bool start_all();

  /// Follows an ask until it ends or its asker's node dies.
  template <class T>
  std::shared_ptr<Asked<T>> follow(actors::Ask<T> ask) {
    auto asked = std::make_shared<Asked<T>>();
    asked->since = now();
    // Destroyed with the callback if the asker's node dies. The ask is over then.
    const std::shared_ptr<void> gone{nullptr, [asked](void*) { asked->asker_gone = true; }};
    std::move(ask).then([this, asked, gone](actors::AskResult<T> result) {
      asked->until = now();
      asked->result.emplace(std::move(result));
    });
    return asked;
  }
  /// Runs until the ask ends. Aborts the test if it never does.
  template <class T>
  actors::AskResult<T> finish(actors::Ask<T> ask, base::Duration limit = std::chrono::seconds{30}) {
    const auto asked = follow(std::move(ask));
    if (!run_until([&] { return asked->is_over(); }, limit) || !asked->result) {
      const char* why = asked->asker_gone ? "the asker's node has ended" : "an ask never ended";
      problem(why);
      return actors::AskError{actors::AskError::Kind::may_have_run, base::Outcome::expired, why};
    }
    return std::move(*asked->result);
  }
  /// Starts a named actor of a kind and runs until it is started or refused.
  base::Result<node::control::NameRow> start_actor(const std::string& at, const std::string& kind,
                                                   node::NameOptions options);

  [[nodiscard]] base::TimePoint now() const { return clock_.now(); }
  /// By a calendar that is right.
  [[nodiscard]] base::WallTime wall_now() const {
    return options_.calendar + now().time_since_epoch();
  }
  [[nodiscard]] base::Random& random() { return random_; }
  [[nodiscard]] std::uint64_t seed() const { return seed_; }
  [[nodiscard]] transport::MemoryNetwork& network() { return network_; }
  [[nodiscard]] SimulatedNames& names() { return names_; }
  /// Where all nodes keep the state of their actors.
  [[nodiscard]] store::testing::SimulatedDatabase& states() { return states_; }
  [[nodiscard]] const base::ManualClock& clock() const { return clock_; }
  [[nodiscard]] Journal& journal() { return journal_; }

  /// The record of a name on a running node.
  [[nodiscard]] const registry::Record* find(const std::string& at, const std::string& name);
  /// Whether all running nodes see the same members and names.
  [[nodiscard]] bool has_converged() { return differences().empty(); }
  /// The differences between the nodes, as a text.
  [[nodiscard]] std::string differences();
  /// Checks the ledgers of all running nodes.
  void check_ledgers();

  /// The number of dead letters of a node's incarnation.
  [[nodiscard]] std::uint64_t dead_letters_of(const base::NodeId& id) const;

  void problem(const std::string& text);
  [[nodiscard]] const std::vector<std::string>& problems() const { return journal_.problems(); }
  /// Why the store has not admitted a node since the last call. Empty if it has admitted all.
  [[nodiscard]] std::string take_refusal() { return std::exchange(refusal_, {}); }
  /// A hash of all events. Equal runs have equal hashes.
  [[nodiscard]] std::uint64_t trace() const { return trace_; }
  void note(std::uint64_t value) { trace_ = (trace_ ^ value) * 0x100000001B3U; }
  [[nodiscard]] std::uint64_t instants() const { return instants_; }

 private:
  struct Life;
  /// The world's monotonic clock, with the calendar of one machine.
  struct MachineClock final : base::Clock {
    explicit MachineClock(const World& its_world) : world(its_world) {}
    [[nodiscard]] base::TimePoint now() const override { return world.now(); }
    [[nodiscard]] base::WallTime wall_now() const override { return world.wall_now() + ahead; }

    const World& world;
    base::Duration ahead{};
  };

  [[nodiscard]] std::vector<actors::CurrentTurn> hot_turns(Life& life);
  void settle();
  [[nodiscard]] base::TimePoint idle_until(base::TimePoint latest) const;
  bool run_life(Life& life);
  void destroy(const std::string& name);
  void check_names(Life& life);
  [[nodiscard]] Life& life(const std::string& name);
  [[nodiscard]] node::NodeParts parts_of(const std::string& name, Life& life,
                                         const StartOptions& options);

  const std::uint64_t seed_;
  WorldOptions options_;
  base::Random random_;
  base::ManualClock clock_;
  std::map<std::string, MachineClock> machine_clocks_;
  transport::MemoryNetwork network_;
  SimulatedNames names_;
  store::testing::SimulatedDatabase states_;
  /// The store that each node remembers.
  std::map<std::string, registry::StoreId> last_stores_;
  std::vector<std::string> hot_actors_;
  std::string acting_node_;
  Journal journal_;
  std::uint64_t last_incarnation_ = 0;
  std::uint64_t trace_ = 0xCBF29CE484222325U;
  std::uint64_t instants_ = 0;
  /// The holder of each name and epoch.
  std::map<std::pair<std::string, std::uint64_t>, base::NodeId> holders_;
  std::map<base::NodeId, std::string> ended_;
  std::map<base::NodeId, std::uint64_t> dead_of_ended_;
  std::map<std::string, std::unique_ptr<Life>> lives_;
  std::string refusal_;
};

}  // namespace troupe::harness
