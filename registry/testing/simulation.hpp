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

#include "base/clock.hpp"
#include "base/random.hpp"
#include "registry/cluster.hpp"
#include "registry/names/store_state.hpp"

namespace troupe::registry::testing {

/// The faults of a run. Each seed chooses some of them.
struct Faults {
  bool crash = true;         ///< its connections are reset
  bool silent_crash = true;  ///< its connections stay silent
  bool freeze = true;        ///< a node stands still for a while
  bool leave = true;
  bool flap = true;       ///< a connection breaks and is made again; nothing is lost
  bool link_down = true;  ///< a link is cut, its messages are lost, and a new one is made
  bool start_fails = true;
  bool partition = true;   ///< sides, a ring, one way only; some nodes may lose the store, too
  bool store_down = true;  ///< no node reaches the store for a while
  bool store_late = true;  ///< requests and answers come late, twice or never
  bool power_cut = true;   ///< the store's machine starts anew and has lost the last requests
};

/// What is true of the nodes and their store, or switched off to show that a check notices it.
struct World {
  bool proves_death = true;  ///< all nodes are on one machine, so the store sees dead processes
  bool has_own_stores =
      false;                 ///< each node brings a store, and a cluster uses that of its founder
  bool checks_lease = true;  ///< nodes look at their lease before each turn of a named actor
  bool counts_from_sending = true;  ///< a lease begins when its renewal is sent, not when answered
  /// After a start of its machine, a store waits until all earlier leases are over.
  bool waits_for_leases = true;
  StoreRules rules{};
  /// Each start of a node draws its lease from these. Empty: that of the options.
  std::vector<base::Duration> leases{};
};

/// Several Clusters with simulated clocks, links, stores, actors and faults.
///
/// Not thread-safe. Links are ordered and reliable, but a crash loses messages in flight. The
/// clocks of two nodes differ by up to 6 %. The seed decides everything. The promises of the
/// registry are checked after every event, see problems().
class Simulation {
 public:
  Simulation(std::uint64_t seed, ClusterOptions options, World world = {});

  // By hand.
  void start_node(const std::string& name, const SelfDown& last_life = {});
  void crash(const std::string& name, bool silent);
  void freeze(const std::string& name, base::Duration time);
  void leave(const std::string& name);
  void flap(const std::string& a, const std::string& b);
  void drop_link(const std::string& a, const std::string& b);
  /// Cuts the network between two nodes. Resets no connection: both notice it after seconds. With
  /// `one_way` only messages from `a` to `b` wait.
  void wall(const std::string& a, const std::string& b, base::Duration time, bool one_way = false);
  /// Cuts the network between nodes that are on no common side, until heal().
  void partition(const std::vector<std::set<std::string>>& sides);
  void heal() { walls_.clear(); }
  /// Keeps one node, or all, from the store.
  void cut_store(const std::string& name, base::Duration time);
  void stop_store(base::Duration time) {
    store_down_until_ = std::max(store_down_until_, now_ + time);
  }
  /// The machine of the stores starts anew. It has lost the last requests.
  void cut_power();
  void claim(const std::string& node, Claim claim);
  void keep(const std::string& node, Claim slot, const Keep& keep);
  void withdraw(const std::string& node, const std::string& name);
  /// The actor behind the name ends by itself.
  void end_actor(const std::string& name);
  /// The node ends its actor of this name, and gives the name to another one.
  void move_actor(const std::string& node, const std::string& name, const std::string& to);
  void run_for(base::Duration time);

  /// Runs random work and faults for `time`, then waits for `quiet` and calls check_converged().
  void run_random(std::size_t nodes, Faults faults, base::Duration time, base::Duration quiet);
  /// Checks that all nodes agree after the faults are over.
  void check_converged();

  [[nodiscard]] Cluster& cluster(const std::string& name);
  [[nodiscard]] bool is_running(const std::string& name) const;
  [[nodiscard]] std::string address(const std::string& name) const { return "tcp://" + name; }
  [[nodiscard]] base::TimePoint now() const { return now_; }
  /// The nodes that run an actor with this name and may run it now.
  [[nodiscard]] std::vector<std::string> holders(const std::string& name) const;
  /// All events of a node, in order, over all its incarnations.
  [[nodiscard]] const std::vector<Event>& events(const std::string& name) const;
  [[nodiscard]] const std::map<std::uint64_t, base::Result<Record>>& claims_done() const {
    return claims_done_;
  }
  [[nodiscard]] std::uint64_t steps() const { return steps_; }
  [[nodiscard]] std::uint64_t starts() const { return starts_; }
  /// Whether several clusters were formed and merged.
  [[nodiscard]] bool had_islands() const { return formed_ > 1; }
  /// The broken promises. Empty if all is well.
  [[nodiscard]] const std::vector<std::string>& problems() const { return problems_; }
  /// Of all nodes.
  struct Traffic {
    double messages = 0;
    double store_requests = 0;
  };
  Traffic traffic;
  /// For the nodes that start from now on.
  void set_lease(base::Duration lease) { options_.names = options_.names.with_lease(lease); }
  /// Prints every event to standard error.
  bool trace = false;

 private:
  struct Node {
    base::NodeId id;
    std::unique_ptr<Cluster> cluster;
    bool alive = false;
    base::TimePoint died_at;
    base::TimePoint frozen_until;
    base::TimePoint no_store_until;
    base::TimePoint answered_at;  ///< by the store, on its own clock
    double rate = 1;              ///< of its clock
    StoreId store;                ///< the last that it used
    struct Actor {
      std::uint64_t epoch = 0;
      base::ActorId id;
    };
    std::map<std::string, Actor> actors;             ///< running under a name
    std::map<std::string, std::uint64_t> cancelled;  ///< name → epoch stopped before it started
    std::uint64_t next_actor = 1;
    std::uint64_t tick_number = 0;
    std::vector<Event> events;
  };
  using Pair = std::pair<base::NodeId, base::NodeId>;
  struct Link {
    std::uint64_t session = 0;
    base::TimePoint last_arrival;
  };
  struct Job {
    const Node* node = nullptr;  ///< null: not bound to a life of a node
    base::NodeId life;
    std::function<void()> run;
  };

  void at(base::Duration in, std::function<void()> run);
  void at_node(base::Duration in, const Node& node, std::function<void()> run);
  /// `effects` are those of an input at the time clock(node).
  void carry_out(Node& node, Effects effects, bool is_tick = false);
  void on_event(Node& node, const Event& event, bool is_tick);
  [[nodiscard]] base::TimePoint clock(const Node& node) const;
  void ask_store(Node& node, const StoreRequest& request);
  [[nodiscard]] StoreAnswer apply(const base::NodeId& life, const StoreId& store,
                                  StoreRequest request);
  /// Whether a named actor of this node may begin a turn now.
  [[nodiscard]] bool may_act(const Node& node) const;
  void check_holders();
  void remove_actor(Node& node, const std::string& name);
  void schedule_tick(Node& node);
  void send(Node& from, Send message);
  void dial(Node& from, const std::string& address);
  /// Refuses `to` as dead in the name of `by`, as the transport does.
  void refuse(Node& to, const Node& by);
  [[nodiscard]] bool is_cut(const std::string& a, const std::string& b) const;
  void random_partition(std::size_t nodes);
  /// Whether this node refuses that incarnation as dead.
  [[nodiscard]] static bool holds_dead(const Node& node, const base::NodeId& id);
  /// Returns whether there was a link.
  bool unlink(const base::NodeId& a, const base::NodeId& b) {
    return links_.erase({a, b}) + links_.erase({b, a}) > 0;
  }
  /// Tells the node later, unless the link is back by then.
  void report_down(Node& node, const base::NodeId& peer, int delay_max_ms);
  void cut(Node& from, const base::NodeId& to, bool tell_both);
  void start_actor(Node& node, const Record& record);
  void stop_actor(Node& node, const StopHere& stop);
  void run_actor(Node& node, const std::string& name, Node::Actor actor);
  void random_work(std::size_t nodes);
  void random_fault(std::size_t nodes, const Faults& faults);
  [[nodiscard]] std::string random_node();
  [[nodiscard]] bool is_failed(const Node& node) const;
  void say(const std::string& who, const std::string& what) const;
  void violated(const std::string& what);
  base::Duration delay(int max_ms);

  base::Random random_;
  ClusterOptions options_;
  World world_;
  base::TimePoint now_{std::chrono::seconds{1}};
  base::TimePoint store_down_until_;
  bool store_late_ = false;
  base::Duration longest_lease_ = lease_default;  ///< on the disk of the stores
  std::map<StoreId, StoreState> stores_;
  std::map<StoreId, base::Bytes> on_disk_;  ///< what the stores find after a power cut
  base::TimePoint synced_at_;
  std::uint64_t power_cuts_ = 0;
  bool reads_lost_ = false;  ///< a node reads an answer from before the last power cut
  std::uint64_t order_ = 0;
  std::map<std::pair<base::TimePoint, std::uint64_t>, Job> jobs_;  ///< by time and order
  std::map<std::string, Node> nodes_;
  std::map<Pair, Link> links_;                                            ///< from → to
  std::map<std::pair<std::string, std::string>, base::TimePoint> walls_;  ///< until when
  std::map<std::pair<std::string, std::string>, base::TimePoint> slow_;   ///< one way
  std::uint64_t next_session_ = 1;
  std::uint64_t next_incarnation_ = 1;
  std::uint64_t next_token_ = 1;
  std::map<std::uint64_t, base::NodeId> claims_;  ///< asked, by token
  std::map<std::uint64_t, base::Result<Record>> claims_done_;
  std::map<std::pair<StoreId, std::string>, std::uint64_t> epochs_;  ///< the highest that ran
  /// Claims whose name was released, with the nodes that saw it.
  std::map<ClaimId, std::set<base::NodeId>> ended_;
  std::map<std::string, std::set<const Node*>> runners_;  ///< by name, also those that may not act
  std::set<std::string> doubled_;                         ///< names with several of them
  std::set<base::NodeId> declared_dead_;
  std::vector<std::string> problems_;
  std::uint64_t steps_ = 0;
  std::uint64_t starts_ = 0;
  std::uint64_t formed_ = 0;
  bool start_fails_ = false;
};

}  // namespace troupe::registry::testing
