#include "registry/membership/detours.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/member.hpp"
#include "registry/store.hpp"

namespace troupe::registry {
namespace {

/// Five members, of which the oldest, n0, does not reach n1 and n2.
class TwoBrokenLinks : public ::testing::Test {
 protected:
  static constexpr std::size_t count = 5;

  TwoBrokenLinks() : ends(count, Detours{std::chrono::seconds{10}}) {
    for (std::uint64_t at = 0; at < count; ++at) {
      members.push_back({.id = {"n" + std::to_string(at), at + 1}, .state = MemberState::up});
      lives.push_back({.id = members.back().id});
    }
  }

  void last(int seconds) {
    for (int second = 0; second < seconds; ++second) {
      now += std::chrono::seconds{1};
      for (const std::size_t peer : {1U, 2U}) {
        ends.at(0).note_detour(members.at(peer).id, now);
        ends.at(peer).note_detour(members.at(0).id, now);
      }
    }
    for (std::size_t at = 0; at < count; ++at) {
      lives.at(at).presence.unreached = ends.at(at).report();
    }
  }
  std::string leavers() {
    std::string names;
    for (std::size_t at = 0; at < count; ++at) {
      const Member& self = members.at(at);
      names += ends.at(at).winners(self, members, lives, 0).empty() ? "" : self.id.name;
    }
    return names;
  }

  std::vector<Detours> ends;
  std::vector<Member> members;
  std::vector<Life> lives;
  base::TimePoint now{};
};

TEST_F(TwoBrokenLinks, ExpelTheirCommonEndAfterTheirTime) {
  last(10);
  EXPECT_EQ(leavers(), "");
  last(1);
  EXPECT_EQ(leavers(), "n0");
}

TEST_F(TwoBrokenLinks, ExpelNobodyIfTheirCommonEndDrains) {
  last(11);
  members.front().leaving = true;
  EXPECT_EQ(leavers(), "");
}

}  // namespace
}  // namespace troupe::registry
