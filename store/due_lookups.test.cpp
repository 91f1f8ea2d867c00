#include <gtest/gtest.h>

#include "store/gathered_calls.hpp"
#include "store/group_commit.hpp"
#include "store/testing/simulated_table.hpp"

namespace troupe::store {
namespace {

using Names = DueLookups::Query;

class DueLookupsTest : public ::testing::Test {
 protected:
  DueLookupsTest() {
    for (const std::string name : {"owes", "also", "later"}) {
      const base::WallTime due =
          StateStore::due_at_once + std::chrono::hours{name == "later" ? 1 : 0};
      store->open(name, 1, [](const auto&) {});
      commit();
      store->save(name, 1, {.version = 1, .fields = {}, .due = due}, [](const auto&) {});
      commit();
    }
  }
  void commit() {
    (void)store->commit();
    store->answer();
  }
  void ask(Names names) {
    store->keep_due_at_once(std::move(names), [this](const base::Result<Names>& due) {
      answers.push_back(due.value_or(Names{"failed"}));
    });
  }

  base::ManualClock clock;
  testing::SimulatedDatabase database{base::Random{1}};
  std::vector<Names> answers;
  std::unique_ptr<GroupCommit> store =
      std::make_unique<GroupCommit>(database.connect(), clock, base::Random{1}, [] {});
};

TEST_F(DueLookupsTest, GivesEachCallItsOwnNamesInTheirOrder) {
  ask({"owes", "later", "none", "also"});
  ask({"later"});
  ask({"owes"});
  commit();
  EXPECT_EQ(answers, (std::vector<Names>{{"owes", "also"}, {}, {"owes"}}));
}

TEST_F(DueLookupsTest, LetsOtherCallsPassAfterOneRequest) {
  for (int i = 0; i < 5; ++i) {
    ask(Names(DueLookups::weight_max / 2, "none"));
  }
  bool is_listed = false;
  store->list("", [&](const auto&) { is_listed = true; });
  commit();
  EXPECT_TRUE(is_listed);
  EXPECT_EQ(answers.size(), 2U);
  database.is_away = true;
  commit();
  store.reset();
  EXPECT_EQ(answers, (std::vector<Names>{{}, {}, {"failed"}, {"failed"}, {"failed"}}));
}

}  // namespace
}  // namespace troupe::store
