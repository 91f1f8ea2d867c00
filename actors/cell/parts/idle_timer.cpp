#include "actors/cell/parts/idle_timer.hpp"

#include <stdexcept>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

void IdleTimer::start(Actor& actor, base::Duration idle_max, ReceiveTimeoutOptions options) {
  if (cell_.type().receive_timeout == nullptr) {
    throw std::logic_error{"set_receive_timeout() wants a handler `on(const ReceiveTimeout&)`"};
  }
  stop();
  if (idle_max > base::Duration{0}) {
    actor_ = &actor;
    idle_max_ = idle_max;
    ignores_timers_ = options.ignores_timers;
    handler_ended();
    arm(idle_max);
  }
}

void IdleTimer::stop() {
  ++round_;
  idle_max_ = base::Duration{0};
  is_told_ = ignores_timers_ = is_last_message_ignored_ = false;
  if (const Timers::Id timer = std::exchange(timer_, 0)) {
    (void)cell_.system().timers().cancel(timer);
  }
}

void IdleTimer::message_came() {
  if (ignores_timers_) {
    const auto& timers = cell_.parts().rare().timers;
    is_last_message_ignored_ = timers && timers->has_one_in_hand();
  }
  if (!is_last_message_ignored_ && std::exchange(is_told_, false)) {
    arm(idle_max_);
  }
}

void IdleTimer::handler_ended() {
  if (idle_max_ > base::Duration{0} && !is_last_message_ignored_) {
    idle_since_ = cell_.system().clock().now();
  }
}

void IdleTimer::arm(base::Duration delay) {
  timer_ = cell_.call_later(delay, [this, round = round_] {
    if (round == round_) {
      look();
    }
  });
}

void IdleTimer::look() {
  if (cell_.is_busy() && ignores_timers_) {
    // An actor with slow ticks is always busy. So decide behind all messages that wait now.
    const auto decide = [this, round = round_] {
      if (round != round_) {
        return;
      }
      // A notice overtakes unstashed messages, and those that a drain holds back.
      if (const auto& parts = cell_.parts();
          parts.is_held() || (parts.stash && parts.stash->has_next())) {
        arm(idle_max_);
      } else {
        tell_if_idle();
      }
    };
    cell_.notices().add_behind_all(decide);
    return;
  }
  if (cell_.is_busy()) {
    handler_ended();  // a message is being handled, or soon will be
  }
  tell_if_idle();
}

void IdleTimer::tell_if_idle() {
  const base::Duration left = base::later(idle_since_, idle_max_) - cell_.system().clock().now();
  if (left > base::Duration{0}) {
    arm(left);
    return;
  }
  timer_ = 0;
  is_told_ = true;
  const HandlerScope::Notice scope{"ReceiveTimeout"};
  cell_.type().receive_timeout(*actor_);
}

}  // namespace troupe::actors
