#include "jobs/admin/batch_changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <set>
#include <utility>

#include "jobs/batch/steer_paused_jobs.hpp"

namespace troupe::node {

namespace {

using std::chrono::milliseconds;

constexpr base::Duration late_batches_interval = milliseconds{100};

milliseconds quarter_of_wait(const ScanWork& request) {
  return milliseconds{request.wait_ms / 4};
}

}  // namespace

actors::Task<control::WorkChanged> BatchChanges::change(ScanWork& request) const {
  control::WorkChanged result;
  const base::TimePoint start = now();
  const base::Duration time_max = 3 * quarter_of_wait(request);
  // These first, because the search for idle batches may pass over very many finished ones.
  co_await change_busy(request, result);
  const WorkDesk::View view = desk_.view();
  if (view.has_store && request.ends_batches) {
    const WorkSelection others{request, system_.clock().wall_now()};
    const StoredBatches batches{StoredValues{system_, view.store, start + time_max}};
    const StoredBatches::Selection selected = co_await batches.select_by_name(others);
    co_await order(selected, request, result);
  }
  request.wait_ms -=
      static_cast<std::uint32_t>(std::min(now() - start, time_max) / milliseconds{1});
  co_return result;
}

actors::Task<> BatchChanges::change_busy(ScanWork& request, control::WorkChanged& result) const {
  const StoredBatches::Selection selected = co_await select(request);
  co_await order(selected, request, result);
}

actors::Task<StoredBatches::Selection> BatchChanges::select(const ScanWork& request) const {
  const WorkDesk::View view = desk_.view();
  const WorkSelection selection{request, system_.clock().wall_now()};
  StoredBatches::Selection selected;
  if (view.has_store && selection.wants_backoff_jobs()) {
    const base::TimePoint deadline = now() + quarter_of_wait(request);
    const StoredBatches batches{StoredValues{system_, view.store, deadline}};
    selected = co_await batches.select_due(selection.busy_batches_due(), selection);
  }
  co_return selected;
}

actors::Ask<control::BatchStatus> BatchChanges::ask(const BatchMatch& batch,
                                                    const ScanWork& request) const {
  const actors::ActorRef<actors::Protocol<control::CancelBatch, SteerPausedJobs>> actor{
      system_.core().names()->find_any(batch.shared.sender)};
  if (request.ends_batches) {
    return actor.ask(control::CancelBatch{batch.shared.receiver, batch.shared.message},
                     quarter_of_wait(request));
  }
  return actor.ask(batch.order, quarter_of_wait(request));
}

actors::Task<> BatchChanges::order(const StoredBatches::Selection& selected, ScanWork& request,
                                   control::WorkChanged& result) const {
  selected.add_gaps(result.unknown);
  // Refuse before any batch changes, or a partial cancel would look like a complete one.
  if (request.verb == WorkVerb::cancel &&
      std::ranges::any_of(selected.batches, [](auto& batch) { return batch.unreachable > 0; })) {
    throw actors::Refusal{
        "nothing is cancelled, because stored jobs that match lie behind older ones that do not: "
        "cancel them by their ids, or leave out the limit for their age",
        base::Errc::invalid_argument};
  }
  const bool is_whole = request.ends_batches;
  const auto note_change = [&](const BatchMatch& batch) {
    result.changed += is_whole ? batch.open : batch.count() - batch.unreachable;
    if (is_whole) {
      result.batches.push_back(batch_id_of(batch.shared.sender));
    }
  };
  std::vector<std::pair<const BatchMatch*, actors::Ask<control::BatchStatus>>> asks;
  for (const BatchMatch& batch : selected.batches) {
    result.matched += is_whole ? batch.open : batch.count();
    if (is_whole) {
      request.skipped.push_back(batch.shared.sender);
    } else if (batch.count() == batch.unreachable && !batch.lacks_backoff_jobs) {
      continue;
    }
    if (batch.shared.is_cancelled) {
      continue;
    }
    if (request.is_dry_run) {
      note_change(batch);
    } else {
      asks.emplace_back(&batch, ask(batch, request));
    }
  }
  std::ranges::sort(request.skipped);
  std::vector<std::string> silent;
  for (auto& open : asks) {
    const auto told = co_await std::move(open.second);
    if (told.ok()) {
      note_change(*open.first);
    } else if (told.error().kind != actors::AskError::Kind::refusal ||
               told.error().code != base::Errc::not_found) {  // else it has expired meanwhile
      silent.push_back(open.first->shared.sender);
    }
  }
  if (!silent.empty()) {
    result.unknown.push_back(
        fmt::format("batches that did not answer, so they may go on: {}, such as '{}'",
                    silent.size(), silent.front()));
  }
}

actors::Task<> BatchChanges::set_fence(FenceBatches fence) const {
  std::vector<actors::Ask<void>> asks;
  const WorkDesk::View view = desk_.view();
  asks.reserve(view.peers.size());
  for (const WorkDesk::Peer& peer : view.peers) {
    asks.push_back(ask_node(peer.control, fence));
  }
  for (actors::Ask<void>& open : asks) {
    (void)co_await std::move(open);
  }
}

/// Of the batches that the request skips.
actors::Task<std::size_t> BatchChanges::count_stopping_jobs(const ScanWork& request) const {
  const control::RunningJobs question{{}, control::work_rows_max};
  const auto told = co_await ask_node(desk_.view().own_control, question);
  const control::RunningJobsReply running = told.value_or({});
  std::set<std::string> stopping;
  for (const control::RunningJob& run : running.jobs) {
    const std::optional<WorkId> id = WorkId::parse(run.id);
    if (run.is_stopping && id && std::ranges::binary_search(request.skipped, id->sender)) {
      stopping.insert(run.id);
    }
  }
  co_return stopping.size();
}

actors::Task<> BatchChanges::cancel_late_batches(ScanWork request, base::TimePoint deadline,
                                                 control::WorkChanged& changed) const {
  const base::TimePoint patient_until = now() + (deadline - now()) / 4;
  for (bool was_quiet = changed.matched == 0;;) {
    actors::detail::Pause pause{late_batches_interval};
    co_await pause;
    if (now() + late_batches_interval >= deadline) {
      changed.unknown.emplace_back(
          "not all of these batches were over in time, so their jobs may have submitted further "
          "ones: cancel them again");
      co_return;
    }
    ScanWork again = request;
    again.wait_ms = static_cast<std::uint32_t>((deadline - now()) / milliseconds{1});
    control::WorkChanged more;
    co_await change_busy(again, more);
    changed.matched += more.changed;
    changed.changed += more.changed;
    changed.jobs += more.changed;
    std::ranges::move(more.batches, std::back_inserter(changed.batches));
    // A gap that the reply names anyway, such as an unreadable batch, is not worth the whole wait.
    std::erase_if(more.unknown, [&](const std::string& gap) {
      return std::ranges::count(changed.unknown, gap) > 0;
    });
    bool has_heard = again.skipped.empty();
    if (!has_heard && now() >= patient_until && more.batches.empty() &&
        more.matched <= control::work_rows_max) {
      // A command may have minutes of grace, in which its submits are refused.
      const std::size_t stopping = co_await count_stopping_jobs(again);
      has_heard = stopping >= more.matched;
    }
    // Twice, because a submit of the last job may have been on its way.
    const bool is_quiet = has_heard && more.unknown.empty();
    if (std::exchange(was_quiet, is_quiet) && is_quiet) {
      co_return;
    }
  }
}

}  // namespace troupe::node
