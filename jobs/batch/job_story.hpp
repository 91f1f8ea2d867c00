#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"
#include "jobs/batch/job_ends.hpp"

namespace troupe::node {

/// What a batch keeps of a job that has failed at least once, or that pauses in the store. It is
/// one of the actor's DeferredValues, in the order of the jobs' indexes. So one read finds a job,
/// and a list of failures reads only failures.
struct JobStory {
  static constexpr std::size_t bytes_max = std::size_t{10} << 10U;

  std::uint64_t index = 0;
  std::optional<JobOutcome> outcome{};  ///< empty while it pauses
  std::uint32_t runs = 0;
  base::Bytes attempts{};  ///< an AttemptLog
  std::string why{};
  base::WallTime time{};  ///< of its end, or of the end of its pause
  // Once it has ended; see JobEnd and control::BatchResult.
  std::uint64_t position = 0;
  std::optional<std::uint64_t> failure{};
  std::string reason{};
  base::Errc code = base::Errc::refused;
  // While it pauses.
  std::string pause_key{};  ///< of its BackoffJobs::Job
  bool is_failing = false;  ///< see PauseTally
  TROUPE_MESSAGE(JobStory, index, outcome, runs, attempts, why, time, position, failure, reason,
                 code, pause_key, is_failing)

  [[nodiscard]] static std::string folder(const std::string& incarnation) {
    return "job-" + incarnation;
  }
  [[nodiscard]] static std::string folder(const std::string& incarnation, std::uint64_t job) {
    return fmt::format("{}/{:012}", folder(incarnation), job);
  }
  // A value is written once, so each end and each pause has a key of its own.
  [[nodiscard]] static std::string key_of_end(const std::string& incarnation, std::uint64_t job,
                                              std::uint64_t result) {
    return fmt::format("{}/{:012}", folder(incarnation, job), result);
  }
  [[nodiscard]] static std::string key_of_backoff(const std::string& incarnation, std::uint64_t job,
                                                  std::uint64_t number) {
    return fmt::format("{}/p{}", folder(incarnation, job), number);
  }
};

}  // namespace troupe::node
