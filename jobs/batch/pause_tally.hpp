#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "actors/state/work_entries.hpp"
#include "base/wire/message.hpp"

namespace troupe::node {

/// Counts the jobs of a batch that pause in the store, by their failures. It is a part of the
/// batch's state, so operators get these sums although nobody reads the jobs.
struct PauseTally {
  /// Jobs with further patterns of failure are counted without a text.
  static constexpr std::size_t kinds_max = 16;

  struct Kind {
    std::uint32_t number = 0;
    bool is_failing = false;  ///< otherwise RetryAfter has postponed a job that has never failed
    std::string pattern{};
    std::string text{};  ///< the pattern, unless all its jobs have had the same text
    std::uint64_t count = 0;
    TROUPE_MESSAGE(Kind, number, is_failing, pattern, text, count)
  };

  /// Returns the number of its kind, for remove().
  [[nodiscard]] std::uint32_t add(const actors::JobPause& pause);
  void remove(std::uint32_t number);
  [[nodiscard]] std::uint64_t failing() const;

  std::vector<Kind> kinds{};
  std::uint32_t last_number = 0;
  TROUPE_MESSAGE(PauseTally, kinds, last_number)
};

}  // namespace troupe::node
