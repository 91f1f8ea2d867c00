#include "actors/observe/event_ring.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/classic_locale.hpp"

namespace troupe::actors {

namespace {

/// No text has it as its pattern.
constexpr std::string_view mixed_pattern = "0";

auto source_of(const Incident& incident) {
  return std::tie(incident.actor, incident.what, incident.message, incident.sender,
                  incident.reason);
}

bool tells_error(const Incident& incident) {
  return incident.what == "failure" || incident.what == "delivery" || incident.what == "reminder" ||
         incident.what == "given_up";
}

}  // namespace

std::string failure_pattern(std::string_view failure) {
  constexpr std::size_t pattern_bytes_max = 200;
  const auto is_in_word = [](unsigned char c) {
    return c >= 0x80 || base::is_ascii_letter_or_digit(c);
  };
  std::string pattern;
  while (!failure.empty()) {
    const auto length =
        static_cast<std::size_t>(std::ranges::find_if_not(failure, is_in_word) - failure.begin());
    const std::string_view word = failure.substr(0, std::max<std::size_t>(length, 1));
    pattern += word.find_first_of("0123456789") == std::string_view::npos ? word : "#";
    failure.remove_prefix(word.size());
  }
  return base::abridged(pattern, pattern_bytes_max);  // a traceback has its cause at the end
}

bool EventRing::ByGroup::operator()(const Incident* a, const Incident* b) const {
  return std::tuple_cat(source_of(*a), std::tie(a->pattern)) <
         std::tuple_cat(source_of(*b), std::tie(b->pattern));
}

bool EventRing::has_room_for_pattern(Incident incident) const {
  incident.pattern.clear();
  std::size_t count = 0;
  for (auto at = index_.lower_bound(&incident);
       at != index_.end() && source_of(*at->first) == source_of(incident); ++at) {
    ++count;
  }
  return count < patterns_max;
}

void EventRing::add(Incident incident) {
  if (incident.text.size() > text_bytes_max) {
    constexpr std::size_t mark_bytes_max = 8;
    incident.text = base::abridged(incident.text, text_bytes_max - mark_bytes_max);
  }
  incident.actor.resize(std::min(incident.actor.size(), text_bytes_max));
  if (tells_error(incident)) {
    incident.pattern = failure_pattern(incident.text);
  }
  const base::WallTime now = clock_.wall_now();
  const base::MutexLock lock{mutex_};
  if (tells_error(incident) && !index_.contains(&incident) && !has_room_for_pattern(incident)) {
    incident.pattern = mixed_pattern;
    incident.text.insert(0, "various errors, at last: ");
  }
  Groups& groups = by_what_[incident.what];
  ++changes_;
  if (const auto known = index_.find(&incident); known != index_.end()) {
    groups.splice(groups.begin(), groups, known->second);
    groups.front().incident.text = std::move(incident.text);
    groups.front().incident.type_id = incident.type_id;
    groups.front().incident.job = std::move(incident.job);
  } else {
    if (index_.size() == groups_max) {
      drop_one();
    }
    groups.push_front({.incident = std::move(incident), .id = changes_, .first = now});
    index_.emplace(&groups.front().incident, groups.begin());
  }
  Group& group = groups.front();
  group.change = changes_;
  group.last = now;
  ++group.count;
}

void EventRing::drop_one() {
  const auto size = [](const auto& entry) { return entry.second.size(); };
  Groups& largest = std::ranges::max_element(by_what_, {}, size)->second;
  index_.erase(&largest.back().incident);
  largest.pop_back();
}

std::vector<EventRing::Group> EventRing::since(std::uint64_t change) const {
  std::vector<Group> found;
  const base::MutexLock lock{mutex_};
  for (const auto& [what, groups] : by_what_) {
    for (auto group = groups.begin(); group != groups.end() && group->change > change; ++group) {
      found.push_back(*group);
    }
  }
  return found;
}

std::vector<EventRing::Group> EventRing::take_for_log(std::size_t count_max) {
  const base::TimePoint now = clock_.now();
  std::vector<Group> found;
  const base::MutexLock lock{mutex_};
  for (auto& [what, groups] : by_what_) {
    std::size_t left = count_max;
    for (Group& group : groups) {
      if (left > 0 && group.logged_count < group.count && group.quiet_until <= now) {
        --left;
        group.logged_count = group.count;
        group.quiet_until = now + log_interval;
        found.push_back(group);
      }
    }
  }
  return found;
}

}  // namespace troupe::actors
