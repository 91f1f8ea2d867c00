#include "node/routing/peer/client_asks.hpp"

#include <algorithm>
#include <chrono>
#include <unordered_map>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "node/routing/peer/peer_replies.hpp"
#include "node/routing/peer/stream_grants.hpp"
#include "protocol/batch_protocol.hpp"
#include "protocol/control_protocol.hpp"
#include "protocol/permissions.hpp"
#include "protocol/repetition.hpp"
#include "protocol/stream_protocol.hpp"
#include "protocol/watch_protocol.hpp"

namespace troupe::node {

namespace {

/// Stands for a client.
class ClientActor final : public actors::Actor {
 public:
  using Protocol = actors::Protocol<CountFrames>;
  explicit ClientActor(std::shared_ptr<transport::Link> link) : link_(std::move(link)) {}
  std::uint64_t on(const CountFrames& /*unused*/) { return link_->progress().heard_frames; }

 private:
  std::shared_ptr<transport::Link> link_;
};

/// They fit into one frame.
constexpr std::size_t last_answers_max = 2048;
/// For a message to reach a worker that has just asked for one.
constexpr base::Duration work_transit_time = std::chrono::milliseconds{250};
/// A client that reads sends something at least this often.
constexpr base::Duration reader_silence_max = std::chrono::seconds{5};

/// The first fields of control::Work.
struct WorkHead {
  std::string name;
  std::uint64_t done = 0;
  TROUPE_MESSAGE(WorkHead, name, done)
};

/// The number of the message that the reply gives to a worker, and for how long its asker waits. 0
/// if nobody does. A job of deliver() outlives the connection.
std::pair<std::uint64_t, base::Duration> awaited_message_in(const actors::MessageBlock& reply) {
  const auto of_job = [](const control::Job& job) {
    const bool is_awaited = (job.number & actors::RunTracker::run_bit) == 0 && !job.ticket.empty();
    return is_awaited
               ? std::pair{job.number, base::from_wire<base::Duration>(job.ticket).value_or({})}
               : std::pair<std::uint64_t, base::Duration>{};
  };
  if (reply.kind != actors::BlockKind::reply) {
    return {};
  }
  return reply.type == &actors::message_type<control::Job>
             ? of_job(*static_cast<const control::Job*>(reply.value()))
             : of_job(base::from_wire<control::Job>(reply.body()).value_or({}));
}

/// 0 if the stream has ended.
std::uint64_t reader_named_by(const actors::MessageBlock& reply) {
  if (reply.type != &actors::message_type<control::StreamItems>) {
    return 0;
  }
  const auto& items = *static_cast<const control::StreamItems*>(reply.value());
  return items.is_over ? 0 : items.reader;
}

using RequestUses = std::unordered_map<std::uint32_t, RequestUse>;

template <class... Messages>
void set_use(RequestUses& uses, RequestUse use) {
  ((uses[base::fnv1a(Messages::troupe_message_name())] = use), ...);
}

RequestUses uses_at_services() {
  using namespace control;
  RequestUses uses;
  for (const Permission& permission : control_permissions()) {
    if (permission.role == transport::Role::observe) {
      uses[base::fnv1a(permission.message)] = RequestUse::read;
    }
  }
  set_use<Publish>(uses, RequestUse::message);
  set_use<Listen, Events, ReadBatch, ReadBatchInOrder>(uses, RequestUse::wait);
  set_use<Work>(uses, RequestUse::work);
  set_use<ReadStream>(uses, RequestUse::stream);
  set_use<Drain>(uses, RequestUse::drain);
  return uses;
}

}  // namespace

RequestUse use_of_request(std::string_view name, std::uint32_t type) {
  if (!name.starts_with("system/")) {
    return RequestUse::message;
  }
  // Never destroyed: a node may outlive the program's other statics.
  static const RequestUses& uses = *new RequestUses{uses_at_services()};
  const auto found = uses.find(type);
  return found == uses.end() ? RequestUse::command : found->second;
}

base::ActorId ClientAsks::open(base::ActorId request, base::TimePoint deadline, bool has_actor,
                               const ClientRequest& what) {
  actors::PendingRequests& requests = system_.requests();
  const base::ActorId own =
      requests.open(deadline, {.actor = has_actor ? actor() : base::ActorId{}, .request = {}});
  if (!own) {
    return own;
  }
  const RequestUse use = what.use;
  {
    // One lock for both, so that a drain knows each request that it has not turned away (G12).
    const base::MutexLock lock{mutex_};
    Open& open = open_[own.value];
    open.number = request.value;
    open.use = use;
    is_last_late_ = is_late(use);
    if (use == RequestUse::message) {
      open.name = what.name;
      has_asked_ = true;
    } else if (use == RequestUse::stream) {
      open.ends = base::from_wire<control::ReadStream>(what.body).value_or({}).reader;
    } else if (use == RequestUse::work) {
      is_worker_ = true;
      open.ends = at_worker_.empty() ? 0 : base::from_wire<WorkHead>(what.body).value_or({}).done;
      if (intake_ != ClientIntake::no_orders) {  // its answer may come only with the next message
        has_asked_for_work_ = true;
        at_worker_.erase(open.ends);
      }
    }
    if (is_last_late_) {
      was_turned_away_ = true;
      return own;
    }
    ++count(use);
  }
  const std::uint32_t type = what.type;
  requests.call_when_ready(own, [self = shared_from_this(), own, request, use, type](auto&& reply) {
    if (reply->kind == actors::BlockKind::failure && self->goes_elsewhere(reply, use)) {
      reply = actors::failure_envelope(self->leaving_error());
    }
    reply->target = request;
    if (use == RequestUse::message && self->grants_ != nullptr) {
      self->grant_and_answer(own, std::forward<decltype(reply)>(reply), type);
    } else {
      self->answer(own, *reply, use);
    }
  });
  return own;
}

void ClientAsks::grant_and_answer(base::ActorId own, actors::Envelope reply, std::uint32_t type) {
  const bool is_in_doubt = reply->kind == actors::BlockKind::reply && reply->type == nullptr &&
                           reply->shape() == 0 && !text_of_stream(reply->body()).empty();
  if (!is_in_doubt) {
    grants_->note_reply(link_->peer().key_name, *reply);
    answer(own, *reply, RequestUse::message);
    return;
  }
  std::string name;
  {
    const base::MutexLock lock{mutex_};
    const Open* const open = open_.find(own.value);
    if (open == nullptr) {
      return;  // the client is gone
    }
    name = open->name;
  }
  const auto held = std::make_shared<actors::Envelope>(std::move(reply));
  check_reply_is_stream(system_.handle(), std::move(name), type,
                        [self = shared_from_this(), own, held](bool is_stream) {
                          if (is_stream) {
                            self->grants_->note_reply(self->link_->peer().key_name, **held);
                          }
                          self->answer(own, **held, RequestUse::message);
                        });
}

/// A node that leaves gives up the messages for which it finds no next holder. The node that
/// replaces it may take them, and else gives the final answer.
bool ClientAsks::goes_elsewhere(const actors::Envelope& failure, RequestUse use) {
  const actors::AskError error = actors::detail::error_of(failure);
  const base::MutexLock lock{mutex_};
  return use == RequestUse::message && intake_ != ClientIntake::all &&
         error.kind == actors::AskError::Kind::not_run && error.outcome == base::Outcome::stopped &&
         !error.is_exception();
}

void ClientAsks::answer(base::ActorId own, const actors::MessageBlock& reply, RequestUse use) {
  // Before the reply leaves, because the client may end these at once.
  if (use == RequestUse::work) {
    const auto [number, wait] = awaited_message_in(reply);
    const base::MutexLock lock{mutex_};
    if (const Open* const open = open_.find(own.value)) {
      at_worker_.erase(open->ends);
    }
    if (number != 0) {
      at_worker_[number] = {base::later(system_.clock().now(), wait), intake_ == ClientIntake::all};
    }
  } else if (use == RequestUse::stream) {
    const base::MutexLock lock{mutex_};
    if (const Open* const open = open_.find(own.value)) {
      streams_.erase(open->ends);
    }
    if (const std::uint64_t reader = reader_named_by(reply)) {
      streams_.insert(reader);
      if (grants_ != nullptr) {
        grants_->note_reader(link_->peer().key_name, reader);
      }
    }
  }
  // It stays open until its answer is in the link, or last_records() would say that it has not run.
  const bool is_sent = PeerReplies::send_to_client(reply, *link_);
  const base::MutexLock lock{mutex_};
  has_lost_answer_ = has_lost_answer_ || !is_sent;
  if (const Open* const open = open_.find(own.value)) {
    --count(use);
    if (intake_ != ClientIntake::all &&
        (use == RequestUse::message || use == RequestUse::command)) {
      if (reply.kind != actors::BlockKind::failure) {
        owed_bytes_ = link_->progress().queued_bytes;
      }
      late_.note_answer(open->name);
    }
    open_.erase(own.value);
  }
}

bool ClientAsks::is_late(RequestUse use) const {
  return use == RequestUse::message ? intake_ != ClientIntake::all
                                    : intake_ == ClientIntake::no_orders &&
                                          (use == RequestUse::command || use == RequestUse::wait);
}

bool ClientAsks::turn_away(base::ActorId own, base::TimePoint deadline) {
  if (!is_last_late_) {
    return false;
  }
  system_.requests().close(own);
  Open late;
  bool must_hold = false;
  {
    const base::MutexLock lock{mutex_};
    late = std::move(open_[own.value]);
    open_.erase(own.value);
    must_hold = late_.must_hold(late.name);
    if (must_hold && late_.hold(late.name, {late.number, deadline})) {
      return true;
    }
  }
  fail(late.number, must_hold ? actors::AskError{actors::AskError::Kind::not_run,
                                                 base::Outcome::mailbox_full,
                                                 "too many asks are open in this node"}
                              : leaving_error());
  return true;
}

actors::AskError ClientAsks::leaving_error() const {
  return turned_away("the node " + system_.node().name + " is leaving: ask another one");
}

void ClientAsks::fail(std::uint64_t number, actors::AskError error) {
  const actors::Envelope failure = actors::failure_envelope(std::move(error));
  failure->target = {number};
  PeerReplies::send_to_client(*failure, *link_);
}

void ClientAsks::set_intake(ClientIntake intake) {
  const base::MutexLock lock{mutex_};
  // A message that it took now could overtake one that it has turned away.
  if (intake == intake_ || (intake < intake_ && was_turned_away_)) {
    return;
  }
  if (intake_ == ClientIntake::all) {
    LateMessages late;
    open_.for_each([&late](std::uint64_t, const Open& open) {
      if (open.use == RequestUse::message) {
        late.note_accepted(open.name);
      }
    });
    late_ = std::move(late);
    // An idle client may never read a small answer that it has given up.
    const transport::LinkProgress link = link_->progress();
    const bool is_large = link.queued_bytes > link.acknowledged_bytes + lingering_bytes_max;
    owed_bytes_ = has_asked_ && is_large ? link.queued_bytes : 0;
  }
  intake_ = intake;
  intake_since_ = system_.clock().now();
}

void ClientAsks::advance(const std::function<bool(const std::string&)>& has_arrived) {
  std::vector<std::string> names;
  {
    const base::MutexLock lock{mutex_};
    names = late_.held_names();
  }
  std::erase_if(names, std::not_fn(has_arrived));
  LateMessages::Released released;
  bool should_go = false;
  {
    const base::MutexLock lock{mutex_};
    for (const std::string& name : names) {
      late_.note_arrival(name);
    }
    const base::TimePoint now = system_.clock().now();
    released = late_.release(now);
    std::erase_if(at_worker_, [now](const auto& given) { return given.second.deadline <= now; });
    // A simple client goes to another node only if its connection ends.
    const bool waits = intake_ == ClientIntake::no_orders && (is_worker_ || count(RequestUse::wait) > 0);
    should_go = (was_turned_away_ || waits) && !needs_connection();
  }
  for (const std::uint64_t number : released.expired) {
    fail(number, {actors::AskError::Kind::not_run, base::Outcome::expired,
                  "its time ended behind earlier messages, at a node that leaves"});
  }
  for (const std::uint64_t number : released.free) {
    fail(number, leaving_error());
  }
  if (should_go) {
    link_->dismiss();
  }
}

bool ClientAsks::has_work_under_way() const {
  return is_worker_ && (intake_ != ClientIntake::no_orders ||
                        system_.clock().now() < intake_since_ + work_transit_time);
}

bool ClientAsks::needs_connection() {
  return count(RequestUse::message) + count(RequestUse::command) + count(RequestUse::stream) +
                 count(RequestUse::drain) >
             0 ||
         !streams_.empty() || !at_worker_.empty() || has_work_under_way() || unread_bytes() > 0;
}

std::uint64_t ClientAsks::unread_bytes() {
  const transport::LinkProgress link = link_->progress();
  const base::TimePoint now = system_.clock().now();
  const bool is_unread = link.acknowledged_bytes < owed_bytes_;
  if (std::exchange(heard_frames_, link.heard_frames) != link.heard_frames || !is_unread) {
    heard_at_ = now;
  }
  return is_unread && now < heard_at_ + reader_silence_max ? owed_bytes_ - link.acknowledged_bytes
                                                           : 0;
}

bool ClientAsks::is_worker() {
  const base::MutexLock lock{mutex_};
  return is_worker_;
}

ClientAsks::Debts ClientAsks::debts() {
  const base::MutexLock lock{mutex_};
  return {.messages = intake_ != ClientIntake::all ? late_.accepted() : decltype(Debts::messages){},
          .orders = count(RequestUse::command),
          .at_workers = static_cast<std::uint32_t>(at_worker_.size()),
          .has_early_work =
              std::ranges::any_of(at_worker_, [](const auto& one) { return one.second.is_early; }),
          .may_get_work =
              intake_ != ClientIntake::no_orders || (has_asked_for_work_ && has_work_under_way()),
          .unread_bytes = unread_bytes()};
}

std::optional<base::Bytes> ClientAsks::last_records(bool can_stay) {
  const base::MutexLock lock{mutex_};
  if (can_stay && needs_connection()) {
    return std::nullopt;
  }
  base::Bytes records;
  if (has_lost_answer_ || open_.size() > last_answers_max) {
    return records;  // so each request without an answer may have run (G7)
  }
  const base::Bytes not_run = base::to_wire(turned_away("the node has left"));
  const base::Bytes cut_off = base::to_wire(actors::AskError{
      actors::AskError::Kind::may_have_run, base::Outcome::node_lost, "the node has left"});
  const auto add = [&records](std::uint64_t number, const base::Bytes& error) {
    base::append_record(records, base::RecordKind::failure, error, number);
  };
  open_.for_each([&](std::uint64_t, const Open& open) {
    add(open.number,
        open.use == RequestUse::read || open.use == RequestUse::wait ? not_run : cut_off);
  });
  add(all_unanswered_requests, not_run);
  return records;
}

void ClientAsks::end() {
  base::NumberMap<Open> open;
  {
    const base::MutexLock lock{mutex_};
    std::swap(open, open_);
  }
  open.for_each([this](std::uint64_t request, const Open&) { system_.requests().close({request}); });
  if (actor_) {
    actors::SystemCore::stop(actor_);
  }
}

base::ActorId ClientAsks::actor() {
  if (!actor_) {
    const auto spawned = system_.handle().spawn<ClientActor>({}, link_);
    actor_ = spawned.ok() ? actors::AnyRef{spawned.value()} : actors::AnyRef{};
  }
  return actor_.id();
}

}  // namespace troupe::node
