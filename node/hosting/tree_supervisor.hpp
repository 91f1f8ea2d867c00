#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/mutex.hpp"
#include "node/hosting/catalog.hpp"
#include "node/hosting/child_lists.hpp"
#include "node/hosting/root_retries.hpp"
#include "node/hosting/start_order.hpp"
#include "node/hosting/stop_order.hpp"
#include "registry/effects.hpp"
#include "registry/tree.hpp"
#include "registry/tree_order.hpp"

namespace troupe::node {

/// Lets started names run as their trees say (registry/tree.hpp): in order, and nothing below a
/// stopped name. A name is in a tree once another one was started below it, or it below another.
///
/// Compares what the trees want with what runs on this node, again and again. Owned by the cluster
/// thread; is_stopped() is thread-safe.
class TreeSupervisor final : public Supervision, private HostingParts {
 public:
  explicit TreeSupervisor(const HostingParts& parts) : HostingParts(parts) {}

  [[nodiscard]] bool is_stopped(const std::string& name) const override;
  [[nodiscard]] bool supervises(const std::string& name) const override {
    return find(name) != nullptr;
  }
  [[nodiscard]] Permit permit(const std::string& name, std::uint64_t epoch) override;
  void set_restart(const std::string& name, actors::SpawnOptions& options) override;
  [[nodiscard]] bool may_end(const std::string& name) override;
  Verdict on_exit(const std::string& name, const actors::ExitReport& exit, Hold hold) override;

  /// Lets a name always run, below the nearest started name above it. Returns false, and calls
  /// nothing, if that makes no tree. `is_starting` knows of starts that the registry does not show.
  using IsStarting = std::function<bool(const std::string&)>;
  bool start(const std::string& name, const IsStarting& is_starting, const Claims::Done& recorded,
             Claims::Origin origin = {});
  /// After a recorded stop: calls `done` when the name has ended, or was started again.
  void await_end(const std::string& name, const Claims::Done& done);

  /// Whether a tree has this name, or one below it.
  [[nodiscard]] bool contains(const std::string& name) const;
  [[nodiscard]] const registry::TreeName* find(const std::string& name) const;
  [[nodiscard]] const std::map<std::string, registry::Tree>& all() const { return trees_; }
  [[nodiscard]] const registry::Tree* tree_of(const std::string& name) const;

  /// When the actor of a name began to run on this node. 0 if it does not run here.
  [[nodiscard]] base::TimePoint runs_since(const std::string& name) const;
  /// The name for which this one waits before it can begin, if any.
  [[nodiscard]] registry::AwaitedName awaited_by(const std::string& name);

  /// The node knows the names of its cluster.
  void on_ready() { start_order_.on_ready(); }
  /// The node drains, for at most this time.
  void on_drain(base::Duration time) { stop_order_.begin_drain(time); }
  void on_changed(const registry::TreeChanged& change);
  void on_lost(const registry::TreeEventLost& lost);
  /// Something has changed: finds out what this node has to do for each name.
  void reconcile_soon();
  /// The same for the names of one slot.
  void reconcile_slot(const std::string& slot);
  /// `function` gets a name for which may_end() was false, when the name before it may have ended.
  void set_on_turn_to_end(std::function<void(const std::string&)> function) {
    on_turn_to_end_ = std::move(function);
  }
  void reset();

 private:
  struct Told {
    registry::TreeEvent::Kind kind;
    std::uint64_t order;
    std::uint64_t epoch;
    bool operator==(const Told&) const = default;
  };
  /// What this node remembers of a name that it holds or has held.
  struct Own {
    std::uint64_t begun = 0;     ///< see TreeHold
    std::uint64_t given_up = 0;  ///< this order led to too many failures
    base::TimePoint began_at{};
    base::TimePoint backs_off_until{};
    std::optional<Told> told;
    std::optional<actors::RestartTracker> restarts;
    bool ends_at_failure = false;  ///< its present actor leaves the restart to the tree
    base::ActorId awaited{};       ///< see note_when_started()
    std::uint64_t awaited_order = 0;
    base::ActorId halting{};  ///< it was told to end
    base::TimePoint halts_until{};
    base::ActorId listener{};  ///< see has_heard_of_children()
    base::TimePoint listens_until{};
    bool awaits_turn_to_end = false;
  };
  /// The actor of a name on this node.
  struct Here {
    std::uint64_t epoch = 0;  ///< 0: this node does not hold the name
    base::ActorId actor;
  };

  [[nodiscard]] Here here(const std::string& name) const;
  [[nodiscard]] registry::TreeDuty duty(const registry::Tree& tree, const registry::TreeName& name,
                                        const Here& here);
  [[nodiscard]] bool may_begin_now(const registry::TreeName& name);
  void reconcile_soon(const std::string& name);
  void reconcile_with_dependents(const std::string& name);
  void update_barred(const registry::TreeChanged& change);
  void reconcile_name(const registry::Tree& tree, const registry::TreeName& name);
  void reconcile_unheld(const registry::Tree& tree, const registry::TreeName& name);
  void reconcile_running(const registry::Tree& tree, const registry::TreeName& name,
                         base::ActorId actor);
  void reconcile_anywhere(const registry::Tree& tree, const registry::TreeName& name);
  void tell(const registry::TreeName& name, registry::TreeEvent event);
  [[nodiscard]] bool has_heard_of_children(const registry::Tree& tree, const std::string& name,
                                           base::ActorId actor);
  void listen(const std::string& name, base::ActorId actor,
              const std::vector<actors::AnyRef>& children);
  void halt_in_time(const registry::TreeName& name, const Here& here);
  [[nodiscard]] bool take_over_restarts(const registry::TreeName& name,
                                        const actors::SpawnOptions& options);
  [[nodiscard]] bool has_lost_supervisor(const registry::TreeName& name) const;
  void note_when_started(const std::string& name, const registry::TreeEvent& event);
  void end_below(const registry::Tree& tree, const std::string& stopped);
  void answer_stops();
  void claim(const std::string& name);
  void tell_parent(const registry::Tree& tree, const registry::TreeName& name);
  void tell_strategy(const registry::TreeName& name);
  void note_once(registry::TreeEvent event);
  void reconcile_later(const std::string& name, base::Duration delay);
  [[nodiscard]] std::vector<std::string> started_above(const std::string& name,
                                                       const IsStarting& is_starting) const;
  [[nodiscard]] registry::TreeStrategy strategy_of(const std::string& name) const;
  [[nodiscard]] bool restarts_subtree(const std::string& name);

  ChildLists child_lists_{*this, [this](const auto& name) { reconcile_with_dependents(name); }};
  StartOrder start_order_{*this, [this] { reconcile_soon(); }};
  StopOrder stop_order_{*this};
  RootRetries root_retries_{system_, [this](auto event) { claims_.note(std::move(event)); }};
  std::map<std::string, registry::Tree> trees_;  ///< by record
  std::map<std::string, Own> own_;
  std::set<std::string> claiming_;
  std::map<std::string, std::vector<Claims::Done>> stopping_;
  std::multiset<std::string> starting_;  ///< their trees do not show them yet
  std::vector<std::string> unreconciled_;
  bool will_reconcile_ = false;
  /// The names that wait for each name, to begin or to end.
  std::map<std::string, std::set<std::string>> waiters_;
  std::function<void(const std::string&)> on_turn_to_end_;

  std::atomic<bool> has_barred_{false};
  mutable base::Mutex mutex_;
  std::set<std::string, std::less<>> stopped_ TROUPE_GUARDED_BY(mutex_);
  std::set<std::string, std::less<>> given_up_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
