#include "node/routing/peer/late_messages.hpp"

#include <chrono>

namespace troupe::node {

namespace {

/// At its deadline a client stops waiting, and would take the message for one that may have run.
constexpr base::Duration late_answer_lead = std::chrono::milliseconds{50};

}  // namespace

void LateMessages::note_answer(const std::string& name) {
  if (const auto queue = queues_.find(name); queue != queues_.end() && queue->second.accepted > 0) {
    --queue->second.accepted;
  }
}

void LateMessages::note_arrival(const std::string& name) {
  queues_[name].has_arrived = true;
}

bool LateMessages::must_hold(std::string_view name) const {
  const auto queue = queues_.find(name);
  return queue != queues_.end() && !queue->second.is_free;
}

bool LateMessages::hold(std::string_view name, Request request) {
  if (held_ == held_max) {
    return false;
  }
  ++held_;
  queues_[std::string{name}].held.push_back(request);
  return true;
}

LateMessages::Released LateMessages::release(base::TimePoint now) {
  Released released;
  for (auto& entry : queues_) {
    Queue& queue = entry.second;
    const bool may_go = queue.accepted == 0 || queue.has_arrived;
    queue.is_free = may_go && queue.held.empty();
    held_ -= std::erase_if(queue.held, [&](const Request& request) {
      const bool ends = may_go || request.deadline - late_answer_lead <= now;
      if (ends) {
        (may_go ? released.free : released.expired).push_back(request.number);
      }
      return ends;
    });
  }
  std::erase_if(queues_, [](const auto& entry) {
    return entry.second.is_free && entry.second.accepted == 0;
  });
  return released;
}

std::vector<std::string> LateMessages::held_names() const {
  std::vector<std::string> names;
  for (const auto& [name, queue] : queues_) {
    if (!queue.held.empty() && !queue.has_arrived) {
      names.push_back(name);
    }
  }
  return names;
}

std::map<std::string, std::uint32_t> LateMessages::accepted() const {
  std::map<std::string, std::uint32_t> counts;
  for (const auto& [name, queue] : queues_) {
    if (queue.accepted > 0) {
      counts.emplace_hint(counts.end(), name, queue.accepted);
    }
  }
  return counts;
}

}  // namespace troupe::node
