#include "cli/payload/json.hpp"

#include <gtest/gtest.h>

#include <cmath>
#include <cstdlib>

#include "base/random.hpp"

namespace troupe::cli {
namespace {

struct Item {
  std::string id;
  std::optional<double> weight;
  TROUPE_MESSAGE(Item, id, weight)
};
struct Order {
  std::int64_t qty = 1;
  std::uint64_t big = 0;
  std::vector<Item> items;
  std::map<std::string, std::int64_t> counts;
  base::Bytes blob;
  bool paid = false;
  Item gift;
  TROUPE_MESSAGE(Order, qty, big, items, counts, blob, paid, gift)
};

Structs order_structs() {
  Structs structs;
  (void)base::schema_of<Order>(structs);
  return structs;
}

base::Result<base::Bytes> encode_payload(const Structs& structs, std::string_view name,
                                         const Value& payload) {
  auto encoded = encode_compact(structs, name, payload);
  TROUPE_RETURN_IF_ERROR(encoded);
  return std::move(*encoded).full();
}

base::Result<base::Bytes> encode(std::string_view json) {
  const auto value = parse_json(json);
  if (!value.ok()) {
    return value.error();
  }
  return encode_payload(order_structs(), "Order", *value);
}

std::string error_of(std::string_view json) {
  const auto body = encode(json);
  return body.ok() ? "accepted" : body.error().context;
}

TEST(JsonPayload, CanBeReadByTheActor) {
  const auto body = encode(
      R"({"qty": -2, "big": 18446744073709551615, "items": [{"id": "a", "weight": 1},
          {"id": "b", "weight": null}], "counts": {"x": 7}, "blob": "AQI=", "paid": true})");
  ASSERT_TRUE(body.ok()) << body.error().text();
  const auto order = base::from_wire<Order>(*body);
  ASSERT_TRUE(order.ok()) << order.error().text();
  EXPECT_EQ(order->qty, -2);
  EXPECT_EQ(order->big, UINT64_MAX);
  ASSERT_EQ(order->items.size(), 2U);
  EXPECT_EQ(order->items[0].weight, 1.0);
  EXPECT_EQ(order->items[1].weight, std::nullopt);
  EXPECT_EQ(order->counts.at("x"), 7);
  EXPECT_EQ(order->blob.size(), 2U);
  EXPECT_TRUE(order->paid);
}

TEST(JsonPayload, TakesAWholeFloatForAnIntegerUnlessItHasLostDigits) {
  EXPECT_EQ(base::from_wire<Order>(encode(R"({"qty": 3.0})").value())->qty, 3);
  EXPECT_EQ(base::from_wire<Order>(encode(R"({"qty": -2e3})").value())->qty, -2000);
  for (const char* json : {R"({"qty": 3.5})", R"({"big": -1.0})", R"({"qty": 9007199254740993.0})"}) {
    EXPECT_NE(error_of(json).find("expected int"), std::string::npos) << json;
  }
  EXPECT_FALSE(has_request_id(parse_json(R"({"qty": 0.0})").value(), "qty", order_structs(), "Order"));
}

TEST(JsonPayload, AnOptionalIdCountsOnlyWithAValue) {
  const Structs structs{{"Pay", {{"id", "optional<string>"}}}};
  EXPECT_TRUE(has_request_id(parse_json(R"({"id": "a"})").value(), "id", structs, "Pay"));
  EXPECT_FALSE(has_request_id(parse_json(R"({"id": null})").value(), "id", structs, "Pay"));
}

struct Appointment {
  base::Duration length{};
  base::WallTime begin{};
  TROUPE_MESSAGE(Appointment, length, begin)
};

TEST(JsonPayload, WritesDurationsThatOlderNodesReadAndNamesTheRangeOfTimes) {
  Structs structs;
  (void)base::schema_of<Appointment>(structs);
  const auto encoded = [&structs](std::string_view json) {
    return encode_payload(structs, "Appointment", parse_json(json).value());
  };
  EXPECT_EQ(to_json(decode_value(encoded(R"({"length": "1m30s"})").value()).value()),
            R"({"length":"90s"})");
  EXPECT_NE(encoded(R"({"begin": "9999-12-31T23:59:59Z"})").error().context.find("and 2261"),
            std::string::npos);
}

TEST(JsonPayload, MayLeaveFieldsOut) {
  const auto body = encode("{}");
  ASSERT_TRUE(body.ok());
  EXPECT_EQ(base::from_wire<Order>(*body)->qty, 1);
}

struct Card {
  std::string number;
  TROUPE_MESSAGE(Card, number)
};
struct Cash {
  bool exact = false;
  TROUPE_MESSAGE(Cash, exact)
};
struct Pay {
  base::Duration within{};
  std::optional<base::WallTime> at;
  std::variant<Card, Cash> by;
  TROUPE_MESSAGE(Pay, within, at, by)
};

TEST(JsonPayload, HoldsTimesAndVariants) {
  Structs structs;
  (void)base::schema_of<Pay>(structs);
  const auto encode = [&](std::string_view json) {
    return encode_payload(structs, "Pay", *parse_json(json));
  };
  const auto body = encode(
      R"({"within": "1.5s", "at": "2026-12-03T12:25:35Z", "by": {"Cash": {"exact": true}}})");
  ASSERT_TRUE(body.ok()) << body.error().text();
  const auto pay = base::from_wire<Pay>(*body);
  ASSERT_TRUE(pay.ok()) << pay.error().text();
  EXPECT_EQ(pay->within, std::chrono::milliseconds{1500});
  EXPECT_TRUE(std::get<Cash>(pay->by).exact);
  EXPECT_EQ(encode(R"({"within": 5})").error().context,
            R"(/within: expected duration, such as "1.5s", got 5)");
  EXPECT_EQ(encode(R"({"at": "noon"})").error().context,
            R"(/at: expected time, such as "2026-12-03T12:25:35Z", got "noon")");
  EXPECT_EQ(
      describe_struct(structs, "Pay"),
      R"({"within": duration, "at": optional<time>, "by": {"Card": {"number": string}} or {"Cash": {"exact": bool}}})");
}

TEST(JsonPayload, ReportsThePlaceOfAMismatch) {
  struct Case {
    const char* json;
    const char* error;
  };
  const Case cases[] = {
      {R"({"qty": "two"})", "/qty: expected int, got \"two\""},
      {R"({"qty": 2.5})", "/qty: expected int, got 2.5"},
      {R"({"qty": null})", "/qty: expected int, got null"},
      {R"({"qty": true})", "/qty: expected int, got true"},
      {R"({"paid": 1})", "/paid: expected bool, got 1"},
      {R"({"items": {}})", "/items: expected list<Item>, got {}"},
      {R"({"items": [{"id": "a"}, {"id": 3}]})", "/items/1/id: expected string, got 3"},
      {R"({"items": [{"weight": "x"}]})", "/items/0/weight: expected float, got \"x\""},
      {R"({"items": [7]})", "/items/0: expected Item as an object, got 7"},
      {R"({"counts": {"x": {}}})", "/counts/x: expected int, got {}"},
      {R"({"counts": []})", "/counts: expected map<int>, got []"},
      {R"({"blob": "A"})", "/blob: expected bytes as base64 text, got \"A\""},
      {R"({"quantity": 1})", "/quantity: Order has no such field"},
      {R"({"qyt": 1})", "/qyt: Order has no such field; did you mean 'qty'?"},
      {R"({"gift": {"di": "x"}})", "/gift/di: Item has no such field; did you mean 'id'?"},
      {R"(5)", "expected Order as an object, got 5"},
  };
  for (const auto& one : cases) {
    EXPECT_EQ(error_of(one.json), one.error);
  }
}

enum class Colour : std::uint8_t { red, green };
struct Numbers {
  std::int8_t i8 = 0;
  std::int16_t i16 = 0;
  std::int32_t i32 = 0;
  std::int64_t i64 = 0;
  std::uint8_t u8 = 0;
  std::uint16_t u16 = 0;
  std::uint32_t u32 = 0;
  std::uint64_t u64 = 0;
  float f32 = 0;
  double f64 = 0;
  Colour colour = Colour::red;
  std::optional<std::int8_t> maybe;
  std::vector<std::uint16_t> list;
  std::map<std::string, std::uint8_t> map;
  TROUPE_MESSAGE(Numbers, i8, i16, i32, i64, u8, u16, u32, u64, f32, f64, colour, maybe, list, map)
};

/// The message of the command line for one field. Checks that the actor's reader agrees.
std::string fit(const std::string& field, const std::string& number) {
  Structs structs;
  (void)base::schema_of<Numbers>(structs);
  const auto value = parse_json("{\"" + field + "\": " + number + "}");
  if (!value.ok()) {
    return value.error().context;
  }
  const auto body = encode_payload(structs, "Numbers", *value);
  EXPECT_EQ(base::from_wire<Numbers>(body.ok() ? *body : encode_untyped(*value)).ok(), body.ok())
      << field << " " << number;
  return body.ok() ? "fits" : body.error().context;
}

TEST(JsonPayload, ChecksTheRangeOfNumbers) {
  struct Case {
    const char* field;
    const char* least;
    const char* below;
    const char* most;
    const char* above;
  };
  const Case cases[] = {
      {"i8", "-128", "-129", "127", "128"},
      {"i16", "-32768", "-32769", "32767", "32768"},
      {"i32", "-2147483648", "-2147483649", "2147483647", "2147483648"},
      {"i64", "-9223372036854775808", "-9223372036854775809", "9223372036854775807",
       "9223372036854775808"},
      {"u8", "0", "-1", "255", "256"},
      {"u16", "0", "-1", "65535", "65536"},
      {"u32", "0", "-1", "4294967295", "4294967296"},
      {"u64", "0", "-1", "18446744073709551615", "18446744073709551616"},
      {"f32", "-3.4028234e38", "-3.5e38", "3.4028234e38", "3.5e38"},
      {"f64", "-1.7e308", "-1e309", "1.7e308", "1e309"},
      {"colour", "0", "-1", "255", "256"},
  };
  for (const auto& one : cases) {
    EXPECT_EQ(fit(one.field, one.least), "fits") << one.field;
    EXPECT_NE(fit(one.field, one.below), "fits") << one.field;
    EXPECT_EQ(fit(one.field, one.most), "fits") << one.field;
    EXPECT_NE(fit(one.field, one.above), "fits") << one.field;
  }
  EXPECT_EQ(fit("u8", "256"), "/u8: expected int between 0 and 255, got 256");
  EXPECT_EQ(fit("maybe", "200"), "/maybe: expected int between -128 and 127, got 200");
  EXPECT_EQ(fit("list", "[1, 65536]"), "/list/1: expected int between 0 and 65535, got 65536");
  EXPECT_EQ(fit("map", R"({"a": -1})"), "/map/a: expected int between 0 and 255, got -1");
}

TEST(JsonPayload, WritesSpecialFloatsAsTexts) {
  for (const char* name : {"NaN", "Infinity", "-Infinity"}) {
    const std::string json = std::string{R"({"gift":{"weight":")"} + name + R"("}})";
    const auto body = encode(json);
    ASSERT_TRUE(body.ok()) << body.error().text();
    EXPECT_FALSE(std::isfinite(base::from_wire<Order>(*body)->gift.weight.value_or(0)));
    EXPECT_EQ(to_json(*decode_value(*body)), json);
  }
}

TEST(JsonPayload, ShortensLongValuesInErrors) {
  const std::string error = error_of(R"({"qty": ")" + std::string(1000, 'x') + R"("})");
  EXPECT_LT(error.size(), 100U);
  EXPECT_NE(error.find("…"), std::string::npos);
}

TEST(JsonPayload, RefusesReferences) {
  const Structs structs{{"Join", {{"who", "ref"}}}};
  const auto body = encode_payload(structs, "Join", Value::Object{{"who", "hits"}});
  ASSERT_FALSE(body.ok());
  EXPECT_EQ(body.error().context, "/who: expected ref, which only an actor can send, got \"hits\"");
}

TEST(JsonPayload, ReportsAWrongSchemaAsABug) {
  const Structs structs{{"A", {{"x", "list<"}, {"y", "Missing"}}}};
  EXPECT_EQ(encode_payload(structs, "A", Value::Object{{"x", 1}}).error().code,
            base::Errc::internal);
  EXPECT_EQ(encode_payload(structs, "A", Value::Object{{"y", Value::Object{}}}).error().code,
            base::Errc::internal);
  EXPECT_EQ(encode_payload(structs, "B", Value::Object{}).error().code, base::Errc::internal);
}

TEST(JsonPayload, IsDescribedWithTheStructsInside) {
  EXPECT_EQ(
      describe_struct(order_structs(), "Order"),
      R"({"qty": int, "big": uint64, "items": list<{"id": string, "weight": optional<float>}>, )"
      R"("counts": map<int>, "blob": bytes, "paid": bool, )"
      R"("gift": {"id": string, "weight": optional<float>}})");
}

TEST(JsonPayload, OfAStructInsideItselfIsDescribedInBounds) {
  const Structs structs{{"Tree", {{"left", "Tree"}}}};
  EXPECT_EQ(describe_struct(structs, "Tree"), R"({"left": {"left": {"left": Tree}}})");
}

TEST(JsonPayload, DecodesRepliesExactly) {
  for (const char* text : {"12", "-1", "18446744073709551615", "\"text\"", "null", "true", "1.5",
                           R"([1,[2],{"a":{}}])", R"({"id":"1","n":-9223372036854775808})"}) {
    const auto value = parse_json(text);
    ASSERT_TRUE(value.ok());
    const auto back = decode_value(encode_untyped(*value));
    ASSERT_TRUE(back.ok()) << back.error().text();
    EXPECT_EQ(to_json(*back), text);
  }
}

TEST(JsonPayload, RefusesRepliesThatAreNotMessagePack) {
  const base::Bytes extension{std::byte{0xD4}, std::byte{1}, std::byte{2}};
  const base::Bytes twice{std::byte{1}, std::byte{2}};
  const base::Bytes number_as_key{std::byte{0x81}, std::byte{1}, std::byte{2}};
  EXPECT_FALSE(decode_value(extension).ok());
  EXPECT_EQ(decode_value(twice).error().context, "1 bytes too many");
  EXPECT_FALSE(decode_value(number_as_key).ok());
  const auto reply = decode_reply(base::as_bytes("\x83\xcd\x01\x94\x07\x92\xa1x\x01\xc3\xc0\x81\xc2\x02"));
  EXPECT_EQ(to_json(reply.value()), R"({"404":7,"[\"x\",1]":true,"null":{"false":2}})");
  EXPECT_FALSE(decode_value({}).ok());
  EXPECT_FALSE(decode_value(base::Bytes(100, std::byte{0x91})).ok());
}

/// A random value that fits the type.
Value random_value(const TypeText& type, base::Random& random) {
  using Kind = TypeText::Kind;
  switch (type.kind) {
    case Kind::boolean: return random.chance(0.5);
    case Kind::integer: return static_cast<std::int64_t>(random.next());
    case Kind::floating: return random.unit();
    case Kind::text: return std::string(random.below(9), 'x');
    case Kind::bytes: return to_base64(base::Bytes(random.below(9), std::byte{9}));
    case Kind::optional:
      return random.chance(0.3) ? Value{} : random_value(type.inner.at(0), random);
    case Kind::list: {
      Value::List list;
      for (std::uint64_t i = random.below(4); i > 0; --i) {
        list.push_back(random_value(type.inner.at(0), random));
      }
      return list;
    }
    case Kind::map: {
      Value::Object object;
      for (std::uint64_t i = random.below(4); i > 0; --i) {
        object.push_back({"k" + std::to_string(i), random_value(type.inner.at(0), random)});
      }
      return object;
    }
    default: return {};
  }
}

TypeText random_type(base::Random& random, int depth) {
  using Kind = TypeText::Kind;
  static constexpr Kind simple[] = {Kind::boolean, Kind::integer, Kind::floating, Kind::text,
                                    Kind::bytes};
  static constexpr Kind outer[] = {Kind::list, Kind::optional, Kind::map};
  TypeText type;
  if (depth == 0 || random.chance(0.5)) {
    type.kind = simple[random.below(5)];
  } else {
    type.kind = outer[random.below(3)];
    type.inner.push_back(random_type(random, depth - 1));
  }
  return type;
}

std::uint64_t seed_of_run() {
  const char* given = std::getenv("TROUPE_SEED");
  return given != nullptr ? std::strtoull(given, nullptr, 10) : 20240613;
}

TEST(JsonPayload, SurvivesARoundTripForAnyType) {
  const std::uint64_t seed = seed_of_run();
  SCOPED_TRACE("TROUPE_SEED=" + std::to_string(seed));
  base::Random random{seed};
  for (int round = 0; round < 3000; ++round) {
    const TypeText type = random_type(random, 4);
    const Structs structs{{"Any", {{"field", to_string(type)}}}};
    const Value payload = Value::Object{{"field", random_value(type, random)}};
    const auto body = encode_payload(structs, "Any", payload);
    ASSERT_TRUE(body.ok()) << to_string(type) << " " << to_json(payload) << body.error().text();
    ASSERT_EQ(to_json(*decode_value(*body)), to_json(payload)) << to_string(type);
  }
}

TEST(JsonPayload, SurvivesGarbage) {
  const std::uint64_t seed = seed_of_run();
  SCOPED_TRACE("TROUPE_SEED=" + std::to_string(seed));
  base::Random random{seed};
  const std::string good =
      R"({"qty": -2, "items": [{"id": "a", "weight": 1}], "counts": {"x": 7}, "blob": "AQI="})";
  for (int round = 0; round < 5000; ++round) {
    std::string text = good;
    for (std::uint64_t flips = 1 + random.below(3); flips > 0; --flips) {
      text[random.below(text.size())] = R"({}[]",:0x)"[random.below(9)];
    }
    const auto body = encode(text);
    if (body.ok()) {
      EXPECT_TRUE(base::from_wire<Order>(*body).ok()) << text;
    } else {
      EXPECT_FALSE(body.error().context.empty()) << text;
    }
    base::Bytes bytes = encode_untyped(*parse_json(good));
    bytes[random.below(bytes.size())] = static_cast<std::byte>(random.below(256));
    (void)decode_value(bytes);
  }
}

TEST(TypeText, ReadsWhatItWrites) {
  for (const char* text : {"bool", "int", "float", "string", "bytes", "ref", "User", "list<int>",
                           "optional<list<map<User>>>"}) {
    const auto type = parse_type(text);
    ASSERT_TRUE(type.ok()) << text;
    EXPECT_EQ(to_string(*type), text);
  }
}

TEST(TypeText, RefusesInvalidTypes) {
  for (const char* text : {"", "list", "list<", "list<>", "list<int", "list<int>>", "set<int>",
                           "int ", "<int>", "list<int>x"}) {
    if (std::string_view{text} == "list") {
      continue;  // a struct may be called so
    }
    EXPECT_FALSE(parse_type(text).ok()) << text;
  }
}

TEST(TypeText, BoundsNesting) {
  std::string deep;
  for (int i = 0; i < 100000; ++i) {
    deep += "list<";
  }
  EXPECT_FALSE(parse_type(deep).ok());
}

TEST(Base64, FollowsItsSpecification) {
  const std::pair<const char*, const char*> cases[] = {{"", ""},
                                                       {"f", "Zg=="},
                                                       {"fo", "Zm8="},
                                                       {"foo", "Zm9v"},
                                                       {"foob", "Zm9vYg=="},
                                                       {"fooba", "Zm9vYmE="},
                                                       {"foobar", "Zm9vYmFy"}};
  for (const auto& [plain, coded] : cases) {
    EXPECT_EQ(to_base64(base::as_bytes(plain)), coded);
    const auto back = from_base64(coded);
    ASSERT_TRUE(back) << coded;
    EXPECT_EQ(base::as_text(*back), plain);
  }
  for (const char* wrong : {"Z", "Zg", "Zg=", "Zg===", "Zh==", "Z g=", "Zm9v=", "====", "Zm-v"}) {
    EXPECT_FALSE(from_base64(wrong)) << wrong;
  }
}

TEST(JsonPayload, RefusesAnIntegerThatADoubleWouldChange) {
  const auto fits = [](const std::string& number) {
    return encode_payload({{"Fix", {{"x", "float"}}}}, "Fix", parse_json("{\"x\":" + number + "}").value())
        .ok();
  };
  for (const char* kept : {"0", "-3", "0.1", "9007199254740992", "9223372036854775808"}) {
    EXPECT_TRUE(fits(kept)) << kept;
  }
  for (const char* lost : {"9007199254740993", "-9007199254740993", "9223372036854775807",
                           "18446744073709551615"}) {
    EXPECT_FALSE(fits(lost)) << lost;
  }
}

TEST(JsonPayload, RefusesADurationWithoutAUnitAndTakesADate) {
  const Structs structs{{"Plan", {{"laps", "list<duration>"}, {"gap", "duration"}, {"day", "time"}}}};
  const auto encode = [&](const char* text) {
    return encode_payload(structs, "Plan", parse_json(text).value());
  };
  EXPECT_EQ(encode(R"({"laps": ["2s", "1500"]})").error().context,
            R"(/laps/1: expected duration with a unit, such as "90s" or "1500ms", got "1500")");
  EXPECT_EQ(to_json(decode_value(encode(R"({"gap": "0", "day": "2026-12-03"})").value()).value()),
            R"({"gap":"0","day":"2026-12-03T00:00:00Z"})");
}

}  // namespace
}  // namespace troupe::cli
