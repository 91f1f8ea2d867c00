#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "actors/actor_system.hpp"
#include "actors/message/message_sink.hpp"
#include "base/mutex.hpp"
#include "base/wire/record.hpp"
#include "node/routing/envelope_codec.hpp"
#include "node/routing/link_breaks.hpp"
#include "node/routing/name_directory.hpp"
#include "node/routing/remote_sink.hpp"
#include "transport/transport.hpp"

namespace troupe::node {

class AuditLog;
class ClientAsks;
class ClientGate;
class PeerTable;

/// Receives the events of links. Called by the transport, on one thread at a time.
class RouterListener {
 public:
  virtual ~RouterListener() = default;
  /// See transport::FrameSink::check_node().
  virtual std::optional<base::Error> check_node(const transport::PeerInfo& /*node*/,
                                                bool /*is_dialled*/) {
    return std::nullopt;
  }
  virtual void on_link_up(const base::NodeId& peer, const std::string& address) = 0;
  /// `refused` means that the peer's process has ended.
  virtual void on_link_lost(const base::NodeId& peer, bool refused) = 0;
  virtual void on_link_down(const base::NodeId& peer) = 0;
  virtual void on_cluster_message(const base::NodeId& from, base::Bytes body) = 0;
  virtual void on_unreachable(const std::string& address, const base::Error& error) = 0;
  virtual void on_reached(const std::string& /*address*/) {}
  virtual void on_own_address(const std::string& address) = 0;
  virtual void on_stale(const transport::StaleRefusal& refusal) = 0;
};

/// Joins transport and actors: delivers arriving records to their receivers, and finds the sinks
/// for references in messages.
///
/// The transport calls the functions of FrameSink. All others are thread-safe.
class Router final : public transport::FrameSink, public actors::RefResolver {
 public:
  Router(actors::SystemCore& system, NameDirectory& names, RouterListener& listener);
  ~Router() override;

  // FrameSink
  std::optional<base::Error> check_node(const transport::PeerInfo& node, bool is_dialled) override {
    return listener_.check_node(node, is_dialled);
  }
  void on_peer_up(const std::shared_ptr<transport::Link>& link) override;
  void on_connection(const transport::Link& link, transport::Connection state,
                     const std::string& reason) override;
  void on_peer_down(const transport::Link& link, const std::string& reason) override;
  void on_records(const std::shared_ptr<transport::Link>& from, transport::Lane lane,
                  const transport::Arrived& arrived) override;
  void on_room(const transport::Link& link) override;
  void on_undelivered(const transport::Link& link, transport::Lane lane,
                      base::ByteView records) override;
  void on_unreachable(const std::string& address, const base::Error& error) override;
  void on_reached(const std::string& address) override { listener_.on_reached(address); }
  void on_own_address(const std::string& address) override { listener_.on_own_address(address); }
  void on_stale(const transport::StaleRefusal& refusal) override { listener_.on_stale(refusal); }
  std::optional<base::Bytes> last_records(const transport::Link& client, bool can_stay) override;

  // RefResolver
  [[nodiscard]] actors::MessageSink* sink_for(const actors::ActorAddress& address) override;
  [[nodiscard]] actors::AnyRef ref_for(const actors::ActorAddress& address) override;
  [[nodiscard]] bool is_hosted(const std::string& name) const override;
  std::string report_unknown(const std::string& name, bool is_asked) override;
  [[nodiscard]] bool is_starting(const std::string& name) const override {
    return names_.fresh_starts().contains(name);
  }
  void announce_stop(base::ActorId actor) override;

  /// See PeerTable::find(). Make no reference to this sink: use ref().
  [[nodiscard]] std::shared_ptr<RemoteSink> find(const base::NodeId& node) const;
  /// A reference to an actor of another node.
  [[nodiscard]] actors::AnyRef ref(const base::NodeId& node, base::ActorId actor);
  /// Treats references to an earlier incarnation of this process as local.
  void add_own(const base::NodeId& earlier);
  /// Whether references to this life are lost, although it has a new link.
  [[nodiscard]] bool has_returned(const base::NodeId& node) const;
  /// How long later messages for the number of a moved actor follow it.
  static constexpr base::Duration moved_kept = std::chrono::seconds{30};
  /// For an actor that moves to another node: the reference for its remaining messages, which
  /// forwards them to the next holder of the name. Later messages for its number follow, until
  /// forget_moved().
  [[nodiscard]] actors::AnyRef successor_of(base::ActorId actor, const std::string& name);
  void forget_moved(base::ActorId actor);
  /// The name to which messages for this number follow. Empty if there is none.
  [[nodiscard]] std::string moved_name(base::ActorId actor) const;
  /// As to_successor(), for an actor whose label is the name. It allocates nothing.
  [[nodiscard]] actors::LeftHook to_own_successor();
  /// For SpawnOptions::on_left: what an ended actor leaves in its mailbox goes to the next holder
  /// of its name.
  [[nodiscard]] actors::LeftHook to_successor(const std::string& name);
  /// The number of open asks to other nodes.
  [[nodiscard]] std::size_t open_requests() const;
  /// Whether another node has yet to acknowledge messages.
  [[nodiscard]] bool has_unacknowledged() const;

  [[nodiscard]] const LinkBreaks& link_breaks() const { return link_breaks_; }
  [[nodiscard]] ClientGate& clients() { return *clients_; }
  /// Shared with the gateway and the services that decide requests too.
  [[nodiscard]] const std::shared_ptr<AuditLog>& audit() const { return audit_; }

  struct Counters {
    std::atomic<std::uint64_t> malformed_records{0};
    std::atomic<std::uint64_t> clients{0};
  };
  [[nodiscard]] const Counters& counters() const { return counters_; }

 private:
  class LostSink;
  class SuccessorSink;
  struct Source {
    std::shared_ptr<transport::Link> link;
    std::shared_ptr<RemoteSink> sink;    ///< null for a client
    std::shared_ptr<ClientAsks> asks{};  ///< null for a node
  };

  /// A sink that can be kept: it lives as long as the node.
  [[nodiscard]] actors::MessageSink* referred(const base::NodeId& node);
  void end_watches_of(RemoteSink& lost);
  // They return false if the record is malformed.
  bool on_record(const Source& from, base::Record record);
  bool on_message(const Source& from, const Recipient& recipient, const base::Record& record,
                  base::Duration clock_offset);
  /// Delivers the next message and those that follow it, and moves `rest` behind them. Returns false
  /// if the next one must be delivered alone.
  bool on_messages(const Source& from, const Recipient& recipient, base::Record next,
                   base::RecordReader& rest);
  bool on_watch(const Source& from, base::Record record);
  bool on_terminated(const Source& from, base::Record record);
  bool on_unknown(const Source& from, base::Record record);
  [[nodiscard]] actors::ReplyAddress reply_address(const Source& from, const Recipient& recipient,
                                                   std::uint64_t request,
                                                   const actors::MessageBlock& message);
  /// Returns why the client may not send this. Logs the verdict, and may replace the message.
  [[nodiscard]] std::optional<std::string> admit(const transport::PeerInfo& client,
                                                 const Recipient& recipient,
                                                 actors::Envelope& envelope);
  /// Tells the sender of a request that it was not accepted.
  void refuse(const Source& from, std::uint64_t request, base::Outcome outcome, std::string why);
  base::Outcome deliver(const Source& from, actors::Envelope& envelope, std::string_view name);

  actors::SystemCore& system_;
  NameDirectory& names_;
  RouterListener& listener_;
  Counters counters_;
  std::unique_ptr<LostSink> lost_;
  std::unique_ptr<SuccessorSink> successors_;
  std::unique_ptr<PeerTable> peers_;
  std::unique_ptr<ClientGate> clients_;
  const std::shared_ptr<AuditLog> audit_;
  // For the functions of FrameSink.
  Source last_;
  std::set<base::NodeId> once_connected_;
  LinkBreaks link_breaks_;
  mutable base::Mutex mutex_;
  std::vector<base::NodeId> own_ TROUPE_GUARDED_BY(mutex_);
  // No hash table: while one with a million names grows, all messages would wait.
  std::map<std::uint64_t, std::string> moved_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::node
