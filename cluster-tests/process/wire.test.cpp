// Numbered messages between two nodes: each accepted one arrives once and in order.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <iostream>

#include "cluster-tests/process/harness/cluster.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using testing::HasSubstr;
using testing::Not;

class Wire : public testing::Test {
 protected:
  void SetUp() override {
    if (!cluster_.network().why_not().empty()) {
      GTEST_SKIP() << cluster_.network().why_not();
    }
    cluster_.start_nodes(2, {"--load", TROUPE_TEST_STREAM});
  }

  void spawn(const std::string& kind, const std::string& name, const std::string& node,
             const std::string& args = "{}") {
    Words words{"spawn", kind, "--name", name, "--node", node};
    if (kind == "reader") {
      words.insert(words.end(), {"--args", args});
    }
    const Ran spawned = cluster_.troupe(words);
    ASSERT_EQ(spawned.exit_code, 0) << spawned.text();
  }
  /// Begins to write to a reader on the other node.
  std::unique_ptr<Process> write(const std::string& from, const std::string& reader,
                                 std::size_t count, const std::string& more = "") {
    spawn("writer", "to-" + reader, from);
    return cluster_.begin({"-s", cluster_.address(from), "ask", "to-" + reader, "Write",
                           R"({"to": ")" + reader + R"(", "count": )" + std::to_string(count) +
                               more + "}",
                           "--timeout", "1h"});
  }
  static void expect_whole(Process& writing, std::size_t count) {
    const Ran ran = Cluster::finish(writing, hours{1});
    ASSERT_EQ(ran.exit_code, 0) << ran.text();
    const auto expected = static_cast<std::int64_t>(count);
    EXPECT_EQ(number_of(at(ran.json(), "accepted")), expected) << ran.out;
    EXPECT_EQ(number_of(at(ran.json(), "received")), expected) << ran.out;
    EXPECT_EQ(number_of(at(ran.json(), "wrong")), 0) << ran.out;
  }

  Cluster cluster_{2};
};

TEST_F(Wire, LosesNothingWhileConnectionsAreReset) {
  const std::size_t count = requests_or(1'000'000);
  spawn("reader", "fast", "n2");
  spawn("reader", "back", "n1");
  spawn("reader", "slow", "n2", R"({"pause_after": 50})");
  const auto fast = write("n1", "fast", count);
  const auto back = write("n2", "back", count);
  const auto slow = write("n1", "slow", count / 10);
  std::size_t resets = 0;
  for (Process* writing : {fast.get(), back.get(), slow.get()}) {
    while (!writing->wait(milliseconds{500})) {
      resets += cluster_.network().reset(1, 2) > 0 ? 1 : 0;
    }
  }
  EXPECT_GT(resets, 0U);
  expect_whole(*fast, count);
  expect_whole(*back, count);
  expect_whole(*slow, count / 10);
  for (const std::string node : {"n1", "n2"}) {
    EXPECT_THAT(cluster_.node(node).text(Stream::errors), Not(HasSubstr(" is down")));
  }
  std::cout << 2 * count + count / 10 << " messages, " << resets << " resets: all arrived once\n";
}

TEST_F(Wire, KeepsItsConnectionsInAFloodThatFillsFrames) {
  const std::size_t count = requests_or(100'000);
  spawn("reader", "fast", "n2");
  expect_whole(*write("n1", "fast", count, R"(, "bytes": 1000, "more_bytes": 2000)"), count);
  EXPECT_THAT(cluster_.node("n1").text(Stream::errors), Not(HasSubstr(" broke: ")));
}

TEST_F(Wire, ServesOthersWhileAReaderIsStuck) {
  spawn("reader", "stuck", "n2", R"({"pause_after": 1, "pause_ms": 3600000})");
  spawn("reader", "fast", "n2");
  const std::size_t count = requests_or(1'000'000);
  const auto stuck = write("n1", "stuck", count);
  const auto fast = write("n1", "fast", count);
  expect_whole(*fast, count);
  EXPECT_TRUE(stuck->is_running());
}

}  // namespace
}  // namespace troupe::cluster_tests
