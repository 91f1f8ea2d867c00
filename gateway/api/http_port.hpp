#pragma once

#include <list>

#include "gateway/api/gateway.hpp"

namespace troupe::node::gateway {

/// The HTTP port of a node: its server, and a Gateway for each of the server's threads.
///
/// Create, start and destroy it on one thread. The parts outlive it.
class HttpPort {
 public:
  explicit HttpPort(const Gateway::Parts& parts);
  ~HttpPort();
  HttpPort(const HttpPort&) = delete;
  HttpPort& operator=(const HttpPort&) = delete;

  /// See HttpServer.
  base::Result<void> start();

 private:
  base::Random random_;
  HttpServer server_;  // outlives those that hold its connections
  std::list<Gateway> gateways_;
  Gateway::Shared shared_;  // ends first, because its JSON thread works for the gateways
};

}  // namespace troupe::node::gateway
