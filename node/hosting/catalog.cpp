#include "node/hosting/catalog.hpp"

#include <algorithm>

#include "actors/activation.hpp"
#include "base/check.hpp"
#include "base/expiry_list.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "protocol/batch_protocol.hpp"
#include "registry/slots.hpp"

namespace troupe::node {

using actors::AfterExit;
using actors::ExitReason;
using base::LogLevel;

namespace {

/// Watchers of a named actor are told after this time at the latest, even if its name is not free.
constexpr base::Duration release_wait_max = std::chrono::seconds{5};
/// After this time without a failed start, the next back-off is short again.
constexpr base::Duration failed_starts_kept = std::chrono::minutes{1};
/// A state that is due later costs no memory meanwhile: Waker finds it in the store.
constexpr base::Duration due_soon = std::chrono::minutes{1};
constexpr base::Duration forget_interval = std::chrono::milliseconds{100};
constexpr base::Duration store_retry_interval = std::chrono::milliseconds{250};
constexpr std::size_t past_ends_max = 256;
constexpr std::size_t resumed_bytes_max = registry::store_bytes_max / 2;

void note_stop_by_name(actors::ActorSystem& system, base::ActorId actor) {
  if (actor) {
    system.run_in_turn(actor, [] { actors::Activation::current().note_stop_by_name(); });
  }
}

bool has_actor(Catalog::Activation::State state) {
  using State = Catalog::Activation::State;
  return state == State::running || state == State::stopping;
}

bool has_timer(Catalog::Activation::State state) {
  using State = Catalog::Activation::State;
  return state == State::pausing || state == State::backing_off;
}

std::uint64_t stamp_of(base::TimePoint time) {
  return static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::microseconds{1});
}

auto range_of(const Catalog::Slot& slot, const std::string& name) {
  return std::equal_range(slot.names.begin(), slot.names.end(), name, std::less<std::string>{});
}

/// Makes the set equal to the sorted names. Returns the new ones.
std::vector<std::string> update_set(std::set<std::string>& set,
                                    const std::vector<std::string_view>& names) {
  std::vector<std::string> added;
  auto at = set.begin();
  for (const std::string_view name : names) {
    while (at != set.end() && *at < name) {
      at = set.erase(at);
    }
    if (at != set.end() && *at == name) {
      ++at;
    } else {
      added.push_back(*set.emplace_hint(at, name));
    }
  }
  set.erase(at, set.end());
  return added;
}

}  // namespace

// The life of a slot.

void Catalog::receive(const registry::Record& record) {
  const bool is_draining = stays_open_ && !stays_open_(record.kind);
  const auto [slot, is_new] = slots_.insert_or_assign(
      record.name, Slot{.state = is_draining ? Slot::State::draining : Slot::State::open,
                        .epoch = record.epoch,
                        .kind = record.kind,
                        .is_single = is_single(record.name),
                        .resumed = {record.resumed.begin(), record.resumed.end()}});
  if (registry::had_earlier_holder(record)) {
    slot->second.is_orphan = record.former.name.empty() && !slot->second.is_single;
    std::set<std::string>& continued = slot->second.continued;
    continued = slot->second.is_single ? std::set{record.name} : registry::kept_names(record);
    continued.insert(record.resumed.begin(), record.resumed.end());
  }
  singles_ += is_new && slot->second.is_single ? 1 : 0;
}

void Catalog::open(const registry::Record& record, const OwnActor* own) {
  const auto found = slots_.find(record.name);
  if (found == slots_.end() || found->second.epoch != record.epoch) {
    return;
  }
  Slot& slot = found->second;
  // The record forgets its stops once the slot is bound, and only an actor with a store can save
  // them.
  if (!record.stopped.empty() && slot.state != Slot::State::closing && lacks_store(slot.kind)) {
    run_after(system_, store_retry_interval, [this, record] { open(record); });
    return;
  }
  slot.is_arriving = false;
  if (slot.state == Slot::State::closing) {
    finish_if_empty(record.name);
  } else if (slot.is_single) {
    activate_in(record.name, record.name, own);
  } else {
    for (const std::string& name : record.stopped) {
      if (claims_.location_of(name).slot == record.name && !stop(name) && actor_of(name)) {
        slot.stopping.insert(name);
      }
    }
    if (slot.stopping.empty()) {
      claims_.report_bound(record.name, record.epoch, {});
    }
  }
}

void Catalog::on_settled(const registry::Record& record) {
  proceed(record.name);
  if (const base::ActorId actor = actor_of(record.name); actor && record.is_started) {
    system_.run_in_turn(actor, [] { actors::Activation::current().stay_awake(); });
  }
  const auto found = slots_.find(record.name);
  if (found == slots_.end() || found->second.is_single || found->second.epoch != record.epoch) {
    return;
  }
  Slot& slot = found->second;
  for (const std::string& name : update_set(slot.kept, registry::kept_views(record))) {
    if (const base::ActorId actor = actor_of(name)) {
      system_.run_in_turn(actor, [] { actors::Activation::current().stay_awake(); });
    }
    activate_in(record.name, name);
  }
  if (slot.state == Slot::State::open) {
    for (const std::string& name : std::exchange(slot.resumed, {})) {
      activate_in(record.name, name);
    }
  }
}

void Catalog::begin_move(const std::string& slot, base::NodeId target, bool is_failing) {
  TROUPE_CHECK(epoch_of(slot) != 0, "only an open slot begins to move");
  slot_at(slot).target = std::move(target);
  slot_at(slot).is_failing = is_failing;
  shut(slot_at(slot), Slot::State::moving);
  for (const auto& [name, actor] : actors_in(slot)) {
    if (names_.check_start(name) != base::Outcome::accepted) {
      names_.expect(name);  // or messages would end with the actor
    }
    system_.hand_over_when_free(system_.ref_of(actor), router_.successor_of(actor, name));
  }
  finish_if_empty(slot);
}

void Catalog::cancel_move(const std::string& slot) {
  const auto found = slots_.find(slot);
  if (found == slots_.end() || found->second.state != Slot::State::moving) {
    return;
  }
  found->second.state = Slot::State::open;
  for (const auto& [name, actor] : actors_in(slot)) {
    system_.hand_over_when_free(system_.ref_of(actor), {});
    names_.bind(name, system_.ref_of(actor));
  }
  for (const std::string& name : found->second.kept) {
    activate_in(slot, name);
  }
  for (const std::string& name : std::exchange(found->second.resumed, {})) {
    found->second.continued.insert(name);
    activate_in(slot, name);
  }
}

void Catalog::close(const registry::StopHere& command) {
  const auto found = slots_.find(command.name);
  if (found == slots_.end() || found->second.epoch != command.epoch) {
    claims_.report_stopped(command.name, command.epoch);
    return;
  }
  Slot& slot = found->second;
  if (slot.is_single && slot.state != Slot::State::closing) {
    base::log(LogLevel::info, "node", "stopping '{}': {}", command.name, command.reason);
  }
  if (const registry::Record* record = claims_.cluster().find(command.name);
      record != nullptr && record->state == registry::NameState::moving && !record->respawn) {
    note_stop_by_name(system_, actor_of(command.name));
  }
  slot.why_closed = command.reason;
  shut(slot, Slot::State::closing);
  if (!stays_open_) {
    slot.is_arriving = false;
    for (const auto& [name, actor] : actors_in(command.name)) {
      hand_over(name);
    }
  }
  finish_if_empty(command.name);
}

void Catalog::release_if_unused(const std::string& name) {
  const auto found = slots_.find(name);
  if (found != slots_.end() && found->second.is_single && !actor_of(name)) {
    shut(found->second, Slot::State::closing);
    finish_if_empty(name);
  }
}

void Catalog::begin_drain(std::function<bool(const std::string&)> stays_open,
                          const std::function<bool(const std::string&)>& is_held_back) {
  stays_open_ = std::move(stays_open);
  for (auto& [name, slot] : slots_) {
    if (slot.state != Slot::State::closing && !stays_open_(slot.kind) &&
        !(is_held_back && is_held_back(name))) {
      shut(slot, Slot::State::draining);
    }
  }
}

/// Ends the pauses. The next holder finds in the stores what has to run.
void Catalog::shut(Slot& slot, Slot::State state) {
  TROUPE_CHECK(state != Slot::State::open, "only cancel_move() opens a slot again");
  TROUPE_CHECK(slot.state != Slot::State::closing || state == Slot::State::closing,
               "a slot that closes neither moves nor drains");
  slot.state = state;
  std::vector<std::string> paused;
  std::ranges::copy_if(slot.names, std::back_inserter(paused), [this](const std::string& name) {
    return has_timer(activations_.at(name).state);
  });
  for (const std::string& name : paused) {
    remove(name);
    names_.expect(name);
  }
}

void Catalog::finish_if_empty(const std::string& slot) {
  const Slot& held = slot_at(slot);
  if (!held.names.empty() || held.is_arriving || held.state == Slot::State::draining) {
    return;
  }
  const Slot closed = take(slot);
  std::vector<std::string> resumed;
  std::size_t bytes = 0;
  for (const std::string& name : closed.resumed) {
    bytes += sizeof(std::string) + name.size();
    (bytes <= resumed_bytes_max ? resumed : not_resumed_).push_back(name);
  }
  if (closed.state == Slot::State::moving) {
    claims_.give_away(slot, closed.epoch, std::move(resumed), closed.target, closed.is_failing);
  } else {
    claims_.report_stopped(slot, closed.epoch, std::move(resumed));
  }
  on_closed_();
}

Catalog::Slot Catalog::take(const std::string& slot) {
  last_slot_ = nullptr;
  auto held = slots_.extract(slot);
  TROUPE_CHECK(!held.empty(), "a slot ends only once");
  Slot taken = std::move(held.mapped());
  TROUPE_CHECK(taken.names.empty(), "a slot ends after its activations");
  TROUPE_CHECK(!taken.is_single || singles_ > 0, "each slot with one name is counted");
  singles_ -= taken.is_single ? 1 : 0;
  forget_later(taken.last_actor, slot);
  return taken;
}

void Catalog::reset() {
  last_slot_ = nullptr;
  slots_.clear();
  activations_.clear();
  wanted_locks_.clear();
  singles_ = 0;
  proceed_all();
}

// The start of an activation.

void Catalog::activate(const std::string& name) {
  activate_in(claims_.location_of(name).slot, name, nullptr, true);
}

void Catalog::activate_if_started(const std::string& name) {
  const std::string slot = claims_.location_of(name).slot;
  if (const Slot* held = find_slot(slot); held != nullptr && held->kept.contains(name)) {
    activate_in(slot, name);
  }
}

bool Catalog::is_gated(const Slot& slot) {
  return !slot.is_single && !slot.kind.starts_with("system/");
}

bool Catalog::has_gated_actors() const {
  return std::ranges::any_of(
      slots_, [](const auto& slot) { return slot.second.actors > 0 && is_gated(slot.second); });
}

/// A name that goes on after a move passes, because nothing else remembers it.
bool Catalog::passes_gate(const std::string& slot, const std::string& name, bool is_on_demand) {
  const Slot& held = slot_at(slot);
  // A client can always reach its batch. But thousands of them may be due after a restart.
  const bool is_due_batch = held.kind == control::batch_pattern && names_.parked_for(name) == 0;
  if (gate_ == nullptr || !(is_gated(held) || is_due_batch)) {
    return true;
  }
  const End::Origin origin = origin_of(held, name);
  const bool is_started = origin == End::Origin::start;
  if (!is_started && !(origin == End::Origin::message && is_on_demand)) {
    return true;
  }
  const auto kind = kinds_.find(held.kind);
  return gate_->admit(name, kind == nullptr
                                ? Gate::Wanted{is_started}
                                : Gate::Wanted{is_started, kind->counted_type->state != nullptr,
                                               kind->counted_type->kind});
}

void Catalog::activate_in(const std::string& slot, const std::string& name, const OwnActor* own,
                          bool is_on_demand) {
  const std::uint64_t epoch = epoch_of(slot);
  const auto present = activations_.find(name);
  if (epoch == 0 || claims_.is_closed() ||
      (present != activations_.end() && present->second.state != Activation::State::pausing)) {
    return;
  }
  if (!slot_at(slot).is_single && claims_.location_of(name).slot != slot) {
    names_.release(name);  // a narrower kind hosts it now, and it must not run twice (G10)
    return;
  }
  switch (supervision_.permit(name, epoch)) {
    case Supervision::Permit::now:
      if (passes_gate(slot, name, is_on_demand)) {
        begin(slot, name, {.own = own, .is_on_demand = is_on_demand});
      }
      break;
    case Supervision::Permit::later: break;
    case Supervision::Permit::never: release_if_unused(name); break;
  }
}

void Catalog::activate_in_drain(const std::string& name,
                                const std::function<void(base::ActorId)>& prepare) {
  const std::string slot = claims_.location_of(name).slot;
  const Slot* held = find_slot(slot);
  const auto failed = failed_starts_.find(name);
  const bool backs_off = failed != failed_starts_.end() &&
                         system_.clock().now() < failed->second.last + AfterExit::pause_min;
  if (held != nullptr && !held->is_arriving && !held->kind.empty() && !backs_off &&
      !activations_.contains(name) && !supervision_.is_stopped(name)) {
    begin(slot, name, {.prepare = prepare});
  }
}

void Catalog::begin(const std::string& slot, const std::string& name, const Start& start) {
  Slot& held = slot_at(slot);
  held.stopped.erase(name);
  held.own_type = start.own != nullptr ? start.own->type : nullptr;
  const End::Origin origin = origin_of(held, name);
  bool is_for_message = false;
  Activator::Request command{
      .name = name,
      .kind = held.kind,
      .epoch = claims_.epoch_of(name, held.epoch),
      .own = start.own,
      .may_sleep = !held.is_single && origin == End::Origin::message,
      .has_successor = origin != End::Origin::spawn || !claims_.location_of(name).kind.empty(),
      .adjust =
          [&](actors::SpawnOptions& options) {
            options.is_successor = held.continued.erase(name) > 0;
            const bool is_on_call = origin == End::Origin::message && !options.is_successor;
            is_for_message = is_on_call && names_.parked_for(name) != 0;
            options.is_successor = options.is_successor || held.is_orphan;
            if (is_on_call && !is_for_message) {
              // A name without "*" starts as soon as it is claimed, for whatever reason.
              using Woken = actors::SpawnOptions::Woken;
              options.woken = start.is_on_demand ? Woken::yes
                              : held.is_single   ? Woken::maybe
                                                 : Woken::no;
            }
            supervision_.set_restart(name, options);
          },
      .on_exit = &on_exit_};
  if (const auto* record = held.is_single ? claims_.cluster().find(slot) : nullptr) {
    command.args = record->args;
    command.options = record->options;
  }
  const auto actor = activator_.activate(command);
  if (!actor.ok()) {
    on_spawn_failed(slot, name, actor.error());
    return;
  }
  set(slot, name,
      {.stamp = is_for_message ? stamp_of(system_.clock().now()) : 0, .actor = actor->id()});
  if (gate_ != nullptr && command.may_sleep && kinds_.is_stored(held.kind)) {
    gate_->on_awake(actor->id());
  }
  if (start.prepare) {
    start.prepare(actor->id());
  }
  names_.bind(name, actor.value());
  if (held.is_single) {
    base::log(LogLevel::info, "node", "started '{}' of {}, epoch {}", name,
              held.kind.empty() ? "no kind" : "kind " + held.kind, held.epoch);
    forget_later(std::exchange(held.last_actor, actor->id()), name);
    if (command.has_successor) {
      (void)router_.successor_of(actor->id(), name);  // for what other nodes send after its end
    }
    claims_.report_bound(slot, held.epoch, actor->id());
  }
}

void Catalog::on_spawn_failed(const std::string& slot, const std::string& name,
                              const base::Error& error) {
  base::log(LogLevel::error, "node", "'{}' could not be started: {}", name, error.text());
  remove(name);
  const Slot& held = slot_at(slot);
  if (held.is_single && (!held.last_actor || held.kind.empty())) {
    claims_.report_failed(slot, take(slot).epoch, error.text());  // another node may try
    on_closed_();
  } else {
    after_end(slot, name, {.text = error.text(), .has_failed_start = true}, false);
  }
}

Catalog::End::Origin Catalog::origin_of(const Slot& slot, const std::string& name) const {
  if (supervision_.supervises(name)) {
    return End::Origin::tree;
  }
  if (!slot.is_single) {
    return slot.kept.contains(name) ? End::Origin::start : End::Origin::message;
  }
  const registry::Record* record = claims_.cluster().find(name);
  if (record == nullptr || slot.kind != name) {
    return End::Origin::spawn;
  }
  if (record->is_started) {
    return End::Origin::start;
  }
  return slot.own_type != nullptr ? End::Origin::spawn : End::Origin::message;
}

// The end of an activation.

bool Catalog::stop(const std::string& name) {
  const bool was_active = activations_.contains(name);
  stop_actor(name);
  if (const auto slot = slots_.find(claims_.location_of(name).slot); slot != slots_.end()) {
    Slot& held = slot->second;
    const bool has_marks = fails_over(held.kind) && !supervision_.supervises(name);
    held.resumed.erase(name);
    if (stays_open_ || (has_marks && held.state != Slot::State::open)) {
      held.stopped.insert(name);
    }
    if (has_marks && !was_active && !held.is_arriving && !claims_.is_closed()) {
      clear_awake_mark(std::string{slot->first}, name);
    }
  }
  return was_active;
}

bool Catalog::is_woken_since(const std::string& name, base::TimePoint time) const {
  const auto found = activations_.find(name);
  return found != activations_.end() && found->second.state == Activation::State::running &&
         found->second.stamp != 0 &&
         found->second.stamp >= stamp_of(std::max(time, base::TimePoint{}));
}

bool Catalog::can_stop_in(const std::string& slot) const {
  const Slot* held = find_slot(slot);
  // Only an activation can clear the mark that would start the name again.
  return held != nullptr &&
         !(fails_over(held->kind) && (held->is_arriving || lacks_store(held->kind)));
}

void Catalog::stop_actor(const std::string& name) {
  note_stop_by_name(system_, actor_of(name));
  if (const base::ActorId actor = running_actor_of(name)) {
    activations_.at(name).state = Activation::State::stopping;
    system_.stop(system_.ref_of(actor));
  }
}

/// The store may say that a name without an actor is awake, and only an activation can save.
void Catalog::clear_awake_mark(const std::string& slot, const std::string& name) {
  slot_at(slot).continued.erase(name);
  begin(slot, name, {.is_on_demand = true});
  stop_actor(name);
}

void Catalog::hand_over(const std::string& name) {
  if (const base::ActorId actor = actor_of(name); actor && supervision_.may_end(name)) {
    activations_.at(name).state = Activation::State::stopping;
    names_.expect(name);
    system_.hand_over(system_.ref_of(actor), router_.successor_of(actor, name));
  }
}

void Catalog::on_exit(const std::string& name, const actors::ExitReport& exit,
                      const std::function<void()>& proceed) {
  if (claims_.is_closed() || actor_of(name) != exit.actor) {
    proceed();
    return;
  }
  const Activation ended = activations_.at(name);
  TROUPE_CHECK(has_actor(ended.state), "only an activation that runs or stops can exit");
  remove(name);
  const std::string slot_name = *ended.slot;
  Slot& slot = slot_at(slot_name);
  const bool is_alone = slot.is_single;
  const bool was_last_to_stop = slot.stopping.erase(name) > 0 && slot.stopping.empty();
  if (is_alone || exit.reason != ExitReason::stopped) {
    past_ends_.push_front(
        {{name, slot.kind, system_.node().name, slot.epoch, exit.actor.value, "ended"},
         exit.reason,
         is_alone && !slot.why_closed.empty() ? slot.why_closed : exit.text,
         system_.clock().now()});
    past_ends_.resize(std::min(past_ends_.size(), past_ends_max));
  }
  if (!is_alone) {
    forget_later(exit.actor);
  }
  after_end(slot_name, name, exit, ended.state == Activation::State::stopping);
  if (const Slot* held = was_last_to_stop ? find_slot(slot_name) : nullptr) {
    claims_.report_bound(slot_name, held->epoch, {});
  }
  if (is_alone && !slots_.contains(name) && claims_.cluster().find(name) != nullptr) {
    releasing_.emplace(name, std::pair{exit.actor, proceed});
    run_after(system_, release_wait_max,
              [this, name, actor = exit.actor] { this->proceed(name, actor); });
  } else {
    proceed();
  }
}

void Catalog::after_end(const std::string& slot, const std::string& name,
                        const actors::ExitReport& exit, bool was_ordered) {
  using Verdict = Supervision::Verdict;
  Slot& held = slot_at(slot);
  const bool is_open = held.state == Slot::State::open;
  if (exit.is_outdated && is_open && !was_ordered && claims_.report_outdated(name)) {
    names_.expect(name);
    ++backoffs_;
    wait_in(slot, name, Activation::State::backing_off, AfterExit::pause_max,
            [this, slot, name] { activate_in(slot, name); });
    return;
  }
  const bool moves = !is_open || (exit.is_handed_over && !was_ordered);
  const Verdict verdict = supervision_.on_exit(name, exit, {held.epoch, moves});
  End end{.cause = was_ordered                          ? End::Cause::stopped_by_name
                   : exit.reason == ExitReason::stopped ? End::Cause::stopped
                                                        : End::Cause::failed,
          .failed_starts = count_failed_starts(name, exit.has_failed_start && !was_ordered)};
  // No other node would help an actor that stops itself or has an unreadable state. A tree that
  // still restarts the name counts its failures, and a move would reset that count.
  if (on_failed_start_ && !moves && end.failed_starts > 0 &&
      (exit.reason == ExitReason::crashed || !exit.actor) &&
      (verdict == Verdict::in_no_tree || verdict == Verdict::given_up)) {
    on_failed_start_(
        {slot, name, verdict == Verdict::given_up, exit.is_start_refused, exit.has_state});
  }
  if (base::WaitingList::holds(exit.due) || base::ExpiryList::holds(exit.due)) {
    if (on_listed_) {
      on_listed_(exit.due);
    }
  } else if (const base::WallTime now = system_.clock().wall_now(); exit.due <= now + due_soon) {
    end.due_in = std::max(exit.due, now) - now;
  }
  const std::string why = end.failed_starts > 0 ? actors::failed_start_text(name, exit.text) : "";
  if (is_open && was_ordered && exit.was_waiting && !held.stopped.contains(name)) {
    held.resumed.insert(name);  // DrainPacer has ended it, and its slot closes next
  }
  if (const auto work = wanted_locks_.extract(name)) {
    run_locked(slot, name, work.mapped());
  } else if (exit.is_handed_over && held.stopped.contains(name) && fails_over(held.kind) &&
             verdict == Verdict::in_no_tree) {
    clear_awake_mark(slot, name);  // stop(name) may have come after its last save
  } else if (!is_open) {
    if (exit.was_waiting && !held.is_single && held.kind != topic_pattern &&
        !held.stopped.contains(name)) {
      held.resumed.insert(name);
    }
    finish_if_empty(slot);
  } else if (moves && verdict == Verdict::in_no_tree) {
    held.continued.insert(name);
    activate_in(slot, name);  // the move was called off too late for this one
  } else if (verdict == Verdict::gone && held.is_single) {
    release_if_unused(name);
  } else if (verdict == Verdict::in_no_tree) {
    follow_table(slot, name, end, why);
  } else {
    if (!why.empty() && (verdict == Verdict::given_up || end.cause == End::Cause::stopped)) {
      names_.refuse(name, why, false);
    }
    if (held.is_single && held.kind != name) {
      names_.expect(name);
    } else {
      names_.release(name);
    }
  }
}

void Catalog::follow_table(const std::string& slot, const std::string& name, End end,
                           const std::string& why) {
  end.origin = origin_of(slot_at(slot), name);
  const AfterExit after = actors::after_exit(end);
  const auto go_on = [this, end, after](const std::string& its_slot, const std::string& its_name) {
    if (after.next == AfterExit::Next::after_pause) {
      pause(its_slot, its_name, end, after.pause - after.back_off);
    } else {
      await_message(its_slot, its_name);
    }
  };
  if (after.next == AfterExit::Next::name_is_free) {
    release_if_unused(name);
  } else if (after.back_off > base::Duration{0}) {
    names_.refuse(name, why, after.drops_messages);
    ++backoffs_;
    wait_in(slot, name, Activation::State::backing_off, after.back_off,
            std::bind_front(go_on, slot, name));
  } else {
    go_on(slot, name);
  }
}

void Catalog::pause(const std::string& slot, const std::string& name, const End& end,
                    base::Duration time) {
  wait_in(slot, name, Activation::State::pausing, time, [this, slot, name, end] {
    if (end.origin == End::Origin::start &&
        origin_of(slot_at(slot), name) == End::Origin::message) {
      follow_table(slot, name, {.cause = End::Cause::stopped_by_name, .due_in = end.due_in}, {});
    } else {
      activate_in(slot, name, nullptr, true);
    }
  });
  names_.release(name);  // starts the next actor if messages wait
}

void Catalog::await_message(const std::string& slot, const std::string& name) {
  const Slot& held = slot_at(slot);
  if (origin_of(held, name) != End::Origin::message ||
      (held.is_single && names_.parked_for(name) > 0)) {
    activate_in(slot, name);
  } else {
    const bool is_alone = held.is_single;
    names_.release(name);
    if (is_alone) {
      release_if_unused(name);
    }
  }
}

/// Calls `then` after the time, unless the name has another Activation by then, or its slot shuts.
void Catalog::wait_in(const std::string& slot, const std::string& name, Activation::State state,
                      base::Duration time, std::function<void()> then) {
  set(slot, name, {.state = state, .stamp = ++last_timer_});
  run_after(system_, time, [this, name, timer = last_timer_, then = std::move(then)] {
    const auto found = activations_.find(name);
    if (found != activations_.end() && has_timer(found->second.state) &&
        found->second.stamp == timer) {
      remove(name);
      then();
    }
  });
}

std::uint32_t Catalog::count_failed_starts(const std::string& name, bool has_failed) {
  if (!has_failed) {
    failed_starts_.erase(name);
    return 0;
  }
  FailedStarts& failed = failed_starts_[name];
  failed.last = system_.clock().now();
  run_after(system_, failed_starts_kept, [this, name, last = failed.last] {
    const auto found = failed_starts_.find(name);
    if (found != failed_starts_.end() && found->second.last == last) {
      failed_starts_.erase(found);
    }
  });
  return ++failed.count;
}

bool Catalog::lock(const std::string& name, const LockedWork& work) {
  const auto found = activations_.find(name);
  if (found == activations_.end() || has_timer(found->second.state)) {
    run_locked(claims_.location_of(name).slot, name, work);
    return true;
  }
  return found->second.state == Activation::State::stopping &&
         wanted_locks_.emplace(name, work).second;
}

void Catalog::run_locked(const std::string& slot, const std::string& name, const LockedWork& work) {
  set(slot, name, {.state = Activation::State::locked});
  names_.expect(name);
  failed_starts_.erase(name);
  work([this, slot, name, epoch = slot_at(slot).epoch] {
    const Slot* held = find_slot(slot);
    if (held == nullptr || held->epoch != epoch) {
      return;
    }
    remove(name);
    if (held->state != Slot::State::open) {
      finish_if_empty(slot);
    } else {
      names_.release(name);
      await_message(slot, name);
    }
  });
}

void Catalog::set(const std::string& slot, const std::string& name, Activation activation) {
  TROUPE_CHECK(has_actor(activation.state) == static_cast<bool>(activation.actor),
               "an activation has an actor exactly while it runs or stops");
  TROUPE_CHECK(!has_timer(activation.state) || activation.stamp != 0,
               "an activation has a timer while it pauses or backs off");
  remove(name);
  Slot& held = slot_at(slot);
  activation.slot = &last_slot_->first;
  held.actors += activation.actor ? 1 : 0;
  held.names.insert(range_of(held, name).first,
                    activations_.emplace(name, activation).first->first);
}

void Catalog::remove(const std::string& name) {
  if (const auto removed = activations_.extract(name)) {
    Slot& slot = slot_at(*removed.mapped().slot);
    const auto [first, end] = range_of(slot, name);
    slot.names.erase(first, end);
    slot.actors -= removed.mapped().actor ? 1 : 0;
  }
}

/// One timer serves all, because actors may fall asleep by the million.
void Catalog::forget_later(base::ActorId actor, const std::string& single) {
  if (!actor) {
    return;
  }
  // Other nodes send to this number for as long as the table has it: through any outage of the
  // store. Their last messages arrive until the handover ends, however slow the link is (G12).
  const registry::Record* record = single.empty() ? nullptr : claims_.cluster().find(single);
  const bool is_recorded =
      record != nullptr &&
      ((record->holder == system_.node() && record->actor == actor) ||
       (record->former == system_.node() && record->state == registry::NameState::starting));
  ended_.push_back(
      {system_.clock().now() + Router::moved_kept, actor, is_recorded ? single : std::string{}});
  if (ended_.size() == 1) {
    run_lazily(system_, Router::moved_kept, [this] { forget_old_actors(); });
  }
}

void Catalog::forget_old_actors() {
  const base::TimePoint now = system_.clock().now();
  for (; !ended_.empty() && ended_.front().kept_until <= now; ended_.pop_front()) {
    const Ended& ended = ended_.front();
    if (ended.recorded_as.empty()) {
      router_.forget_moved(ended.actor);
    } else {
      forget_later(ended.actor, ended.recorded_as);
    }
  }
  if (!ended_.empty()) {
    run_lazily(system_, std::max(ended_.front().kept_until - now, forget_interval),
               [this] { forget_old_actors(); });
  }
}

/// Lets the ended actors of this name tell their watchers. `only` selects one of them.
void Catalog::proceed(const std::string& name, base::ActorId only) {
  for (auto [next, end] = releasing_.equal_range(name); next != end;) {
    if (!only || next->second.first == only) {
      next->second.second();
      next = releasing_.erase(next);
    } else {
      ++next;
    }
  }
}

void Catalog::proceed_all() {
  for (const auto& [name, ended] : std::exchange(releasing_, {})) {
    ended.second();
  }
}

// Queries.

/// The start or the end of one actor needs its slot about six times.
Catalog::Slot& Catalog::slot_at(const std::string& slot) {
  if (last_slot_ == nullptr || last_slot_->first != slot) {
    const auto found = slots_.find(slot);
    TROUPE_CHECK(found != slots_.end(), "an activation needs a slot of this node");
    last_slot_ = &*found;
  }
  return last_slot_->second;
}

const Catalog::Slot* Catalog::find_slot(const std::string& slot) const {
  const auto found = slots_.find(slot);
  return found == slots_.end() ? nullptr : &found->second;
}

std::uint64_t Catalog::epoch_of(const std::string& slot) const {
  const Slot* held = find_slot(slot);
  return held != nullptr && held->state == Slot::State::open && !held->is_arriving ? held->epoch
                                                                                   : 0;
}

base::ActorId Catalog::actor_of(const std::string& name) const {
  const auto found = activations_.find(name);
  return found == activations_.end() ? base::ActorId{} : found->second.actor;
}

base::ActorId Catalog::running_actor_of(const std::string& name) const {
  const auto found = activations_.find(name);
  const bool runs =
      found != activations_.end() && found->second.state == Activation::State::running;
  return runs ? found->second.actor : base::ActorId{};
}

const Catalog::PastEnd* Catalog::last_end_of(const std::string& name) const {
  const auto found =
      std::ranges::find_if(past_ends_, [&](const PastEnd& end) { return end.where.name == name; });
  return found == past_ends_.end() ? nullptr : &*found;
}

bool Catalog::fails_over(const std::string& kind) const {
  const auto found = kinds_.find(kind);
  return found != nullptr && found->options.fails_over;
}

base::ActorId Catalog::actor_that_may_sleep(const std::string& name) const {
  const auto found = activations_.find(name);
  const bool may_sleep = found != activations_.end() &&
                         found->second.state == Activation::State::running &&
                         origin_of(slots_.at(*found->second.slot), name) == End::Origin::message;
  return may_sleep ? found->second.actor : base::ActorId{};
}

std::map<std::string, base::ActorId> Catalog::actors_in(const std::string& slot) const {
  std::map<std::string, base::ActorId> actors;
  if (const Slot* held = find_slot(slot)) {
    for (const std::string& name : held->names) {
      if (const base::ActorId actor = actor_of(name)) {
        actors.emplace(name, actor);
      }
    }
  }
  return actors;
}

}  // namespace troupe::node
