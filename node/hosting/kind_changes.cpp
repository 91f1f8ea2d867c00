#include "node/hosting/kind_changes.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration kind_poll_interval = std::chrono::seconds{1};
/// Nodes that are replaced under new names would add to them for ever.
constexpr std::size_t former_hosts_max = 1'000;

bool is_of_kind(const std::string& name, const std::string& kind) {
  return name == kind || !registry::key_of(name, kind).empty();
}

/// Without the record of an actor that was spawned under the name.
std::vector<registry::Record> records_of_kind(const registry::Cluster& cluster,
                                              const std::string& kind) {
  std::vector<registry::Record> records;
  const bool is_pattern = registry::is_pattern(kind);
  for (std::size_t i = 0; i < (is_pattern ? registry::slots_of_a_pattern : 1); ++i) {
    const registry::Record* record = cluster.find(is_pattern ? registry::slot_name(kind, i) : kind);
    if (record != nullptr && record->kind == kind) {
      records.push_back(*record);
    }
  }
  return records;
}

}  // namespace

void KindChanges::poll_soon() {
  if (!std::exchange(will_poll_, true)) {
    loop_.post([this] {
      will_poll_ = false;
      poll();
    });
  }
}

void KindChanges::poll_later() {
  if (!std::exchange(will_poll_later_, true)) {
    run_after(system_, kind_poll_interval, [this] {
      will_poll_later_ = false;
      poll();
    });
  }
}

void KindChanges::on_record(const registry::Record& record) {
  highest_epoch_ = std::max(highest_epoch_, record.epoch);
  if (record.state == registry::NameState::unplaced &&
      (will_poll_later_ || nested_.contains(record.kind))) {
    // A node gets no news of its own leaving. But it has to pass its messages on (G12).
    if (claims_.cluster().self().leaving) {
      hosted_.add(claims_.cluster().members());
    }
    poll_soon();  // the last host may just have let go, and messages wait
  } else if (record.state == registry::NameState::released && record.kind == record.name) {
    catalog_.activate_if_started(record.name);  // until now, this record was its location
    if (record.holder.name.empty() && hosted_.replaced().contains(record.kind)) {
      removed_.insert(record.kind);  // another node has found that, and has withdrawn the record
      poll_soon();
    }
  } else if (record.state == registry::NameState::bound && record.holder == system_.node()) {
    move_starts_out_of(record);
  }
}

void KindChanges::poll() {
  if (claims_.is_closed() || !claims_.cluster().has_table()) {
    return;
  }
  for (const registry::Member& member : claims_.cluster().members()) {
    for (const std::string& kind : member.hosts) {
      std::set<std::string>& hosts = former_hosts_[kind];
      if (hosts.insert(member.id.name).second && hosts.size() > former_hosts_max) {
        hosts = {member.id.name};
      }
    }
  }
  const std::set<std::string> before = std::exchange(nested_, hosted_.nested());
  for (const std::string& kind : nested_) {
    if (!before.contains(kind)) {
      take_names(kind);
    }
  }
  for (const auto& [name, slot] : catalog_.slots()) {
    if (const auto* record = nested_.empty() ? nullptr : claims_.cluster().find(name)) {
      loop_.post([this, own = *record] { move_starts_out_of(own); });
    }
  }
  const std::map<std::string, std::string> replaced = hosted_.replaced();
  std::erase_if(absent_since_, [&](const auto& each) { return !replaced.contains(each.first); });
  std::erase_if(removed_, [&](const std::string& kind) { return !replaced.contains(kind); });
  for (const auto& [kind, pattern] : replaced) {
    if (is_removed(kind, pattern)) {
      give_names(kind, pattern);
      move_starts(kind, pattern);
    } else {
      poll_later();
    }
  }
}

/// Their next messages start these actors in their new location, so the present ones must end
/// (G10).
void KindChanges::take_names(const std::string& kind) {
  const std::string prefix = registry::is_pattern(kind) ? kind.substr(0, kind.size() - 1) : kind;
  std::vector<std::string> misplaced;
  const auto& all = catalog_.activations();
  for (auto at = all.lower_bound(prefix); at != all.end() && at->first.starts_with(prefix); ++at) {
    if (*at->second.slot != claims_.location_of(at->first).slot) {
      misplaced.push_back(at->first);
    }
  }
  for (const std::string& name : misplaced) {
    catalog_.hand_over(name);
  }
  trees_.reconcile_soon();
}

bool KindChanges::is_removed(const std::string& kind, const std::string& pattern) {
  if (removed_.contains(kind)) {
    return true;
  }
  std::set<std::string> hosts = former_hosts_[kind];
  for (const registry::Record& record : records_of_kind(claims_.cluster(), kind)) {
    if (registry::is_held(record.state)) {
      return false;  // its holder still drains, is new to this node, or may be alive
    }
    hosts.insert(record.former.name);
  }
  const base::TimePoint now = system_.clock().now();
  const base::TimePoint since = absent_since_.try_emplace(kind, now).first->second;
  const bool has_one_returned =
      std::ranges::any_of(hosted_.hosts_of(pattern),
                          [&hosts](const base::NodeId& node) { return hosts.contains(node.name); });
  // A program that hosts a name beside its pattern means another class, such as a pool that may
  // have no node for hours. The pattern must not get its jobs.
  const bool is_set_apart =
      !registry::is_pattern(kind) &&
      std::ranges::any_of(former_hosts_[pattern],
                          [&hosts](const std::string& node) { return hosts.contains(node); });
  if (has_one_returned || (now >= since + absence_max && !is_set_apart)) {
    removed_.insert(kind);
  }
  return removed_.contains(kind);
}

void KindChanges::give_names(const std::string& kind, const std::string& pattern) {
  if (!hosted_.retire(kind)) {
    return;
  }
  base::log(base::LogLevel::info, "node", "no node hosts '{}' any more, so '{}' takes its place",
            kind, pattern);
  // The slots of the pattern may be older than the last holder of such a name, whose state would
  // then refuse them. Each later holder of a slot gets an epoch above all that this node has seen.
  for (const auto& [name, record] : claims_.cluster().records()) {
    highest_epoch_ = std::max(highest_epoch_, record.epoch);
  }
  claims_.set_epoch_min(kind, highest_epoch_);
  for (std::size_t number = 0; number < registry::slots_of_a_pattern; ++number) {
    std::vector<std::string> names = names_.names_in(number);
    if (const Catalog::Slot* slot = catalog_.find_slot(registry::slot_name(pattern, number))) {
      names.insert(names.end(), slot->kept.begin(), slot->kept.end());
    }
    for (const std::string& name : names) {
      if (is_of_kind(name, kind) && claims_.location_of(name).kind == pattern &&
          !catalog_.activations().contains(name)) {
        names_.release(name);  // starts the actor if messages wait
        catalog_.activate_if_started(name);
      }
    }
  }
  trees_.reconcile_soon();
}

/// Each host of the pattern does this, because any one of them may die.
void KindChanges::move_starts(const std::string& kind, const std::string& pattern) {
  if (!registry::does_host(claims_.cluster().self(), pattern)) {
    return;
  }
  for (const registry::Record& record : records_of_kind(claims_.cluster(), kind)) {
    if (registry::is_held(record.state)) {
      continue;
    }
    const NameLocation from{kind, record.name, is_single(record.name)};
    if (!from.is_single) {
      for (const std::string& name : registry::kept_names(record)) {
        move_start(name, from, claims_.location_of(name));
      }
    } else if (record.is_started) {
      move_start(kind, from, {pattern, registry::slot_of(kind, pattern), false});
    } else if (moving_.insert(kind).second) {
      claims_.withdraw(kind, [this, kind](const auto& /*result*/) {
        moving_.erase(kind);
        poll_later();
      });
    }
  }
}

/// For a slot of this node: its started names that a narrower kind has taken.
void KindChanges::move_starts_out_of(const registry::Record& slot) {
  if (is_single(slot.name)) {
    return;
  }
  const auto first = nested_.lower_bound(slot.kind.substr(0, slot.kind.size() - 1));
  if (first == nested_.end() || !is_of_kind(*first, slot.kind)) {
    return;
  }
  for (const std::string& name : registry::kept_names(slot)) {
    const NameLocation to = claims_.location_of(name);
    if (to.kind == slot.kind || !nested_.contains(to.kind)) {
      continue;
    }
    if (catalog_.activations().contains(name)) {
      poll_later();  // the next actor must not begin before this one has ended
    } else {
      move_start(name, {slot.kind, slot.name, false}, to);
    }
  }
}

/// The new location gets the start first, so that no crash in between loses it.
void KindChanges::move_start(const std::string& name, const NameLocation& from,
                             const NameLocation& to) {
  if (to.kind.empty() || to.slot == from.slot || !moving_.insert(name).second) {
    return;
  }
  const Claims::Done done = [this, name](const auto& /*result*/) {
    moving_.erase(name);
    poll_later();  // again, if it has failed
  };
  claims_.keep(to, {name, true}, [this, name, from, done](const auto& result) {
    if (!result.ok()) {
      done(result);
    } else if (from.is_single) {
      claims_.withdraw(name, done);
    } else {
      claims_.keep(from, {name, false}, done);
    }
  });
}

}  // namespace troupe::node
