#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/wire/message.hpp"

// The messages of "system/control" that show what a cluster does. The others are in
// control_protocol.hpp. A kind is a hosted pattern or name, else a class. Fields that end in
// `unix_ms` or `unix_ns` count from 1970 by the clock of the node that tells them.

namespace troupe::node::control {

/// A longer `wait_ms` counts as this.
inline constexpr std::uint32_t wait_ms_max = 30'000;

/// All actors of a kind, over the last 10 seconds.
struct KindLoad {
  std::string kind{};
  std::uint64_t actors = 0;
  double messages_per_second = 0;
  double busy = 0;     ///< 1: as much as one worker all the time
  double p99_ms = -1;  ///< at most, of its handlers on the slowest node; -1: none was timed
  double failures_per_second = 0;
  double lost_per_second = 0;  ///< dead letters to it
  TROUPE_MESSAGE(KindLoad, kind, actors, messages_per_second, busy, p99_ms, failures_per_second,
                 lost_per_second)
};
struct ActorLoad {
  std::string name{};  ///< for an actor without one: its kind, "#" and its number
  std::string kind{};
  std::string node{};
  double busy = 0;  ///< its share of the last 10 seconds on a worker or on its own thread
  std::uint64_t mailbox = 0;
  std::int64_t waiting_ms = -1;  ///< at least so long for a reply; -1: it does not wait
  std::string waits_for{};
  std::uint64_t failures = 0;  ///< of the events that were repeated in the last 10 seconds
  std::string note{};          ///< for a person
  TROUPE_MESSAGE(ActorLoad, name, kind, node, busy, mailbox, waiting_ms, waits_for, failures, note)
};
struct TopReply {
  std::vector<KindLoad> kinds{};    ///< the busiest first
  std::vector<ActorLoad> actors{};  ///< in the order of `by`
  double commit_ms = -1;            ///< the mean of the slowest node; -1: nothing was stored
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(TopReply, kinds, actors, commit_ms, unanswered)
};
/// The load of the cluster. Refused with invalid_argument.
struct Top {
  using Reply = TopReply;
  std::string by{};         ///< busy (or empty), mailbox, waiting or failures
  std::string kind{};       ///< not empty: only this one
  std::uint32_t limit = 0;  ///< of actors; 0: 20. At most 100
  bool here = false;        ///< between nodes: does not ask the others
  TROUPE_MESSAGE(Top, by, kind, limit, here)
};

/// Equal events of one node. `node` and `id` identify the group.
struct EventRow {
  std::string node{};
  std::uint64_t id = 0;
  /// failure, given_up, dead_letter, slow_handler, delivery, reminder, unreadable, once, condition
  /// or node
  std::string what{};
  std::string actor{};  ///< empty if it is about none
  std::string kind{};
  std::string message{};  ///< its type
  std::string sender{};
  std::string text{};  ///< of the last one
  std::uint64_t count = 0;
  std::int64_t first_unix_ms = 0;
  std::int64_t last_unix_ms = 0;
  std::string job{};  ///< the id of the last one, if it is about a job
  TROUPE_MESSAGE(EventRow, node, id, what, actor, kind, message, sender, text, count, first_unix_ms,
                 last_unix_ms, job)
};
struct EventsReply {
  /// Groups of the last 10 seconds come first: conditions, then the most frequent ones. The others
  /// follow by age.
  std::vector<EventRow> events{};
  std::string next{};  ///< `after` for the next request
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(EventsReply, events, next, unanswered)
};
/// The groups of all nodes that are new or have grown since `after`.
struct Events {
  using Reply = EventsReply;
  std::string after{};        ///< empty: all
  std::string actor{};        ///< not empty: only those with this actor or sender
  std::uint32_t wait_ms = 0;  ///< how long to wait if there are none
  bool here = false;          ///< between nodes: does not ask the others
  TROUPE_MESSAGE(Events, after, actor, wait_ms, here)
};

/// Five seconds of the cluster.
struct HistoryPoint {
  std::int64_t unix_ms = 0;
  double messages_per_second = 0;
  double failures_per_second = 0;
  double lost_per_second = 0;
  double busy = 0;
  double commit_ms = -1;  ///< the mean of the slowest node; -1: nothing was stored
  std::uint64_t actors = 0;
  TROUPE_MESSAGE(HistoryPoint, unix_ms, messages_per_second, failures_per_second, lost_per_second,
                 busy, commit_ms, actors)
};
struct HistoryReply {
  std::vector<HistoryPoint> points{};  ///< the oldest first
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(HistoryReply, points, unanswered)
};
/// The last ten minutes, summed over the living nodes.
struct History {
  using Reply = HistoryReply;
  bool here = false;  ///< between nodes: does not ask the others
  TROUPE_MESSAGE(History, here)
};

struct HeardMessage {
  std::string id{};       ///< as `after`, it continues behind this message
  std::string message{};  ///< its type; "#" and a number if no node knows the name
  base::Bytes body{};     ///< a MessagePack map by field name
  TROUPE_MESSAGE(HeardMessage, id, message, body)
};
struct ListenReply {
  std::vector<HeardMessage> messages{};
  std::int64_t missed = 0;  ///< before the first of `messages`; -1: nobody knows how many
  std::string next{};       ///< `after` for the next request
  TROUPE_MESSAGE(ListenReply, messages, missed, next)
};
/// The next messages of a topic, of all types. With an empty `after` the reply has no messages, and
/// comes as soon as the node has subscribed. With the `after` of another node, `missed` is -1.
/// Refused with invalid_argument or limit_exceeded.
struct Listen {
  using Reply = ListenReply;
  std::string topic{};
  std::string after{};
  std::uint32_t wait_ms = 0;  ///< how long to wait if there are none
  TROUPE_MESSAGE(Listen, topic, after, wait_ms)
};
struct Published {
  std::string topic{};
  TROUPE_MESSAGE(Published, topic)
};
/// Answers when the topic has numbered the message. Refused with invalid_argument.
struct Publish {
  using Reply = Published;
  std::string topic{};
  std::string message{};  ///< its type
  base::Bytes body{};     ///< a MessagePack map by field name
  TROUPE_MESSAGE(Publish, topic, message, body)
};

/// One handler of a trace. Its three times follow each other.
struct SpanRow {
  std::string id{};
  std::string parent{};
  std::string node{};
  std::string actor{};
  std::string message{};
  std::int64_t arrived_unix_ns = 0;
  double mailbox_ms = 0;
  double handler_ms = 0;
  double store_ms = 0;
  std::string failure{};
  std::string job{};  ///< its id, if the handler has run for one
  std::uint32_t attempt = 0;
  TROUPE_MESSAGE(SpanRow, id, parent, node, actor, message, arrived_unix_ns, mailbox_ms, handler_ms,
                 store_ms, failure, job, attempt)
};
struct SpansReply {
  std::vector<SpanRow> spans{};  ///< the earliest first
  bool has_more = false;         ///< a node tells 2,000 at most
  std::vector<std::string> unanswered{};
  TROUPE_MESSAGE(SpansReply, spans, has_more, unanswered)
};
/// The handlers of a trace that have ended. Refused with invalid_argument.
struct Spans {
  using Reply = SpansReply;
  std::string trace{};  ///< 32 hexadecimal digits
  bool here = false;    ///< between nodes: does not ask the others
  TROUPE_MESSAGE(Spans, trace, here)
};

}  // namespace troupe::node::control
