#include "actors/cell/parts/interceptor.hpp"

#include <map>

#include "actors/cell/cell_parts.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

struct Interceptor::Type : ActorType {
  const ActorType& own;
};

/// One copy for each type. Never freed, because other threads may read the type's name.
const Interceptor::Type& Interceptor::type_for(const ActorType& own) {
  static base::Mutex mutex;
  static auto* types = new std::map<const ActorType*, std::unique_ptr<Type>>;
  base::MutexLock lock{mutex};
  std::unique_ptr<Type>& type = (*types)[&own];
  if (!type) {
    type.reset(new Type{own, own});
    type->dispatch = [](Actor& actor, ActorCell& cell, MessageBlock& block) {
      return cell.parts().interceptor->dispatch(actor, block);
    };
  }
  return *type;
}

Interceptor::Interceptor(ActorCell& cell)
    : cell_(cell), type_(type_for(cell.type())), idle_timer_(cell) {}

const ActorType& Interceptor::type() const {
  return type_;
}

void Interceptor::set_behaviour(std::unique_ptr<BehaviourBase> behaviour) {
  behaviour_ = std::move(behaviour);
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
  return type_.own.dispatch(actor, cell_, block);
}

void Interceptor::reset() {
  behaviour_.reset();
  idle_timer_.stop();
}

}  // namespace troupe::actors
