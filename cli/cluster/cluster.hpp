#pragma once

#include <memory>
#include <span>
#include <variant>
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

/// The body of a reply, the outcome of a send, or how it failed.
using Answer = std::variant<base::Bytes, base::Outcome, Failure>;

/// The cluster as a client sees it. Not thread-safe.
class Cluster {
 public:
  virtual ~Cluster() = default;
  /// Sends a request and waits for the answer. Connects first if necessary. An error means that
  /// nothing was sent. After sending, a timeout or a broken connection is a Failure with
  /// may_have_run.
  virtual base::Result<Answer> request(const Request& request) = 0;
  /// The same for several requests, which leave in their order.
  virtual base::Result<std::vector<Answer>> request_all(std::span<const Request> requests) {
    std::vector<Answer> answers;
    for (const Request& one : requests) {
      auto answer = request(one);
      if (!answer.ok() && answers.empty()) {
        return answer.error();
      }
      answers.push_back(answer.ok() ? std::move(*answer)
                                    : Failure{FailureKind::not_run, base::Outcome::node_lost,
                                              answer.error().context});
    }
    return answers;
  }
  /// The way of the requests, for the parts of the C++ client that send their own.
  [[nodiscard]] virtual std::shared_ptr<clients::Connection> connection() = 0;
  /// Blocks until the time has passed.
  virtual void pause(base::Duration duration) = 0;
};

}  // namespace troupe::cli
