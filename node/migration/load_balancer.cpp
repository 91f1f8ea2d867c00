#include "node/migration/load_balancer.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <ranges>
#include <utility>

#include "actors/system/observer.hpp"
#include "actors/system/runtime_requests.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration load_look_interval = std::chrono::seconds{1};
/// Longer than the time over which loads are measured, so that all see the last moves.
constexpr base::Duration offload_pause = std::chrono::seconds{13};
constexpr base::Duration load_answer_time = std::chrono::milliseconds{800};
/// An actor whose handler hangs does not say whether it may move.
constexpr base::Duration inspection_time_max = std::chrono::milliseconds{700};
constexpr std::size_t inspected_slots_max = 256;
/// A slot that was seen at work less often is not worth a move.
constexpr double busy_slot_min = 0.002;

}  // namespace

void LoadBalancer::start() {
  if (is_stopped_ || !gauges_.load) {
    return;
  }
  const base::TimePoint now = system_.clock().now();
  if (++checks_ % overloaded_seconds_min == 0 && rebalancer_.has_offloaded_slots()) {
    for (const auto& [slot, load] : busy_slots()) {
      rebalancer_.note_busy(slot);
    }
  }
  if (gauges_.load().overloaded_seconds >= overloaded_seconds_min && now >= next_round_at_) {
    next_round_at_ = now + offload_pause;
    tasks_.spawn(relieve());
  }
  run_lazily(system_, load_look_interval, [this] { start(); });
}

Task<> LoadBalancer::relieve() {
  co_await plan(false);
  move_planned();
}

Task<std::vector<control::MoveRow>> LoadBalancer::plan(bool is_ordered) {
  const OwnLoad gauge = gauges_.load && !is_stopped_ ? gauges_.load() : OwnLoad{};
  const NodeLoad own{claims_.cluster().self(), gauge.load, gauge.workers};
  std::vector<NodeLoad> others;
  std::vector<SlotLoad> slots;
  Rebalancer::PinsBySlot pins_of;
  if (gauge.overloaded_seconds > 0 && registry::is_placeable(own.member)) {
    others = co_await ask_for_loads();
    slots = busiest_slots(is_ordered);
  }
  if (!plan_offloads(own, slots, others).empty()) {
    auto names = std::ranges::to<std::vector>(std::views::transform(slots, &SlotLoad::slot));
    pins_of = co_await rebalancer_.inspect(std::move(names), tasks_.now() + inspection_time_max);
  }
  std::erase_if(slots, [&](const SlotLoad& slot) { return !pins_of.contains(slot.slot); });
  co_return choose(own, others, slots, pins_of);
}

/// Returns the nodes that take load.
Task<std::vector<NodeLoad>> LoadBalancer::ask_for_loads() {
  const auto loads = std::make_shared<std::vector<NodeLoad>>();
  const Signal all{tasks_};
  for (const auto token = all.token(); const auto& member : claims_.cluster().members()) {
    if (member.id == system_.node() || !registry::is_placeable(member)) {
      continue;
    }
    const auto on_reply = [this, member, loads, token](actors::Envelope&& reply) {
      const auto row = reply->kind == actors::BlockKind::reply
                           ? actors::value_in<control::MemberRow>(*reply).value_or({})
                           : control::MemberRow{};
      if (row.takes_load) {
        const NodeLoad load{member, static_cast<double>(row.load_percent) / 100, row.workers};
        tasks_.post([loads, load] { loads->push_back(load); });
      }
    };
    // The answer does not wait for a worker, of which an overloaded node has none.
    actors::send_request(router_.ref(member.id, control_actor_id),
                         actors::request_of(control::NodeStats{}), load_answer_time, on_reply);
  }
  co_await all.wait();
  co_return *loads;
}

std::map<std::string, SlotLoad> LoadBalancer::busy_slots() const {
  std::map<std::string, SlotLoad> slots;
  for (const auto& [name, busy] : gauges_.busy()) {
    const registry::Record* record = claims_.record_of(name);
    if (record != nullptr && record->respawn && catalog_.epoch_of(record->name) != 0 &&
        (registry::is_slot(record->name) || record->placement == "spread")) {
      SlotLoad& slot =
          slots.try_emplace(record->name, SlotLoad{record->name, record->kind, 0, 0}).first->second;
      slot.busy += busy;
      ++slot.busy_actors;
    }
  }
  std::erase_if(slots, [](const auto& each) { return each.second.busy < busy_slot_min; });
  return slots;
}

std::vector<SlotLoad> LoadBalancer::busiest_slots(bool is_ordered) const {
  std::vector<SlotLoad> slots;
  for (auto& [name, slot] : busy_slots()) {
    if (is_ordered || !rebalancer_.has_come_within(name, rest_time)) {
      slots.push_back(std::move(slot));
    }
  }
  std::ranges::stable_sort(slots, std::greater{}, &SlotLoad::busy);
  slots.resize(std::min(slots.size(), inspected_slots_max));
  return slots;
}

/// Plans the moves of the slots that are not pinned. The rows also tell of those that are.
std::vector<control::MoveRow> LoadBalancer::choose(const NodeLoad& own,
                                                   const std::vector<NodeLoad>& others,
                                                   const std::vector<SlotLoad>& all,
                                                   const Rebalancer::PinsBySlot& pins_of) {
  std::vector<SlotLoad> free = all;
  std::erase_if(free, [&](const SlotLoad& slot) { return !pins_of.at(slot.slot).may_move(); });
  std::map<std::pair<std::string, std::string>, control::MoveRow> rows;
  const auto row_for = [&](const Offload& offload) -> control::MoveRow& {
    const bool is_alone = is_single(offload.slot.slot);
    const std::string& names = is_alone ? offload.slot.slot : offload.slot.kind;
    const std::string& from = system_.node().name;
    const std::string& to = offload.to.member.id.name;
    const control::MoveRow fresh{
        .names = names,
        .from = from,
        .to = to,
        .slots_all = is_alone ? 0 : static_cast<std::uint32_t>(registry::slots_of_a_pattern),
        .why = {},
        .reason = fmt::format("{} is overloaded: its load is {:.1f}, that of {} is {:.1f}", from,
                              own.load, to, offload.to.load)};
    return rows.try_emplace({names, to}, fresh).first->second;
  };
  planned_ = plan_offloads(own, std::move(free), others);
  for (const Offload& offload : planned_) {
    control::MoveRow& row = row_for(offload);
    ++row.slots;
    row.actors += static_cast<std::uint32_t>(pins_of.at(offload.slot.slot).actors);
  }
  for (const Offload& offload : plan_offloads(own, all, others)) {
    if (const Pins& pins = pins_of.at(offload.slot.slot); !pins.may_move()) {
      control::MoveRow& row = row_for(offload);
      ++row.stay;
      row.why = pins.first;
    }
  }
  return std::ranges::to<std::vector>(std::views::values(rows));
}

void LoadBalancer::move_planned() {
  if (planned_.empty() || is_stopped_) {
    return;
  }
  next_round_at_ = system_.clock().now() + offload_pause;
  std::map<std::string, std::size_t> counts;
  for (const Offload& offload : std::exchange(planned_, {})) {
    ++counts[offload.to.member.id.name];
    rebalancer_.move_for_load(offload.slot.slot, offload.to.member.id);
  }
  for (const auto& [node, count] : counts) {
    const std::string text = fmt::format("{} is overloaded, and gives {} busy slot{} to {}",
                                         system_.node().name, count, count == 1 ? "" : "s", node);
    base::log(base::LogLevel::info, "node", "{}", text);
    system_.core().observer().events().add({.what = "node", .reason = text});
  }
}

}  // namespace troupe::node
