// A cluster with keys, as its users make it.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <iostream>

#include "cluster-tests/process/harness/cluster.hpp"
#include "cluster-tests/process/harness/frames.hpp"
#include "cluster-tests/process/harness/tcp.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

class Keys : public testing::Test {
 protected:
  void change(Words words) {
    words.insert(words.begin(), "keys");
    const Ran ran = cluster_.troupe(words);
    ASSERT_EQ(ran.exit_code, 0) << ran.text();
  }
  /// Runs a command with the key of this name.
  Ran run_as(const std::string& name, Words words) {
    words.insert(words.end(), {"--keys", cluster_.keys + "/" + name + ".key"});
    return cluster_.troupe(words);
  }

  Cluster cluster_;
};

TEST_F(Keys, GiveEachClientItsRole) {
  cluster_.start_nodes(3);
  change({"add", "user", "operate"});
  change({"add", "watcher", "observe"});  // last, because only this one is awaited below
  ASSERT_EQ(cluster_.troupe({"spawn", "counter", "--name", "hits"}).exit_code, 0);
  // The nodes may need a moment to read the list.
  Ran status = run_as("watcher", {"status"});
  for (const base::TimePoint end = now() + seconds{10}; status.exit_code != 0 && now() < end;) {
    status = run_as("watcher", {"status"});
  }
  EXPECT_EQ(status.exit_code, 0) << status.text();

  const Ran denied = run_as("watcher", {"ask", "hits", "Get"});
  EXPECT_EQ(denied.exit_code, 77) << denied.text();
  EXPECT_THAT(denied.err, HasSubstr("needs a key with the role operate"));
  EXPECT_EQ(run_as("user", {"ask", "hits", "Get"}).out, "0\n");
  EXPECT_EQ(run_as("user", {"node", "drain", "n3"}).exit_code, 77);
  EXPECT_EQ(run_as("admin", {"node", "drain", "n3"}).exit_code, 0);
}

TEST_F(Keys, EndConnectionsWhenTheyAreRevoked) {
  change({"add", "watcher", "observe"});
  const std::string own = cluster_.folder() + "/own";
  std::filesystem::create_directory(own);
  for (const std::string file : {"/cluster.pub", "/watcher.key"}) {
    std::filesystem::copy_file(cluster_.keys + file, own + file);
  }
  cluster_.start_nodes(1, {"--log-level", "debug"});
  const std::size_t mark = cluster_.log_mark("n1");
  const auto waiting = cluster_.begin(
      {"wait", "--for", "nodes=9", "--timeout", "60s", "--keys", own + "/watcher.key"});
  ASSERT_TRUE(cluster_.node("n1").wait_for_text(Stream::errors, "client cli-", seconds{20}, mark));
  const base::TimePoint revoked = now();
  change({"revoke", "watcher"});
  const Ran ran = Cluster::finish(*waiting);
  EXPECT_EQ(ran.exit_code, 77) << ran.text();
  std::cout << "the connection ended after "
            << std::chrono::duration<double>{now() - revoked}.count() << " s\n";
}

TEST_F(Keys, KeepANodesNameForItsOwnKey) {
  change({"add", "n1", "member"});
  change({"add", "n2", "member"});
  cluster_.start_nodes(2);
  cluster_.start("n3");
  cluster_.wait_for_nodes(3);
  change({"revoke", "cluster"});
  EXPECT_TRUE(cluster_.wait_for_down("n1", "n3", 0)) << "it has no key of its own";
  // The others go on with new keys.
  ASSERT_EQ(
      cluster_.troupe_at("n1", {"spawn", "counter", "--name", "hits", "--node", "n2"}).exit_code,
      0);
  const std::size_t mark = cluster_.log_mark("n1");
  change({"rotate", "n2"});
  EXPECT_TRUE(
      cluster_.node("n1").wait_for_text(Stream::errors, "keys have changed", seconds{20}, mark));
  EXPECT_EQ(cluster_.troupe_at("n1", {"ask", "hits", "Get", "--timeout", "20s"}).out, "0\n");
  EXPECT_THAT(cluster_.node("n1").text(Stream::errors).substr(mark), Not(HasSubstr(" is down: ")));
}

TEST_F(Keys, ThatAreMissingOrWrongAreExplained) {
  cluster_.start("n1");
  cluster_.wait_for_nodes(1);
  const std::string own = cluster_.keys;
  const auto why = [&](const Words& words) {
    const Ran ran = cluster_.troupe(words);
    EXPECT_EQ(ran.exit_code, 77) << ran.text();
    return ran.err;
  };
  cluster_.keys.clear();
  EXPECT_THAT(why({"status"}), HasSubstr("--keys"));
  const std::string other = cluster_.folder() + "/other";
  ASSERT_EQ(cluster_.troupe({"keys", "init", "--keys", other}).exit_code, 0);
  EXPECT_THAT(cluster_.troupe({"status", "--keys", other}).err, HasSubstr("another cluster.key"));
  EXPECT_EQ(cluster_.troupe({"status", "--keys", own}).exit_code, 0);
  const Ran missing = cluster_.trouped({"--keys", cluster_.folder() + "/nowhere"});
  EXPECT_EQ(missing.exit_code, 78) << missing.text();
  EXPECT_THAT(missing.err, HasSubstr("troupe keys init"));
}

}  // namespace
}  // namespace troupe::cluster_tests
