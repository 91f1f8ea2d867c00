#include "actors/calendar/zone_rule.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace troupe::actors {

namespace {

constexpr std::size_t zone_header_bytes = 44;

std::uint64_t big_endian_number(std::string_view bytes) {
  std::uint64_t number = 0;
  for (const char byte : bytes) {
    number = (number << 8U) | static_cast<unsigned char>(byte);
  }
  return number;
}

/// A file has its changes twice: with times of 4 bytes, and from version 2 on with times of 8.
struct ZoneBlock {
  std::string_view times;  ///< of the changes
  std::string_view rest;   ///< of the file
};

std::optional<ZoneBlock> first_zone_block(std::string_view file, std::uint64_t time_bytes) {
  if (file.size() < zone_header_bytes || !file.starts_with("TZif")) {
    return std::nullopt;
  }
  const auto count = [&](std::size_t at) { return big_endian_number(file.substr(20 + 4 * at, 4)); };
  // Two kinds of flags, leap seconds, changes, kinds of local time, and letters.
  const std::uint64_t bytes = count(0) + count(1) + count(2) * (time_bytes + 4) +
                              count(3) * (time_bytes + 1) + count(4) * 6 + count(5);
  const std::string_view data = file.substr(zone_header_bytes);
  if (bytes > data.size()) {
    return std::nullopt;
  }
  return ZoneBlock{data.substr(0, count(3) * time_bytes), data.substr(bytes)};
}

}  // namespace

/// Reads the form of the variable TZ. After a mistake it goes on, and its result is empty.
class ZoneRule::Parser {
 public:
  explicit Parser(std::string_view text) : rest_(text) {}

  std::optional<ZoneRule> read_rule() {
    ZoneRule rule;
    skip_name();
    rule.offset_ = -read_time();  // the text counts westwards
    if (!rest_.empty()) {
      skip_name();
      Summer summer;
      summer.offset = rest_.starts_with(',') ? rule.offset_ + std::chrono::hours{1} : -read_time();
      summer.begin = read_change();
      summer.end = read_change();
      rule.summer_ = summer;
    }
    return is_right_ && rest_.empty() ? std::optional{rule} : std::nullopt;
  }

 private:
  bool take(char letter) {
    const bool is_there = rest_.starts_with(letter);
    rest_.remove_prefix(is_there ? 1 : 0);
    return is_there;
  }
  void expect(char letter) { is_right_ = take(letter) && is_right_; }

  void skip_name() {
    const bool is_quoted = take('<');
    const std::size_t size =
        std::min(rest_.find_first_of(is_quoted ? ">" : "0123456789+-,"), rest_.size());
    is_right_ = is_right_ && size > 0;
    rest_.remove_prefix(size);
    if (is_quoted) {
      expect('>');
    }
  }

  unsigned read_number(unsigned min, unsigned max) {
    unsigned number = 0;
    const auto [end, error] = std::from_chars(rest_.data(), rest_.data() + rest_.size(), number);
    is_right_ = is_right_ && error == std::errc{} && number >= min && number <= max;
    rest_.remove_prefix(static_cast<std::size_t>(end - rest_.data()));
    return number;
  }

  std::chrono::seconds read_time() {
    const bool is_negative = !take('+') && take('-');
    std::chrono::seconds time = std::chrono::hours{read_number(0, 167)};
    if (take(':')) {
      time += std::chrono::minutes{read_number(0, 59)};
    }
    if (take(':')) {
      time += std::chrono::seconds{read_number(0, 59)};
    }
    return is_negative ? -time : time;
  }

  Change read_change() {
    Change change;
    expect(',');
    if (take('M')) {
      change.month = read_number(1, 12);
      expect('.');
      change.week = read_number(1, 5);
      expect('.');
      change.day = read_number(0, 6);
    } else if (take('J')) {
      change.form = Change::Form::day_without_leap_day;
      change.day = read_number(1, 365) - 1;
    } else {
      change.form = Change::Form::day;
      change.day = read_number(0, 365);
    }
    change.time = take('/') ? read_time() : std::chrono::hours{2};
    return change;
  }

  std::string_view rest_;
  bool is_right_ = true;
};

base::Result<std::optional<ZoneRule>> ZoneRule::of_file(std::string_view file) {
  const std::optional<ZoneBlock> first = first_zone_block(file, 4);
  if (first && file[4] == '\0') {
    return std::optional<ZoneRule>{};  // version 1
  }
  const std::optional<ZoneBlock> second = first ? first_zone_block(first->rest, 8) : std::nullopt;
  if (!second || second->rest.size() < 2 || !second->rest.starts_with('\n') ||
      !second->rest.ends_with('\n')) {
    return base::Error{base::Errc::malformed, "it is no complete file of a time zone"};
  }
  const std::string_view text = second->rest.substr(1, second->rest.size() - 2);
  if (text.empty()) {
    return std::optional<ZoneRule>{};
  }
  std::optional<ZoneRule> rule = Parser{text}.read_rule();
  if (!rule) {
    return base::Error{base::Errc::malformed, "the rule in its last line has an unknown form"};
  }
  if (const std::string_view times = second->times; !times.empty()) {
    const auto last = static_cast<std::int64_t>(big_endian_number(times.substr(times.size() - 8)));
    rule->from_ = std::chrono::sys_seconds{std::chrono::seconds{last}};
  }
  return rule;
}

std::chrono::sys_seconds ZoneRule::Change::in(std::chrono::year year,
                                              std::chrono::seconds offset_before) const {
  using std::chrono::sys_days;
  constexpr unsigned days_before_leap_day = 59;
  sys_days date{};
  if (form == Form::weekday) {
    const std::chrono::year_month whole_month = year / std::chrono::month{month};
    const std::chrono::weekday weekday{day};
    date = week == 5 ? sys_days{whole_month / weekday[std::chrono::last]}
                     : sys_days{whole_month / weekday[week]};
  } else {
    const bool skips_leap_day =
        form == Form::day_without_leap_day && year.is_leap() && day >= days_before_leap_day;
    date = sys_days{year / 1 / 1} + std::chrono::days{day + (skips_leap_day ? 1 : 0)};
  }
  return date + time - offset_before;
}

std::chrono::seconds ZoneRule::offset_at(std::chrono::sys_seconds instant) const {
  if (!summer_) {
    return offset_;
  }
  // The last change counts. Its time may move it into another year, and summer may span New Year.
  // If summer ends and begins at one instant, it lasts all year.
  const std::chrono::year present =
      std::chrono::year_month_day{std::chrono::floor<std::chrono::days>(instant)}.year();
  std::pair last{std::chrono::sys_seconds::min(), false};
  for (const int distance : {-2, -1, 0, 1}) {
    const std::chrono::year year = present + std::chrono::years{distance};
    for (const auto& change : {std::pair{summer_->begin.in(year, offset_), true},
                               std::pair{summer_->end.in(year, summer_->offset), false}}) {
      if (change.first <= instant) {
        last = std::max(last, change);
      }
    }
  }
  return last.second ? summer_->offset : offset_;
}

}  // namespace troupe::actors
