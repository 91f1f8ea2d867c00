#include "node/hosting/handover.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "node/hosting/run_after.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration hold_wait_max = std::chrono::seconds{2};
/// Below NameSink::parked_time_max, because the messages of all other nodes wait meanwhile.
constexpr base::Duration pass_wait_max = std::chrono::seconds{8};
constexpr base::Duration handover_poll = std::chrono::milliseconds{1};
constexpr base::Duration handover_poll_max = std::chrono::milliseconds{10};
/// A member that hangs holds up the next round no longer.
constexpr base::Duration round_wait_max = std::chrono::milliseconds{200};

}  // namespace

/// Calls `then` however the request ends. Waits for room in a full link.
template <class Request>
void Handover::ask(const base::NodeId& node, const Request& request, base::TimePoint end,
                   const Then& then) {
  const actors::ActorRef<actors::Protocol<Request>> control{router_.ref(node, control_actor_id)};
  control.ask(request, end - now()).then([=, this](const actors::AskResult<bool>& result) {
    if (!result.ok() && result.error().outcome == base::Outcome::mailbox_full && now() < end) {
      run_after(system_, handover_poll, [=, this] { ask(node, request, end, then); });
    } else {
      loop_.post(then);
    }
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
  const std::vector<base::NodeId> members = reachable_members();
  if (std::ranges::find(members, former) == members.end()) {
    open_all();
  } else {
    ask(former, batch.request, now() + pass_wait_max, open_all);
  }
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
  const std::vector<base::NodeId> members = reachable_members();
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
    ask(member, request, now() + hold_wait_max, count);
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
        now() + hold_wait_max, reply);
  });
}

void Handover::pass_on(const Slots& slots, const Then& reply) {
  std::vector<std::string> names;
  base::NodeId holder;
  for (const MovedSlot& slot : slots) {
    const registry::Record* record = find_starting(slot);
    if (record != nullptr && record->holder != system_.node()) {
      holder = record->holder;
      for (std::string& name : locator_.names_of(slot.name)) {
        names_.bind(name, router_.ref(holder, {}));
        names.push_back(std::move(name));
      }
    }
  }
  await_each<std::string>(
      std::move(names), [this](const std::string& name) { return names_.parked_for(name) == 0; },
      now() + pass_wait_max,
      [this, slots, holder, reply] {
        reply();
        if (!owed_.empty() && !holder.name.empty()) {
          // Its answer shows that the link has carried everything.
          ask(holder, HoldMessages{}, now() + pass_wait_max, [this, slots] {
            for (const MovedSlot& slot : slots) {
              owed_.erase(slot.name);
            }
          });
        }
      });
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
  return !owed_.empty();
}

void Handover::await_records(const Slots& slots, const Then& then) {
  const auto is_known = [this](const MovedSlot& slot) {
    const registry::Record* record = claims_.cluster().find(slot.name);
    return record == nullptr || record->epoch >= slot.epoch;
  };
  await_each<MovedSlot>(slots, is_known, now() + hold_wait_max, then);
}

const registry::Record* Handover::find_starting(const MovedSlot& slot) const {
  const registry::Record* record = claims_.cluster().find(slot.name);
  const bool is_starting = record != nullptr && record->epoch == slot.epoch &&
                           record->state == registry::NameState::starting;
  return is_starting ? record : nullptr;
}

std::vector<base::NodeId> Handover::reachable_members() const {
  std::vector<base::NodeId> members;
  for (const registry::Member& member : claims_.cluster().members()) {
    if (registry::is_live(member) && member.state != registry::MemberState::suspect &&
        member.id != system_.node()) {
      members.push_back(member.id);
    }
  }
  return members;
}

}  // namespace troupe::node
