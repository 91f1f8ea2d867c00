#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"

namespace troupe::compat {

struct SubscriberStatus {
  actors::AnyRef subscriber;
  std::string message;  ///< the type that it has subscribed to
  std::uint64_t delivered = 0;
  std::uint64_t missed = 0;
  TROUPE_MESSAGE(SubscriberStatus, subscriber, message, delivered, missed)
};
struct GetSubscribers {
  using Reply = std::vector<SubscriberStatus>;
  TROUPE_MESSAGE(GetSubscribers)
};

struct TopicOptions {
  actors::SpawnOptions spawn{};  ///< of the topic's actor; its name is in Missed
};

namespace detail {

/// Without `message`, it ends the subscription to the type, or for the type 0 to all.
struct SubscriptionOrder {
  actors::AnyRef subscriber{};
  std::uint32_t type_id = 0;
  std::string message{};
  bool wants_missed = false;
  TROUPE_MESSAGE(SubscriptionOrder, subscriber, type_id, message, wants_missed)
};
[[nodiscard]] base::Outcome send_order(const actors::AnyRef& topic, SubscriptionOrder order);

template <class M, class T>
base::Outcome subscribe(const actors::AnyRef& topic, const actors::ActorRef<T>& subscriber) {
  using Protocol = actors::ProtocolOf<T>;
  static_assert(Protocol::template contains<M>, "the subscriber's Protocol lacks the message");
  return send_order(topic,
                    {subscriber, actors::message_type<M>.id, std::string{M::troupe_message_name()},
                     Protocol::template contains<actors::Missed>});
}

[[nodiscard]] base::Result<actors::AnyRef> spawn_list(actors::ActorSystem& system,
                                                      TopicOptions options);
[[nodiscard]] base::Result<actors::AnyRef> spawn_list(actors::Actor& parent, TopicOptions options);

template <class Ref>
base::Result<Ref> as(const base::Result<actors::AnyRef>& spawned) {
  return spawned.ok() ? base::Result<Ref>{Ref{spawned.value()}} : spawned.error();
}

}  // namespace detail

/// An actor that gives each message M to its subscribers. A subscriber misses what its full mailbox
/// refuses, and gets Missed before the next message. Thread-safe.
template <class M>
class Topic : public actors::ActorRef<actors::Protocol<M, GetSubscribers>> {
 public:
  using actors::ActorRef<actors::Protocol<M, GetSubscribers>>::ActorRef;

  [[nodiscard]] base::Outcome publish(M message) const { return this->tell(std::move(message)); }
  template <class T>
  [[nodiscard]] base::Outcome subscribe(const actors::ActorRef<T>& subscriber) const {
    return detail::subscribe<M>(*this, subscriber);
  }
  [[nodiscard]] base::Outcome unsubscribe(const actors::AnyRef& subscriber) const {
    return detail::send_order(*this, {.subscriber = subscriber});
  }
};

/// The same for messages of any type.
class EventStream : public actors::ActorRef<actors::Protocol<GetSubscribers>> {
 public:
  using ActorRef::ActorRef;

  template <base::Message M>
  [[nodiscard]] base::Outcome publish(M message) const {
    return actors::ActorRef<actors::Protocol<M>>{AnyRef{*this}}.tell(std::move(message));
  }
  template <base::Message M, class T>
  [[nodiscard]] base::Outcome subscribe(const actors::ActorRef<T>& subscriber) const {
    return detail::subscribe<M>(*this, subscriber);
  }
  template <base::Message M>
  [[nodiscard]] base::Outcome unsubscribe(const actors::AnyRef& subscriber) const {
    return detail::send_order(*this, {subscriber, actors::message_type<M>.id});
  }
  [[nodiscard]] base::Outcome unsubscribe_all(const actors::AnyRef& subscriber) const {
    return detail::send_order(*this, {.subscriber = subscriber});
  }
};

/// `parent` is an ActorSystem, or the actor that calls this.
template <class M, class Parent>
[[deprecated("use publish() and subscribe()")]] base::Result<Topic<M>> spawn_topic(
    Parent& parent, TopicOptions options = {}) {
  return detail::as<Topic<M>>(detail::spawn_list(parent, std::move(options)));
}
template <class Parent>
[[deprecated("use publish() and subscribe()")]] base::Result<EventStream> spawn_event_stream(
    Parent& parent, TopicOptions options = {}) {
  return detail::as<EventStream>(detail::spawn_list(parent, std::move(options)));
}

}  // namespace troupe::compat
