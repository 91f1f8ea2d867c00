#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/bytes.hpp"
#include "base/driver.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "base/outcome.hpp"
#include "base/wire/record.hpp"
#include "transport/keys/keys.hpp"

namespace troupe::transport {

/// Among the types of a hello: this side reads far times, nested optionals and long lists of numbers
/// as docs/wire-protocol.md describes them. No message has the type 0.
inline constexpr std::uint64_t exact_values_type = 1;

/// Among the labels of a hello: the release of that side, such as "0.7.0". Earlier ones lack it.
inline constexpr const char* hello_release_label = "troupe/release";

/// The queue of a record. Control records never wait behind data.
enum class Lane : std::uint8_t { control = 0, data = 1 };
inline constexpr std::size_t lane_count = 2;

/// The node or client at the other end, from its hello.
struct PeerInfo {
  base::NodeId id;
  std::string address;  ///< the address to connect to; empty for a client
  bool is_client = false;
  Role role = Role::admin;           ///< what its key allows; without keys a client may do all
  std::vector<std::uint64_t> types;  ///< message types it knows: type << 32 | shape
  std::map<std::string, std::string> labels;
  std::vector<std::string> patterns{};  ///< of its key; see AllowedKey
  std::string key_name{};               ///< the same; empty without keys
};

/// A message for Link::put().
struct Outgoing {
  base::To to;
  std::string_view name;  ///< if not empty, the receiver; `to.target` has no meaning then
  /// The message comes from a sender that was told so. It may exceed the credit.
  bool is_accepted = false;
  base::RecordKind kind = base::RecordKind::message;  ///< message, request or offer
  base::Request request;                              ///< not for a message
  base::ByteView body;
  const base::TraceContext* trace = nullptr;

  /// Appends the message without its receiver.
  void append_to(base::Bytes& records) const {
    if (trace != nullptr) {
      base::append_record(records, base::RecordKind::trace, {}, *trace);
    }
    if (kind == base::RecordKind::message) {
      base::append_record(records, kind, body);
    } else {
      base::append_record(records, kind, body, request);
    }
  }
};

/// How far a link has come since it began.
struct LinkProgress {
  std::uint64_t queued_bytes = 0;        ///< on the data lane
  std::uint64_t acknowledged_bytes = 0;  ///< of those
  std::uint64_t open_tells = 0;          ///< messages without a reply that are not acknowledged
  std::uint64_t heard_frames = 0;        ///< from the peer, on both lanes
};

/// Sends records to one incarnation of a peer, also when connections break. An accepted record is
/// delivered exactly once and in order on its lane, or returned by FrameSink::on_undelivered.
///
/// Thread-safe. Shared by the transport and all that send to this peer. After the peer was cut off
/// every send() ends as node_lost.
class Link {
 public:
  virtual ~Link() = default;
  [[nodiscard]] virtual const PeerInfo& peer() const = 0;
  /// Queues a message on the data lane and never blocks. Returns accepted, mailbox_full if the
  /// receiver's mailbox has no place for it or the link holds too many bytes, node_lost, or refused
  /// if the message is too large.
  virtual base::Outcome put(const Outgoing& message) = 0;
  /// Takes a credit that has come from the peer: how many messages it has places for.
  virtual void hear(const base::Credit& credit) = 0;
  /// Queues whole records, which arrive together; see base/wire/record.hpp. Outcomes as in put().
  virtual base::Outcome send(Lane lane, base::ByteView records) = 0;
  /// Queues a small record that needs no receiver before it, on the data lane, in order with
  /// put(). Notices have additional room, so that a flood of messages cannot displace them. If that
  /// room is full, too, it returns mailbox_full, and FrameSink::on_room() follows unless the peer
  /// is cut off.
  virtual base::Outcome send_notice(base::ByteView record) = 0;
  /// Ends put(), and returns the records for the data lane that no connection has carried, frame by
  /// frame. Nobody else reports them.
  [[nodiscard]] virtual std::vector<base::Bytes> take_unsent() { return {}; }
  [[nodiscard]] virtual LinkProgress progress() const { return {}; }
  /// Says goodbye to a client. No effect if answers for it must still wait, or if
  /// FrameSink::last_records() objects: then call it again.
  virtual void dismiss() {}
};

/// A node that the cluster knows, with its latest incarnation.
struct KnownNode {
  base::NodeId id;
  std::string address;
  bool is_dead = false;  ///< declared down, or it has left
};

/// The nodes that the cluster knows. It decides which nodes may connect: no other node gets the
/// name of a living one, and a dead incarnation never returns.
struct Roster {
  std::vector<KnownNode> nodes;  ///< one a name
};

/// The program at `address` refused this node's incarnation as dead.
struct StaleRefusal {
  std::string address;
  std::uint64_t incarnation = 0;  ///< the latest that is known there; 0 if not told
};

enum class Connection : std::uint8_t {
  connected,
  broken,
  refused,  ///< broken, and a new one was refused: the process has ended
};

/// The records of one frame.
struct Arrived {
  base::ByteView records;  ///< at least one; each is whole
  /// Add it to a time of the sender's clock to get the time of this node's clock.
  base::Duration clock_offset{0};
};

/// Receives the records and events of a transport, on one thread at a time. That is the transport's
/// own thread, or a worker; see Transport::driver(). Implementations return quickly. They may call
/// Link and Transport.
class FrameSink {
 public:
  virtual ~FrameSink() = default;
  /// Why this node may not have a link; empty if it may. Called for each hello and welcome of a node.
  /// `is_dialled`: for a welcome.
  virtual std::optional<base::Error> check_node(const PeerInfo& /*node*/, bool /*is_dialled*/) {
    return std::nullopt;
  }
  /// A new incarnation has connected. Called once for each, before its first record.
  virtual void on_peer_up(const std::shared_ptr<Link>& link) = 0;
  /// The connection broke or was made again. The session goes on. The failure detector uses this.
  virtual void on_connection(const Link& link, Connection state, const std::string& reason) = 0;
  /// The peer is gone for good: cut by disconnect(), replaced by a higher incarnation, or a client
  /// that left. Called once for every on_peer_up(), after on_undelivered() for the remaining
  /// records.
  virtual void on_peer_down(const Link& link, const std::string& reason) = 0;
  /// Records have arrived, in the order of sending. The view is valid during the call.
  virtual void on_records(const std::shared_ptr<Link>& from, Lane lane, const Arrived& arrived) = 0;
  /// A link that refused a notice or a message may have room again.
  virtual void on_room(const Link& link) = 0;
  /// The peer was cut off before it acknowledged these records of one frame. They may have arrived.
  virtual void on_undelivered(const Link& link, Lane lane, base::ByteView records) = 0;
  /// An address given to connect() cannot be reached, or refuses this node. Called at the first
  /// failure and when the reason changes. The transport goes on trying.
  virtual void on_unreachable(const std::string& address, const base::Error& error) = 0;
  /// A node has answered at this address, so an earlier failure there is over.
  virtual void on_reached(const std::string& /*address*/) {}
  /// An address given to connect() leads to this node itself. Called once for each.
  virtual void on_own_address(const std::string& address) = 0;
  /// Called at every such refusal. Any program can listen at an address, so believe only members.
  virtual void on_stale(const StaleRefusal& refusal) = 0;
  /// The records for a client just before its goodbye; they fit into one frame. They leave only
  /// behind all that was sent to it before, and none of its records is taken afterwards. With
  /// `can_stay`, no value puts the goodbye off.
  virtual std::optional<base::Bytes> last_records(const Link& /*client*/, bool /*can_stay*/) {
    return base::Bytes{};
  }
};

/// Counters since the start of the transport. They only grow.
struct TransportCounters {
  std::uint64_t frames_sent = 0;
  std::uint64_t frames_received = 0;
  std::uint64_t bytes_sent = 0;
  std::uint64_t bytes_received = 0;
  std::uint64_t records_sent = 0;  ///< without repeated frames
  std::uint64_t records_received = 0;
  std::uint64_t records_undelivered = 0;
  std::uint64_t frames_resent = 0;
  std::uint64_t frames_duplicate = 0;  ///< received again and dropped
  std::uint64_t frames_after_gap = 0;  ///< dropped; the sender repeats them
  std::uint64_t frames_stale = 0;      ///< of another session, or of a refused connection
  std::uint64_t frames_malformed = 0;
  std::uint64_t connections_refused = 0;
  std::uint64_t spins = 0;         ///< waits for the sockets that began with a spin
  std::uint64_t spins_missed = 0;  ///< of these: no event came, so the worker slept after all
  base::Duration spin_time{};
};

/// This node, for its hello.
struct Identity {
  std::string cluster;
  base::NodeId id;
  std::string address;  ///< for other nodes; start() may replace it
  std::vector<std::uint64_t> types;
  std::map<std::string, std::string> labels;
};

/// Exchanges records with other processes. connect(), disconnect(), set_roster(), set_keys() and
/// rejoin() are thread-safe and take effect in the order of the calls.
class Transport {
 public:
  virtual ~Transport() = default;
  /// Starts to listen. Fails with address_in_use, invalid_argument, or unavailable if the fault can
  /// pass. The context says what to do. `sink` outlives stop().
  virtual base::Result<void> start(Identity identity, FrameSink& sink) = 0;
  /// The address of this node for others. Valid after start(); rejoin() may change it. Thread-safe.
  [[nodiscard]] virtual std::string address() const = 0;
  /// The address that rejoin() would take now. It differs from address() if that was found among
  /// the machine's interfaces, and these have changed, or is_address_wrong(). Thread-safe.
  [[nodiscard]] virtual std::string next_address() const { return address(); }
  /// Whether other nodes cannot connect back to address(), and this one reaches them through
  /// another network card. Thread-safe.
  [[nodiscard]] virtual bool is_address_wrong() const { return false; }
  /// The addresses at which other nodes may try this one, one for each network card. Empty if a node
  /// has just answered it. Thread-safe.
  [[nodiscard]] virtual std::vector<std::string> callbacks() const { return {}; }
  /// Tries to connect to this address for the next 30 s, with backoff. A peer that answers is kept.
  /// No effect for this node's own address.
  virtual void connect(const std::string& address) = 0;
  /// Cuts the link to an incarnation that is dead. It is refused until a roster says otherwise.
  virtual void disconnect(const base::NodeId& peer, const std::string& reason) = 0;
  /// Replaces the list of known nodes.
  virtual void set_roster(Roster roster) = 0;
  /// From now on only connections with an allowed key get in, and new ones of this process show its
  /// own key. Peers whose key is no longer allowed are cut off. Call it before start(), or never.
  virtual void set_keys(Keys keys) = 0;
  /// Continues as a later incarnation of this node. Cuts the links to all nodes; clients stay.
  virtual void rejoin(std::uint64_t incarnation) = 0;
  /// For workers that have time to look after the sockets. Lives as long as the transport. Null if
  /// it needs none.
  [[nodiscard]] virtual base::Driver* driver() { return nullptr; }
  /// Thread-safe.
  [[nodiscard]] virtual TransportCounters counters() const { return {}; }
  /// Waits at most `linger_ms` until the queued records are written, then ends the thread. The sink
  /// is not called afterwards.
  virtual void stop(std::uint32_t linger_ms) = 0;
};

}  // namespace troupe::transport
