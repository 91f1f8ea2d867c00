#include "base/text/time_text.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cmath>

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
  if (text.size() < digits || text.front() < '0') {
    return false;
  }
  const char* const stop = text.data() + digits;
  if (std::from_chars(text.data(), stop, number).ptr != stop) {
    return false;
  }
  text.remove_prefix(digits);
  if (!text.starts_with(end)) {
    return false;
  }
  text.remove_prefix(end.size());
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

std::optional<Duration> parse_duration(std::string_view text) {
  constexpr std::string_view digits = "0123456789.";
  const auto take_front = [&text](std::size_t end) {
    const std::string_view front = text.substr(0, end);
    text.remove_prefix(front.size());
    return front;
  };
  const bool is_negative = !take_front(text.starts_with('-') ? 1 : 0).empty();
  long double sum = 0;  // exact for every Duration
  Duration before = Duration::max();
  do {
    // For this type, the library of GCC 12 reads on to a final zero, so it gets a copy.
    const std::string copy{take_front(text.find_first_not_of(digits))};
    const char* const end = copy.data() + copy.size();
    long double number = 0;
    const auto [stop, error] = std::from_chars(copy.data(), end, number, std::chars_format::fixed);
    const std::string_view name = take_front(text.find_first_of(digits));
    const auto* const unit = std::ranges::find(units, name, &Unit::name);
    // "1h30" could mean minutes or seconds, and "5s5s" is a slip.
    if (error != std::errc{} || stop != end || unit == units.end() || unit->length >= before ||
        (name.empty() && before != Duration::max())) {
      return std::nullopt;
    }
    before = unit->length;
    sum += number * static_cast<long double>(unit->length.count());
  } while (!text.empty());
  const long double ns = std::round(is_negative ? -sum : sum);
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

std::optional<WallTime> parse_time(std::string_view text) {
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
  std::chrono::seconds whole = std::chrono::sys_days{date}.time_since_epoch() + hour * 1h +
                               minute * 1min + second * 1s - *offset;
  if (whole < 0s) {  // or the first second of all would not fit
    whole += 1s;
    fraction -= 1s;
  }
  Duration::rep ns = 0;
  if (__builtin_mul_overflow(whole.count(), Duration{1s}.count(), &ns) ||
      __builtin_add_overflow(ns, fraction.count(), &ns)) {
    return std::nullopt;
  }
  return WallTime{Duration{ns}};
}

std::string exact_text(WallTime time) {
  const auto day = std::chrono::floor<std::chrono::days>(time);
  const std::chrono::year_month_day date{day};
  Duration rest = time.time_since_epoch() % std::chrono::days{1};
  rest += rest < 0ns ? 24h : 0h;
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

}  // namespace troupe::base
