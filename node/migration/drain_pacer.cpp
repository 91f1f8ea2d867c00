#include "node/migration/drain_pacer.hpp"

#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"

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

void DrainPacer::start(base::TimePoint end, std::function<void()> done) {
  end_ = end;
  done_ = std::move(done);
  step();
}

void DrainPacer::step() {
  if (claims_.is_closed()) {
    return;
  }
  const base::TimePoint now = system_.clock().now();
  if (now >= end_ && !waiting_.empty()) {
    base::log(base::LogLevel::warn, "node",
              "half of the drain's time is over, so {} actors stop together and their messages "
              "wait; a longer --drain-timeout avoids that",
              catalog_.activations().size());
    while (!waiting_.empty()) {
      end_turn();
    }
  }
  if (waiting_.empty()) {
    std::exchange(done_, nullptr)();
    return;
  }
  if (is_last_step_over() || now >= stepped_at_ + pace_wait_max) {
    stepped_at_ = now;
    last_closed_.clear();
    slice_.clear();
    const std::vector<std::string> names = next_slice();
    if (names.empty()) {
      end_turn();
    } else {
      put_to_sleep(names);
    }
  }
  run_after(system_, pace_interval, [this] { step(); });
}

bool DrainPacer::is_last_step_over() {
  const registry::Record* closed = claims_.cluster().find(last_closed_);
  const bool is_moving = closed != nullptr && (closed->holder == system_.node() ||
                                               closed->state == registry::NameState::starting);
  return slice_.are_answered() && !is_moving;
}

std::vector<std::string> DrainPacer::next_slice() {
  std::vector<std::string> names;
  if (const Catalog::Slot* slot = catalog_.find_slot(waiting_.begin()->first)) {
    for (auto at = std::upper_bound(slot->names.begin(), slot->names.end(), last_name_,
                                    std::less<std::string>{});
         at != slot->names.end() && names.size() < slice_size; ++at) {
      names.push_back(last_name_ = *at);
    }
  }
  return names;
}

void DrainPacer::put_to_sleep(const std::vector<std::string>& names) {
  ++slices_;
  for (const std::string& name : names) {
    const base::ActorId actor = catalog_.actor_that_may_sleep(name);
    if (!actor) {
      continue;
    }
    slice_.add(actor);
    system_.run_in_turn(actor, [this, name, actor] {
      actors::ActorCell& cell = *actors::ActorCell::current();
      const bool may_sleep = cell.tie() == actors::Tie::none && cell.queued() == 0;
      if (may_sleep) {
        cell.defer_messages();
      }
      loop_.post([this, name, actor, may_sleep] {
        slice_.note_answer(actor);
        // In a slot that has closed meanwhile, Drainer ends the actor.
        const auto found = catalog_.activations().find(name);
        if (may_sleep && found != catalog_.activations().end() && found->second.actor == actor &&
            catalog_.epoch_of(*found->second.slot) != 0) {
          catalog_.hand_over(name);
        }
      });
    });
  }
}

void DrainPacer::end_turn() {
  const auto turn = waiting_.extract(waiting_.begin());
  last_name_.clear();
  const bool was_large = std::exchange(slices_, 0) > 1;
  if (const std::optional<registry::StopHere>& order = turn.mapped()) {
    // Each node has work for each name of a slot that moves, so large slots move one at a time.
    last_closed_ = was_large ? turn.key() : "";
    keeper_.close(*order);
  }
}

}  // namespace troupe::node
