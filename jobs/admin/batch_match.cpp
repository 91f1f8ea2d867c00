#include "jobs/admin/batch_match.hpp"

#include <algorithm>

#include "actors/durable/retry.hpp"
#include "jobs/batch/batch_phase.hpp"
#include "jobs/batch/job_status.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t backoff_jobs_a_read = 2'000;

SteerPausedJobs command_for_stored_jobs(const BatchFields& batch, const WorkSelection& selection) {
  const control::WorkFilter& filter = selection.request().filter;
  const std::int64_t now_ms = ms_since_1970(selection.now());
  SteerPausedJobs order{selection.request().verb == WorkVerb::cancel, filter.failure,
                        filter.waiting};
  order.inputs_until = order.retries_until = 0;
  if (!order.cancels) {
    order.backoff_until = batch.pauses.added;  // a job that fails again is not retried twice
  }
  order.narrowing = {.has_failed = filter.failing, .node = filter.node};
  if (filter.newer_ms > 0) {
    order.narrowing.added_from_ms = now_ms - filter.newer_ms;
  }
  if (filter.older_ms > 0) {
    order.narrowing.added_until_ms = now_ms - filter.older_ms;
  }
  return order;
}

void match_paged_jobs(const BatchFields& batch, const WorkSelection& selection, BatchMatch& match,
                      BatchFields::Pages pages) {
  std::optional<std::uint64_t>& until =
      pages == BatchFields::Pages::inputs ? match.order.inputs_until : match.order.retries_until;
  const bool is_retry = selection.request().verb == WorkVerb::retry;
  bool has_left_out = false;
  for (const auto& [span, count] : batch.paged_groups(pages, selection.now())) {
    control::WorkRow row = match.shared;
    const auto selects = [&](std::int64_t added_ms) {
      row.age_ms = batch.is_held() ? 0 : selection.age_ms(time_at_ms(added_ms));
      return selection.test(row) == WorkSelection::Match::yes;
    };
    const bool has_newest = selects(span.last_ms);
    const bool has_oldest = selects(span.first_ms);
    // A cancel must not end a job that may be on the other side of the filter's time.
    const bool is_vague =
        has_newest != has_oldest && span.last_ms - span.first_ms >= ArrivalTimes::resolution_ms;
    if (is_vague || !has_newest) {
      match.vague += is_vague && !is_retry ? count : 0;
      has_left_out = true;
      continue;
    }
    match.groups.emplace_back(std::move(row), count);
    if (has_left_out || is_retry) {
      match.unreachable += count;
    } else {
      until = span.end;
      match.order.with_paged_jobs = true;
    }
  }
}

void add_backoff_group(BatchMatch& match, const PauseTally::Kind& kind, std::int64_t age_ms) {
  control::WorkRow row = match.shared;
  row.state = to_string(kind.is_failing ? JobState::failing : JobState::waiting);
  row.failure = kind.text.empty() && kind.is_failing ? "other failures" : kind.text;
  row.age_ms = age_ms;
  match.groups.emplace_back(std::move(row), kind.count);
}

/// Empty unless the answer is the same for all jobs of the kind.
std::optional<bool> selects_backoff_kind(const control::WorkFilter& filter,
                                         const PauseTally::Kind& kind) {
  if (filter.waiting && kind.is_failing) {
    return false;
  }
  if (!actors::has_failure(kind.text, filter.failure)) {
    const bool is_text_of_all = !kind.text.empty() && kind.text.find('#') == std::string::npos &&
                                kind.text.find("…") == std::string::npos;
    return is_text_of_all ? std::optional{false} : std::nullopt;
  }
  if (filter.older_ms > 0 || filter.newer_ms > 0 || !filter.node.empty() ||
      (filter.failing && !kind.is_failing && kind.text.empty())) {
    return std::nullopt;
  }
  return true;
}

}  // namespace

std::optional<BatchMatch> BatchMatch::of(const BatchFields& batch, const WorkSelection& selection) {
  const control::WorkFilter& filter = selection.request().filter;
  const BatchFields::Status& status = batch.status;
  const std::string name = control::batch_prefix + status.id;
  const std::int64_t age_ms = batch.is_held() ? 0 : selection.age_ms(batch.waits_since());
  const bool is_idle = status.open() == 0 && !batch.awaits_start();
  if (!can_be_cancelled(batch) || (is_idle && !selection.request().ends_batches) ||
      age_ms < filter.older_ms || (filter.waiting && batch.is_held()) ||
      !is_wanted_work(filter, {name, status.to, status.message, batch.terms.key})) {
    return std::nullopt;
  }
  BatchMatch match{.shared = {.kind = "job",
                              .state = "waiting",
                              .sender = name,
                              .receiver = status.to,
                              .message = status.message,
                              .key = batch.terms.key,
                              .priority = batch.terms.priority,
                              .is_cancelled = status.is_cancelled},
                   .open = status.open(),
                   .order = command_for_stored_jobs(batch, selection)};
  note_batch(batch, 0, selection.now(), match.shared);
  if (selection.request().ends_batches) {
    return match;
  }
  if (selection.wants_paged_jobs()) {
    match_paged_jobs(batch, selection, match, BatchFields::Pages::inputs);
    match_paged_jobs(batch, selection, match, BatchFields::Pages::retries);
  }
  const std::vector<PauseTally::Kind>& kinds = batch.pauses.tally.kinds;
  match.lacks_backoff_jobs = std::ranges::any_of(
      kinds, [&](const auto& kind) { return !selects_backoff_kind(filter, kind).has_value(); });
  for (const PauseTally::Kind& kind : kinds) {
    if (!match.lacks_backoff_jobs && selects_backoff_kind(filter, kind).value_or(false)) {
      add_backoff_group(match, kind, age_ms);
    }
  }
  return match;
}

std::uint64_t BatchMatch::count() const {
  std::uint64_t all = 0;
  for (const auto& group : groups) {
    all += group.second;
  }
  return all;
}

actors::Task<base::Result<void>> add_backoff_jobs(const StoredValues& store,
                                                  const WorkSelection& selection,
                                                  BatchMatch& match) {
  const auto batch = co_await store.batch(batch_id_of(match.shared.sender));
  TROUPE_CO_RETURN_IF_ERROR(batch);
  // The batch will choose by this same command, so the count is that of the change.
  const BackoffJobs::Order order = match.order.for_backoff_jobs();
  PauseTally selected;
  std::int64_t oldest_ms = 0;
  BatchReading::Query query{BackoffJobs::folder_of(batch->incarnation()), batch->pauses.first,
                            backoff_jobs_a_read, batch->pauses.largest};
  for (bool has_more = true; has_more;) {
    const auto found = co_await store.values(match.shared.sender, query);
    TROUPE_CO_RETURN_IF_ERROR(found);
    has_more = !found->values.empty();
    for (const auto& value : found->values) {
      const auto job = base::from_wire<BackoffJobs::Job>(value.bytes);
      if (!job.ok()) {
        co_return base::Error{base::Errc::malformed, job.error().text()};
      }
      if (order.selects(*job) && batch->pauses.verb_for(*job) != BackoffJobs::Verb::cancel) {
        (void)selected.add(job->pause);
        oldest_ms = std::max(oldest_ms, selection.age_ms(time_at_ms(job->pause.added_ms)));
      }
      query.from = value.key + '0';  // behind its parts
    }
  }
  for (const PauseTally::Kind& kind : selected.kinds) {
    add_backoff_group(match, kind, oldest_ms);
  }
  match.lacks_backoff_jobs = false;
  co_return base::Result<void>{};
}

}  // namespace troupe::node
