#include "jobs/admin/batch_changes.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <utility>

#include "actors/patterns/gather.hpp"
#include "jobs/batch/batch_fences.hpp"

namespace troupe::node {

namespace {

using std::chrono::milliseconds;

constexpr base::Duration late_batches_interval = milliseconds{100};

milliseconds quarter_of_wait(const ScanWork& request) {
  return milliseconds{request.wait_ms / 4};
}

actors::Ask<control::BatchStatus> send_command(actors::ActorSystem& system, const BatchMatch& batch,
                                               const ScanWork& request) {
  const std::string id = batch_id_of(batch.shared.sender);
  const control::CancelBatch cancel{batch.shared.receiver, batch.shared.message};
  return request.ends_batches ? ask_batch(system, id, cancel, quarter_of_wait(request))
                              : ask_batch(system, id, batch.order, quarter_of_wait(request));
}

/// A node that does not answer goes without it, and cancel_late_batches() finds its new batches.
actors::Task<> set_fence(const WorkDesk& desk, FenceBatches fence) {
  std::vector<actors::Ask<void>> asks;
  const WorkDesk::View view = desk.view();
  asks.reserve(view.peers.size());
  for (const WorkDesk::Peer& peer : view.peers) {
    asks.push_back(ask_node(peer.control, fence));
  }
  (void)co_await actors::gather(std::move(asks));
}

/// Of the batches that the request skips.
actors::Task<std::size_t> count_stopping_jobs(const WorkDesk& desk, const ScanWork& request) {
  const control::RunningJobs question{{}, control::work_rows_max};
  const auto told = co_await ask_node(desk.view().own_control, question);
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

/// A job that runs may submit further batches until it has heard of the cancel. So this ends only
/// when each selected job has ended or is stopping.
actors::Task<> cancel_late_batches(actors::ActorSystem& system, const WorkDesk& desk,
                                   ScanWork request, base::TimePoint deadline,
                                   control::WorkChanged& changed) {
  const base::Clock& clock = system.clock();
  const base::TimePoint patient_until = clock.now() + (deadline - clock.now()) / 4;
  for (bool was_quiet = changed.matched == 0;;) {
    actors::detail::Pause pause{late_batches_interval};
    co_await pause;
    if (clock.now() + late_batches_interval >= deadline) {
      changed.unknown.emplace_back(
          "not all of these batches were over in time, so their jobs may have submitted further "
          "ones: cancel them again");
      co_return;
    }
    ScanWork again = request;
    again.wait_ms = static_cast<std::uint32_t>((deadline - clock.now()) / milliseconds{1});
    control::WorkChanged more;
    const SelectedBatches busy = co_await select_busy_batches(system, desk, again);
    co_await steer_batches(system, busy, again, more);
    changed.matched += more.changed;
    changed.changed += more.changed;
    changed.jobs += more.changed;
    std::ranges::move(more.batches, std::back_inserter(changed.batches));
    // A gap that the reply names anyway, such as an unreadable batch, is not worth the whole wait.
    std::erase_if(more.unknown, [&](const std::string& gap) {
      return std::ranges::count(changed.unknown, gap) > 0;
    });
    bool has_heard = again.skipped.empty();
    if (!has_heard && clock.now() >= patient_until && more.batches.empty() &&
        more.matched <= control::work_rows_max) {
      // A command may have minutes of grace, in which its submits are refused.
      const std::size_t stopping = co_await count_stopping_jobs(desk, again);
      has_heard = stopping >= more.matched;
    }
    // Twice, because a submit of the last job may have been on its way.
    const bool is_quiet = has_heard && more.unknown.empty();
    if (std::exchange(was_quiet, is_quiet) && is_quiet) {
      co_return;
    }
  }
}

/// For the id of each batch that has followed others, their ids.
using FollowedIds = std::map<std::string, std::vector<std::string>>;

/// Adds the batches that have ever followed one. `found` outlives it.
class FollowerSearch final : public BatchReading {
 public:
  FollowerSearch(BatchFields fields, FollowedIds& found) : BatchReading(std::move(fields)) {
    begin(search(found));
  }

 private:
  actors::Task<> search(FollowedIds& found) {
    const auto take = [this, &found](std::uint64_t /*position*/, base::ByteView record) {
      const std::string name = base::from_wire<std::string>(record).value();
      if (is_batch_name(name)) {
        found[batch_id_of(name)].push_back(batch().status.id);
      }
      return true;
    };
    if (const auto& followers = batch().followers) {
      co_await walk(followers->names, followers->names.begin, followers->names.end, take);
    }
  }
};

/// The first of these batches whose cancel ends this one. Empty if there is none.
std::string cause_of_end(const BatchFields& batch, const std::vector<std::string>& cancelled) {
  if (batch.gate && !batch.gate->is_open && !batch.is_finished() && !batch.status.is_cancelled) {
    for (const std::string& id : cancelled) {
      // The follower may have expired, and another batch may have its id.
      if (batch.gate->follows(id)) {
        return id;
      }
    }
  }
  return {};
}

/// Finds the `later_stages` of the `batches` in the store, and wakes none. What it has not read by
/// the deadline, it names in `unknown`.
actors::Task<> add_later_stages(const StoredValues& store, control::WorkChanged& plan) {
  const auto note_gap = [&plan](const base::Error& error) {
    plan.unknown.push_back("the store has not told all later stages: " + error.context);
  };
  std::set<std::string> ended{plan.batches.begin(), plan.batches.end()};
  FollowedIds causes;
  // Each round reads the followers of the round before.
  for (std::vector<std::string> ids = plan.batches; !ids.empty();) {
    auto round = co_await read_batches(store, ids);
    ids.clear();
    if (!round.ok()) {
      note_gap(round.error());
      co_return;
    }
    FollowedIds followers;
    for (auto& [id, batch] : *round) {
      if (!batch.ok()) {
        note_gap(batch.error());
        continue;
      }
      if (!ended.contains(id)) {
        std::string cause = cause_of_end(*batch, causes[id]);
        if (cause.empty()) {
          continue;
        }
        ended.insert(id);
        plan.later_stages.push_back({id, batch->status.to, batch->status.open(), std::move(cause)});
      }
      FollowerSearch search{std::move(batch).value(), followers};
      if (const auto served = co_await store.serve(id, search); !served.ok()) {
        note_gap(served.error());
        co_return;
      }
    }
    causes = std::move(followers);
    for (const auto& follower : causes) {
      if (!ended.contains(follower.first)) {
        ids.push_back(follower.first);
      }
    }
  }
}

}  // namespace

actors::Task<SelectedBatches> select_busy_batches(actors::ActorSystem& system, const WorkDesk& desk,
                                                  const ScanWork& request) {
  const WorkDesk::View view = desk.view();
  const WorkSelection selection{request, system.clock().wall_now()};
  SelectedBatches selected;
  if (view.has_store && selection.wants_backoff_jobs()) {
    const StoredValues store{system, view.store, system.clock().now() + quarter_of_wait(request)};
    const auto busy =
        co_await list_stored_senders(store, selection.busy_batches_due(), control::batch_prefix);
    if (busy.ok()) {
      selected = co_await select_batches(store, *busy, selection);
    } else {
      selected.failure = busy.error();
    }
  }
  co_return selected;
}

actors::Task<> steer_batches(actors::ActorSystem& system, const SelectedBatches& selected,
                             ScanWork& request, control::WorkChanged& result) {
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
      asks.emplace_back(&batch, send_command(system, batch, request));
    }
  }
  std::ranges::sort(request.skipped);
  std::vector<std::string> silent;
  for (auto& open : asks) {
    const auto told = co_await std::move(open.second);
    if (told.ok()) {
      note_change(*open.first);
    } else if (!is_batch_gone(told.error())) {
      silent.push_back(open.first->shared.sender);
    }
  }
  if (!silent.empty()) {
    result.unknown.push_back(
        fmt::format("batches that did not answer, so they may go on: {}, such as '{}'",
                    silent.size(), silent.front()));
  }
}

actors::Task<control::WorkChanged> change_batches(actors::ActorSystem& system, const WorkDesk& desk,
                                                  ScanWork& request) {
  control::WorkChanged result;
  const base::TimePoint start = system.clock().now();
  const base::Duration time_max = 3 * quarter_of_wait(request);
  // These first, because the search for idle batches may pass over very many finished ones.
  const SelectedBatches busy = co_await select_busy_batches(system, desk, request);
  co_await steer_batches(system, busy, request, result);
  const WorkDesk::View view = desk.view();
  if (view.has_store && request.ends_batches) {
    const WorkSelection others{request, system.clock().wall_now()};
    const StoredValues store{system, view.store, start + time_max};
    const SelectedBatches idle = co_await select_batches_by_name(store, others);
    co_await steer_batches(system, idle, request, result);
  }
  request.wait_ms -= static_cast<std::uint32_t>(std::min(system.clock().now() - start, time_max) /
                                                milliseconds{1});
  co_return result;
}

actors::Task<control::WorkChanged> cancel_whole_batches(actors::ActorSystem& system,
                                                        const WorkDesk& desk, ScanWork request,
                                                        std::uint64_t fence_number) {
  const base::TimePoint deadline = system.clock().now() + milliseconds{request.wait_ms};
  const bool is_by_prefix = request.filter.batch.empty();
  const std::string prefix = is_by_prefix ? request.filter.sender : request.filter.sender_prefix();
  request.filter.sender = prefix + '*';
  request.ends_batches = true;
  const bool has_fence = is_by_prefix && !request.is_dry_run;
  FenceBatches fence{fence_number, batch_id_of(prefix), milliseconds{request.wait_ms}};
  if (has_fence) {
    co_await set_fence(desk, fence);
  }
  ScanWork rest = request;
  control::WorkChanged changed = co_await change_batches(system, desk, rest);
  changed.jobs = changed.changed;
  if (has_fence) {
    co_await cancel_late_batches(system, desk, request, deadline, changed);
    fence.time = {};
    co_await set_fence(desk, fence);
  } else if (request.is_dry_run && !changed.batches.empty()) {
    const StoredValues store{system, desk.view().store, deadline};
    co_await add_later_stages(store, changed);
  }
  co_return changed;
}

}  // namespace troupe::node
