#include "node/hosting/start_order.hpp"

#include <utility>

#include "node/hosting/run_after.hpp"
#include "registry/tree_order.hpp"

namespace troupe::node {

using registry::Tree;
using registry::TreeName;

void StartOrder::on_replaced(const Tree& before, const Tree& now) {
  if (!is_ready_) {
    for (const TreeName& each : now.names) {
      if (now.is_ordered(each)) {
        found_[each.name] = each.epoch;
      }
    }
    return;
  }
  for (const TreeName& each : before.names) {
    const auto found = found_.find(each.name);
    const TreeName* const present = found == found_.end() ? nullptr : now.find(each.name);
    // Its next handover is an ordinary move, which waits for nobody.
    if (found != found_.end() &&
        (present == nullptr || (present->runs && present->epoch != found->second))) {
      found_.erase(found);
    }
  }
}

void StartOrder::reset() {
  is_ready_ = false;
  found_.clear();
  awaited_until_.clear();
  reported_.clear();
}

bool StartOrder::resumes(const TreeName& name) const {
  return name.epoch == 0 && name.is_up() && found_.contains(name.name);
}

const TreeName* StartOrder::awaited_by(const Tree& tree, const TreeName& name) {
  const bool is_resumed = resumes(name);
  if (!tree.is_ordered(name) || (!is_resumed && name.obeyed == name.order)) {
    return nullptr;
  }
  // In a group, a child may have been put before this one after it had its order.
  const bool needs_all_up = is_resumed || tree.is_in_group(name);
  if (const std::uint64_t last = claims_.cluster().last_holder_epoch();
      std::exchange(last_holder_epoch_, last) != last) {
    reported_.clear();
  }
  std::vector<std::uint64_t>& reported = reported_[registry::tree_of(name.name)];
  reported.resize(tree.names.size());
  // A name that restarts does not wait for one that has no holder to resume it. None may come.
  const TreeName* const predecessor =
      registry::find_predecessor(tree, name, [&](const TreeName& each) {
        if (!each.is_up()) {
          return needs_all_up;
        }
        std::uint64_t& epoch = reported[static_cast<std::size_t>(&each - tree.names.data())];
        if (epoch != 0 && epoch == each.epoch) {
          return false;
        }
        const bool holds_up = is_about_to_report(each) || (is_resumed && resumes(each));
        epoch = holds_up ? 0 : each.epoch;
        return holds_up;
      });
  if (predecessor != nullptr) {
    return predecessor;
  }
  const TreeName* const parent = tree.parent_of(name.name);
  const bool has_own_start = parent != nullptr && !tree.restarts_subtree(*parent);
  return has_own_start && found_.contains(name.name) && awaits_list_of(*parent) ? parent : nullptr;
}

/// The tree says that the name runs. But it has a new holder, which has yet to begin it.
bool StartOrder::is_about_to_report(const TreeName& name) const {
  const registry::Record* const record = name.is_up() ? claims_.record_of(name.name) : nullptr;
  return record != nullptr && registry::is_held(record->state) &&
         (resumes(name) || (name.epoch != 0 && name.epoch < record->epoch));
}

/// Whether the parent is starting on a new holder, which has not declared its children yet.
bool StartOrder::awaits_list_of(const TreeName& parent) {
  const registry::Record* const record = claims_.record_of(parent.name);
  if (record == nullptr || !registry::is_held(record->state) || !parent.failure.empty() ||
      parent.declared_epoch >= record->epoch) {
    return false;
  }
  const base::TimePoint now = system_.clock().now();
  const auto [until, is_new] = awaited_until_.try_emplace(parent.name, now + parent_wait_max);
  if (is_new) {
    run_after(system_, parent_wait_max, recheck_);
  }
  return now < until->second;
}

}  // namespace troupe::node
