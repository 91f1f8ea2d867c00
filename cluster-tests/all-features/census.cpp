#include "cluster-tests/all-features/census.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "actors/durable/outbox_entries.hpp"
#include "base/waiting_list.hpp"
#include "jobs/batch/batch_fields.hpp"

namespace troupe::all_features {

namespace {

constexpr const char* census_pool = "vaults";
constexpr base::Duration census_interval = std::chrono::seconds{5};
/// The senders of a dead node are missing until they have started again.
constexpr int wrong_counts_max = 4;
/// Beyond each step of a calendar.
constexpr base::Duration census_eternity = std::chrono::years{9};

using StoredBatches = std::map<std::string, node::BatchFields>;  ///< by id

std::vector<std::pair<std::string, node::control::BatchPlan>> census_batches() {
  return {{"vault-paused", {}},
          {"vault-waiting", {}},
          {"vault-failed", {.start_within = std::chrono::seconds{3}}},
          {"vault-second", {.after = {"vault-failed"}}},
          {"vault-third", {.after = {"vault-second"}}},
          {"vault-blocked", {.after = {"vault-waiting"}}},
          {"vault-delayed", {.delay = census_eternity}}};
}

/// By the stages themselves, and not by what they have told.
bool follows_failure(const StoredBatches& all, const node::BatchFields& batch) {
  return batch.gate && batch.awaits_start() &&
         std::ranges::any_of(batch.gate->plan.after, [&](const std::string& id) {
           const auto at = all.find(id);
           return at != all.end() && !at->second.status.is_accepted &&
                  (at->second.status.failed > 0 || follows_failure(all, at->second));
         });
}

void count_stored_jobs(const StoredBatches& all, const node::BatchFields& batch,
                       std::map<std::string, std::uint64_t>& counts) {
  const std::uint64_t jobs = batch.stored_jobs();
  counts["failed"] += batch.failed_jobs();
  if (batch.gate && batch.is_held()) {
    counts[batch.gate->state()] += jobs;
    counts["behind_failure"] += follows_failure(all, batch) ? jobs : 0;
  } else if (batch.is_paused()) {
    counts["paused"] += jobs;
  } else {
    counts["failing"] += batch.pauses.tally.failing();
    counts["waiting"] += jobs - batch.pauses.tally.failing();
  }
}

}  // namespace

template <class M>
auto Census::ask(const std::string& name, const M& message) {
  const std::vector<std::string> nodes = world_.running();
  const actors::ActorRef<actors::Protocol<M>> to{
      world_.node(nodes.at(world_.random().below(nodes.size()))).find_any(name)};
  return world_.follow(to.ask(message, census_interval));
}

void Census::submit() {
  if ((submitting_ && !submitting_->is_over()) || world_.running().empty()) {
    return;
  }
  static const auto batches = census_batches();
  if (const auto last = std::exchange(submitting_, nullptr);
      last && last->result && last->result->ok() && ++submitted_ == 1) {
    (void)ask(node::control::batch_prefix + batches.front().first, node::control::PauseBatch{});
  }
  if (submitted_ < batches.size()) {
    node::control::PlanBatch batch{census_pool, "Crate", batches[submitted_].second};
    batch.part.messages.assign(submitted_ + 1, base::Bytes{std::byte{0x80}});
    batch.part.retention = census_eternity;
    submitting_ = ask(node::control::batch_prefix + batches[submitted_].first, batch);
  }
}

Census::Pools Census::count_store() {
  constexpr std::size_t any_number = 1'000'000;
  store::testing::SimulatedDatabase& database = world_.states();
  const double failing = std::exchange(database.failing, 0);
  const double losing = std::exchange(database.losing_answers, 0);
  const auto table = database.connect();
  StoredBatches batches;
  for (base::StateStore::PageQuery query{node::control::batch_prefix, "", any_number, true};;) {
    const base::StateStore::Page page = table->list_page(query).value();
    for (const base::StateStore::Row& row : page.rows) {
      batches[row.name.substr(query.prefix.size())] =
          base::from_wire<node::BatchFields>(row.fields).value();
    }
    query.after = page.next;
    if (page.next.empty()) {
      break;
    }
  }
  Pools pools;
  std::set<std::string> paused;
  for (const auto& [id, batch] : batches) {
    count_stored_jobs(batches, batch, pools[actors::WorkCounters::group_of(batch.status.to, true)]);
    if (batch.is_paused()) {
      paused.insert(node::control::batch_prefix + id);
    }
  }
  const auto senders =
      table->list_due({base::MarkQuery{}.slots, base::WaitingList::last_due, {}, any_number});
  for (const base::StateStore::Due& sender : senders.value()) {
    const auto outbox = table->read_entries({sender.name, "to/", "", any_number}).value_or({});
    for (const auto& [key, bytes] : outbox.state.entries) {
      const auto entry = base::from_wire<actors::ForeignOutboxEntry>(bytes).value();
      if (entry.is_job && entry.to) {
        const bool is_paused = paused.contains(sender.name) && !actors::is_at_worker(entry);
        const std::string state{
            actors::is_scheduled(entry) ? "delayed" : to_string(actors::work_state_of(entry))};
        ++pools[actors::WorkCounters::group_of(entry.to->name, true)][is_paused ? "paused" : state];
      } else if (entry.to) {
        ++pools[actors::WorkCounters::group_of(entry.to->name, true)]["unoffered"];
      }
    }
  }
  database.failing = failing;
  database.losing_answers = losing;
  return pools;
}

void Census::compare() {
  if (world_.now() < polls_at_ || world_.running().empty() || world_.states().is_away) {
    return;
  }
  polls_at_ = world_.now() + census_interval;
  Pools present = count_store();
  if (load_ && load_->result && load_->result->ok() && load_->result->value().partial.empty()) {
    judge(load_->result->value(), present);
  }
  truth_ = std::move(present);
  load_ = ask(node::control::actor_name, node::control::WorkLoad{});
}

/// The answer is right if it fits the store before the question, or now.
void Census::judge(const node::control::WorkLoadReply& shown, const Pools& present) {
  Pools seen;
  for (const auto& [pool, counts] : present) {
    seen[pool] = {};
  }
  for (const node::control::ReceiverLoad& load : shown.receivers) {
    if (load.is_pool) {
      seen[load.receiver] = {
          {"waiting", load.waiting},     {"running", load.running},
          {"failing", load.failing},     {"paused", load.paused},
          {"scheduled", load.scheduled}, {"blocked", load.blocked},
          {"failed", load.failed},       {"behind_failure", load.behind_failure}};
    }
  }
  for (const auto& entry : seen) {
    const std::string& pool = entry.first;
    const auto counts_in = [&](const Pools& pools) {
      Counts counts = pools.contains(pool) ? pools.at(pool) : Counts{};
      // The end of an actor's delay is not saved, and calendars may have jumped since its start.
      for (Counts told = entry.second; counts["delayed"] > 0; --counts["delayed"]) {
        ++counts[counts["scheduled"] < told["scheduled"] ? "scheduled" : "waiting"];
      }
      // A delivery is stored as a job only once its receiver has answered that it is a pool.
      for (Counts told = entry.second; counts["unoffered"] > 0; --counts["unoffered"]) {
        counts["waiting"] += counts["waiting"] < told["waiting"] ? 1 : 0;
      }
      std::erase_if(counts, [](const auto& count) { return count.second == 0; });
      return counts;
    };
    if (counts_in(seen) == counts_in(truth_) || counts_in(seen) == counts_in(present)) {
      errors_[pool] = 0;
      has_agreed_ = has_agreed_ || (pool == census_pool && counts_in(seen).contains("scheduled"));
    } else if (counts_in(truth_) == counts_in(present) && ++errors_[pool] == wrong_counts_max) {
      world_.problem(fmt::format("broken: the counts are true: {} has {}, but shows {}", pool,
                                 counts_in(present), counts_in(seen)));
    }
  }
}

void Census::finish() {
  if (!has_agreed_) {
    world_.problem(
        fmt::format("broken: the counts are true: {} were never shown", truth_[census_pool]));
  }
  // Its offers would make the remaining minutes costly.
  (void)ask(node::control::batch_prefix + census_batches().at(1).first,
            node::control::CancelBatch{});
}

}  // namespace troupe::all_features
