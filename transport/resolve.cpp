#include "transport/resolve.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>

#include "transport/address.hpp"

namespace troupe::transport {

namespace {

std::string to_text(const sockaddr* address, socklen_t bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::getnameinfo(address, bytes, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return address->sa_family == AF_INET6 ? "[" + std::string{text.data()} + "]" : text.data();
}

/// Null if there is none.
addrinfo* look_up(const std::string& host, int family, int& failure) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  do {
    failure = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  } while (failure == EAI_SYSTEM && errno == EINTR);
  return failure == 0 ? found : nullptr;
}

}  // namespace

base::Result<std::vector<std::string>> resolve(const std::string& host) {
  if (is_numeric(host)) {
    return std::vector{host};
  }
  int failure = 0;
  int ignored = 0;
  addrinfo* found = look_up(host, AF_INET, failure);
  if (found == nullptr) {
    found = look_up(host, AF_INET6, ignored);
  }
  if (found == nullptr) {
    return base::Error{base::Errc::not_found,
                       "host '" + host + "': " + std::string{::gai_strerror(failure)}};
  }
  std::vector<std::string> addresses;
  for (const addrinfo* at = found; at != nullptr; at = at->ai_next) {
    addresses.push_back(to_text(at->ai_addr, at->ai_addrlen));
  }
  ::freeaddrinfo(found);
  std::sort(addresses.begin(), addresses.end());
  addresses.erase(std::unique(addresses.begin(), addresses.end()), addresses.end());
  return addresses;
}

std::optional<std::string> first_interface_address() {
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) {
    return std::nullopt;
  }
  std::optional<std::string> first;
  for (const ifaddrs* at = all; at != nullptr && !first; at = at->ifa_next) {
    const bool is_usable = at->ifa_addr != nullptr && at->ifa_addr->sa_family == AF_INET &&
                           (at->ifa_flags & IFF_UP) != 0 && (at->ifa_flags & IFF_LOOPBACK) == 0;
    if (is_usable) {
      first = to_text(at->ifa_addr, sizeof(sockaddr_in));
    }
  }
  ::freeifaddrs(all);
  return first;
}

Resolver::~Resolver() {
  std::thread thread;
  {
    const base::MutexLock lock{mutex_};
    stopping_ = true;
    changed_.notify_all();
    thread = std::move(thread_);
  }
  if (thread.joinable()) {
    thread.join();
  }
}

void Resolver::ask(std::uint64_t request, std::string host) {
  const base::MutexLock lock{mutex_};
  requests_.emplace_back(request, std::move(host));
  if (!thread_.joinable()) {
    thread_ = std::thread{[this] { run(); }};
  }
  changed_.notify_all();
}

std::vector<Resolver::Answer> Resolver::take_answers() {
  const base::MutexLock lock{mutex_};
  return std::exchange(answers_, {});
}

void Resolver::run() {
  for (;;) {
    std::pair<std::uint64_t, std::string> next;
    {
      base::MutexLock lock{mutex_};
      while (!stopping_ && requests_.empty()) {
        changed_.wait(lock);
      }
      if (stopping_) {
        return;
      }
      next = std::move(requests_.front());
      requests_.pop_front();
    }
    auto addresses = resolve(next.second);
    {
      const base::MutexLock lock{mutex_};
      answers_.push_back({next.first, std::move(addresses)});
    }
    ring_();
  }
}

}  // namespace troupe::transport
