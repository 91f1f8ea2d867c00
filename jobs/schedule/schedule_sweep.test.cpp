#include "jobs/schedule/schedule_sweep.hpp"

#include <gtest/gtest.h>

#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

TEST(ScheduleSweep, ReadsOnlyAfterAChangeAndUntilNoScheduleIsAhead) {
  base::ManualClock clock;
  std::string calls;
  ScheduleSweep sweep{clock,
                      {[&](const auto& query) { calls += "list(" + query.after + ")"; },
                       [&](const std::string& name) { calls += "wake(" + name + ")"; }}};
  const auto calls_within = [&](base::Duration time) {
    sweep.tick(1);
    clock.advance(time);
    sweep.tick(1);
    return std::exchange(calls, {});
  };
  const auto row = [&](const char* name, base::Duration ahead) {
    const base::WallTime time = clock.wall_now() + ahead;
    const ScheduleFields fields{.course = {.next = time + 24h, .last = time}};
    return base::StateStore::Row{.name = name, .fields = base::to_wire(fields)};
  };
  using Page = base::StateStore::Page;
  EXPECT_EQ(calls_within(ScheduleSweep::delay), "list()");
  sweep.take(base::Error{base::Errc::unavailable, {}});
  EXPECT_EQ(calls_within(ScheduleSweep::repeat_delay), "list()");
  sweep.take(Page{{{.name = "erased"}, row("right", 1min), row("wrong", 1h)}, "wrong"});
  EXPECT_EQ(calls_within(1h), "wake(wrong)list(wrong)");
  sweep.take(Page{});
  EXPECT_EQ(calls_within(1s), "list()");
  sweep.take(Page{});
  EXPECT_EQ(calls_within(24h), "");
}

}  // namespace
}  // namespace troupe::node
