#include "jobs/admin/work_selection.hpp"

#include <algorithm>
#include <type_traits>
#include <utility>

#include "actors/durable/outbox.hpp"
#include "actors/durable/retry.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/state/job_id.hpp"
#include "base/text/characters.hpp"
#include "base/waiting_list.hpp"
#include "jobs/admin/job_views.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

namespace {

/// A reminder needs a moment to begin.
constexpr std::int64_t overdue_after_ms = 1'000;
/// A batch with jobs and an empty outbox has a reminder in a second, by the calendar of its node.
constexpr base::Duration busy_batch_pause_max = std::chrono::seconds{5};

std::int64_t whole_ms(base::Duration time) {
  return time / std::chrono::milliseconds{1};
}

/// In milliseconds first, because the time of a reminder may be any.
std::int64_t ms_between(base::WallTime from, base::WallTime to) {
  return whole_ms(to.time_since_epoch()) - whole_ms(from.time_since_epoch());
}

}  // namespace

std::string schedule_text(const actors::ReminderEntry& entry) {
  return entry.schedule ? entry.schedule->text + " (" + entry.schedule->zone + ")" : "";
}

bool is_wanted_receiver(std::string_view wanted, std::string_view receiver, bool is_job) {
  return control::is_wanted_name(wanted, receiver) ||
         (wanted == actors::kind_name(actors::other_kind) &&
          actors::WorkCounters::group_of(receiver, is_job) == wanted);
}

base::WallTime busy_batches_due(base::WallTime now) {
  return std::max(now + busy_batch_pause_max, base::WaitingList::last_due);
}

bool is_batch_name(std::string_view name) {
  return name.starts_with(control::batch_prefix);
}

std::string batch_id_of(std::string_view name) {
  return std::string{name.substr(actors::batch_sender_prefix.size())};
}

bool is_wanted_work(const control::WorkFilter& filter, const WorkNames& work) {
  return filter.has_sender(work.sender) &&
         is_wanted_receiver(filter.receiver, work.receiver, work.is_job) &&
         (filter.message.empty() || filter.message == work.message) &&
         (filter.key.empty() || filter.key == work.key);
}

std::string check_selection(const control::WorkFilter& filter, const std::string& after) {
  if (filter.needs_ended_jobs()) {
    return "`state`, `since` and `until` select ended jobs: use ListEndedJobs or SteerFailedJobs";
  }
  if (!filter.kind.empty() && filter.kind != "job" && filter.kind != "delivery" &&
      filter.kind != "reminder") {
    return "there is no kind '" + base::abridged(filter.kind) + "': use job, delivery or reminder";
  }
  if (std::min({filter.older_ms, filter.running_ms, filter.quiet_ms, filter.newer_ms}) < 0) {
    return "the times of a filter cannot be negative";
  }
  if (filter.ids.size() > control::work_rows_max) {
    return "a filter has at most " + std::to_string(control::work_rows_max) + " ids";
  }
  const auto wrong = std::ranges::find_if(filter.ids, [](const std::string& id) {
    return !WorkId::parse(id) && !actors::BatchJobId::parse(id);
  });
  if (wrong != filter.ids.end() || (!after.empty() && !WorkId::parse(after))) {
    return "'" + base::abridged(wrong != filter.ids.end() ? *wrong : after) +
           "' is no id such as film/7@3.18 or night/7; 'troupe work ls' shows the ids";
  }
  return {};
}

WorkSelection::WorkSelection(ScanWork request, base::WallTime now)
    : request_(std::move(request)), now_(now), after_(WorkId::parse(request_.after)) {
  for (const std::string& id : request_.filter.ids) {
    ids_.insert(WorkId::parse(id).value_or(WorkId{}));
  }
  // The longest comes first, and may be an earlier attempt that has not returned.
  for (const control::RunningJob& run : request_.runs) {
    runs_[WorkId::parse(run.id).value_or(WorkId{})] = &run;
  }
}

bool WorkSelection::wants_sender(const std::string& sender) const {
  if (!ids_.empty()) {
    const auto first = ids_.lower_bound({.sender = sender});
    if (first == ids_.end() || first->sender != sender) {
      return false;
    }
  }
  return !is_before_page(sender) && request_.filter.has_sender(sender) &&
         (request_.senders.empty() || std::ranges::binary_search(request_.senders, sender)) &&
         !std::ranges::binary_search(request_.skipped, sender);
}

bool WorkSelection::is_before_page(const std::string& sender) const {
  return after_ &&
         (after_->part == WorkId::Part::end ? sender <= after_->sender : sender < after_->sender);
}

bool WorkSelection::wants_reminders() const {
  const control::WorkFilter& filter = request_.filter;
  return (filter.kind.empty() || filter.kind == "reminder") && filter.running_ms == 0 &&
         filter.quiet_ms == 0 && filter.node.empty() && !is_batch_name(filter.sender_prefix());
}

bool WorkSelection::wants_reminders_of(const std::string& sender) const {
  // Without its reminder, a batch or a history would never expire.
  return wants_reminders() && !sender.starts_with("system/") &&
         is_wanted_receiver(request_.filter.receiver, sender, false);
}

bool WorkSelection::wants(const WorkId& id) const {
  return (!after_ || id > *after_) && (ids_.empty() || ids_.contains(id));
}

actors::DeliverySerial WorkSelection::first_serial_of(const std::string& sender) const {
  return after_ && after_->sender == sender ? after_->serial : actors::DeliverySerial{};
}

base::WallTime WorkSelection::due_until() const {
  const control::WorkFilter& filter = request_.filter;
  const base::WallTime least =
      wants_backoff_jobs() ? busy_batches_due() : base::WaitingList::last_due;
  if (!wants_reminders()) {
    return least;
  }
  const bool has_been_due = filter.running || filter.failing || filter.overdue ||
                            filter.older_ms > 0 || !filter.failure.empty() ||
                            request_.verb == WorkVerb::retry;
  return has_been_due ? std::max(now_, least) : base::StateStore::unsaved_due - base::Duration{1};
}

bool WorkSelection::wants_paged_jobs() const {
  const control::WorkFilter& filter = request_.filter;
  return wants_backoff_jobs() && !filter.failing && filter.failure.empty() && filter.node.empty();
}

bool WorkSelection::wants_backoff_jobs() const {
  const control::WorkFilter& filter = request_.filter;
  const bool may_be_batch =
      is_batch_name(filter.sender_prefix()) || filter.has_sender(control::batch_prefix);
  return (request_.with_totals || request_.verb != WorkVerb::list) && may_be_batch &&
         filter.ids.empty() && (filter.kind.empty() || filter.kind == "job") && !filter.running &&
         !filter.overdue && filter.running_ms == 0 && filter.quiet_ms == 0;
}

std::int64_t WorkSelection::age_ms(base::WallTime since) const {
  return std::max<std::int64_t>(ms_between(since, now_), 0);
}

template <class Entry>
control::WorkRow WorkSelection::row_of(const WorkId& id, const std::string& receiver,
                                       const Entry& entry) const {
  base::JobState state = actors::work_state_of(entry);
  if (state == base::JobState::scheduled && entry.retry.not_before <= now_) {
    state = base::JobState::waiting;  // the end of a delay is not worth a save
  }
  // The store may not know that a job has begun, and a cancel of waiting jobs must spare it.
  if (const auto run = runs_.find(id); std::is_same_v<Entry, actors::ForeignOutboxEntry> &&
                                       state == base::JobState::waiting && run != runs_.end() &&
                                       !run->second->is_stopping) {
    state = base::JobState::running;
  }
  control::WorkRow row{
      .kind = entry.is_job ? "job" : "delivery",
      .state = std::string{to_string(state)},
      .sender = id.sender,
      .receiver = receiver,
      .message = entry.type,
      .key = entry.terms.key,
      .priority = entry.terms.priority,
      .age_ms = entry.type.empty()  // format 1 has no time
                    ? 0
                    : std::max<std::int64_t>(whole_ms(now_.time_since_epoch()) - entry.added_ms, 0),
      .attempts = entry.runs,
      .attempts_max = entry.content.attempts,
      .timeout_ms = whole_ms(entry.terms.timeout),
      .failures = actors::failure_count(entry),
      .failure = entry.notice.reason.empty() ? entry.retry.reason : entry.notice.reason,
      .next_ms = std::max<std::int64_t>(ms_between(now_, entry.retry.not_before), 0),
      .is_cancelled = entry.content.is_recalled};
  if (entry.is_job) {
    row.job = actors::job_id(entry.content.key.text, id.serial, entry.terms.tag);
    const actors::AttemptLog log = actors::AttemptLog::in(entry.setbacks.attempts);
    if (const actors::PastAttempt* const failure = log.last_failure()) {
      row.failed_on = failure->node;
    }
  }
  const auto known = state == base::JobState::running ? runs_.find(id) : runs_.end();
  if (known != runs_.end()) {
    const control::RunningJob& run = *known->second;
    row.node = run.node;
    row.worker = run.worker;
    row.running_ms = run.running_ms;
    row.done = run.done;
    row.total = run.total;
    row.quiet_ms = run.quiet_ms;
    row.is_overdue = run.is_stopping;
  }
  return row;
}

template control::WorkRow WorkSelection::row_of(const WorkId&, const std::string&,
                                                const actors::OutboxEntry&) const;
template control::WorkRow WorkSelection::row_of(const WorkId&, const std::string&,
                                                const actors::ForeignOutboxEntry&) const;

control::WorkRow WorkSelection::row_of(const WorkId& id, const actors::ReminderEntry& entry) const {
  const bool is_failing = entry.retry.failures > 0;
  const std::int64_t late_ms = ms_between(entry.time, now_);
  control::WorkRow row{
      .kind = "reminder",
      .state = is_failing ? "failing" : "waiting",
      .sender = id.sender,
      .receiver = id.sender,
      .message = entry.type,
      .key = entry.key,
      .age_ms = std::max<std::int64_t>(late_ms, 0),
      .attempts = entry.retry.failures,
      .failures = entry.retry.failures,
      .failure = entry.retry.reason,
      .next_ms = is_failing ? std::max<std::int64_t>(ms_between(now_, entry.retry.not_before), 0)
                            : -late_ms,
      .is_overdue = late_ms >= overdue_after_ms,
      .schedule = schedule_text(entry)};
  add_last_run(row, entry, now_);
  return row;
}

bool WorkSelection::has_wanted_texts(const control::WorkRow& row) const {
  const control::WorkFilter& filter = request_.filter;
  const auto is_same = [](const std::string& wanted, const std::string& given) {
    return wanted.empty() || wanted == given;
  };
  return is_same(filter.kind, row.kind) &&
         is_wanted_work(filter,
                        {row.sender, row.receiver, row.message, row.key, row.kind == "job"}) &&
         (is_same(filter.node, row.worker.empty() ? row.node : row.worker) ||
          filter.node == row.failed_on) &&
         actors::has_failure(row.failure, filter.failure);
}

WorkSelection::Match WorkSelection::test(const control::WorkRow& row) const {
  const control::WorkFilter& filter = request_.filter;
  const bool is_running = phase_of(row) == JobState::running;
  const bool has_failed = phase_of(row) == JobState::failing || !row.failure.empty();
  // Its age begins with its time, so it must not pass for new work.
  const bool has_no_age = row.age_ms == 0 && (row.kind == "reminder" || is_held(phase_of(row)));
  const bool is_too_old = filter.newer_ms > 0 && (row.age_ms > filter.newer_ms || has_no_age);
  if ((filter.waiting && phase_of(row) != JobState::waiting) || (filter.running && !is_running) ||
      (filter.failing && !has_failed) || (filter.overdue && !row.is_overdue) ||
      row.age_ms < filter.older_ms || is_too_old || !has_wanted_texts(row)) {
    return Match::no;
  }
  if (filter.running_ms == 0 && filter.quiet_ms == 0) {
    return Match::yes;
  }
  // A job has not been quiet for longer than it runs.
  if (!is_running ||
      (row.running_ms >= 0 && row.running_ms < std::max(filter.running_ms, filter.quiet_ms))) {
    return Match::no;
  }
  if (row.running_ms < 0 || (filter.quiet_ms > 0 && row.quiet_ms < 0)) {
    return Match::untimed;
  }
  return filter.quiet_ms == 0 || row.quiet_ms >= filter.quiet_ms ? Match::yes : Match::no;
}

bool WorkSelection::would_change(const control::WorkRow& row) const {
  if (request_.verb == WorkVerb::cancel) {
    return !row.is_cancelled ||
           phase_of(row) == JobState::failing;  // a notice that fails is given up
  }
  if (row.kind == "reminder") {
    return row.next_ms > 0 &&
           (phase_of(row) == JobState::failing ||
            (request_.verb == WorkVerb::run && phase_of(row) == JobState::waiting));
  }
  // A retry of all that fails must not start a job before its time.
  if (is_held(phase_of(row))) {
    return false;
  }
  const bool has_paused_offers =
      phase_of(row) == JobState::waiting && row.failures == 0 && !row.failure.empty();
  return row.next_ms > 0 || has_paused_offers;
}

}  // namespace troupe::node
