#include "cli/store/release_check.hpp"

#include <gtest/gtest.h>

#include "actors/state/unknown_fields.hpp"
#include "actors/state/work_entries.hpp"
#include "base/waiting_list.hpp"
#include "cli/store/export_writer.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::cli {
namespace {

/// The states that last only a moment in a real store.
std::string obstacles_for(base::Release release) {
  const base::ManualClock clock;
  ProgressBar progress{nullptr, clock};
  ExportWriter writer{{}, progress};
  ReleaseCheck check{release, writer};
  const auto add_batch = [&](const std::string& id, const node::BatchFields::Status& status,
                             const char* field, const auto& value) {
    const base::Bytes fields = actors::join_fields(
        {{"status", base::to_wire(status)}, {field, base::to_wire_by_name(value)}});
    check.on_state({"system/batch/" + id, 1, {.fields = fields}});
  };
  add_batch("begun", {.size = 9, .cancelled_inputs = 6}, "inputs", node::PagedLog{.end = 4});
  add_batch("through", {.size = 9, .cancelled_inputs = 5}, "inputs", node::PagedLog{.end = 4});
  add_batch("failing", {.size = 9}, "pauses", node::BackoffJobs::Stored{.count = 2});
  add_batch("short", {.is_closed = true, .is_cut_short = true}, "inputs", node::PagedLog{});
  check.on_state({"system/batch/erased", 1, {}});
  check.on_state({"system/schedule/erased", 1, {}});
  check.on_state({"shop/1", 1, {.due = base::WaitingList{}.due()}});
  actors::ForeignOutboxEntry job{};
  job.free_stops = true;
  check.on_entry("to/1", job.bytes());
  job.setbacks.checkpoint = base::to_wire(7);
  check.on_entry("to/2", job.bytes());
  EXPECT_EQ(writer.finish().states, 7U);

  std::string text;
  for (const ReleaseCheck::Obstacle& obstacle : check.finish({})) {
    for (const std::string& name : obstacle.names) {
      text += std::string{obstacle.rule->code} + ":" + name + " ";
    }
  }
  return text;
}

TEST(ReleaseCheck, NamesOnlyWhatThatReleaseLacks) {
  EXPECT_EQ(obstacles_for(base::Release::v0_4), "");
  EXPECT_EQ(obstacles_for(base::Release::v0_3),
            "cancelling:begun free_stops:shop/1 incomplete:short ");
  EXPECT_EQ(obstacles_for(base::Release::v0_2),
            "backoff:failing cancelling:begun checkpoints:shop/1 free_stops:shop/1 "
            "incomplete:short sleeping_senders:shop/1 ");
}

}  // namespace
}  // namespace troupe::cli
