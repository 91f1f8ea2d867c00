#include "store/shared_log.hpp"

#include <gtest/gtest.h>
#include <sched.h>
#include <sys/mount.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "store/process_lock.hpp"
#include "store/testing/books.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

using testing::Books;
using testing::ChildProcess;
using testing::TestFolder;

/// A process of the cluster, as far as the log knows it.
struct Writer {
  explicit Writer(std::string its_name, SharedLogOptions options) : name(std::move(its_name)) {
    // Real processes have different seeds, too.
    auto opened = SharedLog::open(std::move(options), books,
                                  base::Random{std::hash<std::string>{}(name) + next_seed++});
    EXPECT_TRUE(opened.ok()) << opened.error().text();
    log = std::move(opened).value();
  }
  /// Appends one entry without looking.
  bool append() {
    const std::string entry = name + " " + std::to_string(appended + 1);
    const bool ok = log->append(base::as_bytes(entry)).ok();
    appended += ok ? 1 : 0;
    return ok;
  }
  bool append_and_read() { return append() && log->read().ok() && books.count(name) == appended; }

  static inline std::uint64_t next_seed = 1;
  std::string name;
  Books books;
  std::unique_ptr<Log> log;
  std::uint64_t appended = 0;
};

std::string content_of(const std::string& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}
void add_to(const std::string& path, std::string_view bytes) {
  std::ofstream{path, std::ios::binary | std::ios::app} << bytes;
}

void expect_equal(Writer& a, Writer& b) {
  EXPECT_TRUE(a.log->read().ok());
  EXPECT_TRUE(b.log->read().ok());
  EXPECT_EQ(a.books.text(), b.books.text());
  EXPECT_EQ(a.books.faults(), 0U);
}

TEST(SharedLog, ShowsAllEntriesToAllInOneOrder) {
  const TestFolder folder;
  Writer a{"a", {.folder = folder.path()}};
  Writer b{"b", {.folder = folder.path()}};
  for (int i = 0; i < 100; ++i) {
    EXPECT_TRUE(a.append());
    EXPECT_TRUE(b.append_and_read());
    EXPECT_TRUE(a.append_and_read());
  }
  Writer late{"late", {.folder = folder.path()}};
  expect_equal(a, b);
  expect_equal(a, late);
  EXPECT_EQ(late.books.count("a"), 200U);
}

TEST(SharedLog, SkipsWhatAKilledWriterLeavesWhereverItWasCut) {
  const TestFolder folder;
  const std::string file = folder.path() + "/names.1";
  Writer a{"a", {.folder = folder.path()}};
  Writer b{"b", {.folder = folder.path()}};
  const std::size_t begin = content_of(file).size();
  EXPECT_TRUE(a.append_and_read());
  const std::string entry = content_of(file).substr(begin);
  ASSERT_GT(entry.size(), 24U);
  for (std::size_t size = 1; size < entry.size(); ++size) {
    add_to(file, entry.substr(0, size));
    EXPECT_TRUE(b.log->read().ok());
    EXPECT_TRUE(a.append_and_read()) << "behind a part of " << size << " bytes";
  }
  Writer late{"late", {.folder = folder.path()}};
  expect_equal(a, b);
  expect_equal(a, late);
}

TEST(SharedLog, ReadsAnEntryThatBeginsWithTheBytesThatACutOneLacks) {
  for (std::size_t lacking = 1; lacking < 8; ++lacking) {
    const TestFolder folder{testing::fast_folder()};
    const std::string file = folder.path() + "/names.1";
    Writer a{"a", {.folder = folder.path()}};
    Writer b{"b", {.folder = folder.path()}};
    const std::string start_of_mark = content_of(file).substr(8, lacking);
    ASSERT_TRUE(LogFile::open(file).value()->append(EntryKind::entry,
                                                    base::as_bytes("cut 1 " + start_of_mark)));
    std::filesystem::resize_file(file, content_of(file).size() - lacking);
    const std::size_t begin = content_of(file).size();
    ASSERT_TRUE(LogFile::open(file).value()->append(EntryKind::entry, base::as_bytes("next 1")));
    // One reader sees the next entry arrive byte by byte.
    const std::string next = content_of(file).substr(begin);
    std::filesystem::resize_file(file, begin);
    for (const char c : next) {
      add_to(file, {&c, 1});
      ASSERT_TRUE(b.log->read().ok()) << lacking;
    }
    EXPECT_EQ(b.books.count("next"), 1U);
    EXPECT_TRUE(a.append_and_read());
    expect_equal(a, b);
  }
}

TEST(SharedLog, WaitsForAnEntryThatIsStillBeingWritten) {
  const TestFolder folder;
  const std::string file = folder.path() + "/names.1";
  Writer a{"a", {.folder = folder.path()}};
  Writer b{"b", {.folder = folder.path()}};
  const std::size_t begin = content_of(file).size();
  EXPECT_TRUE(a.append_and_read());
  std::string whole = content_of(file);
  const std::string entry = whole.substr(begin);
  std::filesystem::resize_file(file, begin);
  for (const char c : entry) {
    EXPECT_TRUE(b.log->read().ok());
    EXPECT_EQ(b.books.count("a"), 0U);
    add_to(file, {&c, 1});
  }
  EXPECT_TRUE(b.log->read().ok());
  EXPECT_EQ(b.books.count("a"), 1U);
}

TEST(SharedLog, GoesOnWhileAWriterIsFrozenOrKilled) {
  const TestFolder folder;
  for (int round = 0; round < 10; ++round) {
    const std::string name = "child" + std::to_string(round);
    ChildProcess child{[&](const ChildProcess::Report& report) {
      Writer own{name, {.folder = folder.path(), .file_bytes_max = 20'000}};
      for (std::uint64_t i = 1;; ++i) {
        (void)own.append_and_read();
        if (i % 50 == 0) {
          report('.');
        }
      }
    }};
    Writer own{"own" + std::to_string(round), {.folder = folder.path(), .file_bytes_max = 20'000}};
    for (int freeze = 0; freeze < 10; ++freeze) {
      ASSERT_EQ(child.next_report(), '.');
      child.freeze();
      EXPECT_TRUE(own.append_and_read());
      child.thaw();
    }
    child.kill();
    EXPECT_TRUE(own.append_and_read());
    Writer late{"late", {.folder = folder.path()}};
    expect_equal(own, late);
  }
}

TEST(SharedLog, LosesAndRepeatsNothingWhileFilesAreSealedUnderLoad) {
  const TestFolder folder;
  const SharedLogOptions options{.folder = folder.path(), .file_bytes_max = 3'000};
  constexpr std::uint64_t entries = 3'000;
  std::vector<std::unique_ptr<ChildProcess>> children;
  for (const char* const name : {"a", "b", "c"}) {
    children.push_back(std::make_unique<ChildProcess>([&](const ChildProcess::Report& report) {
      Writer own{name, options};
      bool ok = true;
      while (own.appended < entries) {
        ok = (own.appended % 3 == 0 ? own.append_and_read() : own.append()) && ok;
      }
      report(ok && own.log->read().ok() && own.books.faults() == 0 ? 'y' : 'n');
    }));
  }
  for (const auto& child : children) {
    EXPECT_EQ(child->next_report(), 'y');
    child->join();
  }
  Writer late{"late", options};
  EXPECT_EQ(late.books.faults(), 0U);
  for (const char* const name : {"a", "b", "c"}) {
    EXPECT_EQ(late.books.count(name), entries);
  }
  EXPECT_FALSE(std::filesystem::exists(folder.path() + "/names.1")) << "old files are deleted";
}

TEST(SharedLog, CatchesUpAfterMissingWholeFiles) {
  const TestFolder folder;
  const SharedLogOptions options{.folder = folder.path(), .file_bytes_max = 1'000};
  Writer sleeper{"sleeper", options};
  Writer busy{"busy", options};
  EXPECT_TRUE(sleeper.append_and_read());
  EXPECT_TRUE(sleeper.append()) << "counts in the old file";
  for (int i = 0; i < 500; ++i) {
    EXPECT_TRUE(busy.append_and_read());
  }
  EXPECT_TRUE(sleeper.append()) << "too late for the old file";
  EXPECT_TRUE(sleeper.append_and_read());
  EXPECT_EQ(sleeper.books.count("sleeper"), 4U);
  expect_equal(sleeper, busy);
}

TEST(SharedLog, BeginsANewFileWhenTheMachineWasStartedAnew) {
  const TestFolder folder;
  const SharedLogOptions before{.folder = folder.path(), .boot = "before"};
  const SharedLogOptions after{.folder = folder.path(), .boot = "after"};
  EXPECT_TRUE((Writer{"a", before}.append_and_read()));
  add_to(folder.path() + "/names.1", std::string(100, '\0'));  // as a power cut may leave it
  Writer b{"b", after};
  Writer c{"c", after};
  EXPECT_EQ(b.books.count("a"), 1U);
  EXPECT_EQ(b.books.reboots(), 1U);
  EXPECT_TRUE(b.append_and_read());
  expect_equal(b, c);
}

TEST(SharedLog, TakesAnotherBootIdForNoRebootWhileAProcessLives) {
  const TestFolder folder;
  const SharedLogOptions usual{.folder = folder.path(), .file_bytes_max = 1'000, .boot = "usual"};
  Writer a{"a", usual};
  const auto lock = ProcessLock::take(folder.path() + "/a.lock");
  for (const char* const boot : {"of a container", ""}) {
    SharedLogOptions other = usual;
    other.boot = boot;
    other.boot_path = folder.path() + "/unreadable";
    Writer b{"b" + std::to_string(other.boot.size()), other};
    for (int i = 0; i < 100; ++i) {
      EXPECT_TRUE(b.append_and_read());
    }
    EXPECT_TRUE(a.append_and_read());
    expect_equal(a, b);
  }
  EXPECT_EQ(a.books.reboots(), 0U);
  EXPECT_EQ(Writer("late", usual).books.text(), a.books.text());
}

TEST(SharedLog, DoesNotForkIfAProcessWithAnotherBootIdOverlooksOneThatStarts) {
  const TestFolder folder;
  Writer without_lock{"a", {.folder = folder.path(), .boot = "usual"}};
  EXPECT_TRUE(without_lock.append_and_read());
  Writer b{"b", {.folder = folder.path(), .boot = "of a container"}};
  EXPECT_TRUE(without_lock.append_and_read());
  EXPECT_TRUE(b.append_and_read());
  expect_equal(without_lock, b);
  EXPECT_EQ(b.books.count("a"), 2U);
}

TEST(SharedLog, ExpectsARebootIfNoProcessLivesAndTheBootIdCannotBeRead) {
  const TestFolder folder;
  const SharedLogOptions options{.folder = folder.path(), .boot_path = folder.path() + "/none"};
  EXPECT_EQ(Writer("a", options).books.reboots(), 0U);
  EXPECT_EQ(Writer("b", options).books.reboots(), 1U);
}

TEST(SharedLog, ReadsTheFileBeforeWhenAPowerCutDestroyedTheNewest) {
  const TestFolder folder;
  const SharedLogOptions before{.folder = folder.path(), .file_bytes_max = 1'000, .boot = "before"};
  std::uint64_t files = 0;
  {
    Writer a{"a", before};
    while (!std::filesystem::exists(folder.path() + "/names.3")) {
      EXPECT_TRUE(a.append_and_read());
    }
    files = a.appended;
  }
  std::filesystem::resize_file(folder.path() + "/names.3", 0);
  Writer b{"b", {.folder = folder.path(), .boot = "after"}};
  EXPECT_EQ(b.books.count("a"), files);
  EXPECT_TRUE(b.append_and_read());
}

TEST(SharedLog, NamesTheFileWhicheverByteIsWrongOrCut) {
  const TestFolder folder{testing::fast_folder()};
  const std::string file = folder.path() + "/names.1";
  {
    Writer a{"a", {.folder = folder.path(), .boot = "same"}};
    EXPECT_TRUE(a.append() && a.append() && a.append_and_read());
  }
  const std::string whole = content_of(file);
  for (std::size_t at = 0; at < whole.size(); ++at) {
    std::string wrong = whole;
    wrong[at] ^= 16;
    for (const std::string& content : {wrong, whole.substr(0, at)}) {
      std::ofstream{file, std::ios::binary} << content;
      for (const char* const boot : {"same", "later"}) {
        Books books;
        const auto log =
            SharedLog::open({.folder = folder.path(), .boot = boot}, books, base::Random{1});
        ASSERT_FALSE(log.ok()) << at;
        EXPECT_TRUE(log.error().context.starts_with(file)) << log.error().context;
      }
    }
  }
}

TEST(SharedLog, TellsThatItsFileWasShortenedOrDeleted) {
  const TestFolder folder;
  Writer a{"a", {.folder = folder.path()}};
  EXPECT_TRUE(a.append_and_read());
  std::filesystem::resize_file(folder.path() + "/names.1", 20);
  EXPECT_EQ(a.log->read().error().code, base::Errc::unavailable);
  std::filesystem::remove(folder.path() + "/names.1");
  EXPECT_TRUE(a.append());
  EXPECT_EQ(a.log->read().error().code, base::Errc::unavailable);
}

TEST(SharedLog, RefusesAFileOfAnotherVersionAndAnEntryThatIsTooLarge) {
  const TestFolder folder;
  {
    Writer a{"a", {.folder = folder.path()}};
    const base::Bytes large(SharedLog::entry_bytes_max + 1);
    EXPECT_EQ(a.log->append(large).error().code, base::Errc::limit_exceeded);
  }
  add_to(folder.path() + "/names.2", "trouped3 and what follows in that version");
  Books books;
  const auto opened = SharedLog::open({.folder = folder.path()}, books, base::Random{1});
  EXPECT_EQ(opened.error().code, base::Errc::version_mismatch);
}

/// The disk is full in the middle of a file, or when the next file is to be made.
class SharedLogOnAFullDisk : public ::testing::TestWithParam<std::uint64_t> {};
INSTANTIATE_TEST_SUITE_P(FileBytesMax, SharedLogOnAFullDisk, ::testing::Values(1'000'000, 2'000));

TEST_P(SharedLogOnAFullDisk, GoesOnOnceThereIsRoom) {
  const TestFolder folder;
  // A name space of its own, so that nothing stays mounted.
  if (unshare(CLONE_NEWNS) != 0 || mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) != 0 ||
      mount("tmpfs", folder.path().c_str(), "tmpfs", 0, "size=64k") != 0) {
    GTEST_SKIP() << "this user may not mount a small disk";
  }
  const SharedLogOptions options{.folder = folder.path(), .file_bytes_max = GetParam()};
  Writer a{"a", options};
  Writer b{"b", options};
  add_to(folder.path() + "/ballast", std::string(65'536, 'x'));
  int appended = 0;
  while (a.append_and_read()) {
    ASSERT_LT(++appended, 1000) << "the disk must be full";
  }
  for (int i = 0; i < 3; ++i) {
    (void)a.append();
    EXPECT_FALSE(b.append_and_read());
  }
  std::filesystem::remove(folder.path() + "/ballast");
  EXPECT_TRUE(a.append_and_read());
  EXPECT_TRUE(b.append_and_read());
  Writer late{"late", options};
  expect_equal(a, b);
  expect_equal(a, late);
  umount2(folder.path().c_str(), MNT_DETACH);
}

}  // namespace
}  // namespace troupe::store
