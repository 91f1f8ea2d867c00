#pragma once

#include <condition_variable>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "base/mutex.hpp"
#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {

/// Asks an actor of kind `tickets` for one ticket after another, on a thread of its own. If an ask
/// fails, the next one follows at once.
///
/// Owned by one thread. The destructor waits for the ask that is under way.
class Asker {
 public:
  struct Ask {
    base::TimePoint began;
    base::TimePoint ended;
    std::optional<std::int64_t> ticket;  ///< nothing if it failed
    bool may_have_run = false;
  };

  /// Asks through this node of the cluster.
  Asker(const Cluster& cluster, const std::string& node, std::string actor);
  ~Asker();
  Asker(const Asker&) = delete;
  Asker& operator=(const Asker&) = delete;

  /// Waits until an ask is answered that began at `since` or later. Returns the time from `since`
  /// to the answer; `timeout` if there is none.
  base::Duration wait_for_answer(base::TimePoint since, base::Duration timeout);
  /// Waits for the ask that is under way, and returns all.
  std::vector<Ask> end();

 private:
  void run(const cli::Settings& settings, int network);

  const std::string actor_;
  base::Mutex mutex_;
  std::condition_variable_any answered_;
  std::vector<Ask> asks_ TROUPE_GUARDED_BY(mutex_);
  bool is_ending_ TROUPE_GUARDED_BY(mutex_) = false;
  std::thread thread_;
};

/// What several askers were told. Adds a failure to the test if a ticket was given twice.
struct Books {
  std::int64_t replies = 0;
  std::int64_t may_have_run = 0;
  base::Duration longest{};

  static Books of(const std::vector<std::unique_ptr<Asker>>& askers);
};

}  // namespace troupe::cluster_tests
