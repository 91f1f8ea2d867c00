// Strangers attack a node's port. No member ends, and new nodes can still join.

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <csignal>
#include <cstdlib>
#include <iostream>
#include <map>

#include "cluster-tests/process/harness/cluster.hpp"
#include "cluster-tests/process/harness/frames.hpp"
#include "cluster-tests/process/harness/tcp.hpp"
#include "transport/frame.hpp"

namespace troupe::cluster_tests {
namespace {

using std::chrono::seconds;
using testing::HasSubstr;

constexpr std::uint64_t huge_incarnation = std::uint64_t{1} << 62U;

/// More than the tables of a node can hold.
int visits() {
  const char* given = std::getenv("TROUPE_VISITS");
  return given == nullptr ? 4'100 : std::atoi(given);
}

class Strangers : public testing::Test {
 protected:
  void SetUp() override {
    cluster_.keys.clear();  // with keys, no stranger gets past the handshake
    cluster_.start_nodes(2);
    ASSERT_EQ(cluster_.troupe({"spawn", "counter", "--name", "hits", "--node", "n2"}).exit_code, 0);
    ASSERT_EQ(cluster_.troupe({"send", "hits", "Increment", R"({"by": 5})"}).exit_code, 0);
    members_ = incarnations();
  }

  /// Each member's incarnation, as n1 sees it.
  std::map<std::string, std::int64_t> incarnations() {
    const Ran status = cluster_.troupe_at("n1", {"status", "-o", "json"});
    const cli::Value members = at(status.json(), "members");
    std::map<std::string, std::int64_t> all;
    for (std::size_t i = 0; i < size_of(members); ++i) {
      const cli::Value member = at(members, i);
      EXPECT_EQ(text_of(at(member, "state")), "up") << status.text();
      all[text_of(at(member, "name"))] = number_of(at(member, "incarnation"));
    }
    return all;
  }
  void expect_undisturbed() {
    EXPECT_EQ(incarnations(), members_);
    EXPECT_TRUE(cluster_.node("n1").is_running());
    EXPECT_TRUE(cluster_.node("n2").is_running());
    EXPECT_EQ(cluster_.troupe_at("n1", {"ask", "hits", "Get"}).out, "5\n") << "its state is kept";
  }
  /// Says a node's hello to n1, on a connection of its own; the answer.
  std::string say_hello(const std::string& name, std::uint64_t incarnation,
                        const std::string& address) {
    Tcp stranger = zmtp::connect(cluster_.host(), cluster_.port("n1"));
    EXPECT_TRUE(stranger.send(zmtp::message(frames::node_hello(name, incarnation, address))));
    return zmtp::receive(stranger);
  }
  void expect_newcomers_are_let_in() {
    const base::TimePoint begun = now();
    EXPECT_EQ(cluster_.troupe_at("n1", {"ask", "hits", "Get"}).out, "5\n");
    cluster_.start("n3", {"--seeds", cluster_.address("n1")});
    cluster_.wait_for_nodes(3);
    const Ran spawned =
        cluster_.troupe_at("n1", {"spawn", "counter", "--name", "new", "--node", "n3"});
    EXPECT_EQ(spawned.exit_code, 0) << spawned.text();
    EXPECT_EQ(cluster_.troupe_at("n1", {"ask", "new", "Get"}).out, "0\n");
    std::cout << "a new client and a new node were let in after "
              << std::chrono::duration<double>{now() - begun}.count() << " s\n";
  }

  Cluster cluster_;
  std::map<std::string, std::int64_t> members_;
};

TEST_F(Strangers, DoNotReplaceAMemberByClaimingItsName) {
  const std::string nowhere = "tcp://127.0.0.1:1";
  const std::string answer = say_hello("n2", huge_incarnation, nowhere);
  EXPECT_EQ(answer.substr(0, 1), std::string{frames::refuse_kind});
  EXPECT_THAT(answer, HasSubstr("is in use"));
  EXPECT_THAT(answer, HasSubstr(cluster_.address("n2")));
  expect_undisturbed();

  // Nor do they keep the name from its node while that is away.
  cluster_.node("n2").signal(SIGKILL);
  ASSERT_EQ(cluster_.node("n2").wait(seconds{10}), 128 + SIGKILL);
  (void)say_hello("n2", huge_incarnation, nowhere);
  cluster_.start("n2");
  cluster_.wait_for_nodes(2);
  (void)say_hello("n2", huge_incarnation + 1, nowhere);
  EXPECT_GT(incarnations().at("n2"), members_.at("n2"));
  EXPECT_LT(incarnations().at("n2"), static_cast<std::int64_t>(huge_incarnation));
}

TEST_F(Strangers, WithAMembersNameAreRefused) {
  cluster_.start("n3");
  cluster_.wait_for_nodes(3);
  members_ = incarnations();
  // n1 and n2 are the seeds of all, n3 is known by hearsay only: its twin meets others first.
  for (const std::string name : {"n2", "n3"}) {
    Process& twin = cluster_.start("n5", {"--name", name});
    EXPECT_TRUE(twin.wait_for_text(Stream::errors, "is in use", seconds{20})) << name;
    EXPECT_THAT(twin.text(Stream::errors), HasSubstr(cluster_.address(name)));
    expect_undisturbed();
    EXPECT_TRUE(cluster_.node("n3").is_running());
  }
}

TEST_F(Strangers, CannotEndMembersByRefusingThem) {
  const std::string n1 = "n1#" + std::to_string(members_.at("n1"));
  const std::vector<std::pair<std::string, std::string>> refusals{
      {"refused", n1 + " was replaced"},
      {"refused", n1 + " was declared down; it can only come back by a restart"},
      {"stale_incarnation", n1 + " was declared down"},
      {"already_exists", "the name \"n1\" is in use by the node at tcp://127.0.0.1:1"},
      {"cluster_mismatch", "this is another cluster"},
      {"version_mismatch", "no common version"},
      {"limit_exceeded", "too many"},
      {"closed", "the cluster has ended"},
      {"internal", ""},
      {"", "bye"}};
  for (std::size_t i = 0; i < refusals.size(); ++i) {
    TcpListener own{cluster_.host()};
    const std::string address = "tcp://" + cluster_.host() + ":" + std::to_string(own.port());
    EXPECT_EQ(say_hello("x" + std::to_string(i), 1, address).substr(0, 1),
              std::string{frames::welcome_kind});
    Tcp dialled = zmtp::accept(own);
    ASSERT_TRUE(dialled.is_open()) << "who says hello is dialled";
    EXPECT_EQ(zmtp::receive(dialled).substr(0, 1), std::string{frames::hello_kind});
    const auto& [code, text] = refusals[i];
    EXPECT_TRUE(dialled.send(zmtp::message(frames::refuse(code, text, huge_incarnation))));
    EXPECT_TRUE(dialled.wait_for_close()) << "n1 has read " << code;
  }
  expect_undisturbed();
}

TEST_F(Strangers, WithManyNamesKeepNoNodeOut) {
  for (int i = 0; i < visits(); ++i) {
    const std::string nowhere =
        "tcp://" + cluster_.host() + ":" + std::to_string(30'000 + i % 9'999);
    ASSERT_NE(say_hello("x" + std::to_string(i), 1, nowhere), "") << i;
  }
  expect_newcomers_are_let_in();
}

TEST_F(Strangers, ThatReconnectOftenKeepNoNodeOut) {
  const std::string nowhere = "tcp://" + cluster_.host() + ":30000";
  for (int life = 1; life <= visits(); ++life) {
    ASSERT_NE(say_hello("x", static_cast<std::uint64_t>(life), nowhere), "") << life;
  }
  expect_newcomers_are_let_in();
}

TEST_F(Strangers, WithUnfinishedFramesTakeLittleMemoryAndAreCut) {
  const std::size_t before = cluster_.node("n1").memory_bytes();
  std::vector<Tcp> strangers;
  for (int i = 0; i < 50; ++i) {
    Tcp& stranger = strangers.emplace_back(zmtp::connect(cluster_.host(), cluster_.port("n1")));
    constexpr std::size_t longest = transport::frame_bytes_max;
    (void)stranger.send(zmtp::long_header(longest) + std::string(longest - 1, 'x'));
  }
  std::size_t most = 0;
  for (Tcp& stranger : strangers) {
    most = std::max(most, cluster_.node("n1").memory_bytes());
    EXPECT_TRUE(stranger.wait_for_close());
  }
  const std::size_t grown = most > before ? most - before : 0;
  std::cout << "50 unfinished frames: +" << grown / 1'000'000 << " MB\n";
  EXPECT_LE(grown, 20'000'000U);
  expect_undisturbed();
}

TEST(Clock, ThatWentBackDoesNotPreventAJoin) {
  Cluster cluster;
  cluster.start("n1");
  cluster.start("n2");
  // The life before had a number of the year 2100, as after a clock that was ahead.
  constexpr std::int64_t ahead = 4'102'444'800'000;
  cluster.write_file("n3.data/incarnation", std::to_string(ahead));
  cluster.start("n3");
  cluster.wait_for_nodes(3);
  const auto incarnation = [&] {
    const Ran status = cluster.troupe_at("n3", {"status", "-o", "json"});
    return number_of(at(find_in(at(status.json(), "members"), "name", "n3"), "incarnation"));
  };
  const std::int64_t before = incarnation();
  ASSERT_GT(before, ahead);

  for (const int signal : {SIGKILL, SIGTERM}) {
    cluster.node("n3").signal(signal);
    ASSERT_TRUE(cluster.node("n3").wait(seconds{30}).has_value());
    cluster.start("n3", {"--data", ""});
    cluster.wait_for_nodes(3);
    EXPECT_GT(incarnation(), before);
  }
}

TEST(Advertised, AddressThatCannotBeReachedIsReported) {
  Cluster cluster;
  cluster.start("n1");
  cluster.start("n2");
  cluster.wait_for_nodes(2);
  const std::string wrong = "tcp://" + cluster.host() + ":9";
  Process& node = cluster.start("n3", {"--advertise", wrong});
  ASSERT_TRUE(node.wait_for_text(Stream::errors, "cannot reach", seconds{30}));
  EXPECT_THAT(node.text(Stream::errors), HasSubstr("advertise " + wrong));
}

}  // namespace
}  // namespace troupe::cluster_tests
