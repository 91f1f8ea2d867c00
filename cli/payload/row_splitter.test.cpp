#include "cli/payload/row_splitter.hpp"

#include <gtest/gtest.h>

namespace troupe::cli {
namespace {

TEST(RowSplitter, ReadsQuotesAcrossLines) {
  RowSplitter rows{','};
  EXPECT_FALSE(rows.add(R"(5" disk,"a,""b"")").has_value());
  EXPECT_FALSE(rows.add("").has_value());
  EXPECT_EQ(rows.add(R"(c", d,)").value_or(Problem{}).value_or(Cells{}),
            (Cells{"5\" disk", "a,\"b\"\n\nc", " d", ""}));
  EXPECT_FALSE(rows.add(R"("a"b)").value_or(Cells{}).ok());
}

TEST(RowSplitter, BoundsARow) {
  EXPECT_FALSE(
      RowSplitter{','}.add(std::string(RowSplitter::cells_max, ',')).value_or(Cells{}).ok());
  RowSplitter rows{','};
  const std::string half(std::size_t{8} << 20U, 'x');
  EXPECT_FALSE(rows.add('"' + half).has_value());
  EXPECT_FALSE(rows.add(half).value_or(Cells{}).ok());
}

}  // namespace
}  // namespace troupe::cli
