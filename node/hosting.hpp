#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "actors/names.hpp"
#include "node/hosting/down_names.hpp"
#include "node/hosting/kind_changes.hpp"
#include "node/hosting/name_commands.hpp"
#include "node/hosting/name_options.hpp"
#include "node/migration/drainer.hpp"
#include "node/migration/failing_slots.hpp"
#include "node/migration/handover.hpp"
#include "node/migration/load_balancer.hpp"
#include "node/migration/rebalancer.hpp"
#include "node/rule_keeper.hpp"
#include "node/sleep/waker.hpp"

namespace troupe::node {

/// Runs the named actors of a node. It owns the classes of hosting/, sleep/ and migration/, and
/// does what needs several of them.
///
/// Functions below "Cluster thread" belong to that thread, and all callbacks run there.
class Hosting {
 public:
  /// They outlive it.
  struct Parts {
    ClusterLoop& loop;
    actors::ActorSystem& system;
    const Kinds& kinds;
    NameDirectory& names;
    Router& router;
    Crews& crews;
    Claims::Registry registry;
    OpenStates states;
    std::function<void()> on_slot_closed;
    MemoryMeter* memory = nullptr;
    LoadBalancer::Gauges gauges{};
    Expirer::MayDelete may_delete{};
  };
  using Done = Claims::Done;

  explicit Hosting(Parts parts);

  /// Starts an actor here after the cluster has granted its name. With `may_respawn`, other nodes
  /// may start it again if its class is a kind. Fails with timed_out after Claims::grant_wait_max.
  void spawn(OwnActor own, bool may_respawn, Done done);
  /// Starts an actor of a kind on the node that the options choose.
  void start_kind(const std::string& kind, NameOptions options, Done done);
  /// See actors::Names::give_command(). `recorded` may be empty.
  void give_command(actors::Names::Order command, const std::string& name,
                    std::function<void()> recorded);
  /// As give_command(), but `done` learns whether the name is started.
  void start(const std::string& name, Done done);
  /// Stops a name on any node; see NameCommands::Verb::stop_and_wait.
  void stop(const std::string& name, Done done);
  /// Throws std::logic_error if this node hosts the name with a class that lacks a message of `as`.
  void check_class(const std::string& name, const actors::Names::Expected& as) const;
  /// The kind that hosts the name, or empty.
  [[nodiscard]] std::string host_of(const std::string& name) const { return hosted_.host_of(name); }

  // Cluster thread.
  void on_members(const std::vector<registry::Member>& members);
  /// The names that this node holds lead to its new link.
  void on_returned(const base::NodeId& holder);
  /// The node knows the names of its cluster.
  void on_ready();
  void on_event(const registry::Event& event);
  /// Erases a stored state while no actor can start with it. Fails with already_exists if one runs,
  /// and with unavailable while its slot moves. Not for a slot of another node.
  /// The result says whether the state had unfinished work.
  using Erased = std::function<void(const base::Result<bool>&)>;
  void erase_state(const std::string& name, const Erased& done) { replace_state(name, {}, done); }
  /// The same, but with `fields` it replaces only those.
  void replace_state(const std::string& name, const base::Bytes& fields, const Erased& done);
  /// Wakes a sender that sleeps on a waiting list of this node. Returns when it runs, after a
  /// second, or when it is on no list.
  Task<> wake_listed(std::string name);
  /// Tells what would move: to even out the shares, and by load. For `moves_pinned`, see
  /// Rebalancer::move_now().
  Task<> plan_moves(std::function<void(std::vector<control::MoveRow>)> done, bool moves_pinned);
  /// Begins those moves.
  void rebalance_now(bool moves_pinned = false);
  /// These two add to the steps of Drainer that have their names.
  Drainer& begin_drain(base::Duration time);
  void begin_handover();
  /// The node has left or ends. Nothing starts any more, and all waits for names end.
  void close();
  /// Other nodes have all slots now, and this one joins again.
  void reset();

  /// Empty if the name has no record, and nothing hosts it. A name of a pattern is "asleep" also if
  /// another node holds its slot, because only that node knows whether its actor runs.
  [[nodiscard]] std::optional<control::NameRow> status(const std::string& name) const;
  /// The names without "*" that this node holds.
  [[nodiscard]] std::vector<std::string> held_names() const;
  /// The actors of one slot that another node can go on with.
  struct Movable {
    std::string slot;
    std::uint32_t actors = 0;
    bool remembers = false;                  ///< they have TROUPE_STATE
    std::vector<std::string> first_names{};  ///< at least one
    bool is_pool = false;
  };
  /// Names at most `names_max` actors of each slot.
  [[nodiscard]] std::vector<Movable> movable_actors(std::size_t names_max) const;
  /// Pages of the names without "*" of the whole cluster, and of the actors of patterns that run
  /// here. The cost of a page does not depend on the number of actors.
  [[nodiscard]] control::ListReply list_singles(const control::List& request) const;
  [[nodiscard]] control::ListReply list_actors(const control::List& request) const;
  /// The name of an actor of this node, or empty.
  [[nodiscard]] std::string name_of(base::ActorId actor) const;

  [[nodiscard]] Claims& claims() { return claims_; }
  [[nodiscard]] const Catalog& catalog() const { return catalog_; }
  [[nodiscard]] const TreeSupervisor& trees() const { return trees_; }
  [[nodiscard]] Locator& locator() { return locator_; }
  [[nodiscard]] Handover& handover() { return handover_; }
  [[nodiscard]] NameCommands& commands() { return commands_; }
  [[nodiscard]] DownNames& down_names() { return down_names_; }
  [[nodiscard]] const Evictor& evictor() const { return evictor_; }
  [[nodiscard]] const WakePacer& pacer() const { return pacer_; }
  [[nodiscard]] Waker& waker() { return waker_; }
  [[nodiscard]] Drainer& drainer() { return drainer_; }
  [[nodiscard]] const Rebalancer& rebalancer() const { return rebalancer_; }
  [[nodiscard]] const FailingSlots& failing_slots() const { return failing_; }
  [[nodiscard]] RuleKeeper& rules() { return rules_; }
  [[nodiscard]] const RuleKeeper& rules() const { return rules_; }

 private:
  void give(NameCommands::Verb verb, const std::string& name, Claims::Origin origin, Done then);
  void report_failed_start(const std::string& name, const base::Error& error,
                           Claims::Origin origin);
  void on_start_here(const registry::StartHere& command);
  void on_record(const registry::Record& record);
  void tell_pools_of_hosts();
  void replace_free_name(const std::string& name, const base::Bytes& fields, const Erased& done);
  void set_fields(const std::string& name, base::Bytes fields,
                  base::Result<base::StateStore::State> old, const Erased& done);
  void replace_now(const std::string& name, const base::Bytes& fields, const Erased& done);

  const Parts parts_;
  ClusterTasks tasks_{parts_.loop, parts_.system};
  HostedKinds hosted_;
  Claims claims_{parts_.registry, parts_.system, hosted_};
  const HostingParts shared_{parts_.loop,   parts_.system, parts_.kinds, hosted_,      parts_.names,
                             parts_.router, claims_,       catalog_,     parts_.states};
  Activator activator_{shared_};
  TreeSupervisor trees_{shared_};  ///< before the Catalog, which needs it as Supervision
  Catalog catalog_{shared_, activator_, trees_, parts_.on_slot_closed};
  Locator locator_{shared_, trees_};
  Handover handover_{shared_, locator_};
  NameCommands commands_{shared_, trees_};
  KindChanges kind_changes_{shared_, trees_};
  DownNames down_names_{shared_, trees_, commands_};
  Evictor evictor_{shared_, parts_.memory};
  WakePacer pacer_{shared_, evictor_};
  Waker waker_{shared_, locator_, pacer_, parts_.may_delete};
  Drainer drainer_{shared_, parts_.crews};
  Rebalancer rebalancer_{shared_, locator_, trees_, drainer_.actors()};
  FailingSlots failing_{shared_, rebalancer_};
  LoadBalancer balancer_{shared_, rebalancer_, parts_.gauges};
  RuleKeeper rules_{shared_};
  bool was_ready_ = false;
};

}  // namespace troupe::node
