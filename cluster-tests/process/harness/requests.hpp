#pragma once

#include <condition_variable>
#include <cstddef>
#include <string>
#include <thread>
#include <vector>

#include "base/bytes.hpp"
#include "base/mutex.hpp"
#include "cli/cluster/cluster.hpp"
#include "cli/payload/json.hpp"
#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {

/// A request to an actor. Its handler must be idempotent or know the request by its id.
[[nodiscard]] cli::Request request_to(const std::string& actor, std::string_view message,
                                      const cli::Value::Object& payload = {});

/// Sends requests through one node, from several threads. Each request is sent again until it has a
/// reply. A refusal fails the test.
///
/// Owned by one thread. The destructor gives up what has no reply yet.
class Requests {
 public:
  static constexpr std::size_t threads_count = 16;

  Requests(const Cluster& cluster, const std::string& node, std::vector<cli::Request> requests);
  ~Requests();
  Requests(const Requests&) = delete;
  Requests& operator=(const Requests&) = delete;

  /// Waits until so many have their replies. False after `timeout`.
  bool wait_for(std::size_t replies, base::Duration timeout);
  /// All replies in the order of the requests, null for those that have none after `timeout`.
  std::vector<cli::Value> replies(base::Duration timeout);
  /// How many requests were sent again.
  [[nodiscard]] std::size_t repeated();

 private:
  void run(const cli::Settings& settings);

  const std::vector<cli::Request> requests_;
  base::Mutex mutex_;
  std::condition_variable_any replied_;
  std::vector<cli::Value> replies_ TROUPE_GUARDED_BY(mutex_);
  std::size_t begun_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t ended_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t repeated_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_ending_ TROUPE_GUARDED_BY(mutex_) = false;
  std::vector<std::thread> threads_;
};

}  // namespace troupe::cluster_tests
