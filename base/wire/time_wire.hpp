#pragma once

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "base/clock.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/field_types.hpp"
#include "base/wire/losses.hpp"
#include "base/wire/wire.hpp"

namespace troupe::base {

/// A time or a duration that nanoseconds cannot hold. It is a list on the wire: its count, and its
/// unit as a fraction of a second. In messages that list has needlessly wide headers, so that a
/// reader without a schema can tell it from three numbers.
struct FarTime {
  TimeCount time;
  bool is_point = false;  ///< a time since 1970

  /// For JSON. If no text can hold the value, that of the nearest one.
  [[nodiscard]] std::string text() const;
};
/// A quick look: false if the bytes surely have no such list.
[[nodiscard]] bool may_have_far_time(ByteView bytes);
/// Reads nothing unless such a list comes next.
[[nodiscard]] std::optional<FarTime> read_far_time(WireReader& in);

namespace detail {

/// A type of std::chrono.
struct TimeType {
  std::int64_t num = 1;
  std::int64_t den = 1;
  long double min = 0;  ///< of its count
  long double max = 0;
  int float_digits = 0;  ///< 0 for an integer
  bool is_point = false;
};

/// A time since 1970, or a duration. By name it is a text.
void write_ns(WireWriter& out, Duration ns, bool is_point);
/// Reads no text.
[[nodiscard]] bool read_ns(WireReader& in, Duration& ns);
/// For a count that a cast to nanoseconds may change.
void write_count(WireWriter& out, long double count, const TimeType& type);
/// Reads any form, and any unit. Without WireReader::notes, it fails if the type would cut the value.
[[nodiscard]] bool read_count(WireReader& in, long double& count, const TimeType& type);
/// The second half of read_count(), for a time that was read already.
[[nodiscard]] bool fit_time(WireReader& in, long double& count, const TimeType& type,
                            const TimeCount& time);

/// The arithmetic that chooses the form of a floating count. The library has the code, because a
/// program with -ffast-math would round in another way than its reader.
template <class Float>
struct FloatCount {
  /// For a unit of `num` / `den` nanoseconds. Saturates, and makes 0 of NaN.
  [[nodiscard]] static Duration to_ns(Float count, std::int64_t num, std::int64_t den);
  /// Empty unless a reader gets the count back from nanoseconds.
  [[nodiscard]] static std::optional<Duration> exact_ns(Float count, std::int64_t unit_ns);
};

/// The base of a codec, which says whether its type may reach further than 64 bits of nanoseconds.
template <bool is_far>
struct FarTimeCodec {};

/// Writes and reads D, which is the duration of `Value`.
template <class Value, class D>
class TimeCodec : public FarTimeCodec<!std::is_same_v<D, Duration>> {
 public:
  static std::string_view schema() { return is_point ? "time" : "duration"; }

  static void encode(WireWriter& out, const Value& value) {
    const D length = value - Value{};
    if constexpr (has_whole_ns && is_float) {
      constexpr std::int64_t unit_ns = std::ratio_divide<typename D::period, std::nano>::num;
      if (const auto ns = FloatCount<Rep>::exact_ns(length.count(), unit_ns)) {
        return write_ns(out, *ns, is_point);
      }
    } else if constexpr (has_whole_ns) {
      if (const Duration ns = to_ns(length); std::chrono::duration_cast<D>(ns) == length) {
        return write_ns(out, ns, is_point);
      }
    }
    if constexpr (std::is_arithmetic_v<Rep> && sizeof(Rep) > 8) {
      check_wide_number(length.count());
    }
    write_count(out, static_cast<long double>(static_cast<Number>(length.count())), type);
  }

  static bool decode(WireReader& in, Value& value) {
    long double count = 0;
    if (has_whole_ns && type.float_digits == 0 && in.peek() == WireReader::Kind::integer &&
        in.notes == nullptr && !in.is_guarded) {
      Duration ns{};  // the usual case between nodes needs no floating point
      const bool ok = read_ns(in, ns);
      const auto length = std::chrono::duration_cast<D>(ns);
      value = Value{length};
      if (!ok || to_ns(length) == ns) {
        return ok;
      }
      if (!fit_time(in, count, type, {static_cast<long double>(ns.count()), 1, std::nano::den})) {
        return false;
      }
    } else if (!read_count(in, count, type)) {
      return false;
    }
    value = Value{D{static_cast<Rep>(static_cast<Number>(count))}};
    return true;
  }

  /// Beyond 292 years, the nearest duration that there is.
  static Duration to_ns(const D& value) {
    if constexpr (std::is_same_v<D, Duration>) {
      return value;
    } else if constexpr (is_float) {
      using Unit = std::ratio_divide<typename D::period, std::nano>;
      return FloatCount<Rep>::to_ns(value.count(), Unit::num, Unit::den);
    }
    const double ns = std::chrono::duration<double, std::nano>{value}.count();
    if (ns >= 0x1p63 || ns <= -0x1p63) {
      return ns > 0 ? Duration::max() : Duration::min();
    }
    return ns == ns ? std::chrono::duration_cast<Duration>(value) : Duration{};
  }

 private:
  using Rep = typename D::rep;
  using Number = std::conditional_t<std::is_floating_point_v<Rep> ||
                                        (std::is_integral_v<Rep> && sizeof(Rep) <= 8),
                                    Rep, std::int64_t>;
  using Limits = std::numeric_limits<Number>;
  static constexpr bool is_point = !std::is_same_v<Value, D>;
  static constexpr bool is_float =
      std::is_same_v<Rep, float> || std::is_same_v<Rep, double> || std::is_same_v<Rep, long double>;
  static constexpr bool has_whole_ns = std::nano::den % D::period::den == 0;
  static constexpr TimeType type{D::period::num,
                                 D::period::den,
                                 static_cast<long double>(Limits::lowest()),
                                 static_cast<long double>(Limits::max()),
                                 Limits::is_integer ? 0 : Limits::digits,
                                 is_point};
};

}  // namespace detail

/// Durations travel as nanoseconds. In structs by name they are texts, such as "1500ms". One that
/// these forms cannot hold is a FarTime.
template <class Rep, class Period>
struct WireCodec<std::chrono::duration<Rep, Period>>
    : detail::TimeCodec<std::chrono::duration<Rep, Period>, std::chrono::duration<Rep, Period>> {};

/// Times travel as nanoseconds since 1970. In structs by name they are texts, such as
/// "2026-12-03T12:25:35Z". One that these forms cannot hold is a FarTime.
template <class D>
struct WireCodec<std::chrono::time_point<std::chrono::system_clock, D>>
    : detail::TimeCodec<std::chrono::time_point<std::chrono::system_clock, D>, D> {};

}  // namespace troupe::base
