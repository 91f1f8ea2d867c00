#include "actors/cell/parts/watchers.hpp"

#include <string>
#include <utility>

#include "actors/message/message_sink.hpp"
#include "actors/cell/system_core.hpp"

namespace troupe::actors {

/// The actor that a name led to when the watch began.
AnyRef Watchers::actual_of(const AnyRef& actor) {
  AnyRef actual = actor;
  if (has_names_ && watched_.find(actor) == nullptr) {
    watched_.for_each([&](const AnyRef& one, const AnyRef& as_given) {
      if (as_given == actor) {
        actual = one;
      }
    });
  }
  return actual;
}

void Watchers::watch(const AnyRef& self, const AnyRef& actor) {
  AnyRef actual = actor;
  if (actor) {
    const MessageSink::Reached reached = actor.sink()->reached(actor.id());
    if (reached.sink != nullptr && !reached.actor) {
      ask_for(self, actor);
      return;
    }
    if (reached.sink != nullptr) {
      actual = {*reached.sink, reached.actor};
    }
  }
  begin(self, actor, actual);
}

/// Only another node knows which actor has the name.
void Watchers::ask_for(const AnyRef& self, const AnyRef& actor) {
  if (watched_.find(actor) != nullptr) {
    return;
  }
  watched_.add(actor, actor);
  actor.sink()->ask_for_reached([this, self, actor](MessageSink::Reached reached) {
    const auto go_on = [this, self, actor, reached] {
      if (watched_.find(actor) == nullptr) {
        return;
      }
      if (reached.sink != nullptr) {
        watched_.erase(actor);
        begin(self, actor, {*reached.sink, reached.actor});
      } else {
        (void)self.deliver(control_envelope(
            Control::terminated, self.id(),
            Ending{actor, ExitReason::no_such_actor, "no actor runs under this name"}));
      }
    };
    (void)self.deliver(control_envelope(Control::stored, self.id(), Call{go_on}));
  });
}

/// `actual` is the actor that `actor` leads to.
void Watchers::begin(const AnyRef& self, const AnyRef& actor, const AnyRef& actual) {
  if (watched_.find(actual) != nullptr) {
    return;
  }
  watched_.add(actual, actor);
  has_names_ |= actual != actor;
  const base::Outcome outcome =
      actual ? actual.deliver(control_envelope(Control::watch, actual.id(), WatchOrder{self}))
             : base::Outcome::no_such_actor;
  if (outcome != base::Outcome::accepted) {
    const ExitReason reason =
        outcome == base::Outcome::node_lost ? ExitReason::node_lost : ExitReason::no_such_actor;
    const std::string text = actual
                                 ? "it cannot be reached: " + std::string{base::to_string(outcome)}
                                 : "the reference is empty";
    (void)self.deliver(
        control_envelope(Control::terminated, self.id(), Ending{actual, reason, text}));
  }
}

void Watchers::unwatch(const AnyRef& self, const AnyRef& actor) {
  const AnyRef actual = actual_of(actor);
  if (watched_.find(actual) != nullptr) {
    watched_.erase(actual);
    (void)actual.deliver(control_envelope(Control::unwatch, actual.id(), WatchOrder{self}));
  }
}

std::optional<Terminated> Watchers::take_notice(const Ending& ending) {
  const AnyRef* as_given = watched_.find(ending.actor);
  if (as_given == nullptr) {
    return std::nullopt;
  }
  Terminated notice{*as_given, ending.reason, ending.text};
  watched_.erase(ending.actor);
  return notice;
}

bool Watchers::is_only_subscribed() const {
  bool has_other = !watched_.is_empty();
  watchers_.for_each([&has_other](const AnyRef& watcher, const Nothing&) {
    has_other = has_other || !watcher || !watcher.sink()->system().is_relay(watcher);
  });
  return !has_other;
}

void Watchers::end(const Ending& ending) const {
  watched_.for_each([&](const AnyRef& watched, const AnyRef&) {
    (void)watched.deliver(
        control_envelope(Control::unwatch, watched.id(), WatchOrder{ending.actor}));
  });
  watchers_.for_each([&](const AnyRef& watcher, const Nothing&) {
    (void)watcher.deliver(control_envelope(Control::terminated, watcher.id(), Ending{ending}));
  });
}

}  // namespace troupe::actors
