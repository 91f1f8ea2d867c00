#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <string>
#include <vector>

#include "store/format/progress_mark.hpp"
#include "store/local_folder.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_connection.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_file.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/loop_disk.hpp"

namespace troupe::store {
namespace {

/// Each state is so large that it needs new blocks of the disk.
class StatesOnAFailingDisk : public ::testing::Test {
 protected:
  void SetUp() override {
    if (!disk_.is_there()) {
      GTEST_SKIP() << "this user cannot mount a loop device";
    }
    ASSERT_TRUE(make_private_folder(folder()).ok());
  }

  [[nodiscard]] const testing::LoopDisk& disk() const { return disk_; }
  [[nodiscard]] std::string folder() const { return disk_.path() + "/states"; }
  [[nodiscard]] std::string file(int number) const { return state_file_path(folder(), number); }
  [[nodiscard]] std::unique_ptr<StateTable> start() const {
    return open_sqlite_table(folder()).value();
  }

  static base::Bytes fields() { return base::Bytes(20'000, std::byte{7}); }
  static bool take(StateTable& table, const std::string& name, std::uint64_t epoch = 1) {
    std::vector<StateTable::Open> opens{{.name = name, .epoch = epoch, .state = {}}};
    return table.open(opens).ok() && !opens[0].is_refused;
  }
  static bool change(StateTable& table, const std::string& name) {
    std::vector<StateTable::Save> saves{
        {.name = name, .epoch = 1, .state = {.version = 1, .fields = fields()}}};
    return table.save(saves).ok() && !saves[0].is_refused;
  }
  void confirm(StateTable& table, int count) {
    for (int i = 0; i < count; ++i) {
      confirmed_.push_back("state " + std::to_string(confirmed_.size()));
      ASSERT_TRUE(take(table, confirmed_.back()) && change(table, confirmed_.back()));
    }
  }
  void fail_a_save(StateTable& table) {
    ASSERT_TRUE(take(table, "unlucky"));
    disk_.fail_syncs();
    EXPECT_FALSE(change(table, "unlucky"));
    EXPECT_FALSE(change(table, "unlucky")) << "a second sync says nothing of the first one's pages";
    disk_.mend_syncs();
  }
  /// Call it after the cut, when all files are closed.
  void expect_all_confirmed() {
    disk_.power_on();
    const auto table = start();
    for (const std::string& name : confirmed_) {
      const auto state = table->read(name);
      ASSERT_TRUE(state.ok()) << name << ": " << state.error().text();
      EXPECT_EQ(state->fields, fields()) << name;
    }
  }

 private:
  testing::LoopDisk disk_;
  std::vector<std::string> confirmed_;
};

TEST_F(StatesOnAFailingDisk, OutliveAPowerCutIfConfirmedAfterAFailedSync) {
  {
    const auto table = start();
    confirm(*table, 5);
    fail_a_save(*table);
    confirm(*table, 5);
    disk().cut_power();
  }
  expect_all_confirmed();
}

TEST_F(StatesOnAFailingDisk, OutliveItIfAnotherProcessKeepsTheFileOpen) {
  {
    const auto table = start();
    const auto other = start();
    confirm(*table, 5);
    confirm(*other, 1);
    fail_a_save(*table);
    confirm(*table, 5);
    disk().cut_power();
  }
  expect_all_confirmed();
}

TEST_F(StatesOnAFailingDisk, OutliveItIfTheNextProcessGoesOnWithTheFile) {
  {
    auto table = start();
    const auto other = start();
    confirm(*table, 5);
    confirm(*other, 1);
    fail_a_save(*table);
    table.reset();
    table = start();
    confirm(*table, 5);
    disk().cut_power();
  }
  expect_all_confirmed();
}

TEST_F(StatesOnAFailingDisk, NeverShowACommitWhoseSyncHasFailed) {
  const auto table = start();
  confirm(*table, 5);
  fail_a_save(*table);
  EXPECT_FALSE(table->read("unlucky").ok());
}

TEST_F(StatesOnAFailingDisk, OutliveItIfTheSyncOfACheckpointFails) {
  {
    const auto table = start();
    confirm(*table, 5);
    SqliteConnection checkpoints{file(1)};
    checkpoints.query("SELECT 1 FROM progress").next();
    {
      // A reader lets the first checkpoint copy only a part, which SQLite does not sync.
      SqliteConnection reader{file(1)};
      reader.run("BEGIN");
      reader.query("SELECT 1 FROM progress").next();
      confirm(*table, 5);
      disk().fail_syncs();
      EXPECT_FALSE(checkpoints.try_to_empty_log());
    }
    EXPECT_FALSE(checkpoints.try_to_empty_log());
    disk().mend_syncs();
    EXPECT_TRUE(checkpoints.try_to_empty_log());
    confirm(*table, 1);
    disk().cut_power();
  }
  expect_all_confirmed();
}

TEST_F(StatesOnAFailingDisk, OutliveItIfTheSyncOfTheListOfFilesFails) {
  ASSERT_TRUE(upgrade_state_files(folder()).ok());
  (void)start();
  ASSERT_TRUE(write_file_durably(file_list_path(folder()), "").ok());
  // The list needs a block that was never used.
  std::filesystem::resize_file(file_list_path(folder()), 1U << 20U);
  disk().fail_syncs();
  EXPECT_FALSE(open_sqlite_table(folder()).ok());
  disk().mend_syncs();
  {
    const auto table = start();
    confirm(*table, 1);
    disk().cut_power();
  }
  expect_all_confirmed();
}

TEST_F(StatesOnAFailingDisk, KeepAnOlderCopyUntilTheNewerOneIsSynced) {
  {
    const auto first = start();
    const auto second = start();
    confirm(*first, 1);
    ASSERT_TRUE(take(*second, "another"));
  }
  // So a process leaves its file if it is killed between the write of a commit and its sync.
  testing::ChildProcess killed{[this](const testing::ChildProcess::Report& report) {
    const ProgressMark::Point marked = ProgressMark{file(2) + "-commits"}.read();
    StateFile copy{file(2)};
    copy.connection().run("PRAGMA synchronous=OFF");
    copy.transact([&] {
      copy.replace("state 0", {.holder = 2, .epoch = 2}, {.version = 1, .fields = fields()});
      copy.note_stale_copies("state 0");
    });
    ProgressMark{file(2) + "-commits"}.write(marked);
    report('.');
    testing::ChildProcess::wait_for_ever();
  }};
  ASSERT_EQ(killed.next_report(), '.');
  killed.kill();
  {
    const auto table = start();
    // An open connection keeps the sweeper from emptying the log, which would sync it by the way.
    SqliteConnection reader{file(2)};
    reader.run("BEGIN");
    reader.query("SELECT 1 FROM progress").next();
    (void)table->tidy();
    EXPECT_EQ(StateFile{file(1)}.head("state 0").row, 0U) << "the older copy is removed";
    disk().cut_power();
  }
  expect_all_confirmed();
}

}  // namespace
}  // namespace troupe::store
