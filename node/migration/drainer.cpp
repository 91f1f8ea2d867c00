#include "node/migration/drainer.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/jobs/run_tracker.hpp"
#include "node/hosting/run_after.hpp"
#include "node/routing/client_gate.hpp"

namespace troupe::node {

namespace {

/// Kinds that work on begin no handler in the last quarter of the time, at most for so long.
constexpr base::Duration last_handlers_time = std::chrono::seconds{5};
/// A handler is long once it has kept its slot open for this time, or for a tenth of the drain's.
constexpr base::Duration long_handler_time = std::chrono::seconds{1};
/// During so many polls, about a second, the batches of a node that leaves arrive and start.
constexpr int idle_polls_max = 5;

/// The stored kinds whose slots may still come to this node, from others that leave.
std::set<std::string> stored_kinds_of_leavers(const Kinds& kinds,
                                              const std::vector<registry::Member>& members) {
  const auto hosted = kinds.all();
  std::set<std::string> names;
  for (const registry::Member& member : members) {
    for (const auto& kind : hosted) {
      if (kind->type->state != nullptr && member.leaving && registry::is_live(member) &&
          registry::does_host(member, kind->name)) {
        names.insert(kind->name);
      }
    }
  }
  return names;
}

}  // namespace

// The steps.

void Drainer::begin(base::Duration time) {
  course_.enter(DrainPhase::turn);
  actors_.set_deadline(base::later(now(), time));
  run_after(system_, time, [this] { cut_off_workers(); });
}

Task<bool> Drainer::await_turn() {
  co_await await_joint_stop();
  const base::Duration time = std::max(actors_.deadline() - now(), base::Duration{});
  last_handlers_at_ = base::later(now(), time - std::min(time / 4, last_handlers_time));
  for (const auto& kind : kinds_.all()) {
    if (successors_.exist_for(kind->name)) {
      working_on_.insert(kind->name);
    } else {
      is_only_host_ = true;
      may_crews_need_node_ |= kind->options.workers == 0;
    }
  }
  co_return is_only_host_ || successors_.is_last_node();
}

/// Nodes that stop at once would each count on the others. Then no batch would serve their jobs,
/// and no actor would handle their mail. So those with jobs or mail decide one after the other, the
/// youngest first, and the oldest finds that it is the last. Their actors work on meanwhile.
Task<> Drainer::await_joint_stop() {
  const base::TimePoint began_at = now();
  std::vector<registry::Member> before = claims_.cluster().members();
  std::erase_if(before, std::not_fn(registry::is_live));
  const base::Duration step =
      std::min(ActorDrain::joint_stop_time, (actors_.deadline() - began_at) / 10 /
                                                std::max<std::ptrdiff_t>(1, std::ssize(before)));
  std::erase_if(before, [this](const registry::Member& member) {
    return registry::is_older(member.id, system_.node());
  });
  const auto hosts = std::ranges::count_if(before, [shared = own_kinds(true)](const auto& member) {
    return std::ranges::any_of(member.hosts,
                               [&](const auto& kind) { return shared.kinds.contains(kind); });
  });
  for (bool has_mail = false;;) {
    const LastMail::Scope shared = own_kinds(true);
    if (now() >= began_at + (hosts * step) || shared.kinds.empty()) {
      has_mail = false;
    } else if (!has_mail || now() < began_at + (step / 2)) {
      // Later it keeps to its turn. If it went when its mail runs out, that might be another's
      // turn.
      has_mail = co_await mail_.is_any_waiting(shared, now() + ActorDrain::round_interval);
    }
    const bool has_jobs = now() < began_at + (std::ssize(before) * step) &&
                          runs().open_runs().has_own &&
                          successors_.exist_for(control::batch_pattern);
    if (!has_mail && !has_jobs) {
      co_return;
    }
    runs().limit_intake(actors::RunTracker::Intake::external_jobs);
    co_await tasks_.delay(ActorDrain::round_interval);
  }
}

Task<> Drainer::finish_handlers() {
  course_.enter(DrainPhase::handlers);
  // Batches go on offering jobs, and each one that began here would prolong the drain.
  runs().limit_intake(actors::RunTracker::Intake::external_jobs);
  tasks_.spawn(watch_jobs_of_leavers());
  OpenHandlers::Actors working;
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    if (working_on_.contains(slot.kind) && !successors_.is_relay(slot.kind)) {
      working.merge(catalog_.actors_in(slot_name));
    }
  }
  earlier_handlers_ = {tasks_, working, false};
  run_after(system_, last_handlers_at_ - now(), [this] {
    if (!std::exchange(working_on_, {}).empty()) {
      earlier_handlers_ = {};  // ActorDrain waits for them now
      shut_slots();
    }
  });
  pacer_.choose([this](const std::string& kind) { return stays_open(kind); });
  co_await shut_slots_in_turns();
  // The others take this node for one that stays, and hand it senders whose jobs still run. So
  // the slots that arrive from now on work until it leaves.
  working_on_.merge(stored_kinds_of_leavers(kinds_, claims_.cluster().members()));
  run_round();
  co_await run_rounds_until([this] {
    return (actors_.is_empty() && earlier_handlers_.busy_actors().empty() && mail_.is_done()) ||
           actors_.is_overdue();
  });
}

Task<> Drainer::finish_jobs_and_mail() {
  course_.enter(DrainPhase::jobs);
  co_await run_rounds_until([this] { return has_finished_jobs() && has_finished_mail(); });
}

/// Handlers and jobs may have needed the crews until now. The workers may still need named actors,
/// and send further mail.
Task<> Drainer::finish_crews() {
  course_.enter(DrainPhase::crews);
  crews_.end_all();
  co_await run_rounds_until([this] {
    return has_finished_jobs() && has_finished_mail() &&
           (!may_crews_need_node_ || !crews_.is_busy() || actors_.is_overdue()) &&
           has_stored_results();
  });
}

void Drainer::begin_handover() {
  const bool are_crews_ending = course_.phase() == DrainPhase::crews;
  course_.enter(DrainPhase::handover);
  working_on_.clear();
  earlier_handlers_ = {};
  pacer_.choose([this](const std::string& kind) { return successors_.is_relay(kind); });
  const auto may_keep = [this](const std::string& kind) {
    return !kind.starts_with("system/") && !successors_.is_relay(kind) &&
           successors_.exist_for(kind);
  };
  keeper_.start({.may_keep = may_keep,
                 .long_time = std::min(long_handler_time, (actors_.deadline() - now()) / 10),
                 .end = last_handlers_at_});
  shut_slots([this](const std::string& slot) { return keeper_.would_keep(slot); });
  if (!are_crews_ending) {
    crews_.end_all();
  }
  tasks_.spawn(move_slots());
}

/// Each slot goes to its next holder when its last actor has ended.
Task<> Drainer::move_slots() {
  co_await tasks_.yield();  // the cluster's orders to close the slots come first
  tasks_.spawn(shut_slots_in_turns());
  run_round();
  co_await run_rounds_until([this] { return catalog_.slots().empty(); });
}

Task<> Drainer::shut_slots_in_turns() {
  co_await pacer_.run(now() + ((actors_.deadline() - now()) / 2));
  shut_slots();
}

/// A job begins again elsewhere. Without its stop token, its handler and the programs that it has
/// started would run beside that attempt.
void Drainer::cut_off_workers() {
  const std::string why =
      "the drain of the node " + system_.node().name + " ran out of time, and stopped it";
  actors_.cut_off();  // only together with the jobs, so that no sender ends before its job
  for (const auto& [receiver, jobs] : runs().stop_all(why, actors::RunTracker::StopCause::drain)) {
    actors_.note_cut_off(
        crews_.has(receiver) ? receiver + std::string{actors::crew_suffix} : receiver,
        {.handlers = jobs});
  }
  crews_.end_all();
  crews_.cut_off([this](const std::string& crew, std::uint32_t messages) {
    tasks_.post([this, crew, messages] { actors_.note_cut_off(crew, {.handlers = messages}); });
  });
}

bool Drainer::awaits_stopped_jobs() const {
  return course_.has_reached(DrainPhase::turn) && actors_.is_overdue() && !claims_.is_closed() &&
         (course_.is_before_handover() || actors_.awaits_stopped_jobs());
}

// Slots and rounds.

/// From now on messages start no actor in these slots, and the rounds end those that run.
void Drainer::shut_slots(const std::function<bool(const std::string&)>& is_spared) {
  actors_.restart();
  catalog_.begin_drain([this](const std::string& kind) { return stays_open(kind); },
                       [&](const std::string& slot) {
                         return pacer_.holds_back(slot) || keeper_.keeps(slot) ||
                                (is_spared && is_spared(slot));
                       });
}

bool Drainer::stays_open(const std::string& kind) const {
  // A slot of batches or schedules cannot move yet, and all pools of the cluster depend on it.
  return successors_.is_relay(kind) || working_on_.contains(kind) ||
         (course_.is_before_handover() && kind.starts_with("system/"));
}

/// A round has just run.
Task<> Drainer::run_rounds_until(std::function<bool()> is_done) {
  while (!is_done()) {
    actors_.start_awaited_actors();
    // A round takes longer with many actors, and must leave time for their ends.
    const auto thousands = static_cast<base::Duration::rep>(ending_names_ / 1000);
    co_await tasks_.delay(
        std::max(ActorDrain::round_interval * (1 + thousands), actors_.take_pause_for_groups()));
    run_round();
  }
}

/// Gives ActorDrain the actors that have to end and that it does not know yet.
void Drainer::run_round() {
  if (keeper_.keeps_any() && now() > actors_.began_at()) {
    // A slot that works on must begin no job, because that would prolong the drain.
    runs().limit_intake(actors::RunTracker::Intake::external_jobs);
  }
  mail_.begin_round(plan_mail());
  OpenHandlers::Actors also_open = earlier_handlers_.busy_actors();
  also_open.merge(keeper_.busy_actors());
  // Not before the mail is done, or other nodes could keep an actor with mail at work for ever.
  actors_.begin_round(also_open, awaits_only_workers() && mail_.is_done());
  for (const std::string& name : keeper_.names_to_hold()) {
    actors_.end_actor(name);
  }
  ending_names_ = 0;
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    if (catalog_.epoch_of(slot_name) == 0) {
      ending_names_ += slot.names.size();
      actors_.end_actors_of(slot);
    }
  }
  mail_.end_round([this](const std::string& name) { actors_.start_actor(name); });
}

// Jobs.

/// Nodes that began to leave earlier may still run jobs, which submit and read through this one.
/// Only those keep it: a leaver without jobs may itself be waiting for this node to leave.
Task<> Drainer::watch_jobs_of_leavers() {
  while (course_.is_before_handover()) {
    const base::TimePoint next_at = now() + ActorDrain::joint_stop_time;
    if (successors_.is_last_node() && !successors_.leavers().empty()) {
      ++idle_polls_;
      const Signal answers{tasks_};
      for (const auto token = answers.token(); const auto& [name, each] : catalog_.activations()) {
        if (each.actor && name.starts_with(control::batch_prefix)) {
          tasks_.spawn(ask_for_jobs(each.actor, token));
        }
      }
      co_await answers.wait();
    }
    co_await tasks_.delay(std::max(next_at - now(), base::Duration{}));
  }
}

Task<> Drainer::ask_for_jobs(base::ActorId batch, std::shared_ptr<void> /*answers*/) {
  const auto nodes = co_await tasks_.in_turn(batch, std::mem_fn(&actors::Activation::job_nodes));
  if (nodes && std::ranges::any_of(successors_.leavers(),
                                   [&](const auto& node) { return nodes->contains(node); })) {
    idle_polls_ = 0;
  }
}

/// Only the last node waits for jobs here. The senders of any other one find a next holder.
bool Drainer::has_finished_jobs() {
  if (!successors_.is_last_node()) {
    return true;
  }
  const actors::RunTracker::OpenRuns open = runs().open_runs();
  if (open.has_own) {
    return false;  // it may wait for jobs that it gives to external workers
  }
  if (!actors_.is_overdue() && idle_polls_ < idle_polls_max && !successors_.leavers().empty()) {
    return false;
  }
  runs().limit_intake(actors::RunTracker::Intake::results);
  // External jobs outlive a node, so they keep only one whose actors they may need.
  return !open.has_external || !is_only_host_ || actors_.is_overdue();
}

/// A result that the last node took after the end of its batch would be lost (G19).
bool Drainer::has_stored_results() {
  if (!successors_.is_last_node()) {
    return true;
  }
  runs().limit_intake(actors::RunTracker::Intake::nothing);
  return !runs().open_runs().has_unconfirmed;
}

// Mail that no other node can take.

bool Drainer::has_finished_mail() {
  if (actors_.is_overdue()) {
    return true;
  }
  if (awaits_slots_of_leavers()) {
    return false;
  }
  // These have worked on, but their other hosts have begun to leave.
  const std::set<std::string> last = own_kinds(false).kinds;
  if (std::erase_if(working_on_, [&](const std::string& kind) { return last.contains(kind); }) >
      0) {
    shut_slots();
    mail_.renew();
    return false;
  }
  const actors::RunTracker::OpenRuns open = runs().open_runs();
  // The clients are sent away only a moment after the last job.
  return mail_.is_done() && (!has_unseen_client_mail_ || open.has_own || open.has_external);
}

LastMail::Scope Drainer::own_kinds(bool with_successor) const {
  LastMail::Scope scope;
  for (const auto& kind : kinds_.all()) {
    if (!kind->name.starts_with("system/") && successors_.exist_for(kind->name) == with_successor) {
      scope.kinds.insert(kind->name);
      if (kind->options.workers > 0) {
        scope.pools.insert(kind->name);
      }
    }
  }
  return scope;
}

LastMail::Scope Drainer::plan_mail() {
  if (actors_.is_overdue()) {
    return {};
  }
  LastMail::Scope scope = own_kinds(false);
  scope.idle_until = last_handlers_at_;  // the end of an actor needs time too
  if (!successors_.exist_for(client_pool_kind)) {
    scope.kinds.insert(client_pool_kind);
    scope.pools.insert(client_pool_kind);
  }
  if (course_.has_reached(DrainPhase::crews)) {
    // The workers of this node take no more messages.
    for (const std::string& pool : std::exchange(scope.pools, {})) {
      scope.kinds.erase(pool);
    }
  }
  scope.kinds.insert("");  // an actor that the program has spawned with a name never moves

  // While jobs run, the node accepts the messages of clients. But external jobs may follow each
  // other for ever, until has_finished_jobs() ends that.
  const actors::RunTracker::OpenRuns open = runs().open_runs();
  has_unseen_client_mail_ = has_unseen_client_mail_ || open.has_own || open.has_external;
  const bool is_endless =
      open.has_external && !(awaits_only_workers() && successors_.is_last_node());
  if (has_unseen_client_mail_ && !is_endless) {
    scope.is_all_accepted = true;
    has_unseen_client_mail_ = router_.clients().intake() == ClientIntake::all;
  }
  scope.is_all_accepted = scope.is_all_accepted || awaits_slots_of_leavers();
  // A request that the node has accepted may not have reached its mailbox yet.
  for (const auto& [name, count] : router_.clients().debts().messages) {
    scope.accepted.insert(name);
  }
  return scope;
}

/// A node that leaves counts on this one for its actors and their mail (G12).
bool Drainer::awaits_slots_of_leavers() const {
  const registry::Cluster& cluster = claims_.cluster();
  const std::set<base::NodeId> leavers = successors_.leavers();
  if (leavers.empty() || !course_.is_before_handover() || !registry::is_placeable(cluster.self()) ||
      now() >= last_handlers_at_) {
    return false;
  }
  const std::set<std::string> last = own_kinds(false).kinds;
  return std::ranges::any_of(cluster.records(), [&](const auto& entry) {
    const registry::Record& record = entry.second;
    if (!last.contains(record.kind) || !registry::is_held(record.state)) {
      return false;
    }
    const Catalog::Slot* slot = catalog_.find_slot(entry.first);
    return leavers.contains(record.holder) ||
           (record.holder == system_.node() && slot != nullptr && slot->is_arriving);
  });
}

}  // namespace troupe::node
