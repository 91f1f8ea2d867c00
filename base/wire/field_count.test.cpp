// Classes that list all their data must compile. Those that do not are cases of
// actors/testing/compile_errors.cpp, or stand here if each compiler can say so without an error.

#include "base/wire/field_count.hpp"

#include <gtest/gtest.h>

#include <any>
#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "base/wire/message.hpp"

// NOLINTBEGIN: these classes are unusual on purpose
namespace troupe::base {
namespace counted {

struct Tag {};
struct Header {
  int tenant = 0;
  TROUPE_MESSAGE(Header, tenant)
};
struct Printable {
  virtual ~Printable() = default;
};
struct Sortable {
  virtual ~Sortable() = default;
};
struct Event : Printable {
  char id = 0;
  long at = 0;
  TROUPE_MESSAGE(Event, id, at)
};

// Each has padding, so that its size alone does not show that all is listed.

struct alignas(64) Aligned {
  Aligned() {}
  char a = 0;
  alignas(32) char b = 0;
  TROUPE_MESSAGE(Aligned, a, b)
};
struct AlignedPart : Header {
  AlignedPart() {}
  alignas(64) char a = 0;
  TROUPE_MESSAGE(AlignedPart, a)
};
class Private : Tag {
  char a = 0;
  long b = 0;

 public:
  TROUPE_MESSAGE(Private, this->a, Private::b)
};
struct Tagged : Tag {
  int a = 0;
  TROUPE_MESSAGE(Tagged, a)
};
struct Moved : Tag {
  Tagged inner;
  TROUPE_MESSAGE(Moved, inner)
};
struct OtherTag : Tag {};
struct MovedBase : OtherTag, Moved {
  MovedBase() {}
  Tagged other;
  TROUPE_MESSAGE(MovedBase, other)
};
struct WithEmpty {
  char a = 0;
  [[no_unique_address]] Tag tag;
  std::optional<long> b;
  Tag plain;
  TROUPE_MESSAGE(WithEmpty, a, b)
};
struct ConstructedWithEmpty {
  ConstructedWithEmpty() {}
  long a = 0;
  [[no_unique_address]] Tag tag;
  char b = 0;
  TROUPE_MESSAGE(ConstructedWithEmpty, a, b)
};
struct Unusual : Header {
  std::optional<std::chrono::seconds> a;
  std::chrono::milliseconds b{};
  char c = 0;
  TROUPE_MESSAGE(Unusual, a, b, c)
};
struct Nothing {
  TROUPE_MESSAGE(Nothing)
};
struct ListsEmpty {
  ListsEmpty() {}
  char a = 0;
  [[no_unique_address]] Nothing nothing;
  long b = 0;
  TROUPE_MESSAGE(ListsEmpty, a, nothing, b)
};
struct Bits {
  Bits() {}
  unsigned a : 3 = 0;
  unsigned : 0;
  unsigned b : 5 = 0;
  long c = 0;
  char d = 0;
  TROUPE_MESSAGE(Bits, a, b, c, d)
};
struct Statics : Printable {
  static inline char listed = 0;
  static inline long unlisted = 0;
  char a = 0;
  long b = 0;
  TROUPE_MESSAGE(Statics, a, listed, b)
};
struct Refers {
  Refers() {}
  char a = 0;
  char& b = Statics::listed;
  TROUPE_MESSAGE(Refers, a, b)
};
struct Virtual : virtual Header {
  char a = 0;
  TROUPE_MESSAGE(Virtual, a)
};
struct Left : virtual Tag {};
struct Right : virtual Tag {};
struct ManyTables : Left, Right, Header {
  char a = 0;
  TROUPE_MESSAGE(ManyTables, a)
};
struct Interfaces final : Sortable, Event {
  char a = 0;
  TROUPE_MESSAGE(Interfaces, a)
};
struct Abstract : Sortable {
  virtual void run() = 0;
  char a = 0;
  TROUPE_MESSAGE(Abstract, a)
};
struct Concrete : Abstract {
  void run() override {}
  long b = 0;
  TROUPE_MESSAGE(Concrete, b)
};
struct LikeTuple {
  LikeTuple() {}
  template <std::size_t>
  long get() const {
    return b;
  }
  char a = 0;
  long b = 0;
  TROUPE_MESSAGE(LikeTuple, a, b)
};
struct Coded {
  Coded() {}
  char a = 0;
  long cache = 0;
  TROUPE_MESSAGE(Coded, a)
};
struct Point {
  char x = 0;
  long y = 0;
};
struct ListsParts {
  ListsParts() {}
  Point at;
  TROUPE_MESSAGE(ListsParts, at.x, at.y)
};
struct ListsBase : Point {
  ListsBase() {}
  char a = 0;
  TROUPE_MESSAGE(ListsBase, x, y, a)
};
struct Shared : std::enable_shared_from_this<Shared> {
  Shared() {}
  char a = 0;
  TROUPE_MESSAGE(Shared, a)
};
struct OnClass : Aligned {
  char c = 0;
  TROUPE_MESSAGE(OnClass, c)
};
template <class T>
class Box {
  char a = 0;
  T b{};

 public:
  TROUPE_MESSAGE(Box, a, b)
};
class Bag {
 public:
  using value_type = int;
  auto begin() const { return items.begin(); }
  auto end() const { return items.end(); }
  std::size_t size() const { return items.size(); }
  void insert(std::vector<int>::const_iterator at, int item) { items.insert(at, item); }
  void clear() { items.clear(); }
  std::vector<int> items;
  TROUPE_MESSAGE(Bag, items)
};

template <class Base>
struct Forgetful : Base {
  int cents = 0;
  int tip = 0;
  TROUPE_MESSAGE(Forgetful, cents)
};
struct WithoutMacro : Header {
  char own = 0;
};
struct Unlisted : Point {
  TROUPE_MESSAGE(Unlisted)
};
struct Hiding : Header {
  int tenant = 0;
  TROUPE_MESSAGE(Hiding, tenant)
};
struct BehindEmpty {
  int a = 0;
  Tag tag;
  std::any forgotten;
  TROUPE_MESSAGE(BehindEmpty, a)
};
struct Constructed : Header {
  Constructed() {}
  std::string name;
  std::string forgotten;
  TROUPE_MESSAGE(Constructed, name)
};

}  // namespace counted
}  // namespace troupe::base

template <>
struct std::tuple_size<troupe::base::counted::LikeTuple> : std::integral_constant<std::size_t, 3> {
};
template <std::size_t i>
struct std::tuple_element<i, troupe::base::counted::LikeTuple> : std::type_identity<long> {};

template <>
struct troupe::base::WireCodec<troupe::base::counted::Coded> {
  static std::string_view schema() { return "int"; }
  static void encode(WireWriter& out, const counted::Coded& coded) { wire_encode(out, coded.a); }
};
// NOLINTEND

namespace troupe::base::counted {
namespace {

template <class... T>
void expect_written() {
  const auto expect = []<class One>(const One& value) {
    EXPECT_FALSE(to_wire(value).empty()) << typeid(One).name();
  };
  (expect(T{}), ...);
}

TEST(FieldCount, AccusesNoClassThatListsAllItsData) {
  class Local {
    char a_ = 0;
    double b_ = 0;

   public:
    TROUPE_MESSAGE(Local, a_, b_)
  };
  struct LocalAggregate : Unusual {
    std::optional<int> d;
    TROUPE_MESSAGE(LocalAggregate, d)
  };
  expect_written<LocalAggregate, Aligned, AlignedPart, Private, Moved, MovedBase, WithEmpty,
                 ConstructedWithEmpty, ListsEmpty, Bits, Statics, Refers, Virtual, ManyTables,
                 Interfaces, Concrete, LikeTuple, Coded, ListsParts, ListsBase, Shared, OnClass,
                 Box<Local>, Bag>();
}

template <class T>
constexpr bool is_accused = detail::has_unlisted_field<T, detail::MessageListing<T>>();

TEST(FieldCount, FindsAForgottenFieldOfAnAggregate) {
  EXPECT_TRUE(is_accused<Forgetful<Tag>>);
  EXPECT_TRUE(is_accused<Forgetful<Header>>);
  EXPECT_TRUE(is_accused<Forgetful<Aligned>>);
  EXPECT_TRUE(is_accused<WithoutMacro>);
  EXPECT_TRUE(is_accused<Unlisted>);
  EXPECT_TRUE(is_accused<Hiding>);
  EXPECT_TRUE(is_accused<BehindEmpty>);
}

struct Cash {
  TROUPE_MESSAGE(Cash)
};
struct BehindVariant {
  std::variant<Cash, Header> method;
  std::int64_t cents = 0;
  TROUPE_MESSAGE(BehindVariant, method)
};

TEST(FieldCount, FindsAForgottenFieldBesideAVariantWithAnEmptyAlternative) {
  EXPECT_TRUE(is_accused<BehindVariant>);
}

TEST(FieldCount, FindsALargeForgottenFieldBesideThoseOfABase) {
  EXPECT_TRUE(is_accused<Constructed>);
}

}  // namespace
}  // namespace troupe::base::counted
