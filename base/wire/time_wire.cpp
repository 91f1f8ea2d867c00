#include "base/wire/time_wire.hpp"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>

#include "base/wire/message.hpp"

namespace troupe::base {

namespace {

using namespace std::string_view_literals;
using detail::TimeType;

constexpr std::string_view a_duration = "duration, such as \"1.5s\"";
constexpr std::string_view a_time = "time, such as \"2026-12-03T12:25:35Z\"";

// The headers of a FarTime: an array of 16 or 32 bits, with three numbers of 64 bits.
constexpr std::string_view far_duration_head = "\xDC\0\3"sv;
constexpr std::string_view far_time_head = "\xDD\0\0\0\3"sv;
constexpr char float_head = '\xCB';
constexpr char signed_head = '\xD3';
/// At the numerator it says that the count is unsigned. Earlier releases read only a signed count.
constexpr char unsigned_head = '\xCF';
constexpr std::size_t wide_number_bytes = 9;
constexpr int text_digits_max = 21;

bool fits_ns(long double ns) {
  return ns >= -0x1p63L && ns < 0x1p63L;
}

TimeCount of_ns(long double ns) {
  return {ns, 1, std::nano::den};
}

bool has_whole_ns(const TimeType& type) {
  return std::nano::den % type.den == 0;
}

template <class Float>
long double float_count(const TimeType& type, const TimeCount& time) {
  // A writer takes nanoseconds if duration_cast gets its value back. So this divides as that does.
  const long double ns = time.ns();
  if (has_whole_ns(type) && fits_ns(ns) && static_cast<Float>(std::trunc(ns)) == ns) {
    return static_cast<Float>(ns) / static_cast<Float>(TimeCount{1, type.num, type.den}.ns());
  }
  return static_cast<Float>(time.in_unit(type.num, type.den));
}

struct FittedCount {
  long double count = 0;
  bool is_cut = false;
};

FittedCount fit_count(const TimeType& type, const TimeCount& time) {
  switch (type.float_digits) {
    case 0: break;
    case std::numeric_limits<float>::digits: return {float_count<float>(type, time)};
    case std::numeric_limits<double>::digits: return {float_count<double>(type, time)};
    default: return {float_count<long double>(type, time)};
  }
  const long double ns = time.ns();
  if (type.num == 1 && type.den == std::nano::den && ns >= type.min && ns <= type.max) {
    return {std::round(ns)};  // the type of all times in Troupe's own messages
  }
  const bool is_in_ns = has_whole_ns(type) && fits_ns(ns);
  long double count = (is_in_ns ? of_ns(std::round(ns)) : time).in_unit(type.num, type.den);
  // 100 frames of 1/30 s come as 3,333,333,333 ns, and must not become 99.
  if (!is_in_ns && std::abs(TimeCount{std::round(count) - count, type.num, type.den}.ns()) < 1) {
    count = std::round(count);
  }
  const long double whole =
      __builtin_isnan(count) ? 0 : std::clamp(std::trunc(count), type.min, type.max);
  return {whole, whole != count};
}

/// A text from which a reader gets the count back. Empty if there is none that earlier releases
/// accept. Clients expect a text, so that is better than a list.
std::string near_text(const TimeCount& time, const TimeType& type) {
  const long double exact_ns = time.ns();
  const long double ns = type.float_digits == 0 ? std::trunc(exact_ns) : std::round(exact_ns);
  if (!fits_ns(ns)) {
    return {};
  }
  if (fit_count(type, of_ns(ns)).count == time.count) {
    const Duration length{static_cast<Duration::rep>(ns)};
    return type.is_point ? exact_text(WallTime{length}) : exact_text(length);
  }
  for (int digits = type.float_digits * 3 / 10; !type.is_point && digits <= text_digits_max; ++digits) {
    std::string text = far_duration_text(time, digits);
    if (const auto read = parse_far_duration(text);
        read && fit_count(type, *read).count == time.count) {
      return text;
    }
  }
  return {};
}

void write_wide(WireWriter& out, char head, std::int64_t value) {
  const auto swapped = std::bit_cast<std::array<std::byte, 8>>(
      __builtin_bswap64(static_cast<std::uint64_t>(value)));
  out.raw(as_bytes({&head, 1}));
  out.raw(swapped);
}

bool read_count_list(WireReader& in, TimeCount& time) {
  std::uint32_t size = 0;
  if (!in.enter_array(size) || (size != 3 && !in.fail("a count and its unit"))) {
    return false;
  }
  // A whole double is written as an integer, also beyond 63 bits.
  std::int64_t whole = 0;
  const bool is_whole = in.peek() == WireReader::Kind::integer &&
                        WireReader{in}.signed_integer(whole, INT64_MIN, INT64_MAX);
  double real = 0;
  if (!(is_whole ? in.skip() : in.floating(real)) || !in.signed_integer(time.num, 1, INT64_MAX) ||
      !in.signed_integer(time.den, 1, INT64_MAX)) {
    return false;
  }
  in.leave();
  time.count = is_whole ? static_cast<long double>(whole) : real;
  return true;
}

std::optional<TimeCount> parse_time_or_date(std::string_view text) {
  const auto time = parse_far_time(text);
  return time ? time : parse_far_time(with_midnight(text));
}

bool read_count_text(WireReader& in, TimeCount& time, const TimeType& type) {
  std::string_view text;
  const auto parse = type.is_point ? &parse_time_or_date : &parse_far_duration;
  const auto read = in.text(text) ? parse(text) : std::nullopt;
  if (!read) {
    return in.fail(type.is_point ? a_time : a_duration);
  }
  time = *read;
  // Only a client writes a far text. It has always got an error if the field cannot hold that.
  const long double count = time.in_unit(type.num, type.den);
  return fits_ns(std::round(time.ns())) || (count >= type.min && count <= type.max) ||
         in.fail(type.is_point ? "time within the range of the field's type"
                               : "duration within the range of the field's type");
}

}  // namespace

std::string FarTime::text() const {
  if (is_point) {
    return far_time_text(time);
  }
  if (__builtin_isfinite(time.count)) {
    return far_duration_text(time, text_digits_max);
  }
  return exact_text(time.count > 0 ? Duration::max() : time.count < 0 ? Duration::min() : Duration{});
}

bool may_have_far_time(ByteView bytes) {
  return as_text(bytes).find(far_duration_head) != std::string_view::npos ||
         as_text(bytes).find(far_time_head) != std::string_view::npos;
}

std::optional<FarTime> read_far_time(WireReader& in) {
  std::string_view bytes = as_text(in.remaining());
  FarTime far{.time = {}, .is_point = bytes.starts_with(far_time_head)};
  if (!far.is_point && !bytes.starts_with(far_duration_head)) {
    return std::nullopt;
  }
  bytes.remove_prefix((far.is_point ? far_time_head : far_duration_head).size());
  if (bytes.size() < 3 * wide_number_bytes || (bytes[0] != signed_head && bytes[0] != float_head) ||
      (bytes[wide_number_bytes] != signed_head && bytes[wide_number_bytes] != unsigned_head) ||
      bytes[2 * wide_number_bytes] != signed_head) {
    return std::nullopt;
  }
  WireReader ahead = in;
  if (!read_count_list(ahead, far.time)) {
    return std::nullopt;
  }
  in = ahead;
  far.time.count += bytes[wide_number_bytes] == unsigned_head && far.time.count < 0 ? 0x1p64L : 0;
  return far;
}

// Both round as std::chrono::duration_cast does, by which earlier releases have chosen the form.
template <class Float>
Duration detail::FloatCount<Float>::to_ns(Float count, std::int64_t num, std::int64_t den) {
  using Wide = std::common_type_t<Float, double>;
  const auto wide = static_cast<double>(count * static_cast<Wide>(num) / static_cast<Wide>(den));
  const Float ns = count * static_cast<Float>(num) / static_cast<Float>(den);
  if (wide > -0x1p63 && wide < 0x1p63 && ns >= -0x1p63 && ns < 0x1p63) {
    return Duration{static_cast<Duration::rep>(ns)};
  }
  return wide > 0 ? Duration::max() : wide < 0 ? Duration::min() : Duration{};
}

template <class Float>
std::optional<Duration> detail::FloatCount<Float>::exact_ns(Float count, std::int64_t unit_ns) {
  const Duration ns = to_ns(count, unit_ns, 1);
  const Float back = static_cast<Float>(ns.count()) / static_cast<Float>(unit_ns);
  // Just below the limit, a float rounds up to it. Releases have written that count as a list.
  const bool is_rounded_up = std::is_same_v<Float, float> && ns == Duration::max() &&
                             static_cast<double>(count) * static_cast<double>(unit_ns) < 0x1p63;
  return back == count && !is_rounded_up ? std::optional{ns} : std::nullopt;
}

template struct detail::FloatCount<float>;
template struct detail::FloatCount<double>;
template struct detail::FloatCount<long double>;

void detail::write_count(WireWriter& out, long double count, const TimeType& type) {
  const bool is_float = type.float_digits != 0;
  const bool wraps = !is_float && count >= 0x1p63L;
  const auto bits = is_float ? std::bit_cast<std::int64_t>(static_cast<double>(count))
                             : static_cast<std::int64_t>(wraps ? count - 0x1p64L : count);
  if (out.is_state) {
    out.array(3);
    is_float ? out.raw(to_wire(static_cast<double>(count))) : out.signed_integer(bits);
    out.signed_integer(type.num);
    out.signed_integer(type.den);
    return;
  }
  const TimeCount time{count, type.num, type.den};
  if (out.by_name) {
    if (const std::string text = near_text(time, type); !text.empty()) {
      return out.text(text);
    }
  } else if (const long double ns = time.ns();
             fits_ns(ns) && ns == std::trunc(ns) && fit_count(type, of_ns(ns)).count == count) {
    return out.signed_integer(static_cast<std::int64_t>(ns));  // such as 30 frames of 1/30 s
  }
  // Nodes and clients of earlier releases read this list, because states have it.
  out.raw(as_bytes(type.is_point ? far_time_head : far_duration_head));
  write_wide(out, is_float ? float_head : signed_head, bits);
  write_wide(out, wraps ? unsigned_head : signed_head, type.num);
  write_wide(out, signed_head, type.den);
}

bool detail::read_count(WireReader& in, long double& count, const TimeType& type) {
  TimeCount time;
  if (in.peek() == WireReader::Kind::text) {
    if (!read_count_text(in, time, type)) {
      return false;
    }
  } else if (Duration ns{}; in.peek() != WireReader::Kind::array) {
    if (!read_ns(in, ns)) {
      return false;
    }
    time = of_ns(static_cast<long double>(ns.count()));
    if (ns != Duration{}) {  // zero is the same in each unit
      if (in.is_guarded && in.notes == nullptr) {
        return in.fail(std::string{type.is_point ? a_time : a_duration} +
                       ", got a number without a unit. If the field was a number, give it back "
                       "its type, and add a new field");
      }
      in.note(WireReader::Note::number_as_time, in.position());
    }
  } else {
    if (const auto far = read_far_time(in)) {
      time = far->time;
    } else if (!read_count_list(in, time)) {
      return false;
    } else if (time.num != type.num || time.den != type.den) {
      return in.fail("a count in the unit of the field");  // a retyped state needs on_upgrade()
    } else if (type.min == 0 && time.count < 0) {
      time.count += 0x1p64L;
    }
    if (type.float_digits != 0) {
      count = time.in_unit(type.num, type.den);
      if (type.float_digits == std::numeric_limits<float>::digits &&
          std::abs(static_cast<float>(count) - count) > 0) {
        in.note(WireReader::Note::rounded, in.position());
      }
      return true;
    }
  }
  return fit_time(in, count, type, time);
}

bool detail::fit_time(WireReader& in, long double& count, const TimeType& type,
                      const TimeCount& time) {
  const FittedCount fitted = fit_count(type, time);
  count = fitted.count;
  if (in.notes == nullptr) {
    return !fitted.is_cut ||
           in.fail("a value that the field's unit and range hold, got " +
                   FarTime{time, type.is_point}.text() +
                   ". Round it before you send it, or give the field a finer unit");
  }
  // A floating type writes nanoseconds that it can hold, and gets its count back from these.
  const long double ns = time.ns();
  const bool holds_ns = type.float_digits == std::numeric_limits<float>::digits
                            ? static_cast<float>(ns) == ns
                            : static_cast<double>(ns) == ns;
  if (fitted.is_cut) {
    in.note(WireReader::Note::cut_time, in.position());
  } else if (type.float_digits != 0 && !holds_ns &&
             std::abs(TimeCount{fitted.count, type.num, type.den}.ns() - ns) >= 1) {
    in.note(WireReader::Note::rounded, in.position());
  }
  return true;
}

void detail::write_ns(WireWriter& out, Duration ns, bool is_point) {
  if (out.by_name) {
    out.text(is_point ? exact_text(WallTime{ns}) : exact_text(ns));
  } else {
    out.signed_integer(ns.count());
  }
}

bool detail::read_ns(WireReader& in, Duration& ns) {
  if (in.peek() == WireReader::Kind::floating) {  // 2.0 hardly means nanoseconds
    return in.fail(std::string{a_duration} + ", got float");
  }
  std::int64_t count = 0;
  const bool ok = in.signed_integer(count, INT64_MIN, INT64_MAX);
  ns = Duration{count};
  return ok;
}

}  // namespace troupe::base
