#include "cli/commands/line_tally.hpp"

#include <gtest/gtest.h>

namespace troupe::cli {
namespace {

using Fate = LineTally::Fate;

TEST(LineTally, NamesTheLinesOfEachFate) {
  LineTally tally;
  EXPECT_EQ(tally.account({}).back(), "  not sent: the whole input");
  tally.add(2, Fate::done);
  tally.add(4, Fate::done);
  tally.add(5, Fate::failed);
  tally.add(6, Fate::done);
  tally.add(7, Fate::in_doubt);
  tally.add(8, Fate::not_sent);
  EXPECT_EQ(tally.account({}, 9, 12),
            (std::vector<std::string>{"the command has stopped before the end of its input",
                                      "  handled: lines 2-4, 6", "  failed: line 5",
                                      "  in doubt: line 7, and lines 9-12",
                                      "  not sent: line 8, and the rest after line 12"}));
}

TEST(LineTally, CountsWhatFollowsItsLastRange) {
  LineTally tally;
  for (std::size_t line = 1; line <= 300; ++line) {
    tally.add(line, line % 3 == 0 ? Fate::failed : Fate::done);
  }
  const std::vector<std::string> account = tally.account({});
  EXPECT_TRUE(account.at(1).ends_with(" 58-59, and 160 more that no error above names"));
  EXPECT_TRUE(account.at(2).ends_with(" 60, and 80 more that an error above names"));
  EXPECT_EQ(account.at(4), "  not sent: the rest after line 300");
}

}  // namespace
}  // namespace troupe::cli
