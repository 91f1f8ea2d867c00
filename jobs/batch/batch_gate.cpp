#include "jobs/batch/batch_gate.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

namespace troupe::node {

namespace {

using AwaitedState = BatchStanding::State;

/// Those first that need a person.
constexpr std::array<std::pair<AwaitedState, std::string_view>, 4> awaited_states{{
    {AwaitedState::expired, "expired"},
    {AwaitedState::failed, "failed"},
    {AwaitedState::cancelled, "cancelled"},
    {AwaitedState::working, "working"},
}};

}  // namespace

BatchGate BatchGate::of(control::BatchPlan plan, base::WallTime now) {
  const std::size_t count = plan.after.size();
  const base::WallTime time = std::max(plan.start_at.value_or(now + plan.delay), base::WallTime{});
  return {.plan = std::move(plan),
          .time = time,
          .states = std::vector(count, AwaitedState::working),
          .rounds = std::vector<std::uint64_t>(count)};
}

bool BatchGate::follows(const std::string& id) const {
  return std::ranges::binary_search(plan.after, id);
}

bool BatchGate::takes(const BatchNews& news) const {
  const auto at = std::ranges::lower_bound(plan.after, news.id) - plan.after.begin();
  return !is_open && follows(news.id) &&
         news.standing.round >= rounds.at(static_cast<std::size_t>(at));
}

bool BatchGate::note(const BatchNews& news, bool is_over, base::WallTime now) {
  const BatchStanding& standing = news.standing;
  keeps_others = keeps_others || (standing.is_expiring && follows(news.id));
  // News may overtake each other, and old ones must not open the gate or keep it shut.
  if (!takes(news)) {
    return false;
  }
  const auto at =
      static_cast<std::size_t>(std::ranges::lower_bound(plan.after, news.id) - plan.after.begin());
  // Each cancel counts once, or this batch could not be retried before that one.
  const bool is_new_cancel =
      standing.state == AwaitedState::cancelled && standing.cancelled_in > rounds[at];
  rounds[at] = standing.round;
  if (std::exchange(states[at], standing.state) != standing.state &&
      standing.state == AwaitedState::succeeded) {
    unblocked = now;
  }
  if (is_new_cancel && !is_over) {
    cancelled_by = news.id;
  }
  return is_new_cancel && !is_over;
}

bool BatchGate::is_blocked() const {
  return !is_open && std::ranges::count(states, AwaitedState::succeeded) < std::ssize(states);
}

void BatchGate::open_if_due(base::WallTime now) {
  // The time of the submit may come from a clock that was ahead, and must hold nothing back (G23).
  is_open = is_open || ((!has_time() || time <= now) && !is_blocked());
}

base::WallTime BatchGate::start_time() const {
  return has_time() || plan.after.empty() ? std::max(time, unblocked) : unblocked;
}

/// It counts from when the jobs could have begun, also if no node has run then.
base::WallTime BatchGate::deadline() const {
  if (!is_open || plan.start_within == base::Duration{}) {
    return {};
  }
  return start_time() + plan.start_within;
}

std::optional<std::string> BatchGate::first_batch(AwaitedState wanted) const {
  const auto at = std::ranges::find(states, wanted);
  if (at == states.end()) {
    return std::nullopt;
  }
  return plan.after.at(static_cast<std::size_t>(at - states.begin()));
}

std::string BatchGate::state() const {
  if (is_open) {
    return "started";
  }
  return is_blocked() ? "blocked" : "scheduled";
}

control::BatchStart BatchGate::start() const {
  control::BatchStart shown{.state = state(), .running_max = plan.running_max};
  if (is_open) {
    shown.time = start_time();
  } else if (has_time()) {
    shown.time = time;
  }
  if (plan.start_within != base::Duration{} && !is_blocked()) {
    shown.deadline = start_time() + plan.start_within;
  }
  if (is_open) {
    return shown;
  }
  for (const auto& [wanted, name] : awaited_states) {
    for (std::size_t at = 0; at < states.size(); ++at) {
      if (states[at] == wanted && ++shown.awaited_count <= awaited_shown) {
        shown.awaited.push_back({plan.after.at(at), std::string{name}});
      }
    }
  }
  return shown;
}

std::string BatchGate::obstacle() const {
  if (is_open) {
    return {};
  }
  if (const auto id = first_batch(AwaitedState::expired)) {
    return fmt::format(
        "the batch '{}' before it has expired with no known success: submit both anew", *id);
  }
  if (const auto id = first_batch(AwaitedState::failed)) {
    return fmt::format(
        "it waits for the batch '{}', in which jobs have failed: retry that batch, "
        "accept its failures, or cancel this one",
        *id);
  }
  if (const auto id = first_batch(AwaitedState::cancelled)) {
    return fmt::format(
        "it waits for the batch '{}', which was cancelled: retry that batch, or "
        "cancel this one",
        *id);
  }
  return {};
}

}  // namespace troupe::node
