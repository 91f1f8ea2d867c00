#include "node/hosting/tree_supervisor.hpp"

#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "actors/activation.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using base::LogLevel;
using registry::Tree;
using registry::TreeEvent;
using registry::TreeName;
using registry::TreeStep;
using registry::TreeStrategy;
using registry::Want;

namespace {

/// Before an actor that has ended itself begins again, and before a claim is repeated.
constexpr base::Duration begin_again_after = std::chrono::milliseconds{300};
/// Less than the timeout of an ask, with which an on_start() may wait for a later sibling.
constexpr base::Duration blocking_start_max = std::chrono::seconds{3};
/// A notice takes a round trip. This ends the wait for that of a child that hangs.
constexpr base::Duration notice_wait_max = std::chrono::seconds{1};
constexpr base::Duration notice_poll = std::chrono::milliseconds{2};
constexpr actors::RestartPolicy restart_by_tree{.restart = actors::Restart::temporary};

/// The actor hands its mail over as in a move. But its timers end, and its parent learns why.
void note_end_by_tree(actors::ActorSystem& system, base::ActorId actor, const Tree& tree,
                      const TreeName& name) {
  const TreeName* const parent =
      name.want == Want::halt && name.halts_with_parent ? tree.parent_of(name.name) : nullptr;
  system.run_in_turn(actor, [restarting = parent != nullptr ? parent->name : ""] {
    actors::Activation::current().note_end_by_tree(restarting);
  });
}

/// Calls `then` if one turn of the actor takes longer than blocking_start_max, while `is_awaited`.
void when_blocked(actors::ActorSystem& system, base::ActorId actor,
                  const std::function<bool()>& is_awaited, const std::function<void()>& then) {
  const auto has_answered = std::make_shared<std::atomic<bool>>(false);
  system.run_in_turn(actor, [has_answered] { *has_answered = true; });
  run_after(system, blocking_start_max, [=, &system] {
    if (is_awaited() && *has_answered) {
      when_blocked(system, actor, is_awaited, then);
    } else if (is_awaited()) {
      then();
    }
  });
}

}  // namespace

// What the trees say.

bool TreeSupervisor::is_stopped(const std::string& name) const {
  if (!has_barred_.load(std::memory_order_acquire)) {
    return false;
  }
  base::MutexLock lock{mutex_};
  if (given_up_.contains(name)) {
    return true;
  }
  std::string_view above = name;
  while (!stopped_.contains(above)) {
    const std::size_t slash = above.rfind('/');
    if (slash == std::string_view::npos) {
      return false;
    }
    above = above.substr(0, slash);
  }
  return true;
}

const Tree* TreeSupervisor::tree_of(const std::string& name) const {
  const auto found = trees_.empty() ? trees_.end() : trees_.find(registry::tree_of(name));
  return found == trees_.end() ? nullptr : &found->second;
}

const TreeName* TreeSupervisor::find(const std::string& name) const {
  const Tree* tree = tree_of(name);
  return tree == nullptr ? nullptr : tree->find(name);
}

bool TreeSupervisor::contains(const std::string& name) const {
  const auto below = starting_.lower_bound(name + "/");
  if (starting_.contains(name) || (below != starting_.end() && registry::is_below(*below, name))) {
    return true;
  }
  const Tree* tree = tree_of(name);
  return tree != nullptr && (tree->find(name) != nullptr || !tree->below(name).empty());
}

/// A group changes its tree for each child, so only the names that have changed may cost time here.
void TreeSupervisor::on_changed(const registry::TreeChanged& change) {
  Tree& tree = trees_[change.record];
  Tree before = change.is_whole ? std::exchange(tree, {}) : Tree{};
  std::set<std::string> changed{change.removed.begin(), change.removed.end()};
  for (const TreeName& each : change.tree.names) {
    changed.insert(each.name);
  }
  for (const std::string& name : changed) {
    if (const TreeName* const earlier = tree.find(name)) {
      before.names.push_back(*earlier);
    }
  }
  tree.update(change.tree, change.removed);
  if (change.is_whole || !change.removed.empty()) {
    start_order_.on_moved();
    stop_order_.on_moved(change.record);
  }
  if (change.is_whole) {
    reconcile_soon();
  }
  child_lists_.on_changed(before, tree);
  start_order_.on_replaced(before, tree);
  for (const TreeName& each : change.tree.names) {
    stop_order_.on_changed(each.name);
    const TreeName* earlier = before.find(each.name);
    // The tree has forgotten what this node has told.
    if (earlier != nullptr && own_.contains(each.name) &&
        ((earlier->epoch != 0 && each.epoch == 0) || (earlier->is_left_out && !each.is_left_out))) {
      own_[each.name].told.reset();
      own_[each.name].awaited = {};
    }
    if (!each.failure.empty() && earlier != nullptr && earlier->failure.empty()) {
      tell_parent(tree, each);
    }
    if (const TreeName* parent = earlier == nullptr ? tree.parent_of(each.name) : nullptr) {
      reconcile_soon(parent->name);  // with its first child, it leaves its restarts to the tree
    }
    reconcile_with_dependents(each.name);
  }
  for (const std::string& name : change.removed) {
    reconcile_with_dependents(name);
  }
  update_barred(change);
}

void TreeSupervisor::update_barred(const registry::TreeChanged& change) {
  std::vector<std::string> barred;
  {
    base::MutexLock lock{mutex_};
    for (auto* const names : {&given_up_, &stopped_}) {
      if (change.is_whole) {
        std::erase_if(*names, [&](const std::string& name) {
          return registry::tree_of(name) == change.record;
        });
      }
      for (const std::string& name : change.removed) {
        names->erase(name);
      }
      for (const TreeName& each : change.tree.names) {
        names->erase(each.name);
      }
    }
    for (const TreeName& each : change.tree.names) {
      if (each.is_stopped || !each.failure.empty()) {
        (each.is_stopped ? stopped_ : given_up_).insert(each.name);
        barred.push_back(each.name);
      }
    }
    has_barred_.store(!given_up_.empty() || !stopped_.empty(), std::memory_order_release);
  }
  for (const std::string& name : barred) {
    if (!here(name).actor) {
      names_.release(name);  // ends the messages that wait for it
    }
  }
}

base::TimePoint TreeSupervisor::runs_since(const std::string& name) const {
  const auto own = own_.find(name);
  return own != own_.end() && here(name).actor ? own->second.began_at : base::TimePoint{};
}

registry::AwaitedName TreeSupervisor::awaited_by(const std::string& name) {
  const TreeName* const found = find(name);
  if (found == nullptr || (found->want != Want::run && !found->has_ended())) {
    return {};  // it may still run
  }
  const Tree& tree = *tree_of(name);
  const registry::AwaitedName awaited = registry::awaited_by(tree, *found);
  return awaited.name != nullptr ? awaited
                                 : registry::AwaitedName{start_order_.awaited_by(tree, *found)};
}

// Starting and stopping.

std::vector<std::string> TreeSupervisor::started_above(const std::string& name, const IsStarting& is_starting) const {
  std::vector<std::string> above;
  for (std::size_t slash = name.find('/'); slash != std::string::npos;
       slash = name.find('/', slash + 1)) {
    const std::string each = name.substr(0, slash);
    const registry::Record* record = claims_.record_of(each);
    const bool is_started = find(each) != nullptr || starting_.contains(each) || is_starting(each) ||
                            (record != nullptr && (is_single(record->name) ||
                                                   registry::kept_names(*record).contains(each)));
    if (is_started) {
      above.push_back(each);
    }
  }
  return above;
}

bool TreeSupervisor::start(const std::string& name, const IsStarting& is_starting,
                           const Claims::Done& recorded, Claims::Origin origin) {
  std::vector<std::string> above = started_above(name, is_starting);
  if (above.empty() && !contains(name)) {
    return false;
  }
  const TreeStrategy strategy = above.empty() ? TreeStrategy{} : strategy_of(above.back());
  const bool is_in_subtree = !above.empty() && restarts_subtree(above.back());
  child_lists_.note_start(name);
  claims_.note({.kind = TreeEvent::Kind::start,
                .name = name,
                .strategy = strategy,
                .above = std::move(above),
                .restarts_subtree = is_in_subtree},
               [this, entry = starting_.insert(name), recorded](const auto& result) {
                 starting_.erase(entry);
                 recorded(result);
               },
               origin);
  return true;
}

void TreeSupervisor::await_end(const std::string& name, const Claims::Done& done) {
  stopping_[name].push_back(done);
  reconcile_soon(name);
}

/// The same duty is seen again until the tree has changed.
void TreeSupervisor::note_once(TreeEvent event) {
  const Told told{event.kind, event.order, event.epoch};
  std::optional<Told>& last = own_[event.name].told;
  if (last != told) {
    last = told;
    claims_.note(std::move(event));
  }
}

/// This node has joined again, or will.
void TreeSupervisor::on_lost(const registry::TreeEventLost& lost) {
  const TreeEvent::Kind kind = lost.event.kind;
  if (kind == TreeEvent::Kind::start || kind == TreeEvent::Kind::stop) {
    run_after(system_, begin_again_after, [this, event = lost.event] { claims_.note(event); });
  }
}

// Actors of this node.

TreeSupervisor::Here TreeSupervisor::here(const std::string& name) const {
  return {claims_.epoch_of(name, catalog_.epoch_of(claims_.location_of(name).slot)),
          catalog_.actor_of(name)};
}

registry::TreeDuty TreeSupervisor::duty(const Tree& tree, const TreeName& name, const Here& here) {
  const std::uint64_t begun = own_[name.name].begun;
  registry::TreeDuty duty = registry::duty_of(
      tree, name, {.epoch = here.epoch, .is_running = here.actor.value != 0, .begun = begun});
  // The later names wait until the tree shows that this one has begun. So it begins first.
  if (duty.step == TreeStep::tell && duty.event.kind == TreeEvent::Kind::begins && !here.actor &&
      start_order_.resumes(name)) {
    duty.step = begun == name.order ? TreeStep::tell : TreeStep::begin;
    duty.event.kind = TreeEvent::Kind::ended;
  }
  return duty;
}

Supervision::Permit TreeSupervisor::permit(const std::string& name, std::uint64_t epoch) {
  const Tree* tree = tree_of(name);
  const TreeName* found = tree == nullptr ? nullptr : tree->find(name);
  if (found == nullptr) {
    return tree == nullptr || !tree->is_stopped(name) ? Permit::now : Permit::never;
  }
  Own& own = own_[name];
  const registry::TreeDuty next = duty(*tree, *found, {claims_.epoch_of(name, epoch), {}});
  if (next.step != TreeStep::begin || !may_begin_now(*found)) {
    reconcile_soon(name);
    return found->want == Want::gone ? Permit::never : Permit::later;
  }
  own.begun = found->order;
  own.began_at = system_.clock().now();
  return Permit::now;
}

bool TreeSupervisor::may_begin_now(const TreeName& name) {
  const Own& own = own_[name.name];
  if (own.given_up == name.order || own.backs_off_until > system_.clock().now() ||
      has_lost_supervisor(name)) {
    return false;
  }
  const TreeName* const awaited = start_order_.awaited_by(*tree_of(name.name), name);
  if (awaited != nullptr) {
    waiters_[awaited->name].insert(name.name);
  }
  return awaited == nullptr;
}

/// The tree does not show yet that a supervisor above has failed with its node. The name would
/// begin before that one, only to be halted again.
bool TreeSupervisor::has_lost_supervisor(const TreeName& name) const {
  const Tree& tree = *tree_of(name.name);
  for (const TreeName* above = tree.parent_of(name.name);
       above != nullptr && tree.restarts_subtree(*above); above = tree.parent_of(above->name)) {
    const registry::Record* record = claims_.record_of(above->name);
    if (above->has_ended() ||
        (above->epoch != 0 && (record == nullptr || record->epoch > above->epoch))) {
      return true;
    }
  }
  return false;
}

void TreeSupervisor::set_restart(const std::string& name, actors::SpawnOptions& options) {
  const TreeName* found = find(name);
  if (found != nullptr) {
    stop_order_.on_changed(name);  // a drain may start an actor again, and asks for no permit
  }
  if (found != nullptr && take_over_restarts(*found, options)) {
    options.restart = restart_by_tree;
  }
}

/// Others may have to end before the actor begins again. So it ends at each failure, and the tree
/// restarts it. Returns false if no other one depends on it.
bool TreeSupervisor::take_over_restarts(const TreeName& name, const actors::SpawnOptions& options) {
  const Tree& tree = *tree_of(name.name);
  const bool has_subtree = tree.restarts_subtree(name) && options.workers == 0 &&
                           options.restart.restart != actors::Restart::temporary &&
                           !tree.below(name.name).empty();
  if (!has_subtree && !tree.is_in_group(name)) {
    return false;
  }
  Own& own = own_[name.name];
  own.ends_at_failure = true;
  if (!own.restarts) {
    actors::RestartPolicy policy = options.restart;
    if (policy.restart == actors::Restart::transient) {
      policy.restart = actors::Restart::permanent;  // the others of its group depend on it
    }
    own.restarts.emplace(policy, system_.clock().now());
  }
  return true;
}

bool TreeSupervisor::may_end(const std::string& name) {
  const TreeName* found = find(name);
  const TreeName* const awaited =
      found == nullptr ? nullptr : stop_order_.awaited_by(*tree_of(name), *found);
  if (awaited != nullptr) {
    waiters_[awaited->name].insert(name);
    own_[name].awaits_turn_to_end = true;
  }
  return awaited == nullptr;
}

Supervision::Verdict TreeSupervisor::on_exit(const std::string& name, const actors::ExitReport& exit, Hold hold) {
  child_lists_.on_exit(name);
  const TreeName* found = find(name);
  if (found == nullptr) {
    return Verdict::in_no_tree;
  }
  hold.epoch = claims_.epoch_of(name, hold.epoch);
  hold.moves = hold.moves || here(name).epoch != hold.epoch;  // to a narrower kind
  reconcile_with_dependents(name);
  Own& own = own_[name];
  const bool is_ordered = tree_of(name)->is_ordered(*found);
  const bool ends_at_failure = std::exchange(own.ends_at_failure, false);
  TreeEvent event{
      .kind = TreeEvent::Kind::ended, .name = name, .order = found->order, .epoch = hold.epoch};
  if (hold.moves) {
    event.kind = TreeEvent::Kind::hand_over;
    own = {};
    // If a supervisor has failed at that moment, its next holder restarts the subtree.
    const bool has_failed =
        exit.reason == actors::ExitReason::crashed && tree_of(name)->restarts_subtree(*found);
    if (is_ordered && !has_failed) {
      claims_.note(std::move(event));
    }
    return Verdict::goes_on;
  }
  if (found->want != Want::run || (is_ordered && own.begun != found->order)) {
    return found->want == Want::gone ? Verdict::gone : Verdict::goes_on;  // as ordered
  }
  const base::TimePoint now = system_.clock().now();
  bool is_given_up = exit.reason != actors::ExitReason::stopped;
  base::Duration back_off = begin_again_after;
  if (ends_at_failure && own.restarts) {
    base::Random random{system_.core().seed() ^ own.begun};
    const auto decision = own.restarts->on_exit(
        exit.reason, now, random, exit.cause);
    is_given_up = decision.action != actors::RestartTracker::Action::restart;
    back_off = decision.delay;
  }
  if (is_given_up) {
    event.kind = TreeEvent::Kind::given_up;
    event.text = exit.text.empty() ? std::string{actors::to_string(exit.reason)} : exit.text;
    own.restarts.reset();
    own.given_up = found->order;
  } else {
    own.backs_off_until = now + back_off;
    reconcile_later(name, back_off);
  }
  if (is_given_up || is_ordered) {
    claims_.note(std::move(event));
  }
  return is_given_up ? Verdict::given_up : Verdict::goes_on;
}

// Reconciling.

void TreeSupervisor::reconcile_soon() {
  start_order_.on_moved();
  if (!trees_.empty() && !std::exchange(will_reconcile_, true)) {
    loop_.post([this] {
      will_reconcile_ = false;
      for (const auto& [record, current] : trees_) {
        const Tree tree = current;  // what follows may change it
        for (const TreeName& name : tree.names) {
          reconcile_name(tree, name);
        }
      }
      answer_stops();
    });
  }
}

void TreeSupervisor::reconcile_soon(const std::string& name) {
  if (will_reconcile_) {
    return;
  }
  unreconciled_.push_back(name);
  if (unreconciled_.size() == 1) {
    loop_.post([this] {
      for (const std::string& each : std::exchange(unreconciled_, {})) {
        if (const TreeName* found = find(each)) {
          reconcile_name(*tree_of(each), TreeName{*found});
        }
      }
      answer_stops();
    });
  }
}

/// A name depends only on the names above it, and on the one for which it waits.
void TreeSupervisor::reconcile_with_dependents(const std::string& name) {
  const auto add = [this](const std::string& each) {
    reconcile_soon(each);
    if (const auto waiters = waiters_.extract(each)) {
      for (const std::string& waiter : waiters.mapped()) {
        reconcile_soon(waiter);
      }
    }
  };
  add(name);
  if (const Tree* const tree = tree_of(name)) {
    for (const TreeName* const each : tree->below(name)) {
      add(each->name);
    }
  }
}

void TreeSupervisor::reconcile_slot(const std::string& slot) {
  const Tree* const tree = tree_of(slot);
  if (tree == nullptr) {
    return;
  }
  if (is_single(slot)) {
    start_order_.on_moved();  // without this record, the name belongs to the slot of a pattern
    reconcile_with_dependents(slot);
    return;
  }
  const std::size_t number = registry::slot_number(slot);
  const auto prefix = std::string_view{slot}.substr(0, slot.rfind('*'));
  for (const TreeName& each : tree->names) {
    if (each.name.starts_with(prefix) &&
        registry::slot_hash(each.name) % registry::slots_of_a_pattern == number) {
      reconcile_with_dependents(each.name);
    }
  }
}

void TreeSupervisor::reconcile_later(const std::string& name, base::Duration delay) {
  run_after(system_, delay, [this, name] { reconcile_soon(name); });
}

/// Ends the actors below a stopped name that messages have started.
void TreeSupervisor::end_below(const Tree& tree, const std::string& stopped) {
  const auto& all = catalog_.activations();
  for (auto at = all.lower_bound(stopped + "/");
       at != all.end() && registry::is_below(at->first, stopped); ++at) {
    if (tree.find(at->first) == nullptr) {
      catalog_.stop(at->first);
    }
  }
}

void TreeSupervisor::answer_stops() {
  for (auto at = stopping_.begin(); at != stopping_.end();) {
    const TreeName* found = find(at->first);
    const bool has_ended = found == nullptr || !found->is_stopped ||
 (found->want == Want::gone && found->has_ended());
    if (!has_ended) {
      ++at;
      continue;
    }
    const control::NameRow row{
        .name = at->first, .kind = claims_.location_of(at->first).kind, .state = "stopped"};
    for (const Claims::Done& done : at->second) {
      done(row);
    }
    at = stopping_.erase(at);
  }
}

void TreeSupervisor::reconcile_name(const Tree& tree, const TreeName& name) {
  reconcile_anywhere(tree, name);
  child_lists_.follow(tree, name);
  if (name.is_stopped) {
    end_below(tree, name.name);
  }
  const Here now = here(name.name);
  if (now.actor && std::exchange(own_[name.name].awaits_turn_to_end, false) && now.epoch == 0) {
    on_turn_to_end_(name.name);
  }
  if (now.epoch == 0) {
    reconcile_unheld(tree, name);
    return;
  }
  if (name.want == Want::gone && !now.actor) {
    catalog_.release_if_unused(name.name);
  }
  if (now.actor && name.want == Want::run) {
    reconcile_running(tree, name, now.actor);
  }
  registry::TreeDuty next = duty(tree, name, now);
  switch (next.step) {
    case TreeStep::tell: tell(name, std::move(next.event)); break;
    case TreeStep::begin:
      if (may_begin_now(name)) {
        catalog_.activate(name.name);
        if (here(name.name).actor) {
          reconcile_with_dependents(name.name);
        }
      }
      break;
    case TreeStep::end:
      if (has_heard_of_children(tree, name.name, now.actor)) {
        note_end_by_tree(system_, now.actor, tree, name);
        catalog_.hand_over(name.name);
      }
      if (name.want == Want::halt && tree.restarts_subtree(name)) {
        halt_in_time(name, now);
      }
      break;
    case TreeStep::none: break;
  }
}

/// What does not depend on the holder of the name.
void TreeSupervisor::reconcile_anywhere(const Tree& tree, const TreeName& name) {
  if (!name.failure.empty() && !name.is_stopped && tree.parent_of(name.name) == nullptr) {
    if (const auto kind = kinds_.host_of(name.name);
        kind != nullptr && kind->options.restart.restart != actors::Restart::temporary) {
      root_retries_.on_given_up(name);
    }
  }
  if (tree.is_stranded(name)) {
    note_once({.kind = TreeEvent::Kind::resume, .name = name.name, .order = name.order});
  } else if (!name.failure.empty() && !name.is_left_out && tree.is_ordered(name)) {
    // The parent hears of the failure first. It may start the name again, or fail too.
    if (const TreeName* parent = tree.parent_of(name.name)) {
      note_when_started(parent->name,
                        {.kind = TreeEvent::Kind::left_out, .name = name.name, .order = name.order});
    }
  }
}

void TreeSupervisor::reconcile_running(const Tree& tree, const TreeName& name,
                                       base::ActorId actor) {
  tell_strategy(name);
  Own& own = own_[name.name];
  if (own.began_at == base::TimePoint{}) {
    own.began_at = system_.clock().now();  // it ran before it was in a tree
  }
  if (!tree.restarts_subtree(name) || own.halting == actor) {
    return;
  }
  // A supervisor begins before it has a subtree, and the topmost one before it is in the tree.
  if (name.runs && name.epoch == 0) {
    own.begun = name.order;
  }
  const auto kind =
      own.ends_at_failure ? nullptr : kinds_.find(claims_.location_of(name.name).kind);
  if (kind != nullptr && take_over_restarts(name, kind->options)) {
    system_.run_in_turn(actor,
                        [] { actors::Activation::current().set_restart_policy(restart_by_tree); });
  }
}

/// The next name waits for on_start() of this one, unless its last actor still hangs.
void TreeSupervisor::tell(const TreeName& name, TreeEvent event) {
  const base::ActorId actor = here(name.name).actor;
  if (event.kind == TreeEvent::Kind::begins && (!name.runs || start_order_.resumes(name)) &&
      actor != own_[name.name].halting) {
    note_when_started(name.name, event);
  } else {
    note_once(std::move(event));
  }
}

/// Notes the event when the actor that has this name here is past on_start(), and has not failed.
void TreeSupervisor::note_when_started(const std::string& name, const TreeEvent& event) {
  const base::ActorId actor = catalog_.actor_of(name);
  Own& own = own_[event.name];
  if (!actor || (own.awaited == actor && own.awaited_order == event.order)) {
    return;
  }
  own.awaited = actor;
  own.awaited_order = event.order;
  child_lists_.await_start(name, [this, event] { claims_.note(event); });
  // In a group, a released program may block in on_start() for good, or until a later child runs.
  const auto kind = kinds_.host_of(name);
  if (event.kind == TreeEvent::Kind::begins && kind != nullptr && kind->options.own_thread &&
      !tree_of(name)->restarts_subtree(*find(name))) {
    const auto is_awaited = [this, event, actor] {
      const TreeName* const now = find(event.name);
      return now != nullptr && now->order == event.order && (!now->runs || now->epoch == 0) &&
             catalog_.actor_of(event.name) == actor;
    };
    when_blocked(system_, actor, is_awaited, [this, event] { claims_.note(event); });
  }
}

/// The tree's record can overtake the notice that a child has ended for its parent's restart. The
/// parent stays until it has those that it watches.
bool TreeSupervisor::has_heard_of_children(const Tree& tree, const std::string& name,
                                           base::ActorId actor) {
  Own& own = own_[name];
  if (std::exchange(own.listener, actor) != actor) {
    std::vector<actors::AnyRef> children;
    for (const TreeName* const each : tree.below(name)) {
      if (each->want == Want::halt && each->halts_with_parent) {
        children.push_back(names_.ref(each->name));
      }
    }
    own.listens_until = {};
    if (!children.empty()) {
      own.listens_until = system_.clock().now() + notice_wait_max;
      reconcile_later(name, notice_wait_max);
      listen(name, actor, children);
    }
  }
  return own.listens_until <= system_.clock().now();
}

void TreeSupervisor::listen(const std::string& name, base::ActorId actor,
                            const std::vector<actors::AnyRef>& children) {
  const auto go_on = [=, this](bool awaits_one) {
    const auto own = own_.find(name);
    if (own == own_.end() || own->second.listener != actor ||
        own->second.listens_until <= system_.clock().now()) {
      return;
    }
    if (awaits_one) {
      run_after(system_, notice_poll, [=, this] { listen(name, actor, children); });
    } else {
      own->second.listens_until = {};
      reconcile_soon(name);
    }
  };
  system_.run_in_turn(actor, [&loop = loop_, children, go_on] {
    const auto parent = actors::Activation::current();
    const bool awaits_one = std::ranges::any_of(
        children, [parent](const actors::AnyRef& child) { return parent.awaits_end_of(child); });
    loop.post([go_on, awaits_one] { go_on(awaits_one); });
  });
}

/// A handler cannot be interrupted, so the subtree restarts without an actor that hangs. Its name
/// begins again only when it has ended (G10).
void TreeSupervisor::halt_in_time(const TreeName& name, const Here& here) {
  Own& own = own_[name.name];
  if (std::exchange(own.halting, here.actor) != here.actor) {
    const auto kind = kinds_.find(claims_.location_of(name.name).kind);
    own.halts_until = base::later(system_.clock().now(),
                                  kind != nullptr ? kind->options.stop_timeout
                                                  : actors::SpawnOptions::stop_timeout_default);
    (void)system_.timers().add(own.halts_until, [this, of = name.name] { reconcile_soon(of); });
  } else if (own.halts_until <= system_.clock().now() && !name.has_ended() &&
             own.told != Told{TreeEvent::Kind::ended, name.order, here.epoch}) {
    base::log(LogLevel::error, "node", "'{}' has not ended in time; its tree restarts without it",
              name.name);
    note_once({.kind = TreeEvent::Kind::ended,
               .name = name.name,
               .order = name.order,
               .epoch = here.epoch});
  }
}

/// One below it failed too often. It hears of that like a watcher, or it fails, too. If it does not
/// run now, its next incarnation starts that one again.
void TreeSupervisor::tell_parent(const Tree& tree, const TreeName& name) {
  const TreeName* parent = tree.parent_of(name.name);
  const base::ActorId actor = parent == nullptr ? base::ActorId{} : here(parent->name).actor;
  if (!actor) {
    return;
  }
  const actors::Terminated notice{names_.ref(name.name), actors::ExitReason::crashed,
                                  name.failure, name.name};
  (void)system_.call(system_.ref_of(actor),
                           [notice] { actors::Activation::current().child_given_up(notice); });
}

/// The oldest node takes care of names that no node holds.
void TreeSupervisor::reconcile_unheld(const Tree& tree, const TreeName& name) {
  const registry::Record* record = claims_.record_of(name.name);
  const bool is_free = record == nullptr || record->state == registry::NameState::unplaced;
  if (!is_free || claims_.cluster().leader() != system_.node() || !name.failure.empty()) {
    return;
  }
  // A name that no node hosts must not keep its supervisor from restarting.
  const bool is_unhosted =
      (tree.restarts_subtree(name) || name.is_passed_over) && !hosted_.has_host(name.name);
  if (record == nullptr && name.want != Want::gone && !is_unhosted) {
    claim(name.name);
  } else if (name.want != Want::run && !name.has_ended()) {
    note_once({.kind = TreeEvent::Kind::ended,
               .name = name.name,
               .order = name.order,
               .epoch = name.epoch});
  }
}

void TreeSupervisor::claim(const std::string& name) {
  const NameLocation location = claims_.location_of(name);
  if (location.kind.empty() || !claiming_.insert(name).second) {
    return;  // tries again when a node comes
  }
  const Claims::Done done = [this, name](const auto& result) {
    claiming_.erase(name);
    if (result.ok()) {
      reconcile_soon(name);
    } else {
      reconcile_later(name, begin_again_after);
    }
  };
  claims_.claim_slot(location, done);
}

TreeStrategy TreeSupervisor::strategy_of(const std::string& name) const {
  const auto kind = kinds_.find(claims_.location_of(name).kind);
  if (kind == nullptr) {
    return TreeStrategy::one_for_one;
  }
  switch (kind->options.strategy) {
    case actors::Strategy::one_for_all: return TreeStrategy::one_for_all;
    case actors::Strategy::rest_for_one: return TreeStrategy::rest_for_one;
    default: return TreeStrategy::one_for_one;
  }
}

bool TreeSupervisor::restarts_subtree(const std::string& name) {
  const auto kind = kinds_.find(claims_.location_of(name).kind);
  return kind != nullptr && kind->options.restarts_subtree;
}

void TreeSupervisor::tell_strategy(const TreeName& name) {
  const TreeStrategy strategy = strategy_of(name.name);
  const bool has_subtree = restarts_subtree(name.name);
  if (strategy != name.strategy || has_subtree != name.restarts_subtree) {
    claims_.note({.kind = TreeEvent::Kind::strategy,
                  .name = name.name,
                  .strategy = strategy,
                  .restarts_subtree = has_subtree});
  }
}

void TreeSupervisor::reset() {
  trees_.clear();
  waiters_.clear();
  own_.clear();
  child_lists_.reset();
  start_order_.reset();
  root_retries_.reset();
  claiming_.clear();
}

}  // namespace troupe::node
