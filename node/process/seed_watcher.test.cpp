#include "node/process/seed_watcher.hpp"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <string>
#include <vector>

#include "store/testing/test_folder.hpp"

namespace troupe::node {
namespace {

using Addresses = std::vector<std::string>;

class SeedWatcherTest : public ::testing::Test {
 protected:
  void watch(Addresses seeds) {
    watcher.emplace(std::move(seeds), timers, clock,
                    [this](Addresses found) { all.push_back(std::move(found)); });
    watcher->start();
    timers.run_due(clock.now());
  }
  void write(const std::string& text) const { std::ofstream{path} << text; }
  void pass_interval() {
    clock.advance(SeedWatcher::interval);
    timers.run_due(clock.now());
  }

  const store::testing::TestFolder folder;
  const std::string path = folder.path() + "/seeds";
  base::ManualClock clock;
  actors::Timers timers;
  std::vector<Addresses> all;
  std::optional<SeedWatcher> watcher;
};

TEST_F(SeedWatcherTest, ReadsAFileAgain) {
  write("# the first two\ntcp://a:1\n\n tcp://b:1 \r\n");
  watch({"tcp://me:1", "file://" + path});
  write("tcp://c:1\n");
  pass_interval();
  pass_interval();
  EXPECT_EQ(all, (std::vector<Addresses>{{"tcp://me:1", "tcp://a:1", "tcp://b:1", "file://" + path},
                                         {"tcp://me:1", "tcp://c:1", "file://" + path}}));
}

TEST_F(SeedWatcherTest, ReadsLinesThatEndInCrButNoEndlessFile) {
  write("# two\rtcp://a:1\rtcp://b:1\r");
  watch({"file://" + path, "file:///dev/zero"});
  EXPECT_EQ(all, (std::vector<Addresses>{
                     {"tcp://a:1", "tcp://b:1", "file://" + path, "file:///dev/zero"}}));
}

TEST_F(SeedWatcherTest, ReadsShortAddresses) {
  write("a\n\tb:1, tcp://c  # two\n[::1]\ntcp://d : 1\n");
  watch({"file://" + path});
  EXPECT_EQ(all, (std::vector<Addresses>{{"tcp://a:7400", "tcp://b:1", "tcp://c:7400",
                                          "tcp://[::1]:7400", "tcp://d:1", "file://" + path}}));
}

// A node that knew only its own address would form a cluster alone.
TEST_F(SeedWatcherTest, NeverDropsASeedThatItCannotRead) {
  watch({"tcp://me:1", "file://" + path, "dns://name.invalid:1"});
  EXPECT_TRUE(all.empty());
}

TEST_F(SeedWatcherTest, KeepsTheLastAddressesOfAFileThatCannotBeRead) {
  write("tcp://a:1\n");
  watch({"file://" + path});
  std::filesystem::remove(path);
  pass_interval();
  for (const std::string text : {"", "# none\n", "b:1 c:1\n", "b c\n", "7400\n", "dns://b:1\n"}) {
    write(text);
    pass_interval();
  }
  EXPECT_EQ(all, (std::vector<Addresses>{{"tcp://a:1", "file://" + path}}));
}

}  // namespace
}  // namespace troupe::node
