#include "node/monitoring/pool_health.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <map>
#include <string_view>
#include <utility>

#include "actors/observe/work_counters.hpp"

namespace troupe::node {

namespace {

constexpr std::array<std::string_view, 8> health_worst_first{
    "stalled", "stuck", "failed", "quarantine", "failing", "no progress", "backlog", "paused"};
/// A job that reports no progress for so long may hang.
constexpr std::int64_t quiet_job_ms = 60'000;
/// A younger job has not had the time to begin, or to stop.
constexpr std::int64_t standstill_ms = 10'000;
constexpr std::int64_t old_backlog_ms = 300'000;

std::string health_time(std::int64_t ms) {
  const std::int64_t minutes = ms / 60'000;
  if (minutes < 2) {
    return fmt::format("{} s", ms / 1'000);
  }
  return minutes < 120 ? fmt::format("{} min", minutes) : fmt::format("{} h", minutes / 60);
}

std::string health_count(std::uint64_t count, const char* one = "job", const char* many = "jobs") {
  return fmt::format("{} {}", count, count == 1 ? one : many);
}

void judge_running_jobs(control::ReceiverLoad& load, const std::vector<control::RunningJob>& runs) {
  std::vector<const control::RunningJob*> quiet;
  std::uint64_t working = 0;
  std::uint64_t unstopped = 0;
  // Many long jobs report nothing, and end well.
  const auto quiet_ms = std::max(quiet_job_ms, static_cast<std::int64_t>(2 * load.typical_ms));
  for (const control::RunningJob& run : runs) {
    working += run.is_stopping ? 0 : 1;
    unstopped += run.is_stopping && run.quiet_ms >= standstill_ms ? 1 : 0;
    if (!run.is_stopping && run.quiet_ms >= quiet_ms) {
      quiet.push_back(&run);
    }
  }
  if (!quiet.empty()) {
    const std::uint64_t all = std::max(load.running, working);
    const bool hold_up_others =
        load.waiting > 0 && 2 * quiet.size() >= working && !load.has_recent_end;
    const control::RunningJob& example = *quiet.front();
    const std::int64_t least_ms =
        std::ranges::min(quiet, {}, &control::RunningJob::quiet_ms)->quiet_ms;
    load.causes.push_back(
        {hold_up_others ? "stalled" : "no progress",
         fmt::format("{}{} of {} running jobs gave no output or progress for {}",
                     working < all ? "At least " : "", quiet.size(), all, health_time(least_ms)),
         "quiet", example.job.empty() ? example.id : example.job,
         example.worker.empty() ? example.node : example.worker});
  }
  if (unstopped > 0) {
    load.causes.push_back({"no progress", health_count(unstopped) + " did not stop when asked"});
  }
}

void judge_waiting_work(control::ReceiverLoad& load, bool is_partial) {
  // Quick jobs are seldom seen running, so an end counts as a run. A silent node may run some, too.
  const bool stands_still = !is_partial && load.running == 0 && !load.has_recent_end;
  if (stands_still && load.is_pool && load.oldest_waiting_ms >= standstill_ms &&
      !load.has_recent_failure) {
    load.causes.push_back({"stalled",
                           fmt::format("No job runs, with {} waiting{}", load.waiting,
                                       load.workers == 0 ? " and no worker" : ""),
                           "waiting"});
  } else if (stands_still && !load.is_pool && load.oldest_ms >= quiet_job_ms) {
    load.causes.push_back(
        {"stalled", "A delivery has waited for " + health_time(load.oldest_ms), "waiting"});
  } else if (load.is_pool && load.oldest_waiting_ms >= old_backlog_ms) {
    load.causes.push_back(
        {"backlog", fmt::format("{} waiting, the oldest for {}, with {} of {} busy", load.waiting,
                                health_time(load.oldest_waiting_ms), load.busy_workers,
                                health_count(load.workers, "worker", "workers"))});
  }
}

void judge_failures(control::ReceiverLoad& load) {
  if (load.behind_failure > 0) {
    load.causes.push_back(
        {"stuck", health_count(load.behind_failure) + " blocked behind a failure"});
  }
  if (load.failed > 0) {
    load.causes.push_back({"failed", health_count(load.failed) + " failed for good", "failed"});
  }
  if (!load.quarantined.empty()) {
    load.causes.push_back({"quarantine",
                           fmt::format("Jobs fail on {}, so only probes run there",
                                       fmt::join(load.quarantined, ", ")),
                           "troubled"});
  }
  if (load.failing > 0) {
    const std::string work = load.is_pool ? health_count(load.failing)
                                          : health_count(load.failing, "delivery", "deliveries");
    load.causes.push_back({"failing", work + " failed and will be tried again", "failing"});
  } else if (load.has_recent_failure) {
    load.causes.push_back({"failing", "An attempt has failed in the last 30 s", "failing"});
  }
}

}  // namespace

void judge_health(control::ReceiverLoad& load, const std::vector<control::RunningJob>& runs,
                  bool is_partial) {
  const bool is_paused = load.rule && load.rule->paused_since;
  load.causes.clear();
  judge_running_jobs(load, runs);
  if (!is_paused && load.waiting > 0) {
    judge_waiting_work(load, is_partial);
  }
  judge_failures(load);
  std::ranges::stable_sort(load.causes, {}, [](const control::HealthCause& cause) {
    return std::ranges::find(health_worst_first, cause.state) - health_worst_first.begin();
  });
  const bool has_work = load.waiting + load.running + load.busy_workers > 0;
  // A paused batch does not stop the other jobs of its pool.
  if (is_paused || (load.causes.empty() && load.paused > 0 && !has_work)) {
    load.health = "paused";
  } else if (!load.causes.empty()) {
    load.health = load.causes.front().state;
  } else if (is_partial) {
    load.health = "unknown";
  } else {
    load.health = has_work || load.has_recent_end ? "working" : "idle";
  }
  if (is_paused || load.paused > 0) {
    load.causes.push_back({"paused", is_paused ? "Paused by an operator"
                                               : health_count(load.paused) + " of paused batches"});
  }
}

void judge_without_workers(control::ReceiverLoad& load, bool has_messages) {
  if (load.health == "paused" || load.health == "stalled") {
    return;
  }
  if (load.waiting > 0 || has_messages) {
    load.causes.insert(load.causes.begin(), {"stalled", "Work waits, and there is no worker",
                                             load.waiting > 0 ? "waiting" : ""});
    load.health = "stalled";
  } else if (load.health == "working") {
    load.health = "idle";  // its last job has ended lately
  }
}

void judge_health(control::WorkLoadReply& load, control::RunningJobsReply runs) {
  std::map<std::string, std::vector<control::RunningJob>> by_receiver;
  for (control::RunningJob& run : runs.jobs) {
    by_receiver[actors::WorkCounters::group_of(run.receiver, true)].push_back(std::move(run));
  }
  for (control::ReceiverLoad& row : load.receivers) {
    judge_health(row, by_receiver[row.receiver],
                 !load.partial.empty() || !runs.unanswered.empty() ||
                     actors::WorkCounters::group_of(row.receiver, row.is_pool) != row.receiver);
  }
}

}  // namespace troupe::node
