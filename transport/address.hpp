#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "base/errors.hpp"

namespace troupe::transport {

/// The parts of "tcp://host:port". `host` is a name, an IPv4 address, an IPv6 address in brackets,
/// or "*" for all IPv4 interfaces.
struct Address {
  std::string host;
  std::uint16_t port = 0;  ///< 0 means any free port, for listening only

  [[nodiscard]] std::string text() const;
  /// Whether it means all interfaces ("*", 0.0.0.0, [::]). Use it for listening only.
  [[nodiscard]] bool is_wildcard() const;
  /// Whether only this machine can connect to it.
  [[nodiscard]] bool is_loopback() const;
};

/// Fails with invalid_argument. The context shows an example of an address.
[[nodiscard]] base::Result<Address> parse_address(std::string_view text);

/// Reads a node's address as users write it, where "tcp://" and the port 7400 may be left out.
/// Returns tcp://HOST:PORT. Fails with invalid_argument, also for a wildcard and for port 0.
[[nodiscard]] base::Result<std::string> parse_node_address(std::string_view text);

/// Whether a host is an IPv4 address, or an IPv6 address in brackets. Other hosts need a DNS
/// lookup.
[[nodiscard]] bool is_numeric(const std::string& host);

/// A valid name has 1 to 64 letters, digits, '.', '_' or '-'.
[[nodiscard]] bool is_valid_name(std::string_view name);

}  // namespace troupe::transport
