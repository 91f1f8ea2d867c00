#include "node/control/ledger_audit.hpp"

#include <algorithm>
#include <cstdlib>
#include <numeric>

namespace troupe::node {

namespace {

std::uint64_t ended_messages(const actors::LedgerSnapshot& counts) {
  return std::accumulate(counts.dead.begin(), counts.dead.end(), counts.delivered);
}

/// The difference that is nearest to 0. It is 0 if their signs differ.
std::int64_t least_difference(const std::vector<std::int64_t>& differences) {
  const auto [low, high] = std::ranges::minmax(differences);
  return std::clamp<std::int64_t>(0, low, high);
}

}  // namespace

void LedgerAudit::add(const Reading& reading) {
  const auto& [before, queued, in_hand, after] = reading;
  // A message that was sent before the search, and has not ended after it, must have been found.
  const auto missing =
      static_cast<std::int64_t>(before.sent - ended_messages(after) - queued - in_hand);
  // Without `in_hand`, which also counts an ended message while its actor saves or restarts.
  const auto surplus = static_cast<std::int64_t>(ended_messages(before) + queued - after.sent);
  const std::int64_t difference = missing > 0 ? missing : -std::max<std::int64_t>(surplus, 0);
  differences_.push_back(difference);
  if (before.sent == after.sent && ended_messages(before) == ended_messages(after)) {
    quiet_differences_.push_back(difference);
    has_proof_ = has_proof_ || difference == 0;
  }
}

bool LedgerAudit::has_lasting_difference() const {
  if (has_proof_ || differences_.size() < readings_min) {
    return false;
  }
  // Rule 2. A loss is in every reading. Threads that were preempted between their two steps add a
  // varying number to it, so without a loss the least difference is seldom repeated.
  if (quiet_differences_.size() >= readings_min) {
    const auto repeats = static_cast<std::size_t>(
        std::ranges::count(quiet_differences_, least_difference(quiet_differences_)));
    if (repeats >= readings_min && 2 * repeats >= quiet_differences_.size()) {
      return true;
    }
  }
  // Rule 3, for a node that is never quiet. The spread is the noise that its traffic causes.
  const auto [low, high] = std::ranges::minmax(differences_);
  return std::abs(least_difference(differences_)) > high - low;
}

}  // namespace troupe::node
