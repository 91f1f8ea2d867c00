#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <vector>

#include "jobs/batch/batch_reading.hpp"

namespace troupe::node {

/// Reads the results of a batch in the order of its messages, up to the first job that has none.
///
/// It finds their positions among the JobEnds, from about the first index on. So a page costs about
/// its own size, unless one of its jobs has ended much later than its neighbours.
class OrderedResults final : public BatchReading {
 public:
  /// It stops before it has more bytes, unless it has only one result.
  static constexpr std::size_t bytes_max = std::size_t{2} << 20U;

  /// For the indexes from `from` up to `until`, which the batch has.
  OrderedResults(BatchFields fields, std::uint64_t from, std::uint64_t until);

  /// Once it wants no further read. The first has the index `from`, and none is left out.
  [[nodiscard]] std::vector<control::BatchResult> take_results();

 private:
  void choose_positions();
  void read_results();
  [[nodiscard]] bool take_result(std::uint64_t position, base::ByteView record);

  const std::uint64_t from_;
  std::uint64_t until_;
  std::vector<std::optional<std::uint64_t>> positions_;  ///< by index
  std::size_t found_ = 0;
  std::map<std::uint64_t, std::uint64_t> unread_;          ///< indexes, by position
  std::map<std::uint64_t, control::BatchResult> results_;  ///< by index
  std::size_t bytes_ = 0;
};

}  // namespace troupe::node
