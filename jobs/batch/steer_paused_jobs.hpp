#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "jobs/batch/backoff_jobs.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// From a node to a batch: an operator's `work retry` or `work cancel`, for the jobs in backoff
/// outside of its outbox.
struct SteerPausedJobs {
  using Reply = control::BatchStatus;
  bool cancels = false;
  std::string failure{};  ///< see control::WorkFilter
  bool only_waiting = false;
  bool with_paged_jobs = false;  ///< a cancel also ends the inputs, and the jobs that await a retry
  // An empty bound means all jobs.
  std::optional<std::uint64_t> inputs_until{};   ///< an index
  std::optional<std::uint64_t> retries_until{};  ///< a position among the failures
  std::optional<std::uint64_t> backoff_until{};  ///< see BackoffJobs::Order::until
  BackoffJobs::Narrowing narrowing{};
  TROUPE_MESSAGE(SteerPausedJobs, cancels, failure, only_waiting, with_paged_jobs, inputs_until,
                 retries_until, backoff_until, narrowing)

  [[nodiscard]] BackoffJobs::Order for_backoff_jobs() const {
    return {.verb = cancels ? BackoffJobs::Verb::cancel : BackoffJobs::Verb::resume,
            .failure = failure,
            .only_waiting = only_waiting,
            .narrowing = narrowing};
  }
};

}  // namespace troupe::node
