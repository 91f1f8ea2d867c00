#include "actors/names.hpp"

#include "actors/cell/actor_cell.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/system/simulation.hpp"
#include "actors/system/system_core.hpp"
#include "base/wire/record.hpp"

namespace troupe::actors {

void Names::check_started_name(const std::string& name, bool has_key) const {
  // A key may end in a slash, as a URL does.
  if (name.size() > base::record_name_bytes_max ||
      (name.ends_with('/') && !has_key && key_of(name).empty())) {
    throw Refusal{"start() fails: " + broken_key_rule(name), base::Errc::invalid_argument};
  }
  if (Simulation* const simulation = Simulation::current()) {
    simulation->note_start(name);
  }
}

}  // namespace troupe::actors

namespace troupe::actors::detail {

struct Subscribed::State {
  bool has_joined = false;
  Suspension waiting;
};

Subscribed::Subscribed(base::Duration timeout)
    : state_(std::make_shared<State>()), timeout_(timeout) {}

std::function<void()> Subscribed::on_joined() const {
  return ActorCell::current()->in_turn([state = state_] {
    state->has_joined = true;
    state->waiting.resume();
  });
}

bool Subscribed::await_ready() const {
  return state_->has_joined;
}

void Subscribed::await_suspend(std::coroutine_handle<> waiting) const {
  state_->waiting = Suspension::of_current_actor(waiting);
  timeout_.limit(state_->waiting);
}

base::Outcome Subscribed::await_resume() const {
  return state_->has_joined ? base::Outcome::accepted : base::Outcome::expired;
}

}  // namespace troupe::actors::detail
