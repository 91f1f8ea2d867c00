#include "cli/payload/duration.hpp"

#include <fmt/format.h>

#include "base/text/time_text.hpp"

namespace troupe::cli {

std::optional<base::Duration> parse_timeout(std::string_view text) {
  const auto duration = base::parse_duration(text);
  return duration >= std::chrono::milliseconds{1} && duration <= std::chrono::hours{24} ? duration
                                                                                        : std::nullopt;
}

std::string duration_text(base::Duration duration) {
  const double seconds = std::chrono::duration<double>{duration}.count();
  if (seconds < 1) {
    return fmt::format("{:.0f} ms", seconds * 1000);
  }
  if (seconds < 120) {
    const bool is_whole = duration % std::chrono::seconds{1} == base::Duration::zero();
    return is_whole ? fmt::format("{:.0f} s", seconds) : fmt::format("{:.1f} s", seconds);
  }
  return fmt::format("{:.0f} min", seconds / 60);
}

std::string ms_text(double ms) {
  return ms < 0     ? "-"
         : ms == 0  ? "0"
         : ms < 1   ? fmt::format("{:.0f}us", ms * 1'000)
         : ms < 999 ? fmt::format("{:.3g}ms", ms)
                    : fmt::format("{:.1f}s", ms / 1'000);
}

std::string uptime_text(std::int64_t milliseconds) {
  if (milliseconds < 0) {
    return "-";
  }
  const std::int64_t seconds = milliseconds / 1000;
  if (seconds < 60) {
    return fmt::format("{}s", seconds);
  }
  const std::int64_t minutes = seconds / 60;
  if (minutes < 60) {
    return fmt::format("{}m{:02}s", minutes, seconds % 60);
  }
  const std::int64_t hours = minutes / 60;
  if (hours < 24) {
    return fmt::format("{}h{:02}m", hours, minutes % 60);
  }
  return fmt::format("{}d{}h", hours / 24, hours % 24);
}

std::string figure_text(std::int64_t figure) {
  if (figure < 0) {
    return "-";
  }
  if (figure < 1000) {
    return std::to_string(figure);
  }
  const auto number = static_cast<double>(figure);
  if (figure < 1000000) {
    return fmt::format("{:.1f}k", number / 1e3);
  }
  return figure < 1000000000 ? fmt::format("{:.1f}M", number / 1e6)
                             : fmt::format("{:.1f}G", number / 1e9);
}

}  // namespace troupe::cli
