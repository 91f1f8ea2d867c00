#include "store/sqlite/state_folder.hpp"

#include <gtest/gtest.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <set>

#include "base/random.hpp"
#include "store/shared_log.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/sqlite/sqlite_upgrade.hpp"
#include "store/testing/books.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

namespace fs = std::filesystem;

/// A store of two processes with moved, erased and due states: once as a kill leaves it, and once
/// as a stop does.
class DamagedFolder : public ::testing::Test {
 protected:
  static constexpr int states = 60;

  void SetUp() override {
    fs::create_directory(stopped_);
    upgrade_store_folder(stopped_, "troupe").value();
    write_names();
    for (const bool is_second_life : {false, true}) {
      const auto first = open_sqlite_table(stopped_ + "/states").value();
      const auto second = open_sqlite_table(stopped_ + "/states").value();
      for (int i = 0; i < states; i += is_second_life ? 7 : 1) {
        write_state(is_second_life ? *second : *first, i, is_second_life ? 2 : 1);
      }
      if (is_second_life) {
        first->erase(name_of(7)).value();
        fs::copy(stopped_, killed_, fs::copy_options::recursive);
      }
    }
  }

  static std::string name_of(int number) { return std::to_string(number) + std::string(80, 'n'); }

  static void write_state(StateTable& table, int number, std::uint64_t epoch) {
    State state = testing::state_with_entry();
    state.version = epoch;
    state.fields.resize(number == 5 ? 6'000 : 40, std::byte{'f'});
    state.due = number % 3 == 0 ? StateStore::due_at_once : StateStore::never_due;
    ASSERT_TRUE(testing::put(table, name_of(number), epoch, state));
  }

  void write_names() const {
    testing::Books books;
    const SharedLogOptions options{.folder = stopped_ + "/names", .file_bytes_max = 500};
    const auto log = SharedLog::open(options, books, base::Random{1}).value();
    for (int i = 1; i <= 30; ++i) {
      log->append(base::as_bytes("a " + std::to_string(i))).value();
      log->read().value();
    }
  }

  void copy_from(const std::string& original) const {
    fs::remove_all(copy_);
    fs::copy(original, copy_, fs::copy_options::recursive);
  }

  /// Returns what it has done.
  [[nodiscard]] std::string damage(base::Random random) const {
    std::multiset<fs::path> files;
    for (const auto& file : fs::recursive_directory_iterator{copy_}) {
      const int weight = file.path().extension() == ".db" ? 5 : 1;
      for (int i = 0; i < weight && file.is_regular_file() && file.file_size() > 0; ++i) {
        files.insert(file.path());
      }
    }
    const fs::path file = *std::next(files.begin(), static_cast<int>(random.below(files.size())));
    const std::uint64_t at = random.below(fs::file_size(file));
    if (random.chance(0.1)) {
      fs::remove(file);
      return file.string() + " is missing";
    }
    if (random.chance(0.2)) {
      fs::resize_file(file, random.chance(0.5) ? at : at / 4'096 * 4'096);
      return file.string() + " is cut near " + std::to_string(at);
    }
    std::fstream bytes{file, std::ios::in | std::ios::out | std::ios::binary};
    const int byte = bytes.seekg(static_cast<int>(at)).get() ^ (1 << random.below(8));
    bytes.seekp(static_cast<int>(at)).put(static_cast<char>(byte));
    return file.string() + " has a wrong bit at " + std::to_string(at);
  }

  /// What a node learns from the copy: the names, the due states, and each state. An error takes
  /// the place of a value, or of all further ones.
  [[nodiscard]] std::vector<std::string> answers() const {
    std::vector<std::string> all;
    try {
      upgrade_store_folder(copy_, "troupe").value();
      testing::Books books;
      SharedLog::open({.folder = copy_ + "/names"}, books, base::Random{2}).value();
      all.push_back(books.text());
      const auto table = open_sqlite_table(copy_ + "/states").value();
      all.push_back(testing::all_due(*table));
      for (int i = 0; i < states; ++i) {
        all.push_back(testing::opened(*table, name_of(i), 3));
      }
    } catch (const base::WrongResult& error) {
      all.emplace_back(error.what());
    }
    return all;
  }

  testing::TestFolder folder_{testing::fast_folder()};
  std::string stopped_ = folder_.path() + "/stopped";
  std::string killed_ = folder_.path() + "/killed";
  std::string copy_ = folder_.path() + "/copy";
};

TEST_F(DamagedFolder, GivesTheRightValueOrAnErrorThatNamesAFile) {
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread runs
  const char* const wanted = std::getenv("TROUPE_DAMAGES");
  const std::uint64_t damages = wanted == nullptr ? 300 : std::stoull(wanted);
  copy_from(stopped_);
  const std::vector<std::string> right = answers();
  ASSERT_EQ(right.size(), 2U + states);
  std::uint64_t noticed = 0;
  for (std::uint64_t seed = 1; seed <= damages; ++seed) {
    copy_from(seed % 2 == 0 ? stopped_ : killed_);
    const std::string done = damage(base::Random{seed});
    const std::vector<std::string> got = answers();
    for (std::size_t i = 0; i < got.size(); ++i) {
      ASSERT_TRUE(got[i] == right[i] || got[i].find(copy_) != std::string::npos)
          << "seed " << seed << ": " << done << "\ngot " << got[i] << "\nnot " << right[i];
    }
    noticed += got == right ? 0 : 1;
  }
  std::cout << noticed << " of " << damages << " damages gave an error, the others did no harm\n";
  EXPECT_GT(noticed, damages / 3);
}

TEST_F(DamagedFolder, ServesTheStatesOfOtherPages) {
  const std::string path = stopped_ + "/states/state.1.db";
  std::fstream file{path, std::ios::in | std::ios::out | std::ios::binary};
  const std::string content{std::istreambuf_iterator<char>{file}, {}};
  file.seekp(static_cast<int>(content.find(std::string(2'000, 'f')))).put('g').flush();
  std::vector<StateTable::Open> batch{{name_of(4), 3, {}}, {name_of(5), 3, {}}, {"new", 3, {}}};
  ASSERT_TRUE(open_sqlite_table(stopped_ + "/states").value()->open(batch).ok());
  EXPECT_EQ(batch[0].damage + batch[2].damage, "");
  EXPECT_EQ(batch[0].state.version, 1U);
  EXPECT_TRUE(batch[1].damage.starts_with(path)) << batch[1].damage;
}

TEST_F(DamagedFolder, IgnoresStrayFilesAndRefusesOneThatLooksLikeItsOwn) {
  copy_from(stopped_);
  const std::vector<std::string> right = answers();
  copy_from(stopped_);
  std::ofstream{copy_ + "/states/state.db"} << "text";
  std::ofstream{copy_ + "/states/state.3.db"} << "";
  EXPECT_EQ(answers(), right);
  fs::copy(copy_ + "/states/state.1.db", copy_ + "/states/state.9.db");
  EXPECT_NE(answers().back().find("state.9.db is not listed"), std::string::npos);
}

TEST_F(DamagedFolder, NoticesAMissingFolder) {
  for (const char* const part : {"/names", "/states"}) {
    copy_from(stopped_);
    fs::remove_all(copy_ + part);
    EXPECT_NE(answers().front().find(copy_ + part), std::string::npos);
  }
}

TEST_F(DamagedFolder, IsNotDamagedByAnotherProgramThatReadsIt) {
  copy_from(stopped_);
  const std::vector<std::string> right = answers();
  copy_from(killed_);
  SqliteConnection{copy_ + "/states/state.2.db", SQLITE_OPEN_READWRITE, Pages::unchecked}.run(
      "SELECT count(*) FROM state");
  EXPECT_EQ(answers(), right);
}

TEST_F(DamagedFolder, HasOnlyPrivateFiles) {
  for (const auto& file : fs::recursive_directory_iterator{killed_}) {
    const fs::perms others = fs::perms::group_all | fs::perms::others_all;
    EXPECT_EQ(file.status().permissions() & others, fs::perms::none) << file.path();
  }
}

}  // namespace
}  // namespace troupe::store
