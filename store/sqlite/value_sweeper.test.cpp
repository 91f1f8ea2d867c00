#include "store/sqlite/value_sweeper.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <sstream>

#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

class FolderWithValues : public ::testing::Test {
 protected:
  void SetUp() override { ASSERT_TRUE(testing::put(*first_, "a", 1, saved_)); }

  [[nodiscard]] std::string path_of(int file) const {
    return state_file_path(folder_.path(), file);
  }
  [[nodiscard]] std::size_t values_in(int file) const {
    return StateFile{path_of(file)}.values().heads_after(0, SIZE_MAX).size();
  }
  /// The same after the processes have tidied up.
  std::size_t values_left(int file) {
    for (int round = 0; round < 4; ++round) {
      for (StateTable* const table : {first_.get(), second_.get()}) {
        while (table != nullptr && table->tidy()) {
        }
      }
    }
    return values_in(file);
  }
  static State without_first_value(std::uint64_t version) {
    return {.version = version, .fields = {}, .entries = {{"~value/0", {}}}};
  }
  /// Writes the second file as another process would.
  template <class Work>
  void write_second(Work work) {
    StateFile file{path_of(2)};
    file.transact([&] { work(file); });
  }

  testing::TestFolder folder_{testing::fast_folder()};
  std::unique_ptr<StateTable> first_ = open_sqlite_table(folder_.path()).value();
  std::unique_ptr<StateTable> second_ = open_sqlite_table(folder_.path()).value();
  State saved_ = testing::state_with_values(1, 4, 300'000);
};

TEST_F(FolderWithValues, MovesAStateWithoutThem) {
  EXPECT_EQ(testing::opened(*second_, "a", 2), "1:v");
  ASSERT_TRUE(second_->set_fields("a", saved_.fields).ok());
  EXPECT_LT(std::filesystem::file_size(path_of(2) + "-wal"), 300'000U);
  EXPECT_EQ(values_left(1), 4U);
  EXPECT_EQ(values_left(2), 0U);
  EXPECT_TRUE(testing::all_entries(*second_, "a") == saved_.entries);
}

TEST_F(FolderWithValues, RemovesThoseThatALaterHolderDeletesAlsoFromAFileWithoutProcess) {
  ASSERT_TRUE(testing::put(*second_, "a", 2, without_first_value(2)));
  EXPECT_EQ(values_left(1), 3U);
  first_.reset();
  ASSERT_TRUE(testing::put(*second_, "a", 2, {.version = 3, .fields = {}, .is_gone = true}));
  EXPECT_EQ(values_left(1), 0U);
}

TEST_F(FolderWithValues, RemovesThoseOfAnErasedStateInStepsAndLeavesNoByte) {
  ASSERT_TRUE(testing::put(*first_, "a", 1, testing::state_with_values('s', 12, 300'000)));
  ASSERT_EQ(values_left(1), 12U);
  ASSERT_TRUE(first_->erase("a").ok());
  EXPECT_TRUE(first_->tidy());
  EXPECT_EQ(values_in(1), 8U);
  EXPECT_EQ(values_left(1), 0U);
  for (const char* const suffix : {"", "-wal"}) {
    std::ostringstream content;
    content << std::ifstream{path_of(1) + suffix}.rdbuf();
    EXPECT_EQ(content.str().find("ssssssss"), std::string::npos);
  }
}

TEST_F(FolderWithValues, KeepsThoseWrittenAheadUntilTheirSaveIsGivenUp) {
  StateTable::Save save{"a", 1, testing::state_with_values(2, 2, 1'000)};
  ASSERT_TRUE(testing::write_all_ahead(*first_, save).ok());
  EXPECT_EQ(values_left(1), 6U);
  EXPECT_TRUE(testing::all_entries(*second_, "a") == saved_.entries);
  first_.reset();
  EXPECT_EQ(values_left(1), 4U);
  ASSERT_EQ(testing::opened(*second_, "a", 2), "1:v");
  save.ahead.clear();
  ASSERT_TRUE(testing::write_all_ahead(*second_, save).ok());
  save.ahead.clear();
  EXPECT_EQ(values_left(2), 0U);
}

TEST_F(FolderWithValues, KeepsThemWhileAnotherProcessMayCopyAnOlderVersion) {
  ASSERT_TRUE(testing::put(*second_, "other", 1, testing::state_with_entry()));
  write_second([](StateFile& file) { file.write_head("a", {.holder = 2}); });
  EXPECT_FALSE(testing::put(*first_, "a", 1, without_first_value(2)));
  first_->tidy();  // the second process would be busy with its copy
  EXPECT_EQ(values_in(1), 4U);
  write_second([](StateFile& file) {
    file.remove("a");
    file.note_stale_copies("a");  // as set_fields() does
  });
  first_->tidy();
  EXPECT_EQ(values_in(1), 4U);
  EXPECT_EQ(values_left(1), 3U) << "the note of a process that has not gone on is removed";
}

TEST_F(FolderWithValues, DoesNotGrowWhileTheyComeAndGo) {
  for (std::uint64_t version = 2; version < 12; ++version) {
    ASSERT_TRUE(testing::put(*first_, "a", 1, testing::state_with_values(version, 4, 300'000)));
  }
  EXPECT_LT(std::filesystem::file_size(path_of(1)), 4'000'000U);
}

TEST_F(FolderWithValues, NoticesAChangedOneOnlyWhenItIsRead) {
  SqliteConnection connection{path_of(1)};
  connection.run("UPDATE value SET value=x'00' WHERE id=1");
  EXPECT_EQ(testing::opened(*second_, "a", 2), "1:v");
  EXPECT_TRUE(second_->read_entries({.name = "a", .prefix = "to/"}).ok());
  EXPECT_EQ(second_->read_entries({.name = "a"}).error().code, base::Errc::malformed);
}

TEST_F(FolderWithValues, FailsTheCheckOfAnExportThatWouldLeaveThemOut) {
  SqliteConnection connection{path_of(1)};
  auto rows = connection.query("PRAGMA quick_check(1)");
  ASSERT_TRUE(rows.next());
  EXPECT_NE(rows.text(0), "ok");
}

}  // namespace
}  // namespace troupe::store
