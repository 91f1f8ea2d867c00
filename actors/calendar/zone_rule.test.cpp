#include "actors/calendar/zone_rule.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include "actors/calendar/cron_schedule.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;
using std::chrono::sys_days;

void append_big_endian(std::string& file, std::int64_t number, unsigned bytes) {
  while (bytes-- > 0) {
    file += static_cast<char>(static_cast<std::uint64_t>(number) >> (8 * bytes));
  }
}

/// As `zic -b slim` writes Lisbon: its last changes, to CET in 1995 and to WEST in 1996, are no
/// example of its rule.
std::string slim_zone_file(const std::string& rule) {
  std::string file;
  const auto add_header = [&](int changes, int kinds) {
    file += "TZif2" + std::string(15 + 12, '\0');
    for (const int count : {changes, kinds, 4}) {
      append_big_endian(file, count, 4);
    }
  };
  add_header(0, 1);
  file += std::string(6 + 4, '\0');
  add_header(2, 2);
  for (const sys_days day : {sys_days{1995y / 9 / 24}, sys_days{1996y / 3 / 31}}) {
    append_big_endian(file, (day + 1h).time_since_epoch() / 1s, 8);
  }
  file += {'\0', '\1'};
  for (const char is_summer : {'\0', '\1'}) {
    append_big_endian(file, 3'600, 4);
    file += {is_summer, '\0'};
  }
  return file + "CET" + '\0' + "\n" + rule + "\n";
}

TEST(ZoneRule, ChangesTheOffsetAtTheTimeOfEachForm) {
  struct Case {
    const char* rule;
    std::chrono::sys_seconds change;
    std::chrono::minutes before;
    std::chrono::minutes after;
  };
  const std::vector<Case> cases{
      {"WET0WEST,M3.5.0/1,M10.5.0", sys_days{2027y / 10 / 31} + 1h, 1h, 0h},
      {"EST5EDT,M3.2.0,M11.1.0", sys_days{2027y / 3 / 14} + 7h, -5h, -4h},
      {"<+1030>-10:30<+11>-11,M10.1.0,M4.1.0", sys_days{2027y / 4 / 3} + 15h, 11h, 630min},
      {"IST-1GMT0,M10.5.0,M3.5.0/1", sys_days{2027y / 3 / 28} + 1h, 0h, 1h},
      {"<-02>2<-01>,M3.5.0/-1,M10.5.0/0", sys_days{2027y / 3 / 28} + 1h, -2h, -1h},
      {"EET-2EEST,M3.4.4/50,M10.4.4/50", sys_days{2027y / 3 / 27}, 2h, 3h},
      {"AAA0BBB,J60/0,J300", sys_days{2028y / 3 / 1}, 0h, 1h},
      {"AAA0BBB,59/0,300", sys_days{2028y / 2 / 29}, 0h, 1h},
      {"EST5EDT,0/0,J365/25", sys_days{2028y / 1 / 1} + 5h, -4h, -4h},
      {"<+0545>-5:45", sys_days{2027y / 1 / 1}, 345min, 345min}};
  for (const Case& each : cases) {
    const ZoneRule rule = ZoneRule::of_file(slim_zone_file(each.rule)).value().value_or(ZoneRule{});
    EXPECT_EQ(rule.offset_at(each.change - 1s) / 1min, each.before.count()) << each.rule;
    EXPECT_EQ(rule.offset_at(each.change) / 1min, each.after.count()) << each.rule;
    EXPECT_FALSE(rule.holds_at(sys_days{1996y / 3 / 31}));
    EXPECT_TRUE(rule.holds_at(sys_days{1996y / 3 / 31} + 1h));
  }
}

TEST(ZoneRule, RefusesAWrongRuleAndAFileThatIsCutOff) {
  for (const char* rule : {"WET", "0", "WET0WEST", "<+01", "WET0WEST,M13.5.0,M10.5.0",
                           "WET0WEST,J0,J9", "WET0WEST,M3.5.0/168,M10.5.0", "WET0WEST,1,2,3"}) {
    EXPECT_FALSE(ZoneRule::of_file(slim_zone_file(rule)).ok()) << rule;
  }
  const std::string file = slim_zone_file("WET0");
  for (std::size_t size = 0; size < file.size(); ++size) {
    EXPECT_FALSE(ZoneRule::of_file(file.substr(0, size)).ok()) << size;
  }
  EXPECT_FALSE(ZoneRule::of_file(slim_zone_file("")).value());
}

// NOLINTBEGIN(concurrency-mt-unsafe): the variable is set in a process of its own
TEST(ZoneRuleDeathTest, GivesAScheduleItsTimeInASlimFile) {
  const auto hour_after = [](sys_days day) {
    const auto next = CronSchedule{"0 9 * * *", "Europe/Lisbon"}.next_after(day);
    return (next.value() - day) / 1h;
  };
  const auto exit_with_hours = [&] {
    const std::filesystem::path folder =
        ::testing::TempDir() + "troupe-zones-" + std::to_string(::getpid());
    std::filesystem::create_directories(folder / "Europe");
    std::ofstream{folder / "Europe/Lisbon"} << slim_zone_file("WET0WEST,M3.5.0/1,M10.5.0");
    ::setenv("TZDIR", folder.c_str(), 1);
    const auto hours = 10 * hour_after(2027y / 1 / 10) + hour_after(2027y / 7 / 10);
    std::filesystem::remove_all(folder);
    std::_Exit(static_cast<int>(hours));
  };
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(exit_with_hours(), ::testing::ExitedWithCode(98), "");
}
// NOLINTEND(concurrency-mt-unsafe)

}  // namespace
}  // namespace troupe::actors
