#pragma once

#include <cstdint>
#include <limits>
#include <string_view>
#include <type_traits>

#include "base/clock.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/field_types.hpp"
#include "base/wire/wire.hpp"

namespace troupe::base {

void write_duration(WireWriter& out, Duration value);
[[nodiscard]] bool read_duration(WireReader& in, Duration& value);
void write_time(WireWriter& out, WallTime value);
[[nodiscard]] bool read_time(WireReader& in, WallTime& value);

/// Durations travel as nanoseconds. In structs by name they are texts, such as "1500ms". A stored one
/// that nanoseconds cannot hold is a list: its count, and its unit as a fraction of a second.
template <class Rep, class Period>
struct WireCodec<std::chrono::duration<Rep, Period>> {
  using Value = std::chrono::duration<Rep, Period>;
  static std::string_view schema() { return "duration"; }
  static void encode(WireWriter& out, const Value& value) {
    if (!write_count(out, value)) {
      write_duration(out, to_ns(value));
    }
  }
  static bool decode(WireReader& in, Value& value) {
    if (in.peek() == WireReader::Kind::array) {
      return read_count(in, value);
    }
    Duration read{};
    const bool ok = read_duration(in, read);
    value = std::chrono::duration_cast<Value>(read);
    return ok;
  }
  /// Writes nothing, and returns false, if nanoseconds do.
  static bool write_count(WireWriter& out, const Value& value) {
    constexpr bool has_whole_ns = std::ratio_divide<Period, std::nano>::den == 1;
    if (!out.is_exact ||
        (has_whole_ns && std::chrono::duration_cast<Value>(to_ns(value)) == value)) {
      return false;
    }
    out.array(3);
    if constexpr (std::is_floating_point_v<Rep>) {
      out.floating(static_cast<double>(value.count()));
    } else {
      out.signed_integer(static_cast<std::int64_t>(value.count()));
    }
    out.signed_integer(Period::num);
    out.signed_integer(Period::den);
    return true;
  }
  static bool read_count(WireReader& in, Value& value) {
    using Limits = std::numeric_limits<std::int64_t>;
    std::uint32_t size = 0;
    std::int64_t whole = 0;
    double real = 0;
    std::int64_t unit = 0;
    if (!in.enter_array(size) || (size != 3 && !in.fail("a count and its unit")) ||
        !(std::is_floating_point_v<Rep> ? in.floating(real)
                                        : in.signed_integer(whole, Limits::min(), Limits::max())) ||
        !in.signed_integer(unit, Period::num, Period::num) ||
        !in.signed_integer(unit, Period::den, Period::den)) {
      return false;
    }
    in.leave();
    value = Value{std::is_floating_point_v<Rep> ? static_cast<Rep>(real) : static_cast<Rep>(whole)};
    return true;
  }
  /// Beyond 292 years, the nearest duration that there is.
  static Duration to_ns(const Value& value) {
    if constexpr (std::is_same_v<Value, Duration>) {
      return value;
    }
    const double ns = std::chrono::duration<double, std::nano>{value}.count();
    if (ns >= 0x1p63 || ns <= -0x1p63) {
      return ns > 0 ? Duration::max() : Duration::min();
    }
    return ns == ns ? std::chrono::duration_cast<Duration>(value) : Duration{};
  }
};

/// Times travel as nanoseconds since 1970. In structs by name they are texts, such as
/// "2026-12-03T12:25:35Z".
template <class D>
struct WireCodec<std::chrono::time_point<std::chrono::system_clock, D>> {
  using Value = std::chrono::time_point<std::chrono::system_clock, D>;
  static std::string_view schema() { return "time"; }
  static void encode(WireWriter& out, const Value& value) {
    if (!WireCodec<D>::write_count(out, value.time_since_epoch())) {
      write_time(out, WallTime{WireCodec<D>::to_ns(value.time_since_epoch())});
    }
  }
  static bool decode(WireReader& in, Value& value) {
    if (D since{}; in.peek() == WireReader::Kind::array) {
      const bool ok = WireCodec<D>::read_count(in, since);
      value = Value{since};
      return ok;
    }
    WallTime read{};
    const bool ok = read_time(in, read);
    value = std::chrono::time_point_cast<D>(read);
    return ok;
  }
};

}  // namespace troupe::base
