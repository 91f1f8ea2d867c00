#include "node/migration/rebalancer.hpp"

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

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

/// An operator's order sends a slot home that has come for its load, and was not busy in this
/// time.
constexpr base::Duration offloaded_idle_max_by_command = std::chrono::minutes{1};

/// A plan takes the next slot beside one whose inspection takes longer.
constexpr base::Duration plan_patience = std::chrono::milliseconds{10};
/// An actor whose handler blocks does not answer. The operator's command waits for 3 s.
constexpr base::Duration plan_inspection_time_max = std::chrono::seconds{2};

/// After a batch in which a slot has stayed.
constexpr base::Duration after_pinned = std::chrono::milliseconds{20};

std::string_view remedy_for(actors::Tie pin) {
  switch (pin) {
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

/// Topics and the like serve all others, so they move only with their whole node.
bool may_be_unpinned(const std::string& slot) {
  return !slot.starts_with("system/");
}

}  // namespace

void Rebalancer::start() {
  describe_pins();
  if (!pins_.empty()) {
    // The next attempt may be minutes away, and the condition advises a move that loses data.
    for (const std::string& slot : pinned_.take_outdated(batch_actors_max, system_.clock().now())) {
      tasks_.spawn(renew_report(slot));
    }
  }
  if (!is_stopped_) {
    move_next();
    run_lazily(system_, rebalance_interval, [this] { start(); });
  }
}

Task<> Rebalancer::renew_report(std::string slot) {
  co_await inspect(std::vector{std::move(slot)});
}

void Rebalancer::reset() {
  for (const auto& [slot, move] : std::exchange(moves_, {})) {
    move.is_settled.raise();
  }
  targets_.clear();
  failing_.clear();
  offloaded_.clear();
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
  for (const registry::Misplaced& each : slots_avoiding_home({})) {
    send_home(each.name);  // the order holds also for one that cannot move at once
  }
  backoffs_.clear();
  moves_now_ = true;
  move_next();
}

void Rebalancer::move_for_load(const std::string& slot, const base::NodeId& to) {
  if (targets_.empty()) {
    tasks_.post([this] { move_next(); });
  }
  targets_[slot] = to;
}

void Rebalancer::move_for_failed_starts(const std::string& slot, const base::NodeId& to) {
  failing_.insert(slot);
  move_for_load(slot, to);
}

bool Rebalancer::has_come_within(const std::string& slot, base::Duration time) const {
  const auto offloaded = offloaded_.find(slot);
  return offloaded != offloaded_.end() && system_.clock().now() < offloaded->second.since + time;
}

std::vector<registry::Misplaced> Rebalancer::slots_avoiding_home(base::Duration time) const {
  const base::TimePoint now = system_.clock().now();
  std::vector<registry::Misplaced> all = claims_.cluster().misplaced(now, true);
  std::erase_if(all, [&](const registry::Misplaced& each) {
    const auto offloaded = offloaded_.find(each.name);
    return offloaded == offloaded_.end() || offloaded->second.avoids != each.wanted ||
           offloaded->second.is_sent_home || now < offloaded->second.since + time;
  });
  return all;
}

void Rebalancer::send_home(const std::string& slot) {
  if (const auto offloaded = offloaded_.find(slot); offloaded != offloaded_.end()) {
    offloaded->second.is_sent_home = true;
  }
}

void Rebalancer::note_busy(const std::string& slot) {
  if (const auto offloaded = offloaded_.find(slot); offloaded != offloaded_.end()) {
    offloaded->second.busy_at = system_.clock().now();
  }
}

/// Without the offloaded slots that are still needed here, so that no move by load swings back.
std::vector<registry::Misplaced> Rebalancer::misplaced(bool is_quiet) const {
  const base::TimePoint now = system_.clock().now();
  std::vector<registry::Misplaced> all = claims_.cluster().misplaced(now, is_quiet);
  std::erase_if(all, [&](const registry::Misplaced& each) {
    const auto found = offloaded_.find(each.name);
    if (found == offloaded_.end()) {
      return false;
    }
    const Offloaded& offloaded = found->second;
    // After an outage of all nodes, most slots are offloaded. They must not keep a new node empty,
    // nor one that was mended, which an operator shows by a restart or by an order.
    const bool is_needed =
        offloaded.avoids.name.empty()
            ? !is_quiet || now < offloaded.busy_at + offloaded_idle_max_by_command
            : !is_quiet && each.wanted == offloaded.avoids && !offloaded.is_sent_home;
    return is_needed && now < offloaded.busy_at + offloaded_idle_max;
  });
  return all;
}

void Rebalancer::move_next() {
  if (!std::exchange(is_moving_, true)) {
    tasks_.spawn(move_batches());
  }
}

Task<> Rebalancer::move_batches() {
  while (!is_stopped_ && choose_batch()) {
    const Signal batch{tasks_};
    for (const auto token = batch.token(); const auto& [slot, move] : moves_) {
      tasks_.spawn(move_slot(move, token));
    }
    co_await batch.wait();
    moves_.clear();
    if (std::exchange(has_slot_stayed_, false)) {
      co_await tasks_.delay(after_pinned);
    }
  }
  is_moving_ = false;
}

/// The move of one slot, from this node's side. Handover then keeps the order of its messages.
Task<> Rebalancer::move_slot(Move move, std::shared_ptr<void> /*batch*/) {
  // 1. Ask the actors whether they are pinned. One whose handler hangs must not hold up the batch.
  base::TimePoint deadline = tasks_.now() + takeover_time_max;
  const PinsBySlot pins_of = co_await inspect(std::vector{move.slot}, deadline);
  if (move.is_settled.is_raised()) {
    co_return;
  }
  if (const auto pins = pins_of.find(move.slot); pins != pins_of.end()) {
    pinned_.note_attempt(move.slot, pins->second, tasks_.now());
    if (is_stopped_ || catalog_.epoch_of(move.slot) == 0) {
      has_slot_stayed_ = true;
      co_return;  // it closes for another reason
    }
    // 2. Let them end. The Catalog gives the slot away after the last one.
    if (may_begin(move, pins->second)) {
      catalog_.begin_move(move.slot, move.target, move.is_failing);
      if (move.is_unpinned) {
        pinned_.forget(move.slot);
        actor_drain_.empty_slot(move.slot, slot_drain_time);
        deadline = tasks_.now() + slot_drain_time + slot_drain_grace;
      } else if (!move.is_failing) {  // then no working actor waits, and starts use up their
                                      // restarts
        deadline = std::min(deadline, tasks_.now() + move_time_max);
      }
      if (co_await move.is_settled.wait(deadline)) {
        co_return;
      }
    }
  }
  // 3. If an actor is pinned or still at work, the slot stays. Else the other node is taking over.
  if (catalog_.find_slot(move.slot) != nullptr) {
    call_off(move.slot);
  } else {
    co_await move.is_settled.wait(tasks_.now() + takeover_time_max);
  }
}

bool Rebalancer::may_begin(const Move& move, const Pins& pins) {
  if (move.is_unpinned) {
    return true;
  }
  if (pins.forbids_attempt()) {
    base::log(base::LogLevel::debug, "node", "'{}' stays here: {}", move.slot, pins.first);
    return false;
  }
  return !move.is_failing || pins.running == 0;  // an actor may have started after all
}

void Rebalancer::call_off(const std::string& slot) {
  has_slot_stayed_ = true;
  moves_.erase(slot);  // or the next change of its record would end the backoff
  Retry& retry = backoffs_[slot];
  retry.until = tasks_.now() + move_backoff.exact_delay(++retry.failures);
  if (catalog_.find_slot(slot)->state == Catalog::Slot::State::moving) {
    pinned_.note_unfinished(slot, catalog_.actors_in(slot), tasks_.now());
  }
  catalog_.cancel_move(slot);
  if (const registry::Record* record = claims_.cluster().find(slot)) {
    locator_.follow(*record);
  }
  trees_.reconcile_soon();
}

/// Fills `moves_`. Returns false if nothing is to move now.
bool Rebalancer::choose_batch() {
  std::size_t actors = 0;
  std::size_t slots_max = 0;
  const auto add = [&](const std::string& slot, const base::NodeId& target) {
    const Catalog::Slot* held = catalog_.find_slot(slot);
    actors += held != nullptr ? held->actors : 0;
    if (moves_.empty()) {
      const auto members = std::ranges::count_if(claims_.cluster().members(), registry::is_live);
      slots_max = std::clamp<std::size_t>(batch_notices_max / std::max<std::size_t>(members, 1), 1,
                                          batch_slots_max);
    } else if (moves_.size() == slots_max || actors > batch_actors_max) {
      return false;
    }
    moves_.try_emplace(slot, Move{slot, Signal{tasks_}, target, failing_.erase(slot) > 0,
                                  unpinned_.erase(slot) > 0});
    return true;
  };
  while (!targets_.empty() && add(targets_.begin()->first, targets_.begin()->second)) {
    targets_.erase(targets_.begin());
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
  return !moves_.empty();
}

Task<Rebalancer::PinsBySlot> Rebalancer::inspect(std::vector<std::string> slots,
                                                 base::TimePoint deadline) {
  std::map<std::string, std::pair<Signal, std::shared_ptr<PinnedSlots::Answers>>> asked;
  for (const std::string& slot : slots) {
    const auto answers = std::make_shared<PinnedSlots::Answers>();
    const auto token = asked.try_emplace(slot, Signal{tasks_}, answers).first->second.first.token();
    for (const auto& [name, actor] : catalog_.actors_in(slot)) {
      // An actor that does not run yet drops the call, and is not pinned.
      (void)system_.call(system_.ref_of(actor), [answers, token, &answer = (*answers)[name]] {
        const auto self = actors::Activation::current();
        const actors::Tie pin = self.pin();
        answer = PinnedSlots::Answer{pin, pin == actors::Tie::work && self.has_stalled_delivery()};
      });
    }
  }
  PinsBySlot pins_of;
  for (const auto& [slot, each] : asked) {
    if (co_await each.first.wait(deadline)) {
      pins_of[slot] = pinned_.note_inspection(slot, *each.second, tasks_.now());
    }
  }
  co_return pins_of;
}

Task<std::vector<control::MoveRow>> Rebalancer::plan(bool moves_pinned) {
  std::map<std::pair<std::string, std::string>, control::MoveRow> rows;
  const std::vector<registry::Misplaced> slots = misplaced(true);
  const Signal all{tasks_};
  for (const auto token = all.token(); const auto& slot : std::views::reverse(slots)) {
    const Catalog::Slot* held = catalog_.find_slot(slot.name);
    if (held == nullptr) {
      continue;  // it has moved meanwhile
    }
    const std::string names = held->is_single ? slot.name : held->kind;
    control::MoveRow& row = rows[{names, slot.wanted.name}];
    row.names = names;
    row.from = system_.node().name;
    row.to = slot.wanted.name;
    row.slots_all = held->is_single ? 0 : registry::slots_of_a_pattern;
    // One slot after another, so that other work goes on in between.
    const Signal counted{tasks_};
    tasks_.spawn(count_in(&row, slot.name, moves_pinned, {token, counted.token()}));
    co_await counted.wait(tasks_.now() + plan_patience);
  }
  co_await all.wait();
  co_return std::ranges::to<std::vector>(std::views::values(rows));
}

Task<> Rebalancer::count_in(control::MoveRow* row, std::string slot, bool moves_pinned,
                            std::array<std::shared_ptr<void>, 2> /*tokens*/) {
  // Without a deadline an order would fail, and be carried out whenever that handler returns.
  const PinsBySlot pins_of =
      co_await inspect(std::vector{slot}, tasks_.now() + plan_inspection_time_max);
  if (pins_of.empty()) {
    ++row->stay;
    row->why = fmt::format("an actor of the slot '{}' does not answer", slot);
    co_return;
  }
  const Pins& pins = pins_of.at(slot);
  const bool moves = pins.first.empty() || (moves_pinned && may_be_unpinned(slot));
  row->why = pins.first.empty() ? row->why : pins.first;
  ++(moves ? row->slots : row->stay);
  row->actors += moves ? static_cast<std::uint32_t>(pins.actors) : 0;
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
          remedy_for(to.example.pin));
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

void Rebalancer::on_changed(const registry::Record& record) {
  // A start or a stop changes the record of a slot that is still moving.
  const Catalog::Slot* held = catalog_.find_slot(record.name);
  const auto move = moves_.find(record.name);
  const bool is_here = registry::is_held(record.state) && record.holder == system_.node();
  if (is_here && registry::was_moved_for_load(record)) {
    const base::TimePoint now = system_.clock().now();
    offloaded_.try_emplace(record.name, Offloaded{now, now, record.avoids});
  } else {
    offloaded_.erase(record.name);
  }
  if (!is_here) {
    pinned_.forget(record.name);
  }
  if (move != moves_.end() && record.state != registry::NameState::starting &&
      (held == nullptr || held->state != Catalog::Slot::State::moving)) {
    const bool is_by_load = !move->second.target.name.empty() && !move->second.is_failing;
    moves_by_load_ += !is_here && is_by_load ? 1 : 0;
    backoffs_.erase(record.name);
    moves_.extract(move).mapped().is_settled.raise();
  }
}

}  // namespace troupe::node
