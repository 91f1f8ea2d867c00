#include "registry/member.hpp"

#include <gtest/gtest.h>

namespace troupe::registry {
namespace {

TEST(Members, CountForTheReleaseOnceTheyHaveToldTheirLabels) {
  using Labels = decltype(Member::labels);
  const Labels of_0_6{{release_label, "6 123=2"}};
  const Labels of_0_7{{release_label, release_value({{"a/*", 2}})}};
  struct Row {
    MemberState state;
    Labels labels;
    bool are_all_new;
  };
  for (const Row& row : std::vector<Row>{{MemberState::joining, {}, true},
                                         {MemberState::joining, of_0_6, false},
                                         {MemberState::up, of_0_6, false},
                                         {MemberState::up, of_0_7, true},
                                         {MemberState::suspect, of_0_6, false},
                                         {MemberState::leaving, of_0_6, false},
                                         {MemberState::left, of_0_6, true},
                                         {MemberState::down, of_0_6, true}}) {
    std::vector<Member> members(2);
    members[0].state = row.state;
    members[0].labels = row.labels;
    members[1].state = MemberState::up;
    members[1].labels = of_0_7;
    EXPECT_TRUE(release_of(members).is_in_cluster());
    EXPECT_EQ(release_of(members).is_at_least(base::Release::v0_7), row.are_all_new)
        << to_string(row.state) << " with " << row.labels.size() << " labels";
  }
}

}  // namespace
}  // namespace troupe::registry
