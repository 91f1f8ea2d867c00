#include "node/monitoring/job_watch.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <map>
#include <ranges>
#include <utility>

#include "actors/jobs/run_tracker.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/system/observer.hpp"
#include "jobs/admin/job_views.hpp"
#include "jobs/admin/work_selection.hpp"

namespace troupe::node {

namespace {

double replies_of(const control::ReceiverLoad& load) {
  const auto at = std::ranges::find(load.outcomes, actors::work_outcome_names.front(),
                                    &control::ReasonCount::reason);
  return at == load.outcomes.end() ? 1 : static_cast<double>(at->count);
}

/// Adds the row if it is missing.
control::ReceiverLoad& row_of_pool(control::WorkLoadReply& reply, const std::string& pool) {
  const auto at =
      std::ranges::lower_bound(reply.receivers, pool, {}, &control::ReceiverLoad::receiver);
  return at != reply.receivers.end() && at->receiver == pool
             ? *at
             : *reply.receivers.insert(at, {.receiver = pool, .is_pool = true});
}

/// A pool may have a row for its rule or its workers, while jobs of it count under a pattern: a
/// node hosts that, or their senders fell asleep before the pool was known.
void note_grouped_jobs(control::WorkLoadReply& load, const std::string& pool) {
  if (std::ranges::count(load.receivers, pool, &control::ReceiverLoad::receiver) == 0) {
    return;
  }
  for (const control::ReceiverLoad& row : load.receivers) {
    const bool may_cover = row.receiver == actors::WorkCounters::queue_of(pool, true);
    if (may_cover && row.receiver != pool && node::open_jobs({{row}}) + row.failed > 0) {
      load.partial.push_back({"grouped", "jobs of this pool may count under '" + row.receiver +
                                             "'; `troupe work ls --pool` tells them apart"});
    }
  }
}

}  // namespace

void add_receiver_load(control::ReceiverLoad& sum, const control::ReceiverLoad& row) {
  sum.receiver = row.receiver;
  sum.is_pool |= row.is_pool;
  sum.has_recent_end |= row.has_recent_end;
  sum.has_recent_failure |= row.has_recent_failure;
  sum.waiting += row.waiting;
  sum.running += row.running;
  sum.failing += row.failing;
  sum.paused += row.paused;
  sum.scheduled += row.scheduled;
  sum.blocked += row.blocked;
  sum.behind_failure += row.behind_failure;
  sum.failed += row.failed;
  sum.workers += row.workers;
  sum.busy_workers += row.busy_workers;
  sum.oldest_waiting_ms = std::max(sum.oldest_waiting_ms, row.oldest_waiting_ms);
  sum.quarantined.insert(sum.quarantined.end(), row.quarantined.begin(), row.quarantined.end());
  if (row.typical_ms >= 0) {
    const double share =
        sum.typical_ms < 0 ? 1 : replies_of(row) / (replies_of(row) + replies_of(sum));
    sum.typical_ms = share * row.typical_ms + (1 - share) * sum.typical_ms;
  }
  if (row.rule) {
    sum.rule = row.rule;
  }
  sum.oldest_ms = std::max(sum.oldest_ms, row.oldest_ms);
  sum.failed_attempts += row.failed_attempts;
  for (const control::ReasonCount& outcome : row.outcomes) {
    const auto same =
        std::ranges::find(sum.outcomes, outcome.reason, &control::ReasonCount::reason);
    if (same == sum.outcomes.end()) {
      sum.outcomes.push_back(outcome);
    } else {
      same->count += outcome.count;
    }
  }
}

control::WorkLoadReply own_work_load(actors::ActorSystem& system, const WorkerCounts& workers,
                                     const std::string& receiver) {
  using base::JobState;
  const auto now_ms = system.clock().wall_now().time_since_epoch() / std::chrono::milliseconds{1};
  control::WorkLoadReply reply;
  std::vector<actors::WorkFigures> receivers = system.core().observer().work().all_figures();
  // The reply has to fit into a message.
  if (receivers.size() > control::work_rows_max) {
    std::ranges::stable_sort(receivers, std::greater{}, &actors::WorkFigures::by_state);
    receivers.resize(control::work_rows_max);
    std::ranges::sort(receivers, {}, &actors::WorkFigures::receiver);
    reply.partial.push_back(
        {"grouped", system.node().name + " has work for more receivers than it lists"});
  }
  for (const actors::WorkFigures& figures : receivers) {
    control::ReceiverLoad row{figures.receiver,
                              figures.gets_jobs,
                              figures.count(JobState::waiting),
                              figures.count(JobState::running),
                              figures.count(JobState::failing),
                              figures.oldest_ms(now_ms),
                              figures.failed_attempts};
    row.has_recent_end = figures.has_recent_end;
    row.has_recent_failure = figures.has_recent_failure;
    row.paused = figures.count(JobState::paused);
    row.scheduled =
        std::max(figures.count(JobState::scheduled), figures.jobs_in(JobState::scheduled));
    row.behind_failure = figures.jobs_in(JobState::behind_failure);
    row.blocked = figures.jobs_in(JobState::blocked) + row.behind_failure;
    row.oldest_waiting_ms = figures.waiting_ms(now_ms);
    if (figures.typical_run > base::Duration{}) {
      row.typical_ms = std::chrono::duration<double, std::milli>{figures.typical_run}.count();
    }
    for (std::size_t i = 0; i < figures.by_outcome.size(); ++i) {
      if (const std::uint64_t count = figures.by_outcome.at(i); count > 0) {
        row.outcomes.push_back({std::string{actors::work_outcome_names.at(i)}, count});
      }
    }
    reply.receivers.push_back(std::move(row));
  }
  // These are known also of a crew that has not answered in time.
  std::map<std::string, std::uint64_t> running;
  for (const actors::RunningJob& job : system.core().runs().running()) {
    ++running[actors::WorkCounters::group_of(job.receiver, true)];
  }
  for (const auto& [pool, count] : workers) {
    control::ReceiverLoad& row = row_of_pool(reply, pool);
    row.workers = count.all;
    // A handler that ignores its stop has lost its worker slot.
    row.busy_workers = std::min(std::max(running[pool], count.busy), count.all);
  }
  for (const auto& [pool, sites] :
       system.core().observer().work().quarantined(system.clock().now())) {
    auto& all = row_of_pool(reply, actors::WorkCounters::group_of(pool, true)).quarantined;
    all.insert(all.end(), sites.begin(), sites.end());
  }
  if (system.core().observer().work().lacks_senders()) {
    reply.partial.push_back(
        {"takeover", system.node().name + " is still starting the senders that it has taken over"});
  }
  // A pool with a rule has a row also without jobs, so that nobody forgets the rule.
  const actors::PoolRules& rules = system.core().runs().rules();
  for (const auto& [pool, rule] : rules.all()) {
    if (is_wanted_receiver(receiver, pool, true)) {
      (void)row_of_pool(reply, pool);
    }
  }
  for (control::ReceiverLoad& row : reply.receivers) {
    row.rule = rule_of(rules, row.receiver);
  }
  return reply;
}

control::WorkLoadReply whole_work_load(actors::ActorSystem& system,
                                       const control::WorkLoadReply& awake,
                                       const control::WorkLoadReply& marked,
                                       const std::string& receiver) {
  control::WorkLoadReply whole{merge_work_loads({awake, marked}).receivers, awake.unanswered,
                               marked.age_ms, marked.partial, marked.missing_index};
  whole.partial.insert(whole.partial.end(), awake.partial.begin(), awake.partial.end());
  note_grouped_jobs(whole, receiver);
  std::erase_if(whole.receivers, [&](const control::ReceiverLoad& row) {
    return !is_wanted_receiver(receiver, row.receiver, row.is_pool);
  });
  for (control::ReceiverLoad& row : whole.receivers) {
    if (!row.rule) {  // all its senders may sleep, under the rule of a pattern
      row.rule = rule_of(system.core().runs().rules(), row.receiver);
    }
  }
  return whole;
}

std::uint64_t open_jobs(const control::WorkLoadReply& load) {
  std::uint64_t all = 0;
  for (const control::ReceiverLoad& row : load.receivers) {
    if (row.is_pool) {
      all += row.waiting + row.running + row.failing + row.paused + row.scheduled + row.blocked;
    }
  }
  return all;
}

control::RunningJobsReply own_running_jobs(actors::ActorSystem& system,
                                           const std::string& receiver) {
  constexpr std::chrono::milliseconds ms{1};
  control::RunningJobsReply reply;
  for (const actors::RunningJob& job : system.core().runs().running()) {
    if (is_wanted_receiver(receiver, job.receiver, true)) {
      reply.jobs.push_back({WorkId{.sender = job.sender, .serial = job.serial}.text(), job.receiver,
                            job.sender, actors::message_name(job.type_id), job.key,
                            system.node().name, job.attempt, job.age / ms, job.done, job.total,
                            job.quiet / ms, job.is_stopped, job.id,
                            std::string{actors::name_of_site(job.site)}});
    }
  }
  reply.total = reply.jobs.size();
  reply.awaiting = system.core().observer().work().awaiting(receiver, system.clock().now());
  return reply;
}

control::WorkLoadReply merge_work_loads(const std::vector<control::WorkLoadReply>& parts) {
  std::map<std::string, control::ReceiverLoad> sums;
  for (const control::WorkLoadReply& part : parts) {
    for (const control::ReceiverLoad& row : part.receivers) {
      add_receiver_load(sums[row.receiver], row);
    }
  }
  return {.receivers = std::ranges::to<std::vector>(std::views::values(sums))};
}

control::RunningJobsReply merge_running_jobs(std::vector<control::RunningJobsReply> parts,
                                             std::size_t limit) {
  control::RunningJobsReply all;
  for (control::RunningJobsReply& part : parts) {
    all.total += part.total;
    std::ranges::move(part.awaiting, std::back_inserter(all.awaiting));
    std::ranges::move(part.jobs, std::back_inserter(all.jobs));
  }
  std::ranges::stable_sort(all.jobs, std::greater{}, &control::RunningJob::running_ms);
  all.jobs.resize(std::min(all.jobs.size(), limit));
  return all;
}

}  // namespace troupe::node
