#include "actors/codec/codec.hpp"

#include <gtest/gtest.h>

#include <list>
#include <map>
#include <set>

#include "actors/codec/json.hpp"
#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"

namespace codec_library {

struct Place {
  double lat = 0;
};
struct Fix final : Place {
  std::string object;
  std::chrono::sys_days take{};
};
struct Branch {
  std::list<std::tuple<int, Branch>> branches;  // Clang 19 compiles no such vector
  std::vector<std::variant<int, Branch>> leaves;
};
// NOLINTBEGIN(*-avoid-c-arrays)
struct Frame {
  char tag[2];
  double pose[2][2];
  Fix fixes[1];
};
// NOLINTEND(*-avoid-c-arrays)
struct Rounded {
  int number = 0;
  auto operator<=>(const Rounded&) const = default;
};
struct Even {
  int number = 0;
  auto operator<=>(const Even&) const = default;
};

}  // namespace codec_library

TROUPE_FIELDS(codec_library::Fix, lat, object, take)
TROUPE_FIELDS(codec_library::Frame, tag, pose, fixes)
TROUPE_FIELDS(codec_library::Branch, branches, leaves)

template <>
struct troupe::base::WireCodec<codec_library::Even> : troupe::EncodedAs<int> {
  static int to(codec_library::Even even) { return even.number; }
  static codec_library::Even from(int number) {
    return number % 2 == 0 ? codec_library::Even{number} : throw std::domain_error{"it is odd"};
  }
};

template <>
struct troupe::base::WireCodec<codec_library::Rounded> : troupe::EncodedAs<codec_library::Even> {
  static codec_library::Even to(codec_library::Rounded one) { return {one.number / 2 * 2}; }
  static codec_library::Rounded from(codec_library::Even even) { return {even.number}; }
};

namespace troupe::base {
namespace {

template <class T>
struct Carried {
  T value{};
  TROUPE_MESSAGE(Carried, value)
};
struct EditedFix {
  double lat = 0;
  std::string object;
  std::chrono::sys_days take{};
  TROUPE_MESSAGE(Fix, lat, object, take)
};

/// A whole float is 1 or 1.0, by the version of msgpack-cxx. So the tests print fractions.
template <class T>
std::string printed(const Result<T>& read) {
  return read.ok() ? json::to_json(json::decode_reply(to_wire_by_name(*read)).value())
                   : read.error().context;
}
/// Reads a value as Python sends it, without a schema. Returns it as JSON, or the error.
template <class T>
std::string read_untyped(std::string_view text) {
  return printed(from_wire<T>(json::encode_untyped(json::parse_json(text).value())));
}
/// The same as the command line sends it.
template <class T>
std::string read_typed(std::string_view text) {
  static_assert(std::is_empty_v<actors::Protocol<Carried<T>>>);
  json::Structs structs;
  const std::string name = schema_of<Carried<T>>(structs);
  auto body = json::encode_compact(structs, name,
                                   json::Value::Object{{"value", json::parse_json(text).value()}});
  return body.ok() ? printed<T>(from_wire<Carried<T>>(std::move(*body).full()).value().value)
                   : body.error().context;
}

using Counted = std::pair<int, std::string>;

TEST(TupleCodec, ReadsListsAndTheObjectsOfEarlierClients) {
  for (const auto read : {&read_typed<Counted>, &read_untyped<Counted>}) {
    EXPECT_EQ(read(R"([1,"a"])"), R"([1,"a"])");
    EXPECT_EQ(read(R"({"1":"a","0":1})"), R"([1,"a"])");
    for (const char* wrong :
         {"[1]", "[1,2]", R"([1,"a",2])", "1", R"({"0":1,"2":"a"})", R"({"0":1,"00":1})"}) {
      EXPECT_NE(read(wrong).find("expected"), std::string::npos) << wrong;
    }
  }
  EXPECT_EQ(read_typed<Counted>("[1]"), "/value: expected [int32, string], got [1]");
  EXPECT_EQ(read_typed<std::tuple<>>("[]"), "[]");
}

TEST(TupleCodec, HasTheShapeAndTheMemoryOfItsElements) {
  EXPECT_EQ(fingerprint_of<Counted>(), (fingerprint_of<std::tuple<long, std::string>>()));
  EXPECT_NE(fingerprint_of<Counted>(), (fingerprint_of<std::pair<std::string, int>>()));
  EXPECT_EQ(held_bytes(Counted{1, "tea"}), 3U);
  static_assert(!Serialisable<std::pair<const int, int>> && !Serialisable<std::tuple<int&>>);
  static_assert(!detail::can_travel<std::tuple<Carried<void*>>>());
  static_assert(actors::detail::is_always_readable<std::pair<int, codec_library::Fix>>());
  static_assert(!actors::detail::is_always_readable<std::pair<int, codec_library::Even>>());
}

TEST(ForeignFields, TravelLikeThoseOfAMessage) {
  const codec_library::Fix fix{{1.5}, "van"};
  const EditedFix edited{1.5, "van"};
  EXPECT_EQ(to_wire(fix), to_wire(edited));
  EXPECT_EQ(to_wire_by_name(fix), to_wire_by_name(edited));
  EXPECT_EQ(fingerprint_of<codec_library::Fix>(), fingerprint_of<EditedFix>());
  EXPECT_EQ(held_bytes(fix), 3U);
  EXPECT_EQ(read_untyped<codec_library::Fix>(R"({"object":"van","added":1,"lat":0.5})"),
            R"({"lat":0.5,"object":"van","take":"1970-01-01T00:00:00Z"})");
}

TEST(ForeignFields, MayHoldTheirOwnStruct) {
  using codec_library::Branch;
  const std::string tree = R"({"branches":[[1,{"branches":[],"leaves":[{"int":2}]}]],"leaves":[]})";
  EXPECT_EQ(read_typed<Branch>(tree), tree);
  EXPECT_TRUE(actors::message_type<Branch>.may_be_too_deep());
  static_assert(detail::can_travel<Branch>() && !actors::detail::is_always_readable<Branch>());
}

TEST(ForeignFields, MayBeArraysOfC) {
  using codec_library::Frame;
  const std::string frame = R"({"tag":[97,0],"pose":[[1.5,2.5],[3.5,4.5]],)"
                            R"("fixes":[{"lat":1.5,"object":"a","take":"1970-01-01T00:00:00Z"}]})";
  EXPECT_EQ(read_typed<Frame>(frame), frame);
  EXPECT_EQ(read_untyped<Frame>(R"({"pose":[[1,2,3]]})"), "/pose/0: expected at most 2 elements");
  Frame used{{'a', 'b'}, {}, {{{}, "van"}}};
  EXPECT_EQ(held_bytes(used), 3U);
  const Bytes shorter = to_wire(std::array{'c'});
  WireReader in{shorter};
  ASSERT_TRUE(wire_decode(in, used.tag));
  EXPECT_STREQ(used.tag, "c");
  static_assert(detail::can_travel<Frame>());
  struct TwoOfThree : detail::ForeignListing<Frame> {
    using All = detail::TypeList<decltype(Frame::tag), decltype(Frame::pose)>;
    using Own = All;
  };
  static_assert(detail::has_unlisted_field<Frame, TwoOfThree>());
}

TEST(TupleCodec, MakesKeysOfMapsAndSets) {
  using Backwards = std::map<Counted, double, std::greater<>>;
  EXPECT_EQ(read_typed<Backwards>(R"([[[2,"a"],1.5],[[1,"b"],0.5]])"),
            R"([[[1,"b"],0.5],[[2,"a"],1.5]])");
  EXPECT_EQ(read_typed<std::set<Counted>>(R"([[2,"a"],[1,"b"]])"), R"([[1,"b"],[2,"a"]])");
  EXPECT_GT(held_bytes(Backwards{{{1, std::string(500, 'a')}, 0}}), 500U);
}

TEST(EncodedAs, RejectsAValueWhoseConversionThrows) {
  using Evens = std::vector<codec_library::Even>;
  EXPECT_EQ(read_typed<Evens>("[2,4]"), "[2,4]");
  EXPECT_EQ(read_untyped<Evens>("[2,3]"), "/1: expected a valid value: it is odd");
  EXPECT_EQ(fingerprint_of<Evens>(), fingerprint_of<std::vector<int>>());
}

TEST(EncodedAs, MakesKeysOfMaps) {
  using Map = std::map<codec_library::Rounded, nlohmann::json>;
  EXPECT_EQ(read_typed<Map>(R"({"2":1,"4":[]})"), R"({"2":1,"4":[]})");
  EXPECT_EQ(read_untyped<Map>(R"({"3":1})"), "expected a valid value: it is odd");
  const Map colliding{{{2}, 1}, {{3}, 1}};
  EXPECT_THROW((void)to_wire(colliding), std::invalid_argument);
}

TEST(VariantCodec, NamesItsAlternativesInAnyOrder) {
  using Cell = std::variant<std::monostate, int, double, codec_library::Fix, Counted>;
  for (const char* text :
       {R"({"none":{}})", R"({"int":1})", R"({"float":1.5})", R"({"list":[1,"a"]})"}) {
    EXPECT_EQ(read_typed<Cell>(text), text);
  }
  EXPECT_EQ(from_wire<Cell>(to_wire(Cell{1.0})).value().index(), 2U);
  EXPECT_EQ(read_untyped<Cell>("{}"), "expected one of none|int|float|Fix|list");
  EXPECT_EQ(from_wire<Cell>(to_wire(std::variant<EditedFix>{})).value().index(), 3U);
  using Turned = std::variant<long, int>;
  EXPECT_EQ(from_wire<Turned>(to_wire(std::variant<int, long>{7})).value(), Turned{7});
}

TEST(JsonCodec, AgreesWithTheLibrarysOwnMessagePack) {
  auto document =
      nlohmann::json::parse(R"({"a":[1,-1,1.0,-0.0,18446744073709551615,null,true,{},[]],"":"ü"})");
  document["bytes"] = nlohmann::json::binary({0, 255});
  EXPECT_EQ(nlohmann::json::from_msgpack(std::string{as_text(to_wire(document))}).dump(),
            document.dump());
  const auto packed = nlohmann::json::to_msgpack(document);
  nlohmann::json read{{"former", 1}};
  WireReader in{std::as_bytes(std::span{packed})};
  ASSERT_TRUE(wire_decode(in, read));
  EXPECT_EQ(read.dump(), document.dump());
  EXPECT_EQ(to_wire(read), to_wire(document));
  EXPECT_EQ(read_typed<nlohmann::ordered_json>(R"({"b":[null],"a":1.5})"),
            R"({"b":[null],"a":1.5})");
}

TEST(JsonCodec, KeepsWholeFloatsOfTheCommandLine) {
  EXPECT_EQ(read_typed<nlohmann::json>(R"({"a":[1.0,1]})"), R"({"a":[1.0,1]})");
}

TEST(JsonCodec, TakesTheLastValueOfARepeatedKey) {
  const auto read = from_wire<nlohmann::ordered_json>(as_bytes("\x83\xA1y\x01\xA1x\x02\xA1y\x03"));
  EXPECT_EQ(read.value().dump(), R"({"y":3,"x":2})");
}

TEST(JsonCodec, RefusesWhatWouldNotArriveEqual) {
  const auto deep = nlohmann::json::parse(std::string(5'000, '[') + std::string(5'000, ']'));
  EXPECT_THROW((void)to_wire(deep), std::invalid_argument);
  EXPECT_GT(held_bytes(deep), 4'000 * sizeof(deep));
  EXPECT_THROW((void)to_wire(nlohmann::json::parse("{", nullptr, false)), std::invalid_argument);
  EXPECT_THROW((void)to_wire(nlohmann::json::binary({1}, 7)), std::invalid_argument);
  EXPECT_FALSE(from_wire<nlohmann::json>(as_bytes("\x81\x01\x01")).ok());
}

struct RenamedCard {
  static constexpr std::array former_names{"Card"};
  TROUPE_MESSAGE(RenamedCard)
};

TEST(VariantOfAnyTypes, FollowsTheFormerNameOfAnAlternative) {
  const Bytes old = to_wire(std::map<std::string, RenamedCard>{{"Card", {}}});
  EXPECT_EQ((from_wire<std::variant<std::monostate, RenamedCard>>(old).value().index()), 1U);
}

}  // namespace
}  // namespace troupe::base
