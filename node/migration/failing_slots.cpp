#include "node/migration/failing_slots.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/activation.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/runtime_requests.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/placement.hpp"

namespace troupe::node {

namespace {

/// A decision asks each actor of the slot, and thousands of starts may fail each second.
constexpr base::Duration decision_interval = std::chrono::seconds{1};
/// Also a name that gets a message only every few minutes fails twice in this time.
constexpr base::Duration slot_failures_kept = std::chrono::minutes{10};
constexpr base::Duration failing_check_interval = std::chrono::seconds{5};
constexpr std::size_t names_a_look_max = 8;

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
  const base::TimePoint now = system_.clock().now();
  // Callers choose the keys of a pattern, and bad ones must not make the node seem sick.
  const auto started = last_start(record->kind);
  const bool is_key = !is_single(failed.slot) && !failed.is_given_up;
  if (is_key && (failed.is_refused || (started && now < *started + without_start_min))) {
    return;
  }
  failed_kinds_[record->kind].failed_at = now;
  // A singleton is released after each failure, so the count has to outlast the slot.
  Slot& slot = slots_[failed.slot];
  slot.kind = record->kind;
  slot.name = failed.name;
  slot.may_be_bad_key = is_key && !failed.has_state;
  slot.failed_at = now;
  // The tree has tried several times, and a second round could use up the parent's restarts.
  slot.failures += failed.is_given_up ? failures_to_move : 1;
  if (slot.failures >= failures_to_move && slot.failed_at >= slot.decides_at) {
    slot.failures = 0;
    slot.decides_at = slot.failed_at + decision_interval;
    decide(*record, slot);
  }
  check_soon();
}

void FailingSlots::on_changed(const registry::Record& record) {
  if (!record.avoids.name.empty() && record.holder == system_.node()) {
    check_soon();
  }
}

void FailingSlots::on(const HasNameStarted& question, actors::ReplyTo<bool> reply) const {
  const base::ActorId actor = catalog_.actor_of(question.name);
  if (!actor) {
    const auto pause = catalog_.activations().find(question.name);
    if (pause != catalog_.activations().end() &&
        pause->second.state == Catalog::Activation::State::backing_off) {
      const Catalog::PastEnd* const end = catalog_.last_end_of(question.name);
      reply.refuse(actors::failed_start_text(question.name, end != nullptr ? end->text : ""));
    } else {
      reply.send(false);
    }
    return;
  }
  system_.run_in_turn(actor, [name = question.name,
                              shared = std::make_shared<actors::ReplyTo<bool>>(std::move(reply))] {
    const auto status = actors::Activation::current().status();
    // A stored actor would keep the answer until its next commit, or be undone by it.
    actors::Activation::call_outside([&] {
      if (status.has_failed_start) {
        shared->refuse(actors::failed_start_text(name, std::string{status.crash_text}));
      } else {
        shared->send(status.has_object && !status.is_starting);
      }
    });
  });
}

std::optional<base::TimePoint> FailingSlots::last_start(const std::string& kind) const {
  return system_.core().observer().last_start(actors::kind_of_name(kind));
}

bool FailingSlots::is_failing(const std::string& kind) const {
  const auto found = failed_kinds_.find(kind);
  return found != failed_kinds_.end() &&
         last_start(kind).value_or(base::TimePoint::min()) <= found->second.failed_at;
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
  tasks_.spawn(move_unless_running(record.name, *host));
}

/// Actors that work here might not start there, as in an outage of all nodes. Those that are still
/// starting do not count, because a busy slot always has some.
Task<> FailingSlots::move_unless_running(std::string name, base::NodeId to) {
  const Rebalancer::PinsBySlot pins_of = co_await rebalancer_.inspect(std::vector{name});
  Slot& slot = slots_[name];
  slot.fate = pins_of.at(name).running > 0 ? Fate::has_actors : Fate::moves;
  if (slot.fate == Fate::moves) {
    ++slot.moves;
    rebalancer_.move_for_failed_starts(name, to);
  }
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

void FailingSlots::check_soon() {
  if (!std::exchange(is_check_planned_, true)) {
    run_lazily(system_, failing_check_interval, [this] { check(); });
  }
}

void FailingSlots::check() {
  is_check_planned_ = false;
  const base::TimePoint now = system_.clock().now();
  std::erase_if(slots_, [now](const auto& each) {
    return each.second.failed_at + slot_failures_kept <= now;
  });
  check_for_starts_elsewhere();
  check_homes();
  if (!slots_.empty() || rebalancer_.has_offloaded_slots()) {
    check_soon();
  }
}

/// No answer is a no. A node of 0.6.0 knows none of these questions.
template <class Question>
void FailingSlots::ask(const base::NodeId& node, Question question, std::function<void()> if_so) {
  actors::send_request(router_.ref(node, control_actor_id), actors::request_of(std::move(question)),
                       failing_check_interval,
                       [&loop = tasks_, if_so = std::move(if_so)](actors::Envelope&& reply) {
                         if (reply->kind == actors::BlockKind::reply &&
                             actors::value_in<bool>(*reply).value_or(false)) {
                           loop.post(if_so);
                         }
                       });
}

/// Only a name that has failed here and runs elsewhere shows that the fault is this node's.
void FailingSlots::check_for_starts_elsewhere() {
  std::vector<std::pair<const Slot*, base::NodeId>> moved;
  for (const auto& [name, slot] : slots_) {
    const registry::Record* const record = claims_.cluster().find(name);
    if (record != nullptr && registry::is_held(record->state) && record->holder != system_.node() &&
        is_failing(slot.kind)) {
      moved.emplace_back(&slot, record->holder);
    }
  }
  for (std::size_t left = std::min(moved.size(), names_a_look_max); left > 0; --left) {
    const auto& [slot, holder] = moved[names_asked_++ % moved.size()];
    ask(holder, HasNameStarted{slot->name}, [this, kind = slot->kind] {
      failed_kinds_[kind].started_elsewhere_at = system_.clock().now();
    });
  }
}

void FailingSlots::check_homes() {
  std::map<Home, std::vector<std::string>> guests;
  for (const registry::Misplaced& each : rebalancer_.slots_avoiding_home(rest_time)) {
    guests[{each.wanted, claims_.cluster().find(each.name)->kind}].push_back(each.name);
  }
  std::erase_if(trials_, [&guests](const auto& each) { return !guests.contains(each.first); });
  const base::TimePoint came_at = system_.clock().now() - rest_time;
  for (const auto& [home, slots] : guests) {
    ask(home.first, DoesKindStart{home.second}, [this, all = slots] {
      for (const std::string& slot : all) {
        rebalancer_.send_home(slot);
      }
    });
    // A trial of a singleton would be an outage of its whole service.
    if (!is_single(slots.front())) {
      try_home(trials_.try_emplace(home, Trials{came_at, came_at + trial_pause_min}).first->second,
               slots);
    }
  }
}

void FailingSlots::try_home(Trials& trials, std::vector<std::string> slots) {
  const base::TimePoint now = system_.clock().now();
  if (now < trials.next_at) {
    return;
  }
  trials.next_at = now + std::min(now - trials.since, Rebalancer::offloaded_idle_max);
  // One with awake actors is in use, so something will start there soon.
  const auto is_unused = [this](const std::string& slot) {
    const Catalog::Slot* const held = catalog_.find_slot(slot);
    return held == nullptr || held->actors == 0;
  };
  if (!std::ranges::all_of(slots, is_unused)) {
    std::erase_if(slots, is_unused);
  }
  rebalancer_.send_home(slots[trials.count++ % slots.size()]);
}

std::string FailingSlots::text() const {
  const base::TimePoint now = system_.clock().now();
  const auto starts_elsewhere = [&](const Slot& slot) {
    return now < failed_kinds_.at(slot.kind).started_elsewhere_at + rest_time;
  };
  std::map<Fate, std::size_t> counts;
  const Slot* worst = nullptr;
  for (const auto& [name, slot] : slots_) {
    if (slot.fate != Fate::open && now < slot.failed_at + rest_time && is_failing(slot.kind) &&
        (!slot.may_be_bad_key || starts_elsewhere(slot))) {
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
      return start + fmt::format("It keeps {} in which other actors run. ", slots) +
             (starts_elsewhere(*worst)
                  ? fmt::format("The same names start on other nodes, so mend this one, or run "
                                "`troupe node drain {}`",
                                node)
                  : "The fault may be in the name, or in what its start needs");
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
