#pragma once

#include <array>
#include <chrono>
#include <deque>
#include <optional>
#include <string>

#include "transport/client.hpp"
#include "transport/frame.hpp"
#include "transport/lane/chunks.hpp"
#include "transport/lane/session.hpp"

namespace troupe::transport {

/// A client's side of docs/wire-protocol.md, without a socket: the hello, frames, acknowledgements
/// and heartbeats. A subclass connects it to a network: ZeroMQ, or one in memory.
///
/// Not thread-safe. It never blocks.
class ClientSession : public Client {
 public:
  [[nodiscard]] const PeerInfo& node() const final { return node_; }
  [[nodiscard]] const base::NodeId& id() const final { return id_; }
  [[nodiscard]] const std::string& cluster() const final { return cluster_; }
  [[nodiscard]] bool has_room() const final;
  [[nodiscard]] bool has_news() const final { return has_record() || failure_; }
  [[nodiscard]] base::TimePoint heard_at() const final { return heard_at_; }

 protected:
  static constexpr base::Duration heartbeat_interval = std::chrono::seconds{5};

  ClientSession(const ClientOptions& options, const base::Clock& clock);

  /// False if the connection has no room for the frame now.
  [[nodiscard]] virtual bool write(const Frame& frame) = 0;

  /// Forgets the last attempt to connect.
  void begin_attempt();
  [[nodiscard]] bool say_hello();
  [[nodiscard]] static base::Result<void> check_size(base::ByteView records);
  /// Writes as much as fits. do_duties() writes the rest.
  void queue(base::ByteView records);
  void on_frame(base::ByteView frame);
  /// The next record, or else why there is none.
  [[nodiscard]] base::Result<base::Bytes> take_news();
  /// Writes what is queued, and the acknowledgements and heartbeats that are due.
  void do_duties();
  [[nodiscard]] base::TimePoint next_duty() const;
  /// Only the first failure counts.
  void fail(base::Errc code, std::string reason);

  [[nodiscard]] const base::Clock& clock() const { return clock_; }
  [[nodiscard]] const std::optional<base::Error>& failure() const { return failure_; }
  [[nodiscard]] bool is_welcomed() const { return is_welcomed_; }
  [[nodiscard]] bool is_open() const { return is_welcomed_ && !failure_; }
  [[nodiscard]] bool has_record() const { return !received_.empty(); }
  [[nodiscard]] bool is_heartbeat_due() const { return clock_.now() >= heartbeat_at_; }

 private:
  void queue_frame(base::Bytes frame);
  void write_queued();
  void on_batch(base::ByteView frame);
  void keep_alive();

  const base::Clock& clock_;
  Hello hello_;
  base::NodeId id_;
  PeerInfo node_;
  std::string cluster_;
  bool is_welcomed_ = false;
  std::optional<base::Error> failure_;
  std::array<Session, lane_count> sessions_;
  std::array<Chunks, lane_count> chunks_;
  std::deque<base::Bytes> received_;
  base::TimePoint heartbeat_at_ = base::time_never;
  base::TimePoint heard_at_{};
};

}  // namespace troupe::transport
