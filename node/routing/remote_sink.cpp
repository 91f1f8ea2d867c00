#include "node/routing/remote_sink.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/jobs/work_requests.hpp"
#include "actors/message/peer_types.hpp"
#include "actors/message/readable_types.hpp"
#include "actors/patterns/stream_source.hpp"
#include "actors/scheduler/handler_timer.hpp"
#include "actors/state/job_messages.hpp"
#include "actors/system/name_watch.hpp"
#include "actors/system/observer.hpp"
#include "base/log.hpp"
#include "base/wire/record.hpp"
#include "protocol/control_protocol.hpp"
#include "node/routing/envelope_codec.hpp"
#include "protocol/repetition.hpp"
#include "node/routing/name_directory.hpp"
#include "node/routing/peer/inflow.hpp"
#include "transport/frame.hpp"

namespace troupe::node {

namespace {

using actors::BlockKind;
using actors::Control;
using actors::Envelope;
using base::Outcome;
using base::RecordKind;
using transport::Lane;

/// The deadline of a forwarded request that has none.
constexpr base::Duration relay_timeout = std::chrono::seconds{60};
/// How often the peer is told which askers no longer wait.
constexpr base::Duration askers_interval = std::chrono::milliseconds{250};

/// Sets `problem` if the message can never be sent.
Outcome encode_and_send(const actors::MessageBlock& message, EncodeOptions options,
                        std::string_view name, transport::Link& link, const KnownTypes& known,
                        const actors::PeerTypes& peers, std::string& problem) {
  std::array<std::byte, 4096> room;
  base::WireWriter body{room.data(), room.size()};
  body.by_name = options.by_name || message.by_name;
  base::Bytes renamed;
  try {
    if (body.by_name || (message.type == nullptr && message.shape() == 0)) {
      renamed = peers.with_former_names(message, options.resolver);
    }
    if (message.type != nullptr && renamed.empty()) {
      message.type->encode(body, message.value());
    }
  } catch (...) {  // a field's own codec
    problem = "the message could not be encoded: " + actors::detail::text_of_exception();
    return Outcome::refused;
  }
  if (!renamed.empty()) {
    options.by_name = true;
  } else if (message.type == nullptr) {
    // It came from another node. Its fields may have changed between that one and the next.
    options.by_name = options.by_name && actors::encode_by_name(message, renamed, options.resolver);
  }
  const base::ByteView bytes = !renamed.empty()          ? base::ByteView{renamed}
                               : message.type != nullptr ? body.written()
                                                         : message.body();
  if (bytes.size() > transport::body_bytes_max) {
    problem = "the message has " + std::to_string(bytes.size()) +
              " bytes; between nodes it may have " + std::to_string(transport::body_bytes_max);
    return Outcome::refused;
  }
  // The sender would never hear of a tell that its receiver cannot decode. A client's message has
  // no shape, and its client gets the receiver's answer.
  if (message.type != nullptr ? message.type->may_exceed_limits(bytes.size()) : message.shape() != 0) {
    if (const std::string limit = known.exceeded_limit(message.type_id, bytes); !limit.empty()) {
      problem = "the other node could not decode the message: " + limit;
      return Outcome::refused;
    }
  }
  transport::Outgoing out = outgoing(message, options, bytes);
  out.name = name;
  if (out.to.shape == 0) {  // as is each message whose type the peer lacks
    out.to.type = peers.id_for_all(message);
    if (message.type != nullptr && options.request != 0 && !known.contains(*message.type)) {
      actors::note_message_name(message.type->name);
    }
  }
  return link.put(out);
}

}  // namespace

RemoteSink::RemoteSink(actors::SystemCore& system, NameDirectory& names, base::NodeId peer,
                       actors::MessageSink* front)
    : MessageSink(system, true),
      names_(names),
      front_(front != nullptr ? *front : *this),
      peer_(std::move(peer)),
      senders_(peer_),
      inflow_(std::make_shared<Inflow>(system, names, [this](const base::Credit& credit) {
        tell_record(RecordKind::credit, credit, link());
      })) {}

RemoteSink::~RemoteSink() {
  inflow_->lose();
}

void RemoteSink::tell_record(base::RecordKind kind, const auto& value, transport::Link* to) {
  if (to != nullptr) {
    base::Bytes record;
    base::append_record(record, kind, {}, value);
    (void)replies_.send_record(std::move(record), *to);
  }
}

void RemoteSink::tell_stop(base::ActorId actor) {
  tell_record(RecordKind::stopped, actor.value, link());
}

actors::ActorAddress RemoteSink::address_of(base::ActorId actor) const {
  return {peer_, actor, {}};
}

base::ActorId RemoteSink::number_of_sender(base::ActorId theirs) const {
  return senders_.of(theirs);
}

void RemoteSink::set_link(std::shared_ptr<transport::Link> link) {
  known_types_.set(link->peer().types);
  owned_link_ = std::move(link);
  link_.store(owned_link_.get(), std::memory_order_release);
  connected_.store(true, std::memory_order_release);
}

Outcome RemoteSink::deliver(Envelope&& envelope) {
  transport::Link* const to = link();
  if (to == nullptr) {
    return Outcome::node_lost;
  }
  switch (envelope->kind) {
    case BlockKind::message: return send_message(std::move(envelope), *to);
    case BlockKind::control: return send_control(std::move(envelope), *to);
    case BlockKind::reply: envelope = with_names(std::move(envelope)); break;
    case BlockKind::failure:
    case BlockKind::receipt: break;
  }
  const Outcome outcome = replies_.send(*envelope, *to);
  if (is_lost()) {
    replies_.drop();  // again, because lose() may have come too early
  }
  return outcome;
}

Outcome RemoteSink::prospect(base::ActorId target) {
  return is_lost()                    ? Outcome::node_lost
         : given_up_.contains(target) ? Outcome::cancelled
                                      : Outcome::accepted;
}

bool RemoteSink::deliver_value(const actors::MessageType& type, const void* value,
                               base::ActorId target, base::ActorId sender) {
  transport::Link* const to = link();
  if (to == nullptr) {
    return false;
  }
  std::array<std::byte, 4096> room;
  base::WireWriter body{room.data(), room.size()};
  body.by_name = !known_types_.contains(type);
  if (body.by_name && system().peer_types().has_other_version(type)) {
    return false;  // deliver() adds the former names
  }
  try {
    type.encode(body, value);
  } catch (...) {
    return false;
  }
  if (type.may_exceed_limits(body.written().size()) &&
      !known_types_.exceeded_limit(type.id, body.written()).empty()) {
    return false;  // deliver() says why
  }
  const transport::Outgoing out{.to = {.target = target.value,
                                       .sender = sender.value,
                                       .type = type.id,
                                       .shape = body.by_name ? 0 : type.shape()},
                                .name = {},
                                .request = {},
                                .body = body.written()};
  if (to->put(out) != Outcome::accepted) {
    return false;
  }
  system().count_passed_on();
  actors::HandlerTimer::note_send();
  return true;
}

Outcome RemoteSink::deliver_to(std::string_view name, Envelope&& envelope) {
  transport::Link* const to = link();
  if (to == nullptr) {
    return Outcome::node_lost;
  }
  return envelope->kind == BlockKind::message ? send_message(std::move(envelope), *to, name)
                                              : Outcome::no_such_actor;
}

bool RemoteSink::needs_names(const actors::MessageBlock& message) const {
  return message.by_name ||
         !(message.type != nullptr
               ? known_types_.contains(*message.type)
               : message.shape() == 0 || known_types_.contains(message.type_id, message.shape()));
}

Envelope RemoteSink::with_names(Envelope&& reply) const {
  base::Bytes body;
  // Also for a peer of this version, because it may pass the reply on to an old one.
  try {
    body = system().peer_types().with_former_names(*reply, system().resolver());
  } catch (...) {  // a field's own codec. PeerReplies meets that too, and tells the asker
    body.clear();
  }
  if (body.empty() && !needs_names(*reply)) {
    return std::move(reply);
  }
  if (!body.empty() ||
      (reply->type == nullptr && actors::encode_by_name(*reply, body, system().resolver()))) {
    Envelope renamed = Envelope::encoded(BlockKind::reply, 0, 0, body);
    renamed->target = reply->target;
    reply = std::move(renamed);
  }
  reply->by_name = reply->type != nullptr || reply->shape() == 0;
  return std::move(reply);
}

Outcome RemoteSink::send_message(Envelope&& envelope, transport::Link& link,
                                 std::string_view name) {
  if (envelope->type != nullptr && envelope->type->encode == nullptr) [[unlikely]] {
    return refuse(std::move(envelope), "its type has no codec, so it cannot leave this process");
  }
  const bool by_name = needs_names(*envelope);
  const actors::ReplyAddress asker = envelope->reply();
  EncodeOptions options{.by_name = by_name, .resolver = system().resolver()};
  if (asker) {
    options.request = open_request(*envelope);
    if (options.request == 0) {
      return is_lost() ? Outcome::node_lost : Outcome::mailbox_full;
    }
  }
  std::string problem;
  const Outcome outcome =
      encode_and_send(*envelope, options, envelope->target ? std::string_view{} : name, link,
                      known_types_, system().peer_types(), problem);
  if (outcome == Outcome::accepted) {
    system().count_passed_on();
    actors::HandlerTimer::note_send();
    Envelope sent = std::move(envelope);
    if (asker && !name.empty() && !sent->wants_receipt) {
      if (sent->type != nullptr && sent->type->has_once) {
        sent->deadline =
            std::min(sent->deadline, system().clock().coarse_now() + actors::once_repeat_time_max);
      }
      asks_.keep({{options.request}, std::string{name}, std::move(sent)});
    }
    return outcome;
  }
  if (asker) {
    (void)asks_.end({options.request});
    if (asker.sink != &system().requests()) {
      system().requests().close({options.request});
    }
  }
  return problem.empty() ? outcome : refuse(std::move(envelope), std::move(problem));
}

/// Tells why the message cannot be sent. An outcome has no text, so an asker is answered here.
Outcome RemoteSink::refuse(Envelope&& message, std::string why) {
  base::log(base::LogLevel::error, "node", "message '{}' to '{}' was not sent: {}",
            message->type != nullptr ? message->type->name : "#" + std::to_string(message->type_id),
            peer_.name, why);
  if (!message->reply() || message->wants_receipt) {
    return Outcome::refused;
  }
  system().count_sent();
  system().dead_letter(actors::receiver_behind(*this), std::move(message),
                       {actors::AskError::Kind::not_run, Outcome::refused, std::move(why)});
  return Outcome::accepted;
}

/// The number for the peer's reply. An ask of this node has one. For a forwarded ask this opens a
/// new request and returns its reply to the asker.
std::uint64_t RemoteSink::open_request(actors::MessageBlock& message) {
  base::ActorId request = message.reply().request;
  if (message.reply().sink != &system().requests()) {
    const base::TimePoint deadline = message.deadline != base::time_never
                                         ? message.deadline
                                         : system().clock().now() + relay_timeout;
    request = system().requests().open(deadline, actors::caller_for(message.type_id));
    if (!request) {
      return 0;
    }
    // The sender of a delivery or a job asks again by itself.
    const bool is_awaited_in_drain = message.target != control_actor_id &&
                                     message.type_id != actors::message_type<actors::StoredDelivery>.id &&
                                     message.type_id != actors::message_type<actors::JobOffer>.id &&
                                     message.type_id != actors::message_type<actors::RunStep>.id;
    system().requests().call_when_ready(
        request, [to = message.reply(), by_name = message.by_name,
                  relay = is_awaited_in_drain ? names_.relay() : nullptr](
                     Envelope&& reply) {
          actors::ReplyRight{to, by_name, base::time_never}.send(std::move(reply));
        });
  }
  // Nobody gives up the offer of a job. Many may wait for hours, and must not be looked at meanwhile.
  const bool is_offer = message.type_id == actors::message_type<actors::JobOffer>.id;
  if (!asks_.add(request, is_offer ? actors::ReplyAddress{} : message.reply())) {
    if (message.reply().sink != &system().requests()) {
      system().requests().close(request);
    }
    return 0;
  }
  watch_askers();
  return request.value;
}

void RemoteSink::watch_askers() {
  if (watches_askers_.load() || watches_askers_.exchange(true)) {
    return;
  }
  actors::Timers& timers = system().timers();
  timers.set_slack(timers.add(system().clock().now() + askers_interval, [self = weak_from_this()] {
    if (const std::shared_ptr<RemoteSink> sink = self.lock()) {
      sink->tell_given_up();
    }
  }));
}

/// So that a pool of the peer drops the requests that still wait there.
void RemoteSink::tell_given_up() {
  watches_askers_.store(false);
  for (const base::ActorId request : asks_.take_given_up()) {
    tell_record(RecordKind::given_up, request.value, link());
  }
  if (asks_.size() > 0) {
    watch_askers();
  }
}

Outcome RemoteSink::send_control(Envelope&& envelope, transport::Link& link) {
  const base::ActorId target = envelope->target;
  switch (static_cast<Control>(envelope->control)) {
    case Control::watch:
      return watches_.watch({envelope->as<actors::WatchOrder>().watcher.id(), target}, link);
    case Control::unwatch:
      watches_.unwatch({envelope->as<actors::WatchOrder>().watcher.id(), target}, link);
      return Outcome::accepted;
    case Control::terminated: {
      const auto& ending = envelope->as<actors::Ending>();
      watches_.tell_end({target, ending.actor.id()}, ending.reason, ending.text, link,
                        ending.restarting_parent);
      return Outcome::accepted;
    }
    case Control::stop:
      tell_record(RecordKind::stop, target.value, &link);
      return Outcome::accepted;
    default: return Outcome::refused;  // other orders go to the control service of that node
  }
}

void RemoteSink::say_waiting() {
  if (transport::Link* const to = link()) {
    watches_.say_waiting(*to);
    replies_.send_waiting(*to);
    waits_.serve_all();
  }
}

Outcome RemoteSink::send_cluster(base::ByteView body) {
  transport::Link* const to = link();
  if (to == nullptr) {
    return Outcome::node_lost;
  }
  base::Bytes record;
  base::append_record(record, RecordKind::cluster, body);
  return to->send(Lane::control, record);
}

void RemoteSink::take_answer(Envelope&& answer) {
  const base::ActorId request = answer->target;
  answer->sender = actors::MessageBlock::remote_sender;
  OpenAsks::Ask ask = asks_.end(request);
  if (ask.message && answer->kind == BlockKind::failure) {
    const actors::AskError error = actors::detail::error_of(answer);
    const auto pause =
        pause_before_repeat({.error = error,
                             .may_run_twice = true,  // no other message is kept
                             .is_name_stopped = names_.check_start(ask.name) == Outcome::stopped,
                             .time_left = ask.message->deadline - system().clock().now()});
    if (pause) {
      repeat_later(std::move(ask), error.reason, *pause);
      return;
    }
  }
  if ((request.value & actors::PendingRequests::request_bit) != 0) {
    // The writer of a stream has to hear if this reply is dropped, now or later.
    actors::detail::StreamHandle::claim_if_stream(answer, system().resolver());
    (void)system().requests().deliver(std::move(answer));  // refused if the asker has given up
  }
}

void RemoteSink::fail(const OpenAsks::Ask& ask, const std::string& reason) {
  using Fate = actors::AskError::Kind;
  Envelope failure = actors::failure_envelope(
      {ask.was_sent ? Fate::may_have_run : Fate::not_run, Outcome::node_lost, reason});
  failure->target = ask.request;
  (void)system().requests().deliver(std::move(failure));
}

/// Sends the message to the name's next holder. If it was sent before, the ask cannot end as
/// not_run.
void RemoteSink::repeat(OpenAsks::Ask&& ask, const std::string& reason) {
  actors::PendingRequests& requests = system().requests();
  if (!requests.is_open(ask.request)) {
    return;
  }
  const actors::CallLink* first = requests.link_of(ask.request);
  const base::ActorId again = requests.open(
      ask.message->deadline, {first != nullptr ? first->caller().actor : base::ActorId{},
                              actors::caller_for(ask.message->type_id).request});
  if (!again) {
    fail(ask, reason);
    return;
  }
  requests.call_when_ready(
      again, [&requests, request = ask.request, was_sent = ask.was_sent, reason](Envelope&& answer) {
        if (was_sent && answer->kind == BlockKind::failure) {
          actors::AskError error = actors::detail::error_of(answer);
          if (error.kind == actors::AskError::Kind::not_run) {
            error.kind = actors::AskError::Kind::may_have_run;
            error.reason += "; it was repeated after: " + reason;
          }
          answer = actors::failure_envelope(std::move(error));
        }
        answer->target = request;
        (void)requests.deliver(std::move(answer));
      });
  ask.message->target = {};
  ask.message->set_reply({&requests, again});
  if (names_.deliver(ask.name, std::move(ask.message)) != Outcome::accepted) {
    requests.close(again);
    fail(ask, reason);
  }
}

void RemoteSink::repeat_later(OpenAsks::Ask&& ask, const std::string& reason,
                              base::Duration pause) {
  const base::TimePoint time = system().clock().now() + pause;
  const auto kept = std::make_shared<OpenAsks::Ask>(std::move(ask));
  (void)system().timers().add(time, [self = weak_from_this(), kept, reason] {
    if (const std::shared_ptr<RemoteSink> sink = self.lock()) {
      sink->repeat(std::move(*kept), reason);
    }
  });
}

bool RemoteSink::has_unacknowledged() const {
  const transport::LinkProgress now = progress();
  return !is_lost() && now.acknowledged_bytes < now.queued_bytes;
}

transport::LinkProgress RemoteSink::progress() const {
  const transport::Link* const link = link_.load(std::memory_order_acquire);
  return link != nullptr ? link->progress() : transport::LinkProgress{};
}

/// The messages that never left go to the next holders of their names. Other asks among them end as
/// not_run.
void RemoteSink::return_unsent() {
  if (link_.load(std::memory_order_acquire) == nullptr) {
    return;
  }
  for (const base::Bytes& records : owned_link_->take_unsent()) {
    for_each_undelivered(records, [this](Undelivered undelivered) {
      if (!send_to_successor(undelivered)) {
        system().undeliver(*undelivered.message, Outcome::node_lost, undelivered.name);
        asks_.note_never_sent({undelivered.request});
      }
    });
  }
}

bool RemoteSink::send_to_successor(Undelivered& undelivered) {
  if (undelivered.name.empty()) {
    return false;
  }
  if (undelivered.request != 0) {
    // Its bytes do not show that it may be repeated if the next holder is lost, too (G7).
    if (Envelope kept = asks_.take_kept({undelivered.request})) {
      kept->target = undelivered.message->target;
      undelivered.message = std::move(kept);
    }
    undelivered.message->set_reply({&system().requests(), {undelivered.request}});
  }
  if (names_.deliver(std::string{undelivered.name}, std::move(undelivered.message),
                     NameDirectory::Origin::former_holder) != Outcome::accepted) {
    return false;
  }
  (void)asks_.end({undelivered.request});  // another node answers it
  return true;
}

void RemoteSink::lose(const std::string& reason) {
  connected_.store(false, std::memory_order_release);
  if (lost_.exchange(true, std::memory_order_acq_rel)) {
    return;
  }
  inflow_->lose();
  given_up_.clear();
  return_unsent();
  replies_.drop();
  waits_.serve_all();  // their sends end, or go to the next holder of the name
  const std::string why = "node '" + peer_.name + "' was lost: " + reason;
  for (OpenAsks::Ask& ask : asks_.end_all()) {
    if (ask.message) {
      repeat(std::move(ask), why);
    } else {
      fail(ask, why);
    }
  }
  for (const PeerWatches::Pair& watch : watches_.lose()) {
    if (actors::MessageSink* watcher = system().sink_of(watch.watcher)) {
      (void)watcher->deliver(actors::control_envelope(
          Control::terminated, watch.watcher,
          actors::Ending{{front_, watch.watched}, actors::ExitReason::node_lost, reason}));
    }
  }
}

}  // namespace troupe::node
