#include "cli/store/release_check.hpp"

#include <algorithm>
#include <utility>

#include "actors/state/unknown_fields.hpp"
#include "actors/state/work_entries.hpp"
#include "base/waiting_list.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::cli {

namespace {

namespace release_rules {

using Rule = ReleaseCheck::Rule;
using enum base::Release;

constexpr Rule incomplete{v0_4, "incomplete", "batches whose submit was cut short",
                          "would take them for complete, and begin the stages behind them",
                          "repeat each submit, or 'troupe work cancel --batch ID'"};
constexpr Rule accepted{v0_4, "accepted", "accepted batches with a stage that has not started",
                        "would block that stage again", "wait until it has started, or cancel it"};
constexpr Rule filtered_cancel{v0_4, "cancelling", "batches in which a cancel is under way",
                               "would run the cancelled jobs",
                               "let the nodes run until the cancel is through"};
constexpr Rule free_stops{v0_4, "free_stops", "batches, schedules or senders with free stops",
                          "would count each stop as a failed attempt",
                          "let their jobs finish, and set schedules again without --free-stops"};
constexpr Rule unstarted{v0_3, "unstarted", "scheduled or blocked batches", "would never run them",
                         "let them start, or 'troupe work cancel --batch ID'"};
constexpr Rule backoff{v0_3, "backoff", "batches with jobs in backoff in the store",
                       "would never run these jobs",
                       "'troupe work cancel --batch ID' now, and retry the batch afterwards"};
constexpr Rule single_cancel{v0_3, "cancelled_jobs", "batches with single cancelled jobs",
                             "would run these jobs",
                             "let the batches finish, or 'troupe work cancel --batch ID'"};
constexpr Rule single_retry{v0_3, "retried_jobs", "batches with single retried jobs",
                            "would show two results for a job, and run it again in a retry",
                            "'troupe work retry --batch ID' now, or let them expire"};
constexpr Rule limits{v0_3, "limits",
                      "batches or senders with a pause, start_within or running_max",
                      "would ignore that", "let their jobs finish, or cancel them"};
constexpr Rule checkpoints{v0_3, "checkpoints", "batches or senders whose jobs have checkpoints",
                           "would begin these jobs anew", "let them finish"};
constexpr Rule sleeping{v0_3, "sleeping_senders", "senders that sleep with waiting messages",
                        "could deliver these twice",
                        "wait until troupe_waiting_lists is 0 on all nodes"};
constexpr Rule schedules{v0_3, "schedules", "schedules of clients", "would never run them",
                         "'troupe schedule rm NAME'"};
constexpr Rule pool_rules{v0_3, "pool_rules", "pools with a pause or limit of an operator",
                          "would ignore that",
                          "'troupe work resume POOL' and 'troupe work limit POOL --reset'"};

}  // namespace release_rules

/// A field that is missing has its default, as for the actor.
template <class T>
T stored_field(base::Bytes fields, std::string_view name) {
  return base::from_wire<T>(actors::take_field(fields, name)).value_or(T{});
}

}  // namespace

std::optional<base::Release> ReleaseCheck::release_named(std::string_view text) {
  using enum base::Release;
  // No rule tells 0.5 from 0.4.
  for (const auto& [name, release] :
       {std::pair{"0.2", v0_2}, {"0.3", v0_3}, {"0.4", v0_4}, {"0.5", v0_4}}) {
    if (text == name || text == std::string{name} + ".0") {
      return release;
    }
  }
  return std::nullopt;
}

void ReleaseCheck::note(const Rule& rule, bool is_found) {
  if (!is_found || release_ >= rule.since) {
    return;
  }
  auto& names = found_.try_emplace(rule.code, Obstacle{&rule}).first->second.names;
  if (names.empty() || names.back() != name_) {
    names.push_back(name_);
  }
}

void ReleaseCheck::on_state(const store::CopiedState& copied) {
  next_.on_state(copied);
  name_ = copied.name;
  const auto strip = [this](std::string_view prefix) {
    const bool has_prefix = name_.starts_with(prefix);
    name_.erase(0, has_prefix ? prefix.size() : 0);
    return has_prefix;
  };
  if (strip(node::control::batch_prefix)) {
    check_batch(copied.state.fields);
  } else if (strip(node::control::schedule_prefix)) {
    const auto terms = stored_field<node::control::SetSchedule>(copied.state.fields, "terms");
    note(release_rules::schedules, !terms.to.empty());
    note(release_rules::free_stops, terms.options.free_stops);
  } else {
    note(release_rules::sleeping, base::WaitingList::holds(copied.state.due));
  }
}

void ReleaseCheck::check_batch(const base::Bytes& fields) {
  using node::BatchFields;
  const auto status = stored_field<BatchFields::Status>(fields, "status");
  const auto trouble = stored_field<node::BatchTrouble>(fields, "trouble");
  const auto gate = stored_field<std::optional<node::BatchGate>>(fields, "gate");
  const bool awaits_start = gate && !gate->is_open && !status.is_cancelled;
  note(release_rules::incomplete, status.is_cut_short && !status.is_cancelled);
  note(release_rules::single_retry, !trouble.retried.empty());
  if (status.is_accepted) {
    accepted_.push_back(name_);
  }
  if (status.is_over() && !awaits_start) {
    return;
  }
  const auto inputs = stored_field<node::PagedLog>(fields, "inputs");
  const auto pauses = stored_field<node::BackoffJobs::Stored>(fields, "pauses");
  const bool hides_inputs = gate && gate->hides_inputs;
  const std::uint64_t first_input = status.size - (inputs.end - (hides_inputs ? 0 : inputs.begin));
  note(release_rules::filtered_cancel,
       first_input < status.cancelled_inputs ||
           stored_field<node::PagedLog>(fields, "failures").begin < status.cancelled_retries ||
           std::ranges::any_of(pauses.orders, &node::BackoffJobs::Order::only_waiting));
  note(release_rules::free_stops, stored_field<BatchFields::Terms>(fields, "terms").free_stops);
  note(release_rules::unstarted, awaits_start || hides_inputs);
  note(release_rules::backoff, pauses.count > 0);
  note(release_rules::single_cancel, !trouble.cancelled.empty());
  note(release_rules::limits, trouble.is_paused);
  if (gate) {
    note(release_rules::limits,
         gate->plan.running_max > 0 || gate->plan.start_within != base::Duration{});
    if (awaits_start) {
      awaited_.insert(gate->plan.after.begin(), gate->plan.after.end());
    }
  }
}

void ReleaseCheck::on_entry(const std::string& key, base::ByteView value) {
  next_.on_entry(key, value);
  if (!key.starts_with(actors::ForeignOutboxEntry::prefix)) {
    return;
  }
  if (const auto job = base::from_wire<actors::ForeignOutboxEntry>(value); job.ok()) {
    note(release_rules::free_stops, job->free_stops);
    note(release_rules::limits, job->start_by != base::WallTime{});
    note(release_rules::checkpoints, !job->setbacks.checkpoint.empty());
  }
}

std::vector<ReleaseCheck::Obstacle> ReleaseCheck::finish(const registry::Settings& settings) {
  for (const std::string& id : accepted_) {
    name_ = id;
    note(release_rules::accepted, awaited_.contains(id));
  }
  std::set<std::string> pools;
  for (const auto& [key, value] : settings) {
    if (const std::size_t slash = key.find('/'); slash != std::string::npos) {
      pools.insert(key.substr(slash + 1));
    }
  }
  for (const std::string& pool : pools) {
    name_ = pool;
    note(release_rules::pool_rules, true);
  }
  std::vector<Obstacle> all;
  all.reserve(found_.size());
  for (auto& [code, obstacle] : found_) {
    all.push_back(std::move(obstacle));
  }
  return all;
}

}  // namespace troupe::cli
