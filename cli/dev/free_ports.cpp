#include "cli/dev/free_ports.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <numeric>

namespace troupe::cli {

namespace {

/// Returns the port that the socket has got, or 0.
std::uint16_t bind_to_loopback(int socket, std::uint16_t port) {
  const int yes = 1;
  setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  address.sin_port = htons(port);
  auto* generic = reinterpret_cast<sockaddr*>(&address);
  socklen_t size = sizeof address;
  const bool is_bound =
      bind(socket, generic, size) == 0 && getsockname(socket, generic, &size) == 0;
  return is_bound ? ntohs(address.sin_port) : 0;
}

/// Binds to all at once, so that the system chooses another port for each 0. Empty if one is in
/// use.
std::vector<std::uint16_t> try_ports(std::vector<std::uint16_t> ports) {
  std::vector<int> sockets;
  for (std::uint16_t& port : ports) {
    port = bind_to_loopback(sockets.emplace_back(::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)),
                            port);
  }
  std::ranges::for_each(sockets, ::close);
  return std::ranges::contains(ports, 0) ? std::vector<std::uint16_t>{} : ports;
}

}  // namespace

std::vector<std::uint16_t> ports_from(std::size_t count, std::uint16_t first) {
  std::vector<std::uint16_t> ports(count);
  std::iota(ports.begin(), ports.end(), first);
  return first + count - 1 > 65535 ? std::vector<std::uint16_t>{} : try_ports(ports);
}

std::vector<std::uint16_t> free_ports(std::size_t count, std::uint16_t first) {
  auto ports = ports_from(count, first);
  return ports.empty() ? try_ports(std::vector<std::uint16_t>(count)) : ports;
}

}  // namespace troupe::cli
