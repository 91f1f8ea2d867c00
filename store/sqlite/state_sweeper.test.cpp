#include "store/sqlite/state_sweeper.hpp"

#include <gtest/gtest.h>

#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <sstream>
#include <thread>

#include "base/random.hpp"
#include "store/sqlite/sqlite_table.hpp"
#include "store/testing/child_process.hpp"
#include "store/testing/table_calls.hpp"
#include "store/testing/test_folder.hpp"

namespace troupe::store {
namespace {

class SweptFolder : public ::testing::Test {
 protected:
  [[nodiscard]] std::unique_ptr<StateTable> start() const {
    return open_sqlite_table(folder_.path()).value();
  }

  static State with_text(std::uint64_t version, const std::string& text) {
    const base::Bytes bytes{base::as_bytes(text).begin(), base::as_bytes(text).end()};
    return {version, bytes, {{"key", bytes}}, StateStore::due_at_once};
  }

  static State gone(std::uint64_t version) {
    return {.version = version, .fields = {}, .is_gone = true};
  }

  static void tidy_all(const std::vector<StateTable*>& tables) {
    for (int round = 0; round < 20; ++round) {
      for (StateTable* const table : tables) {
        table->tidy();
      }
    }
  }

  [[nodiscard]] std::string files_with(const std::string& text) const {
    std::string names;
    for (const auto& file : std::filesystem::directory_iterator{folder_.path()}) {
      std::ostringstream content;
      if (file.is_regular_file() && content << std::ifstream{file.path()}.rdbuf() &&
          content.str().find(text) != std::string::npos) {
        names += file.path().filename().string() + " ";
      }
    }
    return names;
  }

  testing::TestFolder folder_{testing::fast_folder()};
};

TEST_F(SweptFolder, HasNoByteOfAnErasedStateInTheFileOfADeadProcess) {
  auto dead = start();
  const auto living = start();
  ASSERT_TRUE(testing::put(*dead, "secret", 1, with_text(1, "secret")));
  ASSERT_TRUE(testing::put(*living, "secret", 2, with_text(2, "secret")));
  dead.reset();
  ASSERT_NE(files_with("secret"), "");
  ASSERT_TRUE(living->erase("secret").ok());
  EXPECT_EQ(files_with("secret"), "");
}

TEST_F(SweptFolder, HasNoByteOfManyGoneStatesAndOneCopyOfTheOthers) {
  const std::array tables{start(), start()};
  base::Random random{1};
  const auto name_of = [](std::uint64_t i) {
    return std::to_string(i) + (i % 2 == 0 ? "secret" : "stays");
  };
  std::uint64_t epoch = 1;
  for (; epoch < 4'000; ++epoch) {
    const std::string name = name_of(random.below(1'000));
    const State state = with_text(epoch, name + std::string(random.below(300), '.'));
    ASSERT_TRUE(testing::put(*tables.at(random.below(2)), name, epoch, state));
  }
  for (std::uint64_t i = 0; i < 1'000; i += 2) {
    ASSERT_TRUE(testing::put(*tables[0], name_of(i), epoch, gone(epoch)));
  }
  const std::size_t states = tables[0]->list("").value().size();
  tidy_all({tables[0].get(), tables[1].get()});
  std::size_t rows = 0;
  StateFolder files{folder_.path()};
  files.view([&] {
    files.visit_names("", [&](const auto& /*name*/, const auto& found, const auto& /*damage*/) {
      rows += found.rows + found.file->names_with_stale_copies("", 1).size();
      return true;
    });
  });
  EXPECT_EQ(rows, states);
  EXPECT_EQ(files_with("secret"), "");
}

/// Each step is one commit or a few, and a process may end after any of them.
TEST_F(SweptFolder, RevivesNoCopyInAnyOrderOfMovesSweepsAndDeaths) {
  std::array tables{start(), start(), start()};
  base::Random random{1};
  std::string stored;
  for (std::uint64_t epoch = 1; epoch < 2'000; ++epoch) {
    auto& table = tables.at(random.below(3));
    if (table && random.chance(0.1)) {
      table.reset();
      continue;
    }
    if (!table) {
      table = start();
    } else if (random.chance(0.5)) {
      table->tidy();
    } else if (random.chance(0.4)) {
      stored = std::to_string(epoch);
      ASSERT_TRUE(testing::put(*table, "a", epoch, with_text(epoch, stored)));
    } else if (random.chance(0.3)) {
      stored = std::to_string(epoch);
      ASSERT_TRUE(table->set_fields("a", with_text(0, stored).fields).ok());
    } else {
      ASSERT_TRUE(random.chance(0.5) ? testing::put(*table, "a", epoch, gone(epoch))
                                     : table->erase("a").ok() != stored.empty());
      stored.clear();
    }
    ASSERT_EQ(base::as_text(table->read("a").value_or({}).fields), stored) << epoch;
  }
}

TEST_F(SweptFolder, FinishesTheWorkOfAKilledProcess) {
  for (std::uint64_t round = 0; round < 20; ++round) {
    const auto name_of = [&](int i) { return "secret" + std::to_string(i); };
    testing::ChildProcess child{[&](const auto& report) {
      const std::array tables{start(), start()};
      for (int i = 0; i < 20; ++i) {
        testing::put(*tables[0], name_of(i), 1, with_text(1, "old"));
        testing::put(*tables[1], name_of(i), 2, gone(2));
      }
      for (std::size_t step = 1; step < 5; ++step) {
        report('.');
        tables.at(step % 2)->tidy();
      }
    }};
    for (std::uint64_t i = 0; i <= round % 4; ++i) {
      ASSERT_EQ(child.next_report(), '.');
    }
    child.kill();
    const auto table = start();
    EXPECT_EQ(table->list("").value().size(), 0U);
    tidy_all({table.get()});
    EXPECT_EQ(files_with("secret"), "");
  }
}

TEST_F(SweptFolder, ShowsAStateWhileItMovesAndItsOlderCopiesAreRemoved) {
  const std::array tables{start(), start(), start()};
  ASSERT_TRUE(testing::put(*tables[0], "a", 1, with_text(1, "x")));
  std::atomic<std::uint64_t> epochs{1};
  std::vector<std::thread> movers;
  movers.reserve(tables.size());
  for (const auto& table : tables) {
    movers.emplace_back([&] {
      for (int i = 0; i < 500; ++i) {
        ASSERT_NE(testing::opened(*table, "a", ++epochs), "0:");
        table->tidy();
        const auto state = table->read("a");
        ASSERT_TRUE(state || state.error().code != base::Errc::not_found);
      }
    });
  }
  for (std::thread& mover : movers) {
    mover.join();
  }
  EXPECT_EQ(testing::opened(*tables[0], "a", ++epochs), "1:x key=x");
}

}  // namespace
}  // namespace troupe::store
