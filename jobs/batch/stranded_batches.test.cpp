#include "jobs/batch/stranded_batches.hpp"

#include <gtest/gtest.h>

#include "actors/state/unknown_fields.hpp"
#include "actors/state/work_entries.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "node/node_core.hpp"
#include "node/testing/batch_fixture.hpp"
#include "store/group_commit.hpp"
#include "store/testing/simulated_table.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class StrandedBatchesTest : public testing::BatchFixture {
 protected:
  /// Reads the store, because a request would wake the batch.
  base::StateStore::State row(const std::string& id) {
    return world.states().connect()->read(control::batch_prefix + id).value();
  }
  control::BatchStatus stored(const std::string& id) {
    return base::from_wire<BatchFields>(row(id).fields).value().stored_status();
  }
  void submit_after(const std::string& id, const std::string& before) {
    control::PlanBatch batch = jobs(1);
    batch.plan.after = {before};
    submit(id, batch);
  }
  /// Stores the batch without its reminder and its due time, as 0.2.0 does.
  void strand(const std::string& id, bool closes = false) {
    base::Bytes fields = actors::without_stored_work(row(id).fields);
    auto kept = base::from_wire<BatchFields::Status>(actors::take_field(fields, "status")).value();
    kept.is_closed = kept.is_closed || closes;
    const auto table = world.states().connect();
    const std::string name = control::batch_prefix + id;
    ASSERT_TRUE(table->erase(name).ok());
    ASSERT_TRUE(
        table->set_fields(name, actors::with_field(fields, {"status", base::to_wire(kept)})).ok());
  }
};

TEST_F(StrandedBatchesTest, GoOnWithoutARequestThoughTheStoreFailsAtFirst) {
  control::PlanBatch open = jobs(0);
  open.part.is_last = false;
  for (const std::string id : {"ended", "erased"}) {
    submit(id, open);
    submit_after("behind-" + id, id);
  }
  for (std::size_t number = 0; number < StrandedBatches::page_rows; ++number) {
    submit("healthy-" + std::to_string(number), jobs(1, 1h));
  }
  submit("later", jobs(1, 2min));
  submit("overdue", jobs(1, 10s));
  world.run_for(5s);
  const base::NodeId old{"old", 1};
  auto names = world.names().open(world.node("n1").core().cluster().store(), old);
  world.crash("n1");
  names->ask(old, {.number = 1}, [](const auto& /*answer*/) {});  // without keeps_marks
  world.run_for(100ms);
  names.reset();
  strand("later");
  strand("overdue");
  strand("ended", true);
  strand("behind-ended");
  ASSERT_TRUE(world.states().connect()->erase("system/batch/erased").ok());

  world.start("n1");
  world.run_for(8s);
  const std::uint64_t healthy_version = row("healthy-0").version;  // after the MarkRepair
  world.states().is_away = true;
  world.run_for(20s);
  world.states().is_away = false;
  world.run_for(40s);
  const auto state = [&](const char* id) {
    return stored(id).start.value_or(control::BatchStart{}).state;
  };
  EXPECT_EQ(state("overdue"), "started");
  EXPECT_EQ(state("behind-ended"), "started");
  EXPECT_EQ(state("later"), "scheduled");
  EXPECT_EQ(state("behind-erased"), "blocked");
  EXPECT_TRUE(
      stored("behind-erased").failure.starts_with("the batch 'erased' before it has expired"));
  EXPECT_EQ(row("healthy-0").version, healthy_version);
  world.run_for(70s);
  EXPECT_EQ(state("later"), "started");
}

TEST(StrandedBatches, AreSoughtOnceAfterEachUseByAnOldReleaseAndByOneNode) {
  base::ManualClock clock;
  store::testing::SimulatedDatabase database{base::Random{1}};
  auto states =
      std::make_shared<store::GroupCommit>(database.connect(), clock, base::Random{1}, [] {});
  bool has_looked = false;
  bool is_in_charge = true;
  base::Bytes noted;
  const StrandedBatches::Host host{.store =
                                       [&] {
                                         has_looked = true;
                                         return states;
                                       },
                                   .post = [](const auto& work) { work(); },
                                   .is_in_charge = [&] { return is_in_charge; },
                                   .note = [&](base::Bytes value) { noted = std::move(value); }};
  const auto new_node_looks = [&](std::uint64_t unmarked_at) {
    StrandedBatches stranded{clock, host};
    for (int tick = 0; tick < 3; ++tick) {
      stranded.tick(unmarked_at, noted);
      states->commit();
      states->answer();
      clock.advance(StrandedBatches::delay);
    }
    return std::exchange(has_looked, false);
  };
  EXPECT_FALSE(new_node_looks(0));
  is_in_charge = false;
  EXPECT_FALSE(new_node_looks(7));
  is_in_charge = true;
  EXPECT_TRUE(new_node_looks(7));
  EXPECT_FALSE(new_node_looks(7));
  EXPECT_TRUE(new_node_looks(9));
}

}  // namespace
}  // namespace troupe::node
