#include "actors/cell/parts/actor_timers.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/system/control.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

std::uint64_t ActorTimers::add(base::Duration delay, base::Duration interval, MessageMaker maker) {
  const std::uint64_t number = ++last_;
  timers_.emplace(number, Timer{0, {}, interval, std::move(maker)});
  arm(number, base::later(actor_.sink()->system().clock().now(), delay));
  return number;
}

void ActorTimers::queue(MessageBlock& message, InHand timer) {
  queued_.insert(timer.number);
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
  if (!queued_.contains(number)) {
    Envelope message = found->second.maker();
    queue(*message,
          {number, found->second.interval > base::Duration{0} ? Source::every : Source::after});
    // The first tick follows what a stored actor has told itself. Later ones do not wait for its
    // store, which would set their pace.
    StoredActor* const stored = ActorCell::current_stored();
    message->is_accepted = true;  // each timer has at most one, so it may pass the mailbox's bound
    if (!std::exchange(found->second.has_ticked, true) && stored != nullptr) {
      stored->keeper().send_tick(actor_, std::move(message));
    } else if (actor_.deliver(std::move(message)) == base::Outcome::mailbox_full) {
      // NOLINTNEXTLINE(bugprone-use-after-move): a refused message stays with the caller
      put_aside(*actor_.sink()->local_cell(), std::move(message));
    }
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

void ActorTimers::put_aside(ActorCell& cell, Envelope message) {
  const base::ActorId actor = message->target;
  const Call put{[&cell, tick = std::make_shared<Envelope>(std::move(message))] {
    cell.parts().use_stash().put_next(std::move(*tick));
  }};
  cell.push_control(control_envelope(Control::call, actor, put));
}

void ActorTimers::mark_stashed(MessageBlock& message) {
  if (in_hand_.number != 0) {
    queue(message, in_hand_);
  }
}

void ActorTimers::cancel(std::uint64_t number) {
  queued_.erase(number);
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
