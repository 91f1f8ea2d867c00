#include "actors/activation.hpp"

#include "actors/cell/actor_cell.hpp"

namespace troupe::actors {

Activation Activation::current() {
  return Activation{ActorCell::current()};
}

base::ActorId Activation::id() const {
  return cell_->id();
}

}  // namespace troupe::actors
