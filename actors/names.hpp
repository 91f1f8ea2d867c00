#pragma once

#include <concepts>
#include <coroutine>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/coroutine/pause.hpp"
#include "actors/message/protocol.hpp"
#include "actors/message/used_enums.hpp"

namespace troupe::actors {

/// To a subscriber that has missed messages of a topic, before the next one that it gets.
struct Missed {
  std::string topic;
  std::uint64_t count = 0;  ///< 0: not known, because a node died or the subscriber had ended
  TROUPE_MESSAGE(Missed, topic, count)
};

/// A node of the cluster.
struct Member {
  std::string node;
  std::string state;  ///< up, leaving, or suspect: it does not answer
  std::map<std::string, std::string> labels;
  TROUPE_MESSAGE(Member, node, state, labels)
};
/// Each node publishes these to its topic "system/nodes", as it sees the others come and go.
struct NodeUp {
  Member node;
  TROUPE_MESSAGE(NodeUp, node)
};
struct NodeDown {
  Member node;
  TROUPE_MESSAGE(NodeDown, node)
};

/// An actor gets what is published to a topic as messages of one type.
struct Subscription {
  /// As `type`: messages of all types.
  static constexpr std::uint32_t any_type = 0;

  AnyRef subscriber;
  std::uint32_t type = 0;
  bool wants_missed = false;
  std::function<void()> ready;  ///< called when the actor gets all later messages
  bool has_gap = false;         ///< an earlier actor of its name may have been a subscriber
  /// As `ready`, but never while the topic cannot be reached. May be empty.
  std::function<void()> joined{};
};

namespace detail {

/// See Actor::subscribe(). Belongs to the turn of the actor that has made it. Await it once.
class [[nodiscard]] Subscribed {
 public:
  explicit Subscribed(base::Duration timeout);
  /// For Subscription::joined.
  [[nodiscard]] std::function<void()> on_joined() const;

  [[nodiscard]] bool await_ready() const;
  void await_suspend(std::coroutine_handle<> waiting) const;
  [[nodiscard]] base::Outcome await_resume() const;

 private:
  struct State;
  std::shared_ptr<State> state_;
  mutable Pause timeout_;
};

}  // namespace detail

/// Finds, starts and ends actors by their names. A node implements it for its cluster, and
/// testing::TestSystem for a test. Actors reach it through their own find(), start() and stop().
///
/// Thread-safe. No function waits.
class Names {
 public:
  virtual ~Names() = default;

  /// A reference to a name: `find<Account>("account", 7)` is account/7. Each message goes to the
  /// actor that has the name at that time. If no actor runs and the name is hosted, the message
  /// starts it. Throws std::logic_error if this program hosts the name with a class that lacks a
  /// message of A.
  ///
  /// A key may have any bytes, but at least one, and the whole name at most 255. Otherwise messages
  /// end as no_such_actor, and the error of an ask names the rule.
  template <class A, class... Key>
  [[nodiscard]] ActorRef<A> find(const std::string& name, const Key&... key) {
    static constexpr Expected as{class_name<A>(), &protocol_info<A>};
    static_cast<void>(&detail::UseOf<A, UsedType::As::sent>::entry);
    if constexpr (sizeof...(Key) == 0) {
      return ActorRef<A>{find_as(name, as)};
    } else {
      return ActorRef<A>{find_as(joined(name, key...), as)};
    }
  }
  /// The same. From now on the actor runs without messages, too: if its node dies, it starts on
  /// another one at once. No effect if it was started before.
  ///
  /// The nearest started name above it is its parent: plant for plant/north. If the actor fails too
  /// often, it rests: below a parent until the next start(), else for up to 30 s. The
  /// parent gets Terminated, or fails, too, if it has no handler for that. Its options say which of
  /// its children restart together (SpawnOptions::strategy). Throws Refusal if find() would not reach
  /// such a name.
  template <class A, class... Key>
  ActorRef<A> start(const std::string& name, const Key&... key) {
    const std::string full = joined(name, key...);
    check_start(full, key...);
    start_any(full);
    return ActorRef<A>{find_any(full)};
  }
  /// Ends the actor of a name, wherever it runs. No effect if it does not run, also on an actor
  /// that a later message starts. It begins again with the next message, or with start(). Its stored
  /// state stays.
  ///
  /// If names were started below it, they end first, the last one first. Then nothing runs below the
  /// name until it is started again.
  virtual void stop(const std::string& name) = 0;

  /// Sends a message to all actors that have subscribed to the topic, on all nodes; see
  /// Actor::subscribe(). All of them get the messages of a topic in the same order. The outcome is
  /// that of a tell() to the topic: subscribers without room do not slow it down. It is `refused`
  /// unless the topic has 1 to 242 bytes.
  template <base::Message M>
  [[nodiscard]] base::Outcome publish(const std::string& topic, M message) {
    return publish_any(topic, publication(std::move(message)));
  }
  /// The same, but `co_await` or get() waits so long for room at the topic, like
  /// ActorRef::tell_when_room(). It does not wait for a subscriber.
  template <class M>
  [[nodiscard]] Send publish(const std::string& topic, M&& message,
                             base::WaitTime timeout) {
    return publish_any_when_room(topic, publication(std::forward<M>(message)), timeout);
  }

  /// The nodes of the cluster as this one sees them, sorted by name. Empty before it has joined.
  [[nodiscard]] virtual std::vector<Member> members() const = 0;

  [[nodiscard]] virtual AnyRef find_any(const std::string& name) = 0;
  /// The class that a program expects to find.
  struct Expected {
    std::string_view name;
    ProtocolInfo (*protocol)();
  };
  [[nodiscard]] virtual AnyRef find_as(const std::string& name, const Expected& as) {
    (void)as;
    return find_any(name);
  }
  virtual void start_any(const std::string& name) = 0;
  enum class Order : std::uint8_t { start, stop };
  /// The same as start_any() or stop(). Calls `recorded`, from any thread, once the order outlives
  /// this node or can have no effect. It does not wait until an actor has started or ended. Never
  /// calls it if the node ends first. The orders for one name take effect in sequence.
  virtual void give_command(Order order, const std::string& name, std::function<void()> recorded) {
    if (order == Order::start) {
      start_any(name);
    } else {
      stop(name);
    }
    recorded();
  }
  [[nodiscard]] virtual base::Outcome publish_any(const std::string& topic, Envelope&& message) = 0;
  virtual void subscribe_any(const std::string& topic, Subscription subscription) = 0;
  /// What stands for the "*" of the pattern that hosts the name: "7" for account/7. Else empty.
  [[nodiscard]] virtual std::string key_of(const std::string& name) const = 0;
  /// Whether the class with which this program hosts the name has a message type. Empty if it does
  /// not host the name.
  [[nodiscard]] virtual std::optional<bool> hosts_message(const std::string& /*name*/,
                                                          std::uint32_t /*type_id*/) const {
    return false;
  }
  /// Ends the subscription of that `type`, or with `any_type` all that the actor has to the topic.
  /// Calls `ready` when the topic puts nothing more into its mailbox.
  virtual void unsubscribe_any(const std::string& /*topic*/, const Subscription& subscription) {
    subscription.ready();
  }
  [[nodiscard]] virtual Send publish_any_when_room(const std::string& topic, Envelope&& message,
                                                   base::Duration /*timeout*/) {
    return Send{publish_any(topic, std::move(message))};
  }

  /// The name of a class without its namespaces.
  template <class A>
  static constexpr std::string_view class_name() {
    std::string_view name = __PRETTY_FUNCTION__;  // "… [with A = shop::Customer; …"
    name.remove_prefix(name.find("A = ") + 4);
    name = name.substr(0, name.find_first_of(";]<"));
    return name.substr(name.rfind(':') + 1);
  }

 private:
  friend class Actor;

  template <class Value, class M = std::remove_cvref_t<Value>>
  static Envelope publication(Value&& message) {
    static_assert(std::is_void_v<ReplyOf<M>>, "what is published has no Reply: who would give it?");
    static_cast<void>(&readable_type<M>);  // so that `troupe sub` learns its name
    static_cast<void>(&detail::UseOf<M, UsedType::As::published>::entry);
    return actors::as_message(std::forward<Value>(message));
  }
  /// `name` ends with the keys.
  template <class... Key>
  void check_start(const std::string& name, const Key&... key) const {
    bool has_key = false;
    ((has_key = !text_of(key).empty()), ...);
    check_started_name(name, has_key);
  }
  void check_started_name(const std::string& name, bool has_key) const;
  template <class... Key>
  static std::string joined(std::string name, const Key&... key) {
    ((name += '/', name += text_of(key)), ...);
    return name;
  }
  static std::string_view text_of(std::string_view key) { return key; }
  static std::string text_of(std::integral auto key) { return std::to_string(key); }
};

}  // namespace troupe::actors
