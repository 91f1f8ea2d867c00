#include "node/hosting/child_lists.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <utility>

#include "actors/activation.hpp"
#include "actors/durable/state_keeper.hpp"
#include "actors/durable/stored_commands.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"

namespace troupe::node {

using registry::Tree;
using registry::TreeEvent;
using registry::TreeName;
using registry::TreeOrigin;

namespace {

constexpr base::Duration start_poll_min = std::chrono::milliseconds{1};
constexpr base::Duration start_poll_max = std::chrono::milliseconds{100};
constexpr std::size_t left_overs_named_max = 20;

/// Null if the actor gives its commands at once.
const actors::StoredCommands* stored_commands_of(actors::StateKeeper* state) {
  const actors::WorkTables* const tables = state != nullptr ? state->used_tables() : nullptr;
  return tables != nullptr ? tables->find<actors::StoredCommands>() : nullptr;
}

}  // namespace

// What the parents start.

void ChildLists::await_start(const std::string& name, std::function<void()> then) {
  read({name, catalog_.actor_of(name), std::move(then)});
}

/// A parent that restarts alone stays the same actor, so only its cell knows of the next start.
void ChildLists::listen_to(const std::string& parent, base::ActorId actor) {
  lists_[parent] = {.actor = actor};
  system_.run_in_turn(actor, [this, parent, actor] {
    actors::Activation::current().on_start_step([this, parent, actor] { read({parent, actor}); });
  });
  read({parent, actor});
}

/// Thread-safe.
void ChildLists::read(Reading reading) {
  const base::ActorId actor = reading.actor;
  system_.run_in_turn(actor, [this, own = std::move(reading)]() mutable {
    const auto parent = actors::Activation::current();
    const actors::Activation::Status status = parent.status();
    if (!status.has_object && !own.then) {
      return;  // on_start_step follows
    }
    // A stored actor gives its commands after its save. The next name must not begin before them.
    const actors::StoredCommands* const orders =
        status.has_object ? stored_commands_of(parent.state()) : nullptr;
    if (orders != nullptr && own.last_order == 0) {
      own.last_order = orders->last_number();
    }
    if ((!status.has_object && !status.is_dormant) ||
        (orders != nullptr && !orders->has_given(own.last_order))) {
      own.pause = std::clamp(2 * own.pause, start_poll_min, start_poll_max);
      run_after(system_, own.pause, [this, own] { read(own); });
      return;
    }
    // A start that has stopped the actor halfway says nothing about the children that it wants.
    const List list{.actor = own.actor,
                    .is_read = status.has_object && !status.has_failed_start,
                    .is_partial = status.may_start_more,
                    .names = {status.started_names.begin(), status.started_names.end()}};
    loop_.post([this, own, list] {
      take(own.name, list);
      if (own.then) {
        own.then();
      }
    });
  });
}

void ChildLists::take(const std::string& parent, List list) {
  if (!list.is_read || catalog_.actor_of(parent) != list.actor) {
    return;
  }
  const auto known = lists_.find(parent);
  const bool is_listened_to = known != lists_.end() && known->second.actor == list.actor;
  if (is_listened_to || !list.names.empty()) {
    declare(parent, list);
  }
  if (const auto kept = lists_.find(parent); is_listened_to && kept != lists_.end()) {
    list.members.insert(list.names.begin(), list.names.end());
    list.warned_of = std::move(kept->second.warned_of);
    list.to_warn_of = std::move(kept->second.to_warn_of);
    kept->second = std::move(list);
    recheck_(parent);
  }
}

void ChildLists::declare(const std::string& parent, const List& list) {
  if (const Catalog::Slot* slot = catalog_.find_slot(claims_.location_of(parent).slot)) {
    told_.emplace(parent, TreeEvent::Kind::declare);
    claims_.note({.kind = TreeEvent::Kind::declare,
                  .name = parent,
                  .epoch = claims_.epoch_of(parent, slot->epoch),
                  .names = list.names,
                  .is_partial = list.is_partial});
  }
}

// What follows for their children.

void ChildLists::follow(const Tree& tree, const TreeName& name) {
  // Its holder says that, because the parent may not run.
  if (name.is_passed_over && catalog_.epoch_of(claims_.location_of(name.name).slot) != 0) {
    note_once({.kind = TreeEvent::Kind::take_in, .name = name.name});
  }
  const TreeName* const parent = tree.parent_of(name.name);
  const base::ActorId actor = parent != nullptr ? catalog_.actor_of(parent->name) : base::ActorId{};
  if (!actor || name.is_stopped) {
    return;
  }
  const auto found = lists_.find(parent->name);
  if (found == lists_.end() || found->second.actor != actor) {
    listen_to(parent->name, actor);
    return;
  }
  const List& list = found->second;
  const bool is_listed = list.members.contains(name.name);
  if (!list.is_read || (list.is_partial && !is_listed)) {
    return;
  }
  if (is_listed != (name.origin == TreeOrigin::declared)) {
    // Its start was recorded late, or a node of 0.5.0 has written the tree.
    if (!told_.contains({parent->name, TreeEvent::Kind::declare})) {
      declare(parent->name, list);
    }
  } else if (!is_listed) {
    follow_undeclared(tree, name, parent->name);
  }
}

void ChildLists::follow_undeclared(const Tree& tree, const TreeName& name,
                                   const std::string& parent) {
  const bool is_left_over = name.origin == TreeOrigin::left_over;
  const bool may_hold_up = tree.is_ordered(name) && !name.is_passed_over;
  // What main() or a handler of this process has started is still part of the program.
  if (!is_left_over && (!may_hold_up || started_here_.contains(name.name))) {
    return;
  }
  if (has_host(name.name)) {
    unhosted_since_.erase(name.name);
    if (is_left_over) {
      warn_of(name.name, parent);
    }
    return;
  }
  const base::TimePoint now = system_.clock().now();
  const auto [since, is_new] = unhosted_since_.try_emplace(name.name, now);
  if (is_new) {
    run_after(system_, host_wait_max, std::bind_front(recheck_, name.name));
  }
  // Its only host may just be restarting.
  const bool has_waited = now >= since->second + host_wait_max;
  if (!is_left_over && !has_waited) {
    return;
  }
  if (is_left_over && has_waited && !started_here_.contains(name.name)) {
    forget(tree, name);
  }
  if (may_hold_up) {  // also one that is left over, in case a hosted name below it keeps it
    note_once({.kind = TreeEvent::Kind::pass_over, .name = name.name});
  }
}

void ChildLists::forget(const Tree& tree, const TreeName& name) {
  if (told_.contains({name.name, TreeEvent::Kind::forget})) {
    return;
  }
  std::vector<std::string> unhosted;
  for (const TreeName& each : tree.names) {
    if (each.name == name.name ||
        (registry::is_below(each.name, name.name) && !has_host(each.name))) {
      unhosted.push_back(each.name);
    }
  }
  note_once({.kind = TreeEvent::Kind::forget, .name = name.name, .names = unhosted});
  for (const std::string& each : unhosted) {
    // With its record, it would start outside of the tree on any node of the earlier version.
    if (claims_.cluster().find(each) != nullptr) {
      claims_.withdraw(each, [](const base::Result<control::NameRow>& /*unused*/) {});
    }
  }
}

/// One line names all that the same poll finds.
void ChildLists::warn_of(const std::string& name, const std::string& parent) {
  List& list = lists_.at(parent);
  if (!list.warned_of.insert(name).second) {
    return;
  }
  list.to_warn_of.push_back(name);
  if (list.to_warn_of.size() > 1) {
    return;
  }
  loop_.post([this, parent] {
    const auto found = lists_.find(parent);
    if (found == lists_.end() || found->second.to_warn_of.empty()) {
      return;
    }
    const std::vector<std::string> names = std::exchange(found->second.to_warn_of, {});
    const std::span named{names.data(), std::min(names.size(), left_overs_named_max)};
    const std::size_t more = names.size() - named.size();
    base::log(base::LogLevel::warn, "node",
              "left over: '{}'{}. The on_start() of '{}' no longer starts such a child, but it "
              "runs on while a node hosts it; stop(name) or `troupe stop` ends it",
              fmt::join(named, "', '"), more > 0 ? fmt::format(" and {} more", more) : "", parent);
  });
}

/// An event that changes nothing must not be noted again and again.
void ChildLists::note_once(TreeEvent event) {
  if (told_.emplace(event.name, event.kind).second) {
    claims_.note(std::move(event));
  }
}

/// The record counts too, because this node may not have heard of the holder yet.
bool ChildLists::has_host(const std::string& name) const {
  const registry::Record* const record = claims_.record_of(name);
  return hosted_.has_host(name) || (record != nullptr && registry::is_held(record->state));
}

void ChildLists::on_changed(const Tree& before, const Tree& now) {
  // The store may have taken the event before the change that it needs.
  for (const auto& [name, kind] : std::exchange(told_, {})) {
    recheck_(name);
  }
  for (const TreeName& each : before.names) {
    const TreeName* const present = now.find(each.name);
    if (present == nullptr || (present->is_stopped && !each.is_stopped)) {
      started_here_.erase(each.name);
    }
    if (present == nullptr || present->epoch != each.epoch) {
      unhosted_since_.erase(each.name);
    }
  }
}

void ChildLists::reset() {
  lists_.clear();
  unhosted_since_.clear();
  told_.clear();
}

}  // namespace troupe::node
