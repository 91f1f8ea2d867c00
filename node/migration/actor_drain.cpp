#include "node/migration/actor_drain.hpp"

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/pool/any_pool.hpp"
#include "base/log.hpp"
#include "node/hosting/stop_order.hpp"

namespace troupe::node {

namespace {

/// The windows open at this time, at twice this time, and so on. So the gaps between them outgrow
/// the handlers that they let in.
constexpr base::Duration first_window = std::chrono::milliseconds{500};
constexpr base::Duration window_length = std::chrono::milliseconds{100};
/// So long before the deadline, each round inspects all actors. That has their children counted.
constexpr base::Duration last_rounds_time = 4 * ActorDrain::round_interval;

/// Several times what it takes to inspect an actor.
constexpr base::Duration pause_an_actor = std::chrono::microseconds{200};

/// Stands in the ledger for the message of a handler that was cut off.
struct OpenHandler {
  TROUPE_MESSAGE(OpenHandler)
};

bool is_request_of_local_actor(const actors::MessageBlock& message) {
  return message.reply() && message.sender &&
         (message.sender.value & actors::MessageBlock::remote_sender.value) == 0;
}

}  // namespace

bool ActorDrain::Admission::admits(const actors::MessageBlock& message,
                                   actors::ActorSystem& system) const {
  if (is_window_open) {
    return static_cast<bool>(message.sending_actor());
  }
  // The request of a child counts as that of its parent, which cannot end before it.
  base::ActorId sender = is_request_of_local_actor(message) ? message.sender : base::ActorId{};
  while (sender && !open_actors.contains(sender)) {
    sender = system.parent_of(sender);
  }
  return static_cast<bool>(sender);
}

// The end of one actor.

void ActorDrain::hold(const std::string& name, LastMail::Past past) {
  const base::ActorId actor = catalog_.running_actor_of(name);
  if (actor && !held_.contains(actor)) {
    const std::string& slot = *catalog_.activations().at(name).slot;
    held_.emplace(actor, Held{name, slot, catalog_.find_slot(slot)->kind, Signal{tasks_}});
    tasks_.spawn(end_when_quiet(actor, past));
  }
}

/// A held actor takes no more messages. So it ends also if the move of its slot is called off, and
/// the Catalog then starts it again here.
Task<> ActorDrain::end_when_quiet(base::ActorId actor, LastMail::Past past) {
  Held& held = held_.at(actor);
  for (; catalog_.running_actor_of(held.name) == actor; past = LastMail::Past::held) {
    const std::optional<Report> report = co_await inspect(actor, past);
    if (!report || catalog_.actor_of(held.name) != actor) {
      break;
    }
    if (report->mail) {
      mail_.on_report(held.name, actor, *report->mail);
    }
    if (!must_stay(held, *report)) {
      // A batch may have served until now. Its clients ask again, so they lose nothing.
      if (!held.name.starts_with(control::batch_prefix)) {
        note_cut_off(held.name, report->work, actor);
      }
      catalog_.hand_over(held.name);
      awaiting_turn_ += catalog_.running_actor_of(held.name) == actor ? 1 : 0;
      break;
    }
    // A round raises either signal if the actor needs a new Admission, or the time is over.
    held.wake = held.awaits_round ? Signal{tasks_} : tasks_.quiet(actor, terms());
    co_await held.wake.wait();
  }
  held_.erase(actor);
}

/// Holds the actor by the present Admission, and asks for its open work.
Task<std::optional<ActorDrain::Report>> ActorDrain::inspect(base::ActorId actor,
                                                            LastMail::Past past) {
  Held& held = held_.at(actor);
  held.is_open = true;  // until it answers, a handler may block its thread
  held.admission = admission_;
  if (held.kind == client_pool_kind) {
    // The messages that external workers handle are its open handlers (G12).
    return tasks_.in_turn(actor, [deadline = deadline_](actors::Activation /*unused*/) {
      actors::AnyPool* const pool = actors::AnyPool::in_turn();
      return Report{{.handlers = pool != nullptr ? pool->finish_messages(deadline) : 0}};
    });
  }
  const auto pass =
      mail_.covers(held.kind) ? std::optional{mail_.take_pass(held.name, past)} : std::nullopt;
  const auto filter = [admission = admission_, &system = system_](
                          const actors::MessageBlock& message, bool owes_reply) {
    return admission->admits(message, system) ||
           (owes_reply && (admission->is_window_open || !message.reply()));
  };
  return tasks_.in_turn(actor, [filter, pass, past, admission = admission_, terms = terms(),
                                is_last = is_overdue_](actors::Activation self) {
    Report report{.job_nodes = self.job_nodes()};
    // The pass comes before the filter, because MailRule must learn whose mail the actor takes.
    self.hold();
    report.mail = pass ? std::optional{admit_mail(self, *pass)} : std::nullopt;
    self.hold(filter);
    if (past == LastMail::Past::started_now) {
      // It has no open handler yet, but was started for such a message.
      self.admit([&](const actors::MessageBlock& message) { return filter(message, false); });
    }
    if (pass) {
      // It stays for the mail of others. Their handlers, workers and children may wait for it.
      self.admit([&](const actors::MessageBlock& message) {
        return is_request_of_local_actor(message) &&
               !admission->idle_actors.contains(message.sender);
      });
    }
    report.work = self.open_work(terms);
    if (actors::OpenWork& work = report.work; report.mail) {
      report.is_stuck = work.handlers == 0 && self.held_mail().has_coroutine;
      const bool has_mail = report.mail->has_work && !report.is_stuck;
      work.has_more = (work.has_more && !report.is_stuck) || has_mail;
      report.mail->has_work = has_mail || work.handlers > 0 || work.has_busy_children;
    }
    // This report may end the actor. A handler that the filter let in after it would be cut off
    // without being counted (G12).
    if (report.work.is_quiet() || is_last) {
      self.hold();
    }
    return report;
  });
}

/// Also notes in `held` what the actor waits for.
bool ActorDrain::must_stay(Held& held, const Report& report) const {
  // Also when the time is over, or the next node would take a job that was stopped for lost.
  const bool awaits_jobs = must_await_jobs(held, report.job_nodes);
  // Further mail may come for an idle actor, and a new object would lack its memory and its
  // subscriptions.
  const bool awaits_mail = report.mail && !report.is_stuck && mail_.keeps_idle_actors();
  // In an open slot it would start again, and begin its next long handler.
  const bool awaits_slot = keeper_.keeps(held.slot);
  const bool has_work = !report.work.is_quiet() && !is_overdue_;
  held.is_open = has_work || awaits_jobs;
  held.awaits_stopped_jobs = awaits_jobs && is_overdue_;
  held.awaits_round = !has_work || report.mail || held.kind == client_pool_kind;
  held.is_idle = held.awaits_round && report.work.handlers == 0;
  return held.is_open || awaits_mail || awaits_slot;
}

/// A node that leaves takes the results of its jobs along. So a sender that no other node could
/// take over stays until it has them.
bool ActorDrain::must_await_jobs(const Held& held, const std::set<base::NodeId>& nodes) const {
  if (nodes.empty()) {
    return false;
  }
  if (!is_overdue_ && tasks_.now() < began_at_ + joint_stop_time) {
    return true;  // the news that the other nodes leave too may be on its way
  }
  const auto runs_job_and_leaves = [&](const registry::Member& member) {
    return nodes.contains(member.id) && registry::is_live(member) &&
           (member.leaving || member.id == system_.node());
  };
  return !successors_.exist_for(held.kind) &&
         std::ranges::any_of(claims_.cluster().members(), runs_job_and_leaves);
}

actors::DrainTerms ActorDrain::terms() const {
  return {.began_at = began_at_,
          .counts_streams = !is_overdue_,  // a stream may be endless, so its end is no loss
          // Its next holder would come too late for the results that this node keeps.
          .counts_jobs = course_.is_before_handover()};
}

void ActorDrain::note_cut_off(const std::string& name, const actors::OpenWork& work,
                              base::ActorId actor) {
  if (work.has_busy_children && work.of_children > 0) {
    base::log(base::LogLevel::warn, "node",
              "the drain's time is over; messages and handlers of the children of '{}': {}", name,
              work.of_children);
    cut_off_[name] += work.of_children;
  }
  if (work.handlers > 0) {
    base::log(base::LogLevel::warn, "node", "the drain's time is over; open handlers of '{}': {}",
              name, work.handlers);
    cut_off_[name] += work.handlers;
    actors::Envelope message = actors::Envelope::of(
        actors::BlockKind::message, actors::message_type<OpenHandler>, OpenHandler{});
    message->target = actor;
    for (std::uint32_t i = 0; i < work.handlers; ++i) {
      system_.core().undeliver(*message, base::Outcome::stopped);
    }
  }
}

bool ActorDrain::awaits_stopped_jobs() const {
  return std::ranges::any_of(held_,
                             [](const auto& each) { return each.second.awaits_stopped_jobs; });
}

// Rounds.

void ActorDrain::set_deadline(base::TimePoint deadline) {
  restart();
  deadline_ = deadline;
  is_overdue_ = false;
  cut_off_.clear();  // the log has them
  // The rounds of a node that leaves take over from those of a forced move.
  batches_ += course_.has_reached(DrainPhase::turn) ? 1 : 0;
}

/// Each round inspects all children of a group that await their turn, and they end one after the
/// other. With a fixed pause, a group would cost its square. The bound leaves them half of the time
/// that StopOrder keeps for their last saves.
base::Duration ActorDrain::take_pause_for_groups() {
  return std::min(std::exchange(awaiting_turn_, 0) * pause_an_actor,
                  std::min((deadline_ - began_at_) / 8, StopOrder::last_saves_time) / 2);
}

bool ActorDrain::is_in_window() const {
  const base::Duration passed = tasks_.now() - began_at_;
  for (base::Duration at = first_window; at <= std::min(passed, (deadline_ - began_at_) / 2);
       at *= 2) {
    if (passed < at + window_length) {
      return true;
    }
  }
  return false;
}

void ActorDrain::begin_round(const OpenHandlers::Actors& also_open, bool keeps_window_open) {
  Admission next{.is_window_open = keeps_window_open || is_in_window(), .began_at = began_at_};
  for (const auto& [name, actor] : also_open) {
    next.open_actors.insert(actor);
  }
  for (const auto& [actor, held] : held_) {
    if (held.is_open) {
      next.open_actors.insert(actor);
    }
    if (held.is_idle) {
      next.idle_actors.insert(actor);
    }
  }
  if (next != *admission_) {
    admission_ = std::make_shared<Admission>(std::move(next));
  }
  const bool is_near_deadline = tasks_.now() + last_rounds_time >= deadline_;
  std::vector<Signal> wakes;  // a coroutine that resumes may erase its entry
  for (const auto& [actor, held] : held_) {
    if (held.awaits_round || held.admission != admission_ || mail_.covers(held.kind) ||
        is_near_deadline) {
      wakes.push_back(held.wake);
    }
  }
  std::ranges::for_each(wakes, &Signal::raise);
}

void ActorDrain::end_actors_of(const Catalog::Slot& slot) {
  const bool ends_at_once = successors_.is_relay(slot.kind) && slot.kind != client_pool_kind;
  for (const std::string& name : slot.names) {
    if (!ends_at_once) {
      end_actor(name);
    } else if (catalog_.running_actor_of(name)) {
      catalog_.hand_over(name);
    }
  }
}

void ActorDrain::start_actor(const std::string& name) {
  if (!catalog_.actor_of(name) && catalog_.epoch_of(claims_.location_of(name).slot) == 0) {
    catalog_.activate_in_drain(name, [this](base::ActorId actor) {
      system_.run_in_turn(actor, [] { actors::Activation::current().hold(); });
    });
    hold(name, LastMail::Past::started_now);
  }
}

void ActorDrain::start_awaited_actors() {
  const bool has_all_slots = course_.is_before_handover();
  if (is_overdue_ || (admission_->open_actors.empty() && !has_all_slots)) {
    return;
  }
  // In any other slot, the message soon finds its actor on the next node.
  std::set<std::string> kept_slots;
  for (const auto& [actor, held] : held_) {
    if (admission_->open_actors.contains(actor)) {
      kept_slots.insert(held.slot);
    }
  }
  for (const std::string& name : names_.awaited_by(
           [this](const auto& message) { return admission_->admits(message, system_); })) {
    if (has_all_slots || kept_slots.contains(claims_.location_of(name).slot)) {
      start_actor(name);
    }
  }
}

void ActorDrain::empty_slot(const std::string& slot, base::Duration time) {
  set_deadline(tasks_.now() + time);
  if (moving_.empty()) {
    tasks_.spawn(run_rounds_of_move(++batches_));
  }
  moving_.insert(slot);
}

Task<> ActorDrain::run_rounds_of_move(std::uint64_t batch) {
  co_await tasks_.yield();  // for the other slots of the batch
  while (batch == batches_ && (!moving_.empty() || !held_.empty())) {
    std::erase_if(moving_, [this](const std::string& name) {
      const Catalog::Slot* slot = catalog_.find_slot(name);
      return slot == nullptr || slot->state != Catalog::Slot::State::moving;
    });
    is_overdue_ = tasks_.now() >= deadline_;
    begin_round({}, false);
    for (const std::string& name : moving_) {
      end_actors_of(*catalog_.find_slot(name));
    }
    start_awaited_actors();
    // An actor that outlasts the move may block its thread for ever.
    co_await tasks_.delay(moving_.empty() ? std::chrono::seconds{1} : round_interval);
  }
}

}  // namespace troupe::node
