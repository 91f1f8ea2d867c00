#pragma once

#include <cstdint>
#include <optional>

#include "jobs/batch/batch_reading.hpp"

namespace troupe::node {

/// Finds one job of a batch outside of its outbox, with its message or its reply.
///
/// A job with a JobStory takes two reads. For another one that has ended, it reads the ends from
/// about its index on, so it reads many only for a job that has ended much later than its
/// neighbours.
class JobLookup final : public BatchReading {
 public:
  enum class Location : std::uint8_t {
    unknown,  ///< it is in the outbox, or has moved during the search
    inputs,
    backoff,
    ended,  ///< also if it waits for its retry
  };
  struct Found {
    Location location = Location::unknown;
    control::JobStatus job{};
    // If it has failed or was cancelled.
    std::uint64_t position = 0;
    std::optional<std::uint64_t> failure{};  ///< empty if the store lacks its message
    FailedJob record{};
  };

  /// Requires an index that the batch has.
  JobLookup(BatchFields fields, std::uint64_t index);

  /// Once it wants no further read: applies the commands that the batch has got since the search
  /// began. Returns false if the job was not found, or may have left its location.
  [[nodiscard]] bool update(const BatchFields& present);
  /// Once it wants no further read.
  [[nodiscard]] Found take_found() { return std::move(found_); }

 private:
  actors::Task<> search();
  actors::Task<> find_end();
  actors::Task<> read_result(std::uint64_t position);
  actors::Task<> read_failure(std::optional<std::uint64_t> failure);

  const std::uint64_t index_;
  std::optional<BackoffJobs::Job> in_backoff_;
  Found found_;
};

}  // namespace troupe::node
