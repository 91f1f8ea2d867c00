#include "node/migration/handover.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <utility>

namespace troupe::node {

namespace {

/// The longest drain. Only a bug lets a step reach it.
constexpr base::Duration step_time_max = std::chrono::hours{1};
/// A thread that has read the old holder needs no network to finish its send.
constexpr base::Duration last_send_time_max = std::chrono::seconds{2};
constexpr base::Duration silence_poll = std::chrono::milliseconds{100};
constexpr base::Duration resend_pause = std::chrono::milliseconds{1};
/// A member that hangs holds up the next round no longer.
constexpr base::Duration round_wait_max = std::chrono::milliseconds{200};

/// A condition for ClusterTasks::until(), which holds once each item was done at some time.
template <class Item, class IsDone>
auto each_of(std::vector<Item> items, IsDone is_done) {
  return [left = std::move(items), is_done]() mutable {
    while (!left.empty() && is_done(left.back())) {
      left.pop_back();
    }
    return left.empty();
  };
}

}  // namespace

// The new holder.

void Handover::take(const registry::Record& slot, const Then& open) {
  if (slot.former.name.empty() || slot.former == system_.node()) {
    open();
    return;
  }
  const auto [batch, is_new] = batches_.try_emplace(slot.former);
  batch->second.request.slots.push_back({slot.name, slot.epoch});
  batch->second.opens.push_back(open);
  if (is_new) {
    tasks_.spawn(take_from(slot.former));
  }
}

Task<> Handover::take_from(base::NodeId former) {
  co_await tasks_.yield();  // the slots of one commit share a request
  const Batch batch = std::move(batches_.extract(former).mapped());
  if (heard_members().contains(former)) {
    co_await ask(std::set{former}, batch.request);
  }
  for (const Then& open : batch.opens) {
    open();
  }
}

// The former holder.

void Handover::on(const PassMessages& request, const Then& reply) {
  passes_.push_back({request.slots, reply});
  if (passes_.size() == 1) {
    tasks_.spawn(hand_over());
  }
}

Task<> Handover::hand_over() {
  if (last_round_) {
    co_await last_round_->wait(now() + round_wait_max);
  }
  const Signal round = last_round_.emplace(tasks_);
  const std::vector<Pass> passes = std::exchange(passes_, {});
  HoldMessages request;
  for (const Pass& each : passes) {
    request.slots.insert(request.slots.end(), each.slots.begin(), each.slots.end());
  }
  co_await ask(heard_members(), request);
  co_await await_records(request.slots);
  for (const Pass& each : passes) {
    tasks_.spawn(pass_on(each.slots, each.reply));
  }
  round.raise();
}

Task<> Handover::pass_on(Slots slots, Then reply) {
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
  co_await tasks_.until(each_of(std::move(names), is_passed), now() + step_time_max);
  note_passed(holder);
  reply();
  for (const MovedSlot& slot : slots) {
    if (find_starting(slot) != nullptr) {
      owed_.erase(slot.name);
    }
  }
}

// Each member.

Task<> Handover::stop_sending(Slots slots, Then reply) {
  co_await await_records(slots);
  std::vector<std::string> names;
  for (const MovedSlot& slot : slots) {
    if (const registry::Record* record = find_starting(slot)) {
      locator_.follow(*record);
      std::ranges::copy(locator_.names_of(slot.name), std::back_inserter(names));
    }
  }
  const auto has_paused = [this](const std::string& name) { return !names_.is_sending(name); };
  co_await tasks_.until(each_of(std::move(names), has_paused), now() + last_send_time_max);
  reply();
}

/// Until this node has read the new holders in the store.
Task<bool> Handover::await_records(Slots slots) {
  const auto is_known = [this](const MovedSlot& slot) {
    const registry::Record* record = claims_.cluster().find(slot.name);
    return record == nullptr || record->epoch >= slot.epoch;
  };
  return tasks_.until(each_of(std::move(slots), is_known), now() + step_time_max);
}

// Requests.

/// Returns when each request has ended in any way, or its node has fallen silent. The request to a
/// silent node stays open, so that a drain waits for it again if the node returns.
template <class Request>
Task<> Handover::ask(std::set<base::NodeId> nodes, Request request) {
  std::map<base::NodeId, Signal> ends;
  for (const base::NodeId& node : nodes) {
    tasks_.spawn(send(node, request, ends.try_emplace(node, tasks_).first->second));
  }
  while (!ends.empty()) {
    if (co_await ends.begin()->second.wait(now() + silence_poll)) {
      ends.erase(ends.begin());
    } else {
      std::erase_if(ends, [heard = heard_members()](const auto& each) {
        return !heard.contains(each.first);
      });
    }
  }
}

/// Waits for room in a full link.
template <class Request>
Task<> Handover::send(base::NodeId node, Request request, Signal end) {
  const auto open = open_requests_.insert(node);
  const auto is_full = std::make_shared<std::atomic<bool>>();
  for (const base::TimePoint deadline = now() + step_time_max; now() < deadline;) {
    const Signal answer{tasks_};
    actors::ActorRef<actors::Protocol<Request>>{router_.ref(node, control_actor_id)}
        .ask(request, deadline - now())
        .then([is_full, token = answer.token()](const actors::AskResult<bool>& result) {
          *is_full = !result.ok() && result.error().outcome == base::Outcome::mailbox_full;
        });
    co_await answer.wait();
    if (!*is_full) {
      break;
    }
    co_await tasks_.delay(resend_pause);
  }
  open_requests_.erase(open);
  end.raise();
}

// What a node that leaves still owes.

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
  std::set<base::NodeId> nodes{open_requests_.begin(), open_requests_.end()};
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
