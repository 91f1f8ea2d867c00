#include "node/node_drain.hpp"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "actors/activation.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/patterns/topic.hpp"
#include "actors/scheduler/no_waiting.hpp"
#include "actors/state/failure_note.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/name_watch.hpp"
#include "actors/system/namesakes.hpp"
#include "actors/system/observer.hpp"
#include "base/log.hpp"
#include "jobs/batch/batch_actor.hpp"
#include "jobs/schedule/schedule_actor.hpp"
#include "node/node_core.hpp"
#include "node/routing/client_gate.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

using base::LogLevel;

namespace {

/// After this time the other nodes know the new holders, and all messages that they sent here
/// before have been forwarded.
constexpr base::Duration arrivals_wait = std::chrono::milliseconds{100};
/// The last part of a drain's time is for handing over what open handlers have held up.
constexpr base::Duration hand_over_time = std::chrono::seconds{2};
/// How long a leaving node waits for answers to its own asks, and for names that no node hosts.
constexpr base::Duration answers_wait_max = std::chrono::seconds{5};
/// For what is sent after the work is done, or to a node that is silent.
constexpr base::Duration late_messages_wait_max = std::chrono::seconds{1};
constexpr base::Duration answers_poll = std::chrono::milliseconds{5};
/// So long after the drain's time, the child processes of stopped jobs may use their grace.
constexpr base::Duration process_grace_max = std::chrono::seconds{10};
/// For the killed ones to end, and for their senders to learn it.
constexpr base::Duration killed_processes_wait = std::chrono::seconds{2};
constexpr std::size_t names_told_max = 100;

std::string names_in_brackets(const std::vector<std::string>& names) {
  return names.empty() ? "" : fmt::format(" ({})", fmt::join(names, ", "));
}

/// Whether the program loses something if this message never reaches the actor with this name.
bool is_loss(std::string_view name, const actors::MessageBlock& message, const void* context) {
  using actors::message_type;
  // Topics learn anew of their subscribers. Batches repeat their notes and news. They and schedules
  // find in their state what they were woken for.
  constexpr std::array of_services{message_type<actors::TopicRelayHere>.id,
                                   message_type<actors::TopicBefore>.id,
                                   message_type<actors::KeepFailureNotes>.id,
                                   message_type<BatchNews>.id,
                                   message_type<LookAtBatch>.id,
                                   message_type<WakeBatchReaders>.id,
                                   message_type<LookAtSchedule>.id};
  // Their clients learn that the request has not run, and ask again.
  if (message.reply() &&
      (name.starts_with(control::batch_prefix) || name.starts_with(control::schedule_prefix))) {
    return false;
  }
  // A program may give its own messages the names of those of the runtime and the services.
  if (actors::is_namesake(message, context)) {
    return true;
  }
  // Deliveries and jobs are stored with their senders, which send them again. A watcher is told.
  return actors::work_message_name(message.type_id).empty() &&
         message.type_id != message_type<actors::TroupeNameWatch>.id &&
         !(name.starts_with("system/") && std::ranges::contains(of_services, message.type_id));
}

void add_debts(std::map<std::string, std::uint32_t>& cut_off, const ClientAsks::Debts& debts) {
  for (const auto& [name, count] : debts.messages) {
    if (!cut_off.contains(name)) {  // else its handlers have been counted
      cut_off["requests of clients to " + name] = count;
    }
  }
  if (debts.orders > 0) {
    cut_off["requests of clients to services"] = debts.orders;
  }
  if (debts.at_workers > 0) {
    cut_off["messages at external workers"] = debts.at_workers;
  }
  if (debts.unread_bytes > ClientAsks::lingering_bytes_max) {
    cut_off["replies on their way to clients"] = 1;
  }
}

}  // namespace

NodeDrain::NodeDrain(NodeCore& core)
    : core_(core), system_(core.system()), hosting_(core.hosting()), tasks_(core.tasks()) {}

void NodeDrain::begin(const Left& done) {
  if (const auto before = departure()) {
    done(*before);
    return;
  }
  callers_.push_back(done);
  if (!has_begun()) {
    tasks_.spawn(drain());
  }
}

Task<> NodeDrain::drain() {
  // 1. The node is not ready any more, and sends its clients on. At the timeout it departs from
  //    any step.
  announce();
  const base::Duration time = core_.config().drain_timeout;
  (void)system_.timers().add(began_at_ + time, [this] { finish(); });
  Drainer& slots = hosting_.begin_drain(time - std::min(hand_over_time, time / 4));

  // 2. It finishes the work that no other node could take over, and is a full member meanwhile.
  if (const bool has_no_successor = co_await slots.await_turn(); has_no_successor) {
    co_await slots.finish_handlers();
    co_await slots.finish_jobs_and_mail();
    co_await slots.finish_crews();
  }

  // 3. It tells the cluster. Each slot moves once its actors are quiet and have ended.
  hosting_.begin_handover();
  core_.announce_leaving();
  if (const bool is_member = core_.cluster().next_tick() != base::time_never; is_member) {
    co_await slots_moved_.wait();

    // 4. It passes on the messages that are still on their way, and answers its clients.
    co_await await_answers();
  }

  // 5. It counts its losses, and says goodbye.
  co_await depart_after_jobs();
}

void NodeDrain::announce() {
  course_.enter(DrainPhase::announced);
  began_at_ = now();
  core_.note_conditions();
  held_at_begin_ = hosting_.movable_actors(names_told_max);
  std::erase_if(held_at_begin_, [this](const auto& held) { return held.slot == spared_; });
  std::size_t actors = 0;
  for (const Hosting::Movable& held : held_at_begin_) {
    actors += held.actors;
  }
  base::log(LogLevel::info, "node", "leaving the cluster; named actors to hand over: {}", actors);
  tasks_.spawn(attend_clients());
}

/// A running job may be a client that knows no other node, and nothing tells it from other clients.
/// So messages are turned away only once no job runs. Until then, clients move by the node's
/// health.
Task<> NodeDrain::attend_clients() {
  for (ClientGate& clients = core_.router().clients();;) {
    if (!course_.has_reached(DrainPhase::clients)) {
      const actors::RunTracker::OpenRuns open = runs().open_runs();
      // In the handover, the workers outside of this node have other nodes to ask.
      const bool has_jobs = open.has_own || (open.has_external && course_.is_before_handover());
      clients.set_intake(has_jobs ? ClientIntake::all : ClientIntake::no_messages);
    }
    clients.advance();
    // A program may go on for long after its drain.
    if (is_node_ending_ || (has_left() && core_.router().counters().clients == 0)) {
      co_return;
    }
    co_await tasks_.delay(has_left() ? arrivals_wait : answers_poll);
  }
}

/// For a node without other work.
bool NodeDrain::must_stay_for_clients(bool is_patient, const std::set<std::string>& unheld) {
  ClientGate& clients = core_.router().clients();
  if (!course_.has_reached(DrainPhase::clients)) {
    course_.enter(DrainPhase::clients);
  }
  clients.set_intake(std::max(clients.intake(), ClientIntake::no_messages));
  // The next node for a name that nobody hosts may start only when this one has ended.
  const auto is_awaited = [&](const auto& open) {
    return is_patient || !unheld.contains(open.first);
  };
  const auto owes_messages = [&](const ClientAsks::Debts& debts) {
    return debts.has_early_work || std::ranges::any_of(debts.messages, is_awaited);
  };
  if (owes_messages(clients.debts())) {
    return true;
  }
  clients.set_intake(ClientIntake::no_orders);
  const ClientAsks::Debts debts = clients.debts();
  return owes_messages(debts) || debts.orders > 0 || debts.at_workers > 0 || debts.may_get_work ||
         debts.unread_bytes > 0 || (clients.has_streams() && is_patient);  // they may be endless
}

void NodeDrain::on_drained(std::uint64_t moved) {
  has_moved_slots_ = moved > 0;
  if (!course_.has_reached(DrainPhase::departure)) {  // else the time has run out first
    slots_moved_.raise();
  }
}

Task<> NodeDrain::await_answers() {
  course_.enter(DrainPhase::answers);
  co_await tasks_.delay(has_moved_slots_ ? arrivals_wait : base::Duration{});
  while (!has_left() && !has_all_answers()) {
    co_await tasks_.delay(answers_poll);
  }
}

/// Answers to forwarded requests come back through this node. It waits for them, and for the
/// workers of pools.
bool NodeDrain::has_all_answers() {
  const bool is_last = std::ranges::none_of(
      core_.cluster().members(),
      [](const registry::Member& member) { return registry::is_live(member) && !member.leaving; });
  if (is_last) {
    close_names();  // no node is left to hold these names
  }
  const bool is_patient =
      now() < began_at_ + std::min(answers_wait_max, core_.config().drain_timeout / 2);
  const auto can_arrive = [this](const std::string& name) {
    const registry::Record* record = hosting_.claims().record_of(name);
    return record == nullptr || registry::is_held(record->state);
  };
  const std::vector<std::string> awaited =
      core_.names().awaited_by([](const auto&) { return true; });
  // When all nodes leave, the senders of jobs keep their names until they have stored the results.
  const auto may_be_sender = [this](const auto& entry) {
    return entry.first != spared_ && registry::is_held(entry.second.state);
  };
  const bool has_awaited_result =
      runs().has_fresh_report() &&
      (!is_last || std::ranges::any_of(core_.cluster().records(), may_be_sender));
  if (has_awaited_result) {
    runs().inquire_after_fresh_reports();
  }
  const bool has_work = core_.crews().is_busy() || has_awaited_result ||
                        hosting_.handover().owes_messages() || hosting_.commands().is_busy() ||
                        hosting_.claims().awaits_sync() || core_.names().open_relays() > 0 ||
                        std::ranges::any_of(awaited, can_arrive);
  const bool may_have_work = core_.router().open_requests() > hosting_.handover().open_requests() ||
                             core_.names().parked() > 0 || system_.core().finished_streams() > 0;
  const bool is_needed =
      has_work || must_stay_for_clients(is_patient, {awaited.begin(), awaited.end()});
  const bool is_done = !is_needed && !(may_have_work && is_patient);
  work_done_at_ = is_done ? std::min(work_done_at_, now()) : base::time_never;
  if (!is_done) {
    queued_when_done_.clear();
  }
  return has_everything_arrived() &&
         (!core_.router().has_unacknowledged() || now() - work_done_at_ >= late_messages_wait_max);
}

void NodeDrain::close_names() {
  messages_left_ +=
      core_.names().close([this](std::string_view name, const actors::MessageBlock& message) {
        if (!is_loss(name, message, system_.core().resolver())) {
          return false;
        }
        if (kinds_of_messages_left_.size() < names_told_max) {
          kinds_of_messages_left_.insert(
              fmt::format("{} to '{}'", actors::content_name(message), name));
        }
        return true;
      });
}

/// A silent member may only be frozen or cut off. So the tells that this node has accepted for it
/// keep the drain waiting, until it returns or is declared down (G12).
std::set<base::NodeId> NodeDrain::awaited_members() {
  std::set<base::NodeId> members = hosting_.handover().heard_members();
  for (const registry::Member& member : core_.cluster().members()) {
    const auto sink = registry::is_live(member) ? core_.router().find(member.id) : nullptr;
    if (sink != nullptr && !sink->is_lost() && sink->progress().open_tells > 0) {
      members.insert(member.id);
    }
  }
  return members;
}

/// The others drop what comes from a node that has departed, so its last messages must have arrived
/// before, however slow the link is (G12). Later ones do not count, because an actor that is not
/// drained may send for ever.
bool NodeDrain::has_everything_arrived() {
  if (work_done_at_ == base::time_never) {
    return false;
  }
  bool has_arrived = true;
  for (const base::NodeId& member : awaited_members()) {
    if (const auto sink = core_.router().find(member)) {
      if (sink->waiting_answers() > 0) {
        queued_when_done_.erase(member);
        has_arrived = false;
        continue;
      }
      const transport::LinkProgress link = sink->progress();
      const auto queued = queued_when_done_.try_emplace(member, link.queued_bytes).first;
      has_arrived = has_arrived && link.acknowledged_bytes >= queued->second;
    }
  }
  return has_arrived;
}

void NodeDrain::add_unfinished_transfers(CutOff& cut_off) {
  Handover& handover = hosting_.handover();
  std::set<base::NodeId> unfinished = handover.unfinished_with();
  unfinished.merge(handover.failed_holders());
  if (!has_everything_arrived()) {
    for (const base::NodeId& member : awaited_members()) {
      const auto sink = core_.router().find(member);
      const transport::LinkProgress link = sink ? sink->progress() : transport::LinkProgress{};
      const auto queued = queued_when_done_.find(member);
      if (const std::uint64_t count = link.open_tells + (sink ? sink->waiting_answers() : 0)) {
        cut_off["messages on their way to " + member.name] = static_cast<std::uint32_t>(count);
      } else if (queued != queued_when_done_.end() && link.acknowledged_bytes < queued->second) {
        unfinished.insert(member);  // requests and replies
      }
    }
  }
  // Only the other node knows how many messages it has sent. It counts them as dead letters.
  for (const base::NodeId& member : unfinished) {
    cut_off["the handover with " + member.name] = 1;
  }
}

void NodeDrain::on_node_ending() {
  is_node_ending_ = true;
  finish();  // if a caller waits for it
}

bool NodeDrain::awaits_stopping_jobs() {
  return runs().awaits_processes() ||
         (!is_node_ending_ && hosting_.drainer().awaits_stopped_jobs());
}

void NodeDrain::finish() {
  if (has_begun()) {
    tasks_.spawn(depart_after_jobs());
  }
}

/// Once this node has departed, its jobs begin elsewhere. So their processes end first (G20).
Task<> NodeDrain::depart_after_jobs() {
  const base::TimePoint kill_at = began_at_ + core_.config().drain_timeout + process_grace_max;
  while (!course_.has_reached(DrainPhase::departure)) {
    if (!awaits_stopping_jobs() || now() >= kill_at + killed_processes_wait) {
      depart();
      co_return;
    }
    if (now() >= kill_at) {
      runs().end_graces();
    }
    co_await tasks_.delay(answers_poll);
    if (!awaits_stopping_jobs()) {
      // The end of the last worker begins the handover of its pool.
      co_await tasks_.delay(late_messages_wait_max);
    }
  }
}

void NodeDrain::depart() {
  course_.enter(DrainPhase::departure);
  core_.router().clients().close();
  if (core_.router().clients().has_streams()) {
    base::log(LogLevel::warn, "node", "streams that clients read through this node end here");
  }
  close_names();
  const control::DrainReply reply = report();
  core_.depart();
  course_.enter(DrainPhase::left);
  core_.tell_witness();
  hosting_.close();
  // A program may join its sending threads before it calls leave().
  system_.core().blocked_sends().close_remote();
  std::vector<std::function<void()>> wakes;
  {
    base::MutexLock lock{mutex_};
    departure_ = reply;
    wakes.swap(wakes_);
  }
  for (const Left& done : std::exchange(callers_, {})) {
    done(reply);
  }
  // Last, so that `troupe node drain` has its answer before the program ends.
  const actors::NoWaiting on_the_timers_thread;
  std::ranges::for_each(wakes, actors::Activation::call_outside);
}

void NodeDrain::when_left(std::function<void()> wake) {
  {
    base::MutexLock lock{mutex_};
    if (!departure_) {
      wakes_.push_back(std::move(wake));
      return;
    }
  }
  actors::Activation::call_outside(wake);
}

/// Also writes the result into the log.
control::DrainReply NodeDrain::report() {
  control::DrainReply reply = account();
  const std::vector<std::string> actors_left = reply.names_left;
  const std::uint32_t cut_off_count = add_cut_off(reply);
  const std::vector<std::string> cut_off(reply.names_left.begin() + std::ssize(actors_left),
                                         reply.names_left.end());
  base::log(LogLevel::info, "node", "left the cluster; named actors moved: {}", reply.moved);
  if (messages_left_ > 0) {
    base::log(LogLevel::warn, "node", "lost, because no node has taken over their receivers: {}",
              fmt::join(kinds_of_messages_left_, ", "));
  }
  if (reply.lost > 0) {
    base::log(
        LogLevel::warn, "node",
        "not handed over: named actors: {}{}; messages that waited for a name: {}; cut off: {}{}",
        reply.lost - messages_left_ - cut_off_count, names_in_brackets(actors_left), messages_left_,
        cut_off_count, names_in_brackets(cut_off));
  }
  return reply;
}

/// Counts which names of this node have new holders, and which have lost something.
control::DrainReply NodeDrain::account() const {
  control::DrainReply reply;
  reply.node = system_.node().name;
  reply.lost = static_cast<std::uint32_t>(messages_left_);
  for (const Hosting::Movable& held : held_at_begin_) {
    const registry::Record* record = core_.cluster().find(held.slot);
    if (record == nullptr) {
      continue;  // its actor has ended
    }
    if (record->holder != system_.node() && registry::is_held(record->state)) {
      reply.moved += held.actors;
      continue;
    }
    // A member that has not heard of the leaving yet may have given the slot back to this node.
    const bool awaits_host = record->state == registry::NameState::unplaced ||
                             record->state == registry::NameState::starting;
    if (held.is_pool && awaits_host) {
      continue;  // its jobs are stored with their senders, and its other messages count by
                 // themselves
    }
    if (held.remembers && !is_temporary(core_.names_access().store()) && awaits_host) {
      base::log(LogLevel::info, "node", "'{}' is stored, and continues when a node hosts it{}",
                held.first_names.front(),
                held.actors > 1 ? fmt::format(", like {} more of its slot", held.actors - 1) : "");
      continue;
    }
    reply.lost += held.actors;
    std::ranges::copy(held.first_names, std::back_inserter(reply.names_left));
  }
  std::ranges::sort(reply.names_left);
  reply.names_left.resize(std::min(reply.names_left.size(), names_told_max));
  reply.duration_ms = static_cast<std::uint32_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now() - began_at_).count());
  return reply;
}

/// Adds the work that was still open when the time was over. Returns how much that is.
std::uint32_t NodeDrain::add_cut_off(control::DrainReply& reply) {
  std::uint32_t cut_off_count = 0;
  CutOff cut_off = hosting_.drainer().cut_off();
  for (const std::string& name : hosting_.catalog().not_resumed()) {
    ++cut_off[name];  // it has lost a timer or a watch
  }
  if (core_.crews().is_busy()) {
    cut_off["the workers of a pool"] = 1;
  }
  if (runs().has_fresh_report()) {
    cut_off["results of jobs that their senders have not confirmed"] = 1;
  }
  if (const std::size_t relays = core_.names().open_relays()) {
    cut_off["replies to forwarded requests"] = static_cast<std::uint32_t>(relays);
  }
  add_debts(cut_off, core_.router().clients().debts());
  add_unfinished_transfers(cut_off);
  for (const auto& [name, count] : cut_off) {
    cut_off_count += count;
    if (reply.names_left.size() < names_told_max &&
        std::ranges::find(reply.names_left, name) == reply.names_left.end()) {
      reply.names_left.push_back(name);
    }
  }
  reply.lost += cut_off_count;
  return cut_off_count;
}

std::optional<control::DrainReply> NodeDrain::departure() const {
  base::MutexLock lock{mutex_};
  return departure_;
}

}  // namespace troupe::node
