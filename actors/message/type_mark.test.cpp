#include "actors/message/type_mark.hpp"

#include <gtest/gtest.h>

#include "actors/message/readable_types.hpp"

namespace troupe::actors {
namespace {

template <class T>
struct PriceChanged {
  T value{};
  TROUPE_MESSAGE(PriceChanged, value)
};
struct OneOfAKind {
  TROUPE_MESSAGE(OneOfAKind)
};

TEST(TypeMark, IsNeededOnlyIfAnotherTypeOfTheNameIsReadable) {
  EXPECT_FALSE(has_namesake(readable_type<OneOfAKind>.type()));
  EXPECT_FALSE(has_namesake(readable_type<PriceChanged<int>>.type()));
  EXPECT_TRUE(has_namesake(message_type<PriceChanged<short>>));
}

TEST(TypeMark, TellsNamesakesWithEqualFieldsApart) {
  using Small = PriceChanged<short>;
  const Envelope marked =
      with_type_mark(*Envelope::of(BlockKind::message, message_type<Small>, Small{7}));
  EXPECT_EQ(why_of_other_type(marked->body(), message_type<Small>), "");
  EXPECT_EQ(base::from_any_version<Small>(marked->body()).value().value, 7);
  const std::string why = why_of_other_type(marked->body(), message_type<PriceChanged<int>>);
  EXPECT_NE(why.find("PriceChanged<short>, and no "), std::string::npos) << why;
}

TEST(TypeMark, IsMissingInTheMessageOfAnotherProgram) {
  const base::Bytes body = base::to_wire_by_name(PriceChanged<short>{});
  EXPECT_EQ(why_of_other_type(body, message_type<PriceChanged<int>>), "");
}

}  // namespace
}  // namespace troupe::actors
