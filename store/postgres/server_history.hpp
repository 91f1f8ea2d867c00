#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "base/errors.hpp"

// Which of several servers has the newest history of a store. These rules need no network.

namespace troupe::store {

/// An entry of the log of names. Another history has another mark under the same number.
struct LogPoint {
  std::uint64_t number = 0;
  std::uint64_t mark = 0;
  bool operator==(const LogPoint&) const = default;
};

/// Each promotion of a standby begins the next timeline. Both are 0 if the server does not tell.
/// Servers that share their storage have one timeline for good, with the number 0.
struct Timeline {
  std::uint64_t system = 0;  ///< the same for a primary and its physical standbys
  std::uint64_t number = 0;

  [[nodiscard]] bool follows(const Timeline& other) const {
    return system == other.system && number > other.number;
  }
  bool operator==(const Timeline&) const = default;
};

/// What one server has of a store.
struct ServerHistory {
  enum class Holds : std::uint8_t { no, yes, too_old };

  std::string name{};  ///< for a person
  bool takes_writes = false;
  std::uint64_t store = 0;     ///< its identity; 0: the server has none
  LogPoint last{};             ///< the log grows each second while any node runs
  std::uint64_t requests = 0;  ///< grows with each commit of states
  Timeline timeline{};
  bool is_subscriber = false;   ///< logical replication fills its tables
  bool has_own_commits = true;  ///< all that this process has made or read
  /// Asks the server now. `too_old`: its log has gone on so far that it lacks that number.
  std::function<Holds(LogPoint)> holds{};
};

struct ServerWish {
  std::uint64_t store = 0;  ///< 0: any
  bool only_reads = false;
  bool prefers_standby = false;
  /// The server that this process has used last, if that does not answer now.
  std::string silent_server{};
  Timeline timeline{};           ///< of that server
  std::vector<Timeline> left{};  ///< of those that it has used before
  /// A server that runs, but could not be asked. It may have commits that the others lack.
  std::string unasked_server{};
};

/// The position of the server to use, among those that answer. It may lack commits of this process
/// only if no other one can have them. An error names the servers, and says what to do.
[[nodiscard]] base::Result<std::size_t> choose_server(const std::vector<ServerHistory>& servers,
                                                      const ServerWish& wish);

}  // namespace troupe::store
