#include "actors/cell/parts/interceptor.hpp"

#include <map>

#include "actors/cell/cell_parts.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// One copy for each type. Never freed, because other threads may read the type's name.
const ActorType& Interceptor::type_for(const ActorType& own) {
  static base::Mutex mutex;
  static auto* const types = new std::map<const ActorType*, ActorType>;
  ActorType copy = own;
  copy.dispatch = [](Actor& actor, ActorCell& cell, MessageBlock& block) {
    return cell.parts().interceptor->dispatch(actor, block);
  };
  const base::MutexLock lock{mutex};
  return types->try_emplace(&own, copy).first->second;
}

Handled Interceptor::dispatch(Actor& actor, MessageBlock& block) {
  // Also if the handler throws.
  struct AtEnd {
    IdleTimer& timer;
    ~AtEnd() { timer.handler_ended(); }
  };
  idle_timer_.message_came();
  const AtEnd at_end{idle_timer_};
  // The handler may replace its behaviour.
  if (const std::shared_ptr<BehaviourBase> behaviour = behaviour_) {
    const Handled handled = behaviour->dispatch(cell_, block);
    if (handled == Handled::suspended) {
      cell_.parts().tasks.back().behaviour = behaviour;
    }
    if (handled != Handled::not_understood) {
      return handled;
    }
  }
  return own_.dispatch(actor, cell_, block);
}

void Interceptor::reset() {
  behaviour_.reset();
  idle_timer_.stop();
}

}  // namespace troupe::actors
