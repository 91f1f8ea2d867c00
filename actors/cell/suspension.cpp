#include "actors/coroutine/suspension.hpp"

#include <stdexcept>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/turn_clock.hpp"
#include "actors/coroutine/pause.hpp"
#include "actors/system/simulation.hpp"

namespace troupe::actors {

namespace {

[[noreturn]] void throw_outside_of_actor() {
  throw std::logic_error{"co_await outside of an actor: use get() or a blocking variant"};
}

}  // namespace

Suspension Suspension::of_current_actor(std::coroutine_handle<> waiting) {
  ActorCell* cell = ActorCell::current();
  if (cell == nullptr) [[unlikely]] {
    throw_outside_of_actor();
  }
  Suspension suspension;
  suspension.cell_ = cell;
  suspension.actor_ = cell->id();
  auto& suspended = cell->parts().suspended;
  if (!suspended) [[unlikely]] {
    suspended = std::make_unique<SuspendedCoroutines>();
    const auto& tasks = cell->parts().tasks;
    suspended->begin_task(tasks.empty() ? 0 : tasks.back().number);
  }
  suspension.token_ = suspended->add(waiting);
  return suspension;
}

void Suspension::check_may_block(std::string_view what) {
  const ActorCell* cell = ActorCell::current();
  if (cell != nullptr && !cell->may_block()) {
    throw std::logic_error{cell->would_block(what)};
  }
}

void Suspension::block_thread(std::string_view what,
                              const std::function<bool(base::Duration)>& block,
                              base::Duration timeout) {
  if (Simulation* const simulation = timeout > base::Duration{0} ? Simulation::current() : nullptr) {
    simulation->wait_for_anybody(what, block, timeout);
  } else {
    (void)block(timeout);
  }
}

bool Suspension::pause_if_due(std::coroutine_handle<> running) {
  if (ActorCell::current() == nullptr ||
      (TurnClock::charge() < Turn{}.messages_max && !TurnClock::current().is_over())) {
    return false;
  }
  const Suspension pause = of_current_actor(running);
  pause.cell_->parts().suspended->note_pause();
  pause.resume();
  return true;
}

void Suspension::mark_idle() const {
  cell_->parts().suspended->mark(token_, SuspendedCoroutines::InDrain::idle);
}

void Suspension::resume() const {
  if (cell_ == nullptr || !cell_->exists()) {
    return;
  }
  cell_->push_control(control_envelope(Control::resume, actor_, Wake{token_}));
}

base::TimePoint detail::current_time() {
  if (ActorCell::current() == nullptr) {
    throw_outside_of_actor();
  }
  return ActorCell::current()->system().clock().now();
}

bool detail::Pause::await_suspend(std::coroutine_handle<> waiting) {
  if (duration_ <= base::Duration::zero()) {
    return Suspension::pause_if_due(waiting);
  }
  limit(Suspension::of_current_actor(waiting));
  return true;
}

void detail::Pause::limit(const Suspension& wait) {
  SystemCore& system = ActorCell::current()->system();
  timers_ = &system.timers();
  timer_ = timers_->add(base::later(system.clock().now(), duration_),
                        [wait] { wait.resume(); });
}

void detail::Pause::cancel() {
  (void)timers_->cancel(std::exchange(timer_, 0));
}

}  // namespace troupe::actors
