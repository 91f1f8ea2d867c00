#include "registry/member.hpp"

#include <gtest/gtest.h>

namespace troupe::registry {
namespace {

TEST(Members, CountForTheReleaseOnceTheyHaveToldTheirLabels) {
  using base::Release;
  using Labels = decltype(Member::labels);
  const Labels of_0_2{{weight_label, "1"}};
  const Labels of_0_3{{weight_label, "1"}, {lists_label, "1"}};
  const Labels of_0_4{{weight_label, "1"}, {lists_label, "1"}, {release_label, "1"}};
  struct Row {
    MemberState state;
    Labels labels;
    Release oldest;
  };
  for (const Row& row : std::vector<Row>{{MemberState::joining, {}, Release::v0_4},
                                         {MemberState::joining, of_0_2, Release::v0_2},
                                         {MemberState::joining, of_0_3, Release::v0_3},
                                         {MemberState::up, {}, Release::v0_2},
                                         {MemberState::up, of_0_4, Release::v0_4},
                                         {MemberState::suspect, of_0_3, Release::v0_3},
                                         {MemberState::leaving, of_0_2, Release::v0_2},
                                         {MemberState::left, of_0_2, Release::v0_4},
                                         {MemberState::down, of_0_3, Release::v0_4}}) {
    std::vector<Member> members(2);
    members[0].state = row.state;
    members[0].labels = row.labels;
    members[1].state = MemberState::up;
    members[1].labels = of_0_4;
    for (const Release release : {Release::v0_3, Release::v0_4}) {
      EXPECT_EQ(release_of(members).is_at_least(release), row.oldest >= release)
          << to_string(row.state) << " with " << row.labels.size() << " labels";
    }
  }
}

TEST(Members, HaveRelease05OnceTheLastOneOf04HasGone) {
  std::vector<Member> members(2);
  members[0].labels = {{release_label, release_0_5_value}};
  members[1].labels = {{release_label, "1"}};
  EXPECT_TRUE(release_of(members).is_before(base::Release::v0_5));
  members[1].state = MemberState::left;
  EXPECT_TRUE(release_of(members).is_at_least(base::Release::v0_5));
}

TEST(Members, HaveRelease06OnceTheLastOneOf05HasGone) {
  std::vector<Member> members(2);
  members[0].labels = {{release_label, release_0_6_value}};
  members[1].labels = {{release_label, release_0_5_value}};
  EXPECT_TRUE(release_of(members).is_before(base::Release::v0_6));
  members[1].state = MemberState::left;
  EXPECT_TRUE(release_of(members).is_at_least(base::Release::v0_6));
}

}  // namespace
}  // namespace troupe::registry
