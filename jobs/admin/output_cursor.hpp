#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/jobs/run_outputs.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Between nodes; see RunTracker::read_output().
struct ReadRunOutputs {
  using Reply = std::vector<actors::RunOutput>;
  std::string job{};
  actors::OutputPlace from{};
  TROUPE_MESSAGE(ReadRunOutputs, job, from)
};

/// How far a reader has got in the output of one job. The reader keeps it, as a text, so no node
/// remembers its readers.
///
/// It has a position for each node, because numbers of attempts come again, and clocks differ.
struct OutputCursor {
  struct AtNode {
    actors::OutputPlace place{};
    std::uint32_t open_attempt = 0;  ///< 0: the reader has had the end of that run
    TROUPE_MESSAGE(AtNode, place, open_attempt)
  };
  using RunsByNode = std::map<std::string, std::vector<actors::RunOutput>>;

  std::map<std::string, AtNode> nodes{};
  std::uint32_t attempt = 0;  ///< the last one of which the reader has heard
  TROUPE_MESSAGE(OutputCursor, nodes, attempt)

  /// An empty text is the beginning.
  [[nodiscard]] static std::optional<OutputCursor> parse(std::string_view text);
  [[nodiscard]] std::string text() const;

  /// Returns what is new to the reader, with a part for each gap. `job` must have been read before
  /// `runs`. A node that is not among those has lost its output.
  [[nodiscard]] std::vector<control::OutputPart> advance(const control::JobStatus& job,
                                                         const RunsByNode& runs);
};

}  // namespace troupe::node
