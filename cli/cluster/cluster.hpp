#pragma once

#include <memory>
#include <span>
#include <vector>

#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/outcome.hpp"
#include "cli/problem.hpp"
#include "clients/cpp/call.hpp"

namespace troupe::clients {
class Connection;
}

namespace troupe::cli {

using clients::Request;

/// The cluster as a client sees it. Not thread-safe.
class Cluster {
 public:
  virtual ~Cluster() = default;
  /// Sends a request and waits for the answer. Connects first if necessary. After sending, a
  /// timeout or a broken connection is an error with may_have_run.
  virtual clients::Answer request(const Request& request) = 0;

  /// The same for several requests, which leave in their order. If the first one cannot leave, no
  /// other is tried.
  virtual std::vector<clients::Answer> request_all(std::span<const Request> requests) {
    std::vector<clients::Answer> answers;
    for (const Request& one : requests) {
      answers.push_back(!answers.empty() && answers.front().unsent ? answers.front()
                                                                   : request(one));
    }
    return answers;
  }

  /// The way of the requests, for the parts of the C++ client that send their own.
  [[nodiscard]] virtual std::shared_ptr<clients::Connection> connection() = 0;
  /// Blocks until the time has passed.
  virtual void pause(base::Duration duration) = 0;
};

}  // namespace troupe::cli
