#include "cli/dev/free_ports.hpp"

#include <asio/io_context.hpp>
#include <asio/ip/tcp.hpp>
#include <numeric>

namespace troupe::cli {

namespace {

/// Binds to all at once, so that the system chooses another port for each 0. Empty if one is in
/// use.
std::vector<std::uint16_t> try_ports(std::vector<std::uint16_t> ports) try {
  using asio::ip::tcp;
  asio::io_context io;
  std::vector<tcp::socket> sockets;
  for (std::uint16_t& port : ports) {
    tcp::socket& socket = sockets.emplace_back(io, tcp::v4());
    socket.set_option(tcp::socket::reuse_address{true});
    socket.bind({asio::ip::address_v4::loopback(), port});
    port = socket.local_endpoint().port();
  }
  return ports;
} catch (const asio::system_error&) {
  return {};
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
