#include "cli/commands/line_tally.hpp"

#include <fmt/format.h>

#include <algorithm>

namespace troupe::cli {

void LineTally::add(std::size_t number, Fate fate, std::size_t more_lines) {
  const std::size_t last = number + more_lines;
  Lines& lines = lines_.at(static_cast<std::size_t>(fate));
  if (fate == last_fate_ && !lines.ranges.empty() && lines.further == 0) {
    lines.ranges.back().last = last;
  } else if (lines.ranges.size() < ranges_max) {
    lines.ranges.push_back({number, last});
  } else {
    ++lines.further;
  }
  last_ = std::max(last_, last);
  last_fate_ = fate;
}

std::string LineTally::text_of(const Lines& lines, const std::string& unit) {
  if (lines.ranges.empty()) {
    return "none";
  }
  const bool is_one = lines.ranges.front().first == lines.ranges.back().last;
  std::string text = unit + (is_one ? "" : "s");
  for (const Range& range : lines.ranges) {
    text += fmt::format("{} {}", &range == &lines.ranges.front() ? "" : ",", range.first);
    text += range.last > range.first ? fmt::format("-{}", range.last) : "";
  }
  return text;
}

std::vector<std::string> LineTally::account(const Words& words, std::size_t first_open,
                                            std::size_t last_open) const {
  const auto told = [&](Fate fate, const std::string& more) {
    const Lines& lines = lines_.at(static_cast<std::size_t>(fate));
    std::string text = text_of(lines, words.unit);
    if (lines.further > 0) {
      text += fmt::format(", and {} more that {} error above names", lines.further,
                          fate == Fate::done ? "no" : "an");
    }
    return more.empty() ? text : lines.ranges.empty() ? more : text + ", and " + more;
  };
  const std::size_t last = std::max(last_, last_open);
  const std::string open = first_open == 0 ? "" : text_of({{{first_open, last_open}}}, words.unit);
  const std::string rest =
      last == 0 ? "the whole input" : fmt::format("the rest after {} {}", words.unit, last);
  return {"the command has stopped before the end of its input",
          "  " + words.done + ": " + told(Fate::done, {}), "  failed: " + told(Fate::failed, {}),
          "  in doubt: " + told(Fate::in_doubt, open), "  not sent: " + told(Fate::not_sent, rest)};
}

}  // namespace troupe::cli
