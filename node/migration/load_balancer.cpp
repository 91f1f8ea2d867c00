#include "node/migration/load_balancer.hpp"

#include <fmt/format.h>

#include <algorithm>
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
constexpr base::Duration relief_pause = std::chrono::seconds{13};
constexpr base::Duration load_answer_time = std::chrono::milliseconds{800};
/// An actor whose handler hangs does not say whether it may move.
constexpr base::Duration survey_time_max = std::chrono::milliseconds{700};
constexpr std::size_t surveyed_slots_max = 256;
/// A slot that was seen at work less often is not worth a move.
constexpr double busy_slot_min = 0.002;

}  // namespace

struct LoadBalancer::Round {
  bool is_ordered = false;
  std::function<void(std::vector<control::MoveRow>)> done;  ///< empty once it has ended
  NodeLoad own{};
  std::vector<NodeLoad> others{};
  std::vector<std::pair<SlotLoad, Pins>> surveyed{};
  std::size_t awaited = 0;  ///< first other nodes, then slots
};

LoadBalancer::LoadBalancer(ClusterLoop& loop, actors::ActorSystem& system, Router& router,
                           const Claims& claims, const Catalog& catalog, Rebalancer& rebalancer,
                           Gauges gauges)
    : loop_(loop),
      system_(system),
      router_(router),
      claims_(claims),
      catalog_(catalog),
      rebalancer_(rebalancer),
      gauges_(std::move(gauges)) {}

void LoadBalancer::start() {
  if (is_stopped_ || !gauges_.load) {
    return;
  }
  const base::TimePoint now = system_.clock().now();
  if (++looks_ % overloaded_seconds_min == 0 && rebalancer_.has_guests()) {
    for (const auto& [slot, load] : busy_slots()) {
      rebalancer_.note_busy(slot);
    }
  }
  if (gauges_.load().overloaded_seconds >= overloaded_seconds_min && now >= next_round_at_) {
    next_round_at_ = now + relief_pause;
    begin_round(false, [this](const auto&) { move_planned(); });
  }
  run_lazily(system_, load_look_interval, [this] { start(); });
}

void LoadBalancer::plan(std::function<void(std::vector<control::MoveRow>)> done) {
  begin_round(true, std::move(done));
}

void LoadBalancer::begin_round(bool is_ordered,
                               std::function<void(std::vector<control::MoveRow>)> done) {
  const OwnLoad own = gauges_.load && !is_stopped_ ? gauges_.load() : OwnLoad{};
  const auto round = std::make_shared<Round>(
      Round{is_ordered, std::move(done), {claims_.cluster().self(), own.load, own.workers}});
  std::vector<registry::Member> members = claims_.cluster().members();
  std::erase_if(members, [this](const registry::Member& member) {
    return member.id == system_.node() || !registry::is_placeable(member);
  });
  if (own.overloaded_seconds == 0 || members.empty() ||
      !registry::is_placeable(round->own.member)) {
    end_round(*round);
    return;
  }
  round->awaited = members.size();
  for (const registry::Member& member : members) {
    ask_for_load(member, round);
  }
}

void LoadBalancer::ask_for_load(const registry::Member& member,
                                const std::shared_ptr<Round>& round) {
  // The answer does not wait for a worker, of which an overloaded node has none.
  actors::send_request(
      router_.ref(member.id, control_actor_id), actors::request_of(control::NodeStats{}),
      load_answer_time, [this, &loop = loop_, member, round](actors::Envelope&& reply) {
        const auto row = reply->kind == actors::BlockKind::reply
                             ? actors::value_in<control::MemberRow>(*reply).value_or({})
                             : control::MemberRow{};
        loop.post([this, member, round, row] {
          if (row.takes_load) {
            round->others.push_back(
                {member, static_cast<double>(row.load_percent) / 100, row.workers});
          }
          if (--round->awaited == 0) {
            survey(round);
          }
        });
      });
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

/// Finds out which of the busy slots may move.
void LoadBalancer::survey(const std::shared_ptr<Round>& round) {
  std::vector<SlotLoad> slots;
  for (auto& [name, slot] : busy_slots()) {
    if (round->is_ordered || !rebalancer_.has_come_within(name, rest_time)) {
      slots.push_back(std::move(slot));
    }
  }
  std::ranges::stable_sort(slots, std::greater{}, &SlotLoad::busy);
  slots.resize(std::min(slots.size(), surveyed_slots_max));
  if (plan_relief(round->own, slots, round->others).empty()) {
    end_round(*round);
    return;
  }
  round->awaited = slots.size();
  for (const SlotLoad& slot : slots) {
    rebalancer_.survey(slot.slot, [this, round, slot](const Pins& pins) {
      round->surveyed.emplace_back(slot, pins);
      if (--round->awaited == 0) {
        end_round(*round);
      }
    });
  }
  run_after(system_, survey_time_max, [this, round] { end_round(*round); });
}

void LoadBalancer::end_round(Round& round) {
  const auto done = std::exchange(round.done, nullptr);
  if (!done) {
    return;
  }
  std::vector<SlotLoad> all;
  std::vector<SlotLoad> free;
  std::map<std::string, Pins> pins_of;
  for (const auto& [slot, pins] : round.surveyed) {
    pins_of[slot.slot] = pins;
    all.push_back(slot);
    if (pins.may_move()) {
      free.push_back(slot);
    }
  }
  std::map<std::pair<std::string, std::string>, control::MoveRow> rows;
  const auto row_for = [&](const Relief& relief) -> control::MoveRow& {
    const bool is_alone = is_single(relief.slot.slot);
    const std::string& names = is_alone ? relief.slot.slot : relief.slot.kind;
    const std::string& from = system_.node().name;
    const std::string& to = relief.to.member.id.name;
    const control::MoveRow fresh{
        .names = names,
        .from = from,
        .to = to,
        .slots_all = is_alone ? 0 : static_cast<std::uint32_t>(registry::slots_of_a_pattern),
        .why = {},
        .reason = fmt::format("{} is overloaded: its load is {:.1f}, that of {} is {:.1f}", from,
                              round.own.load, to, relief.to.load)};
    return rows.try_emplace({names, to}, fresh).first->second;
  };
  planned_ = plan_relief(round.own, std::move(free), round.others);
  for (const Relief& relief : planned_) {
    control::MoveRow& row = row_for(relief);
    ++row.slots;
    row.actors += static_cast<std::uint32_t>(pins_of.at(relief.slot.slot).actors);
  }
  for (const Relief& relief : plan_relief(round.own, std::move(all), round.others)) {
    if (const Pins& pins = pins_of.at(relief.slot.slot); !pins.may_move()) {
      control::MoveRow& row = row_for(relief);
      ++row.stay;
      row.why = pins.first;
    }
  }
  std::vector<control::MoveRow> sorted;
  sorted.reserve(rows.size());
  for (auto& [key, row] : rows) {
    sorted.push_back(std::move(row));
  }
  done(std::move(sorted));
}

void LoadBalancer::move_planned() {
  if (planned_.empty() || is_stopped_) {
    return;
  }
  next_round_at_ = system_.clock().now() + relief_pause;
  std::map<std::string, std::size_t> counts;
  for (const Relief& relief : std::exchange(planned_, {})) {
    ++counts[relief.to.member.id.name];
    rebalancer_.move_for_load(relief.slot.slot, relief.to.member.id);
  }
  for (const auto& [node, count] : counts) {
    const std::string text = fmt::format("{} is overloaded, and gives {} busy slot{} to {}",
                                         system_.node().name, count, count == 1 ? "" : "s", node);
    base::log(base::LogLevel::info, "node", "{}", text);
    system_.core().observer().events().add({.what = "node", .reason = text});
  }
}

}  // namespace troupe::node
