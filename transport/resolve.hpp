#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "base/errors.hpp"
#include "base/mutex.hpp"

namespace troupe::transport {

/// All IPv4 addresses of a host, sorted. Its IPv6 addresses in brackets if it has no others, or if
/// this machine has only IPv6. Blocks as long as the system's resolver does. Fails with not_found
/// and the resolver's reason.
[[nodiscard]] base::Result<std::vector<std::string>> resolve(const std::string& host);

struct InterfaceAddress {
  std::string interface;
  std::string host;  ///< as in Address
};

/// The addresses by which other machines may reach this one, the best first: IPv4, IPv6, and then
/// link-local IPv4.
[[nodiscard]] std::vector<InterfaceAddress> interface_addresses();
/// Whether the best of these is of IPv6.
[[nodiscard]] bool has_only_ipv6();
/// The address of this machine from which it reaches a numeric host. Empty if there is no route.
/// Sends nothing.
[[nodiscard]] std::string source_towards(const std::string& host);

/// Resolves host names on its own thread, because the system's resolver may take seconds. The first
/// name starts the thread.
///
/// Thread-safe. Handles one request after the other. The destructor waits for the current one.
class Resolver {
 public:
  struct Answer {
    std::uint64_t request = 0;
    base::Result<std::vector<std::string>> addresses;
  };

  /// Calls `ring` on the resolver's thread when there are answers.
  explicit Resolver(std::function<void()> ring) : ring_(std::move(ring)) {}

  void ask(std::uint64_t request, std::string host) TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] std::vector<Answer> take_answers() TROUPE_EXCLUDES(mutex_);

 private:
  void run(const std::stop_token& stop);

  const std::function<void()> ring_;
  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<std::pair<std::uint64_t, std::string>> requests_ TROUPE_GUARDED_BY(mutex_);
  std::vector<Answer> answers_ TROUPE_GUARDED_BY(mutex_);
  std::jthread thread_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::transport
