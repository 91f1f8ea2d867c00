#include "node/migration/drain_pacer.hpp"

#include <algorithm>
#include <utility>

#include "base/log.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration pace_interval = std::chrono::microseconds{200};
/// A long handler does not hold up the next step for longer.
constexpr base::Duration pace_wait_max = std::chrono::milliseconds{100};

}  // namespace

void DrainPacer::choose(const std::function<bool(const std::string&)>& is_exempt) {
  if (catalog_.activations().size() <= at_once_max) {
    return;
  }
  for (const auto& [name, slot] : catalog_.slots()) {
    if (!slot.is_single && catalog_.epoch_of(name) != 0 && !is_exempt(slot.kind)) {
      waiting_[name];
    }
  }
}

void DrainPacer::close(const registry::StopHere& order) {
  const auto found = waiting_.find(order.name);
  const registry::Record* record = claims_.cluster().find(order.name);
  if (found != waiting_.end() && record != nullptr && record->epoch == order.epoch &&
      record->holder == system_.node()) {
    found->second = order;
  } else {
    keeper_.close(order);
  }
}

Task<> DrainPacer::run(base::TimePoint end) {
  while (!waiting_.empty() && tasks_.now() < end) {
    const std::string slot = waiting_.begin()->first;
    const bool is_large = co_await put_slot_to_sleep(slot, end);
    const bool is_moving = end_turn(slot);
    // Each node has work for each name of a slot that moves, so large slots move one at a time.
    const base::TimePoint limit = tasks_.now() + pace_wait_max;
    do {
      co_await tasks_.delay(pace_interval);
    } while (is_large && is_moving && !has_moved(slot) && tasks_.now() < limit);
  }
  if (!waiting_.empty()) {
    base::log(base::LogLevel::warn, "node",
              "half of the drain's time is over, so {} actors stop together and their messages "
              "wait; a longer --drain-timeout avoids that",
              catalog_.activations().size());
  }
  while (!waiting_.empty()) {
    end_turn(std::string{waiting_.begin()->first});
  }
}

Task<bool> DrainPacer::put_slot_to_sleep(std::string slot, base::TimePoint end) {
  std::string last;
  for (int slices = 0;; ++slices) {
    const Catalog::Slot* held = catalog_.find_slot(slot);
    if (held == nullptr || held->names.empty() || held->names.back().get() <= last ||
        tasks_.now() >= end) {
      co_return slices > 1;
    }
    auto next = std::ranges::upper_bound(held->names, last, std::less<std::string>{});
    const auto stop = std::ranges::next(next, std::ptrdiff_t{slice_size}, held->names.end());
    const Signal slice{tasks_};
    for (const auto token = slice.token(); next != stop; ++next) {
      if (const base::ActorId actor = catalog_.actor_that_may_sleep(last = *next)) {
        put_to_sleep(last, actor, token);
      }
    }
    co_await tasks_.delay(pace_interval);
    co_await slice.wait(tasks_.now() + pace_wait_max);
  }
}

/// No coroutine, because this runs for nearly all actors of a large node.
void DrainPacer::put_to_sleep(const std::string& name, base::ActorId actor,
                              const std::shared_ptr<void>& slice) {
  system_.run_in_turn(actor, [this, name, actor, slice] {
    const auto self = actors::Activation::current();
    if (self.pin() != actors::Tie::none || self.mailbox().messages > 0) {
      return;
    }
    self.hold();
    tasks_.post([this, name, actor, slice] {
      // In a slot that has closed meanwhile, ActorDrain ends the actor.
      const auto found = catalog_.activations().find(name);
      if (found != catalog_.activations().end() && found->second.actor == actor &&
          catalog_.epoch_of(*found->second.slot) != 0) {
        catalog_.hand_over(name);
      }
    });
  });
}

bool DrainPacer::end_turn(const std::string& slot) {
  const std::optional<registry::StopHere> order = std::move(waiting_.extract(slot).mapped());
  if (order) {
    keeper_.close(*order);
  }
  return order.has_value();
}

bool DrainPacer::has_moved(const std::string& slot) const {
  const registry::Record* record = claims_.cluster().find(slot);
  return record == nullptr ||
         (record->holder != system_.node() && record->state != registry::NameState::starting);
}

}  // namespace troupe::node
