#include "actors/testing/hosted_name.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/rules/after_exit.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/system/name_watch.hpp"

namespace troupe::testing {

using actors::AskError;
using actors::Envelope;
using base::Outcome;

HostedName::HostedName(actors::ActorSystem& actors, Host host)
    : MessageSink(actors.core()), actors_(actors), host_(std::move(host)) {
  actors::SpawnOptions& options = host_.options;
  options.on_exit = [this, users = std::move(options.on_exit)](
                        actors::ExitReason reason, const std::function<void()>& proceed) {
    const actors::ExitReport exit = actors::Activation::current().exit_report();
    actors::ActorCell::call_outside([&] { on_exit(exit); });
    if (users) {
      users(reason, proceed);
    } else {
      proceed();
    }
  };
  if (!options.on_left) {
    options.on_left = [this](Envelope&& message) {
      system().count_sent();
      if (actor_ && actor_.sink()->local_cell()->is_alive()) {
        system().dead_letter(std::move(message), {AskError::Kind::not_run, Outcome::stopped,
                                                  "the actor restarts without it"});
        return;
      }
      waiting_.insert(waiting_.begin() + left_++, std::move(message));
    };
  }
}

void HostedName::activate(actors::SpawnOptions::Woken woken) {
  if (actor_ || !failure_.empty() || is_closed_) {
    return;
  }
  actors::SpawnOptions options = host_.options;
  options.woken = is_started_ ? actors::SpawnOptions::Woken::no : woken;
  options.idle = is_started_ ? base::Duration::max() : options.idle;
  actor_ = actors_.spawn_any(*host_.type, host_.factory, std::move(options), nullptr).value_or({});
  ++activations_;
  is_stopped_by_name_ = false;
  if (!actor_) {
    close();
  }
  actors::ActorCell::call_outside([this] {
    for (Envelope& message : std::exchange(waiting_, {})) {
      system().count_delivered();  // and sent again
      (void)actor_.pass_on(std::move(message));
    }
  });
}

void HostedName::start() {
  is_started_ = true;
  if (actor_) {
    (void)actor_.deliver(
        actors::control_envelope(actors::Control::stored, actor_.id(),
                                 actors::Call{[] { actors::Activation::current().stay_awake(); }}));
  }
  activate();
}

void HostedName::stop() {
  is_started_ = false;
  is_stopped_by_name_ = true;
  actors_.stop(actor_);
}

void HostedName::close() {
  is_closed_ = true;
  fail_waiting({AskError::Kind::not_run, Outcome::stopped, "the actor has ended"}, false);
}

Outcome HostedName::deliver(Envelope&& message) {
  const bool is_message = message->kind == actors::BlockKind::message;
  if (actors::is_name_watch(*message) && waiting_.empty()) {
    actors::answer_name_watch(std::move(message), actor_);
    return Outcome::accepted;
  }
  if (host_.type == nullptr && !host_.options.name.empty()) {
    if (!is_message || !message->reply()) {
      return Outcome::no_such_actor;
    }
    system().count_sent();
    system().dead_letter(std::move(message), {AskError::Kind::not_run, Outcome::no_such_actor,
                                              actors::broken_key_rule(host_.options.name)});
    return Outcome::accepted;
  }
  if (is_message) {
    activate();
  }
  message->target = actor_.id();
  const Outcome outcome = actor_ ? actor_.sink()->deliver(std::move(message)) : Outcome::stopped;
  if (outcome != Outcome::stopped || !is_message || is_closed_) {
    return outcome;
  }
  if (waiting_.size() >= host_.options.mailbox_messages_max) {
    return Outcome::mailbox_full;
  }
  system().count_sent();
  // NOLINTNEXTLINE(bugprone-use-after-move): a refused message stays with the caller
  waiting_.emplace_back(std::move(message))->is_accepted = true;
  if (!failure_.empty()) {
    fail_waiting(AskError::of_exception(AskError::Kind::not_run, failure_), true);
  }
  return Outcome::accepted;
}

void HostedName::on_exit(const actors::ExitReport& exit) {
  using End = actors::ActivationEnd;
  actor_ = {};
  left_ = 0;
  if (is_closed_) {
    close();
    return;
  }
  failed_starts_ = exit.has_failed_start && !is_stopped_by_name_ ? failed_starts_ + 1 : 0;
  End end{.cause = is_stopped_by_name_                          ? End::Cause::stopped_by_name
                   : exit.reason == actors::ExitReason::stopped ? End::Cause::stopped
                                                                : End::Cause::failed,
          .origin = is_started_ ? End::Origin::start : End::Origin::message,
          .failed_starts = failed_starts_};
  if (const base::WallTime now = system().clock().wall_now();
      exit.due != base::StateStore::never_due) {
    end.due_in = std::max(exit.due, now) - now;
  }
  const actors::AfterExit after = actors::after_exit(end);
  if (after.back_off > base::Duration{0}) {
    failure_ = actors::failed_start_text(host_.options.name, exit.text);
    fail_waiting(AskError::of_exception(AskError::Kind::not_run, failure_), !after.drops_messages);
    run_after(after.back_off, [this, was_started = is_started_] {
      failure_.clear();
      if (!waiting_.empty() || (is_started_ && !was_started)) {
        activate();
      }
    });
  }
  if (after.next == actors::AfterExit::Next::after_pause) {
    run_after(after.pause, [this, is_due = end.due_in.has_value()] {
      failure_.clear();
      if (is_started_ || is_due) {
        activate(actors::SpawnOptions::Woken::yes);
      }
    });
  }
  if (!waiting_.empty()) {
    activate();
  }
}

void HostedName::fail_waiting(const AskError& error, bool only_requests) {
  left_ = 0;
  for (Envelope& message : std::exchange(waiting_, {})) {
    if (!only_requests || message->reply()) {
      system().dead_letter(std::move(message), error);
    } else {
      waiting_.push_back(std::move(message));
    }
  }
}

/// Unless another actor has started by then.
void HostedName::run_after(base::Duration delay, const std::function<void()>& work) {
  (void)system().timers().add(base::later(system().clock().now(), delay),
                              [this, work, before = activations_] {
                                if (activations_ == before) {
                                  work();
                                }
                              });
}

}  // namespace troupe::testing
