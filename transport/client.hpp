#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "transport/transport.hpp"

namespace troupe::transport {

struct ClientOptions {
  /// tried in this order, each with all IPv4 addresses of its host
  std::vector<std::string> addresses;
  /// name of the cluster, or empty to accept any
  std::string cluster;
  /// 1 to 64 letters, digits, '.', '_', '-'
  std::string name = "client";
  /// for a cluster with keys
  std::optional<ConnectionKeys> keys;
  /// must differ between clients of one name that run at the same time
  std::uint64_t seed = 0;
  /// asked ten times a second while connecting; true ends the attempt
  std::function<bool()> gives_up{};
};

/// A connection to one node, for programs that are not nodes. It exchanges records in order. If the
/// connection breaks, unanswered records may or may not have arrived.
///
/// Not thread-safe. It works only while send(), receive() or wait() runs: after 30 s without a call
/// the node drops the client. The destructor closes the connection. `clock` outlives the client.
class Client {
 public:
  virtual ~Client() = default;

  /// Fails with unavailable (the context lists each address and its error), timed_out,
  /// invalid_argument, refused (the keys do not fit), or the code and text with which the node
  /// refused.
  [[nodiscard]] static base::Result<std::unique_ptr<Client>> connect(const ClientOptions& options,
                                                                     const base::Clock& clock,
                                                                     base::TimePoint deadline);

  /// The node at the other end.
  [[nodiscard]] virtual const PeerInfo& node() const = 0;
  /// The id of this client on the node.
  [[nodiscard]] virtual const base::NodeId& id() const = 0;
  /// Name of the cluster that the node belongs to.
  [[nodiscard]] virtual const std::string& cluster() const = 0;

  /// Sends whole records, see base/wire/record.hpp. Blocks until has_room(). After an error nothing
  /// was sent: limit_exceeded if they are larger than a message may be, timed_out, unavailable if
  /// the connection is lost.
  virtual base::Result<void> send(base::ByteView records, base::TimePoint deadline) = 0;
  /// The next record, with its head. timed_out; unavailable if the connection is lost or the node
  /// left; refused.
  virtual base::Result<base::Bytes> receive(base::TimePoint deadline) = 0;

  /// Whether send() would not block.
  [[nodiscard]] virtual bool has_room() const = 0;
  /// Whether receive() would not block.
  [[nodiscard]] virtual bool has_news() const = 0;
  /// Blocks until anything happens on the connection, or the file descriptor can be read.
  virtual void wait(base::TimePoint deadline, int descriptor) = 0;
  /// Asks for a sign of life, which the node gives however busy its actors are.
  virtual void probe() = 0;
  /// When the last frame was read.
  [[nodiscard]] virtual base::TimePoint heard_at() const = 0;
};

}  // namespace troupe::transport
