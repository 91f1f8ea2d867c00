#pragma once

#include <fmt/format.h>

#include <string>

namespace troupe::cli {

/// "40us", "2.5ms" or "1.2s"; "-" for a negative time.
[[nodiscard]] inline std::string ms_text(double ms) {
  return ms < 0     ? "-"
         : ms == 0  ? "0"
         : ms < 1   ? fmt::format("{:.0f}us", ms * 1'000)
         : ms < 999 ? fmt::format("{:.3g}ms", ms)
                    : fmt::format("{:.1f}s", ms / 1'000);
}

}  // namespace troupe::cli
