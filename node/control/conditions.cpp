#include "node/control/conditions.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <span>
#include <utility>

#include "actors/jobs/run_tracker.hpp"
#include "base/log.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/enumerators.hpp"

namespace troupe::node {

namespace {

std::string_view code_text(Conditions::Code code) {
  return base::enumerators_of<ConditionCode>().at(static_cast<std::size_t>(code)).name;
}

std::int64_t whole_seconds(base::Duration time) {
  return time / std::chrono::seconds{1};
}

base::LogLevel level_of(Conditions::Code code) {
  switch (code) {
    case Conditions::Code::joining:
    case Conditions::Code::leaving: return base::LogLevel::info;
    case Conditions::Code::hanging:
    case Conditions::Code::paused:
    case Conditions::Code::store_failing:
    case Conditions::Code::store_damaged:
    case Conditions::Code::names_down:
    case Conditions::Code::commits_lost:
    case Conditions::Code::keys_ignored:
    case Conditions::Code::work_unreadable: return base::LogLevel::error;
    default: return base::LogLevel::warn;
  }
}

}  // namespace

std::string lost_commits_text(const registry::LostCommits& lost, base::WallTime now) {
  const base::WallTime ends_at = lost.before + std::chrono::days{1};
  if (lost.losses == 0 || now >= ends_at) {
    return {};
  }
  const std::string before = base::exact_text(std::chrono::ceil<std::chrono::seconds>(lost.before));
  const std::string after = base::exact_text(std::chrono::floor<std::chrono::seconds>(lost.after));
  return fmt::format(
      "the database went back, and changes that were confirmed {} may be lost; check what clients "
      "were told then. This condition ends a day after that",
      lost.after == base::WallTime{} ? "before " + before : "between " + after + " and " + before);
}

Conditions::Conditions(const Symptoms& symptoms, base::TimePoint now, const Conditions& before)
    : now_(now) {
  if (symptoms.heartbeat <= now - failing_after) {
    add(Code::hanging,
        {symptoms.heartbeat, "its cluster thread stands still; restart the node", true});
  }
  if (symptoms.is_leaving) {
    add(Code::leaving, {now, "it is leaving the cluster", true});
  }
  for (const auto& [code, text] : symptoms.texts) {
    add(code, {now, text, code == Code::joining || code == Code::unsteady});
  }
  add(Code::paused, {std::min(now, symptoms.paused_since), symptoms.pause, true});
  add_store(symptoms.store);
  add_workers(symptoms);
  add_left_threads(symptoms.left_threads);
  add_quarantine(symptoms.quarantined);
  if (!symptoms.shortage.empty()) {
    add(Code::process_shortage,
        {now, symptoms.shortage + ". Such jobs wait, and use no attempt; raise the node's limits "
                                  "(ulimit -n, ulimit -u, TasksMax), or give it fewer workers"});
  }
  // It stays ready: a balancer would only send the same requests by way of another node. But a
  // node that stays stuck at its bound should take on no clients. It stays live, because a restart
  // would end the very actors that cannot sleep, and perhaps on all nodes at once.
  add(Code::overloaded,
      {now, symptoms.overload, symptoms.stuck_since <= now - stuck_unready_after});
  for (auto& [code, condition] : present_) {
    if (const Condition* known = before.find(code)) {
      condition.since = std::min(condition.since, known->since);
    }
  }
}

void Conditions::add(Code code, Condition condition) {
  if (!condition.text.empty()) {
    present_.emplace(code, std::move(condition));
  }
}

void Conditions::add_store(const base::StateStore::Health& store) {
  const base::TimePoint since = std::min({now_, store.failing_since, store.oldest_since});
  const base::Duration waited = now_ - since;
  if (!store.problem.empty()) {
    // A failure that the next attempt mends takes no node out of service.
    add(Code::store_failing,
        {since, "the store of states fails: " + store.problem, waited >= slow_after});
  } else if (waited >= slow_after) {
    const bool is_failing = waited >= failing_after;
    add(is_failing ? Code::store_failing : Code::store_slow,
        {since,
         fmt::format("the store of states {}: its oldest request has waited for {} s",
                     is_failing ? "does not answer" : "is slow", whole_seconds(waited)),
         is_failing});
  } else if (store.slow_commit > base::Duration{0}) {
    add(Code::store_slow, {now_, fmt::format("the store of states is slow: commits take {} ms",
                                             store.slow_commit / std::chrono::milliseconds{1})});
  }
  add(Code::store_damaged, {now_, store.damage});
  if (!store.old_snapshot.empty()) {
    add(Code::old_snapshot,
        {now_, store.old_snapshot + " keeps a transaction open, so the database grows, and busy "
                                    "actors get slower; end it, unless it is a backup"});
  }
}

void Conditions::add_left_threads(std::size_t count) {
  constexpr std::size_t count_max = actors::RunTracker::left_threads_max;
  if (count > 0) {
    add(Code::jobs_stuck,
        {now_,
         fmt::format("handlers of stopped jobs ignore their stop token, and keep {} of at most "
                     "{} threads; `troupe why` of their pool shows them",
                     count, count_max)});
  }
  if (count >= count_max) {
    add(Code::hanging,
        {now_, "too many handlers of stopped jobs do not return; restart the node", true});
  }
}

/// This node only hands out the jobs, so the text begins with the one that is at fault.
void Conditions::add_quarantine(
    const std::map<std::string, std::vector<std::string>>& sites_by_pool) {
  constexpr std::size_t named_max = 8;
  std::string text;
  for (const auto& [pool, sites] : sites_by_pool) {
    const std::span named{sites.data(), std::min(sites.size(), named_max)};
    const std::size_t more = sites.size() - named.size();
    text += fmt::format("{}{} {} at fault: jobs of '{}' fail there, and succeed elsewhere; ",
                        fmt::join(named, ", "), more > 0 ? fmt::format(" and {} more", more) : "",
                        sites.size() == 1 ? "is" : "are", pool);
  }
  if (!text.empty()) {
    add(Code::quarantine,
        {now_, fmt::format("{}only probes run there until one succeeds. `troupe work ls --ended "
                           "--failing --node {}` shows the errors",
                           text, sites_by_pool.begin()->second.front())});
  }
}

void Conditions::add_workers(const Symptoms& symptoms) {
  std::vector<actors::BusyActor> stuck = symptoms.busy;
  std::erase_if(stuck, [](const auto& one) { return one.kind != actors::BusyActor::Kind::stuck; });
  if (stuck.empty()) {
    return;
  }
  std::ranges::sort(stuck, {}, &actors::BusyActor::duration);
  const base::Duration all_stuck =
      stuck.size() >= symptoms.workers ? stuck.front().duration : base::Duration{0};
  add(Code::workers_stuck,
      {now_ - stuck.back().duration,
       fmt::format("handlers that do not return keep {} of {} workers; the oldest is of class {}",
                   stuck.size(), symptoms.workers, stuck.back().type),
       all_stuck >= failing_after});
  if (all_stuck >= workers_hang_after) {
    add(Code::hanging, {now_ - all_stuck, "all its workers are stuck; restart the node", true});
  }
}

void Conditions::log_changes(const Conditions& before) const {
  for (const auto& [code, condition] : before.present_) {
    if (find(code) == nullptr) {
      base::log(base::LogLevel::info, "node", "condition {} ends after {} s{}", code_text(code),
                whole_seconds(now_ - condition.since),
                code == Code::paused && obstacle().empty() ? ": named actors continue" : "");
    }
  }
  for (const auto& [code, condition] : present_) {
    if (before.find(code) == nullptr) {
      base::log(level_of(code), "node", "condition {} begins: {}", code_text(code), condition.text);
    }
  }
}

control::HealthReply Conditions::health() const {
  control::HealthReply reply{find(Code::hanging) == nullptr, obstacle().empty(), {}};
  for (const auto& [code, condition] : present_) {
    reply.conditions.push_back({std::string{code_text(code)},
                                duration_of(code) / std::chrono::milliseconds{1}, condition.text});
  }
  if (!reply.conditions.empty()) {
    const auto first_obstacle =
        std::ranges::find_if(present_, [](const auto& each) { return each.second.ends_readiness; });
    reply.reason = (reply.ready ? present_.begin() : first_obstacle)->second.text;
  }
  return reply;
}

std::string_view Conditions::obstacle() const {
  for (const auto& [code, condition] : present_) {
    if (condition.ends_readiness) {
      return code_text(code);
    }
  }
  return {};
}

const Conditions::Condition* Conditions::find(Code code) const {
  const auto found = present_.find(code);
  return found == present_.end() ? nullptr : &found->second;
}

base::Duration Conditions::duration_of(Code code) const {
  const Condition* condition = find(code);
  return condition == nullptr ? base::Duration{0} : now_ - condition->since;
}

std::map<std::string, bool> Conditions::by_code() const {
  std::map<std::string, bool> all;
  for (const auto& [name, number] : base::enumerators_of<Code>()) {
    all.emplace(name, present_.contains(static_cast<Code>(number)));
  }
  return all;
}

}  // namespace troupe::node
