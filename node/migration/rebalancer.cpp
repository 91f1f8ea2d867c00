#include "node/migration/rebalancer.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/durable/outbox.hpp"
#include "base/backoff.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration rebalance_interval = std::chrono::seconds{1};
/// How long the actors of a slot may take to finish their work. Meanwhile none of the slot's other
/// actors starts.
constexpr base::Duration move_time_max = std::chrono::milliseconds{500};
/// How long the other node may take to take over.
constexpr base::Duration takeover_time_max = std::chrono::seconds{5};
/// How long the handlers of pinned actors may take. Messages for their slot wait meanwhile, and
/// have to reach the next holder within NameSink::parked_time_max.
constexpr base::Duration slot_drain_time = std::chrono::seconds{5};
/// For their last saves. Only a handler that blocks its thread takes longer.
constexpr base::Duration slot_drain_grace = std::chrono::seconds{2};
/// Between two attempts to move the same slot.
constexpr base::Backoff move_backoff{std::chrono::seconds{10}, std::chrono::minutes{10}};

/// Slots of a batch times members, each of which hears of each slot. Messages wait meanwhile.
constexpr std::size_t batch_notices_max = 256;

/// An operator's order sends a guest home that has come for its load, and was not busy in this
/// time.
constexpr base::Duration guest_ordered_idle_max = std::chrono::minutes{1};

/// A plan takes the next slot beside one whose survey takes longer.
constexpr base::Duration plan_patience = std::chrono::milliseconds{10};
/// An actor whose handler blocks does not answer. The operator's command waits for 3 s.
constexpr base::Duration plan_survey_time_max = std::chrono::seconds{2};

/// After a batch whose last slot is pinned.
constexpr base::Duration after_pinned = std::chrono::milliseconds{20};

std::string_view remedy_for(actors::Tie tie) {
  switch (tie) {
    case actors::Tie::watch:
      return "declare `static constexpr bool restores_on_start = true;` in a class whose "
             "on_start() "
             "sets its subscriptions and watches again; for watches, also host its pattern with "
             "`.fails_over = true`";
    case actors::Tie::timer:
      return "use remind() instead of a timer, or declare `static constexpr bool restores_on_start "
             "= true;` in a class whose on_start() sets its timers and subscriptions again";
    case actors::Tie::memory: return "give its class TROUPE_STATE, maybe an empty one";
    case actors::Tie::work:
      return "`troupe why NAME` says what it waits for; to move such actors now, use `troupe "
             "rebalance --pinned`";
    default:
      return "such actors move only when they end, when their node is drained, or with `troupe "
             "rebalance --pinned`";
  }
}

PinnedSlots::Answer answer_of(actors::ActorCell& cell) {
  const actors::Tie tie = cell.tie();
  const actors::WorkTables* const tables =
      tie == actors::Tie::work ? cell.parts().stored->keeper().used_tables() : nullptr;
  const auto* const outbox = tables != nullptr ? tables->find<actors::Outbox>() : nullptr;
  return {tie, outbox != nullptr && outbox->has_stalled_delivery()};
}

/// Topics and the like serve all others, so they move only with their whole node.
bool may_be_unpinned(const std::string& slot) {
  return !slot.starts_with("system/");
}

/// A value that several answers fill. Whoever holds it last calls `done`.
template <class T, class Done>
std::shared_ptr<T> collected(Done done) {
  return {new T, [done = std::move(done)](T* value) { done(*std::unique_ptr<T>{value}); }};
}

}  // namespace

struct Rebalancer::Plan {
  std::vector<registry::Misplaced> left;
  std::function<void(std::vector<control::MoveRow>)> done;
  bool moves_pinned = false;
  std::map<std::pair<std::string, std::string>, control::MoveRow> rows{};
  std::set<std::string> awaited{};  ///< the slots whose surveys are under way
  std::string newest{};             ///< the next survey waits for this one, for plan_patience
};

void Rebalancer::start() {
  describe_pins();
  if (!pins_.empty()) {
    // The next attempt may be minutes away, and the condition advises a move that loses data.
    for (const std::string& slot : pinned_.take_outdated(batch_actors_max, system_.clock().now())) {
      survey(slot, [](const Pins& /*unused*/) {});
    }
  }
  if (!is_stopped_) {
    move_next();
    run_lazily(system_, rebalance_interval, [this] { start(); });
  }
}

void Rebalancer::reset() {
  moves_.clear();
  reliefs_.clear();
  failing_.clear();
  guests_.clear();
  backoffs_.clear();
  pinned_ = {};
  unpinned_.clear();
}

void Rebalancer::move_now(bool moves_pinned) {
  if (moves_pinned) {
    for (const registry::Misplaced& each : misplaced(true)) {
      if (may_be_unpinned(each.name)) {
        unpinned_.insert(each.name);
      }
    }
  }
  for (const registry::Misplaced& each : avoiding_guests({})) {
    send_home(each.name);  // the order holds also for one that cannot move at once
  }
  backoffs_.clear();
  moves_now_ = true;
  move_next();
}

void Rebalancer::move_for_load(const std::string& slot, const base::NodeId& to) {
  if (reliefs_.empty()) {
    loop_.post([this] { move_next(); });
  }
  reliefs_[slot] = to;
}

void Rebalancer::move_for_failed_starts(const std::string& slot, const base::NodeId& to) {
  failing_.insert(slot);
  move_for_load(slot, to);
}

bool Rebalancer::has_come_within(const std::string& slot, base::Duration time) const {
  const auto guest = guests_.find(slot);
  return guest != guests_.end() && system_.clock().now() < guest->second.since + time;
}

std::vector<registry::Misplaced> Rebalancer::avoiding_guests(base::Duration time) const {
  const base::TimePoint now = system_.clock().now();
  std::vector<registry::Misplaced> all = claims_.cluster().misplaced(now, true);
  std::erase_if(all, [&](const registry::Misplaced& each) {
    const auto guest = guests_.find(each.name);
    return guest == guests_.end() || guest->second.avoids != each.wanted ||
           guest->second.is_sent_home || now < guest->second.since + time;
  });
  return all;
}

void Rebalancer::send_home(const std::string& slot) {
  if (const auto guest = guests_.find(slot); guest != guests_.end()) {
    guest->second.is_sent_home = true;
  }
}

void Rebalancer::note_busy(const std::string& slot) {
  if (const auto guest = guests_.find(slot); guest != guests_.end()) {
    guest->second.busy_at = system_.clock().now();
  }
}

/// Without the guests that are still needed here, so that no move by load swings back.
std::vector<registry::Misplaced> Rebalancer::misplaced(bool is_quiet) const {
  const base::TimePoint now = system_.clock().now();
  std::vector<registry::Misplaced> all = claims_.cluster().misplaced(now, is_quiet);
  std::erase_if(all, [&](const registry::Misplaced& each) {
    const auto found = guests_.find(each.name);
    if (found == guests_.end()) {
      return false;
    }
    const Guest& guest = found->second;
    // After an outage of all nodes, most slots are guests. They must not keep a new node empty,
    // nor one that was mended, which an operator shows by a restart or by an order.
    const bool is_needed = guest.avoids.name.empty()
                               ? !is_quiet || now < guest.busy_at + guest_ordered_idle_max
                               : !is_quiet && each.wanted == guest.avoids && !guest.is_sent_home;
    return is_needed && now < guest.busy_at + guest_idle_max;
  });
  return all;
}

void Rebalancer::move_next() {
  if (is_stopped_ || !moves_.empty()) {
    return;
  }
  std::size_t actors = 0;
  std::size_t slots_max = 0;
  const auto add = [&](const std::string& slot, const base::NodeId& relief) {
    const Catalog::Slot* held = catalog_.find_slot(slot);
    actors += held != nullptr ? held->actors : 0;
    if (moves_.empty()) {
      const auto members = std::ranges::count_if(claims_.cluster().members(), registry::is_live);
      slots_max = std::clamp<std::size_t>(batch_notices_max / std::max<std::size_t>(members, 1), 1,
                                          batch_slots_max);
    } else if (moves_.size() == slots_max || actors > batch_actors_max) {
      return false;
    }
    moves_.try_emplace(slot, Move{slot, ++moves_begun_, relief, failing_.erase(slot) > 0,
                                  unpinned_.erase(slot) > 0});
    return true;
  };
  while (!reliefs_.empty() && add(reliefs_.begin()->first, reliefs_.begin()->second)) {
    reliefs_.erase(reliefs_.begin());
  }
  const base::TimePoint now = system_.clock().now();
  for (const registry::Misplaced& each : misplaced(moves_now_)) {
    const auto retry = backoffs_.find(each.name);
    const bool is_due =
        retry == backoffs_.end() || retry->second.until <= now || unpinned_.contains(each.name);
    if (is_due && !add(each.name, {})) {
      break;
    }
  }
  moves_now_ = moves_now_ && !moves_.empty();
  if (!moves_now_) {
    unpinned_.clear();  // the order must not cost an actor its timers days later
  }
  for (const auto& [slot, each] : moves_) {
    survey(slot, [this, move = each](const Pins& pins) { begin(move, pins); });
    // An actor whose handler hangs must not hold up the moves of all other slots.
    run_after(system_, takeover_time_max, [this, move = each] { give_up(move); });
  }
}

void Rebalancer::end_move(const std::string& slot, base::Duration pause) {
  moves_.erase(slot);
  if (!moves_.empty()) {
    return;
  }
  const auto go_on = [this] { move_next(); };
  if (pause > base::Duration{}) {
    run_after(system_, pause, go_on);
  } else {
    loop_.post(go_on);
  }
}

void Rebalancer::survey(const std::string& slot, std::function<void(const Pins&)> done) {
  // An actor that does not run yet drops the call, and has no tie.
  const auto answers = collected<PinnedSlots::Answers>(
      [this, &loop = loop_, slot, done = std::move(done)](const PinnedSlots::Answers& all) {
        loop.post([this, slot, done, all] {
          done(pinned_.note_survey(slot, all, system_.clock().now()));
        });
      });
  for (const auto& [name, actor] : catalog_.actors_in(slot)) {
    (void)system_.call(system_.ref_of(actor), [answers, &answer = (*answers)[name]] {
      answer = answer_of(*actors::ActorCell::current());
    });
  }
}

void Rebalancer::plan(std::function<void(std::vector<control::MoveRow>)> done, bool moves_pinned) {
  plan_next(std::make_shared<Plan>(Plan{misplaced(true), std::move(done), moves_pinned}));
}

/// One slot after another, so that other work goes on in between.
void Rebalancer::plan_next(const std::shared_ptr<Plan>& plan) {
  while (!plan->left.empty() && catalog_.find_slot(plan->left.back().name) == nullptr) {
    plan->left.pop_back();  // it has moved meanwhile
  }
  if (!plan->left.empty()) {
    const registry::Misplaced each = std::move(plan->left.back());
    plan->left.pop_back();
    plan_slot(plan, each);
  } else if (plan->awaited.empty()) {
    std::vector<control::MoveRow> sorted;
    sorted.reserve(plan->rows.size());
    for (const auto& [key, row] : plan->rows) {
      sorted.push_back(row);
    }
    plan->done(std::move(sorted));
  }
}

void Rebalancer::plan_slot(const std::shared_ptr<Plan>& plan, const registry::Misplaced& slot) {
  const bool is_alone = is_single(slot.name);
  const std::string names = is_alone ? slot.name : catalog_.find_slot(slot.name)->kind;
  control::MoveRow& row = plan->rows[{names, slot.wanted.name}];
  row.names = names;
  row.from = system_.node().name;
  row.to = slot.wanted.name;
  row.slots_all = is_alone ? 0 : registry::slots_of_a_pattern;
  plan->awaited.insert(plan->newest = slot.name);
  const auto count = [this, plan, &row, name = slot.name](const Pins& pins, bool is_silent) {
    if (plan->awaited.erase(name) == 0) {
      return;
    }
    if (pins.first.empty() || (plan->moves_pinned && may_be_unpinned(name) && !is_silent)) {
      row.why = pins.first.empty() ? row.why : pins.first;
      ++row.slots;
      row.actors += static_cast<std::uint32_t>(pins.actors);
    } else {
      ++row.stay;
      row.why = pins.first;
    }
    if (plan->newest == name || plan->awaited.empty()) {
      plan_next(plan);
    }
  };
  survey(slot.name, [count](const Pins& pins) { count(pins, false); });
  run_after(system_, plan_patience, [this, plan, count, name = slot.name] {
    if (!plan->awaited.contains(name)) {
      return;
    }
    // Or an order would fail, and be carried out whenever that handler returns.
    run_after(system_, plan_survey_time_max, [count, name] {
      count({.first = fmt::format("an actor of the slot '{}' does not answer", name)}, true);
    });
    plan_next(plan);
  });
}

void Rebalancer::describe_pins() {
  pins_.clear();
  if (pinned_.is_empty() || is_stopped_) {
    return;
  }
  struct Owed {
    std::size_t slots = 0;
    std::size_t pinned = 0;
    Pins example;
  };
  std::map<std::pair<std::string, base::NodeId>, Owed> owed;  // by kind and node
  std::set<std::string> reported;
  for (const registry::Misplaced& each : misplaced(true)) {
    if (is_single(each.name) || each.name.starts_with("system/")) {
      continue;
    }
    Owed& to = owed[{claims_.cluster().find(each.name)->kind, each.wanted}];
    ++to.slots;
    if (const Pins* const pins = pinned_.report_of(each.name)) {
      reported.insert(each.name);
      ++to.pinned;
      to.example = *pins;
    }
  }
  pinned_.keep_reports(reported);
  for (const auto& [key, to] : owed) {
    if (2 * to.pinned > to.slots && !has_half_its_share(key.second, key.first)) {
      pins_ += fmt::format(
          "{}{} has less than half of its share of {}, because pinned actors keep {} slots here "
          "({}): {}",
          pins_.empty() ? "" : "; ", key.second.name, key.first, to.pinned, to.example.first,
          remedy_for(to.example.tie));
    }
  }
}

bool Rebalancer::has_half_its_share(const base::NodeId& node, const std::string& kind) const {
  const std::vector<base::NodeId> dealt = registry::deal_slots(kind, claims_.cluster().members());
  std::size_t share = 0;
  std::size_t missing = 0;
  for (std::size_t number = 0; number < dealt.size(); ++number) {
    if (dealt[number] == node) {
      const registry::Record* record = claims_.cluster().find(registry::slot_name(kind, number));
      ++share;
      missing += record != nullptr && record->holder != node ? 1 : 0;
    }
  }
  return 2 * missing <= share;
}

void Rebalancer::begin(const Move& move, const Pins& pins) {
  if (!is_current(move)) {
    return;
  }
  pinned_.note_attempt(move.slot, pins, system_.clock().now());
  if (is_stopped_ || catalog_.epoch_of(move.slot) == 0) {
    end_move(move.slot, after_pinned);  // it ends without us
  } else if (move.is_unpinned) {
    pinned_.forget(move.slot);
    drain(move);  // also without a pin: an actor at work does not show its timers
  } else if (move.is_failing && pins.running > 0) {
    give_up(move);  // an actor has started since FailingSlots has looked
  } else if (!pins.forbids_attempt()) {
    // A start that throws uses up its restarts first, and no working actor waits meanwhile.
    if (!move.is_failing) {
      run_after(system_, move_time_max, [this, move] { give_up(move); });
    }
    catalog_.begin_move(move.slot, move.relief, move.is_failing);
  } else {
    base::log(base::LogLevel::debug, "node", "'{}' stays here: {}", move.slot, pins.first);
    give_up(move);
  }
}

void Rebalancer::drain(const Move& move) {
  constexpr base::Duration time = slot_drain_time + slot_drain_grace;
  moves_.at(move.slot).drains_until = system_.clock().now() + time;
  run_after(system_, time, [this, move] { give_up(move); });
  catalog_.begin_move(move.slot, move.relief, move.is_failing);
  empty_slot_(move.slot, slot_drain_time);
}

/// If some actors are still at work, they stay here, and so does the slot.
void Rebalancer::give_up(const Move& move) {
  if (!is_current(move) || system_.clock().now() < moves_.at(move.slot).drains_until) {
    return;
  }
  if (catalog_.find_slot(move.slot) == nullptr) {
    // The other node takes over now. If that takes long, other slots need not wait for it.
    run_after(system_, takeover_time_max, [this, move] {
      if (is_current(move)) {
        end_move(move.slot, {});
      }
    });
    return;
  }
  end_move(move.slot, after_pinned);
  Retry& retry = backoffs_[move.slot];
  retry.until = system_.clock().now() + move_backoff.exact_delay(++retry.failures);
  if (catalog_.find_slot(move.slot)->state == Catalog::Slot::State::moving) {
    pinned_.note_unfinished(move.slot, catalog_.actors_in(move.slot), system_.clock().now());
  }
  catalog_.cancel_move(move.slot);
  if (const registry::Record* record = claims_.cluster().find(move.slot)) {
    locator_.follow(*record);
  }
  trees_.reconcile_soon();
}

void Rebalancer::on_changed(const registry::Record& record) {
  // A start or a stop changes the record of a slot that is still moving.
  const Catalog::Slot* held = catalog_.find_slot(record.name);
  const auto move = moves_.find(record.name);
  const bool is_here = registry::is_held(record.state) && record.holder == system_.node();
  if (is_here && registry::was_moved_for_load(record)) {
    const base::TimePoint now = system_.clock().now();
    guests_.try_emplace(record.name, Guest{now, now, record.avoids});
  } else {
    guests_.erase(record.name);
  }
  if (!is_here) {
    pinned_.forget(record.name);
  }
  if (move != moves_.end() && record.state != registry::NameState::starting &&
      (held == nullptr || held->state != Catalog::Slot::State::moving)) {
    const bool is_by_load = !move->second.relief.name.empty() && !move->second.is_failing;
    moves_by_load_ += !is_here && is_by_load ? 1 : 0;
    backoffs_.erase(record.name);
    end_move(record.name, {});
  }
}

}  // namespace troupe::node
