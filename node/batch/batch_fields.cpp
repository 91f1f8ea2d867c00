#include "node/batch/batch_fields.hpp"

#include <algorithm>
#include <utility>

namespace troupe::node {

BatchFields::Standing BatchFields::standing_of(std::uint64_t position,
                                               std::optional<std::uint64_t> failure) const {
  const auto is_it = [position](const auto& mark) { return mark.second == position; };
  if (trouble && (failure ? trouble->retried.contains(*failure)
                          : std::ranges::any_of(trouble->retried, is_it))) {
    return Standing::is_past;
  }
  if (position >= retried_results) {
    return Standing::holds;
  }
  return failure && *failure >= failures.begin ? Standing::awaits_retry : Standing::is_past;
}

void BatchFields::reveal_inputs() {
  if (gate && gate->hides_inputs) {
    inputs.begin = 0;
    gate->hides_inputs = false;
  }
}

BatchStanding BatchFields::standing_at(base::WallTime now) const {
  BatchStanding present{.is_over = is_finished(),
                        .is_expiring = status.expires && *status.expires <= now};
  // A cancel may have closed it before all its jobs were submitted, so it never counts as success.
  if (status.is_cancelled) {
    present.state = BatchStanding::State::cancelled;
  } else if (status.failed > 0) {
    present.state = BatchStanding::State::failed;
    present.failure = status.failure;
  } else if (present.is_over) {
    present.state = BatchStanding::State::succeeded;
  }
  return present;
}

control::BatchStatus BatchFields::stored_status() const {
  control::BatchStatus shown{.id = status.id,
                             .to = status.to,
                             .message = status.message,
                             .size = status.size,
                             .replied = status.replied,
                             .failed = status.failed,
                             .is_closed = status.is_closed,
                             .is_cancelled = status.is_cancelled,
                             .failure = status.failure,
                             .created = status.created,
                             .expires = status.expires,
                             .is_paused = is_paused()};
  if (!gate) {
    return shown;
  }
  shown.start = gate->start();
  if (status.is_cancelled && !gate->cancelled_by.empty()) {
    shown.failure = "the batch '" + gate->cancelled_by + "' before it was cancelled";
  } else if (std::string obstacle = gate->obstacle(); !status.is_cancelled && !obstacle.empty()) {
    shown.failure = std::move(obstacle);
  }
  return shown;
}

std::vector<control::JobFailures> BatchFields::failure_groups() const {
  std::vector<control::JobFailures> groups;
  if (trouble) {
    groups = trouble->tally.groups;
  }
  for (control::JobFailures& group : groups) {
    group.to = status.to;
    group.message = status.message;
  }
  return groups;
}

}  // namespace troupe::node
