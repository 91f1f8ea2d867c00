#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "jobs/batch/batch_reading.hpp"

namespace troupe::node {

/// Reads the results of a batch in the order of its messages, up to the first job that has none.
///
/// A batch stores its results in the order in which the jobs end. A job's *index* is its place
/// among the messages, and its *position* is its place among the results:
///
///     position  0  1  2  3
///     index     1  0  4  2      job 3 still runs
///
/// Here a request for the indexes from 0 up to 5 returns the results at the positions 1, 0 and 3.
/// Job 4 is left out, so that the reader can continue at index 3 and miss nothing.
///
/// The search has two passes, because a result may have megabytes. The first finds the positions
/// among the small JobEnds, and the second reads the results there. So a page costs about its own
/// size, unless one of its jobs has ended much later than its neighbours.
class OrderedResults final : public BatchReading {
 public:
  /// The bound of a page. A single result may be larger.
  static constexpr std::size_t bytes_max = std::size_t{2} << 20U;

  /// For the indexes from `from` up to `until`, which the batch has.
  OrderedResults(BatchFields fields, std::uint64_t from, std::uint64_t until);

  /// Call it when wanted() is empty. The first has the index `from`, and none is left out.
  [[nodiscard]] std::vector<control::BatchResult> take_results();

 private:
  actors::Task<> search();
  [[nodiscard]] bool take_result(std::uint64_t position, base::ByteView record);

  const std::uint64_t from_;
  std::uint64_t until_;
  std::map<std::uint64_t, std::uint64_t> unread_;          ///< indexes, by position
  std::map<std::uint64_t, control::BatchResult> results_;  ///< by index
  std::size_t bytes_ = 0;
};

}  // namespace troupe::node
