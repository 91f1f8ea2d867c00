#pragma once

#include <cstdint>
#include <iosfwd>
#include <string_view>

#include "base/clock.hpp"

namespace troupe::cli {

/// A line on a terminal that tells how many states, or other things, are done. Not thread-safe.
class ProgressBar {
 public:
  /// Without a terminal it shows nothing.
  ProgressBar(std::ostream* terminal, const base::Clock& clock)
      : terminal_(terminal), clock_(clock) {}

  /// An estimate; 0: not known.
  void expect(std::uint64_t states) { expected_ = states; }
  /// Draws at most ten times a second.
  void show(std::uint64_t states, std::string_view unit = "states");
  /// Call it before other output.
  void clear();

 private:
  std::ostream* const terminal_;
  const base::Clock& clock_;
  std::uint64_t expected_ = 0;
  base::TimePoint next_{};
};

}  // namespace troupe::cli
