#include "base/wire/enumerators.hpp"

#include <gtest/gtest.h>

#include <cstddef>

namespace troupe::base {
namespace {

template <class E>
std::string text_of() {
  std::string text;
  for (const Enumerator& one : enumerators_of<E>()) {
    text += (text.empty() ? "" : " ") + one.name + "=" + std::to_string(one.number);
  }
  return text;
}

enum class Step { open, paid, step2 };
enum Plain { north, south, west };
enum PlainSigned { below = -2, above = 1 };
enum PlainFar { far = 2'000, further };
enum class Answer : bool { no, yes };
enum class Letter : char { a = 'a', comma = ',' };
enum class Small : std::uint8_t { last = 255 };
enum class Sign : std::int8_t { lowest = -128, minus = -1, highest = 127 };
enum class Status { lost = -1'000, gone, ok = 200, missing = 404, refused, own = 5'001, next };
enum class Rights : std::uint64_t { read = 1, audit = 1U << 20U, all = std::uint64_t{1} << 62U };
enum class Edge { before = 1'023, behind, beyond };
enum class Id : std::uint64_t {};
template <class T, char sign>
struct Box {
  enum class Side { left, right };
};
struct Door {
  enum { shut, ajar } state;
  enum class Lock { turned };
  friend TROUPE_ENUMERATORS(Lock, {"locked", Lock::turned})
};
enum class Odd { first = 4'711, second };
TROUPE_ENUMERATORS(Odd, {"first", Odd::first}, {"former", Odd::second})

TEST(Enumerators, AreFoundWithAnyTypeOfNumber) {
  EXPECT_EQ(text_of<Step>(), "open=0 paid=1 step2=2");
  EXPECT_EQ(text_of<Answer>(), "no=0 yes=1");
  EXPECT_EQ(text_of<Letter>(), "comma=44 a=97");
  EXPECT_EQ(text_of<Small>(), "last=255");
  EXPECT_EQ(text_of<Sign>(), "lowest=-128 minus=-1 highest=127");
}

TEST(Enumerators, AreFoundWithoutAFixedType) {
  EXPECT_EQ(text_of<Plain>(), "north=0 south=1 west=2");
  EXPECT_EQ(text_of<PlainSigned>(), "below=-2 above=1");
  EXPECT_EQ(text_of<PlainFar>(), "far=2000 further=2001");
  EXPECT_EQ(text_of<decltype(Door::state)>(), "shut=0 ajar=1");
}

TEST(Enumerators, AreFoundInRunsAtLargeNumbersAndAsFlags) {
  EXPECT_EQ(text_of<Status>(),
            "lost=-1000 gone=-999 ok=200 missing=404 refused=405 own=5001 next=5002");
  EXPECT_EQ(text_of<Rights>(), "read=1 audit=1048576 all=4611686018427387904");
  EXPECT_EQ(text_of<Edge>(), "before=1023 behind=1024 beyond=1025");
}

TEST(Enumerators, AreFoundInAClassTemplateAndInAFunction) {
  EXPECT_EQ((text_of<Box<std::pair<int, int>, '>'>::Side>()), "left=0 right=1");
  enum class Local { here, there };
  EXPECT_EQ(text_of<Local>(), "here=0 there=1");
}

TEST(Enumerators, AreNoneForAnEnumThatIsOnlyANumber) {
  EXPECT_EQ(text_of<std::byte>(), "");
  EXPECT_EQ(text_of<Id>(), "");
}

TEST(Enumerators, IncludeThoseThatTheMacroListsAndTheirRuns) {
  EXPECT_EQ(text_of<Odd>(), "first=4711 second=4712 former=4712");
  EXPECT_EQ(text_of<Door::Lock>(), "turned=0 locked=0");
}

}  // namespace
}  // namespace troupe::base
