#include "node/names/cluster_store.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <future>
#include <memory>
#include <string>
#include <thread>

#include "registry/options.hpp"
#include "store/process_lock.hpp"

namespace troupe::node {
namespace {

namespace fs = std::filesystem;

class ClusterStoreTest : public ::testing::Test {
 protected:
  void SetUp() override {
    std::string pattern = (fs::temp_directory_path() / "troupe-XXXXXX").string();
    ASSERT_NE(::mkdtemp(pattern.data()), nullptr);
    folder = pattern;
  }
  void TearDown() override { fs::remove_all(folder); }

  /// A process with this data folder.
  std::unique_ptr<ClusterStore> start(const std::string& data, const std::string& where = {}) {
    return std::make_unique<ClusterStore>(
        ClusterStore::Options{.where = where.empty() ? "" : folder + where,
                              .data = data.empty() ? "" : folder + data,
                              .cluster = "shop",
                              .seed = ++seeds},
        clock);
  }
  static bool reaches(ClusterStore& process, const registry::StoreId& store) {
    process.remember(store);
    return process.open_names(store, {"n", 1}) != nullptr && process.open_states(store).ok();
  }

  base::SteadyClock clock;
  std::string folder;
  /// A seed names a temporary store, and other processes run these tests at the same time.
  std::uint64_t seeds = static_cast<std::uint64_t>(::getpid()) << 16U;
};

TEST_F(ClusterStoreTest, IsTheSameForAllWithOneFolder) {
  const auto one = start("/a", "/store");
  const auto two = start("/b", "/store");
  EXPECT_TRUE(one->usable().ok());
  EXPECT_EQ(one->own(), two->own());
  EXPECT_NE(one->own(), start("/c")->own());
}

TEST_F(ClusterStoreTest, IsFoundedOnceByNodesThatStartTogetherWithOneSeed) {
  for (int round = 0; round < 50; ++round) {
    const std::string place = folder + "/" + std::to_string(round);
    const auto open = [&](registry::StoreId& own) {
      const ClusterStore store{{.where = place, .data = {}, .cluster = "shop", .seed = 7}, clock};
      EXPECT_TRUE(store.usable().ok());
      own = store.own();
    };
    registry::StoreId one;
    registry::StoreId two;
    std::thread other{[&] { open(two); }};
    open(one);
    other.join();
    EXPECT_EQ(one, two);
  }
}

TEST_F(ClusterStoreTest, IsTheLastOneAfterARestart) {
  const auto founder = start("/a");
  const auto other = start("/b");
  EXPECT_NE(founder->own(), other->own());
  EXPECT_TRUE(reaches(*other, founder->own()));
  EXPECT_EQ(start("/a")->own(), founder->own());
  EXPECT_EQ(start("/b")->own(), founder->own());
  fs::remove_all(founder->own().folder);
  EXPECT_EQ(start("/b")->usable().error().code, base::Errc::refused);
}

TEST_F(ClusterStoreTest, TakesAFailedReadOfItsIdentityForNoDamage) {
  const auto here = start("/a");
  const std::string id = here->own().folder + "/id";
  fs::remove(id);
  fs::create_directory(id);  // it can be opened, but each read fails
  EXPECT_TRUE(reaches(*here, here->own()));
  EXPECT_EQ(start("/a")->usable().error().code, base::Errc::unavailable);
}

TEST_F(ClusterStoreTest, IsNotReachedIfItsFolderHasAnother) {
  const auto here = start("/a");
  registry::StoreId elsewhere = here->own();
  ++elsewhere.number;  // the same path on another machine
  EXPECT_EQ(here->open_names(elsewhere, {"n", 1}), nullptr);
  EXPECT_EQ(here->open_states(elsewhere).error().code, base::Errc::unavailable);
}

TEST_F(ClusterStoreTest, AnswersOnlyWhenLeasesFromBeforeAStartOfTheMachineAreOver) {
  base::ManualClock since_start;
  ClusterStore process{{.where = folder, .data = {}, .cluster = "shop"}, since_start};
  const auto names = process.open_names(process.own(), {"n1", 1});
  std::promise<void> answered;
  names->ask({"n1", 1}, {.number = 1}, [](const registry::StoreAnswer&) { FAIL(); });
  while (names->problem().empty()) {
    std::this_thread::yield();
  }
  since_start.advance(registry::NamesOptions{}.takeover_after);
  names->ask({"n1", 1}, {.number = 1}, [&](const registry::StoreAnswer&) { answered.set_value(); });
  answered.get_future().wait();
}

TEST_F(ClusterStoreTest, WaitsForItsLongestLeaseAfterAStartOfTheMachine) {
  using std::chrono::seconds;
  const auto answers = [&](base::Duration since_start, base::Duration lease) {
    base::ManualClock machine;
    machine.advance(since_start);
    ClusterStore process{{.where = folder, .data = {}, .cluster = "shop"}, machine};
    std::atomic<bool> is_answered{false};
    const auto names = process.open_names(process.own(), {"n1", 1});
    names->ask({"n1", 1}, {.number = 1, .lease = lease},
               [&](const registry::StoreAnswer&) { is_answered = true; });
    while (!is_answered && names->problem().empty()) {
      std::this_thread::yield();
    }
    return is_answered.load();
  };
  ASSERT_TRUE(answers(seconds{4}, seconds{20}));
  EXPECT_FALSE(answers(seconds{21}, seconds{1}));
  EXPECT_TRUE(answers(seconds{22}, seconds{1}));
}

TEST_F(ClusterStoreTest, TellsOnlyWhichDatabaseItUses) {
  const auto id = [&](const std::string& where) {
    const ClusterStore process{{.where = where, .data = {}, .cluster = "shop"}, clock};
    EXPECT_TRUE(process.usable().ok()) << where;
    return process.own();
  };
  const registry::StoreId plain = id("postgresql://me:secret@db:5432/troupe?sslmode=require");
  EXPECT_EQ(plain.folder, "PostgreSQL, db:5432/troupe");
  EXPECT_EQ(id("postgres://db/troupe?port=5432&user=you&password=secret").folder, plain.folder);
  EXPECT_NE(id("postgresql://other:5432/troupe").folder, plain.folder);
  EXPECT_EQ(id("postgresql:///troupe?host=/run/postgresql").folder,
            "PostgreSQL, /run/postgresql/troupe");
  const ClusterStore wrong{{.where = "postgresql://db/troupe?no=1", .data = {}, .cluster = "shop"},
                           clock};
  EXPECT_EQ(wrong.usable().error().code, base::Errc::invalid_argument);
}

TEST_F(ClusterStoreTest, TellsThatItsFolderCannotBeWritten) {
  const auto lost = start("", "/none\x01/" + std::string(300, 'x'));
  EXPECT_EQ(lost->usable().error().code, base::Errc::unavailable);
}

TEST_F(ClusterStoreTest, DeletesATemporaryFolderWhenNobodyUsesIt) {
  auto founder = start("");
  const std::string temporary = founder->own().folder;
  {
    const auto names = founder->open_names(founder->own(), {"n1", 1});
    const auto lock = store::ProcessLock::take(temporary + "/names/n2.1.lock");
    ASSERT_TRUE(lock.ok()) << lock.error().text();
    founder.reset();
    EXPECT_TRUE(fs::exists(temporary));
  }
  fs::remove_all(temporary);
  founder = start("");
  const std::string unused = founder->own().folder;
  founder.reset();
  EXPECT_FALSE(fs::exists(unused));
}

TEST_F(ClusterStoreTest, KeepsStatesInATemporaryFolderOnlyIfThatWasAskedFor) {
  const auto unasked = start("");
  const auto joiner = start("");
  EXPECT_NE(joiner->open_names(unasked->own(), {"n", 1}), nullptr);
  EXPECT_EQ(joiner->open_states(unasked->own()).error().code, base::Errc::refused);

  const ClusterStore asked{{.where = "temporary:", .data = {}, .cluster = "shop", .seed = ++seeds},
                           clock};
  EXPECT_TRUE(registry::is_temporary(asked.own()));
  EXPECT_TRUE(reaches(*joiner, asked.own()));
}

}  // namespace
}  // namespace troupe::node
