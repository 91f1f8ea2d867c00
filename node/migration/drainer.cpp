#include "node/migration/drainer.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/actor_cell.hpp"
#include "actors/cell/cell_parts.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/jobs/run_book.hpp"
#include "actors/pool/any_pool.hpp"
#include "actors/system/suspects.hpp"
#include "base/log.hpp"
#include "node/hosting/run_after.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

namespace {

constexpr base::Duration round_interval = std::chrono::milliseconds{5};
/// The windows open at this time, at twice this time, and so on. So the gaps between them outgrow
/// the handlers that they let in.
constexpr base::Duration first_window = std::chrono::milliseconds{500};
constexpr base::Duration window_length = std::chrono::milliseconds{100};
/// Kinds that work on begin no handler in the last quarter of the time, at most for so long.
constexpr base::Duration last_handlers_time = std::chrono::seconds{5};
/// Nodes that are stopped together know of each other after this time.
constexpr base::Duration joint_stop_time = std::chrono::milliseconds{250};
/// A handler is long once it has kept its slot open for this time, or for a tenth of the drain's.
constexpr base::Duration long_handler_time = std::chrono::seconds{1};
/// During so many surveys, about a second, the batches of a node that leaves arrive and start.
constexpr int idle_surveys_max = 5;

/// Stands in the ledger for the message of a handler that was cut off.
struct OpenHandler {
  TROUPE_MESSAGE(OpenHandler)
};

bool is_open(const actors::ActorCell::OpenHandlers& open) {
  return open.coroutines > 0 || open.replies > 0 || open.has_more;
}

/// The nodes that run jobs of this actor. A worker that is a client outlives the nodes.
std::set<base::NodeId> nodes_with_jobs_of(actors::ActorCell& cell) {
  std::set<base::NodeId> nodes;
  const auto& stored = cell.parts().stored;
  const actors::WorkTables* const tables = stored ? stored->keeper().used_tables() : nullptr;
  const auto* const outbox = tables != nullptr ? tables->find<actors::Outbox>() : nullptr;
  std::size_t left = outbox != nullptr ? outbox->running_jobs() : 0;
  if (left > 0) {
    outbox->visit([&](const actors::OutboxItem& item, std::string_view /*unused*/) {
      if (actors::work_state_of(item.entry) != base::JobState::running) {
        return true;
      }
      if (const actors::ActorAddress runner = item.entry.runner.address(); runner.name.empty()) {
        nodes.insert(runner.node);
      }
      return --left > 0;
    });
  }
  return nodes;
}

bool is_live_leaver(const registry::Member& member) {
  return member.leaving && registry::is_live(member);
}

/// The stored kinds whose slots may still come to this node, from others that leave.
std::set<std::string> stored_kinds_of_leavers(const Kinds& kinds,
                                              const std::vector<registry::Member>& members) {
  const auto hosted = kinds.all();
  std::set<std::string> names;
  for (const registry::Member& member : members) {
    for (const auto& kind : hosted) {
      if (kind->type->state != nullptr && is_live_leaver(member) &&
          registry::does_host(member, kind->name)) {
        names.insert(kind->name);
      }
    }
  }
  return names;
}

}  // namespace

bool Drainer::Admission::admits(const actors::MessageBlock& message) const {
  return is_wide ? static_cast<bool>(message.sending_actor())
                 : message.reply() && open_actors.contains(message.sending_actor().value);
}

void Drainer::start(base::Duration time, std::function<void()> leave) {
  course_.enter(DrainPhase::turn);
  began_at_ = system_.clock().now();
  ends_at_ = base::later(began_at_, time);
  tell_cluster_ = std::move(leave);
  run_after(system_, time, [this] { cut_off_workers(); });
  await_turn(plan_turns(time), false);
}

Drainer::Turns Drainer::plan_turns(base::Duration time) const {
  std::vector<registry::Member> members = claims_.cluster().members();
  std::erase_if(members, std::not_fn(registry::is_live));
  const base::Duration step =
      std::min(joint_stop_time, time / 10 / std::max<std::ptrdiff_t>(1, std::ssize(members)));
  std::erase_if(members, [this](const registry::Member& member) {
    return registry::is_older(member.id, system_.node());
  });
  const std::set<std::string> shared = own_kinds(true).kinds;
  const auto hosts = std::ranges::count_if(members, [&](const registry::Member& member) {
    return std::ranges::any_of(member.hosts,
                               [&](const auto& kind) { return shared.contains(kind); });
  });
  return {.with_jobs = began_at_ + (std::ssize(members) * step),
          .with_mail = began_at_ + (hosts * step),
          .bound_from = began_at_ + (step / 2)};
}

/// Nodes that stop at once would each count on the others. Then no batch would serve their jobs,
/// and no actor would handle their mail. So those with jobs or mail decide one after the other, and
/// the oldest finds that it is the last. Their actors work on meanwhile.
void Drainer::await_turn(const Turns& turns, bool had_mail) {
  if (course_.phase() != DrainPhase::turn) {
    return;  // the node has departed meanwhile
  }
  const base::TimePoint now = system_.clock().now();
  actors::RunBook& book = system_.core().runs();
  const LastMail::Scope shared = own_kinds(true);
  // If it went as soon as its mail has run out, that might be in another node's turn.
  const bool has_mail = now < turns.with_mail && !shared.kinds.empty() &&
                        ((had_mail && now >= turns.bound_from) || mail_.is_any_waiting(shared));
  if (has_mail || (now < turns.with_jobs && book.open_runs().has_own &&
                   has_other_host(control::batch_pattern))) {
    book.limit_intake(actors::RunBook::Intake::external_jobs);
    run_after(system_, round_interval, [this, turns, has_mail] { await_turn(turns, has_mail); });
  } else {
    begin();
  }
}

void Drainer::begin() {
  began_at_ = system_.clock().now();
  const base::Duration time = std::max(ends_at_ - began_at_, base::Duration{});
  last_handlers_at_ = base::later(began_at_, time - std::min(time / 4, last_handlers_time));
  for (const auto& kind : kinds_.all()) {
    if (has_other_host(kind->name)) {
      working_on_.insert(kind->name);
    } else {
      is_only_host_ = true;
      may_crews_need_node_ |= kind->options.workers == 0;
    }
  }
  if (!is_only_host_ && !is_last_node()) {
    this->leave();
    run_round();
    return;
  }
  course_.enter(DrainPhase::handlers);
  // Batches go on offering jobs, and each one that began here would prolong the drain.
  system_.core().runs().limit_intake(actors::RunBook::Intake::external_jobs);
  watch_jobs_of_leavers();
  for (const auto& [name, activation] : catalog_.activations()) {
    const std::string& kind = catalog_.find_slot(*activation.slot)->kind;
    if (activation.actor && working_on_.contains(kind) && !only_passes_on(kind)) {
      ask_for_earlier_handlers(name, activation.actor, true);
    }
  }
  run_after(system_, last_handlers_at_ - began_at_, [this] {
    if (!std::exchange(working_on_, {}).empty()) {
      earlier_.clear();  // inspect() finds these handlers now
      shut_slots();
    }
  });
  // No slot can go before the others.
  pacer_.choose([this](const std::string& kind) { return stays_open(kind); });
  pacer_.start(base::later(began_at_, time / 2), [this] {
    shut_slots();
    // The others take this node for one that stays, and hand it senders whose jobs still run. So
    // the slots that arrive from now on work until it leaves.
    working_on_.merge(stored_kinds_of_leavers(kinds_, claims_.cluster().members()));
    run_round();
  });
}

/// A job begins again elsewhere. Without its stop token, its handler and the programs that it has
/// started would run beside that attempt.
void Drainer::cut_off_workers() {
  const std::string why =
      "the drain of the node " + system_.node().name + " ran out of time, and stopped it";
  is_overdue_ = true;
  for (const auto& [receiver, jobs] :
       system_.core().runs().stop_all(why, actors::RunBook::StopCause::drain)) {
    note_cut_off(crews_.has(receiver) ? receiver + std::string{actors::crew_suffix} : receiver,
                 {.handlers = jobs});
  }
  crews_.end_all();
  crews_.cut_off([this](const std::string& crew, std::uint32_t messages) {
    loop_.post([this, crew, messages] { note_cut_off(crew, {.handlers = messages}); });
  });
}

/// Lets the slots go, each when its actors have ended.
void Drainer::leave() {
  const base::TimePoint now = system_.clock().now();
  const bool are_crews_ending = course_.phase() == DrainPhase::crews;
  course_.enter(DrainPhase::handover);
  working_on_.clear();
  earlier_.clear();
  pacer_.choose([this](const std::string& kind) { return only_passes_on(kind); });
  const auto may_keep = [this](const std::string& kind) {
    return !kind.starts_with("system/") && !only_passes_on(kind) && has_other_host(kind);
  };
  keeper_.start({.may_keep = may_keep,
                 .long_time = std::min(long_handler_time, (ends_at_ - now) / 10),
                 .end = last_handlers_at_});
  // The cluster answers with an order to close each slot, which goes to the keeper.
  shut_slots([this](const std::string& slot) { return keeper_.would_keep(slot); });
  if (!are_crews_ending) {
    crews_.end_all();
  }
  tell_cluster_();
  pacer_.start(now + (ends_at_ - now) / 2, [this] { shut_slots(); });
}

/// The windows begin anew, for the open handlers of the slots that were shut last.
void Drainer::shut_slots(const std::function<bool(const std::string&)>& is_spared) {
  began_at_ = system_.clock().now();
  catalog_.begin_drain([this](const std::string& kind) { return stays_open(kind); },
                       [&](const std::string& slot) {
                         return pacer_.holds_back(slot) || keeper_.keeps(slot) ||
                                (is_spared && is_spared(slot));
                       });
}

/// Pools, topics and queues serve open handlers while their slots are here. They have none
/// themselves: their coroutines only hold a full mailbox.
bool Drainer::only_passes_on(const std::string& kind) const {
  const auto hosted = kinds_.find(kind);
  return (kind.starts_with("system/") && (hosted == nullptr || hosted->type->state == nullptr)) ||
         (hosted != nullptr && hosted->options.workers > 0);
}

bool Drainer::stays_open(const std::string& kind) const {
  // A slot of batches or schedules cannot move yet, and all pools of the cluster depend on it.
  return only_passes_on(kind) || working_on_.contains(kind) ||
         (course_.is_before_handover() && kind.starts_with("system/"));
}

bool Drainer::awaits_only_workers() const {
  return course_.phase() == DrainPhase::jobs || course_.phase() == DrainPhase::crews;
}

bool Drainer::is_last_node() const {
  // Every node hosts topics, but only one that has opened the store hosts batches.
  const bool keeps_batches = registry::does_host(claims_.cluster().self(), control::batch_pattern);
  return !has_other_host(keeps_batches ? control::batch_pattern : topic_pattern);
}

bool Drainer::awaits_stopped_jobs() const {
  const auto is_kept = [](const auto& entry) { return entry.second.is_kept_overdue; };
  return is_overdue_ && !claims_.is_closed() &&
         (course_.is_before_handover() || std::ranges::any_of(progress_, is_kept));
}

bool Drainer::has_other_host(const std::string& kind) const {
  return std::ranges::any_of(hosted_.hosts_of(kind),
                             [this](const base::NodeId& host) { return host != system_.node(); });
}

/// A node that leaves takes the results of its jobs along. So a sender that no other node could
/// take over stays until it has them.
bool Drainer::must_await_jobs(const std::string& name, const std::set<base::NodeId>& nodes) const {
  if (nodes.empty()) {
    return false;
  }
  if (!is_overdue_ && system_.clock().now() < began_at_ + joint_stop_time) {
    return true;
  }
  if (has_other_host(catalog_.find_slot(*catalog_.activations().at(name).slot)->kind)) {
    return false;
  }
  return std::ranges::any_of(claims_.cluster().members(), [&](const registry::Member& member) {
    return nodes.contains(member.id) && registry::is_live(member) &&
           (member.leaving || member.id == system_.node());
  });
}

/// At the end of the drain, the time of every stream is over. So none counts as a loss.
base::Duration Drainer::waited_for_streams() const {
  return is_overdue_ ? base::Duration::max() : system_.clock().now() - began_at_;
}

// The handlers that were open at the start may need the kinds that only this node hosts. Later ones
// are no better off than those of other nodes, or a busy actor would keep the node for ever.

void Drainer::watch_earlier_handlers() {
  std::erase_if(earlier_, [this](const auto& entry) {
    return catalog_.actor_of(entry.first) != entry.second.actor;
  });
  for (const auto& [name, earlier] : earlier_) {
    if (!earlier.is_asked) {
      ask_for_earlier_handlers(name, earlier.actor, false);
    }
  }
}

void Drainer::ask_for_earlier_handlers(const std::string& name, base::ActorId actor,
                                       bool is_first) {
  earlier_[name] = {.actor = actor, .is_asked = true};
  system_.run_in_turn(actor, [this, name, is_first, waited = waited_for_streams()] {
    actors::ActorCell& cell = *actors::ActorCell::current();
    if (is_first) {
      cell.mark_open_handlers();
    }
    loop_.post([this, name, is_open = cell.open_handlers(waited).has_marked] {
      if (const auto at = earlier_.find(name); at != earlier_.end() && is_open) {
        at->second.is_asked = false;
      } else {
        earlier_.erase(name);
      }
    });
  });
}

/// Nodes that began to leave earlier may still run jobs, which submit and read through this one.
/// Only those keep it: a leaver without jobs may itself be waiting for this node to leave.
void Drainer::watch_jobs_of_leavers() {
  if (!course_.is_before_handover() || claims_.is_closed()) {
    return;
  }
  run_after(system_, joint_stop_time, [this] { watch_jobs_of_leavers(); });
  if (!survey_.are_answered() || !is_last_node() ||
      std::ranges::none_of(claims_.cluster().members(), is_live_leaver)) {
    return;
  }
  ++idle_surveys_;
  const auto note_nodes = [this](const std::set<base::NodeId>& nodes) {
    for (const registry::Member& member : claims_.cluster().members()) {
      if (is_live_leaver(member) && nodes.contains(member.id)) {
        idle_surveys_ = 0;
      }
    }
  };
  for (const auto& [name, activation] : catalog_.activations()) {
    if (activation.actor && name.starts_with(control::batch_prefix)) {
      survey_.add(activation.actor);
      system_.run_in_turn(activation.actor, [this, note_nodes, actor = activation.actor] {
        loop_.post(
            [this, note_nodes, actor, nodes = nodes_with_jobs_of(*actors::ActorCell::current())] {
              survey_.note_answer(actor);
              note_nodes(nodes);
            });
      });
    }
  }
}

void Drainer::run_round() {
  if (claims_.is_closed()) {
    return;
  }
  watch_earlier_handlers();
  keeper_.look_again();
  if (keeper_.keeps_any() && system_.clock().now() > began_at_) {
    // A slot that works on must begin no job, because that would prolong the drain.
    system_.core().runs().limit_intake(actors::RunBook::Intake::external_jobs);
  }
  mail_.begin_round(plan_mail());
  const Round round = plan_round();
  for (const std::string& name : keeper_.names_to_defer()) {
    if (catalog_.activations().at(name).state == Catalog::Activation::State::running &&
        !progress_[name].is_asked) {
      inspect(name, round, false);
    }
  }
  std::size_t draining = 0;
  for (const auto& [slot_name, slot] : catalog_.slots()) {
    if (catalog_.epoch_of(slot_name) != 0) {
      continue;
    }
    draining += slot.names.size();
    inspect_slot(slot, round);
  }
  mail_.end_round([&](const std::string& name) { start_deferred(name, round); });
  leave_if_done();
  start_needed(round);
  if (course_.is_before_handover() || !catalog_.slots().empty()) {
    // A round takes longer with many actors, and must leave time for their ends.
    const auto thousands = static_cast<base::Duration::rep>(draining / 1000);
    run_after(system_, round_interval * (1 + thousands), [this] { run_round(); });
  }
}

void Drainer::empty_slot(const std::string& slot, base::Duration time) {
  began_at_ = system_.clock().now();
  ends_at_ = began_at_ + time;
  is_overdue_ = false;
  cut_off_.clear();  // the log has them
  if (moving_.empty()) {
    loop_.post([this, batch = ++batches_] { run_round_of_moves(batch); });
  }
  moving_.insert(slot);
}

void Drainer::run_round_of_moves(std::uint64_t batch) {
  if (claims_.is_closed() || batch != batches_) {
    return;
  }
  std::erase_if(moving_, [this](const std::string& name) {
    const Catalog::Slot* slot = catalog_.find_slot(name);
    return slot == nullptr || slot->state != Catalog::Slot::State::moving;
  });
  is_overdue_ = system_.clock().now() >= ends_at_;
  const Round round = plan_round();
  for (const std::string& name : moving_) {
    inspect_slot(*catalog_.find_slot(name), round);
  }
  // An actor that was inspected takes no more messages. So it has to end also if its move was
  // given up, and the Catalog then starts it again here.
  for (const auto& [name, progress] : progress_) {
    if (!progress.is_asked && catalog_.epoch_of(*catalog_.activations().at(name).slot) != 0) {
      inspect(name, round, false);
    }
  }
  start_needed(round);
  if (!moving_.empty() || !progress_.empty()) {
    run_after(system_, moving_.empty() ? std::chrono::seconds{1} : round_interval,
              [this, batch] { run_round_of_moves(batch); });
  }
}

void Drainer::inspect_slot(const Catalog::Slot& slot, const Round& round) {
  for (const std::string& name : slot.names) {
    if (catalog_.activations().at(name).state != Catalog::Activation::State::running) {
      continue;
    }
    if (slot.kind == client_pool_kind) {
      inspect_queue(name);
    } else if (only_passes_on(slot.kind)) {
      catalog_.hand_over(name);
    } else if (!progress_[name].is_asked) {
      inspect(name, round, false);
    }
  }
}

Drainer::Round Drainer::plan_round() {
  std::erase_if(progress_, [this](const auto& entry) {
    return catalog_.actor_of(entry.first) != entry.second.actor;
  });
  const auto round = std::make_shared<Admission>();
  for (const auto& [name, progress] : progress_) {
    if (progress.is_open || progress.is_asked) {  // a handler on its own thread may block
      round->open_actors.insert(progress.actor.value);
    }
    if (progress.handlers == 0) {
      round->idle_actors.insert(progress.actor.value);
    }
    if (progress.children) {
      for (const base::ActorId child : progress.children->busy_actors()) {
        round->open_actors.insert(child.value);
      }
    }
  }
  for (const auto& [name, earlier] : earlier_) {
    round->open_actors.insert(earlier.actor.value);
  }
  for (const base::ActorId actor : keeper_.busy_actors()) {
    round->open_actors.insert(actor.value);
  }
  // Or the messages of other nodes could keep an actor with mail at work for ever.
  round->is_wide = awaits_only_workers() && mail_.is_done();
  const base::Duration passed = system_.clock().now() - began_at_;
  for (base::Duration at = first_window; at <= std::min(passed, (ends_at_ - began_at_) / 2);
       at *= 2) {
    round->is_wide = round->is_wide || passed < at + window_length;
  }
  return round;
}

void Drainer::start_needed(const Round& round) {
  if (is_overdue_ || (round->open_actors.empty() && !course_.is_before_handover())) {
    return;
  }
  std::set<std::string> kept_slots;
  for (const auto& [name, progress] : progress_) {
    if (round->open_actors.contains(progress.actor.value)) {
      kept_slots.insert(*catalog_.activations().at(name).slot);
    }
  }
  for (const std::string& name :
       names_.awaited_by([&](const auto& m) { return round->admits(m); })) {
    if (course_.is_before_handover() || kept_slots.contains(claims_.place_of(name).slot)) {
      start_deferred(name, round);
    }
  }
}

void Drainer::start_deferred(const std::string& name, const Round& round) {
  if (catalog_.actor_of(name) || catalog_.epoch_of(claims_.place_of(name).slot) != 0) {
    return;
  }
  catalog_.activate_in_drain(name, [this](base::ActorId actor) {
    system_.run_in_turn(actor, [] { actors::ActorCell::current()->defer_messages(); });
  });
  if (catalog_.actor_of(name)) {
    inspect(name, round, true);
  }
}

void Drainer::inspect(const std::string& name, const Round& round, bool is_new) {
  Progress& progress = progress_[name];
  const base::ActorId actor = catalog_.actor_of(name);
  const bool was_inspected = std::exchange(progress.actor, actor) == actor;
  progress.is_asked = true;
  std::optional<MailPass> pass;
  if (mail_.covers(catalog_.find_slot(*catalog_.activations().at(name).slot)->kind)) {
    using Past = LastMail::Past;
    const Past past = was_inspected ? Past::deferring : Past::running;
    pass = mail_.take_pass(name, is_new ? Past::started_now : past);
  }
  // Its next holder would come too late for the results that this node keeps.
  const bool is_last_host = course_.is_before_handover();
  system_.run_in_turn(progress.actor, [this, name, round, is_new, is_last_host, pass,
                                       waited = waited_for_streams()] {
    actors::ActorCell& cell = *actors::ActorCell::current();
    cell.defer_messages();
    std::optional<MailLook> mail = pass ? std::optional{admit_mail(cell, *pass)} : std::nullopt;
    const auto before = cell.open_handlers(base::Duration::min());
    const std::vector<base::ActorId> children = cell.children();
    const bool can_use_messages = before.coroutines > 0 ? !cell.holds_mailbox_while_waiting()
                                                        : before.replies > 0 || !children.empty();
    if (is_new || can_use_messages) {
      cell.admit([&](const actors::MessageBlock& message) {
        return round->admits(message) ||
               (before.replies > 0 && (round->is_wide || !message.reply()));
      });
    }
    if (pass) {
      // It stays for the mail of others. Their handlers, workers and children may wait for it.
      cell.admit([&](const actors::MessageBlock& message) {
        return message.reply() && message.sender &&
               (message.sender.value & actors::MessageBlock::remote_sender.value) == 0 &&
               !round->idle_actors.contains(message.sender.value);
      });
    }
    const auto open = cell.open_handlers(waited);
    // Such as the reader of an endless stream. Only its end frees its mailbox, and its writer.
    const bool lingers =
        pass && !cell.parts().tasks.empty() && open.coroutines == 0 && open.replies == 0;
    const bool has_mail = mail && mail->has_work && !lingers;
    const bool has_handlers = is_open(open) && !lingers;
    const Progress seen{.actor = cell.id(),
                        .is_open = has_handlers || has_mail || (is_last_host && open.awaits_job),
                        .handlers = std::max(open.coroutines, open.replies),
                        .job_nodes = nodes_with_jobs_of(cell),
                        .has_own_work = has_mail || open.coroutines > 0 || open.replies > 0,
                        .lingers = lingers};
    loop_.post([this, name, seen, children, mail] { on_inspected(name, seen, children, mail); });
  });
}

/// The messages that external workers handle are its open handlers (G12).
void Drainer::inspect_queue(const std::string& name) {
  Progress& progress = progress_[name];
  if (std::exchange(progress.is_asked, true)) {
    return;
  }
  progress.actor = catalog_.actor_of(name);
  system_.run_in_turn(progress.actor, [this, name, end = ends_at_] {
    actors::ActorCell& cell = *actors::ActorCell::current();
    actors::AnyPool* const pool = actors::AnyPool::in_turn();
    const std::uint32_t open = pool != nullptr ? pool->finish_messages(end) : 0;
    const Progress seen{.actor = cell.id(), .is_open = open > 0, .handlers = open};
    loop_.post([this, name, seen] { on_inspected(name, seen, {}, {}); });
  });
}

void Drainer::on_inspected(const std::string& name, Progress progress,
                           const std::vector<base::ActorId>& children,
                           std::optional<MailLook> mail) {
  if (catalog_.actor_of(name) != progress.actor) {
    return;
  }
  if (!children.empty()) {
    const Progress& last = progress_[name];
    // The last of its mail may have given work to children that were idle until then.
    const bool is_outdated = mail && last.has_own_work && !progress.has_own_work;
    progress.children =
        last.children && !is_outdated ? last.children : std::make_shared<ChildWork>(loop_, system_);
    progress.children->inspect(children, waited_for_streams());
    progress.is_open = progress.is_open || !progress.children->is_done();
  }
  if (mail) {
    mail->has_work = progress.has_own_work || (progress.children && !progress.children->is_done());
    mail_.on_look(name, progress.actor, *mail);
  }
  // Also when the time is over, or the next node would take a job that was stopped for lost.
  const bool awaits_jobs = must_await_jobs(name, progress.job_nodes);
  progress.is_open = (progress.is_open && !is_overdue_) || awaits_jobs;
  progress.is_kept_overdue = awaits_jobs && is_overdue_;
  // Further mail may come for an idle actor, and a new object would lack its memory and its
  // subscriptions. But its end needs time too.
  const bool awaits_mail =
      mail && !mail_.is_done() && !progress.lingers && system_.clock().now() < last_handlers_at_;
  // In an open slot it would start again, and begin its next long handler.
  const bool awaits_slot = keeper_.keeps(*catalog_.activations().at(name).slot);
  if (progress.is_open || awaits_mail || awaits_slot) {
    progress_[name] = progress;
    return;
  }
  // A batch may have served until now. Its clients ask again, so they lose nothing.
  if (!name.starts_with(control::batch_prefix)) {
    note_cut_off(name, progress);
  }
  progress_.erase(name);
  catalog_.hand_over(name);
}

void Drainer::note_cut_off(const std::string& name, const Progress& progress) {
  if (const std::uint32_t work = progress.children ? progress.children->count() : 0) {
    base::log(base::LogLevel::warn, "node",
              "the drain's time is over; messages and handlers of the children of '{}': {}", name,
              work);
    cut_off_[name] += work;
  }
  if (progress.handlers > 0) {
    base::log(base::LogLevel::warn, "node", "the drain's time is over; open handlers of '{}': {}",
              name, progress.handlers);
    cut_off_[name] += progress.handlers;
    actors::Envelope message = actors::Envelope::of(
        actors::BlockKind::message, actors::message_type<OpenHandler>, OpenHandler{});
    message->target = progress.actor;
    for (std::uint32_t i = 0; i < progress.handlers; ++i) {
      system_.core().undeliver(*message, base::Outcome::stopped);
    }
  }
}

/// Open handlers and jobs may need the crews, and the crews may need named actors.
void Drainer::leave_if_done() {
  if (course_.phase() == DrainPhase::handlers &&
      ((progress_.empty() && earlier_.empty() && mail_.is_done()) || is_overdue_)) {
    course_.enter(DrainPhase::jobs);
  }
  if (!awaits_only_workers()) {
    return;
  }
  const bool is_last = is_last_node();
  if (is_last && !finish_jobs()) {
    return;
  }
  if (!finish_mail()) {
    return;
  }
  if (course_.phase() == DrainPhase::jobs) {
    course_.enter(DrainPhase::crews);
    crews_.end_all();
  }
  if ((!may_crews_need_node_ || !crews_.is_busy() || is_overdue_) &&
      (!is_last || finish_results())) {
    leave();
  }
}

/// For the last node. Returns whether it has no more jobs to wait for.
bool Drainer::finish_jobs() {
  actors::RunBook& book = system_.core().runs();
  const actors::RunBook::OpenRuns open = book.open_runs();
  if (open.has_own) {
    return false;  // it may wait for jobs that it gives to external workers
  }
  if (!is_overdue_ && idle_surveys_ < idle_surveys_max &&
      std::ranges::any_of(claims_.cluster().members(), is_live_leaver)) {
    return false;
  }
  book.limit_intake(actors::RunBook::Intake::results);
  // External jobs outlive a node, so they keep only one whose actors they may need.
  return !open.has_external || !is_only_host_ || is_overdue_;
}

/// Returns whether all mail is handled that no other node can take.
bool Drainer::finish_mail() {
  if (is_overdue_) {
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
  const actors::RunBook::OpenRuns open = system_.core().runs().open_runs();
  // The clients are sent away only a moment after the last job.
  return mail_.is_done() && (!has_unseen_client_mail_ || open.has_own || open.has_external);
}

LastMail::Scope Drainer::own_kinds(bool with_other_host) const {
  LastMail::Scope scope;
  for (const auto& kind : kinds_.all()) {
    if (!kind->name.starts_with("system/") && has_other_host(kind->name) == with_other_host) {
      scope.kinds.insert(kind->name);
      if (kind->options.workers > 0) {
        scope.pools.insert(kind->name);
      }
    }
  }
  return scope;
}

LastMail::Scope Drainer::plan_mail() {
  if (is_overdue_) {
    return {};
  }
  LastMail::Scope scope = own_kinds(false);
  if (!has_other_host(client_pool_kind)) {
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
  // other for ever, until finish_jobs() ends that.
  const actors::RunBook::OpenRuns open = system_.core().runs().open_runs();
  has_unseen_client_mail_ = has_unseen_client_mail_ || open.has_own || open.has_external;
  const bool is_endless = open.has_external && !(awaits_only_workers() && is_last_node());
  if (has_unseen_client_mail_ && !is_endless) {
    scope.is_all_accepted = true;
    has_unseen_client_mail_ = clients_.intake() == ClientIntake::all;
  }
  scope.is_all_accepted = scope.is_all_accepted || awaits_slots_of_leavers();
  // A request that the node has accepted may not have reached its mailbox yet.
  for (const auto& [name, count] : clients_.debts().messages) {
    scope.accepted.insert(name);
  }
  return scope;
}

/// A node that leaves counts on this one for its actors and their mail (G12).
bool Drainer::awaits_slots_of_leavers() const {
  const registry::Cluster& cluster = claims_.cluster();
  std::set<base::NodeId> leavers;
  for (const registry::Member& member : cluster.members()) {
    if (is_live_leaver(member)) {
      leavers.insert(member.id);
    }
  }
  if (leavers.empty() || !course_.is_before_handover() || !registry::is_placeable(cluster.self()) ||
      system_.clock().now() >= last_handlers_at_) {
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

/// For the last node. A result that it took after the end of its batch would be lost (G19).
bool Drainer::finish_results() {
  actors::RunBook& book = system_.core().runs();
  book.limit_intake(actors::RunBook::Intake::nothing);
  return !book.open_runs().has_unconfirmed;
}

}  // namespace troupe::node
