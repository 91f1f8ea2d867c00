#include "store/sqlite/state_copier.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "store/group_commit.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

/// The first process has a state of three turns, with a mark.
class MovedState : public ::testing::Test {
 protected:
  static constexpr std::size_t items = 10'000;

  MovedState() {
    stored_.entries.merge(testing::state_with_mark("big").entries);
    EXPECT_TRUE(testing::put(*first_, "big", 1, stored_));
  }

  [[nodiscard]] std::unique_ptr<StateTable> start() const {
    return open_sqlite_table(folder_.path()).value();
  }
  static StateTable::Open take_turn(StateTable& table, std::uint64_t epoch) {
    std::vector<StateTable::Open> batch{{"big", epoch, {}}};
    EXPECT_TRUE(table.open_in_turns(batch).ok());
    return std::move(batch[0]);
  }
  /// Sweeps between the turns, and returns their number.
  int finish(StateTable& table, std::uint64_t epoch) const {
    int turns = 1;
    for (; take_turn(table, epoch).is_unfinished && turns < 100; ++turns) {
      table.tidy();
      EXPECT_EQ(testing::marked_jobs(table), 1U);
    }
    EXPECT_TRUE(table.read_entries({.name = "big", .from = "z", .epoch = epoch}).ok());
    EXPECT_TRUE(testing::all_entries(table, "big") == stored_.entries);
    return turns;
  }
  [[nodiscard]] std::uint64_t rows_in(int file) const {
    SqliteConnection connection{state_file_path(folder_.path(), file)};
    auto rows = connection.query("SELECT count(*) FROM entry");
    return rows.next() ? rows.number(0) : 0;
  }
  void lose_a_row_in(int file) const {
    SqliteConnection{state_file_path(folder_.path(), file)}.run(
        "DELETE FROM entry WHERE key=CAST('map/m/109000' AS BLOB)");
  }

  testing::TestFolder folder_{testing::fast_folder()};
  std::unique_ptr<StateTable> first_ = start();
  std::unique_ptr<StateTable> second_ = start();
  State stored_ = testing::state_with_items(1, items);
};

TEST_F(MovedState, IsCopiedInTurnsAndItsOldCopyIsRemovedInSteps) {
  EXPECT_EQ(finish(*second_, 2), 3);
  EXPECT_EQ(testing::marked_jobs(*second_), 1U);
  EXPECT_TRUE(first_->tidy());
  EXPECT_EQ(rows_in(1), items + 1 - RowBudget{}.rows);
  EXPECT_TRUE(first_->tidy());
  first_->tidy();
  EXPECT_EQ(rows_in(1), 0U);
  EXPECT_TRUE(testing::all_entries(*first_, "big") == stored_.entries);
}

TEST_F(MovedState, TakesTurnsForItsBytesToo) {
  State large = testing::state_with_items(2, 5, 600'000);
  ASSERT_TRUE(testing::put(*first_, "large", 1, large));
  std::vector<StateTable::Open> batch{{"large", 2, {}}};
  for (const bool is_unfinished : {true, true, false}) {
    ASSERT_TRUE(second_->open_in_turns(batch).ok());
    EXPECT_EQ(batch[0].is_unfinished, is_unfinished);
  }
  EXPECT_TRUE(testing::all_entries(*second_, "large") == large.entries);
}

TEST_F(MovedState, IsCopiedAnewIfTheOldHolderWritesBetweenTwoTurns) {
  ASSERT_TRUE(take_turn(*second_, 2).is_unfinished);
  State late = testing::state_with_items(2, items);
  late.entries.begin()->second.clear();
  std::vector<StateTable::Save> saves{{"big", 1, late}};
  ASSERT_TRUE(first_->save(saves).ok());
  EXPECT_TRUE(saves[0].is_refused);
  stored_.apply(late);
  stored_.entries.erase(stored_.entries.begin());
  finish(*second_, 2);
}

TEST_F(MovedState, IsEmptyIfItIsErasedBetweenTwoTurns) {
  ASSERT_TRUE(take_turn(*second_, 2).is_unfinished);
  ASSERT_TRUE(first_->erase("big").ok());
  EXPECT_EQ(take_turn(*second_, 2).state.version, 0U);
  EXPECT_EQ(rows_in(2), 0U);
}

TEST_F(MovedState, GoesToALaterHolderBetweenTwoTurns) {
  ASSERT_TRUE(take_turn(*second_, 2).is_unfinished);
  const auto third = start();
  finish(*third, 3);
  EXPECT_TRUE(take_turn(*second_, 2).is_refused);
  second_->tidy();
  EXPECT_EQ(rows_in(2), 0U);
}

TEST_F(MovedState, OutlivesADeathBetweenTwoTurns) {
  ASSERT_TRUE(take_turn(*second_, 2).is_unfinished);
  second_.reset();
  EXPECT_TRUE(testing::all_entries(*first_, "big") == stored_.entries);
  const State changed = testing::state_with_items(2, 10);
  ASSERT_TRUE(testing::put(*first_, "big", 3, changed));
  stored_.apply(changed);
  second_ = start();
  ASSERT_GT(rows_in(2), 0U);
  finish(*second_, 4);
}

TEST_F(MovedState, ReplacesAnOlderCopyWhenItMovesBack) {
  finish(*second_, 2);
  const State changed = testing::state_with_items(2, items);
  ASSERT_TRUE(testing::put(*second_, "big", 2, changed));
  stored_.apply(changed);
  finish(*first_, 3);
}

TEST_F(MovedState, IsDamagedIfItLacksARow) {
  lose_a_row_in(1);
  EXPECT_EQ(first_->read_entries({.name = "big", .from = "z", .epoch = 1}).error().code,
            base::Errc::malformed);
  StateTable::Open open = take_turn(*second_, 2);
  while (open.is_unfinished) {
    open = take_turn(*second_, 2);
  }
  EXPECT_NE(open.damage, "");
}

TEST_F(MovedState, CountsAsDamagedInTheHealthOfTheStoreIfAPageIs) {
  lose_a_row_in(1);
  const base::ManualClock clock;
  GroupCommit store{std::move(first_), clock, base::Random{1}, [] {}};
  store.read_entries({.name = "big", .from = "z", .epoch = 1}, [](const auto&) {});
  store.commit();
  store.answer();
  EXPECT_EQ(store.health().damaged, 1U);
}

TEST_F(MovedState, LetsSavesAndSmallStatesPassButNoOpenOfItsName) {
  ASSERT_TRUE(testing::put(*first_, "small", 1, testing::state_with_entry()));
  ASSERT_TRUE(testing::put(*second_, "busy", 2, testing::state_with_entry()));
  const base::ManualClock clock;
  GroupCommit store{std::move(second_), clock, base::Random{1}, [] {}};
  std::string answers;
  const auto note = [&](char letter) {
    return [&answers, letter](const auto& result) { answers += result.ok() ? letter : '!'; };
  };
  store.open("big", 2, note('A'));
  store.open("small", 2, note('o'));
  for (std::uint64_t turn = 0; turn < 3; ++turn) {
    store.save("busy", 2, {.version = 2 + turn, .fields = {}}, note('s'));
    store.open("big", 2, note(static_cast<char>('B' + turn)));
    store.commit();
    store.answer();
  }
  EXPECT_EQ(answers, "sossABCD");
  EXPECT_EQ(store.health().waiting, 0U);
}

}  // namespace
}  // namespace troupe::store
