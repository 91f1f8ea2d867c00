#include "base/wire/listed_fields.hpp"

#include <gtest/gtest.h>

#include <memory>

#include "base/wire/message.hpp"

namespace troupe::base {
namespace {

using detail::Loss;
using detail::type_loss;
using Numbers = std::map<std::string, int>;

/// Reads the numbers into a T by name, sends that by position, and returns all of its fields.
template <class T>
Numbers through(const Numbers& numbers) {
  const T read = from_wire<T>(to_wire(numbers)).value();
  return from_wire<Numbers>(to_wire_by_name(from_wire<T>(to_wire(read)).value())).value();
}

struct Top {
  int a = 0;
  TROUPE_MESSAGE(Top, a)
};
struct Middle : Top {
  int b = 0;
  TROUPE_MESSAGE(Middle, b)
};
struct Bare : Middle {};
struct Bottom final : Bare {
  int c = 0;
  TROUPE_MESSAGE(Bottom, c)
};
class Secret {
  int b = 0;
  TROUPE_MESSAGE(Secret, b)
};
class Both : Top, protected Secret {
  int c = 0;

 public:
  TROUPE_MESSAGE(Both, c)
};
struct Left : virtual Top {
  int b = 0;
  TROUPE_MESSAGE(Left, b)
};
struct Right : virtual Top {
  int c = 0;
  TROUPE_MESSAGE(Right, c)
};
struct Diamond : Left, Right {
  TROUPE_MESSAGE(Diamond)
};
template <class Base>
struct Mixin : Base {
  int c = 0;
  TROUPE_MESSAGE(Mixin, c)
};
struct Again : Middle {
  int c = 0;
  TROUPE_MESSAGE(Again, a, c, b)
};

template <class T>
void expect_whole() {
  const Numbers all{{"a", 1}, {"b", 2}, {"c", 3}};
  EXPECT_EQ(through<T>(all), all) << typeid(T).name();
  EXPECT_EQ(type_loss<T>, Loss::none) << typeid(T).name();
}

TEST(ListedFields, IncludeThoseOfEveryKindOfBase) {
  struct LocalBase : Top {
    int b = 0;
    TROUPE_MESSAGE(LocalBase, b)
  };
  ::testing::internal::CaptureStderr();
  expect_whole<Bottom>();
  expect_whole<Both>();
  expect_whole<Diamond>();
  expect_whole<Mixin<LocalBase>>();
  expect_whole<Again>();
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
}

template <class Base>
struct Qualified : Base {
  TROUPE_MESSAGE(Qualified, this->a, Base::b)
};

TEST(ListedFields, KeepThePositionsAndNamesOfTheOwnList) {
  EXPECT_EQ(to_wire(Again{{{1}, 2}, 3}), to_wire(std::vector{1, 3, 2}));
  EXPECT_EQ(to_wire(Bottom{{{{1}, 2}}, 3}), to_wire(std::vector{3, 2, 1}));
  EXPECT_EQ(through<Qualified<Middle>>({}), (Numbers{{"this->a", 0}, {"Base::b", 0}}));
}

struct Renamed {
  int a = 0;
  static constexpr FormerField former_fields[] = {{.name = "x", .now = "a"}};
  TROUPE_MESSAGE(Renamed, a)
};
struct RenamedToo : Renamed {
  int b = 0;
  static constexpr FormerField former_fields[] = {{.name = "y", .now = "b"}};
  TROUPE_MESSAGE(RenamedToo, b)
};

TEST(ListedFields, FollowTheFormerFieldsOfABase) {
  EXPECT_EQ(through<RenamedToo>({{"x", 1}, {"y", 2}}), (Numbers{{"a", 1}, {"b", 2}}));
}

struct Hiding : Top {
  int a = 0;
  TROUPE_MESSAGE(Hiding, a)
};

TEST(ListedFields, WarnOnceOfAHiddenField) {
  ::testing::internal::CaptureStderr();
  EXPECT_EQ(to_wire(Hiding{{1}, 2}), to_wire(std::vector{2}));
  const std::string log = ::testing::internal::GetCapturedStderr();
  EXPECT_NE(log.find("Hiding has two fields with one name"), std::string::npos) << log;
  ::testing::internal::CaptureStderr();
  (void)to_wire(Hiding{});
  EXPECT_EQ(::testing::internal::GetCapturedStderr(), "");
}

struct Unsendable {
  int a = 0;
  std::shared_ptr<int> pointer;
  const int constant = 0;
  TROUPE_MESSAGE(Unsendable, a, pointer, constant)
};
struct Twice : Middle, Mixin<Top> {
  TROUPE_MESSAGE(Twice)
};
class Shut : Top {};
struct Bits {
  unsigned a : 3 = 0;
  TROUPE_MESSAGE(Bits, a)
};
struct Anything : Top {
  template <class T>
  operator T&() const;
  TROUPE_MESSAGE(Anything, a)
};

TEST(ListedFields, LeaveOutWhatWouldNotCompile) {
  EXPECT_EQ(to_wire(Mixin<Unsendable>{{1, {}, 2}, 3}), to_wire(std::vector{3, 1}));
  EXPECT_EQ(type_loss<Mixin<Unsendable>>, Loss::base_field_type);
  EXPECT_EQ(through<Twice>({{"a", 1}, {"b", 2}}), (Numbers{{"b", 2}, {"c", 0}}));
  EXPECT_EQ(type_loss<Twice>, Loss::unreachable_base);
  EXPECT_EQ(type_loss<Mixin<Shut>>, Loss::unreachable_base);
  EXPECT_EQ(type_loss<Mixin<Bits>>, Loss::unreachable_base);
  EXPECT_EQ(to_wire(Mixin<Bits>{{1}, 3}), to_wire(std::vector{3}));
  EXPECT_EQ(to_wire(Anything{{1}}), to_wire(std::vector{1}));
}

struct Tag {};
struct NoMacro {
  char letter = 0;
};
struct Tagged : Tag, Top {
  char listed = 0;
  char forgotten = 0;
  TROUPE_MESSAGE(Tagged, listed)
};
struct Constructed {
  explicit Constructed(int number = 0) : a(number) {}
  int a;
  std::string forgotten;
  TROUPE_MESSAGE(Constructed, a)
};

TEST(ListedFields, ShowThatAFieldIsMissing) {
  EXPECT_EQ(type_loss<Mixin<NoMacro>>, Loss::unlisted_field);
  EXPECT_EQ(type_loss<Tagged>, Loss::unlisted_field);
  EXPECT_EQ(type_loss<Constructed>, Loss::unlisted_field);
  EXPECT_EQ(type_loss<Mixin<Tag>>, Loss::none);
  EXPECT_EQ(type_loss<Bare>, Loss::none);
}

struct Line : Middle {
  Middle end;
  TROUPE_MESSAGE(Line, end)
};

TEST(ListedFields, DoNotWarnOfAFieldWithTheTypeOfABase) {
  EXPECT_EQ(type_loss<Line>, Loss::none);
}

struct Convertible : Top {
  template <class T, class = std::enable_if_t<std::is_constructible_v<T, int>>>
  operator T() const {
    return T(a);
  }
  TROUPE_MESSAGE(Convertible, a)
};

TEST(ListedFields, AllowAConversionTemplateWithTypeTraits) {
  EXPECT_EQ(to_wire(Convertible{{1}}), to_wire(std::vector{1}));
}

}  // namespace
}  // namespace troupe::base
