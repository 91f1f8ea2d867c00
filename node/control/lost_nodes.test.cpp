#include "node/control/lost_nodes.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::node {
namespace {

class LostNodesTest : public ::testing::Test {
 protected:
  using State = registry::MemberState;

  static registry::Member life(const std::string& name, std::uint64_t incarnation, State state) {
    registry::Member member;
    member.id = {name, incarnation};
    member.state = state;
    return member;
  }
  void kill(const std::string& name, std::uint64_t incarnation = 1) {
    now += std::chrono::seconds{1};
    lost.note_down(life(name, incarnation, State::down), now);
  }
  void store(const registry::Settings& change) {
    registry::Settings settings = registry::settings_in(&record);
    for (const auto& [key, value] : change) {
      settings[key] = value;
    }
    std::erase_if(settings, [](const auto& setting) { return setting.second.empty(); });
    record.args = base::to_wire(settings);
    ++record.revision;
    lost.follow(&record);
  }
  /// As a node sees them that has started since, and has met none of them.
  [[nodiscard]] std::vector<std::string> stored() const {
    LostNodes later;
    later.follow(&record);
    std::vector<std::string> names;
    for (const control::LostNode& node : later.all({})) {
      names.push_back(node.name);
    }
    return names;
  }

  base::WallTime now{};
  registry::Record record;
  LostNodes lost;
};

TEST_F(LostNodesTest, ShowsANodeAtOnceAndStoresItOnce) {
  kill("n2");
  EXPECT_EQ(lost.all({}).size(), 1U);
  store(lost.change({}));
  EXPECT_EQ(stored(), std::vector<std::string>{"n2"});
  kill("n2");  // as a node that hears of it late
  lost.follow(&record);
  EXPECT_TRUE(lost.change({}).empty());
}

TEST_F(LostNodesTest, ForgetsOnlyANodeThatIsAMemberAgainOrHasLeft) {
  for (const char* name : {"back", "left", "joining", "unheard"}) {
    kill(name);
  }
  store(lost.change({}));
  store(lost.change({life("back", 2, State::up), life("left", 1, State::left),
                     life("joining", 2, State::joining), life("unheard", 1, State::suspect)}));
  EXPECT_EQ(stored(), (std::vector<std::string>{"joining", "unheard"}));
}

TEST_F(LostNodesTest, StoresNothingForAQuickRestart) {
  kill("n2");
  EXPECT_TRUE(lost.change({life("n2", 2, State::up)}).empty());
  EXPECT_TRUE(lost.is_empty());
}

TEST_F(LostNodesTest, ARemovedNodeStaysAwayWhileMembershipStillKnowsIt) {
  kill("n2");
  store(lost.change({}));
  store(lost.remove("n2"));
  EXPECT_TRUE(lost.change({life("n2", 1, State::down)}).empty());
  EXPECT_TRUE(stored().empty());
}

TEST_F(LostNodesTest, KeepsTheLatest) {
  kill("first");
  for (std::size_t number = 0; number < LostNodes::nodes_max; ++number) {
    kill("pod-" + std::to_string(number));
    store(lost.change({}));
  }
  EXPECT_EQ(stored().size(), LostNodes::nodes_max);
  EXPECT_EQ(stored().front(), "pod-0");
}

}  // namespace
}  // namespace troupe::node
