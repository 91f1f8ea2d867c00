#pragma once

#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <deque>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "bench/figure.hpp"

namespace troupe::bench {

struct DelayProxyOptions {
  int port = 0;
  int server_port = 0;
  std::chrono::nanoseconds round_trip{};
};

/// Copies bytes, each after the delay, until the socket `from` ends.
inline void pass_with_delay(int from, int to, std::chrono::nanoseconds delay) {
  using Time = std::chrono::steady_clock;
  prctl(PR_SET_TIMERSLACK, 1);  // the default would add 50 µs each way
  std::deque<std::pair<Time::time_point, std::string>> held;
  std::string buffer(65'536, '\0');
  std::vector<std::string> spare;  // new memory for each piece would cost page faults
  while (true) {
    const std::int64_t wait_ns =
        held.empty() ? 0 : std::max<std::int64_t>(0, (held.front().first - Time::now()).count());
    const timespec wait{wait_ns / 1'000'000'000, wait_ns % 1'000'000'000};
    if (pollfd in{from, POLLIN, 0}; ppoll(&in, 1, held.empty() ? nullptr : &wait, nullptr) > 0) {
      const ssize_t size = read(from, buffer.data(), buffer.size());
      if (size <= 0) {
        break;
      }
      spare.resize(std::max<std::size_t>(spare.size(), 1));
      spare.back().assign(buffer.data(), static_cast<std::size_t>(size));
      held.emplace_back(Time::now() + delay, std::move(spare.back()));
      spare.pop_back();
    }
    for (; !held.empty() && held.front().first <= Time::now(); held.pop_front()) {
      send(to, held.front().second.data(), held.front().second.size(), MSG_NOSIGNAL);
      spare.push_back(std::move(held.front().second));
    }
  }
  shutdown(to, SHUT_RDWR);
}

/// Passes TCP connections on, on loopback, with half the round trip each way. Each connection has
/// two threads, which end with it. Returns only if accepting fails.
inline void run_delay_proxy(const DelayProxyOptions& options) {
  const auto loopback = [](int port) {
    return sockaddr_in{
        AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
  };
  const auto serve = [server = loopback(options.server_port),
                      delay = options.round_trip / 2](int near) {
    const int far = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(far, reinterpret_cast<const sockaddr*>(&server), sizeof server) == 0) {
      const int yes = 1;
      for (const int end : {near, far}) {
        setsockopt(end, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes);
      }
      std::thread back{pass_with_delay, far, near, delay};
      pass_with_delay(near, far, delay);
      back.join();
    }
    close(near);
    close(far);
  };
  const sockaddr_in own = loopback(options.port);
  const int listener = socket(AF_INET, SOCK_STREAM, 0);
  require(bind(listener, reinterpret_cast<const sockaddr*>(&own), sizeof own) == 0 &&
              listen(listener, 64) == 0,
          "the proxy cannot listen");
  for (int near = 0; (near = accept(listener, nullptr, nullptr)) >= 0;) {
    std::thread{serve, near}.detach();
  }
}

}  // namespace troupe::bench
