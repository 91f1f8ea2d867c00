#include "node/hosting/locator.hpp"

#include <algorithm>
#include <utility>

#include "actors/message/kind_table.hpp"
#include "actors/state/delivery.hpp"
#include "actors/system/observer.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using registry::NameState;

namespace {

/// Between two claims for a slot for which messages wait.
constexpr base::Duration claim_interval = std::chrono::milliseconds{300};
/// The same if no node could make the actor.
constexpr base::Duration failed_claim_interval = std::chrono::seconds{2};
/// Nodes that start together have met by then, and an ask with the default deadline still waits.
constexpr base::Duration host_timeout = std::chrono::seconds{1};

bool is_stored_delivery(const actors::MessageBlock& request) {
  return request.type_id == actors::message_type<actors::StoredDelivery>.id ||
         request.type_id == actors::message_type<actors::UrgentDelivery>.id;
}

bool waits_for_store(const control::Condition& condition) {
  return condition.code == "store_slow" || condition.code == "store_failing" ||
         condition.code == "paused";
}

}  // namespace

base::Outcome Locator::check_start(const std::string& name) const {
  return supervision_.is_stopped(name)   ? base::Outcome::stopped
         : hosted_.host_of(name).empty() ? base::Outcome::no_such_actor
                                         : base::Outcome::accepted;
}

std::string Locator::slot_of(const std::string& name) const {
  const std::string kind = hosted_.host_of(name);
  return registry::is_pattern(kind) ? registry::slot_of(name, kind) : std::string{};
}

void Locator::start_for_message(const std::string& name) {
  // A plain capture would be const, and each move of the closure would copy it.
  loop_.post([this, own = name] { reach(own); });
}

void Locator::find_holder(const std::string& name, const OnHolder& then) {
  loop_.post([this, name, then] {
    const std::string slot = claims_.location_of(name).slot;
    const auto held = [this, slot] {
      const registry::Record* const record = claims_.cluster().find(slot);
      return record != nullptr && registry::is_held(record->state) ? record : nullptr;
    };
    const auto answer = [this, held, then] {
      const registry::Record* const record = held();
      then(record != nullptr && record->holder != system_.node() ? router_.ref(record->holder, {})
                                                                 : actors::AnyRef{});
    };
    if (slot.empty() || held() != nullptr) {
      answer();
    } else {
      claims_.look_up(slot, answer);
    }
  });
}

void Locator::reach(const std::string& name) {
  const NameLocation location = claims_.location_of(name);
  if (claims_.is_closed() || location.kind.empty() || catalog_.actor_of(name)) {
    return;  // an actor that ends sees that a message waits
  }
  const registry::Record* record = claims_.cluster().find(location.slot);
  if (record == nullptr || record->state != NameState::bound) {
    warn_if_no_host_comes(name);
  }
  if (record == nullptr) {
    // An earlier stop of a name without "*" would withdraw this claim, and end the new actor.
    if (location.is_single && defer_behind_stop_ &&
        defer_behind_stop_(name, [this, name] { reach(name); })) {
      return;
    }
    claim(location);
  } else if (record->holder == system_.node()) {
    catalog_.activate(name);
  } else if (record->state == NameState::bound) {
    names_.bind(name, router_.ref(record->holder, record->actor));
  }
}

/// Messages for a kind that only the store knows wait for its host, which may never come.
void Locator::warn_if_no_host_comes(const std::string& name) {
  const std::string kind = hosted_.host_of(name);
  if (kind.empty() || kind.starts_with("system/") || hosted_.contains(kind)) {
    return;
  }
  run_after(system_, host_timeout, [this, name, kind] {
    if (hosted_.contains(kind) || names_.parked_for(name) == 0) {
      return;
    }
    // The observer keeps the view, so it gets the table's text, which lives forever.
    const std::string_view lasting = actors::kind_name(actors::kind_id(kind));
    if (system_.core().observer().is_new_mistake(lasting, "no host")) {
      base::log(base::LogLevel::warn, "node",
                "messages for '{}' wait: the store knows '{}' from an earlier run, but no node "
                "hosts it now. Start a node that calls host() for it",
                name, kind);
    }
  });
}

/// A node that saves nothing does not notice an outage, and a disk or a connection may fail on one
/// node only. A tell that this node has accepted must not be lost meanwhile (G10).
void Locator::ask_awaited_holders() {
  const base::TimePoint now = system_.clock().now();
  if (now < asks_holders_at_) {
    return;
  }
  constexpr base::Duration interval = NameSink::parked_time_max / 4;
  asks_holders_at_ = now + interval;
  std::set<base::NodeId> holders;
  std::set<base::NodeId> formers;
  for (const std::string& name : names_.awaited_by([](const auto& /*any*/) { return true; })) {
    const registry::Record* record = claims_.record_of(name);
    if (record != nullptr && record->state == NameState::starting && record->failures == 0) {
      formers.insert(record->former);
    }
    if (record != nullptr && !record->holder.name.empty() && record->holder != system_.node()) {
      holders.insert(record->holder);
    }
  }
  // A handover lasts as long as its links need, and the messages behind it must outlast it (G2).
  const auto hands_over = [&formers](const registry::Member& member) {
    return registry::is_live(member) && formers.contains(member.id);
  };
  if (!formers.empty() && std::ranges::any_of(claims_.cluster().members(), hands_over)) {
    names_.extend_waits();
  }
  for (const base::NodeId& holder : holders) {
    const actors::ActorRef<actors::Protocol<control::Health>> control{
        router_.ref(holder, control_actor_id)};
    control.ask(control::Health{}, interval).then([this](const auto& health) {
      if (health.ok() && std::ranges::any_of(health->conditions, waits_for_store)) {
        loop_.post([this] { names_.extend_waits(); });
      }
    });
  }
}

void Locator::claim(const NameLocation& location) {
  if (claiming_.insert(location.slot).second) {
    claims_.claim_slot(location, [this, slot = location.slot](const auto& result) {
      claiming_.erase(slot);
      // One timer serves all names of the slot. With one for each, their number would multiply.
      if (!result.ok() && result.error().code != base::Errc::refused &&
          pausing_.insert(slot).second) {
        run_after(system_, claim_interval, [this, slot] {
          pausing_.erase(slot);
          claim_again(slot);
        });
      }
    });
  }
}

/// If messages still wait. Otherwise the next message claims the slot.
void Locator::claim_again(const std::string& slot) {
  const registry::Cluster& cluster = claims_.cluster();
  if (claims_.is_closed() || !cluster.has_table() || cluster.find(slot) != nullptr) {
    return;
  }
  bool is_wanted = false;
  for (const std::string& name : names_of(slot)) {
    if (catalog_.actor_of(name)) {
      continue;  // a pattern has taken the name meanwhile, and its messages must reach that actor
    }
    // A sender cannot sleep while its delivery waits here. Many would keep out all other actors.
    if (catalog_.is_short_of_memory()) {
      (void)names_.fail_requests(name,
                                 {actors::AskError::Kind::not_run, base::Outcome::expired,
                                  "no node can start '" + name + "' now"},
                                 is_stored_delivery);
    }
    const bool waits = names_.parked_for(name) > 0;
    // The first name that waits claims for all.
    if (!waits || !is_wanted) {
      is_wanted = is_wanted || (waits && check_start(name) == base::Outcome::accepted);
      names_.release(name);
    }
  }
}

void Locator::follow(const registry::Record& slot, bool is_news) {
  const bool is_bound = slot.state == NameState::bound;
  const bool is_free = slot.state == NameState::released;
  const bool is_elsewhere = is_bound && slot.holder != system_.node();
  const actors::AnyRef holder =
      is_elsewhere ? router_.ref(slot.holder, slot.actor) : actors::AnyRef{};
  if (registry::is_slot(slot.name)) {
    names_.bind_slot(slot.name, holder);
  }
  if (is_free && slot.failures > 0 && check_start(slot.name) == base::Outcome::accepted) {
    names_.refuse(slot.name, actors::failed_start_text(slot.name, slot.text), false);
    run_after(system_, failed_claim_interval, [this, name = slot.name] { claim_again(name); });
    return;
  }
  if (!is_bound || is_single(slot.name)) {
    followed_.erase(slot.name);
  } else if (std::exchange(followed_[slot.name], slot.epoch) == slot.epoch && is_news) {
    return;  // only its started names have changed
  }
  for (const std::string& name : names_of(slot.name)) {
    if (is_elsewhere) {
      names_.bind(name, holder);
    } else if (catalog_.activations().contains(name)) {
      continue;  // Catalog points it
    } else if (is_free || (is_bound && !is_single(slot.name))) {
      names_.release(name);  // starts the actor if messages wait
    } else {
      names_.expect(name);
      warn_if_no_host_comes(name);
    }
  }
}

std::vector<std::string> Locator::names_of(const std::string& slot) const {
  if (is_single(slot)) {
    return {slot};
  }
  std::vector<std::string> names = names_.names_in(
      registry::slot_number(slot), std::string_view{slot}.substr(0, slot.rfind('*')));
  std::erase_if(names,
                [&](const std::string& name) { return claims_.location_of(name).slot != slot; });
  return names;
}

}  // namespace troupe::node
