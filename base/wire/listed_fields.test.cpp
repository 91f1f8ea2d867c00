#include "base/wire/listed_fields.hpp"

#include <gtest/gtest.h>

#include <stdexcept>

#include "base/wire/message.hpp"

namespace troupe::base {
namespace {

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
}

TEST(ListedFields, IncludeThoseOfEveryKindOfBase) {
  struct LocalBase : Top {
    int b = 0;
    TROUPE_MESSAGE(LocalBase, b)
  };
  expect_whole<Bottom>();
  expect_whole<Both>();
  expect_whole<Diamond>();
  expect_whole<Mixin<LocalBase>>();
  expect_whole<Again>();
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

class Hiding : Top {
  short a = 0;

 public:
  virtual ~Hiding() = default;
  TROUPE_MESSAGE(Hiding, a)
};

TEST(ListedFields, RefuseToWriteAHiddenField) {
  try {
    (void)to_wire(Hiding{});
    ADD_FAILURE();
  } catch (const std::invalid_argument& error) {
    EXPECT_NE(std::string{error.what()}.find("Hiding has two fields with the name 'a'"),
              std::string::npos);
  }
}

struct Marker {
  TROUPE_MESSAGE(Marker)
};
struct Marked : Marker {};
struct MarkedTwice : Marked, Mixin<Marker> {
  TROUPE_MESSAGE(MarkedTwice)
};
struct Twice : Middle, Mixin<Top> {
  TROUPE_MESSAGE(Twice, Middle::a, Mixin::a)
};

TEST(ListedFields, AllowABaseTwiceIfNoFieldIsLost) {
  EXPECT_EQ(through<MarkedTwice>({{"c", 3}}), (Numbers{{"c", 3}}));
  const Numbers all{{"Middle::a", 1}, {"Mixin::a", 2}, {"b", 3}, {"c", 4}};
  EXPECT_EQ(through<Twice>(all), all);
}

struct Anything : Top {
  template <class T>
  operator T&() const;
  TROUPE_MESSAGE(Anything, a)
};
struct Line : Middle {
  Middle end;
  TROUPE_MESSAGE(Line, end)
};

TEST(ListedFields, AllowAConversionToAnythingAndAFieldWithTheTypeOfABase) {
  EXPECT_EQ(to_wire(Anything{{1}}), to_wire(std::vector{1}));
  EXPECT_EQ(to_wire(Line{{{1}, 2}, {{3}, 4}}), to_wire(std::tuple{std::vector{4, 3}, 2, 1}));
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
