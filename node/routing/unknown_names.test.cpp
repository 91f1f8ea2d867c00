#include "node/routing/unknown_names.hpp"

#include <gtest/gtest.h>

#include "actors/rules/name_rule.hpp"

namespace troupe::node {
namespace {

TEST(UnknownNames, NameTheLikelyCure) {
  for (const auto& [name, cure] : {std::pair{"acount/7", "did you mean 'account/*'?"},
                                   {"mialer", "did you mean 'mailer'?"},
                                   {"mailer/7", "host 'mailer/*'"},
                                   {"account", "give find() a key"},
                                   {"zebra/1", "The cluster hosts account/*, mailer"}}) {
    EXPECT_PRED_FORMAT2(::testing::IsSubstring, cure,
                        actors::explain_unknown_name(name, {"account/*", "mailer"}));
  }
  EXPECT_TRUE(actors::explain_unknown_name("a", {}).ends_with("hosts nothing"));
  EXPECT_TRUE(
      actors::explain_unknown_name("a", std::vector<std::string>(11, "x/*")).ends_with("and more"));
}

TEST(UnknownNames, BoundTheWarningsOfAPeriod) {
  UnknownNames names;
  EXPECT_TRUE(names.should_warn("a/1", {}));
  EXPECT_FALSE(names.should_warn("a/2", {}));
  for (std::size_t i = 1; i < 100; ++i) {
    EXPECT_EQ(names.should_warn(std::to_string(i), {}), i < UnknownNames::warnings_max);
  }
  EXPECT_TRUE(names.should_warn("a/2", base::TimePoint{} + UnknownNames::period));
}

}  // namespace
}  // namespace troupe::node
