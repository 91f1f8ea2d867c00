#pragma once

#include <compare>
#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <type_traits>
#include <utility>

#include "actors/ask.hpp"
#include "actors/message/envelope.hpp"
#include "actors/message/message_of.hpp"
#include "actors/message/message_sink.hpp"
#include "actors/message/mistakes.hpp"
#include "actors/message/protocol.hpp"
#include "actors/message/sink_pointer.hpp"
#include "actors/send.hpp"
#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// The default timeout of an ask and of a send that waits. The max() of any unit means none.
inline constexpr base::Duration ask_timeout_default = std::chrono::seconds{5};

template <class M>
[[nodiscard, gnu::always_inline]] inline Envelope as_message(
    M&& value, Answerable answerable = Answerable::no) {
  return Envelope::of(BlockKind::message, message_type<std::remove_cvref_t<M>>,
                      std::forward<M>(value), answerable);
}

/// A reference to an actor of unknown type.
///
/// Thread-safe and cheap to copy. It does not keep the actor alive. It stays safe to use after the
/// actor and even its actor system have ended: messages then end as `stopped`. Messages to an empty
/// reference end as `no_such_actor`.
class AnyRef {
 public:
  AnyRef() = default;
  AnyRef(MessageSink& sink, base::ActorId id) : sink_(&sink), id_(id) {}
  [[gnu::always_inline]] AnyRef(const AnyRef&) = default;
  [[gnu::always_inline]] AnyRef& operator=(const AnyRef&) = default;
  [[gnu::always_inline]] ~AnyRef() = default;

  /// False if the reference is empty or its actor system has ended.
  explicit operator bool() const { return route() != nullptr && route()->exists(); }
  /// References with the same name in the cluster are equal, also after a sleep, a move or a stop.
  bool operator==(const AnyRef& other) const noexcept {
    return same_activation(*this, other) || (name_sink() != nullptr && name_sink() == other.name_sink());
  }
  /// As `==`, but self() of a name differs from find(), and from self() of its other activations.
  friend bool same_activation(const AnyRef& one, const AnyRef& other) noexcept;
  [[nodiscard]] base::ActorId id() const { return id_; }
  /// Must not be used if operator bool is false.
  [[nodiscard]] MessageSink* sink() const { return sink_.actual(); }
  /// The sink that takes the messages. It differs from sink() only for self() of a named actor.
  [[nodiscard]] MessageSink* route() const { return sink_.get(); }
  /// The node and number of the actor, its name, or both for self() of a named actor. Empty for an
  /// empty reference.
  [[nodiscard]] ActorAddress address() const;

  /// The untyped form of ActorRef::tell(), for code that forwards messages of any type.
  [[nodiscard]] base::Outcome post(Envelope&& message) const;
  /// The same for a value that is only read. Returns false if it could not leave at once: then
  /// post() it.
  [[nodiscard]] bool post_value(const MessageType& type, const void* value) const;
  /// The untyped form of ActorRef::tell_within().
  [[nodiscard]] base::Outcome post_within(base::Duration within, Envelope&& message) const;
  /// Forwards a message that another actor sent. The message keeps its sender.
  [[nodiscard]] base::Outcome pass_on(Envelope&& message) const;
  /// Delivers a message that has its target already, without counting it in the ledger. If it is
  /// not accepted, it stays with the caller.
  [[nodiscard]] base::Outcome deliver(Envelope&& message) const {
    return *this ? route()->deliver(std::move(message)) : outcome_of_nobody();
  }
  /// The outcome of a message if operator bool is false.
  [[nodiscard]] base::Outcome outcome_of_nobody() const {
    return route() == nullptr ? base::Outcome::no_such_actor : base::Outcome::stopped;
  }
  /// The untyped form of ActorRef::ask(). Precondition: the message is answerable.
  [[nodiscard]] base::ActorId request(Envelope&& message, base::Duration timeout) const;
  /// The open asks of the actor system. Null if operator bool is false.
  [[nodiscard]] PendingRequests* requests() const;

 protected:
  /// Whether post_value() may succeed.
  [[nodiscard]] bool is_for_other_node() const { return sink_.takes_values(); }
  /// Leaves `from` empty, and counts nothing.
  void take(AnyRef& from) {
    sink_ = from.sink_.take();
    id_ = from.id_;
  }

 private:
  friend struct std::hash<AnyRef>;
  /// Null if the reference has no name.
  [[nodiscard]] const MessageSink* name_sink() const {
    return route() != sink() ? static_cast<const StandInSink*>(route())->name()
           : id_             ? nullptr
                             : route();
  }

  SinkPointer sink_;
  base::ActorId id_;
};

inline bool same_activation(const AnyRef& one, const AnyRef& other) noexcept {
  return one.id_ == other.id_ && one.sink() == other.sink();
}

/// A reference to an actor that handles the messages of T: an actor class or a Protocol<…>. The
/// type is the same for local and remote actors. A message outside of the protocol does not
/// compile.
template <class T>
class ActorRef : public AnyRef {
 public:
  using Protocol = ProtocolOf<T>;

  ActorRef() = default;
  /// The caller guarantees that the actor handles the messages of T.
  explicit ActorRef(AnyRef any) { take(any); }
  /// Converts a reference to one with fewer messages.
  template <class U>
  requires(!std::is_same_v<T, U> && Protocol::template is_part_of<ProtocolOf<U>>)
      ActorRef(const ActorRef<U>& wider)
      : AnyRef(wider) {}

  // Each function below takes a message, or its type and its fields: `tell(Order{"tea"})` and
  // `tell<Order>("tea")` do the same.

  /// Sends a message without waiting. Unless the outcome is `accepted`, the message will not be
  /// handled.
  template <class M>
  [[nodiscard]] base::Outcome tell(M message) const {
    static_assert(check_understood<M>());
    if (is_for_other_node()) [[unlikely]] {
      return tell_other_node(std::move(message));
    }
    return post(actors::as_message(std::move(message)));
  }
  template <class M, class... Fields>
  requires FieldsOf<M, Fields...>
  [[nodiscard]] base::Outcome tell(Fields&&... fields) const {
    return tell(message_of<M>(std::forward<Fields>(fields)...));
  }

  /// Like tell(), for messages that are useless later. If no handler got the message `within` this
  /// time, it becomes a dead letter (`expired`).
  template <class M>
  [[nodiscard]] base::Outcome tell_within(base::WaitTime within, M message) const {
    static_assert(check_understood<M>());
    return post_within(within, actors::as_message(std::move(message)));
  }

  /// Sends a message, and waits for room in the receiver's mailbox:
  /// `co_await ref.send<Order>("tea")` returns the outcome. It is `expired` if there was no room
  /// within `timeout`. A plain thread calls `ref.send(order).get()`.
  ///
  /// Waiting senders are served first come, first served. While one waits, tell() to the same
  /// receiver returns `mailbox_full`. An actor that sends to itself also gets `mailbox_full`,
  /// unless it is reentrant.
  template <class M>
  [[nodiscard]] Send send(M&& message, base::WaitTime timeout = ask_timeout_default) const {
    static_assert(check_understood<std::remove_cvref_t<M>>());
    return {route(), id(), actors::as_message(std::forward<M>(message)), timeout};
  }
  template <class M, class... Fields>
  requires FieldsOf<M, Fields...>
  [[nodiscard]] Send send(Fields&&... fields) const {
    return send(message_of<M>(std::forward<Fields>(fields)...));
  }

  /// Like tell(), but `co_await` waits for room instead of returning `mailbox_full`. Unlike send(),
  /// it waits for no receipt from another node. So it fills a link, but does not learn of a
  /// receiver that has just ended there.
  template <class M>
  [[nodiscard]] Send tell_when_room(
      M&& message, base::WaitTime timeout = ask_timeout_default) const {
    static_assert(check_understood<std::remove_cvref_t<M>>());
    return {route(), id(), actors::as_message(std::forward<M>(message)), timeout,
            WaitingSend::Until::room};
  }
  template <class M, class... Fields>
  requires FieldsOf<M, Fields...>
  [[nodiscard]] Send tell_when_room(Fields&&... fields) const {
    return tell_when_room(message_of<M>(std::forward<Fields>(fields)...));
  }

  /// Sends a request and waits for the reply: `co_await ref.ask<Order>("tea")`. The result has the
  /// type of the message's Reply. For a message without Reply it only confirms that the message was
  /// handled. The deadline travels with the request.
  template <class M>
  [[nodiscard]] Ask<ReplyOf<std::remove_cvref_t<M>>> ask(
      M&& message, base::WaitTime timeout = ask_timeout_default) const {
    static_assert(check_understood<std::remove_cvref_t<M>>());
    return {route(), id(), requests(),
            request(actors::as_message(std::forward<M>(message), Answerable::yes), timeout)};
  }
  template <class M, class... Fields>
  requires FieldsOf<M, Fields...>
  [[nodiscard]] Ask<ReplyOf<M>> ask(Fields&&... fields) const {
    return ask(message_of<M>(std::forward<Fields>(fields)...));
  }

 private:
  /// Apart from tell(), which can keep a small message in registers.
  template <class M>
  [[gnu::noinline]] base::Outcome tell_other_node(M message) const {
    return post_value(message_type<M>, &message) ? base::Outcome::accepted
                                                 : post(actors::as_message(std::move(message)));
  }
  template <class M>
  static constexpr bool check_understood() {
    if constexpr (!Protocol::template contains<M>) {
      (void)mistake::ProtocolLacksMessage<M, Protocol>{};
    }
    return true;
  }
};

namespace detail {

void encode_ref(base::WireWriter& out, const AnyRef& ref);
[[nodiscard]] bool decode_ref(base::WireReader& in, AnyRef& ref);

}  // namespace detail

}  // namespace troupe::actors

template <>
struct std::hash<troupe::actors::AnyRef> {
  std::size_t operator()(const troupe::actors::AnyRef& ref) const noexcept {
    const void* const name = ref.name_sink();
    return name != nullptr ? std::hash<const void*>{}(name) : ref.id().value;
  }
};

template <class T>
struct std::hash<troupe::actors::ActorRef<T>> : std::hash<troupe::actors::AnyRef> {};

/// It takes a lock, because a reference to a name is counted. Every memory order acts as the
/// strongest.
template <std::derived_from<troupe::actors::AnyRef> Ref>
struct std::atomic<Ref> {
  static constexpr bool is_always_lock_free = false;

  atomic() = default;
  atomic(const Ref& ref) : ref_(ref) {}

  [[nodiscard]] bool is_lock_free() const { return false; }
  operator Ref() const { return load(); }
  atomic& operator=(const Ref& ref) {
    store(ref);
    return *this;
  }
  [[nodiscard]] Ref load(std::memory_order = {}) const {
    const troupe::base::MutexLock lock{mutex_};
    return ref_;
  }
  void store(const Ref& ref, std::memory_order = {}) { exchange(ref); }
  Ref exchange(const Ref& ref, std::memory_order = {}) {
    const troupe::base::MutexLock lock{mutex_};
    return std::exchange(ref_, ref);
  }
  bool compare_exchange_strong(Ref& expected, const Ref& ref, auto... /*orders*/) {
    const troupe::base::MutexLock lock{mutex_};
    const bool is_expected = ref_ == expected;
    if (is_expected) {
      ref_ = ref;
    } else {
      expected = ref_;
    }
    return is_expected;
  }
  bool compare_exchange_weak(Ref& expected, const Ref& ref, auto... /*orders*/) {
    return compare_exchange_strong(expected, ref);
  }

 private:
  mutable troupe::base::Mutex mutex_;
  Ref ref_ TROUPE_GUARDED_BY(mutex_);
};

/// On the wire a reference is a list: node, incarnation, actor number, name. An empty one is nil.
template <>
struct troupe::base::WireCodec<troupe::actors::AnyRef> {
  static std::string_view schema() { return "ref"; }
  static void encode(WireWriter& out, const actors::AnyRef& ref) {
    actors::detail::encode_ref(out, ref);
  }
  static bool decode(WireReader& in, actors::AnyRef& ref) {
    return actors::detail::decode_ref(in, ref);
  }
};

template <class T>
struct troupe::base::WireCodec<troupe::actors::ActorRef<T>> : WireCodec<troupe::actors::AnyRef> {};
