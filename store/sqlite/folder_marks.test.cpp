#include "store/sqlite/folder_marks.hpp"

#include <gtest/gtest.h>

#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

TEST(FolderMarks, CountNoCopyThatAFrozenNodeKeeps) {
  for (const std::uint64_t senders : {3U, 2'100U}) {
    const testing::TestFolder folder{testing::fast_folder()};
    const auto frozen = open_sqlite_table(folder.path()).value();
    const auto heir = open_sqlite_table(folder.path()).value();
    std::vector<StateTable::Open> opens;
    std::vector<StateTable::Save> saves;
    for (std::uint64_t i = 0; i < senders; ++i) {
      opens.push_back({std::to_string(i), 1, {}});
      saves.push_back({std::to_string(i), 1, testing::state_with_mark(std::to_string(i))});
    }
    ASSERT_TRUE(frozen->open(opens).ok() && frozen->save(saves).ok());
    for (StateTable::Open& each : opens) {
      each.epoch = 2;
    }
    ASSERT_TRUE(heir->open(std::span{opens}.subspan(1)).ok() && heir->erase("2").ok());
    EXPECT_EQ(testing::marked_jobs(*heir), senders - 1);
    EXPECT_EQ(heir->list_marks({.count_max = senders})->rows.size(), senders - 1);
  }
}

TEST(FolderMarks, AreRightBeforeAndAfterAnOldFileGetsItsIndex) {
  const testing::TestFolder folder{testing::fast_folder()};
  const auto table = open_sqlite_table(folder.path()).value();
  ASSERT_TRUE(testing::put(*open_sqlite_table(folder.path()).value(), "a", 1,
                           testing::state_with_mark("a")));
  for (const int number : {1, 2}) {
    SqliteConnection{state_file_path(folder.path(), number)}.run("DROP INDEX entry_queue");
  }
  const auto reader = table->make_reader();
  EXPECT_NE(reader->count_marks({})->sums.missing_index, "");
  EXPECT_EQ(testing::marked_jobs(*reader), 1U);
  table->tidy();
  EXPECT_EQ(reader->count_marks({})->sums.missing_index, "");
  EXPECT_EQ(testing::marked_jobs(*reader), 1U);
}

}  // namespace
}  // namespace troupe::store
