#include "actors/cell/parts/idle_timer.hpp"

#include <stdexcept>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/system_core.hpp"

namespace troupe::actors {

void IdleTimer::start(Actor& actor, base::Duration idle_max) {
  if (cell_.type().receive_timeout == nullptr) {
    throw std::logic_error{"set_receive_timeout() wants a handler `on(const ReceiveTimeout&)`"};
  }
  stop();
  if (idle_max > base::Duration{0}) {
    actor_ = &actor;
    idle_max_ = idle_max;
    handler_ended();
    arm(idle_max);
  }
}

void IdleTimer::stop() {
  ++round_;
  idle_max_ = base::Duration{0};
  is_told_ = false;
  if (const Timers::Id timer = std::exchange(timer_, 0)) {
    (void)cell_.system().timers().cancel(timer);
  }
}

void IdleTimer::message_came() {
  if (std::exchange(is_told_, false)) {
    arm(idle_max_);
  }
}

void IdleTimer::handler_ended() {
  if (idle_max_ > base::Duration{0}) {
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
  if (cell_.is_busy()) {
    handler_ended();  // a message is being handled, or soon will be
  }
  const base::Duration left = base::later(idle_since_, idle_max_) - cell_.system().clock().now();
  if (left > base::Duration{0}) {
    arm(left);
    return;
  }
  timer_ = 0;
  is_told_ = true;
  cell_.type().receive_timeout(*actor_);
}

}  // namespace troupe::actors
