#include "jobs/batch/batch_fields.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "jobs/batch/batch_phase.hpp"

namespace troupe::node {

namespace {

/// The failures from this position on that await a retry. One that was retried by itself has left.
std::uint64_t retries_from(const BatchFields& batch, std::uint64_t position) {
  if (position >= batch.retried_failures) {
    return 0;
  }
  const auto left = batch.trouble
                        ? std::distance(batch.trouble->retried.lower_bound(position),
                                        batch.trouble->retried.lower_bound(batch.retried_failures))
                        : 0;
  return batch.retried_failures - position - static_cast<std::uint64_t>(left);
}

std::uint64_t cancel_marks_between(const BatchFields& batch, std::uint64_t from,
                                   std::uint64_t until) {
  if (!batch.trouble || from >= until) {
    return 0;
  }
  const std::set<std::uint64_t>& marks = batch.trouble->cancelled;
  return static_cast<std::uint64_t>(
      std::distance(marks.lower_bound(from), marks.lower_bound(until)));
}

/// For the paged jobs without a stored time: those of an earlier release, and a batch's only job.
ArrivalTimes::Span untimed_span(const BatchFields& batch, BatchFields::Pages pages,
                                base::WallTime now) {
  const BatchFields::Status& status = batch.status;
  const bool is_input = pages == BatchFields::Pages::inputs;
  const base::WallTime first = std::max(status.created, is_input ? status.paged : status.retried);
  return {is_input ? status.size : batch.retried_failures, ms_since_1970(first),
          ms_since_1970(status.size == 1 ? first : std::max(first, now))};
}

/// Those from this position on that await a retry, and were cancelled one by one.
std::uint64_t marked_retries_from(const BatchFields& batch, std::uint64_t position) {
  return static_cast<std::uint64_t>(
      std::ranges::count_if(batch.status.marked_retries, [&](const auto& mark) {
        return mark.second >= position && batch.trouble &&
               batch.trouble->cancelled.contains(mark.first);
      }));
}

}  // namespace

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

std::uint64_t BatchFields::stored_jobs() const {
  return input_jobs() + retries_from(*this, failures.begin) + pauses.count;
}

std::uint64_t BatchFields::waiting_inputs() const {
  const std::uint64_t first = std::max(first_input(), status.cancelled_inputs);
  return status.size - first - cancel_marks_between(*this, first, status.size);
}

std::uint64_t BatchFields::waiting_retries() const {
  const std::uint64_t all = retries_from(*this, std::max(failures.begin, status.cancelled_retries));
  return all - std::min(all, cancel_marks_between(*this, 0, first_input()));
}

bool BatchFields::cancels_paged_job(std::uint64_t index,
                                    std::optional<std::uint64_t> failure) const {
  return status.is_cancelled || (trouble && trouble->cancelled.contains(index)) ||
         (failure ? *failure < status.cancelled_retries : index < status.cancelled_inputs);
}

base::WallTime BatchFields::added_at(std::uint64_t index, std::optional<std::uint64_t> failure,
                                     base::WallTime now) const {
  const ArrivalTimes::Span* const known =
      failure ? status.retry_times.find(*failure) : status.input_times.find(index);
  const ArrivalTimes::Span span =
      known != nullptr ? *known
                       : untimed_span(*this, failure ? Pages::retries : Pages::inputs, now);
  return std::max(time_at_ms(span.last_ms), waits_since());
}

std::vector<std::pair<ArrivalTimes::Span, std::uint64_t>> BatchFields::paged_groups(
    Pages pages, base::WallTime now) const {
  const bool is_input = pages == Pages::inputs;
  ArrivalTimes times = is_input ? status.input_times : status.retry_times;
  times.add(untimed_span(*this, pages, now));
  times.drop_before(is_input ? std::max(first_input(), status.cancelled_inputs)
                             : std::max(failures.begin, status.cancelled_retries));
  std::vector<std::pair<ArrivalTimes::Span, std::uint64_t>> groups;
  std::uint64_t left = is_input ? waiting_inputs() : waiting_retries();
  for (ArrivalTimes::Span span : times.spans) {
    const std::uint64_t behind =
        is_input ? status.size - span.end - cancel_marks_between(*this, span.end, status.size)
                 : retries_from(*this, span.end) - marked_retries_from(*this, span.end);
    if (behind < left) {
      span.first_ms = std::max(span.first_ms, ms_since_1970(waits_since()));
      span.last_ms = std::max(span.last_ms, span.first_ms);
      groups.emplace_back(span, std::exchange(left, behind) - behind);
    }
  }
  return groups;
}

void BatchFields::update_times(base::WallTime now) {
  status.input_times.drop_before(first_input());
  status.retry_times.drop_before(failures.begin);
  if (input_jobs() > 0) {
    status.input_times.add(untimed_span(*this, Pages::inputs, now));
  }
  if (failures.begin < retried_failures) {
    status.retry_times.add(untimed_span(*this, Pages::retries, now));
  }
  std::erase_if(status.marked_retries, [this](const auto& mark) {
    return !trouble || !trouble->cancelled.contains(mark.first);
  });
}

std::uint64_t BatchFields::failed_jobs() const {
  if (status.is_accepted || status.is_cancelled) {
    return 0;
  }
  if (!trouble || trouble->tally.groups.empty()) {
    return status.failure.empty() ? 0 : status.failed;  // 0.2.0 has no tally
  }
  std::uint64_t count = 0;
  for (const control::JobFailures& group : trouble->tally.groups) {
    count += group.jobs;
  }
  return std::min(count, status.failed);
}

std::pair<base::WallTime, base::WallTime> BatchFields::failure_times() const {
  const base::WallTime first =
      status.first_failed == base::WallTime{} ? status.created : status.first_failed;
  base::WallTime last = std::max(first, status.last_failed);
  if (trouble) {
    for (const control::JobFailures& group : trouble->tally.groups) {
      last = group.jobs > 0 ? std::max(last, group.last) : last;
    }
  }
  return {first, last};
}

bool BatchFields::awaits_operator() const {
  const bool is_default = terms.retention == control::batch_retention_default ||
                          (terms.retention == control::schedule_retention_default &&
                           status.id.starts_with("schedule/"));
  return is_default && !terms.has_own_retention && failed_jobs() > 0;
}

/// It is not stored, so it also holds for a batch that an earlier release has ended.
std::optional<base::WallTime> BatchFields::expiry() const {
  if (status.expires && awaits_operator()) {
    return *status.expires - terms.retention + control::failed_batch_retention;
  }
  return status.expires;
}

bool BatchFields::is_expiring(base::WallTime now) const {
  const std::optional<base::WallTime> time = expiry();
  return time && *time <= now;
}

bool BatchFields::is_behind_failure() const {
  if (!gate || !awaits_start()) {
    return false;
  }
  for (std::size_t at = 0; at < gate->states.size(); ++at) {
    if (gate->states[at] == BatchStanding::State::working
            ? status.stuck_stages.contains(gate->plan.after.at(at))
            : gate->states[at] != BatchStanding::State::succeeded) {
      return true;
    }
  }
  return false;
}

bool BatchFields::is_abandoned(base::WallTime now) const {
  return takes_jobs(phase_of(*this)) && status.expires && *status.expires <= now;
}

bool BatchFields::note_news(const BatchNews& news, bool is_over, base::WallTime now) {
  if (!gate) {
    return false;
  }
  if (gate->takes(news) && news.standing.is_behind_failure) {
    status.stuck_stages.insert(news.id);
  } else if (gate->takes(news)) {
    status.stuck_stages.erase(news.id);
  }
  return gate->note(news, is_over, now);
}

bool BatchFields::needs_earlier_stages() const {
  return !has_succeeded(*this) ||
         (status.depth < keeping_depth_max && followers && followers->told < followers->names.end);
}

BatchStanding BatchFields::standing_at(base::WallTime now) const {
  BatchStanding present{.is_over = is_finished(),
                        .is_expiring = is_expiring(now),
                        .is_accepted = status.is_accepted,
                        .depth = status.depth,
                        .is_behind_failure = is_behind_failure() || is_abandoned(now)};
  if (has_succeeded(*this)) {
    present.state = BatchStanding::State::succeeded;
    // Its followers may read the stages before it too, so it passes their question on (G23).
    present.is_expiring = present.is_expiring || (followers && followers->standing.is_expiring) ||
                          (gate && gate->keeps_others && status.depth < keeping_depth_max);
  } else if (phase_of(*this) == BatchPhase::cancelled) {
    present.state = BatchStanding::State::cancelled;
  } else if (status.is_accepted || status.failed > 0) {
    present.state =
        status.is_accepted ? BatchStanding::State::succeeded : BatchStanding::State::failed;
    present.failure = status.failure;
  }
  return present;
}

control::BatchStatus BatchFields::stored_status() const {
  // A job may have two results. Released clients wait until the counts add up to the size exactly.
  // Replies give way, so that no failure is hidden.
  const std::uint64_t failed = std::min(status.failed, status.size);
  control::BatchStatus shown{.id = status.id,
                             .to = status.to,
                             .message = status.message,
                             .size = status.size,
                             .replied = std::min(status.replied, status.size - failed),
                             .failed = failed,
                             .is_closed = status.is_closed,
                             .is_cancelled = status.is_cancelled,
                             .failure = status.failure,
                             .created = status.created,
                             .expires = expiry(),
                             .is_paused = is_paused(),
                             .is_cut_short = status.is_cut_short,
                             .is_accepted = status.is_accepted,
                             .is_followed = followers.has_value()};
  if (phase_of(*this) == BatchPhase::cut_short && shown.failure.empty()) {
    shown.failure = "it was cancelled before all its jobs were submitted: repeat its submit";
  }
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
