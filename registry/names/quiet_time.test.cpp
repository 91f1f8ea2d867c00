#include "registry/names/quiet_time.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::registry {
namespace {

using namespace std::chrono_literals;

class QuietTimeTest : public ::testing::Test {
 protected:
  /// Replaces an earlier life of that name.
  base::NodeId join(const std::string& name) {
    std::erase_if(members, [&name](const auto& each) { return each.first.name == name; });
    Member member;
    member.id = {name, ++lives};
    member.state = MemberState::up;
    members[member.id] = member;
    quiet.restart(now, {});
    pass(0s);
    return member.id;
  }
  void pass(base::Duration time) {
    now += time;
    std::vector<Member> staying;
    staying.reserve(members.size());
    for (const auto& [id, member] : members) {
      staying.push_back(member);
    }
    (void)quiet.follow(staying, members, now);
  }
  /// Returns the last life.
  base::NodeId restart_each_8_s(int times) {
    base::NodeId life;
    for (int i = 0; i < times; ++i) {
      life = join("looper");
      pass(8s);
    }
    return life;
  }

  QuietTime quiet{10s};
  base::TimePoint now = base::TimePoint{} + 1h;
  std::map<base::NodeId, Member> members;
  std::uint64_t lives = 0;
};

TEST_F(QuietTimeTest, EndsAfterTheLastChange) {
  (void)join("n1");
  pass(9s);
  (void)join("n2");
  pass(9s);
  EXPECT_FALSE(quiet.is_over(now));
  EXPECT_TRUE(quiet.is_over(now + 1s));
  EXPECT_TRUE(quiet.left_out().empty());
}

TEST_F(QuietTimeTest, EndsAfterAMinuteWithoutTheNodeInACrashLoop) {
  (void)join("n1");
  (void)restart_each_8_s(7);
  EXPECT_FALSE(quiet.is_over(now));
  const base::NodeId life = restart_each_8_s(2);
  EXPECT_TRUE(quiet.is_over(now));
  EXPECT_EQ(quiet.left_out(), std::set{life});
}

TEST_F(QuietTimeTest, CountsNoNodeThatBecameASuspectWhileItWasYoung) {
  const base::NodeId life = restart_each_8_s(9);
  members.at(life).state = MemberState::suspect;
  const base::NodeId other = join("n2");
  pass(5s);
  EXPECT_EQ(quiet.left_out(), (std::set{life, other}));
}

TEST_F(QuietTimeTest, BeginsAnewOnceItWasQuiet) {
  (void)restart_each_8_s(9);
  pass(2s);
  EXPECT_TRUE(quiet.left_out().empty());
  (void)join("n2");
  EXPECT_FALSE(quiet.is_over(now));
}

}  // namespace
}  // namespace troupe::registry
