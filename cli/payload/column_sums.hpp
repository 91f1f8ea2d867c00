#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "cli/payload/row_splitter.hpp"

namespace troupe::cli {

/// Adds up the columns of a table to recognise rows that are no messages. Not thread-safe.
class ColumnSums {
 public:
  enum class Sign : std::uint8_t { none, totals, units_above };

  /// Totals take two signs, because a customer may be named Total, and 3 follows 1 and 2.
  [[nodiscard]] Sign add(const Cells& row);

 private:
  struct Column {
    double sum = 0;
    std::size_t addends = 0;  ///< other than 0
    std::size_t filled = 0;
    bool is_number = false;  ///< in the last row
  };

  std::vector<Column> columns_;
  std::size_t rows_ = 0;
  bool are_labels_data_ = false;  ///< the first row has one
};

}  // namespace troupe::cli
