#include "node/work/batch_changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "node/batch/steer_paused_jobs.hpp"

namespace troupe::node {

namespace {

using std::chrono::milliseconds;

constexpr base::Duration late_batches_interval = milliseconds{100};

milliseconds quarter_of_wait(const ScanWork& request) {
  return milliseconds{request.wait_ms / 4};
}

void drop_running_batches(const control::RunningJobsReply& running,
                          StoredBatches::Selection& selected) {
  std::map<std::string, std::set<std::string>> jobs_of;
  for (const control::RunningJob& run : running.jobs) {
    if (const std::optional<WorkId> id = WorkId::parse(run.id); id && !run.is_stopping) {
      jobs_of[id->sender].insert(run.id);
    }
  }
  std::erase_if(selected.batches, [&](const StoredBatches::Selected& batch) {
    const auto jobs = jobs_of.find(batch.name);
    return jobs != jobs_of.end() && batch.count_matches() == 0 && jobs->second.size() >= batch.open;
  });
}

}  // namespace

actors::Task<control::WorkChanged> BatchChanges::change(ScanWork& request) const {
  control::WorkChanged result;
  const base::TimePoint start = now();
  const base::Duration time_max = 3 * quarter_of_wait(request);
  // These first, because the search for idle batches may pass over very many finished ones.
  auto changing = change_busy(request, result);
  co_await std::move(changing);
  const WorkDesk::View view = desk_.view();
  const WorkSelection others{request, system_.clock().wall_now()};
  if (view.has_store && others.wants_idle_batches()) {
    const StoredBatches batches{system_, view.store, start + time_max};
    auto selecting = batches.select_idle(others);
    const StoredBatches::Selection selected = co_await std::move(selecting);
    auto ordering = order(selected, request, result);
    co_await std::move(ordering);
  }
  request.wait_ms -=
      static_cast<std::uint32_t>(std::min(now() - start, time_max) / milliseconds{1});
  co_return result;
}

actors::Task<> BatchChanges::change_busy(ScanWork& request, control::WorkChanged& result) const {
  const WorkDesk::View view = desk_.view();
  const WorkSelection selection{request, system_.clock().wall_now()};
  if (!view.has_store || !selection.wants_backoff_jobs()) {
    co_return;
  }
  const StoredBatches batches{system_, view.store, now() + quarter_of_wait(request)};
  auto selecting = batches.select_due(selection.busy_batches_due(), selection);
  StoredBatches::Selection selected = co_await std::move(selecting);
  if (request.filter.waiting && request.verb == WorkVerb::cancel && !request.only_matching) {
    // The store does not tell a running job from a waiting one. A batch whose jobs all run has
    // nothing that matches, so it must not be cancelled.
    auto asking = running_jobs();
    const auto told = co_await std::move(asking);
    drop_running_batches(told.value_or({}), selected);
  }
  auto ordering = order(selected, request, result);
  co_await std::move(ordering);
}

actors::Ask<control::BatchStatus> BatchChanges::ask(const StoredBatches::Selected& batch,
                                                    const ScanWork& request) const {
  const actors::ActorRef<actors::Protocol<control::CancelBatch, SteerPausedJobs>> actor{
      system_.core().names()->find_any(batch.name)};
  if (batch.has_paged_match && !request.only_matching) {
    return actor.ask(control::CancelBatch{batch.row.receiver, batch.row.message},
                     quarter_of_wait(request));
  }
  return actor.ask(SteerPausedJobs{request.verb == WorkVerb::cancel, request.filter.failure,
                                   request.filter.waiting, batch.has_paged_match},
                   quarter_of_wait(request));
}

actors::Task<> BatchChanges::order(const StoredBatches::Selection& selected, ScanWork& request,
                                   control::WorkChanged& result) const {
  using Selected = StoredBatches::Selected;
  selected.add_gaps(result.unknown);
  const auto is_whole = [&](const Selected& batch) {
    return batch.has_paged_match && !request.only_matching;
  };
  const auto count = [&](const Selected& batch) {
    return is_whole(batch) ? batch.open : batch.count_matches();
  };
  const auto note_change = [&](const Selected& batch) {
    result.changed += count(batch);
    if (is_whole(batch)) {
      result.batches.push_back(batch.name.substr(std::string_view{control::batch_prefix}.size()));
    }
  };
  // A node of 0.3.0 would apply this order to the failing jobs too.
  const bool is_too_new =
      request.filter.waiting && !system_.core().release().is_at_least(base::Release::v0_4);
  std::vector<std::pair<const Selected*, actors::Ask<control::BatchStatus>>> asks;
  for (const Selected& batch : selected.batches) {
    if (is_whole(batch)) {
      request.skipped.push_back(batch.name);
    } else if (is_too_new) {
      continue;
    }
    result.matched += count(batch);
    if (batch.row.is_cancelled) {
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
      silent.push_back(open.first->name);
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
    asks.push_back(actors::ActorRef<actors::Protocol<FenceBatches>>{peer.control}.ask(
        fence, scan_answer_time));
  }
  for (actors::Ask<void>& open : asks) {
    (void)co_await std::move(open);
  }
}

actors::Ask<control::RunningJobsReply> BatchChanges::running_jobs() const {
  return actors::ActorRef<actors::Protocol<control::RunningJobs>>{desk_.view().own_control}.ask(
      control::RunningJobs{{}, control::work_rows_max}, scan_answer_time);
}

/// Of the batches that the request skips.
actors::Task<std::size_t> BatchChanges::count_stopping_jobs(const ScanWork& request) const {
  auto asking = running_jobs();
  const auto told = co_await std::move(asking);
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
    auto cancelling = change_busy(again, more);
    co_await std::move(cancelling);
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
      auto counting = count_stopping_jobs(again);
      const std::size_t stopping = co_await std::move(counting);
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
