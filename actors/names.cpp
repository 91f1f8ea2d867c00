#include "actors/names.hpp"

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/system_core.hpp"
#include "actors/rules/name_rule.hpp"
#include "base/wire/record.hpp"

namespace troupe::actors {

void Names::check_start(const std::string& name) {
  // A key may end in a slash, as a URL does. Only the nodes know where in such a name it begins.
  const bool may_have_key =
      name.size() <= base::record_name_bytes_max && name.find('/') + 1 < name.size();
  if (const std::string rule = broken_key_rule(name); !rule.empty() && !may_have_key) {
    throw Refusal{"start() fails: " + rule, base::Errc::invalid_argument};
  }
}

}  // namespace troupe::actors

namespace troupe::actors::detail {

struct Subscribed::State {
  base::Duration timeout{};
  bool has_joined = false;
  Suspension waiting;
  Timers::Id timer = 0;
};

Subscribed::Subscribed(base::Duration timeout) : state_(std::make_shared<State>()) {
  state_->timeout = timeout;
}

std::function<void()> Subscribed::on_joined() const {
  return ActorCell::current()->in_turn([state = state_] {
    state->has_joined = true;
    if (state->waiting) {
      (void)ActorCell::current()->system().timers().cancel(state->timer);
      state->waiting.resume();
    }
  });
}

bool Subscribed::await_ready() const {
  return state_->has_joined;
}

void Subscribed::await_suspend(std::coroutine_handle<> waiting) const {
  state_->waiting = Suspension::of_current_actor(waiting);
  state_->timer = ActorCell::current()->call_later(
      state_->timeout, [suspension = state_->waiting] { suspension.resume(); });
}

base::Outcome Subscribed::await_resume() const {
  return state_->has_joined ? base::Outcome::accepted : base::Outcome::expired;
}

}  // namespace troupe::actors::detail
