#include "transport/testing/tcp_relay.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <utility>

#include "base/check.hpp"

namespace troupe::transport::testing {

namespace {

sockaddr_in loopback(std::uint16_t port) {
  sockaddr_in address{};
  address.sin_family = AF_INET;
  address.sin_port = htons(port);
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
  return address;
}

base::Descriptor tcp_socket() {
  return base::Descriptor{::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
}

std::uint16_t bind_to_free_port(const base::Descriptor& socket) {
  sockaddr_in address = loopback(0);
  socklen_t size = sizeof address;
  TROUPE_CHECK(
      ::bind(socket.number(), reinterpret_cast<sockaddr*>(&address), size) == 0 &&
          ::getsockname(socket.number(), reinterpret_cast<sockaddr*>(&address), &size) == 0,
      "no free port");
  return ntohs(address.sin_port);
}

base::Descriptor connect_to(std::uint16_t port) {
  base::Descriptor socket = tcp_socket();
  const sockaddr_in address = loopback(port);
  if (::connect(socket.number(), reinterpret_cast<const sockaddr*>(&address), sizeof address) !=
      0) {
    socket.close();
  }
  return socket;
}

/// Closing it will reset the connection.
base::Descriptor resetting(base::Descriptor socket) {
  const linger at_once{1, 0};
  ::setsockopt(socket.number(), SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
  return socket;
}

}  // namespace

TcpRelay::TcpRelay()
    : listener_(tcp_socket()),
      bell_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)),
      port_(bind_to_free_port(listener_)) {
  TROUPE_CHECK(::listen(listener_.number(), 64) == 0, "the relay cannot listen");
  thread_ = std::jthread{[this](const std::stop_token& stop) { run(stop); }};
}

std::string TcpRelay::address() const {
  return "tcp://127.0.0.1:" + std::to_string(port_);
}

void TcpRelay::cut() {
  const base::MutexLock lock{mutex_};
  pairs_.clear();
  ::eventfd_write(bell_.number(), 1);
}

void TcpRelay::accept_one() {
  base::Descriptor near =
      resetting(base::Descriptor{::accept4(listener_.number(), nullptr, nullptr, SOCK_CLOEXEC)});
  if (!near) {
    return;
  }
  ++accepted_;
  if (base::Descriptor far = resetting(connect_to(target_))) {
    pairs_.push_back({std::move(near), std::move(far)});
  }
}

bool TcpRelay::forward(const base::Descriptor& from, const base::Descriptor& to) {
  std::array<char, 65536> buffer;
  const ssize_t count = ::recv(from.number(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (count <= 0) {
    return count < 0 && errno == EAGAIN;
  }
  for (ssize_t sent = 0; sent < count && !muted_;) {
    const ssize_t now = ::send(to.number(), buffer.data() + sent,
                               static_cast<std::size_t>(count - sent), MSG_NOSIGNAL);
    if (now <= 0) {
      return false;
    }
    sent += now;
  }
  return true;
}

void TcpRelay::run(const std::stop_token& stop) {
  const std::stop_callback on_stop{stop, [this] { ::eventfd_write(bell_.number(), 1); }};
  while (!stop.stop_requested()) {
    std::vector<pollfd> polled{{listener_.number(), POLLIN, 0}, {bell_.number(), POLLIN, 0}};
    {
      const base::MutexLock lock{mutex_};
      for (const Pair& pair : pairs_) {
        polled.push_back({pair.near.number(), POLLIN, 0});
        polled.push_back({pair.far.number(), POLLIN, 0});
      }
    }
    ::poll(polled.data(), polled.size(), -1);
    const base::MutexLock lock{mutex_};
    eventfd_t rung = 0;
    ::eventfd_read(bell_.number(), &rung);
    if ((polled[0].revents & POLLIN) != 0) {
      accept_one();
    }
    std::erase_if(pairs_, [this](const Pair& pair) {
      return !forward(pair.near, pair.far) || !forward(pair.far, pair.near);
    });
  }
}

std::uint16_t free_port() {
  return bind_to_free_port(tcp_socket());
}

void send_raw_bytes(std::uint16_t port, const std::string& bytes) {
  const base::Descriptor socket = connect_to(port);
  const int fd = socket.number();
  TROUPE_CHECK(fd >= 0, "cannot connect to a port that should be open");
  (void)!::send(fd, bytes.data(), bytes.size(), MSG_NOSIGNAL);
  ::shutdown(fd, SHUT_WR);
  std::array<char, 4096> answer;
  while (::recv(fd, answer.data(), answer.size(), 0) > 0) {
  }
}

}  // namespace troupe::transport::testing
