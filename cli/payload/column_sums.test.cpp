#include "cli/payload/column_sums.hpp"

#include <gtest/gtest.h>

#include <sstream>
#include <string>

namespace troupe::cli {
namespace {

using RowSign = ColumnSums::Sign;

RowSign first_sign_in(const std::string& table) {
  std::istringstream lines{table};
  ColumnSums sums;
  RowSign sign = RowSign::none;
  for (std::string line; sign == RowSign::none && std::getline(lines, line, '/');) {
    sign = sums.add(RowSplitter{';'}.add(line).value_or(Cells{}).value());
  }
  return sign;
}

TEST(ColumnSums, RecognisesARowOfUnits) {
  EXPECT_EQ(first_sign_in(";kg;$/a;1;2"), RowSign::units_above);
  for (const char* table :
       {"a;none/b;1", "0;0/1;2", "none/1", "a.jpg;a.png/1.jpg;1.png", "1;2/kg;m/1;2"}) {
    EXPECT_EQ(first_sign_in(table), RowSign::none) << table;
  }
}

TEST(ColumnSums, RecognisesARowOfTotals) {
  for (const char* table :
       {"a;10/Total;10", "a;10/b;20/GRAND TOTAL:;31", "1,5;a/2;b/3,50;Summe", "a;$5/b;-$5/Sum;$0",
        "a;10/b;20/;30", "a;x;1/b;y;2/c;z;4/Yhteensä;;7", "a;x/Total;",
        "Total Recall 2;5/a;10/b;20/Total(EUR);35", "a;1/b;2/ИТОГО;3",
        "a;1/b;2/TOTAL (all items);3", "a;1/b;2/Subtotal;3/c;4"}) {
    EXPECT_EQ(first_sign_in(table), RowSign::totals) << table;
  }
}

TEST(ColumnSums, TakesNoSingleSignForProof) {
  for (const char* table : {"a;10/b;20/c;30/d;60", "Shell;10/BP;20/Total;15", "1;a/2;b/3;",
                            "sum;1/sum;2/sum;3", "a;0/b;0/c;0/;0", "a;1/b;2/Sum of all fears;3"}) {
    EXPECT_EQ(first_sign_in(table), RowSign::none) << table;
  }
}

}  // namespace
}  // namespace troupe::cli
