#include "actors/cell/parts/actor_timers.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/control.hpp"
#include "actors/cell/system_core.hpp"

namespace troupe::actors {

std::uint64_t ActorTimers::add(base::Duration delay, base::Duration interval, MessageMaker maker) {
  const std::uint64_t number = ++last_;
  timers_.emplace(number, Timer{0, {}, interval, std::move(maker)});
  arm(number, base::later(actor_.sink()->system().clock().now(), delay));
  return number;
}

void ActorTimers::mark(MessageBlock& message, InHand timer) const {
  message.control = static_cast<std::uint8_t>(timer.source);
  message.set_reply({nullptr, {timer.number}});
  message.target = message.sender = actor_.id();
}

void ActorTimers::arm(std::uint64_t number, base::TimePoint due) {
  Timer& timer = timers_.at(number);
  timer.due = due;
  timer.id = actor_.sink()->system().timers().add(due, [this, actor = actor_, number] {
    (void)actor.deliver(
        control_envelope(Control::call, actor.id(), Call{[this, number] { send(number); }}));
  });
}

void ActorTimers::send(std::uint64_t number) {
  const auto found = timers_.find(number);
  if (found == timers_.end()) {
    return;
  }
  // Otherwise an actor that is slower than its timer would never reach its other messages.
  if (!found->second.is_queued) {
    Envelope message = found->second.maker();
    mark(*message,
         {number, found->second.interval > base::Duration{0} ? Source::every : Source::after});
    // The first tick follows what a stored actor has told itself. Later ones do not wait for its
    // store, which would set their pace.
    const bool is_delivered = std::exchange(found->second.has_ticked, true) &&
                              actor_.deliver(std::move(message)) == base::Outcome::accepted;
    found->second.is_queued =
        is_delivered || actor_.post(std::move(message)) == base::Outcome::accepted;
  }
  const base::TimePoint due = found->second.due;
  const base::Duration interval = found->second.interval;
  if (interval <= base::Duration{0}) {
    timers_.erase(found);
    return;
  }
  const base::TimePoint now = actor_.sink()->system().clock().now();
  const base::Duration passed = std::max(now - due, base::Duration{0});
  arm(number, base::later(due + interval * (passed / interval), interval));
}

bool ActorTimers::note_taken(std::uint64_t number) {
  if (const auto found = timers_.find(number); found != timers_.end()) {
    found->second.is_queued = false;
  }
  return number > outdated_;
}

void ActorTimers::mark_stashed(MessageBlock& message) {
  if (in_hand_.number != 0) {
    message.control = static_cast<std::uint8_t>(in_hand_.source);
    message.set_reply({nullptr, {in_hand_.number}});
  }
  if (const auto found = timers_.find(in_hand_.number); found != timers_.end()) {
    found->second.is_queued = true;
  }
}

void ActorTimers::cancel(std::uint64_t number) {
  const auto found = timers_.find(number);
  if (found != timers_.end()) {
    actor_.sink()->system().timers().cancel(found->second.id);
    timers_.erase(found);
  }
}

void ActorTimers::cancel_all() {
  for (const auto& [number, timer] : timers_) {
    actor_.sink()->system().timers().cancel(timer.id);
  }
  timers_.clear();
}

}  // namespace troupe::actors
