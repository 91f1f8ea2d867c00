#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "base/wire/ids_wire.hpp"
#include "base/wire/message.hpp"
#include "registry/member.hpp"
#include "registry/record.hpp"
#include "registry/store.hpp"

/// The messages between the registries of two nodes. The body of a cluster record is the kind as a
/// MessagePack integer, followed by the struct.
namespace troupe::registry {

enum class MessageKind : std::uint8_t {
  state = 1,
  ping = 2,
  ack = 3,
  ping_request = 4,
  ping_result = 5,
  news = 6,
  nudge = 8,
  unseen = 9,
  // 7, 10 to 21 and 30 to 33 are reserved: refused releases send them.
};

// Membership.

/// The first message on a link. Repeated when the sender becomes ready, and from time to time.
struct State {
  static constexpr auto kind = MessageKind::state;
  Member sender;
  bool ready = false;           ///< the sender is a member, and `members` are the others
  std::vector<Member> members;  ///< without the sender
  StoreId store;                ///< of the sender's cluster
  bool wants_state = false;     ///< the sender has ignored the last one
  /// The sender does not give way to an older store if that is temporary and its own is not. Always
  /// true from a member; 0.6.0 reads it.
  bool prefers_kept_store = false;
  /// Nor if the receiver is alone. Only the sender decides that, so that never both give way.
  bool outranks_lone_receiver = false;
  /// The store does not answer the sender. So it may use the receiver's, although it does not renew.
  bool lacks_store = false;
  /// The sender joins once it sees the receiver renew. A Nudge tells it when to look.
  bool wants_renewal = false;
  TROUPE_MESSAGE(State, sender, ready, members, store, wants_state, prefers_kept_store,
                 outranks_lone_receiver, lacks_store, wants_renewal)
};

struct Ping {
  static constexpr auto kind = MessageKind::ping;
  std::uint64_t sequence = 0;
  std::vector<Member> news;
  TROUPE_MESSAGE(Ping, sequence, news)
};

struct Ack {
  static constexpr auto kind = MessageKind::ack;
  std::uint64_t sequence = 0;
  std::vector<Member> news;
  bool awaits_cure = false;  ///< the sender stays outside of any cluster for a fault of its own
  TROUPE_MESSAGE(Ack, sequence, news, awaits_cure)
};

/// Asks the receiver to ping `target` for the sender.
struct PingRequest {
  static constexpr auto kind = MessageKind::ping_request;
  std::uint64_t sequence = 0;
  base::NodeId target;
  std::vector<Member> news;
  TROUPE_MESSAGE(PingRequest, sequence, target, news)
};

struct PingResult {
  static constexpr auto kind = MessageKind::ping_result;
  std::uint64_t sequence = 0;
  bool alive = false;
  std::vector<Member> news;
  TROUPE_MESSAGE(PingResult, sequence, alive, news)
};

struct News {
  static constexpr auto kind = MessageKind::news;
  std::vector<Member> news;
  TROUPE_MESSAGE(News, news)
};

/// The sender has changed something in the store. The receiver need not wait for its next renewal
/// to see it.
struct Nudge {
  static constexpr auto kind = MessageKind::nudge;
  std::uint64_t revision = 0;
  /// Only the asker and the first holder of a slot get it, and a message waits for them.
  bool is_for_parties = false;
  TROUPE_MESSAGE(Nudge, revision, is_for_parties)
};

/// After a Nudge, the sender has not found the receiver's life in the store. If the receiver still
/// finds it there, the two use different copies of the store.
struct Unseen {
  static constexpr auto kind = MessageKind::unseen;
  StoreId store;
  TROUPE_MESSAGE(Unseen, store)
};

template <class M>
[[nodiscard]] base::Bytes encode_message(const M& message) {
  base::WireWriter writer;
  writer.unsigned_integer(static_cast<std::uint64_t>(M::kind));
  base::wire_encode(writer, message);
  return writer.take();
}

/// Names of actors: not empty, at most this long.
inline constexpr std::size_t name_bytes_max = 255;
/// The highest epoch or revision that a message may have, so that counting cannot overflow.
inline constexpr std::uint64_t epoch_max = std::uint64_t{1} << 62U;

/// Whether all values are valid. Decoding checks only their types.
[[nodiscard]] bool is_valid(const base::NodeId& id);
[[nodiscard]] bool is_valid(const Member& member);
[[nodiscard]] bool is_valid(const std::vector<Member>& members);
[[nodiscard]] bool is_valid(const Record& record);
[[nodiscard]] bool is_valid(const State& m);
[[nodiscard]] bool is_valid(const PingRequest& m);
[[nodiscard]] bool is_valid(const Nudge& m);
[[nodiscard]] bool is_valid(const Unseen& m);
/// The messages of which only the news can be wrong.
template <class M>
  requires requires(M m) { m.news; }
[[nodiscard]] bool is_valid(const M& m) {
  return is_valid(m.news);
}
/// Check a request that came from another node before you apply it.
[[nodiscard]] bool is_valid(const StoreRequest& m);

/// Decodes the rest of a body, after its kind.
template <class M>
[[nodiscard]] bool decode_message(base::WireReader& in, M& message) {
  return base::wire_decode(in, message) && in.at_end() && is_valid(message);
}

}  // namespace troupe::registry
