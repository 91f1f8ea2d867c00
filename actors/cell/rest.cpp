#include <algorithm>
#include <set>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/durable/queue_news.hpp"
#include "actors/system/system_core.hpp"

// When an actor ends because it loses nothing by that: it has no work, or moves to another node.

namespace troupe::actors {

namespace {

/// An actor that has set its own idle time sleeps at most so much later.
constexpr base::Duration shared_look_interval = std::chrono::milliseconds{8};

}  // namespace

Tie ActorCell::tie() {
  if (family_) {
    family_->collect();
  }
  return type().state == nullptr ? Tie::memory
         : has_children()        ? Tie::children
         : parts_                ? parts_->tie(type().restores_on_start)
                                 : Tie::none;
}

Tie ActorCell::Parts::tie(bool is_restored, bool only_waits) const {
  const StateKeeper::Status state = stored->keeper().status();
  const bool is_at_work = !tasks.empty() || awaits_piped_reply() ||
                          (stash && !stash->is_empty()) || (state.is_pinned && !only_waits) ||
                          !rare().late_work.is_empty() || !rare().streams.is_empty() || holds != 0;
  const bool has_timer = !is_restored && rare().timers && !rare().timers->is_empty();
  const Watchers& watchers = rare().watchers;
  // Only an actor that fails over has promised that on_start() also sets its watches and its
  // receive timeout again. Its watchers have to expect its end at any time.
  const bool restores_all = is_restored && fails_over;
  const bool has_watch =
      !restores_all && (is_restored ? !watchers.is_only_subscribed() : !watchers.is_empty());
  const bool has_behaviour =
      interceptor && (restores_all ? interceptor->has_behaviour() : interceptor->is_in_use());
  const bool is_in_memory = stored->keeper().store() == nullptr && !state.is_empty;
  return is_at_work      ? Tie::work
         : is_in_memory  ? Tie::memory
         : has_timer     ? Tie::timer
         : has_watch     ? Tie::watch
         : has_behaviour ? Tie::behaviour
                         : Tie::none;
}

std::shared_ptr<void> ActorCell::late_work(ReplyAddress asker, base::TimePoint deadline) {
  if (!remembers() && epoch() == 0) {
    return {};
  }
  return parts_->use_rare().late_work.add({asker, deadline});
}

base::Duration ActorCell::idle_time() const {
  return is_dormant() ? std::min(parts_->idle_max, tied_look_min) : parts_->idle_max;
}

/// The actor runs. It may end once it has been idle for so long.
void ActorCell::watch_idle_time() {
  if (!parts_) {
    return;
  }
  const bool may_sleep = !crashed_ && idle_time() < base::Duration::max();
  if (may_sleep) {
    parts_->worked_at = system().clock().coarse_now();
  }
  if (parts_->idle_timer != 0) {
    // A look that comes too early only sets the next one. One that was due may have been dropped.
    if (const base::TimePoint now = system().clock().now();
        may_sleep && now < parts_->idle_timer_at &&
        parts_->idle_timer_at <= time_of_look(base::later(now, idle_time()))) {
      return;
    }
    (void)system().timers().cancel(std::exchange(parts_->idle_timer, 0));
  }
  if (may_sleep) {
    look_again_after(idle_time());
  }
}

void ActorCell::set_idle_time(base::Duration time, bool sleeps_while_waiting) {
  parts().sleeps_while_waiting = sleeps_while_waiting;
  parts_->sleeps_with_others = true;
  if (parts_->idle_max != base::Duration::max() && std::exchange(parts_->idle_max, time) != time) {
    watch_idle_time();
  }
}

/// Each end passes from a timer to a worker, to the cluster thread and back. Ends at the same time
/// share the waking of these threads.
base::TimePoint ActorCell::time_of_look(base::TimePoint earliest) const {
  const base::Duration past = earliest.time_since_epoch() % shared_look_interval;
  return parts_->sleeps_with_others ? base::later(earliest, shared_look_interval - past) : earliest;
}

void ActorCell::look_again_after(base::Duration delay) {
  // As call_later(), but small enough to need no memory of its own.
  const auto look = [this, owner = id()] {
    push_control(control_envelope(Control::call, owner, Call{[this] { rest_if_idle(); }}));
  };
  parts_->idle_timer_at = time_of_look(base::later(system().clock().now(), delay));
  parts_->idle_timer = system().timers().add(parts_->idle_timer_at, look);
}

void ActorCell::stay_awake() {
  parts().idle_max = base::Duration::max();
  parts_->woken = SpawnOptions::Woken::no;
  wake_up();
  (void)system().timers().cancel(std::exchange(parts_->idle_timer, 0));
}

void ActorCell::rest_if_idle() {
  Parts& mine = *parts_;
  if (mine.idle_timer == 0) {
    return;
  }
  const base::TimePoint now = system().clock().coarse_now();
  const base::Duration left = base::later(mine.worked_at, idle_time()) - now;
  if (left > base::Duration{0}) {
    look_again_after(left);
  } else if (is_busy()) {
    look_again_after(idle_time());
  } else if (is_kept_awake() && !(mine.sleeps_while_waiting && only_waits())) {
    look_again_after(std::max(idle_time(), tied_look_min));
    if (tie() != Tie::work) {
      system().timers().set_slack(mine.idle_timer);  // only a handler ends its tie
    }
  } else {
    fall_asleep();
  }
}

bool ActorCell::is_kept_awake() {
  if (parts_->rare_part) {
    parts_->rare_part->watchers.remove_lost();
  }
  return tie() != Tie::none || parts_->tie(false) != Tie::none ||
         parts_->stored->keeper().status().stays_awake;
}

bool ActorCell::only_waits() {
  return type().state != nullptr && !has_children() && parts_->tie(false, true) == Tie::none &&
         parts_->stored->keeper().only_waits();
}

std::optional<QueuePosition> ActorCell::position_in_queue() {
  if (!parts_ || !parts_->stored || parts_->idle_timer == 0 || is_busy()) {
    return std::nullopt;
  }
  std::optional<QueuePosition> place = parts_->stored->keeper().position_in_queue();
  return place && only_waits() ? std::move(place) : std::nullopt;
}

void ActorCell::fall_asleep() {
  parts_->idle_timer = 0;
  parts_->sleeps = true;
  begin_stop(ExitReason::stopped, {});
}

std::optional<base::TimePoint> ActorCell::sleep_early(base::TimePoint idle_since) {
  // Its work waits in the store then. Or senders could keep out the receivers that they wait for.
  if (!parts_ || parts_->idle_timer == 0 || is_busy() || (is_kept_awake() && !only_waits())) {
    return system().clock().coarse_now();
  }
  if (parts_->worked_at > idle_since) {
    return parts_->worked_at;
  }
  (void)system().timers().cancel(parts_->idle_timer);
  fall_asleep();
  return std::nullopt;
}

/// User code has run.
void ActorCell::note_work() {
  if (parts_->idle_timer != 0) {
    parts_->worked_at = system().clock().coarse_now();
  }
  if (parts_->rare_part && parts_->rare().end.moves_to) {
    move_if_free();
  }
}

void ActorCell::move_if_free() {
  if (state_ == State::running && tie() == Tie::none) {
    parts_->use_rare().end.successor = std::exchange(parts_->use_rare().end.moves_to, {});
    begin_stop(ExitReason::stopped, "it is moved");
  }
}

/// An actor that has no object now may wait for something once it has one.
bool ActorCell::is_waiting() {
  if (family_) {
    family_->collect();
  }
  const Parts& mine = *parts_;
  return (is_alive() && state_ != State::running && mine.failed_starts == 0) || has_children() ||
         (mine.rare().timers && !mine.rare().timers->is_empty()) || !mine.rare().watchers.is_empty() || mine.holds != 0 ||
         mine.awaits_piped_reply() || !mine.rare().streams.is_empty() ||
         (mine.interceptor && mine.interceptor->idle_timer().is_set());
}

DrainWatch& ActorCell::drain() {
  if (!parts().drain) {
    parts_->drain = std::make_unique<DrainWatch>(*this);
  }
  return *parts_->drain;
}

std::vector<const ActorCell::RunningTask*> ActorCell::Parts::drain_tasks() {
  std::set<SuspendedCoroutines::Handler> idle;
  if (suspended) {
    suspended->begin_drain();
    idle = suspended->idle_handlers();
  }
  std::vector<const RunningTask*> busy;
  for (const RunningTask& task : tasks) {
    if (!idle.contains(task.number)) {
      busy.push_back(&task);
    }
  }
  return busy;
}

}  // namespace troupe::actors
