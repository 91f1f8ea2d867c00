#include "actors/send.hpp"

#include <algorithm>
#include <condition_variable>
#include <stdexcept>
#include <utility>

#include "actors/ask.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/cell/stored_actor.hpp"
#include "actors/mailbox/mailbox_policy.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/scheduler/no_waiting.hpp"
#include "actors/scheduler/worker_pool.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/simulation.hpp"
#include "actors/system/system_core.hpp"

namespace troupe::actors {

namespace {

// The pauses between attempts if nobody tells when there is room.
constexpr base::Duration pause_min = std::chrono::milliseconds{2};
constexpr base::Duration pause_max = std::chrono::milliseconds{100};

/// Only the cell of an actor can queue its senders.
MessageSink* first_choice(const SinkPointer& route, base::ActorId target) {
  MessageSink* const actual = route.actual();
  const bool runs_here = actual != route.get() && route->exists() &&
                         actual->local_cell() != nullptr &&
                         actual->prospect(target) == base::Outcome::accepted;
  return runs_here ? actual : route.get();
}

}  // namespace

WaitingSend::WaitingSend(MessageSink* to, Envelope message, base::TimePoint deadline, Until until)
    : route_(to),
      to_(first_choice(route_, message->target)),
      deadline_(deadline),
      sender_id_(message->sender),
      target_(message->target),
      until_(until),
      message_(std::move(message)) {}

bool WaitingSend::is_local() const {
  return to_->local_cell() != nullptr;
}

std::size_t WaitingSend::bytes() {
  base::MutexLock lock{mutex_};
  return message_ ? bytes_of(*message_) : 0;  // the end of the node may have taken it
}

struct WaitingSend::Thread {
  std::condition_variable_any ended;
};

/// Uses nothing of the actor system, which may be destroyed meanwhile.
void WaitingSend::block() {
  Thread thread;
  base::MutexLock lock{mutex_};
  thread_ = &thread;
  while (!is_over_) {
    thread.ended.wait(mutex_);
  }
  thread_ = nullptr;
}

void WaitingSend::block_in(Simulation& simulation) {
  SystemCore& system = to_->system();
  const auto has_ended = [this] {
    const base::MutexLock lock{mutex_};
    return is_over_;
  };
  // The request for a receipt may end a little after the deadline.
  const base::TimePoint end = base::later(deadline_, std::chrono::seconds{1});
  const base::Result<void> waited =
      simulation.wait(system, "send().get()", has_ended,
                      end == base::time_never ? base::Duration::max() : end - system.clock().now());
  // The end of a system has ended its blocked sends.
  if (!waited.ok() && waited.error().code != base::Errc::closed) {
    throw std::logic_error{waited.error().context};
  }
}

void WaitingSend::wait_for_room() {
  if (ActorCell* receiver = to_->local_cell()) {
    receiver->wait_for_room(shared_from_this());
  } else {
    leave_node(pause_min);
  }
}

/// The sender waits from here on. It is empty for a plain thread.
void WaitingSend::begin(Suspension sender) {
  base::MutexLock lock{mutex_};
  sender_ = sender;
  if (!is_over_ && until_ == Until::receipt && to_->local_cell() == nullptr &&
      message_->type != nullptr) {
    // Encoded once, because each attempt sends a copy.
    base::Bytes body;
    // A receiver with other fields needs their names. Only a readable type can get them later.
    const bool is_readable =
        std::ranges::any_of(readable_namesakes(*message_->type), [type = message_->type](const auto* one) {
          return &one->type() == type;
        });
    encode_body(*message_, body, !is_readable);
    // Nobody could decode these bytes. As an object, the message reaches a name that turns out to
    // be on this node, and the link to another node refuses it.
    if (message_->type->copy != nullptr && message_->type->may_exceed_limits(body.size()) &&
        !base::exceeded_limit(body).empty()) {
      return;
    }
    Envelope encoded =
        Envelope::encoded(BlockKind::message, message_->type_id, message_->shape(), body);
    encoded->sender = message_->sender;
    encoded->target = message_->target;
    copy_trace(*message_, encoded);
    message_ = std::move(encoded);
  }
}

/// Returns false if there is no room yet. The link accepts only a message for which it holds a
/// place in the receiver's mailbox.
bool WaitingSend::attempt_as_tell() {
  const base::Outcome outcome = offer([this](Envelope&& message) {
    message->target = target_;  // an earlier attempt has put in that of a name's holder
    return to_->deliver(std::move(message));
  });
  if (outcome == base::Outcome::mailbox_full) {
    return false;
  }
  finish(outcome);
  return true;
}

/// Sends to another node. A receipt tells the outcome. Returns false if there is no room yet.
bool WaitingSend::attempt_remote() {
  if (until_ == Until::room) {
    if (attempt_as_tell()) {
      return true;
    }
    base::ActorId refuser;
    {
      const base::MutexLock lock{mutex_};
      refuser = message_ ? message_->target : base::ActorId{};
    }
    return queue_at_holder(refuser);
  }
  SystemCore& system = to_->system();
  const base::ActorId request = system.requests().open(deadline_);
  if (!request) {
    attempt_later(pause_min);  // too many asks are open
    return true;
  }
  Envelope copy;
  {
    base::MutexLock lock{mutex_};
    if (is_over_) {
      system.requests().close(request);
      return true;
    }
    copy = message_->type != nullptr ? copy_message(*message_, Answerable::yes)
                                     : Envelope::encoded(BlockKind::message, message_->type_id,
                                                         message_->shape(), message_->body());
    copy->sender = message_->sender;
    copy->target = target_;
    copy_trace(*message_, copy);
  }
  copy->deadline = deadline_;
  copy->set_reply({&system.requests(), request});
  copy->wants_receipt = true;
  const base::Outcome sent = to_->deliver(std::move(copy));
  if (sent != base::Outcome::accepted) {
    system.requests().close(request);
    if (sent == base::Outcome::mailbox_full) {
      return copy && queue_at_holder(copy->target);
    }
    finish(sent);
    return true;
  }
  system.requests().call_when_ready(request, [self = shared_from_this()](Envelope&& end) {
    base::Outcome how = base::Outcome::accepted;
    if (end->kind == BlockKind::failure) {
      const AskError error = detail::error_of(end);
      how = error.outcome == base::Outcome::accepted ? base::Outcome::refused : error.outcome;
    } else if (end->kind == BlockKind::receipt) {
      how = detail::read_receipt(end);
    }
    if (how == base::Outcome::mailbox_full) {
      self->attempt_later(pause_min);
    } else {
      self->finish(how);
    }
  });
  return true;
}

void WaitingSend::attempt_later(base::Duration pause) {
  SystemCore& system = to_->system();
  if (system.clock().now() + pause >= deadline_) {
    finish(base::Outcome::expired);
    return;
  }
  (void)system.timers().add(system.clock().now() + pause, [self = shared_from_this(), pause] {
    self->leave_node(std::min(2 * pause, pause_max));
  });
}

/// A name writes its holder into a message that it passes on. If it has not, earlier messages wait
/// at the name, and this one must not overtake them (G2). Returns false then.
bool WaitingSend::queue_at_holder(base::ActorId refuser) {
  const MessageSink::Reached holder = to_->reached(target_);
  ActorCell* const cell = holder.sink != nullptr ? holder.sink->local_cell() : nullptr;
  if (cell == nullptr || holder.actor != refuser) {
    return false;
  }
  {
    const base::MutexLock lock{mutex_};
    if (is_over_) {
      return true;
    }
    message_->target = refuser;
  }
  waits_at_holder_ = true;
  cell->wait_for_room(shared_from_this());
  return true;
}

/// Sends to another node, and waits for room there: for `pause`, if nobody tells when there is
/// some.
void WaitingSend::leave_node(base::Duration pause) {
  if (attempt_remote()) {
    return;
  }
  const auto retry = [self = shared_from_this(), before = to_->reached(target_)] {
    if (self->attempt_remote()) {
      return true;
    }
    // The former holder of a name would never tell of room at the next one.
    const MessageSink::Reached holder = self->to_->reached(self->target_);
    const bool has_moved = holder.sink != before.sink || holder.actor != before.actor;
    if (has_moved) {
      self->attempt_later(pause_min);
    }
    return has_moved;
  };
  if (!to_->call_when_room(target_, retry)) {
    attempt_later(pause);
    return;
  }
  (void)to_->system().timers().add(deadline_, [waiting = weak_from_this()] {
    if (const std::shared_ptr<WaitingSend> self = waiting.lock()) {
      self->finish(base::Outcome::expired);
    }
  });
}

/// Delivers the message, or waits for room.
void WaitingSend::leave() {
  if (!to_->exists()) {
    finish(base::Outcome::stopped);
  } else if (!is_local() || !attempt_as_tell()) {
    wait_for_room();
  }
}

void WaitingSend::finish(base::Outcome outcome) {
  if (outcome == base::Outcome::stopped && waits_at_holder_.exchange(false) && to_->exists() &&
      !to_->system().blocked_sends().is_closed_for(*this)) {
    leave_node(pause_min);  // the name has a next holder, or says why not
    return;
  }
  // The actor may have fallen asleep or moved meanwhile. Then the message follows its mailbox.
  if (outcome == base::Outcome::stopped && route_ != to_ && route_->exists()) {
    outcome = offer([this](Envelope&& message) {
      if (!message) {
        return base::Outcome::accepted;
      }
      message->is_accepted = true;
      return route_->deliver(std::move(message));
    });
  }
  Envelope unsent;
  Suspension sender;
  {
    base::MutexLock lock{mutex_};
    if (std::exchange(is_over_, true)) {
      return;
    }
    // The timer may come just after the link has taken the message (G3).
    if (outcome == base::Outcome::expired && !message_) {
      outcome = base::Outcome::accepted;
    }
    // So may BlockedSends::close(), after the link or the mailbox.
    if (thread_ != nullptr && outcome == base::Outcome::stopped && !message_) {
      outcome = base::Outcome::accepted;
    }
    outcome_ = outcome;
    unsent = std::move(message_);
    sender = sender_;
    if (thread_ != nullptr) {
      thread_->ended.notify_one();
    }
  }
  if (outcome != base::Outcome::accepted && unsent && to_->exists()) {
    to_->system().reject(unsent, outcome, receiver_behind(*to_.get()));
  }
  sender.resume();
}

/// Returns whether a coroutine still waited.
bool WaitingSend::give_up() {
  base::MutexLock lock{mutex_};
  const bool has_waited = !std::exchange(is_over_, true) && sender_;
  sender_ = {};
  return has_waited;
}

bool BlockedSends::add(const std::shared_ptr<WaitingSend>& send) {
  const base::MutexLock lock{mutex_};
  std::erase_if(sends_, [](const auto& earlier) { return earlier.expired(); });
  sends_.push_back(send);
  return !is_closed_for(*send);
}

bool BlockedSends::is_closed_for(const WaitingSend& send) const {
  return is_closed_ || (is_remote_closed_ && !send.is_local());
}

void BlockedSends::close() {
  is_closed_ = true;
  finish_closed();
}

void BlockedSends::close_remote() {
  is_remote_closed_ = true;
  finish_closed();
}

void BlockedSends::finish_closed() {
  std::vector<std::weak_ptr<WaitingSend>> sends;
  {
    const base::MutexLock lock{mutex_};
    sends = sends_;
  }
  for (const auto& blocked : sends) {
    if (const std::shared_ptr<WaitingSend> send = blocked.lock(); send && is_closed_for(*send)) {
      send->finish(base::Outcome::stopped);
    }
  }
}

Send::Send(MessageSink* to, base::ActorId target, Envelope message, base::Duration timeout,
           WaitingSend::Until until) {
  if (to == nullptr || !to->exists()) {
    outcome_ = to == nullptr ? base::Outcome::no_such_actor : base::Outcome::stopped;
    return;
  }
  message->target = target;
  if (const ActorCell* sender = ActorCell::current()) {
    message->sender = sender->id();
    sender->continue_trace(message);
  }
  const base::TimePoint deadline = base::later(to->system().clock().now(), timeout);
  waiting_ = std::make_shared<WaitingSend>(to, std::move(message), deadline, until);
}

Send::~Send() {
  if (!waiting_ || !waiting_->give_up() || !waiting_->to_->exists()) {
    return;
  }
  if (ActorCell* receiver = waiting_->to_->local_cell()) {
    (void)receiver->let_senders_in();  // a smaller message may have waited behind this one
  }
}

bool Send::await_suspend(std::coroutine_handle<> sender) {
  StoredActor* state = ActorCell::current_stored();
  // An actor's message to itself has to see whether its own handler holds the mailbox.
  if (state != nullptr && waiting_ && waiting_->to_->exists() &&
      waiting_->to_.get() != &state->cell()) {
    waiting_->begin(Suspension::of_current_actor(sender));
    state->keeper().call_when_stored([waiting = waiting_] { waiting->leave(); },
                            {*waiting_->to_.get(), waiting_->target_});
    return true;
  }
  if (is_done_at_once()) {
    return Suspension::pause_if_due(sender);
  }
  // The coroutine may continue and destroy this object before begin() returns.
  const std::shared_ptr<WaitingSend> waiting = waiting_;
  waiting->begin(Suspension::of_current_actor(sender));
  waiting->wait_for_room();
  return true;
}

base::Outcome Send::get() {
  // Also if there is room, so that the mistake shows before the first overload.
  Suspension::check_may_block("send().get()");
  const bool is_on_worker = WorkerPool::current_worker() != WorkerPool::no_worker;
  if (ActorCell::current() == nullptr && (is_on_worker || NoWaiting::is_active())) {
    throw std::logic_error{
        "send().get() in a callback would block a thread that the node needs to make room: use "
        "tell(), or pass the message to a thread of your own"};
  }
  // A link would still accept the message, but the others drop what a departed node sends.
  if (waiting_ && waiting_->to_->exists() &&
      waiting_->to_->system().blocked_sends().is_closed_for(*waiting_)) {
    waiting_->finish(base::Outcome::stopped);
  }
  if (is_done_at_once()) {
    return await_resume();
  }
  SystemCore& system = waiting_->to_->system();
  const ActorCell* receiver = waiting_->to_->local_cell();
  const bool can_get_room = receiver != nullptr
                                ? receiver != ActorCell::current() && receiver->runs_by_itself()
                                : system.scheduler().runs_by_itself();
  Simulation* const simulation = can_get_room ? nullptr : Simulation::of(system);
  const std::string no_wait = simulation != nullptr ? simulation->why_no_wait("send().get()") : "";
  if (!system.blocked_sends().add(waiting_)) {
    waiting_->finish(base::Outcome::stopped);
  } else if (can_get_room) {
    waiting_->begin({});
    waiting_->wait_for_room();
    waiting_->block();
  } else if (simulation != nullptr && no_wait.empty()) {
    waiting_->begin({});
    waiting_->wait_for_room();
    waiting_->block_in(*simulation);
  } else if (!waiting_->attempt_as_tell()) {
    waiting_->finish(base::Outcome::mailbox_full);
    if (simulation != nullptr) {
      throw std::logic_error{no_wait};  // a node would wait, so the outcome would be wrong
    }
  }
  return await_resume();
}

bool Send::is_done_at_once() {
  if (!waiting_) {
    return true;
  }
  if (const base::MutexLock lock{waiting_->mutex_}; waiting_->is_over_) {
    return true;  // a second get()
  }
  if (!waiting_->to_->exists()) {
    waiting_->finish(base::Outcome::stopped);
    return true;
  }
  const bool needs_receipt =
      !waiting_->is_local() && waiting_->until_ == WaitingSend::Until::receipt;
  return !needs_receipt && waiting_->attempt_as_tell();
}

base::Outcome Send::await_resume() {
  if (!waiting_) {
    return outcome_;
  }
  base::MutexLock lock{waiting_->mutex_};
  return waiting_->outcome_;
}

}  // namespace troupe::actors
