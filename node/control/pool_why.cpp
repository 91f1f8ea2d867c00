#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include "actors/coroutine/channel.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/pool/any_pool.hpp"
#include "jobs/admin/job_views.hpp"
#include "node/control/why.hpp"
#include "node/hosting/kinds.hpp"
#include "node/monitoring/pool_health.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t running_jobs_shown = 20;
constexpr base::Duration pool_turn_wait_max = std::chrono::milliseconds{200};
constexpr base::Duration pool_figures_time = std::chrono::seconds{3};
constexpr std::uint32_t pool_store_wait_ms = 500;

using PoolQuestions = actors::Protocol<control::WorkLoad, control::RunningJobs, control::ListWork,
                                       control::ListBlockedBatches>;

std::uint64_t open_jobs(const control::ReceiverLoad& load) {
  return load.waiting + load.running + load.failing + load.paused;
}

/// Empty if the counters have this name together with others.
std::optional<control::ReceiverLoad> own_counters(const control::WorkLoadReply& load,
                                                  const std::string& name) {
  if (actors::WorkCounters::group_of(name, true) != name ||
      std::ranges::count(load.partial, "grouped", &control::CountsGap::code) > 0) {
    return std::nullopt;
  }
  const auto at = std::ranges::find(load.receivers, name, &control::ReceiverLoad::receiver);
  return at != load.receivers.end() ? *at : control::ReceiverLoad{.receiver = name};
}

control::ReceiverLoad load_of(const control::WorkPage& page, const std::string& name) {
  control::ReceiverLoad load{.receiver = name, .is_pool = !page.receivers.empty()};
  for (const control::WorkTotal& total : page.receivers) {
    load.waiting += total.waiting;
    load.running += total.running;
    load.failing += total.failing;
    load.scheduled += total.scheduled;
    load.blocked += total.blocked;
    load.oldest_ms = std::max(load.oldest_ms, total.oldest_ms);
  }
  return load;
}

void conclude_from_jobs(control::WhyReply& reply, const control::ReceiverLoad& work) {
  const std::string jobs =
      fmt::format("of its jobs, {} wait, {} run and {} fail; the oldest is {} s old", work.waiting,
                  work.running, work.failing, work.oldest_ms / 1'000);
  if (reply.state == "idle" || reply.state == "unknown" || reply.state == "working") {
    reply.state = work.failing == open_jobs(work) ? "failing" : "working";
    reply.verdict = jobs;
    reply.state = work.health == "stalled" ? work.health : reply.state;
  } else {
    reply.verdict += "; " + jobs;
  }
}

/// Waiting jobs get no worker, because each of those waits for one of them.
void conclude_deadlock(control::WhyReply& reply, const control::RunningJobsReply& runs) {
  const std::set<std::string> awaiting{runs.awaiting.begin(), runs.awaiting.end()};
  const auto awaits = [&](const control::RunningJob& run) { return awaiting.contains(run.job); };
  if (reply.state == "paused" || runs.jobs.empty() || !std::ranges::all_of(runs.jobs, awaits)) {
    return;
  }
  reply.state = "deadlock";
  reply.verdict = fmt::format(
      "each of its running jobs, such as {}, waits for jobs of this same pool, which get no "
      "worker: "
      "submit the rest of the work with `after` instead of waiting, or give those jobs to another "
      "pool; {}",
      runs.jobs.front().job, reply.verdict);
}

/// For a pool whose counts are complete.
void conclude_from_workers(control::WhyReply& reply, control::ReceiverLoad& work) {
  if (work.workers > 0 || work.running > 0) {
    return;
  }
  const bool has_messages =
      reply.state == "working" || (reply.state == "unserved" && reply.mailbox_messages > 0);
  judge_without_workers(work, has_messages);
  if (reply.state == "working") {
    reply.state = "unserved";
    reply.verdict = "it has no worker; " + reply.verdict;
  }
}

void qualify_counts(control::WhyReply& reply, const control::WorkLoadReply& load) {
  if (load.age_ms >= control::counts_old_ms) {
    reply.verdict +=
        fmt::format("; the jobs of sleeping senders were counted {} s ago", load.age_ms / 1'000);
  }
  for (const control::CountsGap& gap : load.partial) {
    // A "node" gap is in `unknown` already. After a "grouped" one, the jobs were counted singly.
    if (gap.code != "node" && gap.code != "grouped") {
      reply.verdict += "; the counts are partial: " + gap.text;
    }
  }
  if (!load.missing_index.empty()) {
    reply.verdict += "; " + load.missing_index;
  }
}

void conclude_from_rule(control::WhyReply& reply, const control::PoolRule& rule) {
  const auto limit_text = [](auto limit) {
    return limit == 0 ? std::string{"no limit"} : fmt::format("{}", limit);
  };
  if (rule.running_jobs_max) {
    reply.verdict +=
        "; an operator has set running_jobs_max to " + limit_text(*rule.running_jobs_max);
  }
  if (rule.jobs_per_second) {
    reply.verdict +=
        "; an operator has set jobs_per_second to " + limit_text(*rule.jobs_per_second);
  }
  if (rule.paused_since) {
    reply.state = "paused";
    reply.verdict =
        "an operator has paused it, so no job begins until `troupe work resume`; " + reply.verdict;
  }
}

/// Corrects `state` and `verdict` by `work`.
void conclude_pool(control::WhyReply& reply) {
  const control::ReceiverLoad work = reply.work.value_or(control::ReceiverLoad{});
  if (open_jobs(work) > 0) {
    conclude_from_jobs(reply, work);
  }
  const auto add_count = [&reply](const char* jobs, std::uint64_t count) {
    reply.verdict += count > 0 ? fmt::format("; {}: {}", jobs, count) : "";
  };
  // The offer of a cancelled job stays until its key is free.
  add_count("jobs that wait for their routing key",
            std::min(reply.jobs_behind_keys, work.waiting + work.failing));
  add_count("jobs of paused batches", work.paused);
  add_count("scheduled jobs", work.scheduled);
  add_count("blocked jobs", work.blocked);
  add_count("jobs that have failed for good", work.failed);
  if (work.rule) {
    conclude_from_rule(reply, *work.rule);
  }
}

}  // namespace

bool is_pool(const control::WhyReply& reply) {
  return reply.type == "Pool" || reply.where.kind == client_pool_kind;
}

actors::Task<> add_pool_messages(actors::ActorSystem& system, control::WhyReply& reply) {
  if (reply.type != "Pool") {
    co_return;
  }
  const actors::Channel<actors::AnyPool::Load> told{1};
  (void)system.call(system.ref_of({reply.where.actor}), [told] {
    const actors::AnyPool* const pool = actors::AnyPool::in_turn();
    (void)told.try_send(pool != nullptr ? pool->load() : actors::AnyPool::Load{});
  });
  (void)system.timers().add(system.clock().now() + pool_turn_wait_max, [told] { told.close(); });
  const auto view = co_await told.receive();
  if (view) {
    reply.work = control::ReceiverLoad{.workers = view->workers, .busy_workers = view->busy};
  }
  if (reply.state != "idle") {
    co_return;
  }
  reply.jobs_behind_keys = view ? view->jobs_behind_keys : 0;
  if (!view) {
    detail::note_unknown(reply, "the pool has not told what its workers have");
  } else if (!view->obstacle.empty()) {
    reply.state = "busy";
    reply.verdict = view->obstacle;
  } else if (const std::size_t messages = view->waiting + view->begun; messages > 0) {
    reply.state = "working";
    reply.verdict =
        fmt::format("messages that its workers have or that wait for one: {}", messages);
  }
}

actors::Task<> add_pool_jobs(actors::AnyRef service, const actors::PoolRules& rules,
                             control::WhyReply& reply, bool is_surely_pool) {
  const actors::ActorRef<PoolQuestions> control{service};
  const std::string name = reply.where.name;
  const control::WorkLoad counts{.receiver = name};
  auto asking_load = control.ask(counts, pool_figures_time);
  const control::RunningJobs running{name, running_jobs_judged};
  auto asking_runs = control.ask(running, pool_figures_time);
  const auto load = co_await std::move(asking_load);
  const auto runs = co_await std::move(asking_runs);
  std::optional<control::ReceiverLoad> work = load.ok() ? own_counters(*load, name) : std::nullopt;
  const bool has_counters = work.has_value();  // a list of jobs tells of no workers
  std::vector<std::string> unknown;
  std::set<std::string> silent;
  if (load.ok() && !work && (is_surely_pool || !load->partial.empty())) {
    control::ListWork request{.limit = 1, .with_totals = true, .wait_ms = pool_store_wait_ms};
    request.filter.kind = "job";
    request.filter.receiver = name;
    const auto page = co_await control.ask(request, pool_figures_time);
    if (page.ok()) {
      work = load_of(*page, name);
      work->rule = rule_of(rules, name);
      unknown = page->unknown;
      silent.insert(page->unanswered.begin(), page->unanswered.end());
    }
  }
  if (!is_surely_pool &&
      !(work && work->is_pool &&
        (open_jobs(*work) + work->scheduled + work->blocked + work->failed > 0 || work->rule))) {
    co_return;
  }
  if (!work || !runs.ok()) {
    unknown.emplace_back("the nodes have not told its jobs in time");
  } else {
    silent.insert(load->unanswered.begin(), load->unanswered.end());
    silent.insert(runs->unanswered.begin(), runs->unanswered.end());
    reply.running_jobs = runs->jobs;
  }
  if (!silent.empty()) {
    unknown.push_back(fmt::format("{} did not tell about jobs", fmt::join(silent, ", ")));
  }
  for (std::string& sentence : unknown) {
    detail::note_unknown(reply, std::move(sentence));
  }
  if (work && reply.work && work->workers == 0) {
    work->workers = reply.work->workers;
    work->busy_workers = reply.work->busy_workers;
  }
  if (work) {
    const bool is_partial = !reply.unknown.empty() || !load->partial.empty();
    judge_health(*work, reply.running_jobs, is_partial);
    if (has_counters && !is_partial && (is_surely_pool || reply.state == "unserved")) {
      conclude_from_workers(reply, *work);
    }
  }
  reply.work = std::move(work);
  conclude_pool(reply);
  if (reply.work && reply.work->behind_failure > 0) {
    const control::ListBlockedBatches first{.receiver = name, .limit = 1};
    auto asking = control.ask(first, std::chrono::milliseconds{pool_store_wait_ms});
    const auto blocked = co_await std::move(asking);
    if (blocked.ok() && !blocked->batches.empty()) {
      const control::BlockedBatch& batch = blocked->batches.front();
      reply.verdict += fmt::format("; the batch '{}' is blocked behind '{}': {}", batch.id,
                                   batch.cause, batch.why);
    }
  }
  if (load.ok()) {
    qualify_counts(reply, *load);
  }
  if (runs.ok() && silent.empty()) {
    conclude_deadlock(reply, *runs);
  }
  reply.running_jobs.resize(std::min(reply.running_jobs.size(), running_jobs_shown));
}

}  // namespace troupe::node
