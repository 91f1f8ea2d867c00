#include "node/routing/router.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/activation.hpp"
#include "actors/message/peer_types.hpp"
#include "actors/rules/name_rule.hpp"
#include "actors/system/activations.hpp"
#include "actors/system/name_watch.hpp"
#include "base/log.hpp"
#include "base/wire/message.hpp"
#include "node/routing/client_gate.hpp"
#include "node/routing/envelope_codec.hpp"
#include "node/routing/peer/inflow.hpp"
#include "node/routing/peer_table.hpp"
#include "protocol/audit_log.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/permissions.hpp"

namespace troupe::node {

using actors::AskError;
using actors::BlockKind;
using actors::Control;
using actors::Envelope;
using base::LogLevel;
using base::Outcome;
using base::RecordKind;
using transport::Lane;

namespace {

constexpr base::Duration client_timeout_default = std::chrono::seconds{60};

}  // namespace

/// The sink for references to unknown nodes.
class Router::LostSink final : public actors::MessageSink {
 public:
  using MessageSink::MessageSink;
  Outcome deliver(Envelope&&) override { return Outcome::node_lost; }
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId) const override { return {}; }
};

/// Forwards the mailbox of a moved actor to its successor.
class Router::SuccessorSink final : public actors::MessageSink {
 public:
  explicit SuccessorSink(Router& router) : MessageSink(router.system_), router_(router) {}
  Outcome deliver(Envelope&& envelope) override {
    const std::string name = router_.moved_name(envelope->target);
    return name.empty() ? Outcome::no_such_actor
                        : router_.names_.deliver(name, std::move(envelope),
                                                 NameDirectory::Origin::former_holder);
  }
  [[nodiscard]] actors::ActorAddress address_of(base::ActorId) const override { return {}; }

 private:
  Router& router_;
};

Router::Router(actors::SystemCore& system, NameDirectory& names, RouterListener& listener)
    : system_(system),
      names_(names),
      listener_(listener),
      lost_(std::make_unique<LostSink>(system)),
      successors_(std::make_unique<SuccessorSink>(*this)),
      peers_(std::make_unique<PeerTable>(system, names)),
      clients_(std::make_unique<ClientGate>(system, names)),
      audit_(std::make_shared<AuditLog>(system.clock())) {}

Router::~Router() = default;

std::shared_ptr<RemoteSink> Router::find(const base::NodeId& node) const {
  return peers_->find(node);
}

actors::MessageSink* Router::referred(const base::NodeId& node) {
  actors::MessageSink* const sink = peers_->refer(node);
  return sink != nullptr ? sink : lost_.get();
}

actors::AnyRef Router::ref(const base::NodeId& node, base::ActorId actor) {
  return {*referred(node), actor};
}

void Router::add_own(const base::NodeId& earlier) {
  base::MutexLock lock{mutex_};
  own_.push_back(earlier);
}

bool Router::has_returned(const base::NodeId& node) const {
  return peers_->has_returned(node);
}

actors::AnyRef Router::ref_for(const actors::ActorAddress& address) {
  return address.name.empty() ? RefResolver::ref_for(address) : names_.ref(address.name);
}

actors::MessageSink* Router::sink_for(const actors::ActorAddress& address) {
  if (!address.name.empty()) {
    return &names_.sink(address.name);
  }
  bool is_own = address.node == system_.node();
  if (!is_own && address.node.name == system_.node().name) {
    base::MutexLock lock{mutex_};
    is_own = std::find(own_.begin(), own_.end(), address.node) != own_.end();
  }
  if (!is_own) {
    return referred(address.node);
  }
  actors::MessageSink* sink = system_.sink_of(address.actor);
  return sink != nullptr ? sink : lost_.get();
}

bool Router::is_hosted(const std::string& name) const {
  return names_.check_start(name) != Outcome::no_such_actor;
}

std::string Router::report_unknown(const std::string& name, bool is_asked) {
  return names_.report_unknown(name, is_asked);
}

void Router::announce_stop(base::ActorId actor) {
  for (const auto& peer : peers_->all()) {
    peer->tell_stop(actor);
  }
}

void Router::on_peer_up(const std::shared_ptr<transport::Link>& link) {
  const transport::PeerInfo& peer = link->peer();
  if (peer.is_client) {
    counters_.clients.fetch_add(1, std::memory_order_relaxed);
    clients_->add(link);
    base::log(LogLevel::debug, "node", "client {} connected", peer.id.text());
    return;
  }
  system_.peer_types().add(peer.id, peer.types);
  peers_->link_up(peer.id)->set_link(link);
  listener_.on_link_up(peer.id, peer.address);
  names_.flush();
}

void Router::on_connection(const transport::Link& link, transport::Connection state,
                           const std::string& reason) {
  const std::shared_ptr<RemoteSink> sink = find(link.peer().id);
  if (link.peer().is_client || sink == nullptr) {
    return;
  }
  const bool connected = state == transport::Connection::connected;
  if (!connected && sink->is_connected()) {
    link_breaks_.note(link.peer().id, reason, system_.clock().now());
  }
  sink->set_connected(connected);
  if (connected) {
    once_connected_.insert(link.peer().id);
    names_.flush();
  } else if (state == transport::Connection::refused || once_connected_.contains(link.peer().id)) {
    // A first connection that takes long makes no suspect: only the pings do.
    base::log(LogLevel::info, "node", "connection to {} broke: {}", link.peer().id.text(), reason);
    listener_.on_link_lost(link.peer().id, state == transport::Connection::refused);
  }
}

void Router::on_peer_down(const transport::Link& link, const std::string& reason) {
  last_ = {};
  const base::NodeId& peer = link.peer().id;
  if (link.peer().is_client) {
    counters_.clients.fetch_sub(1, std::memory_order_relaxed);
    clients_->remove(peer);
    return;
  }
  if (const std::shared_ptr<RemoteSink> sink = find(peer)) {
    sink->lose(reason);
    sink->inflow().clear();
    end_watches_of(*sink);
    peers_->link_down(peer);
  }
  system_.peer_types().remove(peer);
  once_connected_.erase(peer);
  link_breaks_.forget(peer);
  listener_.on_link_down(peer);
}

/// Otherwise an actor that runs for long would keep the watchers of every dead node.
void Router::end_watches_of(RemoteSink& lost) {
  for (const auto& [watcher, watched] : lost.watches().take_theirs()) {
    if (actors::MessageSink* const sink = system_.sink_of(watched)) {
      (void)sink->deliver(actors::control_envelope(Control::unwatch, watched,
                                                   actors::WatchOrder{{lost.refer(), watcher}}));
    }
  }
}

void Router::on_unreachable(const std::string& address, const base::Error& error) {
  listener_.on_unreachable(address, error);
}

void Router::on_records(const std::shared_ptr<transport::Link>& from, Lane,
                        const transport::Arrived& arrived) {
  if (last_.link != from) {
    last_ = from->peer().is_client ? Source{from, nullptr, clients_->find(from->peer().id)}
                                   : Source{from, find(from->peer().id), nullptr};
  }
  if (last_.sink == nullptr && last_.asks == nullptr) {
    return;  // lost meanwhile
  }
  Recipient recipient;
  base::RecordReader reader{arrived.records};
  for (base::Record record; reader.next(record);) {
    bool is_valid = true;
    switch (record.kind) {
      case RecordKind::to:
      case RecordKind::to_name: is_valid = recipient.read(record); break;
      case RecordKind::trace: is_valid = record.take(recipient.trace); break;
      case RecordKind::message:
        if (!recipient.trace && on_messages(last_, recipient, record, reader)) {
          break;
        }
        [[fallthrough]];
      case RecordKind::request:
      case RecordKind::offer:
        is_valid = on_message(last_, recipient, record, arrived.clock_offset);
        recipient.trace.span = 0;
        break;
      default: is_valid = on_record(last_, record);
    }
    if (!is_valid && counters_.malformed_records.fetch_add(1, std::memory_order_relaxed) == 0) {
      base::log(LogLevel::warn, "node", "ignored a record of kind {} from {}",
                static_cast<int>(record.kind), from->peer().id.text());
    }
  }
}

bool Router::on_messages(const Source& from, const Recipient& recipient, base::Record next,
                         base::RecordReader& rest) {
  if (from.sink == nullptr || !recipient.is_known) {
    return false;
  }
  std::array<base::ByteView, actors::MessageChain::messages_max> bodies;
  std::size_t count = 0;
  base::RecordReader reader = rest;
  base::RecordReader behind = rest;
  while (next.kind == RecordKind::message && base::places_for(next.content.size()) == 1) {
    bodies[count++] = next.content;
    behind = reader;
    if (count == bodies.size() || !reader.next(next)) {
      break;
    }
  }
  const base::To& to = recipient.to;
  if (count < 2 ||
      !from.sink->inflow().deliver({.type_id = to.type,
                                    .shape = to.shape,
                                    .target = {to.target},
                                    .sender = from.sink->number_of_sender({to.sender})},
                                   {bodies.data(), count}, recipient.name)) {
    return false;
  }
  rest = behind;
  return true;
}

/// Handles what is no message for an actor.
bool Router::on_record(const Source& from, base::Record record) {
  if (from.sink == nullptr) {
    return on_unknown(from, record);  // clients send messages only
  }
  switch (record.kind) {
    case RecordKind::reply:
    case RecordKind::failure:
    case RecordKind::receipt:
      if (auto answer = decode_answer(record)) {
        from.sink->take_answer(std::move(*answer));
        return true;
      }
      return false;
    case RecordKind::credit:  // for what this node sends
      if (base::Credit credit; record.take(credit)) {
        from.link->hear(credit);
        from.sink->waits().serve(credit.target);
        return true;
      }
      return false;
    case RecordKind::done:  // for what comes
      if (std::uint64_t target = 0; record.take(target)) {
        from.sink->inflow().done(target);
        return true;
      }
      return false;
    case RecordKind::given_up: {
      base::ActorId request;
      const bool is_valid = record.take(request.value);
      from.sink->given_up().add(request);
      return is_valid;
    }
    case RecordKind::stopped: {
      base::ActorId actor;
      const bool is_valid = record.take(actor.value);
      system_.activations().note_stop(from.sink->peer(), actor);
      return is_valid;
    }
    case RecordKind::stop: {
      base::ActorId actor;
      // A malformed record must end no actor, although it may begin with the number of one.
      if (!record.take(actor.value) || !record.content.empty()) {
        return false;
      }
      if (actors::MessageSink* const sink = system_.sink_of(actor);
          sink != nullptr && sink->is_local_actor()) {
        actors::SystemCore::stop({*sink, actor});
      }
      return true;
    }
    case RecordKind::watch:
    case RecordKind::unwatch: return on_watch(from, record);
    case RecordKind::terminated: return on_terminated(from, record);
    case RecordKind::cluster:
      listener_.on_cluster_message(from.link->peer().id,
                                   base::Bytes{record.content.begin(), record.content.end()});
      return true;
    default: return on_unknown(from, record);
  }
}

/// A record of a later version. Its size is known, so the next one can be read.
bool Router::on_unknown(const Source& from, base::Record record) {
  std::uint64_t number = 0;
  const auto kind = static_cast<std::uint8_t>(record.kind);
  if (kind >= base::first_answerable_kind && record.take(number)) {
    refuse(from, number, Outcome::refused,
           "this node does not know requests of kind " + std::to_string(kind));
  }
  return false;
}

void Router::refuse(const Source& from, std::uint64_t request, Outcome outcome, std::string why) {
  Envelope failure = actors::failure_envelope({AskError::Kind::not_run, outcome, std::move(why)});
  failure->target = {request};
  if (from.sink == nullptr) {
    PeerReplies::send_to_client(*failure, *from.link);
  } else {
    (void)from.sink->deliver(std::move(failure));
  }
}

/// Where the reply of a request goes. A node gets it directly.
actors::ReplyAddress Router::reply_address(const Source& from, const Recipient& recipient,
                                           std::uint64_t number,
                                           const actors::MessageBlock& message) {
  if (number == 0) {
    return {};
  }
  if (from.sink != nullptr) {
    return {&from.sink->refer(), {number}};
  }
  const base::TimePoint deadline = message.deadline != base::time_never
                                       ? message.deadline
                                       : system_.clock().now() + client_timeout_default;
  const RequestUse use = use_of_request(recipient.name, recipient.to.type);
  const bool is_watched = use == RequestUse::work || use == RequestUse::stream;
  const ClientRequest request{use, recipient.name, message.body(), recipient.to.type};
  return {&system_.requests(), from.asks->open({number}, deadline, is_watched, request)};
}

bool Router::on_message(const Source& from, const Recipient& recipient, const base::Record& record,
                        base::Duration clock_offset) {
  std::uint64_t number = 0;
  auto decoded = decode_message(recipient, record, clock_offset, number);
  const bool is_allowed = recipient.is_known && (from.sink != nullptr || !recipient.name.empty());
  if (!decoded || !is_allowed) {
    if (number != 0) {
      refuse(from, number, Outcome::refused,
             recipient.is_known ? "clients send to names, not to numbers"
                                : "the message has no receiver");
    }
    return false;
  }
  Envelope envelope = std::move(*decoded);
  if (recipient.trace) [[unlikely]] {
    actors::add_trace(envelope, recipient.trace, system_.clock());
  }
  // The mark stays with the message, so the mailbox that gets it in the end can refuse a private one.
  envelope->sender = from.sink != nullptr ? from.sink->number_of_sender(envelope->sender)
                                          : actors::MessageBlock::client_sender;
  envelope->set_reply(reply_address(from, recipient, number, *envelope));
  if (number != 0) {
    envelope->note_arrival(envelope->deadline - system_.clock().coarse_now());
  }
  if (envelope->reply() && !envelope->reply().request) {
    system_.reject(envelope, Outcome::mailbox_full, recipient.name);
    refuse(from, number, Outcome::mailbox_full, "too many asks are open in this node");
    return true;
  }
  if (from.asks != nullptr && number != 0 &&
      from.asks->turn_away(envelope->reply().request, envelope->deadline)) {
    return true;
  }
  const auto refusal =
      from.sink == nullptr ? admit(from.link->peer(), recipient, envelope) : std::nullopt;
  const Outcome outcome = refusal ? Outcome::refused : deliver(from, envelope, recipient.name);
  if (outcome == Outcome::accepted) {
    return true;
  }
  if (!envelope->wants_receipt) {  // else the sender tries again, and counts it if it gives up
    system_.reject(envelope, outcome, recipient.name);
  }
  actors::ReplyRight asker{envelope->reply(), envelope->by_name, envelope->deadline};
  if (envelope->wants_receipt) {
    asker.send(Envelope::of(BlockKind::receipt, actors::message_type<actors::Receipt>,
                            actors::Receipt{outcome}));
  } else {
    const std::string rule =
        outcome == Outcome::no_such_actor ? actors::broken_key_rule(recipient.name) : "";
    asker.fail({AskError::Kind::not_run, outcome,
                refusal         ? *refusal
                : !rule.empty() ? rule
                : recipient.name.empty()
                    ? "the message was not accepted"
                : outcome == Outcome::no_such_actor
                    ? "no actor has the name '" + std::string{recipient.name} +
                          "': check its spelling, and that a node hosts it"
                    : "the message for '" + std::string{recipient.name} + "' was not accepted"});
  }
  return true;
}

std::optional<std::string> Router::admit(const transport::PeerInfo& client,
                                         const Recipient& recipient, Envelope& envelope) {
  const Requester by{client.key_name, client.id.name};
  const std::uint32_t type = recipient.to.type;
  Verdict verdict = verdict_for(client, recipient.name, type, envelope->body(),
 envelope->reply() && !envelope->wants_receipt);
  if (verdict.refusal) {
    audit_->note_refused(
        by, [&] { return operation_of(recipient.name, type, envelope->body()); }, *verdict.refusal);
  } else if (verdict.limited) {
    Envelope limited = Envelope::of(BlockKind::message, actors::message_type<LimitedRequest>,
                                    std::move(*verdict.limited), actors::Answerable::yes);
    actors::copy_trace(*envelope, limited);
    limited->by_name = envelope->by_name;
    limited->wants_receipt = envelope->wants_receipt;
    limited->deadline = envelope->deadline;
    limited->set_reply(envelope->reply());
    envelope = std::move(limited);
  } else {
    AuditLog::note_admitted(by, recipient.name, type, envelope->body());
  }
  return std::move(verdict.refusal);
}

Outcome Router::deliver(const Source& from, Envelope& envelope, std::string_view to_name) {
  if (from.sink == nullptr) {
    return names_.deliver(std::string{to_name}, std::move(envelope));
  }
  // An asker learns if there is no room. A watch has to keep its place.
  envelope->is_accepted = !envelope->reply() || actors::is_name_watch(*envelope);
  const Outcome outcome = from.sink->inflow().deliver(std::move(envelope), to_name);
  if (!to_name.empty()) {
    return outcome;
  }
  if (outcome == Outcome::stopped || outcome == Outcome::no_such_actor) {
    const std::string name = moved_name(envelope->target);
    if (!name.empty()) {
      return names_.deliver(name, std::move(envelope), NameSink::Origin::other_node);
    }
  }
  return outcome;
}

/// Handles watch and unwatch.
bool Router::on_watch(const Source& from, base::Record record) {
  base::ActorId ours;
  base::ActorId watcher;
  if (!record.take(ours.value) || !record.take(watcher.value)) {
    return false;
  }
  const actors::AnyRef theirs{from.sink->refer(), watcher};
  actors::MessageSink* sink = system_.sink_of(ours);
  const bool is_here = sink != nullptr && sink->is_local_actor();
  if (record.kind == RecordKind::unwatch) {
    from.sink->watches().unwatched({theirs.id(), ours});
  } else if (is_here) {
    from.sink->watches().watched({theirs.id(), ours});
  }
  if (is_here) {
    const Control order = record.kind == RecordKind::watch ? Control::watch : Control::unwatch;
    (void)sink->deliver(actors::control_envelope(order, ours, actors::WatchOrder{theirs}));
  } else if (record.kind == RecordKind::watch) {
    (void)theirs.sink()->deliver(actors::control_envelope(
        Control::terminated, theirs.id(),
        actors::Ending{
            {*lost_, ours}, actors::ExitReason::no_such_actor, "there is no such actor"}));
  }
  return true;
}

bool Router::on_terminated(const Source& from, base::Record record) {
  base::ActorId ours;
  base::ActorId theirs;
  if (!record.take(ours.value) || !record.take(theirs.value)) {
    return false;
  }
  const auto body = base::from_wire<TerminatedBody>(record.content);
  if (!body.ok() || body->reason >= actors::exit_reason_count) {
    return false;
  }
  actors::MessageSink* watcher = system_.sink_of(ours);
  // Also without a known watch: one that has come by name is known only with its reply.
  (void)from.sink->watches().end({ours, theirs});
  if (watcher != nullptr && watcher->is_local_actor()) {
    (void)watcher->deliver(actors::control_envelope(
        Control::terminated, ours,
        actors::Ending{{from.sink->refer(), theirs}, static_cast<actors::ExitReason>(body->reason),
                       body->text, {}, body->restarting_parent}));
  }
  return true;
}

std::optional<base::Bytes> Router::last_records(const transport::Link& client, bool can_stay) {
  const std::shared_ptr<ClientAsks> asks = clients_->find(client.peer().id);
  return asks != nullptr ? asks->last_records(can_stay) : base::Bytes{};
}

void Router::on_room(const transport::Link& link) {
  if (const auto sink = link.peer().is_client ? nullptr : find(link.peer().id)) {
    sink->say_waiting();
  }
}

void Router::on_undelivered(const transport::Link& link, Lane, base::ByteView records) {
  if (!link.peer().is_client) {
    // on_peer_down() ends the asks.
    for_each_undelivered(records, [this](const Undelivered& undelivered) {
      system_.undeliver(*undelivered.message, Outcome::node_lost, undelivered.name);
    });
  }
}

std::size_t Router::open_requests() const {
  std::size_t sum = 0;
  for (const auto& sink : peers_->all()) {
    sum += sink->open_requests();
  }
  return sum;
}

bool Router::has_unacknowledged() const {
  return std::ranges::any_of(peers_->all(), &RemoteSink::has_unacknowledged);
}

actors::AnyRef Router::successor_of(base::ActorId actor, const std::string& name) {
  base::MutexLock lock{mutex_};
  moved_.insert_or_assign(actor.value, name);
  return {*successors_, actor};
}

actors::LeftHook Router::to_successor(const std::string& name) {
  return [this, name](Envelope&& message) {
    const base::ActorId ended = message->target;
    (void)successor_of(ended, name).pass_on(std::move(message));
  };
}

actors::LeftHook Router::to_own_successor() {
  return [this](Envelope&& message) {
    const auto ended = actors::Activation::behind(system_.sink_of(message->target)).status();
    if (ended.is_alive) {  // it restarts, so the name would wait for a successor in vain
      system_.count_sent();
      system_.dead_letter(std::move(message), {actors::AskError::Kind::not_run, Outcome::stopped,
                                               "the actor restarts without it"});
      return;
    }
    to_successor(std::string{ended.name})(std::move(message));
  };
}

void Router::forget_moved(base::ActorId actor) {
  base::MutexLock lock{mutex_};
  moved_.erase(actor.value);
}

std::string Router::moved_name(base::ActorId actor) const {
  base::MutexLock lock{mutex_};
  const auto found = moved_.find(actor.value);
  return found == moved_.end() ? std::string{} : found->second;
}

}  // namespace troupe::node
