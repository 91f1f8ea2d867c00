#include "base/queue_mark.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <limits>

#include "base/check.hpp"
#include "base/name_hash.hpp"
#include "base/text/classic_locale.hpp"

namespace troupe::base {

namespace {

/// As they are stored, by JobState. A slash stands for a state without marks.
constexpr std::string_view state_letters = "w/rpsbx/f/";
constexpr std::int64_t highest_priority = std::numeric_limits<int>::max();

/// A wrong clock must not shift the parts behind a time.
std::int64_t within_digits(std::int64_t time, std::size_t digits) {
  return std::clamp<std::int64_t>(time, 0, (std::int64_t{1} << (4 * digits)) - 1);
}

}  // namespace

std::string QueueMark::prefix_of(std::string_view pool) {
  std::string prefix{key_prefix};
  for (const char each : pool) {
    if (each == '/' || each == '%') {
      prefix += each == '/' ? "%2F" : "%25";
    } else {
      prefix += each;
    }
  }
  return prefix + '/';
}

std::string QueueMark::prefix_of(std::string_view pool, JobState state) {
  const char letter = state_letters.at(static_cast<std::size_t>(state));
  TROUPE_CHECK(letter != '/', "no mark has this state");
  return prefix_of(pool) + letter + '/';
}

std::string QueueMark::key(std::string_view sender) const {
  return fmt::format("{}{:08x}{:014x}{:011x}{:03}{}", prefix_of(pool, state),
                     highest_priority - priority, within_digits(turn_us, oldest_at - turn_at),
                     within_digits(oldest_ms, slot_at - oldest_at), slot_of_name(sender), count);
}

std::optional<QueueMark> QueueMark::parse(std::string_view key) {
  const std::size_t slash = key.find('/', key_prefix.size());
  if (!key.starts_with(key_prefix) || slash == std::string_view::npos ||
      key.size() <= slash + 3 + count_at || key[slash + 2] != '/') {
    return std::nullopt;
  }
  const std::size_t state = state_letters.find(key[slash + 1]);
  if (state == std::string_view::npos || key[slash + 1] == '/') {
    return std::nullopt;
  }
  std::string pool;
  for (std::size_t at = key_prefix.size(); at < slash; at += key[at] == '%' ? 3U : 1U) {
    pool += key.substr(at).starts_with("%2F") ? '/' : key[at];
  }
  const std::string_view parts = key.substr(slash + 3);
  const auto rank = parse_number<std::int64_t>(parts.substr(0, turn_at), 16);
  const auto turn = parse_number<std::int64_t>(parts.substr(turn_at, oldest_at - turn_at), 16);
  const auto oldest = parse_number<std::int64_t>(parts.substr(oldest_at, slot_at - oldest_at), 16);
  const auto count = parse_number<std::uint64_t>(parts.substr(count_at));
  if (!rank || !turn || !oldest || !count) {
    return std::nullopt;
  }
  return QueueMark{std::move(pool),
                   static_cast<JobState>(state),
                   static_cast<int>(highest_priority - *rank),
                   *turn,
                   *oldest,
                   *count};
}

void MarkSum::add(const MarkSum& more) {
  if (more.senders > 0) {
    oldest_ms = senders == 0 ? more.oldest_ms : std::min(oldest_ms, more.oldest_ms);
    jobs += more.jobs;
    senders += more.senders;
  }
}

void MarkSums::add(const QueueMark& mark) {
  by_pool[{mark.pool, mark.state}].add(
      {.jobs = mark.count, .senders = 1, .oldest_ms = mark.oldest_ms});
}

}  // namespace troupe::base
