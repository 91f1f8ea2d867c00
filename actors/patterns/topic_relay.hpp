#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <unordered_map>
#include <vector>

#include "actors/patterns/topic.hpp"
#include "base/number_map.hpp"

namespace troupe::actors {

/// Gives the messages of all topics to the subscribers on its node.
///
/// A subscriber misses what its full mailbox refuses, and what was lost on the way here: the
/// numbers have a gap then. The notice of it takes one place in the mailbox together with the next
/// message. So it comes right before that message, and takes the place of none. If no message
/// follows for a second, the notice comes alone.
class TopicRelay final : public Actor {
 public:
  /// To itself: some topics have not answered, or subscribers do not know what they missed.
  struct Again {
    TROUPE_MESSAGE(Again)
  };
  using Protocol = actors::Protocol<TopicMessage, TopicJoined, TopicClosed, Again>;
  /// A message for the subscribers on this node only.
  struct Post {
    std::string topic;
    Envelope message;
  };
  explicit TopicRelay(Topics::Find find);

  void subscribe(const std::string& name, const Subscription& order);
  void unsubscribe(const std::string& name, const Subscription& order);

  void on(const TopicMessage& m);
  void on(const TopicJoined& m);
  void on(const TopicClosed& m);
  void on(const Again&);
  void on(const Terminated& notice);
  /// A Post, or an event of the system.
  void on_unhandled(Envelope&& message);

 private:
  struct Subscriber {
    AnyRef actor;
    std::uint32_t type = 0;
    bool wants_missed = false;
    bool is_new = true;        ///< it waits for the topic
    std::uint64_t missed = 0;  ///< messages that it has not been told of
    bool is_count_known = true;
    bool is_quiet = false;  ///< no message was offered to it since the last Again

    [[nodiscard]] bool wants(std::uint32_t other) const {
      return type == other || type == Subscription::any_type;
    }
  };
  struct Topic {
    std::vector<Subscriber> subscribers;
    TopicNumbers numbers;
    std::uint64_t series = 0;
    /// Called when the topic knows of this relay.
    std::vector<std::function<void()>> waiting;
    std::vector<std::function<void()>> joining;  ///< see Subscription::joined
    AnyRef actor;  ///< empty until it has answered
    bool is_closed = false;
    std::uint32_t attempts = 0;
    std::vector<std::uint64_t> passed;  ///< the last series that a later life has brought
  };
  using ActorKey = std::pair<const MessageSink*, base::ActorId>;
  /// What topic_of() has found before.
  struct Known {
    std::pair<const std::string, Topic>* topic = nullptr;
    // Only for prefetching, so that the waits for memory overlap. They may be outdated.
    const Subscriber* subscribers = nullptr;
    std::uintptr_t first_cell = 0;
  };

  [[nodiscard]] bool is_here(const std::string& topic) const {
    return !find_ || topic.starts_with(node_topics);
  }
  /// Null unless the message is of the series that this relay knows.
  [[nodiscard]] Topic* topic_of(const TopicMessage& m);
  void forget(const AnyRef& subscriber);
  /// Returns the topic's actor if it has to be told that this node has no subscriber any more.
  [[nodiscard]] AnyRef remove(const std::string& name, std::size_t place);
  void say_gone(const AnyRef& topic_actor);
  void set_actor(const std::string& name, Topic& topic, const AnyRef& actor);
  void announce(const std::string& name, Topic& topic);
  [[nodiscard]] bool catch_up(Topic& topic, const std::vector<TopicLife>& lives);
  void begin_series(Topic& topic, std::uint64_t series, bool follows);
  static void let_go(Topic& topic);
  void look_again();
  [[nodiscard]] static bool tell_last_gap(const std::string& name, Subscriber& to);
  [[nodiscard]] static Envelope notice_for(const std::string& name, const Subscriber& to);
  bool advance(Topic& topic, const TopicNumber& to, std::uint64_t got);
  void count_missed(Topic& topic, std::uint32_t type, std::uint64_t count);
  void give(const std::string& name, Topic& topic, const MessageBlock& message,
            bool is_from_client);
  void give(const std::string& name, Subscriber& to, const MessageBlock& message);

  const Topics::Find find_;
  std::unordered_map<std::string, Topic> topics_;
  base::NumberMap<Known> by_series_;
  /// By subscriber, topic and type: the place among the topic's subscribers.
  std::map<base::ActorId, std::map<std::pair<std::string, std::uint32_t>, std::size_t>> places_;
  std::map<ActorKey, std::string> topics_by_actor_;
  TimerId again_ = 0;
};

}  // namespace troupe::actors
