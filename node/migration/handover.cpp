#include "node/migration/handover.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/hosting/run_after.hpp"

namespace troupe::node {

namespace {

/// The longest drain. Only a bug lets a step reach it.
constexpr base::Duration step_time_max = std::chrono::hours{1};
/// A thread that has read the old holder needs no network to finish its send.
constexpr base::Duration last_send_time_max = std::chrono::seconds{2};
constexpr base::Duration silence_poll = std::chrono::milliseconds{100};
constexpr base::Duration handover_poll = std::chrono::milliseconds{1};
constexpr base::Duration handover_poll_max = std::chrono::milliseconds{10};
/// A member that hangs holds up the next round no longer.
constexpr base::Duration round_wait_max = std::chrono::milliseconds{200};

}  // namespace

/// Calls `then` however the request ends, or when the node has fallen silent.
template <class Request>
void Handover::ask(const base::NodeId& node, const Request& request, base::TimePoint end,
                   const Then& then) {
  requests_[++last_request_] = {node, then};
  send(last_request_, request, end);
  watch_requests();
}

/// Waits for room in a full link.
template <class Request>
void Handover::send(std::uint64_t number, const Request& request, base::TimePoint end) {
  const actors::ActorRef<actors::Protocol<Request>> control{
      router_.ref(requests_.at(number).node, control_actor_id)};
  control.ask(request, end - now()).then([=, this](const actors::AskResult<bool>& result) {
    if (!result.ok() && result.error().outcome == base::Outcome::mailbox_full && now() < end) {
      run_after(system_, handover_poll, [=, this] { send(number, request, end); });
      return;
    }
    loop_.post([this, number] {
      if (const Then then = std::move(requests_.extract(number).mapped().then)) {
        then();
      }
    });
  });
}

/// The request to a silent node stays open, so that a drain waits for it again if the node returns.
void Handover::watch_requests() {
  if (requests_.empty() || std::exchange(watches_requests_, true)) {
    return;
  }
  run_after(system_, silence_poll, [this] {
    watches_requests_ = false;
    const std::set<base::NodeId> heard = heard_members();
    for (auto& [number, request] : requests_) {
      if (request.then && !heard.contains(request.node)) {
        loop_.post(std::exchange(request.then, nullptr));
      }
    }
    watch_requests();
  });
}

/// Calls `then` when each item was done at some time, or at `end`.
template <class Item>
void Handover::await_each(std::vector<Item> items, const std::function<bool(const Item&)>& is_done,
                          base::TimePoint end, const Then& then, base::Duration waited) {
  while (!items.empty() && is_done(items.back())) {
    items.pop_back();
  }
  if (items.empty() || now() >= end) {
    then();
    return;
  }
  // On a busy machine, looking often would delay what it looks for.
  const base::Duration pause = std::clamp(waited / 4, handover_poll, handover_poll_max);
  run_after(system_, pause, [=, this, left = std::move(items)]() mutable {
    await_each(std::move(left), is_done, end, then, waited + pause);
  });
}

void Handover::take(const registry::Record& slot, const Then& open) {
  if (slot.former.name.empty() || slot.former == system_.node()) {
    open();
    return;
  }
  const auto [batch, is_new] = batches_.try_emplace(slot.former);
  batch->second.request.slots.push_back({slot.name, slot.epoch});
  batch->second.opens.push_back(open);
  if (is_new) {
    loop_.post([this, former = slot.former] { ask_for_batch(former); });
  }
}

void Handover::ask_for_batch(const base::NodeId& former) {
  Batch batch = std::move(batches_.extract(former).mapped());
  const Then open_all = [opens = std::move(batch.opens)] {
    for (const Then& open : opens) {
      open();
    }
  };
  if (!heard_members().contains(former)) {
    open_all();
    return;
  }
  ask(former, batch.request, now() + step_time_max, open_all);
}

void Handover::on(const PassMessages& request, const Then& reply) {
  passes_.push_back({request.slots, reply});
  if (open_holds_ == 0) {
    hold_for_passes();
  } else if (passes_.size() == 1) {
    run_after(system_, round_wait_max, [this] { hold_for_passes(); });
  }
}

void Handover::hold_for_passes() {
  if (passes_.empty()) {
    return;
  }
  const auto passes = std::make_shared<std::vector<Pass>>(std::exchange(passes_, {}));
  HoldMessages request;
  for (const Pass& each : *passes) {
    request.slots.insert(request.slots.end(), each.slots.begin(), each.slots.end());
  }
  const std::set<base::NodeId> members = heard_members();
  const auto missing = std::make_shared<std::size_t>(members.size() + 1);
  const Then count = [this, missing, passes] {
    if (--*missing == 0) {
      for (const Pass& each : *passes) {
        pass_on(each.slots, each.reply);
      }
      --open_holds_;
      hold_for_passes();
    }
  };
  ++open_holds_;
  for (const base::NodeId& member : members) {
    ask(member, request, now() + step_time_max, count);
  }
  await_records(request.slots, count);
}

void Handover::on(const HoldMessages& request, const Then& reply) {
  await_records(request.slots, [this, slots = request.slots, reply] {
    std::vector<std::string> names;
    for (const MovedSlot& slot : slots) {
      if (const registry::Record* record = find_starting(slot)) {
        locator_.follow(*record);
        std::ranges::copy(locator_.names_of(slot.name), std::back_inserter(names));
      }
    }
    await_each<std::string>(
        std::move(names), [this](const std::string& name) { return !names_.is_sending(name); },
        now() + last_send_time_max, reply);
  });
}

void Handover::pass_on(const Slots& slots, const Then& reply) {
  using Name = std::pair<MovedSlot, std::string>;
  std::vector<Name> names;
  base::NodeId holder;
  for (const MovedSlot& slot : slots) {
    const registry::Record* record = find_starting(slot);
    if (record != nullptr && record->holder != system_.node()) {
      for (std::string& name : locator_.names_of(slot.name)) {
        if (names_.parked_for(name) > 0) {
          holder = record->holder;
        }
        names_.bind(name, router_.ref(record->holder, {}));
        names.emplace_back(slot, std::move(name));
      }
    }
  }
  note_passed(holder);
  // The senders of this node keep their way, and so their order. They may never pause.
  const auto is_passed = [this](const Name& name) {
    return !names_.is_forwarding(name.second) || find_starting(name.first) == nullptr;
  };
  await_each<Name>(std::move(names), is_passed, now() + step_time_max, [=, this] {
    note_passed(holder);
    reply();
    for (const MovedSlot& slot : slots) {
      if (find_starting(slot) != nullptr) {
        owed_.erase(slot.name);
      }
    }
  });
}

void Handover::note_passed(const base::NodeId& holder) {
  if (const auto sink = is_leaving_ ? router_.find(holder) : nullptr; sink && !sink->is_lost()) {
    passed_[holder] = {sink, sink->progress().queued_bytes};
  }
}

void Handover::forget_arrived() {
  std::erase_if(passed_, [](const auto& each) {
    return each.second.to->progress().acknowledged_bytes >= each.second.queued_bytes;
  });
}

void Handover::follow(const registry::Record& slot) {
  if (is_leaving_) {
    return;
  }
  if (slot.state == registry::NameState::starting && slot.former == system_.node() &&
      slot.holder != system_.node()) {
    owed_.insert(slot.name);
  } else {
    owed_.erase(slot.name);
  }
}

bool Handover::owes_messages() {
  const std::vector<registry::Member> members = claims_.cluster().members();
  const auto has_left = [&](const base::NodeId& node) {
    return std::ranges::none_of(members, [&](const registry::Member& member) {
      return member.id == node && registry::is_live(member);
    });
  };
  // If all nodes leave at once, none takes back a slot whose next holder has left meanwhile.
  const bool is_last = std::ranges::none_of(members, registry::is_placeable);
  std::erase_if(owed_, [&](const std::string& slot) {
    const registry::Record* record = claims_.cluster().find(slot);
    return record == nullptr ||
           (record->holder != system_.node() &&
            (record->state != registry::NameState::starting || record->former != system_.node() ||
             (is_last && has_left(record->holder))));
  });
  forget_arrived();
  // A holder that is silent may return. If it is declared down, the next one gets what is unsent.
  const auto is_on_its_way = [](const auto& each) { return !each.second.to->is_lost(); };
  return !owed_.empty() || std::ranges::any_of(passed_, is_on_its_way) ||
         !unfinished_with().empty();
}

std::set<base::NodeId> Handover::unfinished_with() {
  std::set<base::NodeId> nodes;
  for (const auto& [number, request] : requests_) {
    nodes.insert(request.node);
  }
  for (const std::string& slot : owed_) {
    const registry::Record* record = claims_.cluster().find(slot);
    if (record != nullptr && record->state == registry::NameState::starting) {
      nodes.insert(record->holder);
    }
  }
  std::erase_if(nodes,
                [heard = heard_members()](const auto& node) { return !heard.contains(node); });
  return nodes;
}

std::set<base::NodeId> Handover::failed_holders() {
  forget_arrived();
  std::set<base::NodeId> nodes;
  const std::set<base::NodeId> heard = heard_members();
  for (const registry::Member& member : claims_.cluster().members()) {
    // One that has left has waited for these messages, or has counted them itself.
    if (passed_.contains(member.id) && !heard.contains(member.id) &&
        member.state != registry::MemberState::left) {
      nodes.insert(member.id);
    }
  }
  return nodes;
}

void Handover::await_records(const Slots& slots, const Then& then) {
  const auto is_known = [this](const MovedSlot& slot) {
    const registry::Record* record = claims_.cluster().find(slot.name);
    return record == nullptr || record->epoch >= slot.epoch;
  };
  await_each<MovedSlot>(slots, is_known, now() + step_time_max, then);
}

const registry::Record* Handover::find_starting(const MovedSlot& slot) const {
  const registry::Record* record = claims_.cluster().find(slot.name);
  const bool is_starting = record != nullptr && record->epoch == slot.epoch &&
                           record->state == registry::NameState::starting;
  return is_starting ? record : nullptr;
}

std::set<base::NodeId> Handover::heard_members() {
  std::set<base::NodeId> members;
  for (const registry::Member& member : claims_.cluster().members()) {
    const auto sink = registry::is_live(member) ? router_.find(member.id) : nullptr;
    if (sink == nullptr || sink->is_lost() || member.id == system_.node()) {
      silent_.forget(member.id);
      continue;
    }
    const bool is_in_doubt =
        member.state == registry::MemberState::suspect || !sink->is_connected();
    if (!silent_.is_silent(member.id, {is_in_doubt, sink->progress().heard_frames}, now())) {
      members.insert(member.id);
    }
  }
  return members;
}

}  // namespace troupe::node
