#include "actors/cell/cell_parts.hpp"

#include "actors/jobs/dispatcher.hpp"

namespace troupe::actors {

ActorCell::Parts::Rare::Rare() = default;
ActorCell::Parts::Rare::~Rare() = default;

ActorCell::Parts::Rare& ActorCell::Parts::use_rare() {
  if (!rare_part) {
    rare_part = std::make_unique<Rare>();
  }
  return *rare_part;
}

const ActorCell::Parts::Rare& ActorCell::Parts::unused_rare() {
  static const Rare* const unused = new Rare;  // actors may outlive static objects
  return *unused;
}

ActorTimers& ActorCell::Parts::use_timers(ActorCell& cell) {
  std::optional<ActorTimers>& timers = use_rare().timers;
  if (!timers) {
    timers.emplace(cell.ref());
  }
  return *timers;
}

Stash& ActorCell::Parts::use_stash() {
  if (!stash) {
    stash = std::make_unique<Stash>();
  }
  return *stash;
}

Interceptor& ActorCell::Parts::use_interceptor(ActorCell& cell) {
  if (!interceptor) {
    interceptor = std::make_unique<Interceptor>(cell, cell.type());
    cell.set_type(Interceptor::type_for(cell.type()));
  }
  return *interceptor;
}

}  // namespace troupe::actors
