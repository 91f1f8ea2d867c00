#include "cli/payload/table_columns.hpp"

#include <gtest/gtest.h>

namespace troupe::cli {
namespace {

TEST(TableColumns, PrefersTheExactNameAndLeavesOutEmptyCells) {
  const KnownFields fields = std::vector<base::FieldSchema>{{"ab", "int"}, {"a_b", "string"}};
  EXPECT_FALSE(TableColumns::bind({"AB"}, fields, "").ok());
  const auto columns = TableColumns::bind({"a_b", "", "ab", ""}, fields, "");
  ASSERT_TRUE(columns.ok());
  CellParser parser{','};
  EXPECT_EQ(to_json(columns->payload_of({"", "", ""}, parser).value_or(Value{})), R"({"a_b":""})");
  EXPECT_FALSE(columns->payload_of({"", "x", ""}, parser).ok());
}

}  // namespace
}  // namespace troupe::cli
