#include "store/sqlite/sqlite_upgrade.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <thread>

#include "store/process_lock.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/state_file.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

/// A store of format 1 with the files of two nodes.
class OldFolder {
 public:
  OldFolder() {
    std::filesystem::create_directory(path("/names"));
    std::filesystem::create_directory(path("/states"));
    std::ofstream{path("/names/names.1")} << "trouped1-entries";
    make("/states/state.1.db",
         "INSERT INTO state VALUES('moved',1,1,0,1,'old'), ('gone',1,1,0,1,'x'),"
         " ('sender',1,1,0,3,'s')",
         "INSERT INTO entry VALUES('moved','to/0','m'), ('sender','to/0',x''),"
         " ('sender','to/1','m')");
    make("/states/state.2.db",
         "INSERT INTO state VALUES('moved',2,2,0,2,'new'), ('gone',1,1,1,1,x'')",
         "INSERT INTO entry VALUES('moved','to/0',x''), ('moved','once','a')");
  }

  [[nodiscard]] std::string path(const char* below = "") const { return folder_.path() + below; }
  [[nodiscard]] base::Result<void> upgrade() const { return upgrade_store_folder(path(), "shop"); }
  [[nodiscard]] std::string content(const char* file) const {
    std::string text;
    std::getline(std::ifstream{path(file)}, text, '\0');
    return text;
  }

  void expect_whole() const {
    ASSERT_TRUE(upgrade().ok());
    EXPECT_EQ(content("/format"), "format 2\ncluster shop\n");
    EXPECT_EQ(content("/names/names.1"), "trouped2-entries");
    const auto table = open_sqlite_table(path("/states")).value();
    EXPECT_EQ(testing::all_due(*table), "sender ");
    EXPECT_EQ(testing::opened(*table, "moved", 1), "refused");
    EXPECT_EQ(testing::opened(*table, "moved", 3), "2:new once=a");
    EXPECT_EQ(testing::opened(*table, "sender", 3), "3:s to/1=m");
    EXPECT_EQ(testing::opened(*table, "gone", 3), "0:");
  }

 private:
  void make(const char* name, const char* states, const char* entries) const {
    SqliteConnection file{path(name), SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE};
    file.run("PRAGMA journal_mode=WAL");
    file.run(
        "CREATE TABLE state(name TEXT PRIMARY KEY, holder, epoch, is_erased, version, fields)");
    file.run("CREATE TABLE entry(name TEXT, key TEXT, value, PRIMARY KEY(name, key))");
    file.run(states);
    file.run(entries);
  }

  testing::TestFolder folder_{testing::fast_folder()};
};

/// Kills this process when SQLite is about to write for the `count`th time.
void die_at_write(int count) {
  static int left = 0;
  left = count;
  auto* const write = +[](int file, const void* bytes, std::size_t size, off64_t at) {
    if (--left == 0) {
      raise(SIGKILL);
    }
    return pwrite64(file, bytes, size, at);
  };
  sqlite3_vfs* const system = sqlite3_vfs_find(nullptr);
  for (const char* const name : {"pwrite", "pwrite64"}) {
    system->xSetSystemCall(system, name, reinterpret_cast<sqlite3_syscall_ptr>(write));
  }
}

TEST(FolderUpgrade, GoesOnAfterAKillAtAnyWrite) {
  int writes = 0;
  for (bool is_done = false; !is_done;) {
    SCOPED_TRACE(++writes);
    const OldFolder old;
    testing::ChildProcess child{[&](const testing::ChildProcess::Report& report) {
      die_at_write(writes);
      report(old.upgrade().ok() ? 'y' : 'n');
    }};
    is_done = child.next_report() != '\0';
    child.join();
    old.expect_whole();
  }
  EXPECT_GT(writes, 10);
}

TEST(FolderUpgrade, IsDoneOnceForNodesThatStartTogether) {
  const OldFolder old;
  std::vector<std::thread> nodes(4);
  for (std::thread& node : nodes) {
    node = std::thread{[&] { EXPECT_TRUE(old.upgrade().ok()); }};
  }
  for (std::thread& node : nodes) {
    node.join();
  }
  old.expect_whole();
}

TEST(FolderUpgrade, ChangesNothingWhileAnOldNodeLives) {
  for (const char* const lock : {"/names/n1.7.lock", "/states/state.2.lock"}) {
    const OldFolder old;
    {
      const auto node = ProcessLock::take(old.path(lock));
      EXPECT_NE(old.upgrade().error().context.find("stop all old nodes"), std::string::npos);
      EXPECT_EQ(old.content("/names/names.1"), "trouped1-entries");
      EXPECT_EQ(StateFile{old.path("/states/state.1.db")}.format(), 1U);
    }
    old.expect_whole();
  }
}

TEST(FolderUpgrade, KeepsOldNodesAway) {
  const OldFolder old;
  ASSERT_TRUE(old.upgrade().ok());
  EXPECT_EQ(ProcessLock::take(old.path("/states/state.1.lock")).error().code,
            base::Errc::unavailable);
  SqliteConnection file{old.path("/states/state.1.db")};
  EXPECT_THROW(file.run("UPDATE state SET version=9 WHERE NOT is_erased"), SqliteError);
}

TEST(FolderUpgrade, RefusesANewerFormatByName) {
  const OldFolder old;
  ASSERT_TRUE(old.upgrade().ok());
  std::ofstream{old.path("/format")} << "format 3\n";
  EXPECT_NE(old.upgrade().error().context.find("has store format 3"), std::string::npos);
  SqliteConnection{old.path("/states/state.2.db")}.run("PRAGMA user_version=99");
  const auto table = open_sqlite_table(old.path("/states")).value();
  EXPECT_NE(testing::opened(*table, "moved", 3).find("state.2.db has store format 99"),
            std::string::npos);
}

}  // namespace
}  // namespace troupe::store
