#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "actors/actor_system.hpp"

// The messages between the actor of a topic, its next incarnation, and the relays.

namespace troupe::actors {

/// The last number that a topic gave to messages of a type.
struct TopicNumber {
  std::uint32_t type = 0;
  std::uint64_t last = 0;
  TROUPE_MESSAGE(TopicNumber, type, last)
};
/// To the relay of a node, for all its subscribers. `series` is new for each incarnation of the
/// topic.
struct TopicMessage {
  std::string topic;
  std::uint64_t series = 0;
  TopicNumber number;
  std::uint32_t shape = 0;
  base::Bytes body;
  bool is_from_client = false;
  TROUPE_MESSAGE(TopicMessage, topic, series, number, shape, body, is_from_client)
};
/// From a relay: it has subscribers from now on, or none any more.
struct TopicRelayHere {
  AnyRef relay;
  bool had_earlier = false;  ///< an earlier incarnation of the topic had this relay
  std::uint64_t closed = 0;  ///< its series, if it has ended in order
  bool is_gone = false;
  TROUPE_MESSAGE(TopicRelayHere, relay, had_earlier, closed, is_gone)
};
/// An incarnation of the topic that has ended in order.
struct TopicLife {
  std::uint64_t series = 0;
  std::uint64_t epoch = 0;
  std::vector<TopicNumber> numbers{};    ///< the last ones
  std::vector<TopicMessage> messages{};  ///< if it was so short that a relay may lack them
  TROUPE_MESSAGE(TopicLife, series, epoch, numbers, messages)
};
/// To the next incarnation of the topic: the series before its own.
struct TopicBefore {
  std::uint64_t series = 0;
  std::vector<TopicLife> lives{};  ///< up to that one
  TROUPE_MESSAGE(TopicBefore, series, lives)
};
/// The answer. All messages after these numbers will follow.
struct TopicJoined {
  std::string topic;
  AnyRef actor;
  std::uint64_t series = 0;
  std::vector<TopicNumber> numbers;
  bool follows = false;  ///< on the series that the relay knows
  /// If lives lie between that one and this one: the one that the relay knows, and then these.
  std::vector<TopicLife> lives{};
  TROUPE_MESSAGE(TopicJoined, topic, actor, series, numbers, follows, lives)
};
/// To all relays: this incarnation ends in order, after these numbers.
struct TopicClosed {
  std::string topic;
  std::uint64_t series = 0;
  std::vector<TopicNumber> numbers;
  /// From a later incarnation, which has heard of this one only after the relay had joined.
  bool is_skipped = false;
  TROUPE_MESSAGE(TopicClosed, topic, series, numbers, is_skipped)
};

}  // namespace troupe::actors
