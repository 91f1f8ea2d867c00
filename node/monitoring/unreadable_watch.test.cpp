#include "node/monitoring/unreadable_watch.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

class UnreadableWork : public ::testing::Test {
 protected:
  void fail_to_read() {
    events_.add({.what = "unreadable", .actor = "lot/1", .message = "Close", .type_id = 7});
  }
  const std::string& text() {
    watch_.poll(events_, peers_, clock_.now());
    return watch_.text();
  }

  base::ManualClock clock_;
  actors::EventRing events_{clock_};
  actors::PeerTypes peers_;
  UnreadableWatch watch_;
};

TEST_F(UnreadableWork, IsReportedUntilItIsNoLongerTried) {
  events_.add({.what = "reminder", .actor = "lot/1", .message = "Close"});
  EXPECT_EQ(text(), "");
  fail_to_read();
  EXPECT_TRUE(text().starts_with("'lot/1' cannot read stored work of the type Close"));
  clock_.advance(UnreadableWatch::pause_max / 2);
  EXPECT_NE(text(), "");
  clock_.advance(UnreadableWatch::pause_max / 2);
  EXPECT_EQ(text(), "");
}

TEST_F(UnreadableWork, IsNormalWhileAnotherNodeHasAnotherVersionOfIt) {
  peers_.add({"n2", 1}, {std::uint64_t{7} << 32U | 1U});
  peers_.add({"n3", 1}, {std::uint64_t{8} << 32U | 1U});
  fail_to_read();
  EXPECT_EQ(text(), "");
  peers_.remove({"n2", 1});
  fail_to_read();
  EXPECT_NE(text(), "");
}

}  // namespace
}  // namespace troupe::node
