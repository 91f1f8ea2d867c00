#include "actors/cell/parts/family.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"

namespace troupe::actors {

Family::~Family() {
  system().timers().cancel(stop_timer_);
}

SystemCore& Family::system() const {
  return parent_.system();
}

ActorCell& Family::cell(std::uint32_t index) const {
  return system().cell(index);
}

/// Visits the child that was started last first. `function` must not change the ring.
template <class Function>
void Family::visit(Function&& function) const {
  if (is_empty()) {
    return;
  }
  std::uint32_t index = last_;
  do {
    ActorCell& child = cell(index);
    index = child.links().previous;
    function(child);
  } while (index != last_);
}

std::vector<base::ActorId> Family::children() const {
  std::vector<base::ActorId> ids;
  visit([&](const ActorCell& child) { ids.push_back(child.last_id()); });
  return ids;
}

void Family::add(ActorCell& child) {
  const std::uint32_t index = child.index();
  ChildLinks& links = child.links();
  if (is_empty()) {
    links.next = index;
    links.previous = index;
  } else {
    ChildLinks& last = cell(last_).links();
    links.next = last.next;
    links.previous = last_;
    cell(last.next).links().previous = index;
    last.next = index;
  }
  last_ = index;
}

void Family::remove(ActorCell& child) {
  const ChildLinks& links = child.links();
  if (links.next == child.index()) {
    last_ = ChildLinks::none;
    return;
  }
  cell(links.next).links().previous = links.previous;
  cell(links.previous).links().next = links.next;
  if (last_ == child.index()) {
    last_ = links.previous;
  }
}

// Children come.

bool Family::adopt(ActorCell& child) {
  std::uint32_t newest = adopted_.load(std::memory_order_relaxed);
  do {
    if (newest == closed) {
      return false;
    }
    child.links().next = newest;
    // pairs with the acquire in collect()
  } while (!adopted_.compare_exchange_weak(newest, child.index(), std::memory_order_release,
                                           std::memory_order_relaxed));
  return true;
}

/// In the order of their start. The stack has the newest child first.
void Family::add_adopted(std::uint32_t newest) {
  std::uint32_t oldest = ChildLinks::none;
  while (newest != ChildLinks::none) {
    const std::uint32_t older = std::exchange(cell(newest).links().next, oldest);
    oldest = std::exchange(newest, older);
  }
  while (oldest != ChildLinks::none) {
    ActorCell& child = cell(oldest);
    oldest = child.links().next;
    add(child);
  }
}

// Children end.

void Family::leave(ActorCell& child) {
  SystemCore& system = child.system();
  const std::uint32_t parent_index =
      child.links().parent.exchange(ChildLinks::ended, std::memory_order_acq_rel);
  if (parent_index == ChildLinks::released) {
    system.cells().give_back(child);
    return;
  }
  ActorCell& parent = system.cell(parent_index);
  // After the push, the parent may end, and the child's cell may get another actor.
  const base::ActorId parent_id = parent.id();
  if (parent.family().push_ended(child)) {
    parent.push_control(control_envelope(Control::children_ended, parent_id, Call{}));
  }
}

/// Returns true if the parent must be told.
bool Family::push_ended(ActorCell& child) {
  static_assert(CellTable::cells_max <= ended_index_mask);
  std::uint32_t before = ended_.load(std::memory_order_relaxed);
  std::uint32_t count = 0;
  std::uint32_t after = 0;
  do {
    // Indexes are stored plus one. For an empty stack, this gives ChildLinks::none.
    child.links().next_ended = (before & ended_index_mask) - 1;
    count = std::min(((before & ~awaited_bit) >> ended_count_shift) + 1, 255U);
    after = (before & awaited_bit) | (count << ended_count_shift) | (child.index() + 1);
    // pairs with the acquire in collect()
  } while (!ended_.compare_exchange_weak(before, after, std::memory_order_acq_rel,
                                         std::memory_order_relaxed));
  return ((before & awaited_bit) != 0 && count == 1) || count == ended_max;
}

void Family::collect() {
  std::uint32_t next = ChildLinks::none;
  if ((ended_.load(std::memory_order_relaxed) & ended_index_mask) != 0) {
    next = (ended_.fetch_and(awaited_bit, std::memory_order_acquire) & ended_index_mask) - 1;
  }
  // Only now, because an ended child may still be among the adopted ones.
  if (adopted_.load(std::memory_order_relaxed) < closed) {
    add_adopted(adopted_.exchange(ChildLinks::none, std::memory_order_acquire));
  }
  while (next != ChildLinks::none) {
    ActorCell& child = cell(next);
    next = child.links().next_ended;
    remove(child);
    system().cells().give_back(child);
  }
}

// The parent stops them.

void Family::stop() {
  ended_.fetch_or(awaited_bit, std::memory_order_acq_rel);
  collect();
  if (close()) {
    return;
  }
  if (stops_in_order_) {
    stop_last();
    return;
  }
  stop_began_ = system().clock().now();
  visit([](ActorCell& child) { SystemCore::stop({child, child.last_id()}); });
  arm_stop_timer();
}

/// Returns true if no child is left. From then on adopt() takes none.
bool Family::close() {
  while (is_empty()) {
    std::uint32_t newest = ChildLinks::none;
    if (adopted_.compare_exchange_strong(newest, closed, std::memory_order_acq_rel) ||
        newest == closed) {
      return true;
    }
    collect();
  }
  return false;
}

void Family::stop_last() {
  ActorCell& child = cell(last_);
  stopping_ = child.last_id();
  stop_began_ = system().clock().now();
  SystemCore::stop({child, stopping_});
  arm_stop_timer();
}

bool Family::go_on_stopping() {
  if (close()) {
    system().timers().cancel(std::exchange(stop_timer_, 0));
    return false;
  }
  if (stops_in_order_ && cell(last_).last_id() != stopping_) {
    stop_last();
  }
  return true;
}

/// For the first stop_timeout that passes.
void Family::arm_stop_timer() {
  std::uint32_t timeout_ms = stop_timeout_never;
  if (stops_in_order_) {
    timeout_ms = cell(last_).links().stop_timeout_ms;
  } else {
    visit([&](ActorCell& child) {
      timeout_ms = std::min(timeout_ms, child.links().stop_timeout_ms);
    });
  }
  system().timers().cancel(std::exchange(stop_timer_, 0));
  if (timeout_ms != stop_timeout_never) {
    stop_timer_ = system().timers().add(
        stop_began_ + std::chrono::milliseconds{timeout_ms},
        [&parent = parent_, id = parent_.id()] {
          parent.push_control(control_envelope(Control::children_overdue, id, Call{}));
        });
  }
}

void Family::kill_overdue() {
  collect();
  const base::Duration waited = system().clock().now() - stop_began_;
  for (const base::ActorId id : children()) {
    ActorCell& child = cell(static_cast<std::uint32_t>(id.value));
    const std::uint32_t timeout_ms = child.links().stop_timeout_ms;
    const bool was_asked = !stops_in_order_ || id == stopping_;
    const bool is_overdue = was_asked && timeout_ms != stop_timeout_never &&
                            waited >= std::chrono::milliseconds{timeout_ms};
    if (is_overdue && kill(child)) {
      base::log(base::LogLevel::error, "actors",
                "actor {} did not end within its stop_timeout, and is killed", id.value);
    }
  }
  if (!stops_in_order_ && !is_empty()) {
    arm_stop_timer();
  }
}

void Family::kill_all() {
  ended_.fetch_or(awaited_bit, std::memory_order_acq_rel);
  collect();
  for (const base::ActorId child : children()) {
    kill(cell(static_cast<std::uint32_t>(child.value)));
  }
  system().timers().cancel(std::exchange(stop_timer_, 0));
}

/// Returns false if the child is just ending. collect() finds it then.
bool Family::kill(ActorCell& child) {
  const base::ActorId id = child.last_id();
  std::uint32_t parent = parent_.index();
  if (child.links().parent.load(std::memory_order_acquire) != parent) {
    return false;
  }
  remove(child);  // before the cell can get another actor
  if (!child.links().parent.compare_exchange_strong(parent, ChildLinks::released,
                                                    std::memory_order_acq_rel)) {
    add(child);
    return false;
  }
  child.push_control(control_envelope(Control::kill, id, Call{}));
  return true;
}

}  // namespace troupe::actors
