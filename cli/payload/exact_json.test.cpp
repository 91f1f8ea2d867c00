#include "cli/payload/exact_json.hpp"

#include <gtest/gtest.h>

#include "base/random.hpp"
#include "base/wire/message.hpp"

namespace troupe::cli {
namespace {

TEST(ExactJson, KeepsOrdinaryValuesReadable) {
  for (const std::string& json : std::vector<std::string>{
           R"({"b":[1,-9223372036854775808,18446744073709551615,0.1,-0.0,1e+300],"a":null})",
           R"({"größe\n":"\"\u0000","$version":true,"photo":{"$bytes":"AP8="}})",
           R"([{"$msgpack":"of8="},{"$msgpack":"gaYkYnl0ZXOg"},{"$bytes":"","more":{}}])",
           std::string(4'096, '[') + std::string(4'096, ']')}) {
    EXPECT_EQ(to_exact_json(from_exact_json(json).value()), json);
  }
}

TEST(ExactJson, GivesTheSameBytesBackForRandomValues) {
  base::Random random{1};
  const std::string_view likely =
      "\x81\x82\x91\x92\xa0\xa1\xa2\xc4\xca\xcb\xcc\xd0\xd3\xd9\xdc\xde";
  int values = 0;
  for (int i = 0; i < 30'000; ++i) {
    base::Bytes bytes(30);
    for (std::byte& byte : bytes) {
      byte = random.chance(0.4)
                 ? base::as_bytes(likely)[random.below(likely.size())]
                 : static_cast<std::byte>(random.below(random.chance(0.5) ? 2 : 256));
    }
    base::WireReader in{bytes};
    bytes.resize(take_value(in, bytes).size());
    if (const auto json = to_exact_json(bytes)) {
      ASSERT_EQ(from_exact_json(*json).value(), bytes) << *json;
      ++values;
    }
  }
  EXPECT_GT(values, 10'000);
}

TEST(ExactJson, DoesNotRoundAWholeNumberWithAPoint) {
  EXPECT_EQ(to_exact_json(from_exact_json("9007199254740993.0").value()), "9007199254740993");
}

TEST(ExactJson, RefusesWhatItCannotKeep) {
  for (const std::string& json : std::vector<std::string>{
           "", "{", "1 2", R"({"a":1,"a":2})", "18446744073709551616", "1e999", R"({"$bytes":"?"})",
           R"({"$msgpack":"AQI="})", std::string(5'000, '['), std::string{"1\0x", 3}}) {
    EXPECT_FALSE(from_exact_json(json).ok()) << json;
  }
}

TEST(ExactJson, KeepsAWholeFloatANumber) {
  const bool library_keeps_floats = base::to_wire(1.0).size() > 1;
  EXPECT_EQ(to_exact_json(from_exact_json("[2,2.0,2.00,-0.00]").value()),
            library_keeps_floats ? "[2,2.00,2.00,-0.0]" : "[2,2,2.00,-0.0]");
}

}  // namespace
}  // namespace troupe::cli
