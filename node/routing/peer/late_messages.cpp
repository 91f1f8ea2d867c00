#include "node/routing/peer/late_messages.hpp"

#include <chrono>

namespace troupe::node {

namespace {

/// At its deadline a client stops waiting, and would take the message for one that may have run.
constexpr base::Duration late_answer_lead = std::chrono::milliseconds{50};

}  // namespace

void LateMessages::note_answer(const std::string& name) {
  if (const auto line = lines_.find(name); line != lines_.end() && line->second.accepted > 0) {
    --line->second.accepted;
  }
}

void LateMessages::note_arrival(const std::string& name) {
  lines_[name].has_arrived = true;
}

bool LateMessages::must_hold(std::string_view name) const {
  const auto line = lines_.find(name);
  return line != lines_.end() && !line->second.is_free;
}

bool LateMessages::hold(std::string_view name, Request request) {
  if (held_ == held_max) {
    return false;
  }
  ++held_;
  lines_[std::string{name}].held.push_back(request);
  return true;
}

LateMessages::Released LateMessages::release(base::TimePoint now) {
  Released released;
  for (auto& entry : lines_) {
    Line& line = entry.second;
    const bool may_go = line.accepted == 0 || line.has_arrived;
    line.is_free = may_go && line.held.empty();
    held_ -= std::erase_if(line.held, [&](const Request& request) {
      const bool ends = may_go || request.deadline - late_answer_lead <= now;
      if (ends) {
        (may_go ? released.free : released.expired).push_back(request.number);
      }
      return ends;
    });
  }
  std::erase_if(
      lines_, [](const auto& entry) { return entry.second.is_free && entry.second.accepted == 0; });
  last_freed_ = released.free;
  return released;
}

std::vector<std::uint64_t> LateMessages::maybe_unanswered() const {
  std::vector<std::uint64_t> numbers = last_freed_;
  for (const auto& [name, line] : lines_) {
    for (const Request& request : line.held) {
      numbers.push_back(request.number);
    }
  }
  return numbers;
}

std::vector<std::string> LateMessages::held_names() const {
  std::vector<std::string> names;
  for (const auto& [name, line] : lines_) {
    if (!line.held.empty() && !line.has_arrived) {
      names.push_back(name);
    }
  }
  return names;
}

std::map<std::string, std::uint32_t> LateMessages::accepted() const {
  std::map<std::string, std::uint32_t> counts;
  for (const auto& [name, line] : lines_) {
    if (line.accepted > 0) {
      counts.emplace_hint(counts.end(), name, line.accepted);
    }
  }
  return counts;
}

}  // namespace troupe::node
