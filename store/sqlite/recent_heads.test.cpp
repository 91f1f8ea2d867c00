#include "store/sqlite/recent_heads.hpp"

#include <gtest/gtest.h>

#include <stdexcept>
#include <string>
#include <tuple>

#include "base/random.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/sqlite/state_file.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

auto columns_of(const StateHead& head) {
  return std::tuple{head.row,     head.holder,   head.rank(), head.due,
                    head.entries, head.checksum, head.bytes};
}

class RecentHeadsTest : public ::testing::Test {
 protected:
  std::string new_file() {
    upgrade_state_files(folder_.path()).value();
    prepare_state_file(folder_.path(), 1);
    return state_file_path(folder_.path(), 1);
  }

  const testing::TestFolder folder_{testing::fast_folder()};
  StateFile file_{new_file()};
  StateFile other_{file_.path()};
};

TEST_F(RecentHeadsTest, GiveNoNameTheHeadOfAnother) {
  RecentHeads heads;
  constexpr std::size_t names = 3 * RecentHeads::buckets;
  for (std::size_t i = 1; i <= names; ++i) {
    heads.note(std::to_string(i), {.row = i});
  }
  for (std::size_t i = 1; i < names; ++i) {
    const StateHead* const head = heads.find(std::to_string(i));
    EXPECT_TRUE(head == nullptr || head->row == i);
  }
  EXPECT_NE(heads.find(std::to_string(names)), nullptr);
  heads.note(std::to_string(names), {});
  EXPECT_EQ(heads.find(std::to_string(names)), nullptr);
}

TEST_F(RecentHeadsTest, AgreeWithTheFileWhicheverConnectionWrites) {
  base::Random random{7};
  for (std::uint64_t step = 1; step <= 400; ++step) {
    const std::string name = std::to_string(random.next() % 3);
    StateFile& writer = random.next() % 8 == 0 ? other_ : file_;
    const State state{.version = step,
                      .fields = base::Bytes(random.next() % 9),
                      .entries = {{"key", base::Bytes(random.next() % 2)}},
                      .due = base::WallTime{std::chrono::seconds{random.next() % 2}}};
    writer.transact([&] {
      StateHead head = writer.head(name);
      const std::uint64_t change = random.next() % 4;
      if (change == 0) {
        writer.remove(name);
      } else if (change == 1 || head.row == 0) {
        head.holder = step;
        writer.write_head(name, head);
      } else if (change == 2) {
        writer.update(name, head, state);
      } else {
        writer.replace(name, head, state);
      }
    });
    const StateHead stored = other_.head(name);
    file_.transact([&] { EXPECT_EQ(columns_of(file_.head(name)), columns_of(stored)) << step; });
  }
}

TEST_F(RecentHeadsTest, AreForgottenWithTheirTransaction) {
  const auto fail = [this] {
    file_.write_head("a", {.holder = 1});
    throw std::runtime_error{"the disk is full"};
  };
  EXPECT_THROW(file_.transact(fail), std::runtime_error);
  file_.connection().run("ROLLBACK");
  EXPECT_EQ(file_.head("a").row, 0U);
  file_.transact([this] { EXPECT_EQ(file_.head("a").row, 0U); });
}

}  // namespace
}  // namespace troupe::store
