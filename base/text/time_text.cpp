#include "base/text/time_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>
#include <numeric>

#include "base/text/classic_locale.hpp"

namespace troupe::base {

namespace {

using namespace std::chrono_literals;

struct Unit {
  std::string_view name;
  Duration length;
};
constexpr std::array<Unit, 10> units{{{"s", 1s},
                                     {"ms", 1ms},
                                     {"us", 1us},
                                     {"ns", 1ns},
                                     {"m", 1min},
                                     {"h", 1h},
                                     {"d", 24h},
                                     {"\u00B5s", 1us},  // as Go prints it
                                     {"\u03BCs", 1us},
                                     {"", 1s}}};
constexpr std::size_t exact_units = 4;  // the first ones, the longest first

/// Takes a number with this many digits off the front, and then the text `end`.
bool take(std::string_view& text, std::size_t digits, std::string_view end, int& number) {
  const auto read = parse_number<unsigned>(text.substr(0, digits));
  if (!read || text.size() < digits || !text.substr(digits).starts_with(end)) {
    return false;
  }
  number = static_cast<int>(*read);
  text.remove_prefix(digits + end.size());
  return true;
}

/// Reads "Z", "+01:00", "-0500" or "+01".
std::optional<std::chrono::minutes> parse_offset(std::string_view text) {
  if (text == "Z" || text == "z") {
    return 0min;
  }
  if (!text.starts_with('+') && !text.starts_with('-')) {
    return std::nullopt;
  }
  const int sign = text.front() == '+' ? 1 : -1;
  text.remove_prefix(1);
  int hours = 0;
  int minutes = 0;
  if (!take(text, 2, text.size() == 5 ? ":" : "", hours) ||
      (!text.empty() && !take(text, 2, "", minutes)) || !text.empty() || hours > 23 ||
      minutes > 59) {
    return std::nullopt;
  }
  return sign * (hours * 1h + minutes * 1min);
}

}  // namespace

long double TimeCount::in_unit(std::int64_t other_num, std::int64_t other_den) const {
  if (other_num == 1 && other_den % den == 0) {  // the usual case, to nanoseconds
    const std::int64_t factor = other_den / den;
    return count * (static_cast<long double>(num) * static_cast<long double>(factor));
  }
  const auto reduced = [](std::int64_t number, std::int64_t other) {
    const std::int64_t quotient = number / std::gcd(number, other);
    return static_cast<long double>(quotient);
  };
  return count * (reduced(num, other_num) * reduced(other_den, den)) /
         (reduced(den, other_den) * reduced(other_num, num));
}

std::optional<TimeCount> parse_far_duration(std::string_view text) {
  constexpr std::string_view digits = "0123456789.";
  const auto take_front = [&text](std::size_t end) {
    const std::string_view front = text.substr(0, end);
    text.remove_prefix(front.size());
    return front;
  };
  const bool is_negative = !take_front(text.starts_with('-') ? 1 : 0).empty();
  TimeCount sum;  // in the last unit, so that one number with its unit is exact
  Duration before = Duration::max();
  do {
    // For this type, the library of GCC 12 reads on to a final zero, so it gets a copy.
    const std::string copy{take_front(text.find_first_not_of(digits))};
    const auto number = parse_number<long double>(copy, std::chars_format::fixed);
    const std::string_view name = take_front(text.find_first_of(digits));
    const auto* const unit = std::ranges::find(units, name, &Unit::name);
    // "1h30" could mean minutes or seconds, and "5s5s" is a slip.
    if (!number || unit == units.end() || unit->length >= before ||
        (name.empty() && before != Duration::max())) {
      return std::nullopt;
    }
    before = unit->length;
    const std::int64_t num = std::max<std::int64_t>(before / 1s, 1);
    const std::int64_t den = std::max<std::int64_t>(1s / before, 1);
    sum = {sum.in_unit(num, den) + (is_negative ? -*number : *number), num, den};
  } while (!text.empty());
  return sum;
}

std::optional<Duration> parse_duration(std::string_view text) {
  const auto read = parse_far_duration(text);
  // "7" may mean days as well as seconds.
  if (!read || (read->count != 0 && text.find_first_not_of("-.0123456789") == text.npos)) {
    return std::nullopt;
  }
  const long double ns = std::round(read->ns());
  const bool fits = ns >= -0x1p63L && ns < 0x1p63L;
  return fits ? std::optional{Duration{static_cast<Duration::rep>(ns)}} : std::nullopt;
}

std::string exact_text(Duration duration) {
  std::size_t i = 0;
  while (i + 1 < exact_units && duration % units[i].length != 0ns) {
    ++i;
  }
  // Without fmt, as for a time below.
  return std::to_string(duration / units[i].length).append(units[i].name);
}

std::string far_duration_text(const TimeCount& duration, int digits) {
  const long double unit_ns = TimeCount{1, duration.num, duration.den}.ns();
  const auto* const unit = std::ranges::find_if(units, [unit_ns](const Unit& one) {
    return static_cast<long double>(one.length.count()) == unit_ns;
  });
  const long double number = unit != units.end() ? duration.count : duration.in_unit(1, 1);
  const int magnitude = number == 0 ? 0 : static_cast<int>(std::floor(std::log10(std::abs(number))));
  const int decimals = std::max(digits - 1 - magnitude, 0);
  std::string text(static_cast<std::size_t>(std::max(magnitude, 0) + decimals) + 8, '\0');
  const char* const end = std::to_chars(text.data(), text.data() + text.size(), number,
                                        std::chars_format::fixed, decimals).ptr;
  text.resize(static_cast<std::size_t>(end - text.data()));
  if (decimals > 0) {
    const std::size_t last = text.find_last_not_of('0');
    text.resize(text[last] == '.' ? last : last + 1);
  }
  return text.append(unit != units.end() ? unit->name : "s");
}

std::optional<TimeCount> parse_far_time(std::string_view text) {
  int year = 0;
  int month = 0;
  int day = 0;
  int hour = 0;
  int minute = 0;
  int second = 0;
  const std::string_view gap = text.find_first_of(" t") == 10 ? text.substr(10, 1) : "T";
  if (!take(text, 4, "-", year) || !take(text, 2, "-", month) || !take(text, 2, gap, day) ||
      !take(text, 2, ":", hour) || !take(text, 2, ":", minute) || !take(text, 2, "", second)) {
    return std::nullopt;
  }
  Duration fraction{};
  if (text.starts_with('.') || text.starts_with(',')) {
    Duration digit = 100ms;
    for (text.remove_prefix(1); !text.empty() && text[0] >= '0' && text[0] <= '9';
         text.remove_prefix(1)) {
      fraction += digit * (text[0] - '0');
      digit /= 10;
    }
  }
  const std::chrono::year_month_day date{std::chrono::year{year},
                                         std::chrono::month{static_cast<unsigned>(month)},
                                         std::chrono::day{static_cast<unsigned>(day)}};
  const auto offset = parse_offset(text);
  if (!offset || !date.ok() || hour > 23 || minute > 59 || second > 59) {
    return std::nullopt;
  }
  const std::chrono::seconds whole = std::chrono::sys_days{date}.time_since_epoch() + hour * 1h +
                                     minute * 1min + second * 1s - *offset;
  // The coarsest unit that holds it, because a far time has too many nanoseconds to be exact.
  std::int64_t den = std::nano::den;
  for (; den > 1 && fraction.count() % 10 == 0; den /= 10) {
    fraction /= 10;
  }
  return TimeCount{static_cast<long double>(whole.count()) * static_cast<long double>(den) +
                       static_cast<long double>(fraction.count()),
                   1, den};
}

std::string with_midnight(std::string_view text) {
  constexpr std::string_view date = "2026-12-03";
  return std::string{text}.append(text.size() == date.size() ? "T00:00:00Z" : "");
}

std::optional<WallTime> parse_time(std::string_view text) {
  const auto read = parse_far_time(text);
  const long double ns = read ? read->ns() : 0;
  if (!read || ns < -0x1p63L || ns >= 0x1p63L) {
    return std::nullopt;
  }
  return WallTime{Duration{static_cast<Duration::rep>(ns)}};
}

namespace {

std::string text_of_day(std::chrono::year_month_day date, Duration rest) {
  // Without fmt, because a state with a time is encoded after each message. A year has four digits.
  std::string text = "0000-00-00T00:00:00.000000000Z";
  const auto put = [&text](std::size_t end, std::int64_t number) {
    for (; number > 0; number /= 10) {
      text[--end] = static_cast<char>('0' + number % 10);
    }
  };
  put(4, static_cast<int>(date.year()));
  put(7, static_cast<unsigned>(date.month()));
  put(10, static_cast<unsigned>(date.day()));
  put(13, rest / 1h);
  put(16, rest % 1h / 1min);
  put(19, rest % 1min / 1s);
  put(29, rest % 1s / 1ns);
  const std::size_t last = text.find_last_not_of("0Z");
  text.resize(text[last] == '.' ? last : last + 1);
  text += 'Z';
  return text;
}

}  // namespace

std::string exact_text(WallTime time) {
  const Duration rest = time.time_since_epoch() % std::chrono::days{1};
  return text_of_day(std::chrono::floor<std::chrono::days>(time), rest < 0ns ? rest + 24h : rest);
}

std::string far_time_text(const TimeCount& time) {
  constexpr long double first = -62'135'596'800;  // of the year 1
  constexpr long double last = 253'402'300'799;   // of the year 9999
  const long double seconds = std::floor(time.in_unit(1, 1));
  const long double whole = __builtin_isnan(seconds) ? 0 : std::clamp(seconds, first, last);
  const long double parts = time.in_unit(1, time.den) - whole * static_cast<long double>(time.den);
  const long double ns = whole == seconds ? TimeCount{parts, 1, time.den}.ns() : 0;
  const std::chrono::sys_seconds at{std::chrono::seconds{static_cast<std::int64_t>(whole)}};
  const auto day = std::chrono::floor<std::chrono::days>(at);
  const Duration fraction{static_cast<Duration::rep>(std::clamp(ns, 0.0L, 999'999'999.0L))};
  return text_of_day(day, at - day + fraction);
}

}  // namespace troupe::base
