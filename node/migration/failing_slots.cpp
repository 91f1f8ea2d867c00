#include "node/migration/failing_slots.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "node/hosting/run_after.hpp"
#include "registry/placement.hpp"

namespace troupe::node {

namespace {

/// A decision asks each actor of the slot, and thousands of starts may fail each second.
constexpr base::Duration decision_interval = std::chrono::seconds{1};
/// Also a name that gets a message only every few minutes fails twice in this time.
constexpr base::Duration slot_failures_kept = std::chrono::minutes{10};

/// Others were placed by their user, or have the runtime's own actors.
bool may_run_anywhere(const registry::Record& record) {
  const bool is_hosted_name =
      record.kind == record.name && (record.placement == "spread" || record.placement == "any");
  return record.respawn && !record.kind.starts_with("system/") &&
         (!is_single(record.name) || is_hosted_name);
}

}  // namespace

void FailingSlots::on_failed_start(const Catalog::FailedStart& failed) {
  const registry::Record* record = claims_.cluster().find(failed.slot);
  if (record == nullptr || !may_run_anywhere(*record) || catalog_.epoch_of(failed.slot) == 0) {
    return;
  }
  // A singleton is released after each failure, so the count has to outlast the slot.
  Slot& slot = slots_[failed.slot];
  slot.name = failed.name;
  slot.failed_at = system_.clock().now();
  // The tree has tried several times, and a second round could use up the parent's restarts.
  slot.failures += failed.is_given_up ? failures_to_move : 1;
  if (slot.failures >= failures_to_move && slot.failed_at >= slot.decides_at) {
    slot.failures = 0;
    slot.decides_at = slot.failed_at + decision_interval;
    decide(*record, slot);
  }
  if (!std::exchange(will_forget_, true)) {
    run_after(system_, slot_failures_kept, [this] { forget_old_slots(); });
  }
}

void FailingSlots::decide(const registry::Record& record, Slot& slot) {
  // Or a name that starts nowhere would race around the cluster.
  if (rebalancer_.has_come_within(record.name, rest_time)) {
    slot.fate = Fate::has_just_come;
    return;
  }
  std::vector<registry::Member> members = claims_.cluster().members();
  // The slot's sleeping actors may have been converted.
  std::erase_if(members, [&, self = claims_.cluster().self()](const registry::Member& member) {
    return registry::has_lower_version(member, self, record.kind);
  });
  const auto host = next_host(record, system_.node(), members, slot.moves);
  if (!host) {
    slot.fate = Fate::has_no_other_host;
    return;
  }
  const auto on_surveyed = [this, name = record.name, to = *host](const Pins& pins) {
    Slot& surveyed = slots_[name];
    // Actors that work here might not start there, as in an outage of all nodes. Those that are
    // still starting do not count, because a busy slot always has some.
    surveyed.fate = pins.running > 0 ? Fate::has_actors : Fate::moves;
    if (surveyed.fate == Fate::moves) {
      ++surveyed.moves;
      rebalancer_.move_for_failed_starts(name, to);
    }
  };
  rebalancer_.survey(record.name, on_surveyed);
}

std::optional<base::NodeId> FailingSlots::next_host(const registry::Record& slot,
                                                    const base::NodeId& from,
                                                    const std::vector<registry::Member>& members,
                                                    std::uint32_t moved_before) {
  const std::uint64_t own = registry::weight(slot.name, from);
  std::vector<std::pair<std::uint64_t, base::NodeId>> others;
  for (const registry::Member& member : members) {
    if (member.id != from && registry::is_placeable(member) &&
        registry::does_host(member, slot.kind)) {
      // The difference wraps around, which closes the ring.
      others.emplace_back(own - registry::weight(slot.name, member.id), member.id);
    }
  }
  if (others.empty()) {
    return std::nullopt;
  }
  std::ranges::sort(others);
  // A singleton that fails there too is released, and its next message brings it back here.
  return others[moved_before % others.size()].second;
}

void FailingSlots::forget_old_slots() {
  const base::TimePoint now = system_.clock().now();
  std::erase_if(slots_, [now](const auto& each) {
    return each.second.failed_at + slot_failures_kept <= now;
  });
  will_forget_ = !slots_.empty();
  if (will_forget_) {
    run_after(system_, slot_failures_kept, [this] { forget_old_slots(); });
  }
}

std::string FailingSlots::text() const {
  const base::TimePoint now = system_.clock().now();
  std::map<Fate, std::size_t> counts;
  const Slot* worst = nullptr;
  for (const auto& [name, slot] : slots_) {
    if (slot.fate != Fate::open && now < slot.failed_at + rest_time) {
      ++counts[slot.fate];
      worst = worst == nullptr || worst->fate < slot.fate ? &slot : worst;
    }
  }
  if (worst == nullptr) {
    return {};
  }
  const std::string& node = system_.node().name;
  const std::size_t count = counts[worst->fate];
  const std::string slots = count == 1 ? "1 slot" : fmt::format("{} slots", count);
  const std::string start = fmt::format(
      "actors fail to start on {}; `troupe why {}` shows the error. ", node, worst->name);
  switch (worst->fate) {
    case Fate::has_actors:
      return start + fmt::format(
                         "It keeps {} in which other actors run. If only this node has the fault, "
                         "mend it, or run `troupe node drain {}`",
                         slots, node);
    case Fate::has_no_other_host:
      return start + fmt::format("No other node can take {}: mend the fault, or add a node", slots);
    case Fate::has_just_come:
      return start + fmt::format(
                         "It keeps {} from other nodes for a minute. If they failed there too, "
                         "mend the actor, or what its start needs",
                         slots);
    default:
      return start +
             fmt::format("It has given {} to other nodes; mend the fault if it is its own", slots);
  }
}

}  // namespace troupe::node
