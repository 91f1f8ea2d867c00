#include <gtest/gtest.h>

#include <filesystem>
#include <string>

#include "store/copy/store_copy.hpp"
#include "store/local_folder.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_file.hpp"
#include "store/testing/books.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

namespace fs = std::filesystem;

/// A store as a kill leaves it: the state "old" is in the file, and "new" only in the log.
class CutFile : public ::testing::TestWithParam<std::uintmax_t> {
 protected:
  struct Check final : StoreVisitor {
    void on_begin(std::uint64_t /*states*/) override {}
    void on_state(const CopiedState& /*copied*/) override {}
    void on_entry(const std::string& /*key*/, base::ByteView /*value*/) override {}
    void on_damage(const std::string& text) override { damage += text; }

    std::string damage;
  };

  void SetUp() override {
    const testing::TestFolder live{testing::fast_folder()};
    const std::string states = live.path() + "/states";
    const State large{.version = 1, .fields = base::Bytes(20'000, std::byte{7})};
    upgrade_store_folder(live.path(), "troupe").value();
    if (GetParam() == 4'096) {  // as an upgraded file has
      write_file_durably(state_file_path(states, 1), "").value();
      StateFile file{state_file_path(states, 1)};
      file.connection().run("PRAGMA page_size=4096");
      file.connection().reserve_checksums();
      file.create_tables();
      file.connection().use_write_ahead_log();
    }
    ASSERT_TRUE(testing::put(*open_sqlite_table(states).value(), "old", 1, large));
    const auto table = open_sqlite_table(states).value();
    ASSERT_TRUE(testing::put(*table, "new", 1, large));
    fs::copy(live.path(), folder_.path(), fs::copy_options::recursive);
  }

  [[nodiscard]] std::string damage() const {
    testing::Books names;
    Check check;
    EXPECT_TRUE(export_folder(folder_.path(), names, check).ok());
    return check.damage;
  }
  [[nodiscard]] base::Result<State> read() const {
    return open_sqlite_table(folder_.path() + "/states").value()->read("new");
  }
  /// Neither a node nor a check may leave the file so that the next one accepts it.
  void expect_refusals() const {
    for (int round = 0; round < 2; ++round) {
      const auto state = read();
      ASSERT_FALSE(state.ok()) << round;
      EXPECT_TRUE(state.error().context.starts_with(file_ + " was cut")) << state.error().context;
      EXPECT_TRUE(damage().starts_with(file_ + " was cut")) << round;
    }
  }
  void add_half_a_page() const { fs::resize_file(file_, fs::file_size(file_) + GetParam() / 2); }

  const testing::TestFolder folder_{testing::fast_folder()};
  const std::string file_ = state_file_path(folder_.path() + "/states", 1);
};
INSTANTIATE_TEST_SUITE_P(PageBytes, CutFile, ::testing::Values(2'048, 4'096));

TEST_P(CutFile, ServesANodeIfTheLogHasItsLastPage) {
  add_half_a_page();
  EXPECT_TRUE(read().ok());
}

TEST_P(CutFile, PassesTheCheckIfTheLogHasItsLastPage) {
  add_half_a_page();
  EXPECT_EQ(damage(), "");
}

TEST_P(CutFile, IsRefusedIfTheLogLacksItsLastPage) {
  fs::resize_file(file_, fs::file_size(file_) - GetParam() / 2);
  expect_refusals();
}

TEST_P(CutFile, IsRefusedIfTheLogHasItsLastPageButLacksLaterOnes) {
  fs::resize_file(file_, GetParam() / 2);
  expect_refusals();
}

TEST_P(CutFile, IsRefusedIfTheLogHasItsLastPageInNoWholeCommit) {
  add_half_a_page();
  fs::resize_file(file_ + "-wal", 32 + 24 + GetParam());
  expect_refusals();
}

TEST_P(CutFile, IsRefusedWithoutALog) {
  add_half_a_page();
  fs::remove(file_ + "-wal");
  expect_refusals();
}

}  // namespace
}  // namespace troupe::store
