#pragma once

#include <cstddef>
#include <string>
#include <vector>

#include "actors/state/attempt_log.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// Adds `more` to the count of its node. From `nodes_max` nodes on, further ones count under an
/// empty name. The most failures come first.
void add_node_failures(std::vector<control::NodeFailures>& nodes, const control::NodeFailures& more,
                       std::size_t nodes_max);

/// Counts the failures of ended jobs by their text and their node. A batch has one in its state, so
/// operators get these sums although nobody reads the jobs.
struct FailureTally {
  /// Failures with further patterns, and those on further nodes, share a count.
  struct Bounds {
    std::size_t groups = 16;
    std::size_t nodes = 8;
  };

  std::vector<control::JobFailures> groups{};  ///< the most attempts first
  TROUPE_MESSAGE(FailureTally, groups)

  /// Counts the attempts since the job's last retry. `job` has its id, `to`, `message`, and as
  /// `last` its end. For a job that has failed for good, it has 1 in `jobs`, and the reason as
  /// `example`.
  void add_job(const control::JobFailures& job, const actors::AttemptLog& log, Bounds bounds);
  void add(control::JobFailures more, Bounds bounds);
  /// A job that had failed for good with this text gets new attempts.
  void note_retry(const std::string& why);
  /// All such jobs do.
  void note_retry_of_all();
  [[nodiscard]] bool has_failed_jobs() const;
};

}  // namespace troupe::node
