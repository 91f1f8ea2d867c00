#include "node/routing/name_sink.hpp"

#include <algorithm>
#include <cstring>
#include <iterator>
#include <utility>

#include "actors/actor_system.hpp"
#include "base/wire/record.hpp"
#include "node/routing/remote_sink.hpp"

namespace troupe::node {

using actors::AskError;
using actors::BlockKind;
using actors::Envelope;
using base::Outcome;

// Memory.

NameSink::NameSink(actors::SystemCore& system, NameDirectory& directory, std::string_view name)
    : MessageSink(system),
      directory_(directory),
      name_bytes_(static_cast<std::uint32_t>(name.size())) {
  std::memcpy(reinterpret_cast<char*>(this) + sizeof(NameSink), name.data(), name.size());
}

NameSink::~NameSink() = default;

NameSink* NameSink::make(actors::SystemCore& system, NameDirectory& directory,
                         std::string_view name) {
  void* const memory = actors::sink_memory::take(sizeof(NameSink) + name.size());
  return ::new (memory) NameSink{system, directory, name};
}

void NameSink::operator delete(NameSink* sink, std::destroying_delete_t) {
  const std::size_t bytes = sizeof(NameSink) + sink->name_bytes_;
  sink->~NameSink();
  actors::sink_memory::give(sink, bytes);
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
    return {*reinterpret_cast<RemoteSink*>(direct & ~is_remote), {}};
  }
  return here(direct);
}

/// An actor of this node.
actors::AnyRef NameSink::here(std::uint64_t actor) const {
  return {system().cell(static_cast<std::uint32_t>(actor)), {actor}};
}

/// 0 if the holder does not fit.
std::uint64_t NameSink::as_direct(const actors::AnyRef& holder) {
  if (!holder) {
    return 0;
  }
  if (holder.sink()->local_cell() != nullptr) {
    return holder.id().value;
  }
  auto* const remote = dynamic_cast<RemoteSink*>(holder.sink());
  return remote != nullptr && !holder.id() ? reinterpret_cast<std::uint64_t>(remote) | is_remote
                                           : 0;
}

void NameSink::set_holder(const actors::AnyRef& holder, bool is_expected) {
  is_expected_ = is_expected;
  const std::uint64_t direct = as_direct(holder);
  if (!waiting_ && (direct != 0 || !holder)) {
    direct_.store(direct, std::memory_order_release);
  } else {
    waiting().holder = holder;
    settle();
  }
}

NameSink::Waiting& NameSink::waiting() {
  if (!waiting_) {
    auto fresh = std::make_unique<Waiting>();
    fresh->holder = direct();
    direct_.store(0, std::memory_order_release);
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
  if (waiting_->is_empty() && !waiting_->is_flushing && (direct != 0 || !holder)) {
    waiting_.reset();
    direct_.store(direct, std::memory_order_release);
  }
}

bool NameSink::can_pass() const {
  const actors::AnyRef to = holder();
  if (!to) {
    return false;
  }
  const auto* remote = dynamic_cast<const RemoteSink*>(to.sink());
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

void NameSink::ask_for_reached(std::function<void(Reached)> found) {
  directory_.starter_->locate(std::string{name()}, std::move(found));
}

bool NameSink::call_when_room(base::ActorId, std::function<bool()> retry) {
  actors::AnyRef to;
  {
    base::MutexLock lock{mutex()};
    to = holder();
  }
  auto* const remote = to ? dynamic_cast<RemoteSink*>(to.sink()) : nullptr;
  if (remote == nullptr) {
    return false;
  }
  remote->waits().add(to.id() ? to.id().value : base::flow_of_name(name()), std::move(retry));
  return true;
}

// Messages.

Outcome NameSink::deliver(Envelope&& envelope) {
  const std::uint64_t direct = direct_.load(std::memory_order_acquire);
  if (direct != 0 && (direct & is_remote) == 0) {
    return send_to(here(direct), std::move(envelope));
  }
  return deliver_or_park(std::move(envelope), false);
}

/// Takes the envelope if it is accepted.
Outcome NameSink::give(const actors::AnyRef& to, Envelope& envelope) {
  envelope->target = to.id();
  if (to.sink()->local_cell() == nullptr) {
    if (auto* remote = dynamic_cast<RemoteSink*>(to.sink())) {
      return remote->deliver_to(name(), std::move(envelope));
    }
  }
  return to.sink()->deliver(std::move(envelope));
}

Outcome NameSink::send_to(const actors::AnyRef& to, Envelope&& envelope) {
  const Outcome outcome = give(to, envelope);
  if (outcome != Outcome::stopped || to.sink()->local_cell() == nullptr ||
      envelope->kind != BlockKind::message || check_start() != Outcome::accepted) {
    return outcome;
  }
  {
    base::MutexLock lock{mutex()};
    if (holder() == to) {
      set_holder({}, false);
    }
  }
  return deliver_or_park(std::move(envelope), false);
}

Outcome NameSink::deliver_left(Envelope&& envelope) {
  {
    base::MutexLock lock{mutex()};
    const actors::AnyRef to = holder();
    if (to && to.id() == envelope->target && to.sink()->local_cell() != nullptr) {
      set_holder({}, true);  // its end is not known yet
    }
  }
  return deliver_or_park(std::move(envelope), true);
}

/// `may_start` means that the name is hosted.
Outcome NameSink::deliver_or_park(Envelope&& envelope, bool is_left, bool may_start) {
  actors::AnyRef to;
  base::TimePoint expires = base::time_never;
  bool is_unknown = false;
  {
    base::MutexLock lock{mutex()};
    const bool is_held = static_cast<bool>(holder());
    is_unknown = !is_held && !is_expected_;
    is_expected_ = is_expected_ || (is_unknown && may_start);
    const bool has_waiting = waiting_ && (waiting_->is_flushing || !waiting_->is_empty());
    if (!is_held && !is_expected_) {
      // may be started below, without the lock
    } else if (!is_left && !has_waiting && can_pass()) {
      to = holder();
    } else if (envelope->kind == BlockKind::control) {
      return Outcome::no_such_actor;
    } else if (directory_.is_closed_.load()) {
      return Outcome::stopped;
    } else if (!is_left && !envelope->is_accepted && waiting().parked.size() >= parked_max) {
      return Outcome::mailbox_full;
    } else {
      expires = std::min(envelope->deadline, system().clock().now() + parked_time_max);
      envelope->is_accepted = true;
      (is_left ? waiting().left : waiting().parked).push_back({std::move(envelope), expires});
      settle();
    }
  }
  if (to) {
    return send_to(to, std::move(envelope));
  }
  if (is_unknown && !may_start) {
    const Outcome start =
        envelope->kind == BlockKind::message ? check_start() : Outcome::no_such_actor;
    return start == Outcome::accepted ? deliver_or_park(std::move(envelope), is_left, true) : start;
  }
  if (is_unknown) {
    directory_.starter_->start_for_message(std::string{name()});
  }
  system().count_sent();
  expire_later(expires);
  flush();  // there may be a holder by now
  return Outcome::accepted;
}

void NameSink::expire_later(base::TimePoint expires) {
  // The sink may be gone by then.
  (void)system().timers().add(
      expires, [&directory = directory_, name = std::string{name()}] { directory.expire(name); });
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
  std::vector<Envelope> ended;
  {
    base::MutexLock lock{mutex()};
    is_starting = is_starting && waiting_ && !waiting_->is_empty();
    if (!is_starting) {
      ended = take_waiting();
    }
    set_holder({}, is_starting);
  }
  if (is_starting) {
    directory_.starter_->start_for_message(std::string{name()});
    return;
  }
  for (Envelope& envelope : ended) {
    system().dead_letter(std::move(envelope),
                         {AskError::Kind::not_run, start,
                          start == Outcome::stopped
                              ? "'" + std::string{name()} + "' rests until it is started again"
                              : "no actor holds the name '" + std::string{name()} + "' any more"});
  }
}

std::size_t NameSink::close() {
  std::vector<Envelope> ended;
  {
    base::MutexLock lock{mutex()};
    ended = take_waiting();
  }
  for (Envelope& envelope : ended) {
    system().dead_letter(std::move(envelope), {AskError::Kind::not_run, Outcome::stopped,
                                               "the node ended while the message waited for '" +
                                                   std::string{name()} + "'"});
  }
  return ended.size();
}

/// In the order of sending.
std::vector<Envelope> NameSink::take_waiting() {
  std::vector<Envelope> all;
  if (waiting_) {
    for (auto* queue : {&waiting_->left, &waiting_->parked}) {
      for (Parked& parked : std::exchange(*queue, {})) {
        all.push_back(std::move(parked.message));
      }
    }
    settle();
  }
  return all;
}

void NameSink::flush() {
  for (;;) {
    std::vector<Envelope> parked;
    actors::AnyRef to;
    {
      base::MutexLock lock{mutex()};
      // One thread at a time sends, to keep the order.
      if (!waiting_ || waiting_->is_flushing || waiting_->is_empty() || !can_pass()) {
        return;
      }
      waiting_->is_flushing = true;
      parked = take_waiting();
      to = holder();
    }
    std::vector<Parked> refused;
    for (Envelope& envelope : parked) {
      const Outcome outcome = give(to, envelope);
      if (outcome == Outcome::stopped && to.sink()->local_cell() != nullptr &&
          check_start() == Outcome::accepted) {
        const base::TimePoint expires =
            std::min(envelope->deadline, system().clock().now() + parked_time_max);
        refused.push_back({std::move(envelope), expires});
        continue;
      }
      system().count_delivered();  // and sent again, to the holder
      if (outcome != Outcome::accepted) {
        if (!envelope->wants_receipt) {  // else the sender tries again
          system().reject(envelope, outcome);
        }
        actors::ReplyRight{envelope->reply(), envelope->by_name, envelope->deadline}.fail(
            {AskError::Kind::not_run, outcome, "the message was not accepted"});
      }
    }
    const bool has_ended = !refused.empty();
    {
      base::MutexLock lock{mutex()};
      waiting_->is_flushing = false;
      if (has_ended) {
        // What the holder had accepted comes back by deliver_left(), and goes first.
        waiting_->parked.insert(waiting_->parked.begin(), std::make_move_iterator(refused.begin()),
                                std::make_move_iterator(refused.end()));
        if (waiting_->holder == to) {
          set_holder({}, true);
        }
      }
      settle();
    }
    if (has_ended) {
      directory_.starter_->start_for_message(std::string{name()});
      expire_later(system().clock().now() + parked_time_max);
    }
  }
}

void NameSink::expire() {
  const base::TimePoint now = system().clock().now();
  std::vector<Envelope> expired;
  {
    base::MutexLock lock{mutex()};
    if (!waiting_) {
      return;
    }
    for (auto* queue : {&waiting_->left, &waiting_->parked}) {
      std::vector<Parked> left;
      for (Parked& parked : *queue) {
        if (parked.expires <= now) {
          expired.push_back(std::move(parked.message));
        } else {
          left.push_back(std::move(parked));
        }
      }
      queue->swap(left);
    }
    settle();
  }
  for (Envelope& envelope : expired) {
    system().dead_letter(std::move(envelope), {AskError::Kind::not_run, Outcome::expired,
                                               "the holder of '" + std::string{name()} +
                                                   "' could not be reached in time"});
  }
}

std::size_t NameSink::parked() const {
  base::MutexLock lock{mutex()};
  return waiting_ ? waiting_->left.size() + waiting_->parked.size() : 0;
}

}  // namespace troupe::node
