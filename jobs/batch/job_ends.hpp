#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jobs/batch/paged_log.hpp"

namespace troupe::node {

/// How a job of a batch has ended. Stored by value.
enum class JobOutcome : std::uint8_t { succeeded, failed, cancelled };
/// As in control::JobStatus::state.
[[nodiscard]] std::string_view to_string(JobOutcome outcome);

struct JobEnd {
  std::uint64_t position = 0;  ///< of its result
  std::uint64_t index = 0;
  JobOutcome outcome = JobOutcome::succeeded;
  std::optional<std::int64_t> ended_ms{};  ///< since the batch was created. Empty: unknown
  // Of its last attempt.
  std::int64_t ran_ms = -1;
  std::string node{};
  std::optional<std::uint64_t> failure{};  ///< the position of its message among the failures
  bool has_story = false;                  ///< see JobStory
};

/// When and where each job of a batch has ended, in the order of its results. That takes about 12
/// bytes for a job, and is all the history of one that succeeds at once.
///
/// A field of the batch's state. 0.2.0 has added results without ends. So the ends may begin
/// later than the results, and stop earlier.
struct JobEnds {
  /// So many names are stored once. Each further one is in all its ends.
  static constexpr std::size_t nodes_max = 64;

  PagedLog log{};
  std::uint64_t lead = 0;  ///< no index is further ahead of its position
  std::vector<std::string> nodes{};

  /// `incarnation` tells the batch from an expired one with the same id.
  void append(actors::DeferredValues& values, const std::string& incarnation, const JobEnd& end);
  /// The log, with the name under which its pages are stored.
  [[nodiscard]] PagedLog named_log(const std::string& incarnation) const;
  [[nodiscard]] JobEnd read(std::uint64_t position, base::ByteView record) const;
};

}  // namespace troupe::node

/// A list without names, because a batch of one job has this field too.
template <>
struct troupe::base::WireCodec<troupe::node::JobEnds> : actors::detail::SureCodec {
  static std::string_view schema() { return "list"; }
  static void encode(WireWriter& out, const node::JobEnds& ends);
  static bool decode(WireReader& in, node::JobEnds& ends);
};
