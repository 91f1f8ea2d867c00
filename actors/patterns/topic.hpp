#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/cell/cell_owner.hpp"
#include "actors/durable/backlog.hpp"
#include "actors/patterns/topic_history.hpp"
#include "base/mutex.hpp"

// How topics work. Each has one actor in the cluster, which numbers the messages and sends one copy
// to each node with subscribers. There a relay gives them to the mailboxes.

namespace troupe::actors {

/// Topics that begin so belong to one node, and have no actor of their own.
inline constexpr std::string_view node_topics = "system/";
/// What the system tells of itself: ActorFailed, ActorGivenUp, MessageLost.
inline constexpr const char* events_topic = "system/events";
/// NodeUp and NodeDown.
inline constexpr const char* nodes_topic = "system/nodes";

/// The last number of each type. Most topics have one type, which takes no memory of its own.
class TopicNumbers {
 public:
  std::uint64_t& operator[](std::uint32_t type);
  [[nodiscard]] std::vector<TopicNumber> all() const;

 private:
  std::optional<TopicNumber> first_;
  std::map<std::uint32_t, std::uint64_t> others_;
};

/// The actor of a topic, whose key is the topic's name. It takes messages of any type. Copies
/// wait for room at their relay. While the Backlog is full, the mailbox waits, and then publishers.
///
/// Nothing is stored. After its end, the relays announce themselves to the next one. That one has
/// kept its first messages for them. So nobody misses anything if the earlier one ended in order.
class TopicActor final : public Actor {
 public:
  using Protocol = actors::Protocol<>;
  using Internal = actors::Protocol<TopicRelayHere, TopicBefore>;
  ~TopicActor() override;
  void on_start() override;
  void on_stop(ExitReason) override;
  void on(const TopicRelayHere& m);
  void on(const TopicBefore& m);
  void on(const Terminated& relay);
  void on(const ReceiveTimeout&);
  void on_unhandled(Envelope&& message);

 private:
  void send(const AnyRef& relay, Envelope envelope);
  void send_copy(const AnyRef& relay, const TopicMessage& copy);
  void tell_next_life();
  void learn_of(const TopicLife& life);
  void keep_if_first(TopicMessage message);
  void forget_first_later();
  void free_first();
  void forget_first();
  void take_messages_if_room();
  void remove(const AnyRef& relay);

  std::string topic_;
  std::uint64_t series_ = 0;
  std::vector<AnyRef> relays_;
  TopicNumbers numbers_;
  TopicHistory history_;
  base::TimePoint started_;
  /// They know an earlier series, of which this actor has not heard yet.
  std::vector<TopicRelayHere> waiting_;
  /// They have joined, and count on having heard of all lives since the one that they knew.
  std::vector<TopicRelayHere> followers_;
  base::TimePoint forget_at_;
  /// All messages until `forget_at_`, unless there were too many, or too many bytes on this node.
  std::vector<TopicMessage> first_;
  std::size_t first_bytes_ = 0;
  std::size_t kept_bytes_max_ = 0;  ///< for all topics of this node together
  CellOwner owner_{cell()};
  Backlog backlog_{owner_, [this] { take_messages_if_room(); }};
  std::function<void()> release_mailbox_;
};

/// The topics as one node sees them. Thread-safe.
class Topics {
 public:
  /// Leads to the actor of a topic.
  using Find = std::function<AnyRef(const std::string& topic)>;

  /// Without `find`, all topics belong to this node.
  explicit Topics(ActorSystem& system, Find find = {});

  [[nodiscard]] base::Outcome publish(const std::string& topic, Envelope&& message);
  [[nodiscard]] Send publish(const std::string& topic, Envelope&& message, base::Duration timeout);
  void subscribe(const std::string& topic, Subscription subscription);
  /// See Names::unsubscribe_any().
  void unsubscribe(const std::string& topic, const Subscription& subscription);
  /// Answers a message when it has numbered it. Empty for a topic of this node.
  [[nodiscard]] AnyRef actor_of(const std::string& topic) const {
    return is_here(topic) ? AnyRef{} : find_(topic);
  }

 private:
  /// Makes the message ready for its next actor. If there is none, the outcome stands.
  [[nodiscard]] std::pair<AnyRef, base::Outcome> route(const std::string& topic, Envelope& message);
  [[nodiscard]] AnyRef relay();
  [[nodiscard]] bool is_here(const std::string& topic) const {
    return !find_ || topic.starts_with(node_topics);
  }

  ActorSystem& system_;
  const Find find_;
  base::Mutex mutex_;
  AnyRef relay_ TROUPE_GUARDED_BY(mutex_);  ///< made for the first subscriber
};

}  // namespace troupe::actors
