#include "registry/membership/old_nodes.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <set>
#include <string>
#include <vector>

#include "base/clock.hpp"
#include "base/ids.hpp"
#include "base/random.hpp"
#include "registry/cluster.hpp"
#include "registry/member.hpp"
#include "registry/messages.hpp"
#include "registry/unjoined_node.hpp"

namespace troupe::registry {
namespace {

using namespace std::chrono_literals;
using NodeNames = std::set<std::string>;

TEST(OldNodes, AreForgottenWhenTheyAreMetNoMore) {
  const base::TimePoint start{1s};
  OldNodes nodes;
  nodes.note("seed", OldNodes::Met::on_the_way, start);
  nodes.note("caller", OldNodes::Met::in_passing, start + 1s);
  EXPECT_EQ(nodes.names(start + 1s), (NodeNames{"caller", "seed"}));
  EXPECT_TRUE(nodes.is_one_in_the_way(start + 1s));
  EXPECT_EQ(nodes.names(start + OldNodes::kept), NodeNames{"caller"});
  EXPECT_FALSE(nodes.is_one_in_the_way(start + OldNodes::kept));
}

TEST(OldNodes, AreBoundedInNumber) {
  base::TimePoint now{1s};
  OldNodes nodes;
  for (std::size_t number = 0; number <= OldNodes::nodes_max; ++number) {
    now += 1ms;
    nodes.note("n" + std::to_string(number), OldNodes::Met::in_passing, now);
  }
  EXPECT_EQ(nodes.names(now).size(), OldNodes::nodes_max);
  EXPECT_FALSE(nodes.names(now).contains("n0"));
}

/// The parameter is the release label of the member "old". It may have none.
class OldMemberOfASeed : public ::testing::TestWithParam<std::string> {
 protected:
  OldMemberOfASeed() {
    if (!GetParam().empty()) {
      old.labels[release_label] = GetParam();
    }
    (void)cluster.start(now);
    (void)cluster.on_link_up(seed.id, seed.address, now);
  }

  void hear_state(const std::vector<Member>& members) {
    const State state{.sender = seed, .ready = true, .members = members};
    (void)cluster.on_message(seed.id, encode_message(state), now);
  }
  [[nodiscard]] bool knows_old() const {
    return std::ranges::count(cluster.members(), old.id, &Member::id) != 0;
  }

  const Member seed{{"seed", 1}, "tcp://seed", {{release_label, "6"}}, {}, MemberState::up};
  Member old{{"old", 2}, "tcp://old", {}, {}, MemberState::up};
  Cluster cluster{{{"new", 3}, "tcp://new", {{release_label, release_value({})}}},
                  {.seeds = {"tcp://new", "tcp://seed"}},
                  base::Random{1}};
  base::TimePoint now{1s};
};

TEST_P(OldMemberOfASeed, KeepsAStartingNodeOutsideUntilItHasLeft) {
  for (int second = 0; second < 20; ++second) {
    hear_state({old});
    now += 1s;
    ASSERT_FALSE(cluster.tick(now).sends.empty()) << "it asks the seed again";
  }
  EXPECT_FALSE(cluster.is_ready());
  EXPECT_EQ(cluster.hindrance(), Hindrance::old_node);
  EXPECT_EQ(cluster.old_nodes(), NodeNames{"old"});
  old.state = MemberState::left;
  hear_state({old});
  EXPECT_TRUE(cluster.is_ready());
}

TEST_P(OldMemberOfASeed, IsNoMemberForARunningNode) {
  hear_state({});
  hear_state({old});
  (void)cluster.on_message(seed.id, encode_message(News{{old}}), now);
  EXPECT_TRUE(cluster.is_ready());
  EXPECT_FALSE(knows_old());
  EXPECT_EQ(cluster.old_nodes(), NodeNames{"old"});
  old.id.incarnation = 4;
  old.labels[release_label] = "6";
  hear_state({old});
  EXPECT_TRUE(knows_old());
}

INSTANTIATE_TEST_SUITE_P(Releases, OldMemberOfASeed, ::testing::Values("", "1", "5"));

}  // namespace
}  // namespace troupe::registry
