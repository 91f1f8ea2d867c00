#include <gtest/gtest.h>
#include <sqlite3.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "store/copy/folder_export.hpp"
#include "store/shared_log.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_connection.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/testing/books.hpp"
#include "store/testing/fault_run.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

enum class DiskCall { read, write, sync };

/// While it exists, `count` of SQLite's calls of one kind fail with EIO, from the `first` on.
class DiskFault {
 public:
  DiskFault(DiskCall call, int first, int count) : call_(call), first_(first), count_(count) {
    present_ = this;
    for (const std::string ending : {"", "64"}) {
      replace("pread" + ending, reinterpret_cast<sqlite3_syscall_ptr>(read));
      replace("pwrite" + ending, reinterpret_cast<sqlite3_syscall_ptr>(write));
    }
    system_.xOpen = open;
  }
  ~DiskFault() {
    system_.xOpen = open_;
    system_.xSetSystemCall(&system_, nullptr, nullptr);
    present_ = nullptr;
  }
  DiskFault(const DiskFault&) = delete;
  DiskFault& operator=(const DiskFault&) = delete;

  [[nodiscard]] bool has_struck() const { return calls_ >= first_; }
  /// Each read of a block with this text fails too. Empty: none.
  void spoil_blocks_with(const std::string& text) { spoiled_ = text; }

 private:
  void replace(const std::string& name, sqlite3_syscall_ptr call) {
    if (system_.xGetSystemCall(&system_, name.c_str()) != nullptr) {
      system_.xSetSystemCall(&system_, name.c_str(), call);
    }
  }
  bool strikes(DiskCall call) {
    if (call != call_) {
      return false;
    }
    ++calls_;
    errno = EIO;
    return has_struck() && calls_ < first_ + count_;
  }
  static ssize_t read(int file, void* data, std::size_t size, off_t at) {
    const ssize_t got = present_->strikes(DiskCall::read) ? -1 : ::pread(file, data, size, at);
    const std::string& text = present_->spoiled_;
    if (got > 0 && !text.empty() &&
        ::memmem(data, static_cast<std::size_t>(got), text.data(), text.size()) != nullptr) {
      errno = EIO;
      return -1;
    }
    return got;
  }
  static ssize_t write(int file, const void* data, std::size_t size, off_t at) {
    return present_->strikes(DiskCall::write) ? -1 : ::pwrite(file, data, size, at);
  }
  /// SQLite lets nobody replace fsync(). Its files must be closed before this object ends.
  static int open(sqlite3_vfs* system, const char* name, sqlite3_file* file, int flags, int* out) {
    const int code = present_->open_(system, name, file, flags, out);
    if (code == SQLITE_OK) {
      sqlite3_io_methods& methods = present_->methods_[file->pMethods] = *file->pMethods;
      methods.xSync = [](sqlite3_file*, int) {
        return present_->strikes(DiskCall::sync) ? SQLITE_IOERR_FSYNC : SQLITE_OK;
      };
      file->pMethods = &methods;
    }
    return code;
  }

  static inline DiskFault* present_ = nullptr;
  sqlite3_vfs& system_ = *sqlite3_vfs_find("unix");
  const decltype(sqlite3_vfs::xOpen) open_ = system_.xOpen;
  std::map<const sqlite3_io_methods*, sqlite3_io_methods> methods_;
  const DiskCall call_;
  const int first_;
  const int count_;
  int calls_ = 0;
  std::string spoiled_;
};

struct CountedExport final : StoreVisitor {
  void on_begin(std::uint64_t /*states*/) override {}
  void on_state(const CopiedState& /*copied*/) override { ++rows; }
  void on_entry(const std::string& /*key*/, base::ByteView /*value*/) override { ++rows; }
  void on_damage(const std::string& text) override { damage += text; }

  int rows = 0;
  std::string damage;
};

class FolderFaults : public ::testing::Test {
 protected:
  void SetUp() override {
    upgrade_store_folder(folder_.path(), "troupe").value();
    const auto first = open_sqlite_table(states_).value();
    const auto second = open_sqlite_table(states_).value();
    testing::FaultRun::prepare(*first);
  }

  /// Lets the first call of a run fail, then the second, and so on to the last.
  void fail_each(DiskCall call, int count) {
    bool has_struck = true;
    int first = 1;
    for (; has_struck && !HasFailure(); ++first) {
      SCOPED_TRACE("from call " + std::to_string(first));
      const testing::TestFolder copy{testing::fast_folder()};
      std::filesystem::copy(states_, copy.path(), std::filesystem::copy_options::recursive);
      testing::FaultRun run;
      {
        const DiskFault fault{call, first, count};
        use_two_files(copy.path(), run);
        has_struck = fault.has_struck();
      }
      EXPECT_EQ(run.refusals(), 0);
      EXPECT_EQ(run.compare(*open_sqlite_table(copy.path()).value()), 0);
    }
    EXPECT_GT(first, 10);
  }

  static void use_two_files(const std::string& folder, testing::FaultRun& run) {
    const auto first = open_sqlite_table(folder).value();
    const auto second = open_sqlite_table(folder).value();
    run.hold(*first, 1);
    run.hold(*second, 2);
    first->tidy();
    run.compare(*first);
  }

  const testing::TestFolder folder_{testing::fast_folder()};
  const std::string states_ = folder_.path() + "/states";
  testing::Books names_;
};

TEST_F(FolderFaults, LoseNothingIfOneReadFails) {
  fail_each(DiskCall::read, 1);
}
TEST_F(FolderFaults, LoseNothingIfReadsFailForAWhile) {
  fail_each(DiskCall::read, 7);
}
TEST_F(FolderFaults, LoseNothingIfOneWriteFails) {
  fail_each(DiskCall::write, 1);
}
TEST_F(FolderFaults, LoseNothingIfWritesFailForAWhile) {
  fail_each(DiskCall::write, 7);
}
TEST_F(FolderFaults, LoseNothingIfOneSyncFails) {
  fail_each(DiskCall::sync, 1);
}
TEST_F(FolderFaults, LoseNothingIfSyncsFailForAWhile) {
  fail_each(DiskCall::sync, 7);
}

TEST_F(FolderFaults, StoreNoSaveBehindOneThatHasMetDamage) {
  const base::ManualClock clock;
  GroupCommit store{open_sqlite_table(states_).value(), clock, base::Random{1}, [] {}};
  std::vector<std::string> answers;
  for (const std::uint64_t version : {2U, 3U}) {
    // The first round damages the row, and the second one mends it.
    SqliteConnection{state_file_path(states_, 1)}.run(
        "UPDATE state SET head_checksum=~head_checksum");
    store.save("a", 1, {.version = version, .fields = {}},
               [&](const auto& saved) { answers.push_back(saved ? "" : saved.error().context); });
    store.commit();
    store.answer();
  }
  EXPECT_EQ(answers,
            std::vector<std::string>(2, "the store of 'a' is damaged; run 'troupe store check'"));
  EXPECT_EQ(testing::FaultRun{}.compare(*open_sqlite_table(states_).value()), 0);
}

TEST_F(FolderFaults, OpenOtherNamesWhileOneStateCannotBeRead) {
  State large = testing::state_with_entry();
  large.entries["key"] = base::Bytes(20'000, std::byte{'Z'});
  ASSERT_TRUE(testing::put(*open_sqlite_table(states_).value(), "bad", 1, large));
  DiskFault fault{DiskCall::read, 1, 0};
  const base::ManualClock clock;
  GroupCommit store{open_sqlite_table(states_).value(), clock, base::Random{1}, [] {}};
  std::string opened;
  for (const std::string name : {"bad", "a", "new"}) {
    store.open(name, 2, [&opened, name](const auto& state) {
      opened += state ? name + " " : state.error().text();
    });
  }
  const auto take_turns = [&] {
    for (int turn = 0; turn < 10; ++turn) {
      store.commit();
      store.answer();
    }
  };
  fault.spoil_blocks_with(std::string(1'900, 'Z'));
  take_turns();
  EXPECT_EQ(opened, "a new ");
  fault.spoil_blocks_with("");
  take_turns();
  EXPECT_EQ(opened, "a new bad ");
}

TEST_F(FolderFaults, GiveAWholeExportOrAnErrorButNoDamage) {
  for (int first = 1; !HasFailure(); ++first) {
    const DiskFault fault{DiskCall::read, first, 1};
    CountedExport found;
    const auto done = export_folder(folder_.path(), names_, found);
    EXPECT_EQ(found.damage, "") << first;
    EXPECT_TRUE(done ? found.rows == 6 : done.error().code == base::Errc::unavailable) << first;
    if (!fault.has_struck()) {
      EXPECT_TRUE(done.ok() && first > 10);
      return;
    }
  }
}

TEST_F(FolderFaults, LetAnExportSkipAStateThatCannotBeRead) {
  int partial = 0;
  for (int first = 1; !HasFailure(); ++first) {
    const DiskFault fault{DiskCall::read, first, 1};
    CountedExport found;
    if (export_folder(folder_.path(), names_, found, true) && found.rows < 6) {
      EXPECT_NE(found.damage, "") << first;
      partial += found.rows > 0 ? 1 : 0;
    }
    if (!fault.has_struck()) {
      break;
    }
  }
  EXPECT_GT(partial, 0);
}

TEST_F(FolderFaults, TakeNoUnreadableFileForAnEmptyOne) {
  const auto table = open_sqlite_table(states_).value();
  // A folder can be opened, but each read of it fails.
  const auto spoil = [](const std::string& path) {
    std::filesystem::remove(path);
    std::filesystem::create_directory(path);
  };
  spoil(state_file_path(states_, 1) + "-commits");
  EXPECT_FALSE(testing::put(*table, "c", 1, testing::state_with_entry()));
  spoil(file_list_path(states_));
  EXPECT_THROW((void)listed_state_files(states_), SqliteError);
  spoil(folder_.path() + "/format");
  EXPECT_EQ(check_store_folder(folder_.path()).error().code, base::Errc::unavailable);
}

TEST_F(FolderFaults, TakeNoUnreadableLogOfNamesForAnEmptyOne) {
  const SharedLogOptions options{
      .folder = folder_.path() + "/format", .boot = {}, .is_read_only = true};
  const auto log = SharedLog::open(options, names_, base::Random{1});
  ASSERT_FALSE(log.ok()) << "a file cannot be listed";
  EXPECT_EQ(log.error().code, base::Errc::unavailable);
}

}  // namespace
}  // namespace troupe::store
