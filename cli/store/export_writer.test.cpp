#include "cli/store/export_writer.hpp"

#include <gtest/gtest.h>

#include "actors/state/unknown_fields.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::cli {
namespace {

TEST(BatchCheck, NamesOnlyABatchWithMoreResultsThanJobs) {
  const base::ManualClock clock;
  ProgressBar progress{nullptr, clock};
  std::vector<std::string> damages;
  ExportWriter writer{{"troupe", {}, {}, [&](const std::string& text) { damages.push_back(text); }},
                      progress};
  const auto add = [&](const std::string& prefix, const node::BatchFields::Status& status) {
    const base::Bytes fields = actors::join_fields({{"status", base::to_wire(status)}});
    writer.on_state({prefix + status.id, 1, {.fields = fields}});
  };
  add("shop/", {.id = "own", .size = 12, .replied = 13});
  add("system/batch/", {.id = "sound", .size = 12, .replied = 11, .failed = 1});
  add("system/batch/", {.id = "torn", .size = 12, .replied = 12, .failed = 1});
  writer.on_state({"system/batch/void", 1, {}});
  EXPECT_EQ(writer.finish().states, 4U);
  ASSERT_EQ(damages.size(), 1U);
  EXPECT_TRUE(damages[0].starts_with("the batch 'torn' has 13 results for 12 jobs")) << damages[0];
}

}  // namespace
}  // namespace troupe::cli
