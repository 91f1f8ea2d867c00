#include "jobs/batch/pause_tally.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

actors::JobPause pause_after(const std::string& reason, std::uint32_t runs = 1) {
  actors::JobPause pause;
  pause.runs = runs;
  pause.retry.reason = reason;
  return pause;
}

TEST(PauseTally, CountsByPatternAndKeepsATextThatAllShare) {
  PauseTally tally;
  const std::uint32_t disk = tally.add(pause_after("disk 1 is full"));
  EXPECT_EQ(tally.kinds.at(0).text, "disk 1 is full");
  EXPECT_EQ(tally.add(pause_after("disk 2 is full")), disk);
  EXPECT_EQ(tally.kinds.at(0).text, "disk # is full");
  (void)tally.add(pause_after("later", 0));
  EXPECT_EQ(tally.failing(), 2U);
  tally.remove(disk);
  tally.remove(disk);
  EXPECT_EQ(tally.kinds.size(), 1U);
  EXPECT_EQ(tally.failing(), 0U);
}

TEST(PauseTally, StaysSmallAndCountsAllWhateverTheTexts) {
  PauseTally tally;
  std::vector<std::uint32_t> numbers;
  for (std::string text = "x"; text.size() <= 100; text += 'x') {
    numbers.push_back(tally.add(pause_after(text)));
  }
  EXPECT_EQ(tally.kinds.size(), PauseTally::kinds_max + 1);
  EXPECT_EQ(tally.failing(), 100U);
  for (const std::uint32_t number : numbers) {
    tally.remove(number);
  }
  EXPECT_TRUE(tally.kinds.empty());
}

}  // namespace
}  // namespace troupe::node
