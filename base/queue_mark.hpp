#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/job_state.hpp"

namespace troupe::base {

/// The jobs that a sender has for one pool in one state, as an entry of the sender's state. The
/// key says it all, so one index over the keys counts and orders the jobs of senders that sleep.
/// The value is any byte, and the entry is never packed. store/format/entries.md describes the key.
struct QueueMark {
  static constexpr std::string_view key_prefix = "queue/";
  static constexpr std::string_view behind_keys = "queue0";
  /// Where the parts of a key begin behind prefix_of(), for SQL. Slot and count are decimal.
  static constexpr std::size_t turn_at = 8;
  static constexpr std::size_t oldest_at = 22;
  static constexpr std::size_t slot_at = 33;
  static constexpr std::size_t count_at = 36;

  std::string pool{};
  JobState state = JobState::waiting;  ///< of a job that does not run, or `failed`
  int priority = 0;
  std::int64_t turn_us = 0;    ///< since 1970
  std::int64_t oldest_ms = 0;  ///< since 1970
  std::uint64_t count = 0;

  /// Within a pool and a state, the highest priority sorts first, and then the earliest turn.
  [[nodiscard]] std::string key(std::string_view sender) const;
  [[nodiscard]] static std::optional<QueueMark> parse(std::string_view key);
  /// The keys of no other pool or state begin with these.
  [[nodiscard]] static std::string prefix_of(std::string_view pool);
  [[nodiscard]] static std::string prefix_of(std::string_view pool, JobState state);

  bool operator==(const QueueMark&) const = default;
};

/// A position in the index.
struct MarkRow {
  std::string key{};
  std::string sender{};

  auto operator<=>(const MarkRow&) const = default;
};

struct MarkQuery {
  std::string prefix{QueueMark::key_prefix};          ///< or one of QueueMark::prefix_of()
  std::bitset<256> slots = std::bitset<256>{}.set();  ///< of the senders
  MarkRow after{};                                    ///< `next` of the page before
  std::size_t count_max = 1'000;
};

struct MarkPage {
  std::vector<MarkRow> rows{};    ///< may be few, or none, although more pages follow
  std::optional<MarkRow> next{};  ///< empty: this is the last page
};

struct MarkSum {
  std::uint64_t jobs = 0;
  std::uint64_t senders = 0;
  std::int64_t oldest_ms = 0;

  void add(const MarkSum& more);
  bool operator==(const MarkSum&) const = default;
};

struct MarkSums {
  std::map<std::pair<std::string, JobState>, MarkSum> by_pool{};
  /// Not empty: why the store has no index, and the cure. All answers are right without it, but
  /// each call reads all entries of the store.
  std::string missing_index{};

  void add(const QueueMark& mark);
};

}  // namespace troupe::base
