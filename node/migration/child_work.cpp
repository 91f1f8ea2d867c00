#include "node/migration/child_work.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node {

void ChildWork::add(const std::vector<base::ActorId>& children) {
  for (const base::ActorId child : children) {
    children_.try_emplace(child);
  }
}

void ChildWork::inspect(const std::vector<base::ActorId>& children, base::Duration waited) {
  add(children);
  const bool was_busy = count() > 0;
  std::erase_if(children_,
                [this](const auto& child) { return system_.cell_of(child.first) == nullptr; });
  for (auto& [actor, child] : children_) {
    child.times_idle = was_busy ? 0 : child.times_idle;
    if (!std::exchange(child.is_asked, true)) {
      ask(actor, waited);
    }
  }
}

void ChildWork::ask(base::ActorId actor, base::Duration waited) {
  const auto look = [self = shared_from_this(), actor, waited] {
    actors::ActorCell& cell = *actors::ActorCell::current();
    const auto open = cell.open_handlers(waited);
    const std::uint32_t work = cell.queued() + std::max(open.coroutines, open.replies);
    self->loop_.post([self, actor, work, below = cell.children()] {
      self->add(below);
      Child& child = self->children_[actor];
      child = {.work = work, .times_idle = work == 0 ? child.times_idle + 1 : 0};
    });
  };
  system_.run_in_turn(actor, look);
}

bool ChildWork::is_done() const {
  return std::ranges::all_of(children_,
                             [](const auto& child) { return child.second.times_idle >= 2; });
}

std::uint32_t ChildWork::count() const {
  std::uint32_t sum = 0;
  for (const auto& [actor, child] : children_) {
    sum += child.work;
  }
  return sum;
}

std::vector<base::ActorId> ChildWork::busy_actors() const {
  std::vector<base::ActorId> busy;
  for (const auto& [actor, child] : children_) {
    if (child.work > 0) {
      busy.push_back(actor);
    }
  }
  return busy;
}

}  // namespace troupe::node
