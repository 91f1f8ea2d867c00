#include "actors/durable/run_notes.hpp"

#include <gtest/gtest.h>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::actors {
namespace {

using namespace std::chrono_literals;

TEST(RunNotes, KeepTheirShareOfTheLoadUntilTheJobEnds) {
  testing::FakeOwner owner;
  OutboxItem item;
  item.entry.runner = owner.find("runner");
  JobLoad load{.progress_done = 100};
  RunNotes notes;
  RunDetails details;
  details.ran = 1s;
  details.site = "w1#7";
  for (const std::uint64_t done : {3, 5}) {
    details.done = done;
    notes.note_progress(details, load);
    EXPECT_EQ(load.progress_done, 100 + done);
  }
  RunReport lost{RunReport::State::unknown};
  notes.end_run(item, lost, owner.time, load);
  EXPECT_EQ(lost.details.site, "w1#7");
  EXPECT_EQ(load.progress_done, 100U);
  EXPECT_GT(load.history_bytes, 0U);
  notes.clear(load);
  EXPECT_EQ(load.history_bytes, 0U);
}

}  // namespace
}  // namespace troupe::actors
