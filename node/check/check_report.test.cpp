#include "node/check/check_report.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

TEST(CheckReport, HasTheExitCodeOfItsWorstFinding) {
  CheckReport report;
  StateTrial::Verdict verdict;
  verdict.changes.add({"/note", actors::FieldChange::Kind::missing});
  report.add("a/*", "a/1", verdict);
  report.add_unhosted("b/1");
  EXPECT_EQ(report.exit_code(), 0);
  verdict.changes.add({"/price", actors::FieldChange::Kind::rounded});
  report.add("a/*", "a/2", verdict);
  EXPECT_EQ(report.exit_code(), 2);
  report.add_damage("a page");
  EXPECT_EQ(report.exit_code(), 1);
}

TEST(CheckReport, CountsTheErrorsThatItDoesNotShow) {
  CheckReport report;
  for (int i = 0; i < 1'000; ++i) {
    report.add("a/*", "a/1", {.refusal = std::to_string(i)});
  }
  EXPECT_TRUE(
      report.text().ends_with("refused (980 more)\n1000 checked, 1000 refused, 0 at risk\n"));
}

}  // namespace
}  // namespace troupe::node
