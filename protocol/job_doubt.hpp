#pragma once

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cstddef>
#include <string_view>

// How `troupe`, inside the command of a job, tells the job's worker that a message may have run and
// is not safe to repeat. The exit code cannot tell that, because 75 also means "not run".

namespace troupe::node {

/// Its value is "SOCKET/NUMBER". SOCKET names a datagram socket in Linux's abstract namespace,
/// which needs no writable folder and survives a sandbox. Scripts have no use for it.
inline constexpr const char* doubt_variable = "_TROUPE_DOUBT";

/// Sends the variable's value to its socket. Never blocks. Returns false if it has not arrived.
[[nodiscard]] inline bool report_doubt(std::string_view value) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  // The first byte of an abstract name is 0.
  const std::size_t name_bytes =
      1 + value.substr(0, value.find('/')).copy(address.sun_path + 1, sizeof address.sun_path - 1);
  const int sender = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0);
  if (sender < 0) {
    return false;
  }
  const bool has_arrived =
      ::sendto(sender, value.data(), value.size(), MSG_NOSIGNAL,
               reinterpret_cast<const sockaddr*>(&address),
               static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + name_bytes)) >= 0;
  ::close(sender);
  return has_arrived;
}

}  // namespace troupe::node
