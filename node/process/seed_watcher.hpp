#pragma once

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "actors/scheduler/timers.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/mutex.hpp"
#include "node/config/config.hpp"
#include "transport/resolve.hpp"

namespace troupe::node {

/// Whether a seed leads to the node itself now. Blocks while it resolves a host name.
[[nodiscard]] bool is_among_seeds(const Config& config);
/// Whether a seed is a file or a DNS name, whose addresses may change.
[[nodiscard]] bool has_changing_seeds(const Config& config);

/// Turns the configured seeds into addresses: tcp:// is one, dns:// gives all addresses of the
/// host, file:// the lines of the file. Checks hosts and files again every `interval`.
///
/// A host or file that cannot be read keeps its last addresses. Behind its addresses, the list has
/// the seed itself. So a node whose own address is the only one there still waits for others.
///
/// Thread-safe. Calls `found` when the list changes, on the resolver's thread or the timer's.
class SeedWatcher {
 public:
  using Found = std::function<void(std::vector<std::string> addresses)>;
  static constexpr base::Duration interval = std::chrono::seconds{2};

  SeedWatcher(std::vector<std::string> seeds, actors::Timers& timers, const base::Clock& clock,
              Found found);

  /// Starts to watch, if there are hosts or files.
  void start();

 private:
  /// Of a seed that has to be looked up.
  struct Known {
    std::vector<std::string> addresses;
    std::string problem;    ///< why it could not be read the last time
    bool is_asked = false;  ///< the resolver has not answered yet
  };

  void look();
  [[nodiscard]] bool begin_to_ask(std::size_t seed);
  void take_answers();
  void learn(std::size_t seed, base::Result<std::vector<std::string>> addresses);
  void publish();

  const std::vector<std::string> seeds_;
  actors::Timers& timers_;
  const base::Clock& clock_;
  const Found found_;
  base::Mutex mutex_;
  std::vector<Known> known_ TROUPE_GUARDED_BY(mutex_);
  std::vector<std::string> published_ TROUPE_GUARDED_BY(mutex_);
  transport::Resolver resolver_;
};

}  // namespace troupe::node
