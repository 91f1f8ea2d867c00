#include "base/wire/time_wire.hpp"

#include <gtest/gtest.h>

#include <chrono>
#include <cmath>

#include "base/json/json.hpp"
#include "base/json/json_payload.hpp"
#include "base/random.hpp"

namespace troupe::base {
namespace {

namespace chrono = std::chrono;
using namespace std::chrono_literals;
using Frames = chrono::duration<std::int64_t, std::ratio<1, 30>>;
using Real = chrono::duration<double>;

template <class T, class Rep = typename T::rep>
void expect_exact() {
  Random random{1};
  for (int i = 0; i < 2'000; ++i) {
    const auto bits = static_cast<std::int64_t>(random.next());
    const auto count = static_cast<Rep>(bits >> random.below(64));
    const T value{chrono::duration<Rep, typename T::period>{i % 2 == 0 ? count : count / 3'000}};
    ASSERT_TRUE(from_wire<T>(to_wire(value)).value() == value) << typeid(T).name() << count;
    ASSERT_TRUE(from_wire<T>(to_wire_by_name(value)).value() == value) << typeid(T).name() << count;
  }
}

TEST(TimeWire, IsExactInEveryUnit) {
  expect_exact<Duration>();
  expect_exact<Frames>();
  expect_exact<Real>();
  expect_exact<chrono::duration<float, std::milli>>();
  expect_exact<chrono::duration<std::uint64_t, std::micro>>();
  expect_exact<chrono::duration<std::int64_t, std::pico>>();
  expect_exact<chrono::sys_days>();
  expect_exact<chrono::sys_time<Real>>();
}

TEST(TimeWire, KeepsNanosecondsAndTextsWhereTheyAreExact) {
  EXPECT_EQ(to_wire(Frames{30}), to_wire(1'000'000'000));
  EXPECT_EQ(from_wire<std::string>(to_wire_by_name(Frames{30})).value(), "1s");
  EXPECT_EQ(from_wire<std::string>(to_wire_by_name(Frames{100})).value(), "3333333333ns");
  EXPECT_EQ(from_wire<std::string>(to_wire_by_name(Real{1.0 / 3})).value(), "0.3333333333333333s");
}

TEST(TimeWire, KeepsTheBytesOfStates) {
  WireWriter out;
  out.is_state = true;
  wire_encode(out, Frames{30});
  EXPECT_EQ(out.take(), to_wire(std::vector{30, 1, 30}));
}

std::string json_of(const auto& value) {
  return json::to_json(json::decode_value(to_wire_by_name(value)).value());
}

TEST(TimeWire, ShowsAFarTimeAsATextInJson) {
  EXPECT_EQ(json_of(chrono::sys_days{chrono::year{1616} / 4 / 23} + 1us),
            R"("1616-04-23T00:00:00.000001Z")");
  EXPECT_EQ(json_of(chrono::sys_seconds::max()), R"("9999-12-31T23:59:59Z")");
  EXPECT_EQ(json_of(chrono::hours::max()), R"("9223372036854775807h")");
  EXPECT_EQ(json_of(Real{HUGE_VAL}), R"("9223372036854775807ns")");
  EXPECT_EQ(json_of(std::vector{7, 1, 1}), "[7,1,1]");
}

TEST(TimeWire, ReadsAFarTimeInAnotherUnit) {
  const chrono::sys_days day{chrono::year{9999} / 12 / 31};
  const Bytes text = to_wire(std::string{"9999-12-31T00:00:00Z"});
  EXPECT_TRUE(from_wire<chrono::sys_seconds>(to_wire(day)).value() == day);
  EXPECT_TRUE(from_wire<chrono::sys_days>(text).value() == day);
  EXPECT_FALSE(from_wire<WallTime>(text).ok());
}

TEST(TimeWire, RefusesAValueThatAFieldWouldCut) {
  using Seconds = chrono::duration<int>;
  EXPECT_EQ(from_wire<Seconds>(to_wire(2'000ms)).value().count(), 2);
  for (const Bytes& sent : {to_wire(1'500ms), to_wire_by_name(1'500ms), to_wire(1'000'000h)}) {
    EXPECT_NE(from_wire<Seconds>(sent).error().context.find("finer unit"), std::string::npos);
  }
}

TEST(TimeWire, RefusesABareNumberOfAnotherVersion) {
  EXPECT_NE(from_any_version<Duration>(to_wire(30)).error().context.find("without a unit"),
            std::string::npos);
  EXPECT_FALSE(from_any_version<std::vector<WallTime>>(to_wire(std::vector{30})).ok());
  EXPECT_EQ(from_any_version<chrono::seconds>(to_wire(0)).value(), 0s);
}

TEST(TimeFields, TakeADateAlone) {
  const std::chrono::sys_days day{std::chrono::year{2026} / 12 / 3};
  const Bytes date = to_wire(std::string{"2026-12-03"});
  EXPECT_EQ(from_wire<std::chrono::sys_days>(date).value(), day);
  EXPECT_EQ(from_wire<WallTime>(date).value(), day);
  EXPECT_FALSE(from_wire<WallTime>(to_wire(std::string{"2026-02-30"})).ok());
  EXPECT_FALSE(from_wire<WallTime>(to_wire_by_name(2.0)).ok());
}

}  // namespace
}  // namespace troupe::base
