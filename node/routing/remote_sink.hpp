#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "actors/message/message_sink.hpp"
#include "actors/system/control.hpp"
#include "base/ids.hpp"
#include "base/mutex.hpp"
#include "node/routing/peer/given_up_requests.hpp"
#include "node/routing/peer/known_types.hpp"
#include "node/routing/peer/open_asks.hpp"
#include "node/routing/peer/peer_replies.hpp"
#include "node/routing/peer/peer_watches.hpp"
#include "node/routing/peer/room_waits.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

class Inflow;
class NameDirectory;
struct Undelivered;

/// Distinguishes the senders of a peer from actors of this node, which may have the same numbers.
class SenderNumbers {
 public:
  // The highest bit marks senders of other nodes. It is never set for actors of this node.
  explicit SenderNumbers(const base::NodeId& peer)
      : bits_((0x8000U | (std::hash<base::NodeId>{}(peer)&0x7FFFU)) << 48U) {}

  /// 0 stays 0, and so does MessageBlock::client_sender, also if a node of 0.6.0 has passed it on
  /// with its own bits.
  [[nodiscard]] base::ActorId of(base::ActorId theirs) const {
    const std::uint64_t actor = theirs.value & ~(std::uint64_t{0xFFFF} << 48U);
    return {actor != 0 ? bits_ | actor : theirs.value & actors::MessageBlock::client_sender.value};
  }

 private:
  std::uint64_t bits_;
};

/// Sends envelopes to the actors of one incarnation of another node. Encodes them on the sender's
/// thread.
///
/// Thread-safe. PeerTable owns it, and references point to its PeerSink. After the peer was lost,
/// every send ends as node_lost. Keeps the open asks and watches, so that all of them end when the
/// peer is lost. Answers and watches are never refused because of a full link.
///
/// An ask to a name is sent again, to the next holder, if its holder ends or the node is lost, and
/// the message may be handled twice; see actors/message/repeatable.hpp.
class RemoteSink final : public actors::MessageSink,
                         public std::enable_shared_from_this<RemoteSink> {
 public:
  /// The bytes of replies that may wait besides those in the link.
  static constexpr std::size_t replies_bytes_max = std::size_t{256} << 20U;

  /// `names` outlives the sink. References point to `front`; without one, to this sink.
  RemoteSink(actors::SystemCore& system, NameDirectory& names, base::NodeId peer,
             actors::MessageSink* front = nullptr);
  ~RemoteSink() override;

  base::Outcome deliver(actors::Envelope&& envelope) override;
  [[nodiscard]] base::Outcome prospect(base::ActorId target) override;
  bool deliver_value(const actors::MessageType& type, const void* value, base::ActorId target,
                     base::ActorId sender) override;
  /// Sends to the holder of a name. If the message has no target, that is whatever actor has the
  /// name on the other node.
  base::Outcome deliver_to(std::string_view name, actors::Envelope&& envelope);
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId actor) const override;

  [[nodiscard]] const base::NodeId& peer() const { return peer_; }
  /// Whether there is a connection. Without one, records wait for the next.
  [[nodiscard]] bool is_connected() const { return connected_.load(std::memory_order_acquire); }
  [[nodiscard]] bool is_lost() const { return lost_.load(std::memory_order_acquire); }

  /// The sink for a reference. From now on it lives as long as the node.
  [[nodiscard]] actors::MessageSink& refer() {
    referred_.store(true, std::memory_order_relaxed);
    return front_;
  }
  [[nodiscard]] bool is_referred() const { return referred_.load(std::memory_order_relaxed); }

  // For the router.
  void set_link(std::shared_ptr<transport::Link> link);
  void set_connected(bool connected) { connected_.store(connected, std::memory_order_release); }
  /// The peer was lost: open asks are sent again or end, and watchers are told.
  /// Works once.
  void lose(const std::string& reason);
  /// See RefResolver::announce_stop().
  void tell_stop(base::ActorId actor);
  /// A message of the registry, on the control lane.
  base::Outcome send_cluster(base::ByteView body);
  /// An answer has come. It goes to the asker, unless the ask is sent again.
  void take_answer(actors::Envelope&& answer);
  /// The number of open asks to the peer. 0 after it was lost.
  [[nodiscard]] std::size_t open_requests() const { return asks_.size(); }
  [[nodiscard]] bool has_unacknowledged() const;
  /// Also after the peer was lost.
  [[nodiscard]] transport::LinkProgress progress() const;
  /// The number of answers that wait for room in the link.
  [[nodiscard]] std::size_t waiting_answers() const { return replies_.waiting(); }
  [[nodiscard]] base::ActorId number_of_sender(base::ActorId theirs) const override;
  [[nodiscard]] PeerWatches& watches() { return watches_; }
  [[nodiscard]] GivenUpRequests& given_up() { return given_up_; }
  /// Those who wait for room at the peer.
  [[nodiscard]] RoomWaits& waits() { return waits_; }
  bool call_when_room(base::ActorId actor, std::function<bool()> retry) override {
    waits_.add(actor.value, std::move(retry));
    return true;
  }
  /// What comes from the peer.
  [[nodiscard]] Inflow& inflow() { return *inflow_; }
  /// The link has room again: sends waiting answers and watches.
  void say_waiting();

 private:
  /// Whether the peer needs structs as maps, because it does not know this type with these fields.
  [[nodiscard]] bool needs_names(const actors::MessageBlock& message) const;
  /// The reply in the form that the peer can read.
  [[nodiscard]] actors::Envelope with_names(actors::Envelope&& reply) const;
  base::Outcome send_message(actors::Envelope&& envelope, transport::Link& link,
                             std::string_view name = {});
  base::Outcome send_control(actors::Envelope&& envelope, transport::Link& link);
  std::uint64_t open_request(actors::MessageBlock& message);
  base::Outcome refuse(actors::Envelope&& message, std::string why);
  void repeat(OpenAsks::Ask&& ask, const std::string& reason);
  void repeat_later(OpenAsks::Ask&& ask, const std::string& reason, base::Duration pause);
  void fail(const OpenAsks::Ask& ask, const std::string& reason);
  void watch_askers();
  void tell_given_up();
  void tell_record(base::RecordKind kind, const auto& value, transport::Link* to);
  void return_unsent();
  bool send_to_successor(Undelivered& undelivered);
  /// Null before the first connection, and after the peer was lost.
  [[nodiscard]] transport::Link* link() const {
    return is_lost() ? nullptr : link_.load(std::memory_order_acquire);
  }

  NameDirectory& names_;
  actors::MessageSink& front_;
  const base::NodeId peer_;
  std::atomic<bool> connected_{false};
  std::atomic<bool> lost_{false};
  std::atomic<bool> referred_{false};
  /// Set once, before link_. Threads may still use it after the peer was lost.
  std::shared_ptr<transport::Link> owned_link_;
  std::atomic<transport::Link*> link_{nullptr};
  KnownTypes known_types_;
  const SenderNumbers senders_;
  OpenAsks asks_;
  std::atomic<bool> watches_askers_{false};
  GivenUpRequests given_up_;
  PeerWatches watches_;
  PeerReplies replies_{replies_bytes_max};
  const std::shared_ptr<Inflow> inflow_;
  RoomWaits waits_;
};

}  // namespace troupe::node
