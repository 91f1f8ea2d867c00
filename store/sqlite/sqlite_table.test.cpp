#include "store/sqlite/sqlite_table.hpp"

#include <fcntl.h>
#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sched.h>
#include <sys/mount.h>
#include <unistd.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <set>
#include <thread>

#include "base/mutex.hpp"
#include "base/random.hpp"
#include "base/wire/message.hpp"
#include "store/commit_thread.hpp"
#include "store/sqlite/sqlite_connection.hpp"
#include "store/sqlite/state_file.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

using testing::ChildProcess;
using testing::TestFolder;

bool open(StateTable& table, const std::string& name, std::uint64_t epoch, State& state) {
  std::vector<StateTable::Open> batch{{.name = name, .epoch = epoch, .state = {}}};
  const bool ok = table.open(batch).ok() && !batch[0].is_refused;
  state = batch[0].state;
  return ok;
}
bool save(StateTable& table, const std::string& name, std::uint64_t epoch, const State& state) {
  std::vector<StateTable::Save> batch{{.name = name, .epoch = epoch, .state = state}};
  return table.save(batch).ok() && !batch[0].is_refused;
}
std::size_t databases_in(const std::string& folder) {
  std::size_t count = 0;
  for (const auto& file : std::filesystem::directory_iterator{folder}) {
    count += file.path().extension() == ".db" ? 1 : 0;
  }
  return count;
}

/// Counts in its state without pause, and reports each number once it is stored.
void count_for_ever(const std::string& folder, std::uint64_t epoch,
                    const ChildProcess::Report& report) {
  const auto table = open_sqlite_table(folder).value();
  State state;
  bool ok = open(*table, "hits", epoch, state);
  while (ok) {
    ++state.version;
    ok = save(*table, "hits", epoch, state);
    report('.');
  }
}

TEST(SqliteTable, WritesAndDeletesRunsOfOutboxEntriesBesideOthers) {
  struct Places {
    int first;
    int end;
    std::string value;
  };
  const TestFolder folder;
  const auto table = open_sqlite_table(folder.path()).value();
  State state;
  ASSERT_TRUE(open(*table, "batch", 1, state));
  StateStore::Entries expected;
  const std::vector<Places> saves{
      {105, 140, "a"}, {100, 200, "b"}, {0, 100, "c"}, {0, 15, ""}, {123, 250, ""}};
  for (const auto& [first, end, value] : saves) {
    state = {.version = state.version + 1, .fields = {std::byte{'f'}}};
    for (int place = first; place < end; ++place) {
      const std::string key = "to/" + std::to_string(place);
      expected[key] = state.entries[key] =
          value.empty() ? base::Bytes{} : base::to_wire(value + key);
    }
    std::erase_if(expected, [](const auto& entry) { return entry.second.empty(); });
    ASSERT_TRUE(save(*table, "batch", 1, state));
    EXPECT_EQ(testing::all_entries(*table, "batch"), expected);
  }
}

TEST(SqliteTable, NeedsNoTemporaryFileForRunsOfOutboxEntries) {
  const TestFolder folder;
  const TestFolder temporary;
  std::filesystem::create_directories(temporary.path());
  const auto table = open_sqlite_table(folder.path()).value();
  State state;
  ASSERT_TRUE(open(*table, "batch", 1, state));
  // SQLite unlinks such a file at once, so only the time of its folder shows it.
  const auto before = std::filesystem::last_write_time(temporary.path()) - std::chrono::hours{1};
  std::filesystem::last_write_time(temporary.path(), before);
  std::string path = temporary.path();
  sqlite3_temp_directory = path.data();
  for (const std::size_t size : {500U, 0U, 20'000U, 0U}) {
    state = {.version = state.version + 1, .fields = {std::byte{'f'}}};
    for (int place = 100; place < 200; ++place) {
      state.entries["to/" + std::to_string(place)] =
          size == 0 ? base::Bytes{} : base::to_wire(std::string(size, 'x'));
    }
    EXPECT_TRUE(save(*table, "batch", 1, state));
  }
  sqlite3_temp_directory = nullptr;
  EXPECT_TRUE(std::filesystem::last_write_time(temporary.path()) == before);
}

TEST(SqliteTable, KeepsWhatAKilledProcessHasStored) {
  const TestFolder folder;
  std::uint64_t reported = 0;
  std::uint64_t unsure = 0;
  std::uint64_t epoch = 0;
  for (int round = 0; round < 5; ++round) {
    ChildProcess child{[&, own = ++epoch](const ChildProcess::Report& report) {
      count_for_ever(folder.path(), own, report);
    }};
    for (int i = 0; i < 20; ++i) {
      reported += child.next_report() == '.' ? 1 : 0;
    }
    child.kill();
    while (child.next_report() == '.') {
      ++reported;
    }
    ++unsure;
    State state;
    const auto table = open_sqlite_table(folder.path()).value();
    ASSERT_TRUE(open(*table, "hits", ++epoch, state));
    EXPECT_GE(state.version, reported);
    EXPECT_LE(state.version, reported + unsure);
  }
  EXPECT_EQ(databases_in(folder.path()), 1U) << "the file of a dead process is used again";
}

/// Stores 1, freezes itself within its next write, and reports whether it could store 2 afterwards.
void freeze_within_a_write(const std::string& folder, bool is_publishing,
                           const ChildProcess::Report& report) {
  const auto table = open_sqlite_table(folder).value();
  State state;
  (void)open(*table, "hits", 1, state);
  (void)save(*table, "hits", 1, {.version = 1, .fields = {}});
  SqliteConnection writer{folder + "/state.1.db"};
  writer.run("BEGIN IMMEDIATE");
  // Not closed, because this would free SQLite's locks. The number of commits in the first header
  // of the index is that of an earlier commit while SQLite publishes one.
  const int index = ::open((folder + "/state.1.db-shm").c_str(), O_RDWR | O_CLOEXEC);
  const std::uint32_t earlier = 0;
  if (is_publishing && pwrite(index, &earlier, sizeof earlier, 8) != sizeof earlier) {
    return;
  }
  raise(SIGSTOP);
  writer.run("ROLLBACK");
  report(save(*table, "hits", 1, {.version = 2, .fields = {}}) ? 'y' : 'n');
}

class SqliteTableBesideAFrozenWriter : public ::testing::TestWithParam<bool> {};
INSTANTIATE_TEST_SUITE_P(IsPublishing, SqliteTableBesideAFrozenWriter, ::testing::Bool());

TEST_P(SqliteTableBesideAFrozenWriter, GoesOnAndTakesItsNamesOver) {
  const TestFolder folder;
  ChildProcess child{[&](const ChildProcess::Report& report) {
    freeze_within_a_write(folder.path(), GetParam(), report);
  }};
  child.wait_until_frozen();
  const auto table = open_sqlite_table(folder.path()).value();
  State state;
  ASSERT_TRUE(open(*table, "other", 2, state));
  EXPECT_TRUE(save(*table, "other", 2, {.version = 1, .fields = {}}));
  ASSERT_TRUE(open(*table, "hits", 3, state));
  EXPECT_EQ(state.version, 1U);
  child.thaw();
  EXPECT_EQ(child.next_report(), 'n') << "its name has another holder";
  EXPECT_EQ(table->read("hits").value().version, 1U);
}

/// Holders in three threads, each with a file of its own, take a counter from each other at any
/// moment.
TEST(SqliteTable, NoticesWithASaveThatAFileHasComeOrGone) {
  const TestFolder folder;
  const auto first = open_sqlite_table(folder.path()).value();
  ASSERT_TRUE(testing::put(*first, "moves", 1, {1, {}}));
  ASSERT_TRUE(testing::put(*first, "stays", 1, {1, {}}));
  EXPECT_EQ(testing::opened(*open_sqlite_table(folder.path()).value(), "moves", 2), "1:");
  EXPECT_FALSE(save(*first, "moves", 1, {2, {}}));
  EXPECT_TRUE(save(*first, "stays", 1, {2, {}}));
  std::filesystem::remove(folder.path() + "/state.2.db");
  EXPECT_FALSE(save(*first, "stays", 1, {3, {}}));
}

TEST(SqliteTable, NeverLetsTwoHoldersTellTheSameNumber) {
  const TestFolder folder{testing::fast_folder()};
  std::atomic<std::uint64_t> epochs{0};
  std::atomic<int> refusals{0};
  base::Mutex mutex;
  std::set<std::uint64_t> told;
  int told_twice = 0;
  std::vector<std::thread> holders;
  for (std::uint64_t seed = 1; seed <= 3; ++seed) {
    holders.emplace_back([&, random = base::Random{seed}]() mutable {
      const auto table = open_sqlite_table(folder.path()).value();
      for (int i = 0; i < 300; ++i) {
        const std::uint64_t epoch = ++epochs;
        State state;
        bool is_holder = open(*table, "hits", epoch, state);
        for (std::uint64_t saves = random.below(8); is_holder && saves > 0; --saves) {
          ++state.version;
          is_holder = save(*table, "hits", epoch, state);
          refusals += is_holder ? 0 : 1;
          if (is_holder) {
            base::MutexLock lock(mutex);
            told_twice += told.insert(state.version).second ? 0 : 1;
          }
        }
      }
    });
  }
  for (std::thread& holder : holders) {
    holder.join();
  }
  EXPECT_EQ(told_twice, 0);
  EXPECT_GE(open_sqlite_table(folder.path()).value()->read("hits").value().version, *told.rbegin());
  EXPECT_GT(refusals, 0) << "the holders must have met";
}

TEST(SqliteTable, TakesADamagedFileForAnErrorAndNotForAnEmptyOne) {
  const TestFolder folder{testing::fast_folder()};
  State state;
  {
    const auto first = open_sqlite_table(folder.path()).value();
    ASSERT_TRUE(open(*first, "hits", 1, state));
  }
  std::ofstream{folder.path() + "/state.1.db"} << std::string(8'192, 'x');
  const auto table = open_sqlite_table(folder.path()).value();
  EXPECT_EQ(table->read("hits").error().code, base::Errc::unavailable);
  EXPECT_FALSE(open(*table, "hits", 2, state));
}

TEST(SqliteTable, NamesTheFileOfADamagedStateAndServesTheOthers) {
  for (const char* const damage :
       {"UPDATE state SET fields=x'37'", "UPDATE state SET epoch=0", "UPDATE state SET erased=1",
        "UPDATE state SET due=5", "UPDATE entry SET value=x'37'", "UPDATE entry SET key=x'37'",
        "DELETE FROM entry"}) {
    const TestFolder folder{testing::fast_folder()};
    const auto first = open_sqlite_table(folder.path()).value();
    ASSERT_TRUE(testing::put(*first, "hits", 1, testing::state_with_entry()));
    SqliteConnection{folder.path() + "/state.1.db"}.run(damage);
    const auto second = open_sqlite_table(folder.path()).value();
    for (StateTable* const table : {second.get(), first.get()}) {
      std::vector<StateTable::Open> batch{{"hits", 2, {}}, {"other", 2, {}}};
      ASSERT_TRUE(table->open(batch).ok());
      EXPECT_NE(batch[0].damage.find("state.1.db: the state of 'hits'"), std::string::npos)
          << damage;
      EXPECT_EQ(batch[1].damage, "");
    }
  }
}

TEST(SqliteTable, WritesNothingToWakeAnActorOfItsOwnFile) {
  const TestFolder folder{testing::fast_folder()};
  const auto table = open_sqlite_table(folder.path()).value();
  State state = testing::state_with_entry();
  state.entries["large"].resize(500'000);
  ASSERT_TRUE(testing::put(*table, "hits", 1, state));
  const auto written = [&] {
    return std::filesystem::file_size(folder.path() + "/state.1.db-wal");
  };
  const auto before = written();
  ASSERT_TRUE(open(*table, "hits", 1, state));
  EXPECT_EQ(written(), before);
  ASSERT_TRUE(open(*table, "hits", 2, state));
  EXPECT_LT(written(), before + 50'000) << "a new epoch leaves the entries alone";
  EXPECT_EQ(state.entries.size(), 2U);
}

TEST(SqliteTable, OpensNewNamesInTheCommitOfASave) {
  const TestFolder folder;
  const auto table = open_sqlite_table(folder.path()).value();
  const auto commits = [&] { return StateFile{folder.path() + "/state.1.db"}.progress().commits; };
  State state;
  ASSERT_TRUE(open(*table, "hits", 1, state));
  std::vector<StateTable::Save> saves{
      {.name = "hits", .epoch = 1, .state = {.version = 1, .fields = {}}}};
  std::vector<StateTable::Open> opens{{.name = "new", .epoch = 2, .state = {}}};
  const std::uint64_t before = commits();
  ASSERT_TRUE(table->save_before(saves, opens).ok());
  ASSERT_TRUE(table->open(opens).ok());
  EXPECT_EQ(commits(), before + 1);
  EXPECT_FALSE(saves[0].is_refused || opens[0].is_refused);
  EXPECT_TRUE(save(*table, "new", 2, {.version = 1, .fields = {}}));

  opens = {{.name = "hits", .epoch = 3, .state = {}}};
  for (int attempt = 0; attempt < 2; ++attempt) {
    ASSERT_TRUE(table->save_before(saves, opens).ok());
    EXPECT_FALSE(saves[0].is_refused) << "its successor has not opened the name yet";
  }
}

TEST(SqliteTable, NoticesWithAnOpenThatAFileHasCome) {
  for (const bool is_claimed_early : {false, true}) {
    const TestFolder folder{testing::fast_folder()};
    const auto first = open_sqlite_table(folder.path()).value();
    ASSERT_TRUE(testing::put(*first, "hits", 1, {1, {}}));
    const auto second = open_sqlite_table(folder.path()).value();
    ASSERT_TRUE(testing::put(*second, "moves", 1, {5, {}}));
    std::vector<StateTable::Open> opens{{.name = "moves", .epoch = 2, .state = {}}};
    if (is_claimed_early) {
      std::vector<StateTable::Save> saves{{.name = "hits", .epoch = 1, .state = {2, {}}}};
      ASSERT_TRUE(first->save_before(saves, opens).ok());
    }
    ASSERT_TRUE(first->open(opens).ok());
    EXPECT_EQ(opens[0].state.version, 5U);
    EXPECT_FALSE(save(*second, "moves", 1, {6, {}}));
  }
}

TEST(SqliteTable, FencesTheHoldersOfANameThatWasNeverSaved) {
  const TestFolder folder{testing::fast_folder()};
  const auto first = open_sqlite_table(folder.path()).value();
  const auto second = open_sqlite_table(folder.path()).value();
  const State one{.version = 1, .fields = base::Bytes(1)};
  State state;
  ASSERT_TRUE(open(*first, "late", 2, state));
  EXPECT_FALSE(open(*second, "late", 1, state));
  (void)first->tidy();
  (void)second->tidy();
  EXPECT_TRUE(save(*first, "late", 2, one));

  // The refused save lies in its file, and must not count when the next holder comes.
  ASSERT_TRUE(open(*first, "taken", 1, state));
  ASSERT_TRUE(open(*second, "taken", 2, state));
  EXPECT_FALSE(save(*first, "taken", 1, one));
  ASSERT_TRUE(open(*first, "taken", 3, state));
  EXPECT_EQ(state.version, 0U);

  ASSERT_TRUE(open(*first, "here", 1, state));
  ASSERT_TRUE(open(*first, "here", 2, state));
  EXPECT_FALSE(save(*first, "here", 1, one));

  ASSERT_TRUE(open(*first, "set", 1, state));
  ASSERT_TRUE(second->set_fields("set", base::Bytes(2)).ok());
  EXPECT_FALSE(save(*first, "set", 1, one));
  EXPECT_EQ(first->read("set").value().fields.size(), 2U);
}

TEST(SqliteTable, RemovesTheDueTimesThatMovedActorsLeftBehind) {
  for (const bool is_alive : {true, false}) {
    const TestFolder folder{testing::fast_folder()};
    auto first = open_sqlite_table(folder.path()).value();
    const auto second = open_sqlite_table(folder.path()).value();
    ASSERT_TRUE(testing::put(*first, "hits", 1, {1, {}, {}, StateStore::due_at_once}));
    ASSERT_TRUE(testing::put(*second, "hits", 2, {2, {}}));
    if (is_alive) {
      first->tidy();
    } else {
      first.reset();
    }
    EXPECT_EQ(testing::all_due(*second), "");
    second->tidy();
    SqliteConnection file{folder.path() + "/state.1.db"};
    EXPECT_FALSE(file.query("SELECT 1 FROM state WHERE due IS NOT NULL").next());
  }
}

TEST(SqliteTable, TellsThatItsFileWasDeleted) {
  const TestFolder folder{testing::fast_folder()};
  const auto table = open_sqlite_table(folder.path()).value();
  State state;
  ASSERT_TRUE(open(*table, "hits", 1, state));
  std::filesystem::remove(folder.path() + "/state.1.db");
  EXPECT_FALSE(save(*table, "hits", 1, {.version = 1, .fields = {}}));
  EXPECT_FALSE(save(*table, "hits", 1, {.version = 1, .fields = {}}));
}

TEST(SqliteTable, StoresWhatWaitedOnceAFullDiskHasRoom) {
  const TestFolder folder;
  // A name space of its own, so that nothing stays mounted.
  if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
      mount("tmpfs", folder.path().c_str(), "tmpfs", 0, "size=1m") != 0) {
    GTEST_SKIP() << "this user may not mount a small disk";
  }
  {
    const base::SteadyClock clock;
    CommitThread thread{open_sqlite_table(folder.path()).value(), clock, base::Random{1}};
    std::promise<bool> opened;
    thread.store().open("hits", 1, [&](const auto& state) { opened.set_value(state.ok()); });
    ASSERT_TRUE(opened.get_future().get());
    std::ofstream{folder.path() + "/ballast"} << std::string(1U << 20U, 'x');
    std::promise<bool> saved;
    thread.store().save("hits", 1, {.version = 1, .fields = base::Bytes(100'000)},
                        [&](const auto& result) { saved.set_value(result.ok()); });
    auto is_saved = saved.get_future();
    while (thread.store().health().problem.empty()) {
      std::this_thread::yield();
    }
    EXPECT_EQ(is_saved.wait_for(std::chrono::seconds{0}), std::future_status::timeout);
    std::filesystem::remove(folder.path() + "/ballast");
    EXPECT_TRUE(is_saved.get());
  }
  umount2(folder.path().c_str(), MNT_DETACH);
}

}  // namespace
}  // namespace troupe::store
