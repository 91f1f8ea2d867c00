#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

namespace troupe::cli {

/// What has become of the lines of --each-line, so that a user knows what to send again after an
/// early end. Lines come in their order. Its memory and its text are bounded.
///
/// Not thread-safe.
class LineTally {
 public:
  enum class Fate : std::uint8_t { done, in_doubt, failed, not_sent };
  /// Of each fate. Errors have named the lines of further ranges.
  static constexpr std::size_t ranges_max = 20;

  struct Words {
    std::string unit = "line";
    std::string done = "handled";
  };

  /// A range takes in the numbers that are skipped, such as those of blank lines. A row of a table
  /// may go on for `more_lines` behind its first one.
  void add(std::size_t number, Fate fate, std::size_t more_lines = 0);
  /// A line of text for each fate, without line ends. The lines from `first_open` to `last_open`
  /// are on their way, unless these are 0.
  [[nodiscard]] std::vector<std::string> account(const Words& words, std::size_t first_open = 0,
                                                 std::size_t last_open = 0) const;

 private:
  struct Range {
    std::size_t first = 0;
    std::size_t last = 0;
  };
  struct Lines {
    std::vector<Range> ranges;
    std::size_t further = 0;  ///< lines behind these ranges
  };

  [[nodiscard]] static std::string text_of(const Lines& lines, const std::string& unit);

  std::array<Lines, 4> lines_;  ///< by Fate
  std::size_t last_ = 0;
  Fate last_fate_ = Fate::done;
};

}  // namespace troupe::cli
