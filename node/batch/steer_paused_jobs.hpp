#pragma once

#include <string>

#include "node/batch_protocol.hpp"

namespace troupe::node {

/// From a node to a batch: an operator's `work retry` or `work cancel`, for the jobs in backoff
/// outside of its outbox.
struct SteerPausedJobs {
  using Reply = control::BatchStatus;
  bool cancels = false;
  std::string failure{};  ///< see control::WorkFilter
  // A node of 0.3.0 ignores these.
  bool only_waiting = false;
  bool with_paged_jobs = false;  ///< a cancel also ends all inputs, and the jobs that await a retry
  TROUPE_MESSAGE(SteerPausedJobs, cancels, failure, only_waiting, with_paged_jobs)
};

}  // namespace troupe::node
