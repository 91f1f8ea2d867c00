#pragma once

#include <sys/socket.h>
#include <unistd.h>

#include <cerrno>
#include <charconv>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

// Boost 1.74 needs <utility> first.
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/beast/core/string.hpp>

// What the HTTP server and the HTTP client share. Only their own files include it, because Boost
// takes long to compile.

namespace troupe::node::http_socket {

namespace net = boost::asio;
using net::ip::tcp;
using ErrorCode = boost::system::error_code;
using Socket = net::basic_stream_socket<tcp, net::io_context::executor_type>;

/// Makes `socket` the owner of the result of ::socket() or ::accept4(), which may be -1 with errno.
template <class AnySocket>
[[nodiscard]] ErrorCode adopt(AnySocket& socket, const tcp& protocol, int descriptor) {
  if (descriptor < 0) {
    return {errno, boost::system::system_category()};
  }
  ErrorCode error;
  socket.assign(protocol, descriptor, error);
  if (error) {
    ::close(descriptor);
  }
  return error;
}

/// Asio's own open() and accept() set no close-on-exec. A program that a handler starts would then
/// hold the port and the connections beyond the end of the node.
template <class AnySocket>
[[nodiscard]] ErrorCode open_socket(AnySocket& socket, const tcp& protocol) {
  return adopt(socket, protocol,
               ::socket(protocol.family(), SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
}

struct HostPort {
  std::string host;  ///< without brackets
  std::uint16_t port = 0;
};

/// Reads "127.0.0.1:9100", "[::1]:9100" or "localhost:9100".
[[nodiscard]] inline std::optional<HostPort> parse_host_port(const std::string& address) {
  const std::size_t colon = address.rfind(':');
  if (colon == std::string::npos || colon == 0) {
    return std::nullopt;
  }
  HostPort parts{address.substr(0, colon)};
  if (parts.host.size() > 2 && parts.host.front() == '[' && parts.host.back() == ']') {
    parts.host = parts.host.substr(1, parts.host.size() - 2);
  }
  const char* const end = address.data() + address.size();
  const auto [stop, failure] = std::from_chars(address.data() + colon + 1, end, parts.port);
  return failure == std::errc{} && stop == end ? std::optional{parts} : std::nullopt;
}

[[nodiscard]] inline std::string_view view_of(boost::beast::string_view text) {
  return {text.data(), text.size()};
}

[[nodiscard]] inline boost::beast::string_view beast_view(std::string_view text) {
  return {text.data(), text.size()};
}

}  // namespace troupe::node::http_socket
