#include "node/control/control_actor.hpp"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/coroutine/channel.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/observe/work_counters.hpp"
#include "actors/system/observer.hpp"
#include "base/text/suggest.hpp"
#include "base/wire/enum_names.hpp"
#include "node/control/ledger_audit.hpp"
#include "node/control/outbox_control.hpp"
#include "node/control/state_control.hpp"
#include "node/control/stream_relay.hpp"
#include "node/control/why.hpp"
#include "node/node_core.hpp"
#include "node/routing/client_gate.hpp"
#include "protocol/audit_log.hpp"
#include "registry/messages.hpp"

namespace troupe::node {

using actors::Refusal;
using actors::Task;
using base::Errc;

namespace {

/// Actors for patterns that a node lists.
constexpr std::uint32_t listed_max = 1'000;
constexpr std::size_t awaited_max = 8;
/// An interrupted thread runs again within this pause, unless the machine is overloaded.
constexpr base::Duration audit_pause = std::chrono::milliseconds{5};

/// Reads the ledger until it adds up, or `time_max` is over.
Task<control::LedgerRow> audited_ledger(const NodeCore* core, actors::ActorSystem* system,
                                        base::Duration time_max) {
  const base::TimePoint end = system->clock().now() + time_max;
  for (LedgerAudit audit;;) {
    LedgerAudit::Reading reading{.before = system->quick_ledger()};
    control::LedgerRow row = core->ledger();
    reading.queued = row.in_flight;
    reading.in_hand = system->core().ledger().in_hand();
    reading.after = system->quick_ledger();
    audit.add(reading);
    if (audit.has_proof() ||
        (audit.readings() >= LedgerAudit::readings_min && system->clock().now() >= end)) {
      row.balanced = !audit.has_lasting_difference();
      std::uint64_t ended = row.delivered;
      for (const control::ReasonCount& dead : row.dead) {
        ended += dead.count;
      }
      // The figures of a balanced row add up, although the search has missed messages that moved.
      row.in_flight =
          row.balanced ? row.sent - std::min(row.sent, ended) : reading.queued + reading.in_hand;
      co_return row;
    }
    actors::detail::Pause pause{audit_pause};
    co_await pause;
  }
}
/// A node asks each actor that should move.
constexpr base::Duration plan_timeout = std::chrono::seconds{3};

/// Joins pages that begin at the same name. The result ends where the shortest of them does,
/// because names may be missing after that.
control::ListReply merge_pages(std::vector<control::ListReply> pages, std::uint32_t limit) {
  control::ListReply all{.total = 0};
  for (control::ListReply& page : pages) {
    std::ranges::move(page.names, std::back_inserter(all.names));
    all.total = all.total < 0 || page.total < 0 ? -1 : all.total + page.total;
    if (!page.next.empty() && (all.next.empty() || page.next < all.next)) {
      all.next = page.next;
    }
  }
  if (limit > 0 && !all.next.empty()) {
    std::erase_if(all.names, [&](const control::NameRow& row) { return row.name > all.next; });
  }
  std::ranges::stable_sort(all.names, {}, &control::NameRow::name);
  if (limit > 0 && all.names.size() > limit) {
    all.names.resize(limit);
    all.next = all.names.back().name;
  }
  return all;
}

[[noreturn]] void refuse(Errc code, const std::string& text) {
  throw Refusal{base::Error{code, text}.text(), code};
}

std::string shown_state(const registry::Member& member) {
  if (member.cordoned && member.state == registry::MemberState::up && !member.leaving) {
    return "cordoned";
  }
  return std::string{
      registry::to_string(member.leaving ? registry::MemberState::leaving : member.state)};
}

std::vector<registry::Member> live_members(const NodeCore& core) {
  auto members = core.cluster().members();
  std::erase_if(members, [](const registry::Member& m) { return !registry::is_live(m); });
  return members;
}

std::string unknown_name(NodeCore& core, const std::string& name) {
  if (std::string rule = actors::broken_key_rule(name); !rule.empty()) {
    return rule;
  }
  std::vector<std::string> names;
  for (const auto& row : core.hosting().list_singles({}).names) {
    names.push_back(row.name);
  }
  const std::string hint = base::did_you_mean(name, names);
  return "no actor '" + name + "' in the cluster (" + std::to_string(live_members(core).size()) +
         " nodes asked)" + (hint.empty() ? "" : "; " + hint);
}

NamesStore& names_store_of(NodeCore& core) {
  if (core.names_access().own() == nullptr) {
    throw Refusal{"this node cannot reach the store of names", Errc::unavailable};
  }
  return *core.names_access().own();
}

template <class T>
T value_or_refuse(base::Result<T> result) {
  if (!result.ok()) {
    refuse(result.error().code, result.error().context);
  }
  return std::move(result).value();
}

/// A script knows no schema for a topic. So this turns the names of its enumerators into numbers,
/// as far as the node hosts these types. Fails for an unknown name, and for an ambiguous one.
base::Result<base::Bytes> published_body(const Kinds& kinds, const control::Publish& request) {
  std::optional<base::Result<base::Bytes>> body;
  bool is_ambiguous = false;
  for (const auto& kind : kinds.all()) {
    const control::KindRow& row = kind->description;
    if (std::ranges::count(row.messages, request.message, &control::MessageRow::name) == 0) {
      continue;
    }
    auto own = base::with_enum_numbers(row.structs, request.message, request.body);
    if (own.ok() && *own == request.body) {
      return own;  // it has no names, or this class takes them as texts
    }
    if (!body || !body->ok()) {
      body = std::move(own);
    } else {
      is_ambiguous = is_ambiguous || (own.ok() && *own != **body);
    }
  }
  if (is_ambiguous) {
    return base::Error{base::Errc::invalid_argument,
                       "several messages are named " + request.message +
                           ", and their enumerators have different numbers: give the number"};
  }
  return body.value_or(request.body);
}

template <class Reply>
StateAnswer<Reply> answering(actors::ReplyTo<Reply> reply) {
  auto shared = std::make_shared<actors::ReplyTo<Reply>>(std::move(reply));
  return [shared](base::Result<Reply> result) {
    if (result.ok()) {
      shared->send(std::move(result).value());
    } else {
      shared->refuse(result.error().text(), result.error().code);
    }
  };
}

/// For NodeCore::tasks(), so that a store that hangs holds no handler of the service.
template <class Reply>
Task<> answer_with(Task<base::Result<Reply>> work, actors::ReplyTo<Reply> reply) {
  base::Result<Reply> result = co_await std::move(work);
  answering(std::move(reply))(std::move(result));
}

Task<> wake_and_recall(NodeCore& core, control::Recall recall,
                       actors::ReplyTo<control::DeliveryRow> reply) {
  co_await core.hosting().wake_listed(recall.sender);
  recall_delivery(core.system(), core.hosting().catalog().actor_of(recall.sender), recall,
                  std::move(reply));
}

}  // namespace

control::NameRow ControlActor::own_row() const {
  return {control::actor_name,     "control", core_->system().node().name, 0,
          control_actor_id.value, "running"};
}

void ControlActor::check_joined() const {
  if (!core_->knows_names()) {
    refuse(Errc::unavailable, core_->health().reason);
  }
}

control::NameRow ControlActor::find_name(const std::string& name) const {
  check_joined();
  if (auto row = core_->hosting().status(name)) {
    return std::move(*row);
  }
  refuse(Errc::not_found, unknown_name(*core_, name));
}

actors::ActorRef<ControlActor> ControlActor::peer(const std::string& node) const {
  check_joined();
  for (const auto& member : live_members(*core_)) {
    if (member.id.name == node) {
      return actors::ActorRef<ControlActor>{core_->control_of(member.id)};
    }
  }
  refuse(Errc::not_found, "no node '" + node + "' in the cluster");
}

std::vector<NodeWatch::Peer> ControlActor::peers() const {
  return core_->watch().peers();
}

std::string ControlActor::other_holder(const std::string& name) const {
  const control::NameRow row = core_->hosting().status(name).value_or(control::NameRow{});
  // The holder may be an earlier life of this node. A request that is passed on by that name would
  // come back here without end.
  return row.state == "asleep" && row.node != system().node().name ? row.node : std::string{};
}

Task<control::StatusReply> ControlActor::on(control::Status) {
  control::StatusReply reply;
  reply.cluster = core_->config().cluster;
  reply.node = system().node().name;
  reply.ready = on(control::Health{}).ready;
  reply.epoch = core_->view_version();
  reply.names = core_->names_access().place();
  const auto members = live_members(*core_);
  reply.lost = core_->lost_nodes().all(core_->cluster().members());
  // The store may tell of a death before the members do.
  std::erase_if(reply.lost, [&](const control::LostNode& lost) {
    return std::ranges::any_of(members, [&](const auto& one) { return one.id.name == lost.name; });
  });
  auto asking = ask_all(control::NodeStats{});
  auto told = co_await replies_of(std::move(asking), reply.unanswered);
  for (std::size_t i = 0; i < members.size(); ++i) {
    control::MemberRow row = std::move(told[i]);
    row.name = members[i].id.name;
    row.incarnation = members[i].id.incarnation;
    if (std::string seen = shown_state(members[i]); seen != "up" || row.state.empty()) {
      row.state = std::move(seen);
    }
    row.address = members[i].address;
    reply.members.push_back(std::move(row));
  }
  co_return reply;
}

control::MemberRow ControlActor::on(const control::NodeStats&) {
  core_->note_conditions();
  return core_->own_row();
}

Task<control::ListReply> ControlActor::on(control::List message) {
  check_joined();
  message.limit = std::min(message.limit, listed_max);
  if (message.here) {
    message.limit = message.limit == 0 ? listed_max : message.limit;
    co_return core_->hosting().list_actors(message);
  }
  const auto nodes = peers();
  control::List part = message;
  part.here = true;
  // Names are spread evenly, so each node has about its share of a page.
  const std::size_t share = message.limit / std::max<std::size_t>(nodes.size(), 1) + 16;
  part.limit = std::min(message.limit, static_cast<std::uint32_t>(share));
  auto asking = ask_all(part);
  auto asking_states = ask_all(control::NodeStats{});
  std::vector<std::string> unanswered;
  auto pages = co_await replies_of(std::move(asking), unanswered);
  const auto states = co_await std::move(asking_states);

  pages.insert(pages.begin(), core_->hosting().list_singles(message));
  std::set<std::string> paused;
  for (std::size_t i = 0; i < nodes.size(); ++i) {
    if (states[i].ok() && states[i].value().state == "paused") {
      paused.insert(nodes[i].node.name);
    }
  }
  control::ListReply reply = merge_pages(std::move(pages), message.limit);
  reply.unanswered = std::move(unanswered);
  for (control::NameRow& row : reply.names) {
    if (paused.contains(row.node)) {
      row.state = "paused";
    }
  }
  co_return reply;
}

Task<control::TypesReply> ControlActor::on(control::Types message) {
  control::TypesReply reply;
  for (const auto& kind : core_->kinds().all()) {
    reply.kinds.push_back(kind->description);
  }
  if (message.here || !core_->knows_names()) {
    co_return reply;
  }
  auto asking = ask_all(control::Types{.here = true});
  auto told = co_await replies_of(std::move(asking), reply.unanswered);
  for (control::TypesReply& theirs : told) {
    for (control::KindRow& kind : theirs.kinds) {
      const auto place = std::ranges::lower_bound(reply.kinds, kind.kind, {}, &control::KindRow::kind);
      if (place == reply.kinds.end() || place->kind != kind.kind) {
        reply.kinds.insert(place, std::move(kind));
      }
    }
  }
  co_return reply;
}

Task<control::DescribeReply> ControlActor::on(control::Describe message) {
  control::DescribeReply reply;
  if (message.name == control::actor_name) {
    reply.where = own_row();
    reply.kind = detail::describe("control", actors::protocol_info<ControlActor>());
    co_return reply;
  }
  reply.where = find_name(message.name);
  const auto is_holder = [&](const auto& member) { return member.id.name == reply.where.node; };
  if (!reply.where.node.empty() && std::ranges::none_of(live_members(*core_), is_holder)) {
    reply.where = {message.name, reply.where.kind, {}, 0, 0, "starting"};  // its holder is gone
  } else if (const std::string holder = other_holder(message.name); !holder.empty()) {
    auto told = co_await peer(holder).ask(message, figures_timeout);
    if (told.ok()) {
      co_return std::move(told).value();
    }
  }
  if (const Catalog::Slot* slot = core_->hosting().catalog().find_slot(message.name);
      slot != nullptr && slot->own_type != nullptr) {
    reply.kind = detail::describe(slot->kind, actors::public_part_of(slot->own_type->protocol));
    co_return reply;
  }
  if (const auto kind = core_->kinds().find(reply.where.kind)) {
    reply.kind = kind->description;
    co_return reply;
  }
  std::string knows = reply.where.node;
  for (const auto& member : live_members(*core_)) {
    knows = knows.empty() && registry::does_host(member, reply.where.kind) ? member.id.name : knows;
  }
  if (knows != system().node().name && !knows.empty()) {
    auto told = co_await peer(knows).ask(message, figures_timeout);
    if (told.ok()) {
      reply.kind = told.value().kind;
    }
  }
  co_return reply;
}

control::EnumsReply ControlActor::on(const control::Enums& /*message*/) const {
  check_joined();
  return {core_->enums().record()};
}

void ControlActor::on(const control::Spawn& message, actors::ReplyTo<control::NameRow> reply) {
  // Only a member can ask the cluster about a name.
  if (!core_->has_joined() && !core_->is_forming()) {
    check_joined();
  }
  core_->hosting().start_kind(
      message.kind,
      {.name = message.name,
       .placement = message.node,
       .respawn = message.respawn,
       .args = message.args},
      answering(std::move(reply)));
}

void ControlActor::on(const control::Stop& message, actors::ReplyTo<control::NameRow> reply) {
  check_joined();
  const auto done = [answer = answering(std::move(reply)), core = core_,
                     name = message.name](auto result) {
    const bool is_pardoned = core->deaths().pardon(name);
    if (!result.ok() && result.error().code == Errc::not_found) {
      if (is_pardoned) {
        result = control::NameRow{name, {}, {}, 0, 0, "stopped"};
      } else if (!core->hosting().host_of(name).empty()) {
        result = base::Error{Errc::not_found,
                             "no actor '" + name + "' runs now; its next message starts one"};
      } else {
        result = base::Error{Errc::not_found, unknown_name(*core, name)};
      }
    }
    answer(std::move(result));
  };
  core_->hosting().stop(message.name, done);
}

void ControlActor::on(const control::Drain& message, actors::ReplyTo<control::DrainReply> reply) {
  if (message.node != system().node().name && !message.node.empty()) {
    actors::detail::relay(reply, peer(message.node), message);
    return;
  }
  auto shared = std::make_shared<actors::ReplyTo<control::DrainReply>>(std::move(reply));
  core_->leave([shared, core = core_](control::DrainReply left) {
    shared->send(std::move(left));
    core->request_end("drained");
  });
}

void ControlActor::on(const control::Cordon& message, actors::ReplyTo<control::CordonReply> reply) {
  if (message.node != system().node().name && !message.node.empty()) {
    actors::detail::relay(reply, peer(message.node), message);
    return;
  }
  core_->cordon(message.is_cordoned);
  reply.send({system().node().name, message.is_cordoned});
}

void ControlActor::on(const control::RemoveNode& message,
                      actors::ReplyTo<control::LostNode> reply) {
  check_joined();
  const auto all = core_->lost_nodes().all(core_->cluster().members());
  const auto lost = std::ranges::find(all, message.node, &control::LostNode::name);
  if (lost == all.end()) {
    refuse(Errc::not_found, "no node '" + message.node + "' is down; drain one that runs");
  }
  core_->hosting().claims().set(
      core_->lost_nodes().remove(message.node),
      [node = *lost, done = answering(std::move(reply))](const auto& stored) {
        done(stored.ok() ? base::Result<control::LostNode>{node} : stored.error());
      });
}

Task<control::RebalanceReply> ControlActor::on(control::Rebalance message) {
  check_joined();
  control::RebalanceReply reply;
  reply.moves_pinned = message.moves_pinned;
  if (message.here) {
    const actors::Channel<std::vector<control::MoveRow>> planned{1};
    const auto take = [planned](auto moves) { (void)planned.try_send(std::move(moves)); };
    core_->tasks().spawn(core_->hosting().plan_moves(take, message.moves_pinned));
    auto moves = co_await planned.receive();
    reply.moves = std::move(*moves);
    if (!message.is_dry_run) {
      core_->hosting().rebalance_now(message.moves_pinned);
    }
    co_return reply;
  }
  message.here = true;
  const auto told = co_await replies_of(ask_all(message, plan_timeout), reply.unanswered);
  for (const control::RebalanceReply& theirs : told) {
    std::ranges::copy(theirs.moves, std::back_inserter(reply.moves));
  }
  co_return reply;
}

Task<control::LedgerReply> ControlActor::on(control::Ledger message) {
  control::LedgerReply reply;
  if (!message.cluster_wide) {
    // The node that has asked waits for figures_timeout.
    reply.nodes.push_back(co_await audited_ledger(core_, &system(), figures_timeout / 4));
    co_return reply;
  }
  check_joined();
  const auto members = live_members(*core_);
  auto asking = ask_all(control::Ledger{.cluster_wide = false});
  const auto told = co_await replies_of(std::move(asking), reply.unanswered);
  for (std::size_t i = 0; i < members.size(); ++i) {
    reply.nodes.push_back(told[i].nodes.size() == 1
                              ? told[i].nodes.front()
                              : control::LedgerRow{.node = members[i].id.name});
  }
  co_return reply;
}

bool ControlActor::on(const control::ReportDeath& message) {
  check_joined();
  core_->take_report(message);
  return true;
}

control::HealthReply ControlActor::on(const control::Health&) {
  core_->note_conditions();
  return core_->health();
}

Task<std::optional<control::WhyReply>> ControlActor::find_end(std::string name) {
  auto asking = ask_all(control::Why{.name = name, .is_gone = true});
  const auto told = co_await std::move(asking);
  std::optional<control::WhyReply> last;
  for (const auto& one : told) {
    if (one.ok() && one.value().last_end &&
        (!last || one.value().last_end->ago_ms < last->last_end->ago_ms)) {
      last = one.value();
    }
  }
  co_return last;
}

Task<control::WhyReply> ControlActor::on(control::Why message) {
  const bool is_alone = std::exchange(message.is_alone, true);
  auto explaining = is_alone || message.is_gone ? explain_one(message) : explain_with_jobs(message);
  control::WhyReply reply = co_await std::move(explaining);
  std::set<std::string> seen{message.name};
  std::string next = is_alone ? "" : reply.waits_for;
  while (!next.empty() && reply.chain.size() < awaited_max && seen.insert(next).second &&
         core_->hosting().status(next)) {
    try {
      auto following = explain_one({.name = next, .is_alone = true});
      const control::WhyReply link = co_await std::move(following);
      reply.chain.push_back({next, link.where.node, link.state, link.verdict});
      next = link.waits_for;
    } catch (const Refusal& refusal) {
      reply.chain.push_back({next, {}, "unknown", refusal.what()});
    }
  }
  co_return reply;
}

Task<control::WhyReply> ControlActor::explain_with_jobs(control::Why message) {
  control::WhyReply reply;
  std::optional<Refusal> no_actor;
  try {
    reply = co_await explain_one(message);
  } catch (const Refusal& refusal) {
    if (refusal.error().code != Errc::not_found) {
      throw;
    }
    no_actor.emplace(refusal);
    reply.where.name = message.name;
    reply.state = "unserved";
    reply.verdict = "no node hosts this name, and no worker has asked for it";
  }
  const auto kind = core_->kinds().find(reply.where.kind);
  const bool is_surely_pool = is_pool(reply) || (kind != nullptr && kind->options.workers > 0);
  // Any actor without state can get jobs.
  const bool may_get_jobs = message.name != control::actor_name &&
                            actors::WorkCounters::group_of(message.name, true) == message.name &&
                            (kind == nullptr || kind->type->state == nullptr);
  if (is_surely_pool || may_get_jobs) {
    co_await add_pool_jobs(self(), system().core().runs().rules(), reply, is_surely_pool);
  }
  if (is_pool(reply)) {
    add_crashes(reply, system());
  }
  if (no_actor && !reply.work) {
    throw Refusal{*no_actor};
  }
  if (!no_actor && !reply.work) {
    co_await add_failing_delivery(self(), reply);
  }
  co_return reply;
}

Task<> ControlActor::add_own_work(control::WhyReply& reply) {
  const auto kind = core_->kinds().find(reply.where.kind);
  if (reply.where.actor != 0 || kind == nullptr || kind->type->state != nullptr) {
    co_await add_pending(system(), core_->states(), reply);
  }
}

Task<Stashed> ControlActor::on(const CountStashed& message) {
  return count_stashed(system(), core_->crews().actor_of(message.pool));
}

Task<> ControlActor::add_stash(control::WhyReply& reply) {
  // The asker waits for figures_timeout, and a silent node must not use that up.
  constexpr base::Duration crews_timeout = std::chrono::milliseconds{300};
  const bool has_crews = reply.type == "Pool" && !reply.where.kind.empty();
  Stashed sum;
  if (has_crews && reply.state != "idle") {
    auto asking = ask_all(CountStashed{reply.where.name}, crews_timeout);
    const auto told = co_await std::move(asking);
    for (const auto& crew : told) {
      sum.add(crew.value_or({}));
    }
  } else if (reply.held_ms < 0 && reply.own_thread_ms < 0) {
    auto counting = count_stashed(system(), {reply.where.actor});
    sum = co_await std::move(counting);
  }
  conclude_from_stash(reply, sum);
}

Task<control::WhyReply> ControlActor::explain_one(control::Why message) {
  if (message.is_gone) {
    auto told = explain_end(*core_, message.name);
    if (!told) {
      refuse(Errc::not_found, "no actor '" + message.name + "' has ended here lately");
    }
    co_return std::move(*told);
  }
  auto stopped = explain_ban(*core_, message.name);
  if (stopped = stopped ? stopped : explain_rest(*core_, message.name); stopped) {
    co_await add_own_work(*stopped);
    co_return std::move(*stopped);
  }
  const bool is_passed_on = message.where.actor != 0;
  if (!is_passed_on && message.name != control::actor_name && core_->knows_names() &&
      !core_->hosting().status(message.name)) {
    auto end = co_await find_end(message.name);
    if (end) {
      co_return std::move(*end);
    }
  }
  if (!is_passed_on) {
    message.where = message.name == control::actor_name ? own_row() : find_name(message.name);
  }
  const std::string holder = message.where.node;
  const bool is_known_here = message.where.actor == 0 && other_holder(message.name).empty();
  if (is_passed_on || is_known_here || holder == system().node().name) {
    control::WhyReply reply = explain(*core_, message.where);
    co_await add_workers(reply);
    co_await add_pool_messages(system(), reply);
    co_await add_own_work(reply);
    co_await add_stash(reply);
    co_await add_handlers(*core_, reply);
    co_return reply;
  }
  if (message.where.actor == 0) {
    message.where = {};  // the holder looks itself
  }
  auto told = co_await peer(holder).ask(message, figures_timeout);
  if (told.ok()) {
    co_return std::move(told).value();
  }
  if (told.error().kind == actors::AskError::Kind::refusal) {
    throw Refusal{told.error().reason, told.error().code};
  }
  refuse(Errc::timed_out, "node '" + holder + "', which holds '" + message.name +
                              "', does not answer: " + told.error().reason);
}

void ControlActor::on(const control::States& message, actors::ReplyTo<control::StatesReply> reply) {
  list_stored_states(*core_, message, answering(std::move(reply)));
}

void ControlActor::on(const control::ReadState& message,
                      actors::ReplyTo<control::StateReply> reply) {
  core_->tasks().spawn(answer_with(read_stored_state(*core_, message.name), std::move(reply)));
}

void ControlActor::on(const control::SetState& message, actors::ReplyTo<control::StateSet> reply) {
  using Result = base::Result<control::StateSet>;
  check_joined();
  value_or_refuse(check_new_state(message));
  std::string other = other_holder(message.name);
  other = other.empty() ? other_host(*core_, message.name) : other;
  if (!other.empty()) {
    actors::detail::relay(reply, peer(other), message);
    return;
  }
  const base::Bytes fields = value_or_refuse(state_with_numbers(core_->kinds(), message));
  core_->loop().post(
      [core = core_, name = message.name, fields, done = answering(std::move(reply))] {
        if (const auto readable = try_new_state(core->kinds(), name, fields); !readable) {
          done(readable.error());
          return;
        }
        core->hosting().replace_state(name, fields, [done, name](const auto& set) {
          done(set ? Result{control::StateSet{name}} : Result{set.error()});
        });
      });
}

void ControlActor::on(const control::EraseState& message,
                      actors::ReplyTo<control::StateErased> reply) {
  check_joined();
  if (const std::string holder = other_holder(message.name); !holder.empty()) {
    actors::detail::relay(reply, peer(holder), message);
    return;
  }
  using Result = base::Result<control::StateErased>;
  core_->hosting().erase_state(
      message.name, [done = answering(std::move(reply)), name = message.name](const auto& erased) {
        done(erased.ok() ? Result{control::StateErased{name, *erased}} : erased.error());
      });
}

void ControlActor::on(const control::Recall& message, actors::ReplyTo<control::DeliveryRow> reply) {
  const control::NameRow where = find_name(message.sender);
  if (!where.node.empty() && where.node != system().node().name) {
    actors::detail::relay(reply, peer(where.node), message);
  } else if (where.actor != 0) {
    recall_delivery(system(), {where.actor}, message, std::move(reply));
  } else {
    core_->tasks().spawn(wake_and_recall(*core_, message, std::move(reply)));
  }
}

void ControlActor::on(const control::ReadStream& message,
                      actors::ReplyTo<control::StreamItems> reply) {
  read_stream(system(), core_->router(), message, std::move(reply),
              core_->router().clients().stream());
}

actors::Task<> ControlActor::on(LimitedRequest request, actors::ReplyTo<void> reply) {
  const auto read = request.as<control::ReadStream>();
  if (!read) {
    check_joined();
    actors::detail::relay(reply, work_service(), std::move(request));
    co_return;
  }
  bool is_own = core_->router().clients().stream_grants().allows(request.key, *read);
  if (!is_own && read->reader == 0) {
    const HasStreamGrant question{request.key, read->stream};
    const auto answers = co_await ask_all(question, scan_answer_time);
    is_own = std::ranges::any_of(answers, [](const auto& has) { return has.value_or(false); });
  }
  if (is_own) {
    on(*read, actors::ReplyTo<control::StreamItems>{actors::detail::right_of(reply)});
  } else {
    actors::detail::right_of(reply).fail(core_->router().audit()->refuse(request));
  }
}

bool ControlActor::on(const HasStreamGrant& message) {
  return core_->router().clients().stream_grants().allows(message.key, {.stream = message.stream});
}

bool ControlActor::on(const DoesKindStart& message) {
  return core_->hosting().failing_slots().on(message);
}

void ControlActor::on(const HasNameStarted& message, actors::ReplyTo<bool> reply) {
  core_->hosting().failing_slots().on(message, std::move(reply));
}

actors::ActorRef<WatchActor> ControlActor::watch_service() const {
  return actors::ActorRef<WatchActor>{core_->watch().service()};
}

actors::ActorRef<WorkActor> ControlActor::work_service() {
  const auto store = core_->states();
  WorkDesk::View view{.own_control = self(),
                      .has_store = store.value_or(nullptr) != nullptr,
                      .store = core_->open_states(),
                      .store_failure = store.ok() ? "" : store.error().context,
                      .audit = core_->router().audit()};
  for (const auto& member : live_members(*core_)) {
    view.peers.push_back({member.id.name, core_->control_of(member.id)});
  }
  work_desk_->set(std::move(view));
  if (!work_service_ || !system().activation_of(work_service_.id())) {
    work_service_ =
        system()
            .spawn<WorkActor>({.name = "system/work", .own_thread = true},
                              std::shared_ptr<const WorkDesk>{work_desk_})
            .value_or({});
  }
  return work_service_;
}

void ControlActor::on(const MarksChanged& /*unused*/) {
  core_->watch().queue_counts().note_change();
}

void ControlActor::on(const FenceBatches& message) {
  core_->batch_fences()->set(message, now());
}

void ControlActor::wake(const std::vector<std::string>& names) {
  for (const std::string& name : names) {
    core_->hosting().waker().wake(name);
  }
}

void ControlActor::on(const control::Listen& message, actors::ReplyTo<control::ListenReply> reply) {
  check_joined();
  core_->watch().topic_clients().listen(message, self(), reply);
}

void ControlActor::on(const control::Publish& message, actors::ReplyTo<control::Published> reply) {
  check_joined();
  base::Bytes body = value_or_refuse(published_body(core_->kinds(), message));
  core_->watch().topic_clients().publish({message.topic, message.message, std::move(body)}, reply);
}

void ControlActor::on(const PassMessages& message, actors::ReplyTo<bool> reply) {
  core_->hosting().handover().on(message, std::bind_front(answering(std::move(reply)), true));
}

void ControlActor::on(const HoldMessages& message, actors::ReplyTo<bool> reply) {
  core_->hosting().handover().on(message, std::bind_front(answering(std::move(reply)), true));
}

void ControlActor::on(const EndActivation& message, actors::ReplyTo<bool> reply) {
  const base::TimePoint deadline = reply.deadline();
  core_->hosting().commands().on(message, deadline, now() + NameCommands::record_wait_max,
                                 answering(std::move(reply)));
}

void ControlActor::on(const CountJobs& message, actors::ReplyTo<JobCount> reply) {
  core_->crews().count(message, std::move(reply));
}

base::Result<Crew> ControlActor::on(const FindCrew& message) {
  return core_->crews().find(message);
}

void ControlActor::on(const AskNames& message, actors::ReplyTo<registry::StoreAnswer> reply) {
  if (!registry::is_valid(message.life) || !registry::is_valid(message.request)) {
    reply.refuse("malformed", Errc::invalid_argument);
    return;
  }
  NamesStore& store = names_store_of(*core_);
  store.ask(message.life, message.request, answering(std::move(reply)));
}

void ControlActor::on(const SyncNames& /*message*/, actors::ReplyTo<std::uint64_t> reply) {
  NamesStore& store = names_store_of(*core_);
  store.sync(answering(std::move(reply)));
}

}  // namespace troupe::node

template const troupe::actors::ActorType& troupe::actors::actor_type<troupe::node::ControlActor>();
