#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/clock.hpp"
#include "base/errors.hpp"

namespace troupe::transport {
class Client;
}  // namespace troupe::transport

namespace troupe::clients {

/// Reads "10.0.0.1,tcp://n2:7401" as a list of tcp://host:port. The default port is 7400. Fails
/// with invalid_argument and the wrong part.
[[nodiscard]] base::Result<std::vector<std::string>> parse_servers(std::string_view list);

/// A number that differs between machines, programs and calls.
[[nodiscard]] std::uint64_t unique_number(const base::Clock& clock);

struct DialerOptions {
  std::vector<std::string> servers;  ///< tcp://host:port
  std::string cluster;               ///< empty accepts any
  std::string keys;                  ///< a folder, or a key in it; empty: none
  std::string name;                  ///< in the nodes' logs, before the number of the process
  /// `keys` is FOLDER/NODE.key, and the client shows the key that this node shows: that one, or
  /// else that of the cluster.
  bool has_keys_of_node = false;
};

/// Connects to the first server that answers. The next time it begins behind that one.
///
/// Not thread-safe. It reads the keys each time, so a client outlives their rotation.
class Dialer {
 public:
  /// For a server with others behind it.
  static constexpr base::Duration greeting_max = std::chrono::seconds{2};

  Dialer(DialerOptions options, const base::Clock& clock)
      : options_(std::move(options)), clock_(&clock) {}

  /// Blocks, and asks `gives_up` ten times a second. Fails as transport::Client::connect(), or with
  /// not_found if the keys cannot be read.
  base::Result<std::unique_ptr<transport::Client>> dial(base::TimePoint deadline,
                                                        const std::function<bool()>& gives_up);

 private:
  DialerOptions options_;
  const base::Clock* clock_;
  std::size_t next_ = 0;
};

}  // namespace troupe::clients
