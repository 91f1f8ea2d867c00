#include "store/refused_holders.hpp"

#include <gtest/gtest.h>

#include "store/testing/fault_run.hpp"
#include "store/testing/simulated_table.hpp"

namespace troupe::store {
namespace {

/// Refuses one save, and would take the next one of the same holder.
class TableWithOneRefusal final : public StateTable {
 public:
  TableWithOneRefusal(StateTable& table, int number) : table_(table), saves_left_(number) {}

  base::Result<void> save(std::span<Save> batch) override {
    for (Save& each : batch) {
      if (--saves_left_ == 0) {
        each.is_refused = true;
      } else {
        table_.save({&each, 1}).value();
      }
    }
    return {};
  }
  Finish begin_save(std::span<Save> batch) override {
    has_overlapped = true;
    return StateTable::begin_save(batch);
  }
  base::Result<void> write_ahead(std::span<const Value> values) override {
    has_written_ahead = true;
    return table_.write_ahead(values);
  }
  base::Result<void> open(std::span<Open> batch) override { return table_.open(batch); }
  base::Result<State> read(const std::string& name) override { return table_.read(name); }
  base::Result<void> erase(const std::string& name) override { return table_.erase(name); }
  base::Result<std::vector<StateStore::Row>> list(const std::string& prefix) override {
    return table_.list(prefix);
  }

  bool has_overlapped = false;
  bool has_written_ahead = false;

 private:
  StateTable& table_;
  int saves_left_;
};

TEST(RefusedHolders, StoreNothingMoreUntilTheyOpenAgainWhicheverSaveIsRefused) {
  for (int number = 1; !HasFailure(); ++number) {
    SCOPED_TRACE("save " + std::to_string(number));
    testing::SimulatedDatabase database{base::Random{1}};
    const auto sound = database.connect();
    testing::FaultRun::prepare(*sound);
    TableWithOneRefusal table{*sound, number};
    testing::FaultRun run;
    run.hold(table, 1);
    run.hold(table, 2);
    EXPECT_EQ(run.compare(*sound), 0);
    EXPECT_LE(run.refusals(), 3) << "only the saves of one name, and before its next open";
    if (run.refusals() == 0) {
      EXPECT_GT(number, 10);
      EXPECT_TRUE(table.has_overlapped && table.has_written_ahead);
      return;
    }
  }
}

TEST(RefusedHolders, AreNoneAfterARefusedRemoval) {
  RefusedHolders holders;
  holders.note_refused(
      {.name = "a", .epoch = 1, .state = {.version = 1, .fields = {}, .is_gone = true}});
  EXPECT_TRUE(holders.is_empty());
  holders.note_refused({.name = "a", .epoch = 1, .state = {.version = 1, .fields = {}}});
  EXPECT_FALSE(holders.is_empty());
}

TEST(RefusedHolders, AreNoneWhileRequestsFailOrLoseTheirAnswers) {
  for (std::uint64_t seed = 1; seed <= 30; ++seed) {
    SCOPED_TRACE("seed " + std::to_string(seed));
    testing::SimulatedDatabase database{base::Random{seed}};
    const auto table = database.connect();
    testing::FaultRun::prepare(*table);
    database.failing = database.losing_answers = 0.2;
    testing::FaultRun run;
    run.hold(*table, 1);
    database.failing = database.losing_answers = 0;
    EXPECT_EQ(run.compare(*table), 0);
    EXPECT_EQ(run.refusals(), 0);
  }
}

}  // namespace
}  // namespace troupe::store
