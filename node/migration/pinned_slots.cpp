#include "node/migration/pinned_slots.hpp"

#include <fmt/format.h>

#include <cstdint>
#include <utility>

namespace troupe::node {

namespace {

/// The surest reason is reported, so no work hides a pin that forbids the attempt.
enum class Reason : std::uint8_t { none, lasting_work, stalled_delivery, loss };

Reason reason_of(const PinnedSlots::Answer& answer, bool is_lasting) {
  if (answer.pin != actors::Tie::work) {
    return answer.pin == actors::Tie::none ? Reason::none : Reason::loss;
  }
  if (answer.has_stalled_delivery) {
    return Reason::stalled_delivery;
  }
  return is_lasting ? Reason::lasting_work : Reason::none;
}

std::string pin_text(const std::string& name, const PinnedSlots::Answer& answer) {
  return fmt::format("'{}' {}", name,
                     answer.has_stalled_delivery ? "has a delivery that waits for its receiver"
                                                 : actors::to_string(answer.pin));
}

}  // namespace

Pins PinnedSlots::note_inspection(const std::string& slot, const Answers& answers,
                                  base::TimePoint now) {
  Slot unknown;
  const auto found = slots_.find(slot);
  Slot& known = found != slots_.end() ? found->second : unknown;
  const auto has_finished = [&](const std::string& name) {
    const auto given = answers.find(name);
    return given == answers.end() || given->second.value_or(Answer{}).pin != actors::Tie::work;
  };
  std::erase_if(known.lasting, has_finished);
  std::erase_if(known.unfinished, [&](const auto& each) { return has_finished(each.first); });

  Pins pins{answers.size(), {}};
  Reason surest = Reason::none;
  for (const auto& [name, given] : answers) {
    const Answer answer = given.value_or(Answer{});
    pins.running += given ? 1 : 0;
    if (const Reason reason = reason_of(answer, known.lasting.contains(name)); reason > surest) {
      surest = reason;
      pins.first = pin_text(name, answer);
      pins.pin = answer.pin;
    }
  }
  pins.is_in_doubt = surest == Reason::lasting_work && now >= known.attempted_at + lasting_trusted;
  known.inspected_at = now;
  if (!known.report.first.empty()) {
    known.report = pins;
  }
  return pins;
}

void PinnedSlots::note_attempt(const std::string& slot, const Pins& pins, base::TimePoint now) {
  // If `pins` is empty, note_inspection() has ended the report.
  if (!pins.first.empty()) {
    Slot& known = slots_[slot];
    known.report = pins;
    known.inspected_at = now;
  }
}

void PinnedSlots::note_unfinished(const std::string& slot, Actors unfinished, base::TimePoint now) {
  Slot& known = slots_[slot];
  known.lasting.clear();
  for (const auto& [name, actor] : unfinished) {
    // One such failure may be chance.
    const auto before = known.unfinished.find(name);
    if (before != known.unfinished.end() && before->second == actor) {
      known.lasting.insert(name);
    }
  }
  if (!known.lasting.empty() && known.report.first.empty()) {
    constexpr actors::Tie work = actors::Tie::work;
    known.report = {unfinished.size(), pin_text(*known.lasting.begin(), {work}), work};
    known.inspected_at = now;
  }
  known.unfinished = std::move(unfinished);
  known.attempted_at = now;
}

void PinnedSlots::keep_reports(const std::set<std::string>& slots) {
  for (auto& [name, known] : slots_) {
    if (!slots.contains(name)) {
      known.report = {};
    }
  }
  std::erase_if(slots_, [](const auto& each) {
    return each.second.report.first.empty() && each.second.unfinished.empty();
  });
}

const Pins* PinnedSlots::report_of(const std::string& slot) const {
  const auto found = slots_.find(slot);
  return found != slots_.end() && !found->second.report.first.empty() ? &found->second.report
                                                                      : nullptr;
}

std::vector<std::string> PinnedSlots::take_outdated(std::size_t actors_max, base::TimePoint now) {
  std::multimap<base::TimePoint, std::string> outdated;
  for (const auto& [name, known] : slots_) {
    if (!known.report.first.empty() && known.inspected_at <= now - report_age_max) {
      outdated.emplace(known.inspected_at, name);
    }
  }
  std::vector<std::string> taken;
  std::size_t actors = 0;
  for (const auto& [inspected_at, name] : outdated) {
    Slot& known = slots_.at(name);
    actors += known.report.actors;
    if (!taken.empty() && actors > actors_max) {
      break;
    }
    known.inspected_at = base::time_never;  // so inspections do not pile up at a handler that hangs
    taken.push_back(name);
  }
  return taken;
}

}  // namespace troupe::node
