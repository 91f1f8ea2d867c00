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

/// The last number that a topic gave to messages of a type.
struct TopicNumber {
  std::uint32_t type = 0;
  std::uint64_t last = 0;
  TROUPE_MESSAGE(TopicNumber, type, last)
};
/// The last number of each type. Most topics have one type, which takes no memory of its own.
class TopicNumbers {
 public:
  std::uint64_t& operator[](std::uint32_t type);
  [[nodiscard]] std::vector<TopicNumber> all() const;

 private:
  std::optional<TopicNumber> first_;
  std::map<std::uint32_t, std::uint64_t> others_;
};
/// To the relay of a node, for all its subscribers. `series` is new for each life of the topic.
struct TopicMessage {
  std::string topic;
  std::uint64_t series = 0;
  TopicNumber number;
  std::uint32_t shape = 0;
  base::Bytes body;
  TROUPE_MESSAGE(TopicMessage, topic, series, number, shape, body)
};
/// From a relay: it has subscribers from now on, or none any more.
struct TopicRelayHere {
  AnyRef relay;
  bool had_earlier = false;  ///< an earlier life of the topic had this relay
  std::uint64_t closed = 0;  ///< its series, if it has ended in order
  bool is_gone = false;
  TROUPE_MESSAGE(TopicRelayHere, relay, had_earlier, closed, is_gone)
};
/// To the next life of the topic: the series before its own.
struct TopicBefore {
  std::uint64_t series = 0;
  TROUPE_MESSAGE(TopicBefore, series)
};
/// The answer. All messages after these numbers will follow.
struct TopicJoined {
  std::string topic;
  AnyRef actor;
  std::uint64_t series = 0;
  std::vector<TopicNumber> numbers;
  bool follows = false;  ///< on the series that the relay knows
  TROUPE_MESSAGE(TopicJoined, topic, actor, series, numbers, follows)
};
/// To all relays: this life ends in order, after these numbers.
struct TopicClosed {
  std::string topic;
  std::uint64_t series = 0;
  std::vector<TopicNumber> numbers;
  TROUPE_MESSAGE(TopicClosed, topic, series, numbers)
};

/// The actor of a topic, whose key is the topic's name. It takes messages of any type. Copies
/// wait for room at their relay. While the Backlog is full, the mailbox waits, and then publishers.
///
/// Nothing is stored. After its end, the relays announce themselves to the next one. That one has
/// kept its first messages for them. So nobody misses anything if the earlier one ended in order.
class TopicActor final : public Actor {
 public:
  using Protocol = actors::Protocol<TopicRelayHere, TopicBefore>;
  void on_start() override;
  void on_stop(ExitReason) override;
  void on(const TopicRelayHere& m);
  void on(const TopicBefore& m);
  void on(const Terminated& relay);
  void on(const ReceiveTimeout&);
  void on_unhandled(Envelope&& message);

 private:
  template <class M>
  void send(const AnyRef& relay, M message);
  void send(const AnyRef& relay, Envelope envelope);
  void send_copy(const AnyRef& relay, const TopicMessage& copy);
  void take_messages_if_room();
  void remove(const AnyRef& relay);

  std::string topic_;
  std::uint64_t series_ = 0;
  std::vector<AnyRef> relays_;
  TopicNumbers numbers_;
  std::uint64_t before_ = 0;
  base::TimePoint started_;
  /// They know an earlier series, and this actor does not yet know the one before its own.
  std::vector<TopicRelayHere> waiting_;
  base::TimePoint forget_at_;
  /// All messages until `forget_at_`, unless there were too many.
  std::vector<TopicMessage> first_;
  CellOwner owner_{cell()};
  Backlog backlog_{owner_, [this] { take_messages_if_room(); }};
  std::function<void()> release_mailbox_;
};

class TopicRelay;

/// The topics as one node sees them. Thread-safe.
class Topics {
 public:
  /// Leads to the actor of a topic.
  using Find = std::function<AnyRef(const std::string& topic)>;

  /// Without `find`, all topics belong to this node.
  explicit Topics(ActorSystem& system, Find find = {}) : system_(system), find_(std::move(find)) {}

  [[nodiscard]] base::Outcome publish(const std::string& topic, Envelope&& message);
  void subscribe(const std::string& topic, Subscription subscription);
  /// Answers a message when it has numbered it. Empty for a topic of this node.
  [[nodiscard]] AnyRef actor_of(const std::string& topic) const {
    return is_here(topic) ? AnyRef{} : find_(topic);
  }

 private:
  [[nodiscard]] AnyRef relay();
  [[nodiscard]] bool is_here(const std::string& topic) const {
    return !find_ || topic.starts_with(node_topics);
  }

  ActorSystem& system_;
  const Find find_;
  const std::shared_ptr<TopicRelay*> place_ = std::make_shared<TopicRelay*>();
  base::Mutex mutex_;
  AnyRef relay_ TROUPE_GUARDED_BY(mutex_);  ///< made for the first subscriber
};

}  // namespace troupe::actors
