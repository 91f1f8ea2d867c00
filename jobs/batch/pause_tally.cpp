#include "jobs/batch/pause_tally.hpp"

#include <algorithm>

#include "actors/durable/retry.hpp"

namespace troupe::node {

std::uint32_t PauseTally::add(const actors::JobPause& pause) {
  const bool is_failing = pause.runs + pause.retry.failures > 0;
  const auto find = [&](const std::string& pattern) {
    return std::ranges::find_if(kinds, [&](const Kind& kind) {
      return kind.is_failing == is_failing && kind.pattern == pattern;
    });
  };
  std::string text = pause.retry.reason;
  std::string pattern = actors::failure_pattern(text);
  if (kinds.size() >= kinds_max && find(pattern) == kinds.end()) {
    text = pattern = "";
  }
  auto kind = find(pattern);
  if (kind == kinds.end()) {
    kind = kinds.insert(kind, {++last_number, is_failing, pattern, text});
  } else if (kind->text != text) {
    kind->text = pattern;
  }
  ++kind->count;
  return kind->number;
}

void PauseTally::remove(std::uint32_t number) {
  const auto kind = std::ranges::find(kinds, number, &Kind::number);
  if (kind != kinds.end() && --kind->count == 0) {
    kinds.erase(kind);
  }
}

std::uint64_t PauseTally::failing() const {
  std::uint64_t count = 0;
  for (const Kind& kind : kinds) {
    count += kind.is_failing ? kind.count : 0;
  }
  return count;
}

}  // namespace troupe::node
