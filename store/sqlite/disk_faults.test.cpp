#include <gtest/gtest.h>
#include <sqlite3.h>
#include <sys/resource.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <functional>
#include <list>

#include "store/copy/store_copy.hpp"
#include "store/format/progress_mark.hpp"
#include "store/local_folder.hpp"
#include "store/shared_log.hpp"
#include "store/sqlite/file_list.hpp"
#include "store/sqlite/sqlite_connection.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/testing/books.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/fault_run.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

/// A cut write stores the first half of its bytes.
enum class DiskCall { read, write, cut_write, sync };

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
  /// Calls `look` in the middle of each write, when the files are as a death there leaves them.
  void interrupt_writes(std::function<void()> look) { look_ = std::move(look); }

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
    const bool is_cut = present_->strikes(DiskCall::cut_write);
    if (is_cut || present_->look_) {
      EXPECT_GE(::pwrite(file, data, size / 2, at), 0);
    }
    if (present_->look_) {
      present_->look_();
    }
    errno = EIO;
    return is_cut || present_->strikes(DiskCall::write) ? -1 : ::pwrite(file, data, size, at);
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
  std::function<void()> look_;
};

struct CountedExport final : StoreVisitor {
  void on_begin(std::uint64_t /*states*/) override {}
  void on_state(const CopiedState& /*copied*/) override { ++rows; }
  void on_entry(const std::string& /*key*/, base::ByteView /*value*/) override { ++rows; }
  void on_damage(const std::string& text) override { damage += text; }

  int rows = 0;
  std::string damage;
};

class FolderCopy : public testing::TestFolder {
 public:
  explicit FolderCopy(const std::string& original) : TestFolder(testing::fast_folder()) {
    std::filesystem::copy(original, path(), std::filesystem::copy_options::recursive);
  }
  [[nodiscard]] std::string states() const { return path() + "/states"; }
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
      const FolderCopy copy{folder_.path()};
      testing::FaultRun run;
      {
        const DiskFault fault{call, first, count};
        use_two_files(copy.states(), run);
        has_struck = fault.has_struck();
      }
      EXPECT_EQ(run.refusals(), 0);
      if (call == DiskCall::cut_write) {
        expect_no_damage(copy);
      }
      EXPECT_EQ(run.compare(*open_sqlite_table(copy.states()).value()), 0);
    }
    EXPECT_GT(first, 10);
  }

  /// Checks a copy, because the check would finish a checkpoint that was cut.
  void expect_no_damage(const FolderCopy& folder) {
    CountedExport found;
    EXPECT_TRUE(export_folder(FolderCopy{folder.path()}.path(), names_, found).ok());
    EXPECT_EQ(found.damage, "");
    EXPECT_GE(found.rows, 6);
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
TEST_F(FolderFaults, LoseNothingIfOneWriteIsCut) {
  fail_each(DiskCall::cut_write, 1);
}
TEST_F(FolderFaults, LoseNothingIfWritesAreCutForAWhile) {
  fail_each(DiskCall::cut_write, 7);
}
TEST_F(FolderFaults, LoseNothingIfTheProcessDiesWithinAWrite) {
  std::list<std::pair<FolderCopy, testing::FaultRun>> deaths;
  {
    testing::FaultRun run;
    DiskFault fault{DiskCall::write, 1, 0};
    fault.interrupt_writes([&] {
      deaths.emplace_back(std::piecewise_construct, std::tie(folder_.path()), std::tie())
          .second.inherit(run);
    });
    std::filesystem::remove(state_file_path(states_, 2));  // so that the run makes a file too
    write_file_durably(file_list_path(states_), " state.1.db\n").value();
    use_two_files(states_, run);
  }
  EXPECT_GT(deaths.size(), 10U);
  for (; !deaths.empty() && !HasFailure(); deaths.pop_front()) {
    SCOPED_TRACE(std::to_string(deaths.size()) + " writes before the end");
    auto& [left, run] = deaths.front();
    expect_no_damage(left);
    const auto first = open_sqlite_table(left.states()).value();
    const auto second = open_sqlite_table(left.states()).value();
    run.accept_unanswered(*first);
    EXPECT_EQ(run.compare(*first), 0);
    EXPECT_TRUE(testing::put(*first, "c", 1, testing::state_with_entry()));
    EXPECT_TRUE(testing::put(*second, "d", 1, testing::state_with_entry()));
  }
}
TEST_F(FolderFaults, LoseNothingIfOneSyncFails) {
  fail_each(DiskCall::sync, 1);
}
TEST_F(FolderFaults, LoseNothingIfSyncsFailForAWhile) {
  fail_each(DiskCall::sync, 7);
}

/// Troupe writes these files without SQLite. The kernel cuts the writes, at a limit on file sizes.
class CutOwnWrites : public FolderFaults {
 protected:
  /// Lets a process do `work` in a copy of the folder, with each limit from `bytes_min` on, until
  /// that succeeds. Its cut write either fails or ends it. Then `check` gets the copy.
  void cut_each(rlim_t bytes_min, const std::function<bool(const FolderCopy&)>& work,
                const std::function<void(const FolderCopy&)>& check) {
    rlim_t bytes = bytes_min;
    for (bool is_done = false; !is_done && !HasFailure(); ++bytes) {
      ASSERT_LT(bytes, bytes_min + 1'000);
      for (const bool dies : {false, true}) {
        SCOPED_TRACE("at byte " + std::to_string(bytes) + (dies ? ", with a death" : ""));
        const FolderCopy copy{folder_.path()};
        testing::ChildProcess writer{[&](const testing::ChildProcess::Report& report) {
          const rlimit limit{bytes, bytes};
          ::setrlimit(RLIMIT_FSIZE, &limit);
          (void)std::signal(SIGXFSZ, dies ? +[](int) { ::_exit(0); } : SIG_IGN);
          report(work(copy) ? 'y' : 'n');
        }};
        is_done = writer.next_report() == 'y';
        writer.join();
        expect_no_damage(copy);
        check(copy);
        EXPECT_EQ(testing::FaultRun{}.compare(*open_sqlite_table(copy.states()).value()), 0);
      }
    }
    EXPECT_GT(bytes, bytes_min + 10);
  }

  /// Appends the next entries of the writer "a". Returns how many the log has, or 0 after an error.
  static std::uint64_t append_names(const std::string& folder, int count, std::uint64_t seed) {
    testing::Books books;
    const SharedLogOptions options{.folder = folder + "/names", .file_bytes_max = 50, .boot = "b"};
    const auto log = SharedLog::open(options, books, base::Random{seed});
    for (; log && count > 0; --count) {
      const std::string entry = "a " + std::to_string(books.count("a") + 1);
      if (!(*log)->append(base::as_bytes(entry)) || !(*log)->read()) {
        return 0;
      }
    }
    return log && books.faults() == 0 ? books.count("a") : 0;
  }
};

TEST_F(CutOwnWrites, LeaveASoundLogOfNames) {
  // Through the beginning of a file, its entries and its seal.
  cut_each(
      0, [](const FolderCopy& copy) { return append_names(copy.path(), 2, 1) == 2; },
      [](const FolderCopy& copy) {
        const std::uint64_t count = append_names(copy.path(), 1, 2);
        EXPECT_GE(count, 1U);
        EXPECT_EQ(append_names(copy.path(), 3, 3), count + 3);
      });
}

TEST_F(CutOwnWrites, LeaveASoundListOfFiles) {
  // The list has to be longer than the file that it gets to name.
  constexpr std::size_t list_bytes = 50'000;
  std::filesystem::remove(state_file_path(states_, 2));
  std::string list = "state.1.db";
  list.resize(list_bytes, '\n');
  write_file_durably(file_list_path(states_), list).value();
  const auto start_two = [](const FolderCopy& copy) {
    const auto first = open_sqlite_table(copy.states());
    return first && open_sqlite_table(copy.states());
  };
  cut_each(list_bytes, start_two, [&](const FolderCopy& copy) {
    EXPECT_TRUE(start_two(copy));
    EXPECT_EQ(listed_state_files(copy.states()), present_state_files(copy.states()));
  });
}

TEST_F(CutOwnWrites, LeaveTheOldTextOfASmallFileOrTheNewOne) {
  const std::string old = read_small_file(folder_.path() + "/format").value();
  const std::string longer = old + "and more";
  cut_each(
      0, [&](auto& copy) { return write_file_durably(copy.path() + "/format", longer).ok(); },
      [&](const FolderCopy& copy) {
        const std::string text = read_small_file(copy.path() + "/format").value();
        EXPECT_TRUE(text == old || text == longer) << text;
      });
}

TEST_F(CutOwnWrites, LeaveNoMarkThatClaimsMoreThanWasStored) {
  ASSERT_EQ(append_names(folder_.path(), 1, 1), 1U);
  const auto write_marks = [](const FolderCopy& copy) {
    bool is_whole = true;
    for (const char* const name : {"/states/state.1.db-commits", "/names/names.synced"}) {
      const ProgressMark::Point stored = ProgressMark{copy.path() + name}.read();
      ProgressMark{copy.path() + name}.write({stored.file, stored.position - 1});
      is_whole =
          is_whole && ProgressMark{copy.path() + name}.read().position == stored.position - 1;
    }
    return is_whole;
  };
  cut_each(0, write_marks,
           [](const FolderCopy& copy) { EXPECT_EQ(append_names(copy.path(), 1, 2), 2U); });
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
