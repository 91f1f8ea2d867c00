#include "registry/membership/unjoined_nodes.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "registry/store.hpp"

namespace troupe::registry {
namespace {

using std::chrono::seconds;

class UnjoinedNodesOfANode : public ::testing::Test {
 protected:
  void add(const std::string& name, std::uint64_t incarnation, std::uint32_t members) {
    answer_.lives.push_back(
        {.id = {name, incarnation}, .presence = {members == 0 ? "" : "tcp://" + name, members}});
  }
  void look(int times, bool do_lives_renew, base::Duration pause = seconds{1}) {
    for (; times > 0; --times) {
      for (Life& life : answer_.lives) {
        life.renewals += do_lives_renew ? 1 : 0;
      }
      now_ += pause;
      unjoined_.on_answer(answer_, [this](const base::NodeId&) { return tie_; }, now_);
    }
  }

  const base::NodeId self_{"self", 5};
  UnjoinedNodes unjoined_{self_, "tcp://self", seconds{10}};
  StoreAnswer answer_;
  UnjoinedNodes::Reachability tie_ = UnjoinedNodes::Reachability::none;
  base::TimePoint now_;
};

TEST_F(UnjoinedNodesOfANode, AreDialledOnlyOnceTheyRenew) {
  add("a", 1, 1);
  look(2, false);
  EXPECT_FALSE(unjoined_.is_store_free());
  look(1, false);
  EXPECT_TRUE(unjoined_.is_store_free());
  EXPECT_TRUE(unjoined_.addresses_to_dial(false).empty());
  look(1, true);
  EXPECT_FALSE(unjoined_.is_store_free());
  EXPECT_EQ(unjoined_.addresses_to_dial(false), std::vector<std::string>{"tcp://a"});
}

TEST_F(UnjoinedNodesOfANode, AreNotDialledBecauseTheStoreWentBack) {
  add("a", 1, 1);
  look(1, false);
  ++answer_.boot;
  add("b", 2, 1);
  look(1, true);
  EXPECT_TRUE(unjoined_.addresses_to_dial(false).empty());
}

TEST_F(UnjoinedNodesOfANode, GetTimeToRenewInASlowStore) {
  add("a", 1, 1);
  look(2, false, seconds{20});
  EXPECT_FALSE(unjoined_.is_store_free());
  look(1, false, seconds{20});
  EXPECT_TRUE(unjoined_.is_store_free());
}

TEST_F(UnjoinedNodesOfANode, WinOnlyAsOneSide) {
  add("a", 6, 1);
  add("b", 7, 1);
  look(20, true);
  EXPECT_FALSE(unjoined_.winner_over({1, self_}));
  answer_.lives.front().presence.members = 2;
  look(1, true);
  EXPECT_TRUE(unjoined_.winner_over({1, self_}));
  EXPECT_FALSE(unjoined_.winner_over({2, self_}));
}

TEST_F(UnjoinedNodesOfANode, DoNotWinByLeavingTheCluster) {
  add("a", 1, 2);
  tie_ = UnjoinedNodes::Reachability::unreached;
  look(20, true);
  tie_ = UnjoinedNodes::Reachability::none;
  look(2, false);
  EXPECT_FALSE(unjoined_.winner_over({1, self_}));
  look(4, true);
  EXPECT_TRUE(unjoined_.winner_over({1, self_}));
}

TEST_F(UnjoinedNodesOfANode, AreNotOutnumberedIfTheyWouldNotGiveWay) {
  add("a", 1, 1);
  look(2, true);
  EXPECT_FALSE(unjoined_.are_outnumbered_by(1));
  EXPECT_TRUE(unjoined_.are_outnumbered_by(2));
  add("old", 2, 0);
  look(1, true);
  EXPECT_FALSE(unjoined_.are_outnumbered_by(9));
}

}  // namespace
}  // namespace troupe::registry
