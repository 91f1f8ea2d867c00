#include "base/wire/enum_names.hpp"

#include <gtest/gtest.h>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"

namespace troupe::base {
namespace {

enum class Colour : std::int64_t { red = -1, green, blue };
enum class Switch : bool { off, on };
struct Lamp {
  Colour colour{};
  std::string label;
  TROUPE_MESSAGE(Lamp, colour, label)
};
struct Room {
  std::vector<Lamp> lamps;
  std::map<Colour, std::map<std::string, std::optional<Colour>>> moods;
  std::pair<Switch, Colour> main;
  TROUPE_MESSAGE(Room, lamps, moods, main)
};

/// Both ways from names to numbers give the same bytes, or the same error.
std::string numbered(std::string_view text) {
  std::vector<StructSchema> structs;
  const std::string type = schema_of<Room>(structs);
  const json::Value given = json::parse_json(text).value();
  const auto text_of = [](const Result<Bytes>& bytes) {
    return bytes.ok() ? json::to_json(json::decode_value(*bytes).value()) : bytes.error().context;
  };
  std::string result = text_of(with_enum_numbers(structs, type, json::encode_untyped(given)));
  auto encoded = json::encode_compact(structs, type, given);
  const std::string compact =
      encoded.ok() ? text_of(std::move(encoded).value().full()) : encoded.error().context;
  EXPECT_EQ(compact, result);
  return result;
}

TEST(EnumNames, BecomeNumbersAtAnyDepth) {
  EXPECT_EQ(numbered(R"({"lamps":[{"colour":"red","label":"red"},{"colour":7}],)"
                     R"("moods":{"blue":{"red":"green","x":null},"-1":{}},"main":["on","blue"]})"),
            R"({"lamps":[{"colour":-1,"label":"red"},{"colour":7}],)"
            R"("moods":{"1":{"red":0,"x":null},"-1":{}},"main":[true,1]})");
}

TEST(EnumNames, AreListedForAnUnknownOne) {
  EXPECT_EQ(
      numbered(R"({"lamps":[{"colour":"pink"}]})"),
      "/lamps/0/colour: Colour has no enumerator 'pink'; it has red = -1, green = 0, blue = 1");
  EXPECT_EQ(numbered(R"({"moods":{"pink":{}}})"),
            "/moods: Colour has no enumerator 'pink'; it has red = -1, green = 0, blue = 1");
}

template <class E>
struct Limits {
  E mode{};
  TROUPE_MESSAGE(Limits, mode)
};
enum class Tint : std::int64_t { blue, red };
struct Both {
  Limits<Colour> a;
  Limits<Tint> b;
  TROUPE_MESSAGE(Both, a, b)
};

TEST(EnumNames, TellNamesakesApartButLeaveTheShapeNumber) {
  std::vector<StructSchema> structs;
  (void)schema_of<Both>(structs);
  EXPECT_EQ(structs.size(), 3U);
  EXPECT_EQ(fingerprint_of<Both>(), fnv1a("Both;Both{a:Limits,b:Limits,};Limits{mode:int,}"));
}

}  // namespace
}  // namespace troupe::base
