#include "node/routing/link_breaks.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using std::chrono::seconds;
using ::testing::HasSubstr;

class BreakingLinks : public ::testing::Test {
 protected:
  void break_link(const base::NodeId& peer, int times, seconds gap) {
    for (int time = 0; time < times; ++time) {
      now += gap;
      breaks.note(peer, "reset by " + peer.name, now);
    }
  }

  LinkBreaks breaks;
  base::TimePoint now{};
};

TEST_F(BreakingLinks, AreNamedFromTheFifthBreakUntilAMinuteAfterTheLast) {
  break_link({"n2", 1}, 4, seconds{40});
  EXPECT_EQ(breaks.text(now), "");
  break_link({"n2", 1}, 1, seconds{40});
  EXPECT_THAT(breaks.text(now + seconds{59}), HasSubstr("to n2 5 times"));
  EXPECT_EQ(breaks.text(now + seconds{60}), "");
}

TEST_F(BreakingLinks, AreNotThoseThatBreakNowAndThen) {
  break_link({"n2", 1}, 100, seconds{60});
  EXPECT_EQ(breaks.text(now), "");
}

TEST_F(BreakingLinks, AreNotThoseOfANodeThatRestarts) {
  for (std::uint64_t life = 1; life < 10; ++life) {
    break_link({"n2", life}, 1, seconds{1});
  }
  EXPECT_EQ(breaks.text(now), "");
}

TEST_F(BreakingLinks, AreAllNamedWithTheLastReasonUntilTheirNodesAreGone) {
  break_link({"n3", 1}, 6, seconds{1});
  break_link({"n2", 1}, 5, seconds{1});
  EXPECT_THAT(breaks.text(now), HasSubstr("to n2 5 times, to n3 6 times"));
  EXPECT_THAT(breaks.text(now), HasSubstr("reset by n2"));
  breaks.forget({"n2", 1});
  breaks.forget({"n3", 1});
  EXPECT_EQ(breaks.text(now), "");
}

}  // namespace
}  // namespace troupe::node
