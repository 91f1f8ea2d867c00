#include "actors/state/large_body.hpp"

#include <gtest/gtest.h>

#include <string>

namespace troupe::actors {
namespace {

struct Scan {
  std::string owner;
  base::Bytes pixels;
  int dots = 0;
  TROUPE_MESSAGE(Scan, owner, pixels, dots)
};

TEST(LargeBodyTest, KeepsTheSmallFieldsAndIsNoMessage) {
  const base::Bytes body = base::to_wire_by_name(Scan{"ada", base::Bytes(100'000), 300});
  const base::Bytes wrapped = LargeBody::of(body, true).wrapped();
  EXPECT_LT(wrapped.size(), 100U);
  EXPECT_FALSE(base::from_wire<Scan>(wrapped).ok()) << "an earlier release must not handle it";
  EXPECT_EQ(LargeBody::in(wrapped).bytes, body.size());
  EXPECT_EQ(LargeBody::in(body).bytes, 0U);
  EXPECT_EQ(LargeBody::readable_part(body), body);

  const Scan head = base::from_wire<Scan>(LargeBody::readable_part(wrapped)).value();
  EXPECT_EQ(head.owner, "ada");
  EXPECT_EQ(head.dots, 300);
  EXPECT_TRUE(head.pixels.empty());
}

}  // namespace
}  // namespace troupe::actors
