#pragma once

#include <memory>
#include <optional>
#include <string>
#include <zmq.hpp>

#include "base/errors.hpp"
#include "transport/own_address.hpp"
#include "transport/zmq/zmq_gate.hpp"
#include "transport/zmq/zmq_strangers.hpp"
#include "transport/zmq/zmq_transport.hpp"

namespace troupe::transport {

/// The socket for connections from other nodes, and the address by which they reach it.
struct ZmqListener {
  zmq::socket_t router;
  std::unique_ptr<ZmqStrangers> strangers;
  std::optional<ZmqGate> gate;  ///< if the cluster has keys
  OwnAddress address;
};

/// Blocks if the host to listen on is a name. Errors: address_in_use, invalid_argument, and
/// unavailable if the machine has not got that address or name, which may pass. Throws
/// zmq::error_t if a system call of libzmq fails.
[[nodiscard]] base::Result<ZmqListener> listen(zmq::context_t& context,
                                               const ZmqTransportOptions& options);

}  // namespace troupe::transport
