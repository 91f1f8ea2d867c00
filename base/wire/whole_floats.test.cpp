#include "base/wire/whole_floats.hpp"

#include <gtest/gtest.h>

#include <chrono>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"

namespace troupe::base {
namespace {

struct FloatRow {
  double x = 2;
  TROUPE_MESSAGE(FloatRow, x)
};
struct FloatSheet {
  int count = 2;
  std::vector<float> list{-1, 0.5};
  std::vector<FloatRow> rows{FloatRow{}};
  TROUPE_MESSAGE(FloatSheet, count, list, rows)
};

std::string seen_without_schema(ByteView value) {
  return json::to_json(json::decode_value(value).value());
}

/// That depends on the version of msgpack-cxx.
bool has_short_floats() {
  return to_wire(1.0).size() == 1;
}

TEST(WholeFloats, StayFloatsByNameAndAreShortByPosition) {
  EXPECT_EQ(seen_without_schema(to_wire_by_name(FloatSheet{})),
            R"({"count":2,"list":[-1.0,0.5],"rows":[{"x":2.0}]})");
  EXPECT_EQ(seen_without_schema(to_wire(FloatSheet{})),
            has_short_floats() ? "[2,[-1,0.5],[[2]]]" : "[2,[-1.0,0.5],[[2.0]]]");
  EXPECT_EQ(seen_without_schema(json::encode_untyped(json::parse_json("[2,2.0]").value())),
            "[2,2.0]");
}

TEST(WholeFloats, ChangeBetweenTheirForms) {
  const Bytes bytes = without_whole_floats(to_wire_by_name(FloatSheet{}));
  const std::vector<std::uint32_t> offsets{14, 33};
  EXPECT_EQ(seen_without_schema(bytes), R"({"count":2,"list":[-1,0.5],"rows":[{"x":2}]})");
  EXPECT_EQ(with_floats(bytes, offsets), to_wire_by_name(FloatSheet{}));
  const CompactValue compact = to_compact_by_name(FloatSheet{});
  EXPECT_EQ(compact.bytes, has_short_floats() ? bytes : to_wire_by_name(FloatSheet{}));
  EXPECT_EQ(compact.whole_floats, has_short_floats() ? offsets : std::vector<std::uint32_t>{});
  EXPECT_EQ(seen_without_schema(with_floats_outside_of_rows(bytes, offsets)),
            R"({"count":2,"list":[-1.0,0.5],"rows":[{"x":2}]})");
}

TEST(WholeFloats, LeaveTextsTimesAndBrokenValuesAlone) {
  const Bytes text = to_wire(std::string{"abc"});
  EXPECT_EQ(with_floats(text, std::vector<std::uint32_t>{2, 1, 99}), text);
  const Bytes far = to_wire(std::chrono::duration<double>{1e15});
  EXPECT_EQ(without_whole_floats(far), far);
  Bytes cut = to_wire_by_name(FloatSheet{});
  cut.pop_back();
  EXPECT_EQ(without_whole_floats(cut), cut);
}

TEST(WholeFloats, DoNotPushAMessageOverItsLimit) {
  EXPECT_EQ(to_wire_by_name(std::vector<double>(2'000'000)).size(), 2'000'005U);
}

TEST(WholeFloats, FillIntegersThatCanHoldThem) {
  EXPECT_EQ(from_wire<int>(to_wire_by_name(-3.0)).value(), -3);
  EXPECT_EQ(from_wire<std::uint64_t>(to_wire_by_name(1e19)).value(), 10'000'000'000'000'000'000U);
  for (const double misfit : {0.5, -1.0, 256.0, 0x1p64, std::numeric_limits<double>::quiet_NaN()}) {
    EXPECT_FALSE(from_wire<std::uint8_t>(to_wire_by_name(misfit)).ok()) << misfit;
  }
}

}  // namespace
}  // namespace troupe::base
