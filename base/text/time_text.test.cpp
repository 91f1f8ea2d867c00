#include "base/text/time_text.hpp"

#include <gtest/gtest.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>

namespace troupe::base {
namespace {

using namespace std::chrono_literals;

TEST(DurationText, ReadsEachUnit) {
  const std::pair<const char*, Duration> cases[] = {
      {"7ns", 7ns}, {"250us", 250us}, {"500ms", 500ms}, {"1.5s", 1500ms},
      {"0", 0s},    {"2m", 2min},     {"1h", 1h},       {"2d", 48h},
      {"-2s", -2s}, {"0s", 0s},       {"0.1ms", 100us}};
  for (const auto& [text, duration] : cases) {
    EXPECT_EQ(parse_duration(text), duration) << text;
  }
}

TEST(DurationText, AddsSeveralUnitsWithTheLargestFirst) {
  EXPECT_EQ(parse_duration("1m30s"), 90s);
  EXPECT_EQ(parse_duration("-1h0m0.5s"), -3'600'500ms);
  EXPECT_EQ(parse_duration("1ms250\u00B5s"), 1250us);
  for (const char* text : {"1h30", "30s1m", "5s5s", "1m-30s", "1m 30s", "1m1.2.3s", "-"}) {
    EXPECT_FALSE(parse_duration(text)) << text;
  }
}

TEST(DurationText, RefusesOtherTexts) {
  for (const char* text : {"", "s", "5 s", "5sec", "nan", "inf", "1e3s", "s5", "300000d", "+1s"}) {
    EXPECT_FALSE(parse_duration(text)) << text;
  }
}

TEST(DurationText, ReadsNothingBehindItsText) {
  const auto page = static_cast<std::size_t>(::sysconf(_SC_PAGESIZE));
  void* const pages =
      ::mmap(nullptr, 2 * page, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  ASSERT_NE(pages, MAP_FAILED);
  char* const unreadable = static_cast<char*>(pages) + page;
  ASSERT_EQ(::mprotect(unreadable, page, PROT_NONE), 0);
  for (const std::string_view whole : {"never", "-nan(1)s", "Infinity", "-12.5ms", "1e3s", "0x1p3"}) {
    for (std::size_t size = 0; size <= whole.size(); ++size) {
      const std::string text{whole.substr(0, size)};
      std::ranges::copy(text, unreadable - size);
      EXPECT_EQ(parse_duration({unreadable - size, size}), parse_duration(text)) << text;
    }
  }
  ::munmap(pages, 2 * page);
}

TEST(DurationText, LosesNothing) {
  EXPECT_EQ(exact_text(90s), "90s");
  EXPECT_EQ(exact_text(0s), "0s");
  EXPECT_EQ(exact_text(-1500us), "-1500us");
  for (const Duration duration :
       {Duration::max(), Duration::min(), Duration{1h}, Duration{1234567ns}}) {
    EXPECT_EQ(parse_duration(exact_text(duration)), duration) << exact_text(duration);
  }
}

TEST(TimeText, LosesNothing) {
  const WallTime time{std::chrono::seconds{1'796'300'735}};
  EXPECT_EQ(exact_text(time), "2026-12-03T12:25:35Z");
  EXPECT_EQ(exact_text(time + 120ms), "2026-12-03T12:25:35.12Z");
  EXPECT_EQ(exact_text(WallTime{-1ns}), "1969-12-31T23:59:59.999999999Z");
  for (const WallTime one : {time, time + 7ns, WallTime{}, WallTime{-36500 * 24h}}) {
    EXPECT_EQ(parse_time(exact_text(one)), one) << exact_text(one);
  }
  EXPECT_FALSE(exact_text(WallTime::min()).empty());
  EXPECT_FALSE(exact_text(WallTime::max()).empty());
}

TEST(TimeText, ReadsOffsets) {
  for (const char* text : {"2026-12-03T12:25:35+00:00", "2026-12-03 07:25:35-05:00",
                           "2026-12-03T17:55:35,0+0530", "2026-12-04 01:25:35+13",
                           "2026-12-03t12:25:35z"}) {
    EXPECT_EQ(parse_time(text), WallTime{std::chrono::seconds{1'796'300'735}}) << text;
  }
}

TEST(TimeText, RefusesOtherTexts) {
  for (const char* text :
       {"", "now", "2026-12-03", "2026-12-03T12:25:35", "2026-13-03T12:25:35Z",
        "2026-02-30T12:25:35Z", "2026-12-03T24:00:00Z", "2026-12-03T12:25:35.5+24:00",
        "3026-12-03T12:25:35Z", "2026-12-03T12:25:-5Z", "2026-12-03T12:25:3"}) {
    EXPECT_FALSE(parse_time(text)) << text;
  }
}

}  // namespace
}  // namespace troupe::base
