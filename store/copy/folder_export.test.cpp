#include <gtest/gtest.h>

#include <algorithm>
#include <thread>

#include "store/copy/store_copy.hpp"
#include "store/sqlite/sqlite_connection.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/testing/books.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

class ExportedVersions final : public StoreVisitor {
 public:
  void on_begin(std::uint64_t /*states*/) override {}
  void on_state(const CopiedState& copied) override { all.push_back(copied.state.version); }
  void on_entry(const std::string& /*key*/, base::ByteView /*value*/) override {}
  void on_damage(const std::string& damage) override { ADD_FAILURE() << damage; }

  std::vector<std::uint64_t> all;
};

/// A number goes round the files. At each moment, the later ones have the same or the one before.
TEST(ExportOfAFolder, ShowsOneMomentOfAllFilesBesideAFrozenWriter) {
  const testing::TestFolder folder{testing::fast_folder()};
  upgrade_store_folder(folder.path(), "troupe").value();
  const auto idle = open_sqlite_table(folder.path() + "/states").value();
  SqliteConnection frozen{folder.path() + "/states/state.1.db"};
  frozen.run("BEGIN IMMEDIATE");
  std::vector<std::unique_ptr<StateTable>> tables(6);
  for (std::size_t i = 0; i < tables.size(); ++i) {
    tables[i] = open_sqlite_table(folder.path() + "/states").value();
    ASSERT_TRUE(testing::put(*tables[i], std::to_string(i), 1, {1, {}}));
  }
  const std::jthread writer{[&](const std::stop_token& stop) {
    for (std::size_t step = 0; !stop.stop_requested();) {
      const std::size_t i = step % tables.size();
      std::vector<StateTable::Save> batch{{std::to_string(i), 1, {2 + step / tables.size(), {}}}};
      step += tables[i]->save(batch) ? 1 : 0;
    }
  }};
  for (int round = 0; round < 100; ++round) {
    testing::Books names;
    ExportedVersions versions;
    export_folder(folder.path(), names, versions).value();
    ASSERT_EQ(versions.all.size(), tables.size());
    ASSERT_TRUE(std::is_sorted(versions.all.rbegin(), versions.all.rend()) &&
                versions.all.front() <= versions.all.back() + 1)
        << ::testing::PrintToString(versions.all);
  }
}

}  // namespace
}  // namespace troupe::store
