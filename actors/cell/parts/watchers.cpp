#include "actors/cell/parts/watchers.hpp"

#include <algorithm>
#include <functional>
#include <string>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/message/message_sink.hpp"
#include "actors/system/activation_sink.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

namespace {

/// Empty if the reference has no name.
AnyRef name_in(const AnyRef& ref) {
  const ActivationSink* const activation = ActivationSink::of(ref);
  return activation != nullptr ? activation->by_name() : ref && !ref.id() ? ref : AnyRef{};
}

bool is_earlier_self(const AnyRef& given, const AnyRef& actual) {
  return given.id() && !same_activation(given, actual);
}

base::Outcome give_watch_order(Control order, const AnyRef& watcher, const AnyRef& actual) {
  return actual && actual.id()
             ? actual.deliver(control_envelope(order, actual.id(), WatchOrder{watcher}))
             : base::Outcome::no_such_actor;
}

void tell_end(const AnyRef& watcher, Ending ending) {
  (void)watcher.deliver(control_envelope(Control::terminated, watcher.id(), std::move(ending)));
}

}  // namespace

Watchers::Named& Watchers::use_named(const AnyRef& self) {
  if (!named_) {
    named_ = std::make_unique<Named>(self);
  }
  return *named_;
}

std::vector<AnyRef> Watchers::actors_of(const AnyRef& name) const {
  std::vector<AnyRef> actors;
  if (named_) {
    for (auto [at, end] = named_->actors.equal_range(name.sink()); at != end; ++at) {
      actors.push_back(at->second);
    }
  }
  return actors;
}

void Watchers::watch(const AnyRef& self, const AnyRef& actor) {
  const AnyRef name = name_in(actor);
  ActivationSink* const activation = ActivationSink::of(actor);
  if (!name || (activation != nullptr &&
                (watched_.find(actor) != nullptr || !activation->follows_name()))) {
    begin(self, actor, actor);
  } else {
    watch_name(self, actor, name);
  }
}

void Watchers::watch_name(const AnyRef& self, const AnyRef& given, const AnyRef& name) {
  const MessageSink::Reached reached = name.sink()->reached({});
  const AnyRef holder = reached.actor ? AnyRef{*reached.sink, reached.actor} : AnyRef{};
  const AnyRef known = given.id() ? given : holder;
  // A local holder has all earlier messages, unless they wait for the watcher's store. Those would
  // start the successor of a holder that is ending.
  if (holder && holder.sink()->local_cell() != nullptr &&
      (ActorCell::current_stored() == nullptr ||
       holder.sink()->prospect(holder.id()) == base::Outcome::accepted)) {
    begin(self, given, holder);
  } else {
    const bool is_repeat = std::ranges::any_of(actors_of(name), [&](const AnyRef& actual) {
      return std::ranges::any_of(watched_.find(actual)->given, std::bind_front(&same_activation, given));
    });
    use_named(self).lookups.begin({given, name, known, is_repeat});
  }
}

void Watchers::take_found(const AnyRef& self, const FoundActor& found) {
  if (const auto result = use_named(self).lookups.take(found)) {
    const AnyRef& given = result->lookup.given;
    if (result->end) {
      if (note(self, given, result->actor)) {
        tell_known_end(self, *result->end);
      }
    } else if (result->actor) {
      // Once more by its number, so that this node reports the loss of the other one.
      begin(self, given, result->actor);
    } else if (!result->lookup.is_repeat && note(self, given, given)) {
      tell_end(self, result->is_node_lost
                         ? Ending{given, ExitReason::node_lost, "its node was lost"}
                         : Ending{given, ExitReason::no_such_actor, "no actor runs under this name"});
    }
  }
  if (watched_.find(found.actor) == nullptr) {
    withdraw(self, found.actor);
  }
}

void Watchers::withdraw(const AnyRef& self, const AnyRef& actor) {
  // A link passes on the end of only those watches that it knows.
  (void)give_watch_order(Control::watch, self, actor);
  (void)give_watch_order(Control::unwatch, self, actor);
}

/// `actual` is the actor that `given` leads to. Returns false if it is watched already.
bool Watchers::note(const AnyRef& self, const AnyRef& given, const AnyRef& actual) {
  watched_.add(actual);
  Watch& watch = *watched_.find(actual);
  const bool is_new = watch.given.empty();
  if (std::ranges::none_of(watch.given, [&](const AnyRef& other) {
        return same_activation(other, given) || !(is_earlier_self(other, actual) || is_earlier_self(given, actual));
      })) {
    watch.given.push_back(given);
  }
  if (const AnyRef name = name_in(given); name && !watch.name) {
    watch.name = name;
    use_named(self).actors.emplace(name.sink(), actual);
  }
  return is_new;
}

void Watchers::begin(const AnyRef& self, const AnyRef& given, const AnyRef& actual) {
  if (!note(self, given, actual)) {
    return;
  }
  const base::Outcome outcome = give_watch_order(Control::watch, self, actual);
  if (outcome != base::Outcome::accepted) {
    const ExitReason reason =
        outcome == base::Outcome::node_lost ? ExitReason::node_lost : ExitReason::no_such_actor;
    const std::string text = actual
                                 ? "it cannot be reached: " + std::string{base::to_string(outcome)}
                                 : "the reference is empty";
    tell_end(self, {actual, reason, text});
  }
}

/// The watch by number may have come too late, and its answer that there is no such actor may
/// overtake this notice. The watcher must still see the true end (G8).
void Watchers::tell_known_end(const AnyRef& self, const Ending& ending) {
  watched_.find(ending.actor)->known_end = std::make_shared<const Ending>(ending);
  tell_end(self, ending);
}

void Watchers::forget(const AnyRef& actual) {
  if (const MessageSink* const name = watched_.find(actual)->name.sink()) {
    const auto [first, end] = named_->actors.equal_range(name);
    named_->actors.erase(
        std::find_if(first, end, [&](const auto& each) { return same_activation(each.second, actual); }));
  }
  watched_.erase(actual);
}

void Watchers::unwatch(const AnyRef& self, const AnyRef& actor) {
  const AnyRef name = name_in(actor);
  if (name && named_) {
    named_->lookups.cancel(name, actor);
  }
  std::vector<AnyRef> actuals = actors_of(name);
  actuals.push_back(actor);
  for (const AnyRef& actual : actuals) {
    Watch* const watch = watched_.find(actual);
    if (watch == nullptr) {
      continue;
    }
    std::erase_if(watch->given, [&](const AnyRef& given) {
      return same_activation(actor, name) || same_activation(given, actor) ||
 (same_activation(actual, actor) && !is_earlier_self(given, actual));
    });
    if (watch->given.empty()) {
      forget(actual);
      (void)give_watch_order(Control::unwatch, self, actual);
    }
  }
}

bool Watchers::note_end(const Ending& ending) {
  Watch* const watch = watched_.find(ending.actor);
  if (named_) {
    named_->lookups.note_end(ending, watch != nullptr);
  }
  return watch != nullptr && !std::exchange(watch->has_ended, true);
}

std::optional<Terminated> Watchers::take_notice(const AnyRef& self, const Ending& ending) {
  Watch* const watch = watched_.find(ending.actor);
  if (watch == nullptr || !std::exchange(watch->has_ended, false)) {
    return std::nullopt;
  }
  const Ending end = watch->known_end ? *watch->known_end : ending;
  Terminated notice{watch->given.front(), end.reason, end.text};
  watch->given.erase(watch->given.begin());
  if (watch->given.empty()) {
    forget(ending.actor);
  } else {
    tell_known_end(self, end);
  }
  return notice;
}

void Watchers::note_restart(const AnyRef& self, const std::vector<base::ActorId>& children) {
  for (const base::ActorId child : children) {
    MessageSink& cell = *self.sink()->system().sink_of(child);
    if (watched_.find({cell, child}) != nullptr && cell.prospect(child) == base::Outcome::accepted) {
      unwatch(self, {cell, child});
    }
  }
  if (named_) {
    named_->lookups.send_held();
  }
}

void Watchers::remove_lost() {
  std::vector<AnyRef> lost;
  watchers_.for_each([&lost](const AnyRef& watcher, const Nothing&) {
    if (watcher && watcher.sink()->prospect(watcher.id()) == base::Outcome::node_lost) {
      lost.push_back(watcher);
    }
  });
  for (const AnyRef& watcher : lost) {
    remove(watcher);
  }
}

bool Watchers::is_only_subscribed() const {
  bool has_other = is_watching();
  watchers_.for_each([&has_other](const AnyRef& watcher, const Nothing&) {
    has_other = has_other || !watcher || !watcher.sink()->system().is_relay(watcher);
  });
  return !has_other;
}

void Watchers::end(const Ending& ending) const {
  watched_.for_each([&](const AnyRef& watched, const Watch&) {
    (void)give_watch_order(Control::unwatch, ending.actor, watched);
  });
  watchers_.for_each([&](const AnyRef& watcher, const Nothing&) { tell_end(watcher, ending); });
}

}  // namespace troupe::actors
