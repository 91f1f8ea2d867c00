#pragma once

#include <algorithm>
#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/random.hpp"
#include "transport/frame.hpp"
#include "transport/hello_rules.hpp"
#include "transport/lane/chunks.hpp"
#include "transport/keys/refusal_budget.hpp"
#include "transport/lane/clock_offset.hpp"
#include "transport/lane/session.hpp"
#include "transport/peer_link.hpp"
#include "transport/transport.hpp"

namespace troupe::transport {

/// The number of one attempt at an outbound connection. Never used twice.
using Channel = std::uint64_t;
/// The driver's id of an inbound connection.
using ConnectionId = std::string;

/// The network as the engine uses it. Implementations report their results later: they never call
/// the engine from inside these functions.
class Carrier {
 public:
  enum class Write { written, full, gone };
  virtual ~Carrier() = default;
  /// Starts to connect. Engine::channel_opened() or channel_broken() follows.
  virtual void open(Channel channel, const std::string& address) = 0;
  /// Ends the reports about this channel. Also needed after a break.
  virtual void close(Channel channel) = 0;
  /// Returns `full` if the frame was not accepted; channel_writable() follows. Never returns
  /// `gone`: a break is reported instead.
  virtual Write write(Channel channel, const Frame& frame) = 0;
  /// Writes to an inbound connection. Returns `full` if the frame was not accepted: try again
  /// later.
  virtual Write answer(const ConnectionId& connection, const Frame& frame) = 0;
  /// The frames of the next few answer() calls should arrive together.
  virtual void gather_answers(const ConnectionId& /*connection*/) {}
  /// Closes an inbound connection soon. Its last answers still arrive.
  virtual void dismiss(const ConnectionId& connection) = 0;
  /// Valid during Engine::connection_frame(): the public key that the sender of the frame has
  /// proved to own. Empty if it has proved none.
  [[nodiscard]] virtual std::string sender_key() const = 0;
  /// Later connections show `keys.own`, and also accept a node that listens with
  /// `keys.other_cluster`.
  virtual void use_keys(const Keys& keys) = 0;
  /// Another node of this cluster has answered on the channel.
  virtual void note_welcome(Channel /*channel*/) {}
  /// Such a node has then failed to connect to this one. Its channel is still open.
  virtual void note_no_way_back() {}
};

struct EngineOptions {
  OutboxOptions outbox;
  /// Of messages to all nodes together that are not acknowledged yet. Further ones end as
  /// mailbox_full.
  std::size_t outbox_bytes_max = 512U << 20U;
  /// The same for one client and for all. So clients that do not read cannot stop the nodes.
  std::size_t client_outbox_bytes_max = 32U << 20U;
  std::size_t clients_outbox_bytes_max = 128U << 20U;
  SessionOptions session;
  base::Duration connect_timeout = std::chrono::seconds{3};  ///< until the welcome arrives
  /// The first attempt to reach a known node again takes this long, each further one twice as long.
  /// Less than a second, after which a kernel repeats a lost packet.
  base::Duration reconnect_timeout = std::chrono::milliseconds{300};
  base::Duration silence_timeout = std::chrono::seconds{5};  ///< without an acknowledgement
  base::Duration client_timeout = std::chrono::seconds{30};  ///< until a silent client is dropped
  /// Until a client is dropped that sends, but does not read the answers.
  base::Duration unread_timeout = std::chrono::seconds{10};
  base::Duration backoff_min = std::chrono::milliseconds{50};
  base::Duration backoff_max = std::chrono::milliseconds{500};  ///< 4 times that when refused
  base::Duration dial_time = std::chrono::seconds{30};          ///< how long a connect() is tried
  /// A node that said hello, but is not a member, is forgotten if it cannot be reached for this
  /// long.
  base::Duration newcomer_timeout = std::chrono::seconds{6};
  std::size_t newcomers_max = 256;     ///< not reached yet; one more drops the oldest
  std::size_t clients_max = 4096;      ///< one more is refused with limit_exceeded
  std::size_t connections_max = 8192;  ///< frames of further inbound connections are dropped
};

/// The protocol of docs/wire-protocol.md, without sockets. It keeps the peers, the connections to
/// them and their sessions. A driver connects it to a network: ZeroMQ, or one in memory.
///
/// For one thread at a time, except counters(). Holds no lock while it calls the sink. A
/// peer that breaks the protocol is refused, counted and logged; it never stops the engine.
class Engine {
 public:
  Engine(Carrier& carrier, std::shared_ptr<Doorbell> doorbell, base::Random random,
         EngineOptions options);

  void start(Identity identity, FrameSink& sink);

  /// Carries out the commands of other threads and writes the waiting records.
  void attend(base::TimePoint now);
  /// Writes the waiting records of one link. Does not call the sink.
  void write(const FlushCommand& flushed, base::TimePoint now);
  /// Whether attend() stopped early so that other work gets its turn. Call it again soon.
  [[nodiscard]] bool has_more() const { return !again_.empty(); }

  void channel_opened(Channel channel, base::TimePoint now);
  void channel_broken(Channel channel, const std::string& reason, base::TimePoint now);
  void channel_writable(Channel channel, base::TimePoint now);
  void channel_frame(Channel channel, base::ByteView frame, base::TimePoint now);
  void connection_frame(const ConnectionId& connection, base::ByteView frame, base::TimePoint now);
  /// An inbound connection has ended, and all its frames were reported. So its client is gone.
  void connection_ended(const ConnectionId& connection);
  /// Whether a hello was accepted on this connection.
  [[nodiscard]] bool has_welcomed(const ConnectionId& connection) const {
    const auto found = inbounds_.find(connection);
    return found != inbounds_.end() && !found->second.refused &&
           (found->second.peer != nullptr || found->second.is_own);
  }
  /// Whether a connection with this key may say hello.
  [[nodiscard]] bool allows(std::string_view key) const {
    return allowed_ && allowed_->find(key) != nullptr;
  }

  /// Handles timeouts. Cheap if next_deadline() has not passed.
  void tick(base::TimePoint now);
  [[nodiscard]] base::TimePoint next_deadline() const { return next_deadline_; }

  /// Whether connected peers have acknowledged everything.
  [[nodiscard]] bool is_drained() const;
  /// Welcomes no further client.
  void close_to_clients() { takes_clients_ = false; }
  /// Says goodbye to the clients alone.
  void dismiss_clients();
  /// Whether a client has not hung up after its goodbye. With `has_asked`, only one whose request has
  /// crossed that counts. A client may drop what it has not read when its connection ends.
  [[nodiscard]] bool has_parting_client(bool has_asked) const;
  void say_goodbye(const std::string& reason);
  /// Cuts all connections. The sink is not called afterwards.
  void end(const std::string& reason);

  [[nodiscard]] TransportCounters counters() const;
  [[nodiscard]] const Identity& identity() const { return own_; }

 private:
  struct Peer {
    std::shared_ptr<PeerLink> link;
    std::uint64_t session = 0;  // theirs
    std::array<Session, lane_count> lanes;
    std::array<Chunks, lane_count> chunks;
    ClockOffset clock_offset;
    std::array<ConnectionId, lane_count> inbound;  // the latest for each lane
    std::string dial_address;                      // empty for a client
    std::optional<Connection> connection;          // as last told to the sink
    bool was_reached = false;              // at its address; nothing is written to it before
    bool was_connected = false;            // on all lanes
    bool has_shown_key = false;            // an allowed one, on a connection from it
    std::optional<base::Error> unreached;  // why a new node cannot be reached at its address
    std::string connection_reason;
    base::TimePoint met_at{};
    base::TimePoint heard_at{};
    base::TimePoint retry_at = base::time_never;    // a client whose connection was full
    base::TimePoint full_since = base::time_never;  // of that client
    [[nodiscard]] bool is_client() const { return link->peer().is_client; }
    [[nodiscard]] bool is_connected() const { return connection == Connection::connected; }
    [[nodiscard]] const base::NodeId& id() const { return link->peer().id; }
  };
  struct Inbound {
    Peer* peer = nullptr;
    std::uint8_t lane = 0;
    bool is_own = false;  // we dialled ourselves
    bool refused = false;
    bool is_parting = false;  // a client that has got a goodbye, and has not hung up
    bool has_crossed_goodbye = false;
    std::string key;  // that it showed; empty without keys
    base::TimePoint heard_at{};
  };
  static constexpr base::Duration sweep_interval = std::chrono::seconds{10};
  enum class LineState { idle, waiting, opening, greeting, established };
  struct Line {
    LineState state = LineState::idle;
    Channel channel = 0;
    base::TimePoint at = base::time_never;  // to retry, or to give up
    bool full = false;
    bool hello_pending = false;
  };
  /// An address that the engine connects to, with one line for each lane.
  struct Dial {
    std::string address;
    base::NodeId peer;     // the node that answered last; empty if none did
    base::NodeId claimed;  // the name in an answer, until that node has shown its own key
    std::array<Line, lane_count> lines;
    base::TimePoint wanted_until{};  // set by connect(); failures are reported until then
    bool settled = false;            // leads to this node, or to a peer with another connection
    std::uint32_t failures = 0;
    std::string told_failure;
  };
  struct Place {
    Dial* dial;
    std::size_t lane;
  };

  // engine.cpp: peers and what is written to them
  void carry_out(Command& command, base::TimePoint now);
  Peer* find(const base::NodeId& id);
  Peer& create_peer(const Hello& hello, const AllowedKey& key, base::TimePoint now);
  void cut(const base::NodeId& id, const base::Error& reason);
  void rejoin(const RejoinCommand& rejoined);
  void report_undelivered(Peer& peer);
  void flush(Peer& peer, Lane lane, base::TimePoint now);
  bool write_kept(Peer& peer, Lane lane, base::TimePoint now);
  void keep_next(Peer& peer, Lane lane, Outbox::Gathered gathered, base::TimePoint now);
  void acknowledge(Peer& peer, Lane lane, base::TimePoint now);
  bool can_write(Peer& peer, Lane lane);
  bool write(Peer& peer, Lane lane, const Frame& frame, base::TimePoint now);
  void set_connection(Peer& peer, Connection state, const std::string& reason);
  void excuse_clients(base::Duration standstill, base::TimePoint now);
  void tick_peers(base::TimePoint now);
  [[nodiscard]] bool is_newcomer(const Peer& peer) const;
  void limit_newcomers();
  void wake_at(base::TimePoint at) { next_deadline_ = std::min(next_deadline_, at); }

  // engine_dial.cpp: outbound connections
  Dial& ensure_dial(const std::string& address, base::TimePoint now);
  Dial& dial_at_once(const std::string& address, base::TimePoint now);
  void erase_dial(const std::string& address);
  void erase_all_dials();
  [[nodiscard]] base::Duration attempt_time(const Dial& dial);
  void open_line(Dial& dial, std::size_t lane, base::TimePoint now);
  void close_line(Line& line);
  void fail_line(Dial& dial, std::size_t lane, const base::Error& error, base::TimePoint now,
                 Connection state = Connection::broken);
  void greet(Dial& dial, std::size_t lane);
  void on_welcome(Place place, base::ByteView frame, base::TimePoint now);
  void establish(Peer& peer, Place place, base::TimePoint now);
  bool settle_if_redundant(Peer& peer, Dial& dial);
  void tick_dials(base::TimePoint now);
  std::optional<Place> find_line(Channel channel);

  // engine_inbound.cpp: inbound connections
  void on_hello(const ConnectionId& connection, Inbound& inbound, base::ByteView frame,
                base::TimePoint now);
  std::optional<base::Error> check_name(const Hello& hello, const Dial* answered) const;
  std::optional<base::Error> check_node(const Hello& hello, base::TimePoint now);
  [[nodiscard]] std::optional<base::Error> check_client(const Hello& hello);
  void on_batch(const ConnectionId& connection, Inbound& inbound, base::ByteView frame,
                base::TimePoint now);
  /// Returns whether it has said goodbye, as it always does unless the client `can_stay`.
  bool part_from_client(Peer& client, const Frame& goodbye, bool can_stay);
  void on_goodbye(const ConnectionId& connection, Inbound& inbound, base::ByteView frame);
  void refuse(const ConnectionId& connection, Inbound& inbound, const base::Error& error,
              const std::string& name = {});
  [[nodiscard]] Frame refusal(const base::Error& error, const std::string& name) const;
  void sweep(base::TimePoint silent_since);

  // engine_keys.cpp: who may connect
  void use_keys(Keys keys, base::TimePoint now);
  [[nodiscard]] std::optional<base::Error> check_key(const std::string& key, bool is_client,
                                                     const std::string& name) const;
  [[nodiscard]] AllowedKey rights_of(const std::string& key) const;
  [[nodiscard]] const Dial* claimed_by(const base::NodeId& id) const;
  void believe(const base::NodeId& id);

  static void count(std::uint64_t& counter, std::uint64_t by = 1) {
    // Only one thread writes, so no atomic addition is needed.
    std::atomic_ref{counter}.store(counter + by, std::memory_order_relaxed);
  }

  Carrier& carrier_;
  const std::shared_ptr<Doorbell> doorbell_;
  base::Random random_;
  const EngineOptions options_;
  const std::shared_ptr<OutboxTotal> total_ =
      std::make_shared<OutboxTotal>(options_.outbox_bytes_max);
  const std::shared_ptr<OutboxTotal> clients_total_ =
      std::make_shared<OutboxTotal>(options_.clients_outbox_bytes_max);
  Identity own_;
  std::uint64_t session_ = 0;  // of this node, for all peers
  FrameSink* sink_ = nullptr;
  bool ending_ = false;
  bool takes_clients_ = true;

  // Ordered maps, so that iteration does not depend on addresses or hashes.
  std::map<base::NodeId, std::unique_ptr<Peer>> peers_;
  std::map<std::string, Dial> dials_;
  std::map<Channel, Place> lines_;
  std::map<ConnectionId, Inbound> inbounds_;
  KnownNodes known_;
  std::optional<AllowList> allowed_;  // none: everybody may connect and do all
  std::string last_refusal_;
  RefusalBudget refusal_lines_;
  Channel last_channel_ = 0;
  std::vector<Command> commands_;
  std::vector<FlushCommand> again_;
  base::TimePoint next_deadline_ = base::time_never;
  base::TimePoint sweep_at_ = base::time_never;
  mutable TransportCounters counters_;  // see count()
};

}  // namespace troupe::transport
