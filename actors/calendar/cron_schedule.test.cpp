#include "actors/calendar/cron_schedule.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "actors/calendar/cron_pattern.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

/// From "2026-03-29 01:00", in UTC.
base::WallTime utc(const std::string& text) {
  const auto number = [&](std::size_t at) { return std::stoi(text.substr(at)); };
  return std::chrono::sys_days{std::chrono::year{number(0)} / number(5) / number(8)} +
         number(11) * 1h + number(14) * 1min;
}

struct Times {
  CronSchedule schedule;
  std::string after;
  std::vector<std::string> next;
};

void expect_times(const std::vector<Times>& cases) {
  for (const Times& each : cases) {
    base::WallTime time = utc(each.after);
    for (const std::string& expected : each.next) {
      const base::WallTime next = each.schedule.next_after(time).value();
      EXPECT_EQ((next - utc(expected)) / 1s, 0) << each.schedule.text << ": " << expected;
      EXPECT_EQ(each.schedule.next_after(next - 1ns).value(), next) << each.schedule.text;
      time = next;
    }
  }
}

std::string refusal_of(const CronSchedule& schedule) {
  const auto next = schedule.next_after({});
  return next.ok() ? "accepted" : next.error().context;
}

TEST(CronSchedule, ReadsListsRangesStepsNamesAndShorthands) {
  const std::string thursday = "2026-01-01 00:00";
  expect_times({
      {{"* * * * *"}, thursday, {"2026-01-01 00:01", "2026-01-01 00:02"}},
      {{" 5,50\t3  * * * "},
       thursday,
       {"2026-01-01 03:05", "2026-01-01 03:50", "2026-01-02 03:05"}},
      {{"*/25 * * * *"}, thursday, {"2026-01-01 00:25", "2026-01-01 00:50", "2026-01-01 01:00"}},
      {{"50/5 0 * * *"}, thursday, {"2026-01-01 00:50", "2026-01-01 00:55", "2026-01-02 00:50"}},
      {{"0 9-17/8 * * *"}, thursday, {"2026-01-01 09:00", "2026-01-01 17:00", "2026-01-02 09:00"}},
      {{"0 0 * * MON-fri"}, thursday, {"2026-01-02 00:00", "2026-01-05 00:00"}},
      {{"0 0 * * sat-sun"}, thursday, {"2026-01-03 00:00", "2026-01-04 00:00", "2026-01-10 00:00"}},
      {{"0 0 * * sun-mon"}, thursday, {"2026-01-04 00:00", "2026-01-05 00:00", "2026-01-11 00:00"}},
      {{"0 0 * * tue/2"}, thursday, {"2026-01-03 00:00", "2026-01-06 00:00"}},
      {{"0 0 * * 0/7"}, thursday, {"2026-01-04 00:00", "2026-01-11 00:00"}},
      {{"0 0 * * 1-7/6"}, thursday, {"2026-01-04 00:00", "2026-01-05 00:00"}},
      {{"0 0 * * 7"}, thursday, {"2026-01-04 00:00", "2026-01-11 00:00"}},
      {{"0 0 31 * *"}, thursday, {"2026-01-31 00:00", "2026-03-31 00:00"}},
      {{"0 0 L * *"}, thursday, {"2026-01-31 00:00", "2026-02-28 00:00", "2026-03-31 00:00"}},
      {{"0 0 15,l feb *"}, "2028-01-01 00:00", {"2028-02-15 00:00", "2028-02-29 00:00"}},
      {{"0 0 L 4 *"}, thursday, {"2026-04-30 00:00", "2027-04-30 00:00"}},
      {{"0 0 1 jul,Dec *"}, thursday, {"2026-07-01 00:00", "2026-12-01 00:00"}},
      {{"0 0 29 2 *"}, "2096-03-01 00:00", {"2104-02-29 00:00"}},
      {{"@hourly"}, thursday, {"2026-01-01 01:00"}},
      {{"@daily"}, thursday, {"2026-01-02 00:00"}},
      {{"@weekly"}, thursday, {"2026-01-04 00:00"}},
      {{"@monthly"}, thursday, {"2026-02-01 00:00"}},
      {{"@yearly"}, thursday, {"2027-01-01 00:00"}},
  });
}

TEST(CronSchedule, TakesEitherDayUnlessOneBeginsWithAStar) {
  const std::string thursday = "2026-01-01 00:00";
  expect_times({
      {{"0 0 6 * fri"}, thursday, {"2026-01-02 00:00", "2026-01-06 00:00", "2026-01-09 00:00"}},
      {{"0 0 */2 * fri"}, thursday, {"2026-01-09 00:00", "2026-01-23 00:00"}},
      {{"0 0 30 2 mon"}, thursday, {"2026-02-02 00:00"}},
      {{"0 0 29 2 */7"}, "2088-03-01 00:00", {"2128-02-29 00:00"}},
  });
}

// In 2026 Berlin's clocks jump at 01:00 UTC: from 2 to 3 on March 29, and back on October 25.
TEST(CronSchedule, SummerTimeNeitherSkipsNorDoubles) {
  const std::string berlin = "Europe/Berlin";
  expect_times({
      {{"30 2 * * *", berlin},
       "2026-03-28 00:00",
       {"2026-03-28 01:30", "2026-03-29 01:00", "2026-03-30 00:30"}},
      {{"30 2 * * *", berlin}, "2026-10-25 00:00", {"2026-10-25 00:30", "2026-10-26 01:30"}},
      {{"30 2 * * *", berlin}, "2026-10-25 01:10", {"2026-10-26 01:30"}},
      {{"0 3 * * *", berlin}, "2026-10-24 00:00", {"2026-10-24 01:00", "2026-10-25 02:00"}},
      {{"30 * * * *", berlin}, "2026-03-29 00:00", {"2026-03-29 00:30", "2026-03-29 01:30"}},
      {{"*/40 * * * *", berlin},
       "2026-10-25 00:10",
       {"2026-10-25 00:40", "2026-10-25 01:00", "2026-10-25 01:40", "2026-10-25 02:00"}},
      {{"0 12 1 7 *", berlin}, "2090-01-01 00:00", {"2090-07-01 10:00"}},
      // Samoa left out December 30, 2011.
      {{"0 12 * * *", "Pacific/Apia"},
       "2011-12-29 23:00",
       {"2011-12-30 10:00", "2011-12-30 22:00"}},
  });
}

TEST(CronSchedule, AYearHasEachDayAndEachHourOnceInAnyZone) {
  const auto count = [](const CronSchedule& schedule) {
    const base::WallTime first = schedule.next_after(utc("2026-01-01 00:00")).value();
    int times = 0;
    for (base::WallTime time = first; time < first + 365 * 24h; ++times) {
      time = schedule.next_after(time).value();
    }
    return times;
  };
  for (const char* zone : {"America/New_York", "America/Santiago", "Australia/Lord_Howe",
                           "Asia/Kathmandu", "Africa/Casablanca", "Etc/GMT+5"}) {
    for (const char* text : {"@daily", "30 23 * * *", "45 1 * * *", "15 2 * * *"}) {
      EXPECT_EQ(count({text, zone}), 365) << text << " in " << zone;
    }
  }
  EXPECT_EQ(count({"@hourly", "America/Santiago"}), 365 * 24);
}

TEST(CronSchedule, EndsWithTheCalendar) {
  EXPECT_EQ(CronSchedule{"@yearly"}.next_after(base::WallTime::max()).value(),
            base::WallTime::max());
}

TEST(CronSchedule, RefusesABadTextWithItsPosition) {
  EXPECT_EQ(refusal_of({"0 24 * * *"}),
            "the schedule '0 24 * * *' is wrong at position 3: expected an hour from 0 to 23");
  const std::vector<std::pair<std::string, std::string>> cases{
      {"", "position 1: a minute is missing"},
      {"0 3 * *", "position 8: a day of the week is missing"},
      {"0 0 3 * * *", "position 11: expected the end"},
      {"60 * * * *", "position 1: expected a minute"},
      {"99999999999999999999 * * * *", "position 1: expected a minute"},
      {"1,,2 * * * *", "position 3: expected a minute"},
      {"1- * * * *", "position 3: expected a minute"},
      {"*/0 * * * *", "position 3: expected a step from 1 to 59"},
      {"*-5 * * * *", "position 2: expected a comma or a space"},
      {"0 22-5 * * *", "position 3: the range ends before it begins"},
      {"0 0 0 * *", "position 5: expected a day of the month"},
      {"0 0 LW * *", "position 5: expected a day of the month from 1 to 31, or L"},
      {"0 0 L-2 * *", "position 6: expected a comma"},
      {"0 0 * july *", "position 7: expected a month from 1 to 12, or a name such as jan"},
      {"0 0 * * 1#2", "position 10: expected a comma"},
      {"0 0 * * *\n", "'0 0 * * *?' is wrong at position 10"},
      {"0 0 * * 1/6", "position 9: this step would reach Sunday; write 1-6/6 to end on Saturday"},
      {"0 0 * * 2,mon/2", "position 11: this step would reach Sunday"},
      {"@reboot", "position 1: expected @hourly"},
      {"@daily 3", "position 8: expected the end"},
      {"0 0 30 2 *", "never matches"},
      {"0 0 31 apr,jun */2", "never matches"},
      {std::string(600, ' '), "may take 512 bytes"},
  };
  for (const auto& [text, expected] : cases) {
    EXPECT_NE(refusal_of({text}).find(expected), std::string::npos) << refusal_of({text});
  }
}

TEST(CronSchedule, AStoredStepOfWeekdaysKeepsItsSunday) {
  constexpr std::chrono::local_days sunday{std::chrono::year{2026} / 1 / 4};
  EXPECT_EQ(CronPattern::parse("0 0 * * mon/2").value().first_from(sunday), sunday);
}

TEST(CronSchedule, RefusesWhatIsNoZone) {
  for (const char* zone : {"Europe/Berlim", "Europe"}) {
    EXPECT_NE(refusal_of({"@daily", zone}).find("does not know the time zone"), std::string::npos);
  }
  for (const char* zone : {"", "localtime", "/etc/localtime", "Europe/../UTC"}) {
    EXPECT_NE(refusal_of({"@daily", zone}).find("a name such as"), std::string::npos) << zone;
  }
}

}  // namespace
}  // namespace troupe::actors
