#pragma once

#include <string>

#include "node/batch_protocol.hpp"

namespace troupe::node {

/// From a node to a batch: an operator's `work retry` or `work cancel`, for the jobs that pause
/// outside of its outbox.
struct SteerPausedJobs {
  using Reply = control::BatchStatus;
  bool cancels = false;
  std::string failure{};  ///< see control::WorkFilter
  TROUPE_MESSAGE(SteerPausedJobs, cancels, failure)
};

}  // namespace troupe::node
