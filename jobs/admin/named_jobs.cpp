#include "jobs/admin/named_jobs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "jobs/admin/job_views.hpp"
#include "jobs/admin/work_desk.hpp"
#include "jobs/batch/job_lookup.hpp"
#include "jobs/batch/job_status.hpp"
#include "protocol/permissions.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t named_job_gaps_max = 5;

base::Error error_of_batch(const actors::AskError& error) {
  return {error.kind == actors::AskError::Kind::refusal ? error.code : base::Errc::unavailable,
          error.reason};
}

void note_gap(ScanResult& result, const std::string& id, const base::Error& error) {
  if (result.page.unknown.size() < named_job_gaps_max) {
    result.page.unknown.push_back(fmt::format("'{}': {}", id, error.context));
  }
}

template <class Message>
auto ask_until_deadline(const StoredValues& store, const std::string& id, const Message& message) {
  const base::Duration left = store.deadline() - store.system().clock().now();
  return ask_batch(store.system(), id, message,
                   std::max<base::Duration>(left, std::chrono::milliseconds{1}));
}

/// The filter gets the row as an outbox would give it, so that it selects the same with an id.
actors::Task<base::Result<bool>> matches_named_job(const StoredValues& store,
                                                   const WorkSelection& selection,
                                                   actors::BatchJobId id, control::WorkRow row) {
  if (is_held(phase_of(row))) {
    row.failure.clear();
    row.age_ms = 0;
  } else if (phase_of(row) == JobState::paused && selection.request().filter.waiting) {
    // A dry run returns the job's own state, which "paused" hides.
    const control::SteerJob question{.index = id.index, .cancels = true, .is_dry_run = true};
    const auto told = co_await ask_until_deadline(store, id.batch, question);
    if (!told.ok()) {
      co_return error_of_batch(told.error());
    }
    row.state = told->job.state;
  }
  co_return selection.test(row) == WorkSelection::Match::yes;
}

actors::Task<> change_named_job(const StoredValues& store, const ScanWork& request, NamedJob job,
                                ScanResult& result) {
  const actors::BatchJobId id =
      actors::BatchJobId::parse(job.status.id).value_or(actors::BatchJobId{});
  const control::SteerJob command{.to = job.status.to,
                                  .message = job.status.message,
                                  .index = id.index,
                                  .cancels = request.verb == WorkVerb::cancel,
                                  .is_dry_run = request.is_dry_run};
  const auto told = co_await ask_until_deadline(store, id.batch, command);
  if (!told.ok()) {
    note_gap(result, job.status.id, error_of_batch(told.error()));
  } else if (told->is_changed) {
    ++result.changed;
    ++result.kinds.jobs;
    if (result.page.rows.size() < request.limit) {
      result.page.rows.push_back(std::move(job.row));
    }
  }
}

}  // namespace

actors::Task<base::Result<NamedJob>> find_named_job(const StoredValues& store,
                                                    actors::BatchJobId id) {
  const auto batch = co_await store.batch(id.batch);
  TROUPE_CO_RETURN_IF_ERROR(batch);
  if (id.index >= batch->status.size) {
    co_return base::Error{base::Errc::not_found,
                          fmt::format("the batch '{}' has {} jobs, which count from 0", id.batch,
                                      batch->status.size)};
  }
  std::optional<control::JobStatus> status;
  // Then the store knows all, and the batch need not wake.
  if (batch->status.open() == 0) {
    JobLookup lookup{*batch, id.index};
    const auto served = co_await store.serve(id.batch, lookup);
    TROUPE_CO_RETURN_IF_ERROR(served);
    if (JobLookup::Found found = lookup.take_found();
        found.location != JobLookup::Location::unknown) {
      status = std::move(found.job);
    }
  }
  if (!status) {
    auto asking = ask_until_deadline(store, id.batch, control::ShowJob{.index = id.index});
    auto told = co_await std::move(asking);
    if (!told.ok()) {
      co_return error_of_batch(told.error());
    }
    status = std::move(told).value();
  }
  const base::WallTime now = store.system().clock().wall_now();
  control::WorkRow row = row_of(*status, control::batch_prefix + id.batch, now);
  constexpr std::chrono::milliseconds ms{1};
  row.priority = batch->terms.priority;
  row.age_ms = std::max<std::int64_t>((now - status->added.value_or(batch->waits_since())) / ms, 0);
  row.timeout_ms = batch->terms.timeout / ms;
  row.is_batch_paused = batch->is_paused();
  NamedJob job{std::move(*status), std::move(row)};
  co_return job;
}

actors::Task<bool> serve_named_jobs(const StoredValues& store, const LimitedRequest* limits,
                                    ScanWork& request, ScanResult& result) {
  if (request.filter.ids.empty()) {
    co_return true;
  }
  const std::vector<std::string> ids = std::exchange(request.filter.ids, {});
  const WorkSelection selection{request, store.system().clock().wall_now()};
  std::vector<std::string> others;
  std::set<std::string> seen;
  for (const std::string& text : ids) {
    const std::optional<actors::BatchJobId> id = actors::BatchJobId::parse(text);
    base::Result<NamedJob> found = base::Error{base::Errc::not_found, {}};
    if (id && seen.insert(id->text()).second) {
      found = co_await find_named_job(store, *id);
    }
    // The id of a reminder may look the same.
    if (!found.ok() && WorkId::parse(text)) {
      others.push_back(text);
    } else if (!found.ok() && found.error().code != base::Errc::not_found) {
      note_gap(result, text, found.error());
    }
    if (!found.ok() || !id || !request.after.empty() ||
        !selection.wants_sender(found->row.sender)) {
      continue;
    }
    // Another client may have submitted a batch with this id since the key was checked (G13).
    if (limits != nullptr && !may_use_batches(*limits, found->status.to, found->status.message)) {
      continue;
    }
    const base::Result<bool> is_match =
        co_await matches_named_job(store, selection, *id, found->row);
    if (!is_match.ok()) {
      note_gap(result, text, is_match.error());
    }
    if (!is_match.value_or(false)) {
      continue;
    }
    ++result.matched;
    if (request.verb == WorkVerb::list) {
      result.page.rows.push_back(std::move(found->row));
    } else {
      co_await change_named_job(store, request, std::move(found).value(), result);
    }
  }
  request.filter.ids = std::move(others);
  co_return !request.filter.ids.empty();
}

}  // namespace troupe::node
