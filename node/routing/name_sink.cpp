#include "node/routing/name_sink.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <memory>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/system/name_watch.hpp"
#include "base/wire/record.hpp"
#include "node/routing/name_directory.hpp"
#include "node/routing/peer_sink.hpp"
#include "node/routing/remote_sink.hpp"

namespace troupe::node {

using actors::AskError;
using actors::BlockKind;
using actors::Envelope;
using base::Outcome;

namespace {

/// Between two attempts to put accepted messages into a full link.
constexpr base::Duration full_link_pause = std::chrono::milliseconds{5};

bool is_request(const actors::MessageBlock& message) {
  return message.reply() && !message.wants_receipt;
}

/// Whether a link has refused a message that it, or the link to the next holder, may take later.
bool is_link_busy(const actors::AnyRef& to, Outcome outcome) {
  return (outcome == Outcome::mailbox_full || outcome == Outcome::node_lost) &&
         dynamic_cast<const PeerSink*>(to.sink()) != nullptr;
}

}  // namespace

// Memory.

NameSink::NameSink(actors::SystemCore& system, NameDirectory& directory, std::string_view name)
    : CountedSink(system),
      directory_(directory),
      name_bytes_(static_cast<std::uint32_t>(name.size())) {
  std::memcpy(reinterpret_cast<char*>(this) + sizeof(NameSink), name.data(), name.size());
}

NameSink* NameSink::make(actors::SystemCore& system, NameDirectory& directory,
                         std::string_view name) {
  void* const memory = ::operator new(sizeof(NameSink) + name.size());
  return ::new (memory) NameSink{system, directory, name};
}

void NameSink::operator delete(NameSink* sink, std::destroying_delete_t) {
  sink->~NameSink();
  ::operator delete(sink);
}

std::string_view NameSink::name() const {
  return {reinterpret_cast<const char*>(this) + sizeof(NameSink), name_bytes_};
}

// The holder.

base::Mutex& NameSink::mutex() const {
  return directory_.sink_mutexes_[(reinterpret_cast<std::uintptr_t>(this) / 16) %
                                  directory_.sink_mutexes_.size()];
}

Outcome NameSink::check_start() const {
  return directory_.check_start(std::string{name()});
}

actors::AnyRef NameSink::direct() const {
  const std::uint64_t direct = direct_.load(std::memory_order_acquire);
  if (direct == 0) {
    return {};
  }
  if ((direct & is_remote) != 0) {
    return {*reinterpret_cast<PeerSink*>(direct & ~is_remote), {}};
  }
  return system().ref_here({direct});
}

/// 0 if the holder does not fit.
std::uint64_t NameSink::as_direct(const actors::AnyRef& holder) {
  if (!holder) {
    return 0;
  }
  if (holder.sink()->is_local_actor()) {
    return holder.id().value;
  }
  auto* const remote = dynamic_cast<PeerSink*>(holder.sink());
  return remote != nullptr && !holder.id() ? reinterpret_cast<std::uint64_t>(remote) | is_remote
                                           : 0;
}

void NameSink::set_holder(const actors::AnyRef& holder, bool is_expected) {
  is_expected_ = is_expected;
  const std::uint64_t direct = as_direct(holder);
  if (!waiting_ && (direct != 0 || !holder)) {
    direct_.store(direct);
  } else {
    waiting().holder = holder;
    waiting_->failure.clear();
    waiting_->awaits_room = false;
    settle();
  }
}

NameSink::Waiting& NameSink::waiting() {
  if (!waiting_) {
    auto fresh = std::make_unique<Waiting>();
    fresh->holder = direct();
    direct_.store(0);
    waiting_ = std::move(fresh);
  }
  return *waiting_;
}

/// Call it after each change of what waits.
void NameSink::settle() {
  if (waiting_->is_noted != !waiting_->is_empty()) {
    waiting_->is_noted = !waiting_->is_noted;
    directory_.note_waiting(*this, waiting_->is_noted);
  }
  const actors::AnyRef holder = waiting_->holder;
  const std::uint64_t direct = as_direct(holder);
  if (waiting_->is_empty() && waiting_->failure.empty() && (direct != 0 || !holder)) {
    (void)system().timers().cancel(waiting_->check_timer);
    waiting_.reset();
    direct_.store(direct);
  }
}

/// Locator finds the node of a pattern's name again. Other holders are reported only once.
bool NameSink::is_dispensable() const {
  if (is_pinned_ || is_referenced() || users_ != 0) {
    return false;
  }
  base::MutexLock lock{mutex()};
  const std::uint64_t direct = direct_.load();
  return users_ == 0 && !waiting_ && (direct == 0 ? !is_expected_ : (direct & is_remote) != 0);
}

void NameSink::bind_if_blank(const actors::AnyRef& holder) {
  base::MutexLock lock{mutex()};
  if (!is_resolved_ && !is_expected_ && !waiting_ && direct_.load() == 0) {
    set_holder(holder, false);
  }
}

bool NameSink::can_pass() const {
  const actors::AnyRef to = holder();
  if (!to) {
    return false;
  }
  auto* const remote = dynamic_cast<PeerSink*>(to.sink());
  return remote == nullptr || remote->is_connected();
}

actors::ActorAddress NameSink::address_of(base::ActorId) const {
  return {{}, {}, std::string{name()}};
}

actors::MessageSink::Reached NameSink::reached(base::ActorId) {
  base::MutexLock lock{mutex()};
  const actors::AnyRef to = holder();
  return to ? Reached{to.sink(), to.id()} : Reached{};
}

/// A name that rests may be started before the message leaves.
Outcome NameSink::prospect(base::ActorId) {
  if (direct_.load(std::memory_order_acquire) != 0) {
    return Outcome::accepted;
  }
  {
    base::MutexLock lock{mutex()};
    if (holder() || is_expected_) {
      return Outcome::accepted;
    }
  }
  const Outcome start = check_start();
  return start == Outcome::stopped ? Outcome::accepted : start;
}

bool NameSink::call_when_room(base::ActorId, std::function<bool()> retry) {
  const Reached to = reached({});
  auto* const remote = dynamic_cast<PeerSink*>(to.sink);
  return remote != nullptr &&
         remote->call_when_room({to.actor ? to.actor.value : base::flow_of_name(name())},
                                std::move(retry));
}

// Messages.

Outcome NameSink::deliver(Envelope&& envelope) {
  const std::uint64_t direct = direct_.load(std::memory_order_acquire);
  if (direct != 0 && (direct & is_remote) == 0) {
    const Outcome outcome = system().deliver_here({direct}, std::move(envelope));
    return outcome == Outcome::accepted ? outcome
                                        : after_refusal_here(outcome, direct, std::move(envelope));
  }
  return deliver_elsewhere(std::move(envelope));
}

Outcome NameSink::after_refusal_here(Outcome outcome, std::uint64_t actor, Envelope&& envelope) {
  return after_refusal(outcome, system().ref_here({actor}), std::move(envelope), Origin::sender);
}

Outcome NameSink::deliver_elsewhere(Envelope&& envelope) {
  {
    const NameDirectory::User sending{*this};  // first: see NameDirectory::is_sending()
    const std::uint64_t direct = direct_.load();
    if ((direct & is_remote) != 0) {
      const PeerSink::Pin remote{*reinterpret_cast<PeerSink*>(direct & ~is_remote)};
      if (remote && remote->is_connected()) {
        envelope->target = {};
        return remote->deliver_to(name(), std::move(envelope));
      }
    }
  }
  return deliver_or_park(std::move(envelope), Origin::sender);
}

/// Takes the envelope if it is accepted.
Outcome NameSink::give(const actors::AnyRef& to, Envelope& envelope) {
  envelope->target = to.id();
  if (!to.sink()->is_local_actor()) {
    if (auto* peer = dynamic_cast<PeerSink*>(to.sink())) {
      const PeerSink::Pin remote{*peer};
      return remote ? remote->deliver_to(name(), std::move(envelope)) : Outcome::node_lost;
    }
  }
  return to.sink()->deliver(std::move(envelope));
}

Outcome NameSink::send_to(const actors::AnyRef& to, Envelope&& envelope, Origin origin) {
  const Outcome outcome = give(to, envelope);
  return outcome == Outcome::accepted ? outcome
                                      : after_refusal(outcome, to, std::move(envelope), origin);
}

Outcome NameSink::after_refusal(Outcome outcome, const actors::AnyRef& to, Envelope&& envelope,
                                Origin origin) {
  if (envelope->kind != BlockKind::message) {
    return outcome;
  }
  if (origin == Origin::other_node && is_link_busy(to, outcome) && !directory_.is_closed_.load()) {
    system().count_sent();
    {
      base::MutexLock lock{mutex()};
      park(std::move(envelope), origin);
    }
    check_later(system().clock().now() + full_link_pause);
    return Outcome::accepted;
  }
  if (outcome != Outcome::stopped || !to.sink()->is_local_actor()) {
    return outcome;
  }
  const bool is_hosted = check_start() == Outcome::accepted;
  {
    base::MutexLock lock{mutex()};
    if (!is_hosted && !is_expected_ && !actors::is_watch_awaiting_start(*envelope)) {
      return outcome;
    }
    if (holder() == to) {
      set_holder({}, false);
    }
  }
  return deliver_or_park(std::move(envelope), origin);
}

Outcome NameSink::deliver_from(Origin origin, Envelope&& envelope) {
  if (origin == Origin::sender) {
    return deliver(std::move(envelope));
  }
  if (origin == Origin::former_holder) {
    base::MutexLock lock{mutex()};
    const actors::AnyRef to = holder();
    if (to && to.id() == envelope->target && to.sink()->is_local_actor()) {
      set_holder({}, true);  // its end is not known yet
    }
  }
  return deliver_or_park(std::move(envelope), origin);
}

void NameSink::park(Envelope&& envelope, Origin origin) {
  envelope->is_accepted = true;
  waiting().queue(origin).push_back(
      {std::move(envelope), system().clock().now() + parked_time_max, origin});
  settle();
}

/// `may_start` means that the name is hosted. For a watch, it means that its slot was looked up.
Outcome NameSink::deliver_or_park(Envelope&& envelope, Origin origin, bool may_start) {
  const bool is_left = origin == Origin::former_holder;
  const base::TimePoint deadline = envelope->deadline;
  const bool is_watch = actors::is_name_watch(*envelope);
  const bool waits_anyway = may_start && actors::is_watch_awaiting_start(*envelope);
  actors::AnyRef to;
  std::optional<NameDirectory::User> sending;
  std::optional<std::string> failure;
  bool is_unknown = false;
  {
    base::MutexLock lock{mutex()};
    const bool is_held = static_cast<bool>(holder());
    is_unknown = !is_held && !is_expected_;
    is_expected_ = is_expected_ || (is_unknown && may_start && !is_watch);
    if (!is_held && !is_expected_ && !waits_anyway) {
      // may be started below, without the lock
    } else if (!is_left && (!waiting_ || waiting_->is_empty()) && can_pass()) {
      to = holder();
      sending.emplace(*this);
    } else if (envelope->kind == BlockKind::control) {
      return Outcome::no_such_actor;
    } else if (directory_.is_closed_.load()) {
      return Outcome::stopped;
    } else if (!waiting().failure.empty() && is_request(*envelope)) {
      failure = waiting_->failure;
    } else if (!is_left && !envelope->is_accepted && waiting_->queue(origin).size() >= parked_max) {
      return Outcome::mailbox_full;
    } else {
      park(std::move(envelope), origin);
    }
  }
  if (to) {
    return send_to(to, std::move(envelope), origin);
  }
  if (failure) {
    return fail_request(std::move(envelope),
                        AskError::of_exception(AskError::Kind::not_run, *failure));
  }
  if (is_unknown && !may_start) {
    return start_for(std::move(envelope), origin);
  }
  if (is_unknown && is_watch && !waits_anyway) {
    watch_unknown(std::move(envelope), origin);
    return Outcome::accepted;
  }
  if (is_unknown && !is_watch) {
    directory_.starter_->start_for_message(std::string{name()});
  }
  system().count_sent();
  flush();  // there may be a holder by now
  check_later(std::min(deadline, system().clock().now() + parked_time_max));
  return Outcome::accepted;
}

/// An actor's messages can get here before the news that its slot has a holder (G8).
void NameSink::watch_unknown(Envelope&& watch, Origin origin) {
  if (origin != Origin::sender || directory_.starter_ == nullptr || directory_.is_closed_.load()) {
    actors::answer_name_watch(std::move(watch), {});
    return;
  }
  const auto pass_on = [this, alive = actors::AnyRef{*this, {}},
                        held = std::make_shared<Envelope>(std::move(watch))](
                           const actors::AnyRef& node) {
    Envelope& request = *held;
    if (!node) {
      actors::answer_name_watch(std::move(request), {});
    } else if (const Outcome outcome = give(node, request); outcome != Outcome::accepted) {
      actors::ReplyRight{request->reply(), request->by_name, request->deadline}.fail(
          {AskError::Kind::not_run, outcome, "the watch was not accepted"});
    }
  };
  directory_.starter_->find_holder(std::string{name()}, pass_on);
}

/// For a message to a name without a holder.
Outcome NameSink::start_for(Envelope&& envelope, Origin origin) {
  if (envelope->kind != BlockKind::message) {
    return Outcome::no_such_actor;
  }
  const Outcome start = check_start();
  if (actors::is_name_watch(*envelope)) {
    if (start != Outcome::no_such_actor) {
      directory_.bind_by_slot(*this);
    }
    return deliver_or_park(std::move(envelope), origin, true);
  }
  if (start == Outcome::accepted) {
    if (origin == Origin::sender) {
      directory_.bind_by_slot(*this);
    }
    return deliver_or_park(std::move(envelope), origin, true);
  }
  const std::string rule = actors::broken_key_rule(name());
  return start == Outcome::no_such_actor && !rule.empty() && is_request(*envelope)
             ? fail_request(std::move(envelope), {AskError::Kind::not_run, start, rule})
             : start;
}

/// An outcome has no text, so the asker is answered here.
Outcome NameSink::fail_request(Envelope&& request, AskError error) {
  system().count_sent();
  system().dead_letter(name(), std::move(request), std::move(error));
  return Outcome::accepted;
}

void NameSink::check_later(base::TimePoint time) {
  {
    base::MutexLock lock{mutex()};
    if (!waiting_ || waiting_->checks_at <= time) {
      return;
    }
    waiting_->checks_at = time;
  }
  // The sink may be gone by then.
  actors::Timers::Id timer =
      system().timers().add(time, [&directory = directory_, name = std::string{name()}, time] {
        if (const auto sink = directory.use(name)) {
          (*sink)->check_waiting(time);
        }
      });
  {
    base::MutexLock lock{mutex()};
    if (waiting_ && waiting_->checks_at == time) {
      std::swap(timer, waiting_->check_timer);
    }
  }
  (void)system().timers().cancel(timer);
}

void NameSink::bind(actors::AnyRef holder) {
  {
    base::MutexLock lock{mutex()};
    set_holder(holder, false);
  }
  flush();
}

void NameSink::expect() {
  base::MutexLock lock{mutex()};
  set_holder({}, true);
}

void NameSink::release() {
  const Outcome start = check_start();
  bool is_starting = start == Outcome::accepted;
  Queue ended;
  {
    base::MutexLock lock{mutex()};
    is_starting = is_starting && waiting_ && waiting_->wants_actor();
    if (!is_starting) {
      ended = take_waiting(
          [](const Parked& each) { return !actors::is_watch_awaiting_start(*each.message); });
    }
    set_holder({}, is_starting);
  }
  if (is_starting) {
    directory_.starter_->start_for_message(std::string{name()});
    return;
  }
  for (Parked& each : ended) {
    // The first messages of a program wait here until its node has joined.
    const std::string unknown =
        each.origin == Origin::sender && !actors::is_name_watch(*each.message)
            ? directory_.report_unknown(std::string{name()}, is_request(*each.message))
            : "";
    system().dead_letter(name(), std::move(each.message),
                         {AskError::Kind::not_run, start,
                          start == Outcome::stopped
                              ? "'" + std::string{name()} + "' rests until it is started again"
                          : !unknown.empty() ? unknown
                          : !actors::broken_key_rule(name()).empty()
                              ? actors::broken_key_rule(name())
                              : "no actor holds the name '" + std::string{name()} + "' any more"});
  }
}

std::size_t NameSink::close(const MessageFilter& counts) {
  Queue ended;
  {
    base::MutexLock lock{mutex()};
    ended = take_waiting();
  }
  const auto lost = std::ranges::count_if(
      ended, [&](const Parked& each) { return !counts || counts(name(), *each.message); });
  for (Parked& each : ended) {
    system().dead_letter(name(), std::move(each.message),
                         {AskError::Kind::not_run, Outcome::stopped,
                          "the node ended while the message waited for '" +
                              std::string{name()} + "'"});
  }
  return static_cast<std::size_t>(lost);
}

std::size_t NameSink::fail_requests(const AskError& error,
                                    const std::function<bool(const actors::MessageBlock&)>& fits) {
  Queue ended;
  {
    base::MutexLock lock{mutex()};
    // A watch that is sent again would lose its place among the tells that stay (G8).
    ended = take_waiting([&](const Parked& each) {
      return is_request(*each.message) && !actors::is_name_watch(*each.message) &&
             fits(*each.message);
    });
  }
  for (Parked& each : ended) {
    system().dead_letter(name(), std::move(each.message), error);
  }
  return ended.size();
}

void NameSink::refuse(const std::string& why, bool drops_messages) {
  Queue ended;
  {
    base::MutexLock lock{mutex()};
    waiting().failure = why;
    ended = take_waiting(
        [&](const Parked& each) { return drops_messages || is_request(*each.message); });
  }
  for (Parked& each : ended) {
    system().dead_letter(name(), std::move(each.message),
                         AskError::of_exception(AskError::Kind::not_run, why));
  }
}

/// Those that fit, or else all, in the order of sending.
NameSink::Queue NameSink::take_waiting(
    const std::function<bool(const Parked&)>& fits) {
  Queue taken;
  if (waiting_) {
    for (Queue& queue : waiting_->queues) {
      for (Parked& parked : std::exchange(queue, {})) {
        (!fits || fits(parked) ? taken : queue).push_back(std::move(parked));
      }
    }
    settle();
  }
  return taken;
}

/// Before those that have come meanwhile.
void NameSink::put_back(Queue messages) {
  Queue later = take_waiting();
  const base::TimePoint expires = system().clock().now() + parked_time_max;
  for (auto* some : {&messages, &later}) {
    for (Parked& each : *some) {
      each.expires = expires;
      waiting_->queue(each.origin).push_back(std::move(each));
    }
  }
}

/// Stops at the first message that has to wait on, and returns why. It stays in `messages`, with
/// those behind it.
Outcome NameSink::give_all(const actors::AnyRef& to, Queue& messages) {
  for (auto at = messages.begin(); at != messages.end(); ++at) {
    Envelope& envelope = at->message;
    const Outcome outcome = give(to, envelope);
    if (is_link_busy(to, outcome) ||
        (outcome == Outcome::stopped && to.sink()->is_local_actor() &&
         check_start() == Outcome::accepted &&
         (!actors::is_name_watch(*envelope) || actors::is_watch_awaiting_start(*envelope)))) {
      messages.erase(messages.begin(), at);
      return outcome;
    }
    system().count_delivered();  // and sent again, to the holder
    if (outcome != Outcome::accepted) {
      if (!envelope->wants_receipt) {  // else the sender tries again
        system().reject(envelope, outcome, name());
      }
      actors::ReplyRight{envelope->reply(), envelope->by_name, envelope->deadline}.fail(
          {AskError::Kind::not_run, outcome, "the message was not accepted"});
    }
  }
  return Outcome::accepted;
}

void NameSink::flush() {
  const NameDirectory::User sending{*this};
  for (;;) {
    Queue messages;
    actors::AnyRef to;
    {
      base::MutexLock lock{mutex()};
      // One thread at a time sends, to keep the order.
      if (!waiting_ || waiting_->in_hand > 0 || waiting_->is_empty() || waiting_->awaits_room ||
          !can_pass()) {
        return;
      }
      waiting_->in_hand = waiting_->size();
      messages = take_waiting();
      to = holder();
    }
    const Outcome outcome = give_all(to, messages);
    const bool has_ended = outcome == Outcome::stopped;
    if (has_ended) {
      for (Parked& each : messages) {  // behind what comes back from the holder's mailbox
        each.origin = std::max(each.origin, Origin::other_node);
      }
    }
    {
      base::MutexLock lock{mutex()};
      if (outcome != Outcome::accepted) {
        put_back(std::move(messages));
        waiting_->awaits_room = !has_ended;
      }
      if (has_ended && waiting_->holder == to) {
        set_holder({}, true);
      }
      waiting_->in_hand = 0;
      settle();
    }
    if (has_ended) {
      directory_.starter_->start_for_message(std::string{name()});
    }
    if (outcome != Outcome::accepted) {
      check_later(system().clock().now() + full_link_pause);
    }
  }
}

/// Ends the messages whose time is over, and tries a full link again.
void NameSink::check_waiting(base::TimePoint planned) {
  const base::TimePoint now = system().clock().now();
  const base::TimePoint extended = directory_.waits_until_.load();
  base::TimePoint next = base::time_never;
  Queue expired;
  {
    base::MutexLock lock{mutex()};
    if (!waiting_ || waiting_->checks_at != planned) {
      return;
    }
    waiting_->checks_at = base::time_never;
    waiting_->awaits_room = false;
    expired = take_waiting([&](const Parked& each) {
      const base::TimePoint end = std::min(each.message->deadline, std::max(each.expires, extended));
      next = end > now ? std::min(next, end) : next;
      return end <= now;
    });
  }
  for (Parked& each : expired) {
    system().dead_letter(name(), std::move(each.message),
                         {AskError::Kind::not_run, Outcome::expired,
                          "the holder of '" + std::string{name()} + "' could not be reached in time"});
  }
  flush();
  check_later(next);
}

bool NameSink::has_waiting(const std::function<bool(const actors::MessageBlock&)>& fits) const {
  base::MutexLock lock{mutex()};
  return waiting_ && std::ranges::any_of(waiting_->queues, [&](const Queue& queue) {
           return std::ranges::any_of(queue, [&](const Parked& each) {
             return !actors::is_name_watch(*each.message) && fits(*each.message);
           });
         });
}

bool NameSink::is_forwarding() const {
  base::MutexLock lock{mutex()};
  return waiting_ && waiting_->wants_actor() &&
         waiting_->size() > waiting_->queue(Origin::sender).size();
}

bool NameSink::Waiting::wants_actor() const {
  return in_hand > 0 || std::ranges::any_of(queues, [](const Queue& some) {
           return !std::ranges::all_of(
               some, [](const Parked& each) { return actors::is_name_watch(*each.message); });
         });
}

std::size_t NameSink::demand() const {
  base::MutexLock lock{mutex()};
  return waiting_ && waiting_->wants_actor() ? waiting_->size() : 0;
}

std::size_t NameSink::parked() const {
  base::MutexLock lock{mutex()};
  return waiting_ ? waiting_->size() : 0;
}

}  // namespace troupe::node
