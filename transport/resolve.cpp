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

#include "base/descriptor.hpp"
#include "base/thread_name.hpp"
#include "transport/address.hpp"

namespace troupe::transport {

namespace {

std::string to_text(const sockaddr* address, socklen_t bytes) {
  std::array<char, INET6_ADDRSTRLEN> text{};
  ::getnameinfo(address, bytes, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
  return address->sa_family == AF_INET6 ? "[" + std::string{text.data()} + "]" : text.data();
}

base::Result<std::vector<std::string>> look_up(const std::string& host, int family) {
  addrinfo hints{};
  hints.ai_family = family;
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  int failure = 0;
  do {
    failure = ::getaddrinfo(host.c_str(), nullptr, &hints, &found);
  } while (failure == EAI_SYSTEM && errno == EINTR);
  if (failure != 0) {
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

}  // namespace

base::Result<std::vector<std::string>> resolve(const std::string& host) {
  if (is_numeric(host)) {
    return std::vector{host};
  }
  auto four = look_up(host, AF_INET);
  // Loopback has IPv4 on every machine, and nodes listen there by default.
  if (four && (Address{four->front()}.is_loopback() || !has_only_ipv6())) {
    return four;
  }
  auto six = look_up(host, AF_INET6);
  return six ? six : four;
}

std::vector<InterfaceAddress> interface_addresses() {
  std::vector<InterfaceAddress> found;
  ifaddrs* all = nullptr;
  if (::getifaddrs(&all) != 0) {
    return found;
  }
  for (const ifaddrs* at = all; at != nullptr; at = at->ifa_next) {
    const int family = at->ifa_addr == nullptr ? AF_UNSPEC : at->ifa_addr->sa_family;
    if ((family != AF_INET && family != AF_INET6) || (at->ifa_flags & IFF_UP) == 0 ||
        (at->ifa_flags & IFF_LOOPBACK) != 0) {
      continue;
    }
    std::string host =
        to_text(at->ifa_addr, family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6));
    if (!host.starts_with("[fe80:")) {  // other machines would need the name of their interface
      found.push_back({at->ifa_name, std::move(host)});
    }
  }
  ::freeifaddrs(all);
  std::ranges::stable_sort(found, {}, [](const InterfaceAddress& one) {
    return one.host.starts_with("169.254.") ? 2 : one.host.starts_with('[') ? 1 : 0;
  });
  return found;
}

bool has_only_ipv6() {
  const std::vector<InterfaceAddress> all = interface_addresses();
  return !all.empty() && all.front().host.starts_with('[');
}

std::string source_towards(const std::string& host) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  hints.ai_socktype = SOCK_DGRAM;
  addrinfo* target = nullptr;
  const std::string bare = host.starts_with('[') ? host.substr(1, host.size() - 2) : host;
  if (::getaddrinfo(bare.c_str(), "7400", &hints, &target) != 0) {
    return {};
  }
  sockaddr_storage storage{};
  auto* const source = reinterpret_cast<sockaddr*>(&storage);
  socklen_t bytes = sizeof storage;
  const base::Descriptor socket{::socket(target->ai_family, SOCK_DGRAM | SOCK_CLOEXEC, 0)};
  const bool is_routed = socket &&
                         ::connect(socket.number(), target->ai_addr, target->ai_addrlen) == 0 &&
                         ::getsockname(socket.number(), source, &bytes) == 0;
  ::freeaddrinfo(target);
  return is_routed ? to_text(source, bytes) : "";
}

void Resolver::ask(std::uint64_t request, std::string host) {
  const base::MutexLock lock{mutex_};
  requests_.emplace_back(request, std::move(host));
  if (!thread_.joinable()) {
    thread_ = std::jthread{[this](const std::stop_token& stop) { run(stop); }};
  }
  changed_.notify_all();
}

std::vector<Resolver::Answer> Resolver::take_answers() {
  const base::MutexLock lock{mutex_};
  return std::exchange(answers_, {});
}

void Resolver::run(const std::stop_token& stop) {
  base::name_this_thread("resolver");
  for (;;) {
    std::pair<std::uint64_t, std::string> next;
    {
      base::MutexLock lock{mutex_};
      changed_.wait(lock, stop, [this]() TROUPE_REQUIRES(mutex_) { return !requests_.empty(); });
      if (stop.stop_requested()) {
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
