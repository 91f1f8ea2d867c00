#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/patterns/topic.hpp"
#include "node/monitoring/topic_ring.hpp"

namespace troupe::node {

/// Between nodes: the name of a type of messages. Empty if no node knows it.
struct NameMessage {
  using Reply = std::string;
  std::uint32_t type = 0;
  bool here = false;  ///< does not ask the others
  TROUPE_MESSAGE(NameMessage, type, here)
};

/// Subscribes to all messages of one topic, for the clients of its node.
class TopicListener final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<actors::Missed>;
  static constexpr std::size_t readers_max = 10'000;

  /// `namer` handles NameMessage.
  TopicListener(actors::Topics* topics, std::string topic, const actors::AnyRef& namer);

  /// Call it in the actor's turn. It is no message, so that it passes a full mailbox.
  void listen(const control::Listen& request, actors::ReplyTo<control::ListenReply> reply);

  void on_start() override;
  void on(const actors::Missed& gap);
  void on_unhandled(actors::Envelope&& message);

 private:
  struct Reader {
    std::string after;
    base::TimePoint until;
    actors::ReplyTo<control::ListenReply> reply;
  };

  void add_when_named(std::uint32_t type, base::Bytes body);
  void add(std::uint32_t type, base::Bytes body);
  /// Answers the readers that have news, or have waited long enough.
  void serve();
  void serve_at(base::TimePoint time);

  actors::Topics& topics_;
  const std::string topic_;
  const actors::ActorRef<actors::Protocol<NameMessage>> namer_;
  TopicRing ring_;
  std::vector<Reader> readers_;
  std::map<std::uint32_t, std::string> names_;
  base::TimePoint forget_names_at_;
  bool is_subscribed_ = false;
  base::TimePoint alarm_at_ = base::time_never;
  actors::Timers::Id alarm_ = 0;
};

}  // namespace troupe::node
