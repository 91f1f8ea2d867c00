#include "jobs/schedule/schedule_watch.hpp"

#include <gtest/gtest.h>

#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {
namespace {

TEST(ScheduleWatch, ReadsOnlyWhileAskedAndKeepsABoundedResultThroughAFailure) {
  base::ManualClock clock;
  int reads = 0;
  ScheduleWatch watch{clock, [&](const auto& /*query*/) { ++reads; }};
  const auto reads_after = [&](base::Duration time) {
    clock.advance(time);
    watch.tick(1);
    return std::exchange(reads, 0);
  };
  EXPECT_EQ(reads_after(ScheduleWatch::rest_max), 0);
  EXPECT_TRUE(watch.troubled().empty());
  EXPECT_EQ(reads_after({}), 1);
  const ScheduleFields late{.course = {.next = clock.wall_now() - ScheduleChecker::late_after}};
  EXPECT_EQ(reads_after(ScheduleWatch::rest_min), 0) << "the store has not answered";
  const base::StateStore::Row row{.fields = base::to_wire(late)};
  watch.take(base::StateStore::Page{std::vector(150, row)});
  EXPECT_EQ(reads_after(ScheduleWatch::rest_min), 1);
  watch.take(base::Error{base::Errc::unavailable, {}});
  EXPECT_EQ(watch.troubled().size(), ScheduleWatch::troubled_max);
  EXPECT_EQ(reads_after(ScheduleWatch::rest_min), 1);
  watch.take(base::StateStore::Page{});
  EXPECT_TRUE(watch.troubled().empty());
  EXPECT_EQ(reads_after(ScheduleWatch::wanted_for), 0);
}

}  // namespace
}  // namespace troupe::node
