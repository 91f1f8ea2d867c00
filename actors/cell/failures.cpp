#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/mailbox/topic_gaps.hpp"
#include "actors/rules/exit_report.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/system_core.hpp"
#include "actors/system/system_events.hpp"
#include "base/log.hpp"
#include "base/wire/field_types.hpp"

// What happens when an actor fails: a restart, its end, or a decision of its parent.

namespace troupe::actors {

namespace {

constexpr base::Duration refusal_interval = std::chrono::milliseconds{250};

/// For the log: a text such as "map::at" tells neither what was thrown, nor where.
std::string origin_of_crash(ActorCell& cell) {
  ActorCell::Parts::Crash& crash = cell.parts().use_rare().crash;
  const std::type_info* const thrown = std::exchange(crash.thrown, nullptr);
  const bool has_save_thrown = std::exchange(crash.is_in_save, false);
  if (thrown == nullptr) {
    return {};
  }
  const std::string place =
      crash.message_type != 0          ? "its handler of " + message_name(crash.message_type)
      : has_save_thrown                ? "saving its state"
      : cell.parts().failed_starts > 0 ? "its start"
                                       : "a callback, a notice or on_unhandled()";
  const bool is_first = crash.message_type != 0 && cell.parts().failed_starts == 0 &&
                        cell.system().observer().is_new_mistake(cell.type().name, "exception");
  return fmt::format(" ({} threw {}{})", place, base::detail::qualified_name(*thrown),
                     is_first ? "; gdb's `catch throw` finds the line. To reject a message without "
                                "a restart, throw troupe::Refusal"
                              : "");
}

}  // namespace

void ActorCell::drop_messages() {
  TopicGaps gaps;
  for (Envelope& message : parts_->use_stash().take_all()) {
    gaps.add(*message);
    parts_->stash->put_next(std::move(message));
  }
  flush_stash();
  // Only those that are here now: others may come as fast as these go.
  for (std::uint32_t left = queued(); left > 0; --left) {
    if (MessageInHand message = next_message()) {
      gaps.add(*message);
      pass_on(message.take());
    }
  }
  for (Envelope& notice : gaps.take_notices(id())) {
    parts_->stash->put_next(std::move(notice));
  }
}

/// For an actor that restarts after stop(). As at any end, its children have stopped first.
void ActorCell::end_stopped_object() {
  if (actor_ != nullptr) {
    end_object(ExitReason::stopped);
    give_up_object("the actor restarts");
  }
}

void ActorCell::restart() {
  end_stopped_object();
  parts_->restart_wanted = true;
  parts_->use_rare().restarts.note_restart();
  family_.reset();
  if (!parts_->keep_mailbox) {
    drop_messages();
  }
  create_actor();
}

/// Destroys the object. The number, the mailbox and the watchers stay for the next object.
void ActorCell::give_up_object(const char* why) {
  state_ = State::failed;
  destroy_tasks(base::Outcome::stopped, why);
  destroy_object();
  if (parts().rare().timers) {
    parts_->use_rare().timers->outdate_messages();
  }
  parts_->use_rare().watchers.note_restart(ref(), children());
  if (family_) {
    family_->stop();
  }
}

void ActorCell::fail(ExitReason reason, std::string text) {
  if (state_ != State::running) {
    return;
  }
  if (reason == ExitReason::stopped && has_children()) {
    state_ = State::failed;
    destroy_tasks(base::Outcome::stopped, "the actor restarts");
    parts_->use_rare().watchers.note_restart(ref(), children());
    family_->stop();
    await_children();
  } else if (reason == ExitReason::stopped) {
    end_stopped_object();
  } else {
    const detail::JobState* const job = std::exchange(parts().use_rare().crash.is_in_job, false)
                                            ? detail::state_of_job(parts_->rare().job.context)
                                            : nullptr;
    const std::string origin = origin_of_crash(*this);  // a job's line names the job instead
    if (parts_->failed_starts == 0 || system().observer().has_room_in_log(kind(), "start")) {
      warn_about_job(job, "actors",
                     fmt::format("actor '{}' {}: {}{}", system().observer().label_of(*this),
                                 to_string(reason), text, job == nullptr ? origin : ""));
    }
    system().observer().note_failure(*this, std::exchange(parts().use_rare().crash.message_type, 0),
                                     text, job);
    if (system().tells_events()) {
      system().tell_event(ActorFailed{std::string{label()}, id().value, text});
    }
    parts_->use_rare().crash.text = text;  // now, for the readers of its streams
    give_up_object("the actor crashed");
  }
  parts().use_rare().crash.text = text;
  answer_failure(reason, std::move(text));
}

/// Restarts the actor or ends it, as its policy says. If the actor has used up its restarts, the
/// parent decides.
void ActorCell::answer_failure(ExitReason reason, std::string text) {
  if (!links_.has_parent()) {
    begin_stop(reason, std::move(text));
    return;
  }
  Restarts& restarts = parts_->use_rare().restarts;
  if (restarts.take_pardon()) {
    push_control(control_envelope(Control::restart, id(), Call{}));
    return;
  }
  const base::TimePoint now = system().clock().now();
  const bool never_starts =
      epoch() != 0 && parts_->failed_starts > RestartPolicy::restarts_max_default;
  const RestartTracker::Decision decision =
      restarts.decide({reason, queued(), never_starts}, now, random());
  switch (decision.action) {
    case RestartTracker::Action::restart:
      (void)system().timers().add(base::later(now, decision.delay), [this, failed = id()] {
        push_control(control_envelope(Control::restart, failed, Call{}));
      });
      refuse_requests();
      return;
    case RestartTracker::Action::stop: begin_stop(reason, std::move(text)); return;
    case RestartTracker::Action::escalate:
      system().observer().note(*this, {.what = "given_up", .text = text});
      if (const std::uint32_t index = links_.parent.load(); index < ChildLinks::ended) {
        ActorCell& parent = system().cell(index);
        parent.push_control(
            control_envelope(Control::child_failed, parent.id(),
                             Ending{ref(), reason, std::move(text), std::string{label()}}));
      }
      return;
  }
}

/// The askers of a named actor do not wait for more failed starts than the default policy allows.
/// Comes again until the restart.
void ActorCell::refuse_requests() {
  if (state_ != State::failed || epoch() == 0 || parts_->is_held() ||
      parts_->failed_starts <= RestartPolicy::restarts_max_default) {
    return;
  }
  for (std::uint32_t left = queued(); left > 0 && parts_->use_stash().size() < queued_max(); --left) {
    MessageInHand message = next_message();
    if (message && message->reply()) {
      system().dead_letter(
          message.take(),
          AskError::of_exception(AskError::Kind::not_run,
                                 failed_start_text(parts_->label, parts_->rare().crash.text)));
    } else if (message) {
      parts_->stash->put_next(message.take());
      system().count_delivered();
    }
  }
  const auto again = [this, object = parts_->object] {
    if (parts_->object == object) {
      refuse_requests();
    }
  };
  (void)system().timers().add(system().clock().now() + refusal_interval, in_turn(again));
}

// For the parent.

bool ActorCell::has_group() const {
  return parts_ && parts_->has_group;
}

void ActorCell::children_ended() {
  if (!family_) {
    return;
  }
  family_->collect();
  if (state_ != State::running) {
    await_children();
  }
}

void ActorCell::children_overdue() {
  if (family_ && (state_ == State::failed || state_ == State::stopping)) {
    family_->kill_overdue();
    await_children();
  }
}

/// Continues the end or the restart of this actor, if all children have ended.
void ActorCell::await_children() {
  if (family_->go_on_stopping()) {
    return;
  }
  if (state_ == State::stopping) {
    finish_stop();
  } else if (state_ == State::failed && parts_->restart_wanted) {
    restart();
  } else if (state_ == State::failed) {
    end_stopped_object();
  }
}

/// A child has failed and has used up its restarts.
void ActorCell::child_failed(const Ending& ending) {
  ActorCell& child = *ending.actor.sink()->local_cell();
  if (state_ != State::running || child.id() != ending.actor.id() ||
      child.links().parent.load(std::memory_order_acquire) != index()) {
    return;
  }
  if (system().observer().has_room_in_log(child.kind(), "given_up")) {
    base::log(base::LogLevel::error, "actors", "actor '{}' failed too often and is given up: {}",
              ending.label, ending.text);
  }
  system().tell_event(ActorGivenUp{ending.label, ending.actor.id().value, ending.text});
  system().stop(ending.actor, ending.reason, ending.text);
  if (!is_root()) {
    fail(ExitReason::crashed, "its child '" + ending.label + "' failed too often: " + ending.text);
  }
}

}  // namespace troupe::actors
