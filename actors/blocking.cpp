#include "actors/blocking.hpp"

#include <memory>
#include <stdexcept>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/system/blocking_calls.hpp"

namespace troupe::actors {

detail::StartedCall detail::start_blocking(std::unique_ptr<BlockingFunction> function,
                                           base::Duration timeout) {
  const ActorCell* const cell = ActorCell::current();
  if (cell == nullptr) {
    throw std::logic_error{
        "blocking() outside of an actor: this thread can call the function itself"};
  }
  ActorSystem& system = cell->system().handle();
  BlockingCalls& calls = system.blocking_calls();
  return {&calls, &system.requests(), calls.start(std::move(function), timeout)};
}

}  // namespace troupe::actors
