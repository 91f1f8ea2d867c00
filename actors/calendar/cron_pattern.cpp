#include "actors/calendar/cron_pattern.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <bit>
#include <optional>
#include <string>
#include <utility>

#include "base/text/classic_locale.hpp"

namespace troupe::actors {

namespace {

struct CronField {
  std::string_view name;
  unsigned min = 0;
  unsigned max = 0;
  std::string_view words{};  ///< of three letters each, for the values from `min` on
  bool has_last = false;     ///< it takes L
};

/// Among the days, it stands for the last one of each month.
constexpr unsigned last_day_bit = 32;

constexpr std::array<CronField, 5> cron_fields{{
    {"a minute", 0, 59},
    {"an hour", 0, 23},
    {"a day of the month", 1, 31, {}, true},
    {"a month", 1, 12, "janfebmaraprmayjunjulaugsepoctnovdec"},
    {"a day of the week", 0, 7, "sunmontuewedthufrisatsun"},
}};

constexpr std::array<std::pair<std::string_view, std::string_view>, 7> cron_shorthands{{
    {"@hourly", "0 * * * *"},
    {"@daily", "0 0 * * *"},
    {"@midnight", "0 0 * * *"},
    {"@weekly", "0 0 * * 0"},
    {"@monthly", "0 0 1 * *"},
    {"@yearly", "0 0 1 1 *"},
    {"@annually", "0 0 1 1 *"},
}};

constexpr bool has_bit(std::uint64_t bits, unsigned number) {
  return ((bits >> number) & 1U) != 0;
}

/// Reads a cron expression from left to right. After a mistake it goes on, and keeps the first one.
class CronReader {
 public:
  CronReader(std::string_view text, bool is_new) : text_(text), is_new_(is_new) { skip_blanks(); }

  /// Reads a word such as "@daily". Returns the five fields that it stands for.
  std::string_view shorthand() {
    const std::size_t start = at_++;
    const std::string word = "@" + token();
    for (const auto& [name, fields] : cron_shorthands) {
      if (word == name) {
        skip_blanks();
        return fields;
      }
    }
    fail(start, "expected @hourly, @daily, @weekly, @monthly or @yearly");
    return {};
  }

  /// Returns a bit for each of the field's values.
  std::uint64_t list(const CronField& field) {
    if (at_ == text_.size()) {
      fail(at_, std::string{field.name} + " is missing; " + std::string{five_fields});
    }
    std::uint64_t bits = range(field);
    while (take(',')) {
      bits |= range(field);
    }
    if (!skip_blanks() && at_ < text_.size()) {
      fail(at_, "expected a comma or a space");
    }
    return bits;
  }

  /// Returns whether the whole text was right.
  [[nodiscard]] bool expect_end() {
    if (at_ < text_.size()) {
      fail(at_, "expected the end; " + std::string{five_fields});
    }
    return mistake_.empty();
  }

  [[nodiscard]] bool is_at(char c) const { return at_ < text_.size() && text_[at_] == c; }
  [[nodiscard]] base::Error error() const { return error_with(mistake_); }
  [[nodiscard]] base::Error error_with(const std::string& mistake) const {
    std::string shown{text_};
    std::ranges::replace_if(shown, [](char c) { return c < ' ' || c > '~'; }, '?');
    return {base::Errc::invalid_argument, "the schedule '" + shown + "' " + mistake};
  }

 private:
  static constexpr std::string_view five_fields =
      "a schedule has five fields: minute, hour, day of the month, month, day of the week";

  std::uint64_t range(const CronField& field) {
    const std::size_t start = at_;
    if (field.has_last && token() == "l") {
      return std::uint64_t{1} << last_day_bit;
    }
    at_ = start;
    unsigned first = field.min;
    unsigned last = field.max;
    bool is_open = false;
    if (!take('*')) {
      first = value(field, field.min);
      is_open = is_at('/');
      // "5/15" is "5-59/15".
      last = take('-') ? value(field, first) : is_open ? last : first;
    }
    if (last < first) {
      fail(start, "the range ends before it begins; write two ranges, as in 22-23,0-5");
    }
    const unsigned step = take('/') ? value({"a step", 1, field.max}, 1) : 1;
    std::uint64_t bits = 0;
    for (unsigned each = first; each <= last; each += step) {
      bits |= std::uint64_t{1} << each;
    }
    constexpr unsigned sunday = 7;
    if (is_new_ && is_open && field.max == sunday && first % sunday != 0 && has_bit(bits, sunday)) {
      fail(start, fmt::format("this step would reach Sunday; write {0}-6/{1} to end on Saturday, "
                              "or {0}-7/{1} to include Sunday",
                              first, step));
    }
    return bits;
  }

  /// Sunday is both 0 and 7. A word means its first value from `from` on, if it has one.
  unsigned value(const CronField& field, unsigned from) {
    const std::size_t start = at_;
    const std::string word = token();
    std::optional<unsigned> named;
    for (std::size_t i = 0; i < field.words.size() / 3; ++i) {
      if (field.words.substr(3 * i, 3) == word && (!named || *named < from)) {
        named = field.min + static_cast<unsigned>(i);
      }
    }
    if (named) {
      return *named;
    }
    if (const auto number = base::parse_number<unsigned>(word);
        number && *number >= field.min && *number <= field.max) {
      return *number;
    }
    std::string example = field.has_last ? ", or L for the last one" : "";
    if (!field.words.empty()) {
      example = ", or a name such as " + std::string{field.words.substr(0, 3)};
    }
    fail(start,
         fmt::format("expected {} from {} to {}{}", field.name, field.min, field.max, example));
    return field.min;
  }

  /// Letters and digits, in lower case.
  std::string token() {
    std::string word;
    for (; at_ < text_.size() && base::is_ascii_letter_or_digit(text_[at_]); ++at_) {
      word += base::ascii_lower(text_[at_]);
    }
    return word;
  }

  bool take(char c) {
    const bool is_there = is_at(c);
    at_ += is_there ? 1 : 0;
    return is_there;
  }

  bool skip_blanks() {
    const std::size_t start = at_;
    at_ = std::min(text_.find_first_not_of(" \t", at_), text_.size());
    return at_ > start;
  }

  void fail(std::size_t at, const std::string& what) {
    if (mistake_.empty()) {
      mistake_ = "is wrong at position " + std::to_string(at + 1) + ": " + what;
    }
  }

  std::string_view text_;
  bool is_new_;
  std::size_t at_ = 0;
  std::string mistake_;
};

}  // namespace

base::Result<void> CronPattern::check_new(std::string_view text) {
  const base::Result<CronPattern> pattern = parse(text, true);
  return pattern.ok() ? base::Result<void>{} : pattern.error();
}

base::Result<CronPattern> CronPattern::parse(std::string_view text, bool is_new) {
  constexpr std::size_t bytes_max = 512;
  if (text.size() > bytes_max) {
    return base::Error{base::Errc::invalid_argument,
                       "a schedule may take " + std::to_string(bytes_max) + " bytes"};
  }
  CronReader in{text, is_new};
  if (in.is_at('@')) {
    const std::string_view fields = in.shorthand();
    if (!in.expect_end()) {
      return in.error();
    }
    in = CronReader{fields, is_new};
  }
  CronPattern pattern;
  pattern.takes_either_day_ = true;
  const std::array all{&pattern.minutes_, &pattern.hours_, &pattern.days_, &pattern.months_,
                       &pattern.weekdays_};
  for (std::size_t i = 0; i < all.size(); ++i) {
    if ((all.at(i) == &pattern.days_ || all.at(i) == &pattern.weekdays_) && in.is_at('*')) {
      pattern.takes_either_day_ = false;
    }
    *all.at(i) = in.list(cron_fields.at(i));
  }
  if (!in.expect_end()) {
    return in.error();
  }
  pattern.weekdays_ |= pattern.weekdays_ >> 7U;  // Sunday
  if (!pattern.has_any_date()) {
    return in.error_with("never matches: none of its months has such a day");
  }
  return pattern;
}

/// Each date falls on each day of the week within 40 years, so only the date can be impossible.
bool CronPattern::has_any_date() const {
  constexpr std::chrono::year leap_year{2000};
  const std::chrono::day earliest{static_cast<unsigned>(std::countr_zero(days_))};
  for (unsigned month = 1; month <= 12; ++month) {
    if (has_bit(months_, month) && (leap_year / std::chrono::month{month} / earliest).ok()) {
      return true;
    }
  }
  return takes_either_day_ || has_bit(days_, last_day_bit);
}

bool CronPattern::has_day(std::chrono::local_days day) const {
  const std::chrono::year_month_day date{day};
  const bool is_last = date.day() == (date.year() / date.month() / std::chrono::last).day();
  const bool has_number =
      has_bit(days_, unsigned{date.day()}) || (is_last && has_bit(days_, last_day_bit));
  const bool has_weekday = has_bit(weekdays_, std::chrono::weekday{day}.c_encoding());
  return has_bit(months_, unsigned{date.month()}) &&
         (takes_either_day_ ? has_number || has_weekday : has_number && has_weekday);
}

CronPattern::LocalMinutes CronPattern::first_from(LocalMinutes from) const {
  while (true) {  // ends because has_any_date()
    const auto day = std::chrono::floor<std::chrono::days>(from);
    const auto hour = std::chrono::floor<std::chrono::hours>(from);
    const std::uint64_t minutes_left = minutes_ >> static_cast<unsigned>((from - hour).count());
    if (!has_day(day)) {
      from = day + std::chrono::days{1};
    } else if (!has_bit(hours_, static_cast<unsigned>((hour - day).count())) || minutes_left == 0) {
      from = hour + std::chrono::hours{1};
    } else {
      return from + std::chrono::minutes{std::countr_zero(minutes_left)};
    }
  }
}

bool CronPattern::has_every_hour() const {
  return std::popcount(hours_) == 24;
}

}  // namespace troupe::actors
