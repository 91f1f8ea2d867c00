#include "node/process/witness_link.hpp"

#include <sys/socket.h>
#include <sys/un.h>

#include <cerrno>
#include <cstddef>
#include <system_error>
#include <utility>

#include "base/log.hpp"

namespace troupe::node {

WitnessLink::WitnessLink(std::string socket)
    : socket_(std::move(socket)),
      descriptor_(::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0)) {}

void WitnessLink::tell(const control::WitnessNote& note) {
  if (note == told_) {
    return;
  }
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = {}};
  const std::size_t letters = socket_.copy(&address.sun_path[1], sizeof address.sun_path - 1);
  const base::Bytes bytes = base::to_wire_by_name(note);
  if (::sendto(descriptor_.number(), bytes.data(), bytes.size(), MSG_NOSIGNAL,
               reinterpret_cast<const sockaddr*>(&address),
               static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + letters)) >= 0) {
    told_ = note;
  } else if (const int error = errno; !std::exchange(has_warned_, true)) {
    base::log(base::LogLevel::warn, "node",
              "its witness cannot be reached ({}); if this node dies, the others may wait for the "
              "end of its lease",
              std::generic_category().message(error));
  }
}

}  // namespace troupe::node
