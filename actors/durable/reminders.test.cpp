#include "actors/durable/reminders.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"
#include "actors/message/trace_scope.hpp"
#include "actors/state/unknown_fields.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

class RemindersTest : public ::testing::Test {
 protected:
  Reminders& table() { return owner_.tables().get<Reminders>(); }
  void set(base::Duration delay, std::int64_t number) {
    table().set(owner_.time.wall_now() + delay, *testing::coin(number), std::to_string(number));
  }
  /// The number of the reminder whose handler begins now, or 0.
  std::int64_t begin() {
    table().on_alarm();
    if (!owner_.tables().needs().has_due_reminder) {
      return 0;
    }
    const Envelope message = table().take_due();
    request_ = message->reply().request;
    trace_ = message->trace() != nullptr ? message->trace()->context : base::TraceContext{};
    return value_in<testing::Coin>(*message)->cents;
  }
  void reply() { owner_.answer(request_, testing::coin(0, BlockKind::reply)); }
  void fail() {
    owner_.handle([this] {
      owner_.answer(request_,
                    failure_envelope({.outcome = base::Outcome::stopped, .reason = "a bug"}));
    });
  }
  std::vector<ReminderEntry> stored() {
    WaitingWork work{{}};
    work.add(owner_.disk.state);
    return work.reminders();
  }

  testing::FakeOwner owner_;
  base::ActorId request_;
  base::TraceContext trace_;  ///< of the last one that has begun
};

TEST_F(RemindersTest, OneComesAtItsTimeAndEndsWithItsAnswer) {
  owner_.handle([this] { set(1h, 1); });
  EXPECT_EQ(owner_.tables().needs().due, owner_.time.wall_now() + 1h);
  owner_.restart();
  EXPECT_EQ(begin(), 0);
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { reply(); });
  EXPECT_TRUE(stored().empty());
}

TEST_F(RemindersTest, EightThatFailDoNotHoldUpANinth) {
  owner_.handle([this] {
    for (int i = 1; i <= 8; ++i) {
      set(0s, i);
    }
    set(5s, 9);
  });
  for (int i = 1; i <= 8; ++i) {
    EXPECT_EQ(begin(), i) << "also if each is the last act of its actor";
    fail();
    owner_.restart();
  }
  EXPECT_EQ(stored().at(0).retry.failures, 1U);
  EXPECT_EQ(stored().at(7).retry.reason, "a bug");
  owner_.run_for(5s);
  EXPECT_EQ(begin(), 9);
  EXPECT_NE(begin(), 0);
}

TEST_F(RemindersTest, OneWhoseChangesCannotBeStoredHasFailed) {
  owner_.handle([this] { set(0s, 1); });
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] {
    reply();
    throw std::length_error{"too much"};
  });
  EXPECT_EQ(stored().at(0).retry.reason, "too much");
}

TEST_F(RemindersTest, NoCalendarLengthensThePauseAfterAFailure) {
  for (const int restarts : {0, 20}) {
    owner_.time.ahead += 24h;
    owner_.handle([this] { set(0s, 1); });
    EXPECT_EQ(begin(), 1);
    fail();
    owner_.time.ahead -= 24h;
    for (int i = 0; i < restarts; ++i) {
      owner_.restart();
      owner_.run_for(100ms);
    }
    owner_.run_for(restarts > 0 ? 0ms : 1200ms);
    EXPECT_EQ(begin(), 1) << restarts;
  }
}

TEST_F(RemindersTest, OfAHandlerThatWaitsStayOutOfASave) {
  owner_.handle([this] {
    set(1h, 1);
    set(1h, 2);
  });
  owner_.is_waiting = true;
  owner_.handle([this] {
    table().cancel("Coin", "1");
    set(3h, 3);
  });
  owner_.handle([this] { EXPECT_TRUE(table().drop("remind/Coin/2")); });
  const std::vector<ReminderEntry> left = stored();
  ASSERT_EQ(left.size(), 1U);
  EXPECT_EQ(left[0].key, "1");
}

TEST_F(RemindersTest, AnOperatorListsRetriesAndDrops) {
  owner_.handle([this] {
    set(0s, 1);
    set(0s, 2);
    set(1h, 3);
  });
  EXPECT_EQ(begin(), 1);
  fail();
  EXPECT_EQ(begin(), 2);
  std::string seen;
  table().visit([&](const std::string& key, const ReminderEntry& entry, bool is_running) {
    seen += key + (is_running ? " runs" : "") + entry.retry.reason + ",";
  });
  EXPECT_EQ(seen, "remind/Coin/1a bug,remind/Coin/2 runs,remind/Coin/3,");
  owner_.handle([this] {
    EXPECT_FALSE(table().retry("remind/Coin/3")) << "a reminder is never early";
    EXPECT_FALSE(table().drop("remind/Coin/4"));
    EXPECT_TRUE(table().retry("remind/Coin/1"));
    EXPECT_TRUE(table().drop("remind/Coin/2"));
  });
  fail();
  EXPECT_EQ(stored().size(), 2U) << "the dropped one does not come again";
  EXPECT_EQ(begin(), 1);
}

constexpr base::TraceContext some_trace{1, 2, 3, 4};

TEST_F(RemindersTest, ATraceGoesOnAtTheNextHolderButNotThroughARenewal) {
  owner_.handle([this] {
    const TraceScope scope{some_trace};
    set(0s, 1);
  });
  owner_.restart();
  EXPECT_EQ(begin(), 1);
  EXPECT_EQ(trace_.trace_id(), some_trace.trace_id());
  EXPECT_EQ(trace_.span, 3U);
  EXPECT_EQ(trace_.depth, 4U);
  owner_.handle([this] {
    const TraceScope scope{trace_};
    set(0s, 1);
    set(0s, 2);
    reply();
  });
  EXPECT_EQ(begin(), 1);
  EXPECT_FALSE(trace_);
  EXPECT_EQ(begin(), 2);
  EXPECT_TRUE(trace_);
}

TEST_F(RemindersTest, OneThatAlwaysFailsMakesNoEndlessTrace) {
  owner_.handle([this] {
    const TraceScope scope{some_trace};
    set(0s, 1);
  });
  int traced = 0;
  for (int i = 0; i < 20; ++i) {
    ASSERT_EQ(begin(), 1);
    traced += trace_ ? 1 : 0;
    fail();
    owner_.run_for(20s);
  }
  EXPECT_EQ(traced, 8);
}

class SchedulesTest : public RemindersTest {
 protected:
  SchedulesTest() { owner_.time.ahead = midnight.time_since_epoch(); }
  void schedule(const std::string& text, std::int64_t number = 1) {
    table().set(CronSchedule{text}, *testing::coin(number), "");
  }
  /// Of the stored entry, since midnight.
  std::int64_t next_hour() { return (stored().at(0).time - midnight) / 1h; }

  static constexpr base::WallTime midnight{std::chrono::days{20'000}};
};

TEST_F(SchedulesTest, OneComesOnceAfterAnOutageAndGoesOn) {
  owner_.handle([this] { schedule("@hourly"); });
  EXPECT_EQ(owner_.tables().needs().due, midnight + 1h);
  owner_.run_for(330min);
  owner_.restart();
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { reply(); });
  EXPECT_EQ(begin(), 0);
  EXPECT_EQ(next_hour(), 6);
}

TEST_F(SchedulesTest, SettingItAgainKeepsAnOverdueOrFailingOccurrenceWithoutACommit) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(90min);
  for (const std::uint32_t failures : {0U, 1U, 2U}) {
    owner_.restart();
    const std::uint64_t version = owner_.disk.state.version;
    owner_.handle([this] { schedule("@hourly"); });
    EXPECT_EQ(owner_.disk.state.version, version);
    EXPECT_EQ(stored().at(0).retry.failures, failures);
    owner_.run_for(20s);
    ASSERT_EQ(begin(), 1);
    fail();
  }
  owner_.handle([this] { schedule("@hourly", 2); });
  EXPECT_EQ(begin(), 0) << "a new message does not end the pause";
  owner_.run_for(20s);
  EXPECT_EQ(begin(), 2);
  owner_.handle([this] { reply(); });
  EXPECT_EQ(stored().at(0).retry.failures, 0U);
  EXPECT_EQ(next_hour(), 2);
}

TEST_F(SchedulesTest, ItsOwnHandlerMaySetItAgainBeforeOrWithItsAnswer) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { schedule("@hourly", 2); });
  EXPECT_EQ(begin(), 0);
  owner_.handle([this] {
    schedule("@hourly", 3);
    reply();
  });
  EXPECT_EQ(begin(), 0);
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 3);
}

TEST_F(SchedulesTest, ATimeThatPassesWhileTheHandlerRunsFollowsIt) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 1);
  owner_.run_for(3h);
  EXPECT_EQ(begin(), 0);
  owner_.handle([this] { reply(); });
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { reply(); });
  EXPECT_EQ(next_hour(), 5);
}

TEST_F(SchedulesTest, AChangedOrCancelledOneBeginsAnew) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(90min);
  owner_.handle([this] { schedule("0 */2 * * *"); });
  EXPECT_EQ(next_hour(), 2);
  owner_.run_for(1h);
  owner_.handle([this] {
    table().cancel("Coin", "");
    schedule("0 */2 * * *");
  });
  EXPECT_EQ(next_hour(), 4);
  owner_.handle([this] { EXPECT_THROW(schedule("0 0 30 2 *"), Refusal); });
  EXPECT_EQ(next_hour(), 4);
}

TEST_F(SchedulesTest, AChangedOneKeepsADueOccurrenceThatItHasToo) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(61min);
  owner_.restart();
  owner_.handle([this] { schedule("0 1,5 * * *", 2); });
  EXPECT_EQ(begin(), 2);
  owner_.handle([this] { reply(); });
  EXPECT_EQ(begin(), 0);
  EXPECT_EQ(next_hour(), 5);

  owner_.run_for(25h);
  owner_.handle([this] { schedule("0 1 * * *", 3); });
  EXPECT_EQ(begin(), 3) << "also one that is not the first of an outage";
  owner_.handle([this] { reply(); });
  EXPECT_EQ(next_hour(), 49);
}

TEST_F(SchedulesTest, AChangeWhileAnOccurrenceRunsOrFailsNeitherRepeatsNorLosesIt) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { schedule("0 1,3 * * *"); });
  EXPECT_EQ(begin(), 0) << "its handler has begun";
  fail();
  owner_.handle([this] { schedule("0 1,4 * * *"); });
  EXPECT_EQ(begin(), 0) << "it pauses";
  owner_.run_for(20s);
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] {
    schedule("0 1,5 * * *");
    reply();
  });
  EXPECT_EQ(begin(), 0);
  EXPECT_EQ(next_hour(), 5);
}

TEST_F(SchedulesTest, AClockThatIsBehindRepeatsNoOccurrence) {
  owner_.handle([this] { schedule("@hourly"); });
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 1);
  fail();
  owner_.time.ahead -= 10min;
  owner_.run_for(20s);
  EXPECT_EQ(begin(), 1);
  owner_.handle([this] { reply(); });
  owner_.restart();
  EXPECT_EQ(next_hour(), 2);
}

TEST_F(SchedulesTest, OneThatAWrongCalendarHasPutYearsAwayComesBack) {
  owner_.time.ahead += std::chrono::years{3};
  owner_.handle([this] { schedule("@hourly"); });
  owner_.time.ahead -= std::chrono::years{3};
  owner_.restart();
  EXPECT_EQ(next_hour(), 1);
}

TEST_F(SchedulesTest, ANodeThatLacksTheZoneKeepsTheOccurrenceAndSaysWhy) {
  owner_.handle([this] { schedule("@hourly"); });
  const auto store_with_zone = [this](const std::string& zone) {
    ReminderEntry entry = stored().at(0);
    entry.schedule->zone = zone;
    owner_.disk.state.entries.clear();  // with its last runs it is too large for the field
    base::Bytes& fields = owner_.disk.state.fields;
    fields = with_field(without_stored_work(fields), {ReminderEntry::field, entry.bytes()});
    owner_.restart();
  };
  store_with_zone("Mars/Gale");
  owner_.handle([this] {
    EXPECT_NO_THROW(table().set(CronSchedule{"@hourly", "Mars/Gale"}, *testing::coin(1), ""));
  });
  owner_.run_for(1h);
  EXPECT_EQ(begin(), 0);
  owner_.run_for(1min);
  EXPECT_EQ(begin(), 0);
  EXPECT_GT(stored().at(0).retry.failures, 2U);
  EXPECT_NE(owner_.events.at(0).find("tzdata"), std::string::npos);
  store_with_zone("UTC");
  owner_.run_for(20s);
  EXPECT_EQ(begin(), 1);
}

/// The entry as bb915d7 reads it. That release keeps a reminder whose message it cannot decode.
struct ReleasedReminder {
  base::WallTime time{};
  std::string type;
  std::string key;
  base::Bytes body{};
  TROUPE_MESSAGE(ReleasedReminder, time, type, key, body)
};

TEST_F(SchedulesTest, TheLastReleaseReadsTheEntryButCannotUseItUp) {
  owner_.handle([this] { schedule("@hourly"); });
  const auto entry = base::from_wire<ReleasedReminder>(stored().at(0).bytes()).value();
  EXPECT_EQ(entry.time, midnight + 1h);
  EXPECT_FALSE(base::from_wire<testing::Coin>(entry.body).ok());
}

TEST_F(SchedulesTest, OnlyTheFirstOccurrenceIsTraced) {
  owner_.handle([this] {
    const TraceScope scope{some_trace};
    schedule("@hourly");
  });
  for (const bool is_traced : {true, false}) {
    owner_.run_for(1h);
    EXPECT_EQ(begin(), 1);
    EXPECT_EQ(static_cast<bool>(trace_), is_traced);
    owner_.handle([&] {
      const TraceScope scope{trace_};
      schedule("@hourly", is_traced ? 1 : 2);
      reply();
    });
  }
}

}  // namespace
}  // namespace troupe::actors
