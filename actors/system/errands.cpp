#include "actors/system/errands.hpp"

#include <utility>

#include "actors/cell/actor_cell.hpp"

namespace troupe::actors {

void Errands::run(std::function<void()> function) {
  if (ActorCell::current() != nullptr) {
    ActorCell::call_outside(function);
    return;
  }
  Errand* errand = nullptr;
  {
    base::MutexLock lock{mutex_};
    errand = &waiting_.emplace_front(*this, std::move(function));
    errand->place = waiting_.begin();
  }
  scheduler_.schedule(*errand);
}

Runnable::After Errands::Errand::run(Turn) {
  ActorCell::call_outside(function);
  std::list<Errand> done;  // destroyed after the lock is released, because it may run user code
  base::MutexLock lock{all.mutex_};
  done.splice(done.begin(), all.waiting_, place);
  return After::idle;
}

void Errands::drop() {
  std::list<Errand> dropped;
  base::MutexLock lock{mutex_};
  dropped.swap(waiting_);
}

}  // namespace troupe::actors
