#include "registry/names/version_guard.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::registry {
namespace {

Member host(const std::string& name, const std::string& release) {
  Member member;
  member.id = {name, 1};
  member.labels = {{weight_label, "1"}, {release_label, release}};
  return member;
}
Member host(const std::string& name, int version) {
  return host(name, release_value({{"a/*", version}, {"other", 7}}));
}

TEST(VersionGuard, RefusesOnlyAHostThatIsKnownToBeLower) {
  const Member self = host("self", 2);
  VersionGuard guard;
  guard.follow({self, host("old", 1), host("same", 2), host("next", 10), host("of_0_6", "6")});
  const auto allows = [&](const char* to, const char* kind) {
    return guard.allows(self.id, {to, 1}, kind, 0, 0);
  };
  EXPECT_FALSE(allows("old", "a/*"));
  EXPECT_TRUE(allows("old", "other"));
  EXPECT_TRUE(allows("old", "plain/*"));
  EXPECT_TRUE(allows("same", "a/*"));
  EXPECT_TRUE(allows("next", "a/*"));
  EXPECT_FALSE(allows("of_0_6", "a/*"));
  EXPECT_EQ(release_of(self), base::Release::v0_7);
}

TEST(VersionGuard, BoundsAPileOnlyAfterANodeOfItsVersionHasGone) {
  const Member self = host("self", 2);
  const Member old = host("old", 1);
  VersionGuard guard;
  guard.follow({self, old, host("old2", 1), host("same", 2)});
  guard.follow({self, old, host("same", 2)});
  EXPECT_FALSE(guard.allows(self.id, old.id, "a/*", 256, 64));
  guard.follow({self, old});
  EXPECT_TRUE(guard.allows(self.id, old.id, "a/*", 129, 64));
  EXPECT_FALSE(guard.allows(self.id, old.id, "a/*", 128, 64));
  EXPECT_FALSE(guard.allows(self.id, old.id, "a/*", 0, 0));
}

}  // namespace
}  // namespace troupe::registry
