#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "transport/engine.hpp"

namespace troupe::transport {

struct ZmqTransportOptions {
  /// tcp://host:port; host "*" or 0.0.0.0 for all interfaces, port 0 for a free one.
  std::string listen = "tcp://127.0.0.1:7400";
  /// The address that other nodes use. Default: the listen address, or, when it listens on all
  /// interfaces, the machine's first address that is not loopback. Port 0 means the listen port.
  std::string advertise;
  /// The key pair that all nodes of the cluster share. With it all connections are encrypted, and
  /// only the keys of set_keys() get in. Without it everybody does.
  std::optional<KeyPair> cluster_key;
  /// For backoff and session numbers.
  std::uint64_t seed = 0;
  EngineOptions engine;
  /// The cores that the process may use. ZeroMQ gets a thread for each four, from 1 to 8.
  std::uint32_t cores = 1;
  /// Whether a worker that waits for the sockets may spin first; see spinner.hpp.
  bool may_spin = false;
};

/// A Transport over ZeroMQ. It has one ROUTER socket to listen, two DEALER sockets for each peer,
/// and one thread that owns them all and calls the sink. A second thread resolves host names.
/// `clock` outlives the transport. The destructor does not wait for queued records.
[[nodiscard]] std::unique_ptr<Transport> make_zmq_transport(ZmqTransportOptions options,
                                                            const base::Clock& clock);

}  // namespace troupe::transport
