#include "base/wire/message.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <deque>
#include <set>
#include <unordered_map>
#include <unordered_set>

#include "base/random.hpp"
#include "base/wire/schema.hpp"

namespace troupe::base {
struct Picture {
  std::vector<int> pixels;
};

template <>
struct WireCodec<Picture> {
  static std::string_view schema() { return "picture"; }
  static void encode(WireWriter& out, const Picture&) { out.nil(); }
  static bool decode(WireReader& in, Picture&) { return in.nil(); }
  static std::size_t held_bytes(const Picture& picture) {
    return picture.pixels.size() * sizeof(int);
  }
};

namespace {

struct Empty {
  TROUPE_MESSAGE(Empty)
};
struct Inner {
  std::string id;
  std::optional<double> weight;
  bool operator==(const Inner&) const = default;
  TROUPE_MESSAGE(Inner, id, weight)
};
struct Outer {
  std::int64_t number = 7;
  std::uint8_t small = 0;
  std::vector<Inner> inners;
  std::map<std::string, std::int32_t> counts;
  Bytes blob;
  bool flag = false;
  bool operator==(const Outer&) const = default;
  TROUPE_MESSAGE(Outer, number, small, inners, counts, blob, flag)
};
struct OuterOfOldNode {
  std::int64_t number = 7;
  TROUPE_MESSAGE(Outer, number)
};

Outer sample() {
  return {.number = -5,
          .small = 200,
          .inners = {{"a", 1.5}, {"b", std::nullopt}},
          .counts = {{"x", -1}, {"y", 70000}},
          .blob = {std::byte{1}, std::byte{2}},
          .flag = true};
}

TEST(Message, SurvivesARoundTrip) {
  const auto back = from_wire<Outer>(to_wire(sample()));
  ASSERT_TRUE(back.ok()) << back.error().text();
  EXPECT_EQ(*back, sample());
}

TEST(Message, IsAlsoReadFromAMapByName) {
  const auto back = from_wire<Outer>(to_wire_by_name(sample()));
  ASSERT_TRUE(back.ok()) << back.error().text();
  EXPECT_EQ(*back, sample());
}

TEST(Message, FromAnOldNodeLeavesNewFieldsAtTheirDefaults) {
  const auto back = from_wire<Outer>(to_wire(OuterOfOldNode{.number = 9}));
  ASSERT_TRUE(back.ok());
  EXPECT_EQ(*back, (Outer{.number = 9}));
}

TEST(Message, FromANewNodeCanBeReadByAnOldOne) {
  const auto back = from_wire<OuterOfOldNode>(to_wire(sample()));
  ASSERT_TRUE(back.ok());
  EXPECT_EQ(back->number, -5);
}

TEST(Message, WithoutFieldsIsAnEmptyList) {
  EXPECT_EQ(to_wire(Empty{}), Bytes{std::byte{0x90}});
  EXPECT_TRUE(from_wire<Empty>(to_wire(Empty{})).ok());
}

TEST(Message, ErrorNamesThePlaceAndTheTypes) {
  WireWriter writer;
  writer.map(1);
  writer.text("inners");
  writer.array(1);
  writer.map(1);
  writer.text("id");
  writer.unsigned_integer(3);
  const auto back = from_wire<Outer>(writer.written());
  ASSERT_FALSE(back.ok());
  EXPECT_EQ(back.error().context, "/inners/0/id: expected string, got int");
}

TEST(Message, RefusesNumbersOutOfRange) {
  WireWriter writer;
  writer.array(2);
  writer.unsigned_integer(1);
  writer.unsigned_integer(256);
  const auto back = from_wire<Outer>(writer.written());
  ASSERT_FALSE(back.ok());
  EXPECT_EQ(back.error().context, "/small: expected int between 0 and 255");
}

TEST(Message, RefusesExtraBytes) {
  Bytes out = to_wire(sample());
  out.push_back(std::byte{0});
  EXPECT_EQ(from_wire<Outer>(out).error().context, "1 bytes too many");
}

TEST(Message, RefusesEveryTruncation) {
  const Bytes whole = to_wire(sample());
  for (std::size_t size = 0; size < whole.size(); ++size) {
    EXPECT_FALSE(from_wire<Outer>(ByteView{whole}.first(size)).ok()) << size;
  }
}

TEST(Message, DoesNotAllocateForDeclaredLengths) {
  // Five bytes that claim to be an array of four billion elements.
  const Bytes bomb{std::byte{0xDD}, std::byte{0xFF}, std::byte{0xFF}, std::byte{0xFF},
                   std::byte{0xFF}};
  EXPECT_FALSE(from_wire<std::vector<std::int64_t>>(bomb).ok());
}

TEST(Message, BoundsNesting) {
  const Bytes deep(100, std::byte{0x91});
  WireReader reader{deep};
  EXPECT_FALSE(reader.skip());
  EXPECT_EQ(reader.error().context, "expected at most 16 nested levels");
}

TEST(Message, SurvivesGarbage) {
  const std::uint64_t seed = 20240611;
  SCOPED_TRACE(seed);
  Random random{seed};
  for (int round = 0; round < 20000; ++round) {
    Bytes bytes = to_wire(sample());
    for (std::uint64_t flips = 1 + random.below(4); flips > 0; --flips) {
      bytes[random.below(bytes.size())] = static_cast<std::byte>(random.below(256));
    }
    const auto back = from_wire<Outer>(bytes);
    if (!back.ok()) {
      EXPECT_FALSE(back.error().context.empty());
    }
  }
}

TEST(Message, RefusesFloatsBeyondTheirWidth) {
  EXPECT_EQ(from_wire<float>(to_wire(1e300)).error().context, "expected float of 32 bits");
  EXPECT_EQ(from_wire<float>(to_wire(0.5)).value(), 0.5F);
  EXPECT_TRUE(std::isinf(from_wire<float>(to_wire(HUGE_VAL)).value()));
  EXPECT_TRUE(std::isnan(from_wire<float>(to_wire(std::nan(""))).value()));
}

enum class Colour : std::uint8_t { red, blue };
struct Circle {
  double radius = 0;
  bool operator==(const Circle&) const = default;
  TROUPE_MESSAGE(Circle, radius)
};
struct Square {
  double side = 0;
  bool operator==(const Square&) const = default;
  TROUPE_MESSAGE(Square, side)
};
using Shape = std::variant<Circle, Square>;
struct Shelf {
  std::set<std::string> names;
  std::deque<std::int32_t> queue;
  std::unordered_set<Colour> colours;
  std::array<double, 3> place{};
  std::map<std::int64_t, std::string> by_id;
  std::unordered_map<Colour, std::vector<std::int32_t>> by_colour;
  std::optional<Shape> shape;
  std::vector<Shape> shapes;
  bool operator==(const Shelf&) const = default;
  TROUPE_MESSAGE(Shelf, names, queue, colours, place, by_id, by_colour, shape, shapes)
};
struct Visit {
  std::chrono::milliseconds length{};
  std::chrono::system_clock::time_point at;
  std::chrono::duration<double> pause{};
  bool operator==(const Visit&) const = default;
  TROUPE_MESSAGE(Visit, length, at, pause)
};

TEST(Message, HoldsTheContainersOfTheStandardLibrary) {
  const Shelf shelf{.names = {"b", "a"},
                    .queue = {3, 1, 2},
                    .colours = {Colour::blue},
                    .place = {1, 2, 0.5},
                    .by_id = {{-7, "x"}, {INT64_MAX, "y"}},
                    .by_colour = {{Colour::red, {1, 2}}},
                    .shape = Square{2},
                    .shapes = {Circle{1}, Square{3}}};
  EXPECT_EQ(from_wire<Shelf>(to_wire(shelf)).value(), shelf);
  EXPECT_EQ(from_wire<Shelf>(to_wire_by_name(shelf)).value(), shelf);
  EXPECT_GT(held_bytes(shelf), 0U);
}

struct Wide {
  std::int64_t a{}, b{}, c{}, d{}, e{}, f{}, g{}, h{}, i{}, j{}, k{}, l{}, m{}, n{}, o{}, p{}, q{},
      r{};
  TROUPE_MESSAGE(Wide, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r)
};

TEST(Message, HasAsManyFieldsAsItNeeds) {
  EXPECT_EQ(from_wire<Wide>(to_wire(Wide{.q = 17, .r = 18}))->r, 18);
  EXPECT_EQ(Wide::troupe_field_names().back(), "r");
  EXPECT_EQ(Empty::troupe_field_names().size(), 0U);
}

TEST(Message, HoldsTimes) {
  using namespace std::chrono_literals;
  const Visit visit{
      .length = 1500ms, .at = std::chrono::system_clock::time_point{1796300735s}, .pause = 0.25s};
  EXPECT_EQ(from_wire<Visit>(to_wire(visit)).value(), visit);
  EXPECT_EQ(from_wire<Visit>(to_wire_by_name(visit)).value(), visit);
  const auto by_name = from_wire<std::map<std::string, std::string>>(to_wire_by_name(visit));
  EXPECT_EQ(*by_name,
            (std::map<std::string, std::string>{
                {"length", "1500ms"}, {"at", "2026-12-03T12:25:35Z"}, {"pause", "250ms"}}));
}

TEST(Message, RefusesATimeBeyondTheRangeOfItsField) {
  using std::chrono::hours;
  EXPECT_FALSE(from_wire<Duration>(to_wire(hours::max())).ok());
  EXPECT_FALSE(from_wire<Duration>(to_wire(hours::min())).ok());
  EXPECT_FALSE(from_wire<Duration>(to_wire(std::chrono::duration<double>{HUGE_VAL})).ok());
  EXPECT_FALSE(from_wire<Duration>(to_wire(std::chrono::duration<double>{std::nan("")})).ok());
  EXPECT_EQ(from_wire<hours>(to_wire(hours::max())).value(), hours::max());
}

template <class T>
std::string error_of(const auto& sent) {
  const auto back = from_wire<T>(to_wire(sent));
  return back.ok() ? "none" : back.error().context;
}

TEST(Message, SaysWhatAContainerExpects) {
  using Texts = std::map<std::string, std::string>;
  EXPECT_EQ((error_of<std::map<std::uint8_t, std::string>>(Texts{{"300", ""}})),
            "expected an integer as key, got \"300\"");
  EXPECT_EQ((error_of<std::array<std::int64_t, 2>>(std::vector<std::int64_t>{1, 2, 3})),
            "expected at most 2 elements");
  EXPECT_EQ((error_of<Shape>(Texts{{"Triangle", ""}})), "expected one of Circle|Square");
  EXPECT_EQ((error_of<Shape>(Texts{})), "expected one of Circle|Square");
  EXPECT_EQ((error_of<Shape>(Texts{{"Circle", ""}})), "/Circle: expected list, got string");
  EXPECT_EQ((error_of<Duration>(std::string{"soon"})), "expected duration, such as \"1.5s\"");
  EXPECT_EQ((error_of<WallTime>(std::string{"soon"})),
            "expected time, such as \"2026-12-03T12:25:35Z\"");
}

TEST(Schema, DescribesVariantsAsStructs) {
  std::vector<StructSchema> structs;
  EXPECT_EQ(schema_of<Shelf>(structs), "Shelf");
  EXPECT_EQ(structs[0].fields[0].type, "list<string>");
  EXPECT_EQ(structs[0].fields[4].type, "map<string>");
  EXPECT_EQ(structs[0].fields[6].type, "optional<Circle|Square>");
  EXPECT_EQ(structs[1].fields[1].name, "Square");
  EXPECT_EQ(schema_of<Duration>(structs) + schema_of<WallTime>(structs), "durationtime");
}

TEST(Schema, DescribesFieldsAndStructs) {
  std::vector<StructSchema> structs;
  EXPECT_EQ(schema_of<Outer>(structs), "Outer");
  ASSERT_EQ(structs.size(), 2U);
  EXPECT_EQ(structs[0].fields[2].type, "list<Inner>");
  EXPECT_EQ(structs[0].fields[3].type, "map<int32>");
  EXPECT_EQ(structs[0].fields[4].type, "bytes");
  EXPECT_EQ(structs[1].fields[1].type, "optional<float>");
}

TEST(Message, CountsTheMemoryOfTypesWithACodec) {
  const std::vector<Picture> pictures{{{1, 2, 3}}, {{4}}};
  EXPECT_EQ(held_bytes(pictures), 2 * sizeof(Picture) + 4 * sizeof(int));
}

TEST(Schema, GivesDifferentShapesDifferentNumbers) {
  EXPECT_NE(fingerprint_of<Outer>(), fingerprint_of<OuterOfOldNode>());
  EXPECT_EQ(fingerprint_of<Outer>(), fingerprint_of<Outer>());
}

TEST(MapKeys, MayBeIntegersWithinTheRangeOfTheirType) {
  enum class Rack : std::uint8_t { top = 200 };
  const ByteView nested = as_bytes("\x81\xff\x81\xcc\xc8\x07");  // {-1: {200: 7}}
  using Stock = std::map<int, std::map<Rack, int>>;
  EXPECT_EQ(from_wire<Stock>(nested).value().at(-1).at(Rack::top), 7);
  using Texts = std::map<std::string, std::map<std::string, int>>;
  EXPECT_EQ(from_wire<Texts>(nested).value().at("-1").at("200"), 7);
  EXPECT_FALSE((from_wire<std::map<unsigned, std::map<int, int>>>(nested).ok()));
  EXPECT_FALSE((from_wire<std::map<int, std::map<std::int8_t, int>>>(nested).ok()));
}

}  // namespace
}  // namespace troupe::base
