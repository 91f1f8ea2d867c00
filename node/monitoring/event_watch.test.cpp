#include "node/monitoring/event_watch.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>

namespace troupe::node {
namespace {

class CrashWatchTest : public ::testing::Test {
 protected:
  /// Adds the incident so many times, each after `pause`.
  void repeat(const actors::Incident& incident, int times, base::Duration pause) {
    for (int i = 0; i < times; ++i) {
      clock_.advance(pause);
      events_.add(incident);
      watch_.poll(events_, peers_, clock_.now());
    }
  }
  std::string text_after(base::Duration time) {
    clock_.advance(time);
    watch_.poll(events_, peers_, clock_.now());
    return watch_.crashing("n1");
  }

  const actors::Incident crash_{.what = "failure", .actor = "a/1", .kind = "a/*", .message = "Get"};

 private:
  base::ManualClock clock_;
  actors::EventRing events_{clock_};
  actors::PeerTypes peers_;
  EventWatch watch_;
};

TEST_F(CrashWatchTest, NamesTheKindAndTheCureUntilAMinuteAfterTheLastCrash) {
  repeat(crash_, 3, std::chrono::seconds{25});
  const std::string text = text_after(std::chrono::seconds{59});
  EXPECT_TRUE(text.starts_with("actors of 'a/*' keep crashing on n1")) << text;
  EXPECT_TRUE(text.ends_with("`troupe node drain n1`")) << text;
  EXPECT_EQ(text_after(std::chrono::seconds{1}), "");
}

TEST_F(CrashWatchTest, IgnoresABurstAndSingleCrashes) {
  repeat(crash_, 500, std::chrono::milliseconds{10});
  EXPECT_EQ(text_after(std::chrono::seconds{30}), "");
  repeat(crash_, 5, std::chrono::minutes{1});
  EXPECT_EQ(text_after({}), "");
}

TEST_F(CrashWatchTest, IgnoresJobsAndOtherEvents) {
  repeat({.what = "failure", .kind = "pool", .message = "Run", .job = "b/1"}, 5,
         std::chrono::seconds{5});
  repeat({.what = "dead_letter", .kind = "a/*", .message = "Get"}, 5, std::chrono::seconds{5});
  EXPECT_EQ(text_after({}), "");
}

TEST_F(CrashWatchTest, LeavesOutOnlyTheFailedStartsOfKeys) {
  repeat({.what = "failure", .actor = "a/2", .kind = "a/*", .reason = "start"}, 9,
         std::chrono::seconds{5});
  EXPECT_EQ(text_after({}), "");
  repeat({.what = "failure", .kind = "pool", .reason = "start"}, 3, std::chrono::seconds{5});
  repeat(crash_, 4, std::chrono::seconds{5});
  EXPECT_TRUE(text_after({}).starts_with("actors of 'a/*' and 1 more keep"));
}

class UnreadableWork : public ::testing::Test {
 protected:
  void fail_to_read() {
    events_.add({.what = "unreadable", .actor = "lot/1", .message = "Close", .type_id = 7});
  }
  const std::string& text() {
    watch_.poll(events_, peers_, clock_.now());
    return watch_.unreadable();
  }

  base::ManualClock clock_;
  actors::EventRing events_{clock_};
  actors::PeerTypes peers_;
  EventWatch watch_;
};

TEST_F(UnreadableWork, IsReportedUntilItIsNoLongerTried) {
  events_.add({.what = "reminder", .actor = "lot/1", .message = "Close"});
  EXPECT_EQ(text(), "");
  fail_to_read();
  EXPECT_TRUE(text().starts_with("'lot/1' cannot read stored work of the type Close"));
  clock_.advance(EventWatch::unreadable_kept / 2);
  EXPECT_NE(text(), "");
  clock_.advance(EventWatch::unreadable_kept / 2);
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
