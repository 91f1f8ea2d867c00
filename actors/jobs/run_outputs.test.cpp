#include "actors/jobs/run_outputs.hpp"

#include <gtest/gtest.h>

namespace troupe::actors {
namespace {

TEST(RunOutputs, AThousandRunsShareOneBudget) {
  const base::ManualClock clock;
  RunOutputs outputs{clock};
  for (std::uint64_t run = 0; run < 1'000; ++run) {
    outputs.open(run, {"job"});
    outputs.add(run, std::string(9'997, 'x') + "end");
  }
  std::size_t kept = 0;
  for (const RunOutput& run : outputs.read("job", {})) {
    EXPECT_EQ(run.start.offset + run.bytes.size(), 10'000U);
    EXPECT_TRUE(base::as_text(run.bytes).ends_with("end"));
    kept += run.bytes.size();
  }
  EXPECT_LE(kept, RunOutputs::open_bytes_max);
  EXPECT_GT(kept, RunOutputs::open_bytes_max / 2);
}

TEST(RunOutputs, KeepsTheLastWordsForAReaderThroughAFloodButNotForEver) {
  base::ManualClock clock;
  RunOutputs outputs{clock};
  outputs.open(0, {"followed"});
  const OutputPlace place = outputs.read("followed", {}).at(0).start;
  for (std::uint64_t run = 0; run < 1'000; ++run) {
    outputs.open(run, {"short"});
    outputs.add(run, "bye");
    outputs.end(run);
  }
  EXPECT_EQ(outputs.read("short", {}).size(), RunOutputs::ended_runs_max - 1);
  EXPECT_EQ(base::as_text(outputs.read("followed", place).at(0).bytes), "bye");
  clock.advance(RunOutputs::ended_kept);
  outputs.drop_old();
  EXPECT_TRUE(outputs.read("followed", place).empty());
}

}  // namespace
}  // namespace troupe::actors
