#include "node/child/doubt_socket.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <string_view>

#include "node/child/launch.hpp"

namespace troupe::node {

base::Result<DoubtSocket> DoubtSocket::open(std::uint64_t number) {
  Descriptor socket{::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)};
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  auto* const any = reinterpret_cast<sockaddr*>(&address);
  socklen_t bytes = sizeof address;
  // For an address without a name, the kernel chooses a 0 and five hexadecimal digits.
  if (!socket || ::bind(socket.number(), any, sizeof address.sun_family) != 0 ||
      ::getsockname(socket.number(), any, &bytes) != 0) {
    // Jobs wait for the end of a shortage, but a prohibition would never end.
    if (errno == EAFNOSUPPORT || errno == EPERM || errno == EACCES) {
      return DoubtSocket{};
    }
    return error_of_system("a socket for the job");
  }
  const std::string name{address.sun_path + 1, bytes - offsetof(sockaddr_un, sun_path) - 1};
  return DoubtSocket{std::move(socket), name + "/" + std::to_string(number)};
}

bool DoubtSocket::take_report() {
  // From now on nothing arrives, so the loop ends with the kernel's short queue.
  (void)::shutdown(socket_.number(), SHUT_RD);
  std::string report(value_.size() + 1, '\0');
  for (;;) {
    const ssize_t bytes = ::recv(socket_.number(), report.data(), report.size(), 0);
    if (bytes < 0) {
      return false;
    }
    if (std::string_view{report}.substr(0, static_cast<std::size_t>(bytes)) == value_) {
      return true;
    }
  }
}

}  // namespace troupe::node
