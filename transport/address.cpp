#include "transport/address.hpp"

#include <arpa/inet.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <optional>

namespace troupe::transport {

namespace {

bool is_name_char(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
         c == '_' || c == '-';
}

/// The bytes of an address in brackets.
std::optional<std::array<std::uint8_t, 16>> ipv6_of(std::string_view host) {
  std::array<std::uint8_t, 16> bytes{};
  if (!host.starts_with('[') || !host.ends_with(']')) {
    return std::nullopt;
  }
  const std::string inner{host.substr(1, host.size() - 2)};
  return ::inet_pton(AF_INET6, inner.c_str(), bytes.data()) == 1 ? std::optional{bytes}
                                                                 : std::nullopt;
}

base::Error bad_address(std::string_view text, std::string_view why) {
  return {base::Errc::invalid_argument, "address '" + std::string{text.substr(0, 300)} + "' " +
                                            std::string{why} +
                                            "; it must look like tcp://127.0.0.1:7400 or "
                                            "tcp://[::1]:7400"};
}

}  // namespace

std::string Address::text() const {
  return "tcp://" + host + ":" + std::to_string(port);
}

bool Address::is_wildcard() const {
  return host == "*" || host == "0.0.0.0" || ipv6_of(host) == ipv6_of("[::]");
}

bool Address::is_loopback() const {
  return host == "localhost" || (host.starts_with("127.") && is_numeric(host)) ||
         ipv6_of(host) == ipv6_of("[::1]");
}

bool is_numeric(const std::string& host) {
  in_addr parsed{};
  return ::inet_pton(AF_INET, host.c_str(), &parsed) == 1 || ipv6_of(host);
}

base::Result<Address> parse_address(std::string_view text) {
  constexpr std::string_view scheme = "tcp://";
  if (!text.starts_with(scheme)) {
    return bad_address(text, "does not begin with tcp://");
  }
  const std::string_view rest = text.substr(scheme.size());
  const std::size_t colon = rest.rfind(':');
  if (colon == std::string_view::npos) {
    return bad_address(text, "has no port");
  }
  const std::string_view host = rest.substr(0, colon);
  const std::string_view port_text = rest.substr(colon + 1);
  if (host.empty() || host.size() > 253 ||
      (host != "*" && !ipv6_of(host) && !std::all_of(host.begin(), host.end(), is_name_char))) {
    return bad_address(text, "has no valid host");
  }
  Address address{.host = std::string{host}};
  const char* end = port_text.data() + port_text.size();
  const auto [stop, failure] = std::from_chars(port_text.data(), end, address.port);
  if (port_text.empty() || failure != std::errc{} || stop != end) {
    return bad_address(text, "has no valid port (0 to 65535)");
  }
  return address;
}

base::Result<std::string> parse_node_address(std::string_view text) {
  constexpr std::string_view scheme = "tcp://";
  std::string full = (text.starts_with(scheme) ? "" : std::string{scheme}) + std::string{text};
  const bool has_port = full.find(':', scheme.size()) != std::string::npos && !full.ends_with(']');
  if (!has_port) {
    full += ":7400";
  }
  const auto address = parse_address(full);
  if (!address.ok() || address->is_wildcard() || address->port == 0) {
    return base::Error{base::Errc::invalid_argument,
                       "'" + std::string{text} + "' is not HOST or HOST:PORT"};
  }
  return address->text();
}

bool is_valid_name(std::string_view name) {
  return !name.empty() && name.size() <= 64 && std::all_of(name.begin(), name.end(), is_name_char);
}

}  // namespace troupe::transport
