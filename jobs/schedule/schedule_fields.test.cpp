#include "jobs/schedule/schedule_fields.hpp"

#include <gtest/gtest.h>

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

constexpr base::WallTime new_year{std::chrono::sys_days{std::chrono::year{2027} / 1 / 1}};

TEST(ScheduleFields, FindsTheLatestOccurrenceThatAnOutageHasCovered) {
  const auto latest = [](const char* cron, base::Duration outage) {
    const ScheduleFields schedule{.course = {.next = new_year}};
    return schedule.latest_due(actors::CronTimes::of(cron, "UTC").value(), new_year + outage) -
           new_year;
  };
  EXPECT_EQ(latest("* * * * *", 0s), 0s);
  EXPECT_EQ(latest("* * * * *", 90'000h + 59s), 90'000h);
  EXPECT_EQ(latest("@daily", 23h), 0s);
  EXPECT_EQ(latest("@daily", 95h), 72h);
  EXPECT_EQ(latest("0,1,2 0 * * *", 23h), 2min);
}

TEST(ScheduleFields, GoesBackWithTheClockToAnOccurrenceThatHasNotRun) {
  const auto next = [](base::Duration ahead, int runs) {
    ScheduleFields schedule{.course = {.last = new_year + ahead}};
    while (runs-- > 0) {
      schedule.add({.due = schedule.course.last - runs * 1min, .batch = "b"});
    }
    const auto times = actors::CronTimes::of("* * * * *", "UTC").value();
    return (schedule.next_due(times, new_year) - new_year) / 1min;
  };
  EXPECT_EQ(next(2min, 0), 3);
  EXPECT_EQ(next(10min, 15), 11);
  EXPECT_EQ(next(2h, 3), 1);
  EXPECT_EQ(next(2h, 500), 121);
  EXPECT_EQ(next(8'760h, 500), 1);
}

TEST(ScheduleFields, KeepsTheRunThatIsNotOverHoweverManyAreSkipped) {
  ScheduleFields schedule{.course = {.name = "night"}};
  schedule.add({.outcome = "working", .batch = schedule.batch_id(new_year + 3h, false)});
  for (int i = 0; i < 50; ++i) {
    schedule.add({.outcome = "skipped"});
  }
  ASSERT_NE(schedule.open_run(), nullptr);
  EXPECT_EQ(schedule.open_run()->shown.batch, "schedule/night/2027-01-01T03:00Z");
  EXPECT_EQ(std::tuple(schedule.status().runs.size(), schedule.status().skipped),
            std::tuple(ScheduleFields::runs_max, 50U));
  EXPECT_EQ(schedule.batch_id(new_year + 1'005ms, true), "schedule/night/2027-01-01T00:00:01.005Z");
}

TEST(ScheduleFields, BringsNoOccurrenceAgainThatHasRunEarlyHoweverManyFollow) {
  const actors::CronTimes hourly = actors::CronTimes::of("0 * * * *", "UTC").value();
  const auto hour = [](int number) { return base::WallTime{std::chrono::hours{500'000 + number}}; };
  ScheduleFields fields;
  const auto run = [&](int number) {
    fields.course.last = hour(number);
    fields.note_passed(hourly, hour(number));
    fields.add({.due = hour(number), .outcome = "succeeded", .batch = "b"});
  };
  for (int early = 200; early < 250; ++early) {
    run(early);
  }
  for (int now = 0; now < 198; now += 2) {  // each second one is missed
    EXPECT_EQ(fields.next_due(hourly, hour(now)), hour(now + 1));
    run(now + 1);
  }
  EXPECT_EQ(fields.next_due(hourly, hour(199)), hour(250));
  EXPECT_LE(fields.course.passed.size(), ScheduleFields::spans_max);
}

}  // namespace
}  // namespace troupe::node
