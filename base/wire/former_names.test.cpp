#include "base/wire/former_names.hpp"

#include <gtest/gtest.h>

#include <string>
#include <variant>
#include <vector>

#include "base/wire/message.hpp"

namespace troupe::base {
namespace {

struct EndBidding {
  static constexpr std::array former_names{"Close", "Finish"};
  TROUPE_MESSAGE(EndBidding)
};
struct EndEarly : EndBidding {
  TROUPE_MESSAGE(EndEarly)
};
struct EndLate : EndBidding {
  static constexpr std::array<std::string_view, 1> former_names{"Overtime"};
  TROUPE_MESSAGE(EndLate)
};
struct Citizen {
  std::vector<std::string> former_names;
  TROUPE_MESSAGE(Citizen, former_names)
};

template <class T>
std::vector<std::string_view> names_before() {
  return {former_names_of<T>.begin(), former_names_of<T>.end()};
}

TEST(FormerNames, AreListedInTheirOrder) {
  EXPECT_EQ(names_before<EndBidding>(), (std::vector<std::string_view>{"Close", "Finish"}));
  EXPECT_TRUE(names_before<int>().empty());
}

TEST(FormerNames, AreNotInherited) {
  EXPECT_TRUE(names_before<EndEarly>().empty());
  EXPECT_EQ(names_before<EndLate>(), std::vector<std::string_view>{"Overtime"});
}

TEST(FormerNames, AreFollowedInAVariant) {
  const Bytes old = to_wire(std::map<std::string, EndBidding>{{"Finish", {}}});
  EXPECT_EQ((from_wire<std::variant<Citizen, EndBidding>>(old).value().index()), 1U);
  EXPECT_FALSE((from_wire<std::variant<Citizen, EndEarly>>(old).ok()));
}

TEST(FormerNames, AreNoFieldOfThatName) {
  EXPECT_TRUE(names_before<Citizen>().empty());
}

}  // namespace
}  // namespace troupe::base
