#include "node/routing/peer/rounded_values.hpp"

#include <gtest/gtest.h>

#include <chrono>

#include "base/wire/message.hpp"

namespace troupe::node {
namespace {

template <class Time, class Length>
struct Offer {
  Time until = Time::max();
  Length notice = Length::min();
  std::optional<std::optional<int>> price{};
  std::vector<int> numbers{7, 1, 1};
  base::Bytes body{};
  base::Bytes fields{};
  TROUPE_MESSAGE(Offer, until, notice, price, numbers, body, fields)
};

TEST(RoundedValues, AreThoseOfEarlierReleasesExceptInAState) {
  Offer<std::chrono::sys_days, std::chrono::hours> exact;
  Offer<base::WallTime, base::Duration> rounded;
  exact.price.emplace();
  rounded.body = base::to_wire_by_name(rounded);
  EXPECT_FALSE(may_have_exact_values(rounded.body));
  rounded.fields = exact.fields = exact.body = base::to_wire_by_name(exact);
  EXPECT_EQ(with_rounded_values(base::to_wire_by_name(exact)), base::to_wire_by_name(rounded));
}

TEST(RoundedValues, LeaveBytesAloneThatAreNoBody) {
  base::Bytes bytes = base::to_wire(std::chrono::hours::max());
  bytes.push_back({});
  EXPECT_EQ(with_rounded_values(base::to_wire(bytes)), base::to_wire(bytes));
}

}  // namespace
}  // namespace troupe::node
