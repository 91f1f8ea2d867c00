#pragma once

#include <sys/epoll.h>

#include <array>
#include <cstdint>
#include <span>

#include "base/check.hpp"
#include "base/descriptor.hpp"

namespace troupe::transport {

/// Waits for several descriptors. Each has a number, by which its events are known.
///
/// Thread-safe, as the system's epoll is.
class Epoll {
 public:
  Epoll() { TROUPE_CHECK(epoll_.number() >= 0, "no descriptor for epoll"); }

  void add(int descriptor, std::uint64_t number) {
    epoll_event event{};
    event.events = EPOLLIN;
    event.data.u64 = number;
    TROUPE_CHECK(::epoll_ctl(epoll_.number(), EPOLL_CTL_ADD, descriptor, &event) == 0,
                 "epoll takes no descriptor");
  }
  void remove(int descriptor) { ::epoll_ctl(epoll_.number(), EPOLL_CTL_DEL, descriptor, nullptr); }

  using Events = std::array<epoll_event, 64>;
  /// Returns the events, which lie in `into`. None after `timeout_ms`, or after a signal.
  [[nodiscard]] std::span<const epoll_event> wait(Events& into, int timeout_ms) const {
    const int count =
        ::epoll_wait(epoll_.number(), into.data(), static_cast<int>(into.size()), timeout_ms);
    return {into.data(), static_cast<std::size_t>(count < 0 ? 0 : count)};
  }

 private:
  const base::Descriptor epoll_{::epoll_create1(EPOLL_CLOEXEC)};
};

}  // namespace troupe::transport
