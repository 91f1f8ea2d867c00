#include "node/process/node_keys.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <stdlib.h>

#include <filesystem>
#include <fstream>
#include <vector>

namespace troupe::node {
namespace {

using ::testing::HasSubstr;
using transport::AllowList;
using transport::KeyFolder;
using transport::KeyPair;
using transport::Keys;
using transport::Role;

/// Remembers the keys that it gets.
class FakeTransport final : public transport::Transport {
 public:
  base::Result<void> start(transport::Identity, transport::FrameSink&) override { return {}; }
  [[nodiscard]] std::string address() const override { return {}; }
  void connect(const std::string&) override {}
  void disconnect(const base::NodeId&, const std::string&) override {}
  void set_roster(transport::Roster) override {}
  void set_keys(Keys keys) override { all.push_back(std::move(keys)); }
  void rejoin(std::uint64_t) override {}
  void stop(std::uint32_t) override {}

  std::vector<Keys> all;
};

class NodeKeysTest : public ::testing::Test {
 protected:
  NodeKeysTest() {
    std::string pattern = std::filesystem::temp_directory_path() / "troupe-keys-XXXXXX";
    EXPECT_NE(::mkdtemp(pattern.data()), nullptr);
    folder = KeyFolder{pattern};
  }
  ~NodeKeysTest() override { std::filesystem::remove_all(folder.path()); }

  void pass_interval() {
    clock.advance(NodeKeys::interval);
    timers.run_due(clock.now());
  }

  base::ManualClock clock;
  actors::Timers timers;
  FakeTransport transport;
  KeyFolder folder{""};
  const KeyPair cluster = transport::make_key_pair();
  const AllowList allowed{{{cluster.public_key, Role::member, "*"}}};
};

TEST_F(NodeKeysTest, AreReadAgainWhenTheFilesChange) {
  ASSERT_TRUE(folder.write_key("cluster", cluster).ok());
  ASSERT_TRUE(folder.write_allowed(allowed).ok());
  NodeKeys keys{folder.path(), "n1"};
  ASSERT_TRUE(keys.usable().ok()) << keys.usable().error().text();
  EXPECT_EQ(keys.cluster(), cluster);
  keys.watch(transport, timers, clock);
  ASSERT_EQ(transport.all, (std::vector<Keys>{{cluster, allowed}}));

  pass_interval();
  EXPECT_EQ(transport.all.size(), 1U) << "nothing has changed";
  const KeyPair own = transport::make_key_pair();
  ASSERT_TRUE(folder.write_key("n1", own).ok());
  const AllowList other{{{own.public_key, Role::member, "n1"}}};
  ASSERT_TRUE(folder.write_allowed(other).ok());
  pass_interval();
  ASSERT_EQ(transport.all.size(), 2U);
  EXPECT_EQ(transport.all[1], (Keys{own, other}));

  std::ofstream{folder.path() + "/allow"} << "nonsense\n";
  pass_interval();
  EXPECT_EQ(transport.all.size(), 2U) << "the old ones stay";
  ASSERT_TRUE(folder.write_allowed({}).ok());
  pass_interval();
  EXPECT_EQ(transport.all.size(), 2U) << "an empty file does not part the nodes";
  ASSERT_TRUE(folder.write_allowed(allowed).ok());
  pass_interval();
  EXPECT_EQ(transport.all.size(), 3U);
}

TEST_F(NodeKeysTest, LoseARemovedKeyWhicheverFileIsIgnored) {
  const AllowList with_ada{{allowed.keys().front(), {std::string(40, 'a'), Role::admin, "ada"}}};
  const AllowList with_eve{{allowed.keys().front(), {std::string(40, 'e'), Role::admin, "eve"}}};
  ASSERT_TRUE(folder.write_key("cluster", cluster).ok());
  ASSERT_TRUE(folder.write_allowed(with_ada).ok());
  NodeKeys keys{folder.path(), "n1"};
  keys.watch(transport, timers, clock);
  for (const std::string file : {"/allow", "/n1.key", "/rotation.pub"}) {
    ASSERT_TRUE(folder.write_allowed(with_eve).ok());
    std::ofstream{folder.path() + file, std::ios::app}.close();
    std::filesystem::permissions(folder.path() + file, std::filesystem::perms{0664});
    pass_interval();
    EXPECT_EQ(transport.all.back(), (Keys{cluster, file == "/allow" ? allowed : with_eve})) << file;
    EXPECT_THAT(keys.ignored(), HasSubstr(file));

    std::filesystem::remove(folder.path() + file);
    ASSERT_TRUE(folder.write_allowed(with_ada).ok());
    pass_interval();
    EXPECT_EQ(transport.all.back().allowed, with_ada);
    EXPECT_EQ(keys.ignored(), "");
  }
  ASSERT_TRUE(folder.write_key("cluster", transport::make_key_pair()).ok());
  pass_interval();
  EXPECT_THAT(keys.ignored(), HasSubstr("cluster.key has changed"));
}

TEST_F(NodeKeysTest, NeverBecomeThoseOfAClientWithTheNodesName) {
  const KeyPair worker = transport::make_key_pair();
  ASSERT_TRUE(folder.write_key("cluster", cluster).ok());
  ASSERT_TRUE(folder.write_key("n1", worker).ok());
  const AllowList both{{allowed.keys().front(), {worker.public_key, Role::work, "n1", {"pool"}}}};
  ASSERT_TRUE(folder.write_allowed(both).ok());
  NodeKeys keys{folder.path(), "n1"};
  keys.watch(transport, timers, clock);
  ASSERT_TRUE(folder.write_allowed(allowed).ok());  // by hand, so the file stays
  pass_interval();
  pass_interval();
  EXPECT_EQ(transport.all, (std::vector<Keys>{{cluster, both}, {cluster, allowed}}));
  EXPECT_THAT(keys.own_file(), ::testing::EndsWith("/cluster.key"));
}

TEST_F(NodeKeysTest, AreNotNeeded) {
  NodeKeys keys{"", "n1"};
  EXPECT_TRUE(keys.usable().ok());
  keys.watch(transport, timers, clock);
  EXPECT_TRUE(transport.all.empty());
  EXPECT_EQ(timers.size(), 0U);
}

TEST_F(NodeKeysTest, SayHowToMakeThem) {
  const NodeKeys keys{folder.path(), "n1"};
  ASSERT_FALSE(keys.usable().ok());
  EXPECT_THAT(keys.usable().error().context, HasSubstr("troupe keys init"));
}

}  // namespace
}  // namespace troupe::node
