#include "jobs/batch/followers.hpp"

#include <gtest/gtest.h>

#include <map>
#include <set>

#include "actors/durable/testing/fake_owner.hpp"

namespace troupe::node {
namespace {

using namespace std::chrono_literals;

class FollowersTest : public ::testing::Test {
 protected:
  actors::DeferredValues& values() { return owner.tables().get<actors::DeferredValues>(); }
  void go_on() { followers.go_on(values(), standing, owner.time.wall_now()); }
  void add(int count) {
    for (int i = 0; i < count; ++i) {
      owner.handle([&] { (void)followers.add(values(), std::to_string(i), standing, "1", {}); });
    }
  }
  /// Until nobody is asked any more.
  void answer_all() {
    owner.handle([&] { go_on(); });
    while (!open.empty()) {
      for (const auto& each : std::exchange(open, {})) {
        const std::string& name = each.first;
        ++told[name];
        const BatchNewsTaken answer{.needs_batch = needy.contains(name)};
        owner.handle(
            [&] { each.second(silent.contains(name) ? std::nullopt : std::optional{answer}); });
      }
    }
  }

  actors::testing::FakeOwner owner;
  BatchStanding standing;
  std::vector<std::pair<std::string, Followers::OnAnswer>> open;
  std::map<std::string, int> told;
  std::set<std::string> silent;
  std::set<std::string> needy;
  std::optional<Followers::Stored> stored;
  Followers followers{
      stored,
      {[this](const std::string& name, const BatchStanding& /*unused*/, Followers::OnAnswer take) {
         open.emplace_back(name, std::move(take));
       },
       [this] { go_on(); }}};
};

TEST_F(FollowersTest, OneThatIsSilentHoldsUpNoOtherAndIsToldAgain) {
  add(600);
  EXPECT_TRUE(followers.are_told());
  standing = {.state = BatchStanding::State::succeeded, .is_over = true};
  silent = {"300"};
  answer_all();
  EXPECT_EQ(told.size(), 600U);
  EXPECT_FALSE(followers.are_told());
  EXPECT_EQ(followers.next_time(), owner.time.wall_now() + Followers::pause_min);
  silent.clear();
  owner.run_for(Followers::pause_min);
  answer_all();
  EXPECT_TRUE(followers.are_told());
  EXPECT_EQ(std::tuple(told["0"], told["300"]), std::tuple(1, 2));
}

TEST_F(FollowersTest, OneThatNeedsTheBatchKeepsItWithoutBeingPolled) {
  add(2);
  standing = {.state = BatchStanding::State::succeeded, .is_over = true, .is_expiring = true};
  needy = {"1"};
  answer_all();
  EXPECT_EQ(followers.next_time(), owner.time.wall_now() + Followers::keeping_time);
  needy.clear();
  followers.hurry();
  answer_all();
  EXPECT_TRUE(followers.are_told());
}

}  // namespace
}  // namespace troupe::node
