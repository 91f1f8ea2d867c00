#include "actors/cell/stored_actor.hpp"

#include <algorithm>
#include <limits>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/load_sizes.hpp"
#include "actors/cell/namesakes.hpp"
#include "actors/coroutine/pause.hpp"
#include "actors/durable/deduplicator.hpp"
#include "actors/durable/item_reader.hpp"
#include "actors/durable/outbox.hpp"
#include "actors/durable/reminders.hpp"
#include "actors/scheduler/handler_timer.hpp"
#include "base/waiting_list.hpp"

namespace troupe::actors {

namespace {

/// 0 unless the gateway has put one first in the message.
std::uint64_t body_hash_in(const MessageBlock& message) {
  base::WireReader in{message.type == nullptr ? message.body() : base::ByteView{}};
  std::uint32_t count = 0;
  std::string_view name;
  std::uint64_t hash = 0;
  const bool has_one = in.peek() == base::WireReader::Kind::map && in.enter_map(count) &&
                       count > 0 && in.text(name) && name == body_hash_field &&
                       in.unsigned_integer(hash, std::numeric_limits<std::uint64_t>::max());
  return has_one ? hash : 0;
}

}  // namespace

bool detail::Saved::await_suspend(std::coroutine_handle<> waiting) {
  const Suspension suspension = Suspension::of_current_actor(waiting);
  if (StoredActor* stored = ActorCell::current_stored()) {
    stored->keeper().call_when_stored([suspension] { suspension.resume(); });
  } else {
    suspension.resume();
  }
  return true;
}

// Loading and saving.

StoredActor::StoredActor(ActorCell& cell, const ActorType& type, base::StateStore* store)
    : owner_(cell), keeper_(owner_, *type.state, store), is_loading_(store != nullptr) {
  if (is_loading_) {
    cell.system().loading().fetch_add(1, std::memory_order_relaxed);
    reserved_bytes_ = cell.system().load_sizes().reserve(type.kind);
  }
}

StoredActor::~StoredActor() {
  end_loading();
}

void StoredActor::end_loading() {
  if (std::exchange(is_loading_, false)) {
    cell().system().loading().fetch_sub(1, std::memory_order_relaxed);
    cell().system().load_sizes().release(reserved_bytes_);
  }
}

void StoredActor::open() {
  keeper_.store()->open(
      cell().parts().label, cell().epoch(), [this, port = owner_.port()](auto found) {
        port.post(InTurn::always,
                  [this, opened = std::move(found)]() mutable { on_opened(opened); });
      });
}

void StoredActor::on_opened(base::Result<base::StateStore::State>& opened) {
  if (opened.ok() && opened->lacks_items) {
    read_items(std::move(opened).value());
  } else {
    on_loaded(opened, 0);
  }
}

/// No handler runs before the last page, so the actor never sees a part of a map (G15).
void StoredActor::read_items(base::StateStore::State&& opened) {
  items_ = std::make_unique<ItemReader>(
      owner_, *keeper_.store(), cell().system().page_gate(),
      ItemReader::Calls{.take = std::bind_front(&StateKeeper::load_item, &keeper_),
                        .end = std::bind_front(&StoredActor::on_items, this)});
  items_->begin(std::move(opened));
}

void StoredActor::on_items(base::Result<base::StateStore::State>& loaded) {
  // The gate counts this actor until its object has the items too.
  const std::unique_ptr<ItemReader> items = std::move(items_);
  if (loaded.ok() || loaded.error().code != base::Errc::refused) {
    on_loaded(loaded, items->memory());
    return;
  }
  // The state has changed between two pages. Only an open tells whether this actor still holds it.
  keeper_.unload_items();
  open();
}

void StoredActor::on_loaded(base::Result<base::StateStore::State>& opened,
                            std::uint64_t item_memory) {
  ActorCell& own = cell();
  // A name without a state says nothing about the states of its pattern.
  if (opened.ok() && opened->version != 0) {
    own.system().load_sizes().note(own.kind(), memory_of_state(opened.value()) + item_memory);
  }
  end_loading();
  if (own.state_ == ActorCell::State::stopping && own.parts_->fails_over) {
    if (keeper_.load(opened)) {  // see settle_awake_mark()
      keeper_.begin();
      own.go_on_stopping();
    }
    return;
  }
  // Otherwise it was stopped before it began.
  if (own.state_ != ActorCell::State::loading || !keeper_.load(opened)) {
    return;
  }
  if ((keeper_.version() != 0 && !keeper_.is_erased()) ||
      (own.parts_->fails_over && keeper_.status().saved_due == base::StateStore::due_at_once)) {
    own.parts_->is_successor = true;  // its subscriptions have a gap (G16)
  }
  if (needs_object()) {
    own.create_actor();
    return;
  }
  own.state_ = ActorCell::State::running;
  keeper_.begin();
  own.watch_idle_time();
  own.after_user_code();
}

/// Whether the actor's own code has to run without a message.
bool StoredActor::needs_object() const {
  const SpawnOptions::Woken woken = cell().parts().woken;
  if (woken == SpawnOptions::Woken::no || keeper_.is_erased()) {
    return woken == SpawnOptions::Woken::no;
  }
  const StateKeeper::Status status = keeper_.status();
  return status.due == base::StateStore::due_at_once || base::may_have_outbox(status.saved_due) ||
         (woken == SpawnOptions::Woken::maybe && status.saved_due > owner_.clock().wall_now());
}

void StoredActor::commit() {
  ActorCell& own = cell();
  const StateKeeper::Step step{.is_resumed = own.parts_->is_resuming,
                               .is_waiting = !own.parts_->tasks.empty(),
                               .is_reentrant = own.type().is_reentrant};
  own.parts_->is_resuming = false;
  if ((!own.has_object() && !own.is_dormant()) || own.crashed_) {
    return;
  }
  own.guarded([&] { keeper_.note_changes(own.actor_, step); });
  if (own.crashed_) {
    own.parts_->use_rare().has_save_thrown = true;
  } else {
    keeper_.commit();
  }
}

bool StoredActor::settle_awake_mark() {
  ActorCell& own = cell();
  const ActorCell::Parts& parts = *own.parts_;
  // An earlier version of the program may have had the option. Its mark must not wake an actor
  // again and again that stops by itself. A batch is also due for jobs that no table knows.
  if (!parts.fails_over && (parts.epoch == 0 || parts.label.starts_with("system/") ||
                            own.exit_reason() != ExitReason::stopped)) {
    return true;
  }
  // The stored mark would start an actor again that was stopped before it could begin.
  if (parts.fails_over && parts.is_stopped_by_name && is_loading_ &&
      own.exit_reason() != ExitReason::killed) {
    return false;
  }
  ActorCell& root = own.system().root();
  const bool node_ends = root.prospect(root.last_id()) != base::Outcome::accepted;
  if (parts.sleeps || parts.is_stopped_by_name || !(own.goes_on_by_name() || node_ends)) {
    keeper_.clear_awake_mark();
  }
  return true;
}

bool StoredActor::roll_back(const AskError& error) {
  const ActorCell::Asker* const asker = cell().asker_;
  const bool was_asked_by_table = asker != nullptr && is_stored_work(asker->to.request);
  return keeper_.roll_back(error) || was_asked_by_table;
}

// Deliveries, and requests with `once`.

Handled StoredActor::take_delivery(MessageBlock& message) {
  ActorCell& own = cell();
  if (is_namesake(message, own.decode_context())) {
    own.note_undecodable(advice_for_namesake(message));
    return Handled::undecodable;
  }
  const auto delivery = value_in<StoredDelivery>(message);
  if (!delivery.ok()) {
    own.note_undecodable(delivery.error().context);
    return Handled::undecodable;
  }
  Deduplicator& table = keeper_.tables().get<Deduplicator>();
  ReplyRight asker = own.take_reply_right();
  const Deduplicator::Verdict verdict = table.admit(*delivery, asker);
  if (verdict.kind == Deduplicator::Verdict::Kind::wait) {
    table.put_first(put_back(request_of(*delivery), asker));
  }
  if (!verdict.request) {
    keeper_.skip_comparison();
    return Handled::done;
  }
  own.asker_->to = {&own, verdict.request};
  if (verdict.kind == Deduplicator::Verdict::Kind::refuse) {
    throw Refusal{verdict.reason};
  }
  run_delivery(*delivery);
  return Handled::done;
}

void StoredActor::run_delivery(const StoredDelivery& delivery) {
  ActorCell& own = cell();
  const Envelope content = stored_message(delivery.type_id, delivery.shape, delivery.body);
  const HandlerTimer::Scope timer{{own.type().kind, HandlerKey::Phase::message, delivery.type_id}};
  const Handled handled = own.type().dispatch(*own.actor_, own, *content);
  if (handled == Handled::done || handled == Handled::suspended) {
    return;
  }
  const std::string why = handled == Handled::not_understood
                              ? "the receiver's protocol has no such message"
                              : std::exchange(own.parts_->use_rare().undecodable, {});
  if (handled == Handled::banned || (!delivery.is_expected && handled != Handled::renamed)) {
    throw Refusal{why};
  }
  keeper_.tables().get<Deduplicator>().take_attempt_back(delivery);
  own.take_reply_right().fail({AskError::Kind::not_run, base::Outcome::stopped,
                               "it waits for the same version of the program: " + why});
}

bool StoredActor::begin_once(OnceRequest once, const MessageBlock& message) {
  if (once.id.empty()) {
    return true;
  }
  ActorCell& own = cell();
  WorkTables& tables = keeper_.tables();
  const OpenRequest* const outer =
      own.asker_->to.sink == &own ? tables.requests().find(own.asker_->to.request) : nullptr;
  if (outer != nullptr && outer->kind == OpenRequest::Kind::once && outer->key.text == once.id) {
    return true;  // it comes out of the stash
  }
  const bool is_stored = outer != nullptr && outer->is_stored_work;
  once.body_hash = body_hash_in(message);
  Deduplicator& table = tables.get<Deduplicator>();
  ReplyRight asker = own.take_reply_right();
  const Deduplicator::Verdict verdict = table.admit(once, asker, is_stored);
  if (verdict.request) {
    own.asker_->to = {&own, verdict.request};
    return true;
  }
  if (verdict.kind == Deduplicator::Verdict::Kind::wait) {
    Envelope again = put_back(copy_message(message, Answerable::yes), asker);
    // Stored work comes again by itself if the actor ends, and may have to pass a full outbox.
    // Other messages go on to the next actor, as those in the mailbox do.
    if (is_stored) {
      table.put_first(std::move(again));
    } else {
      own.parts_->use_stash().put_first(std::move(again));
    }
  }
  keeper_.skip_comparison();
  return false;
}

/// Makes a copy of the message in hand what that was in the mailbox.
Envelope StoredActor::put_back(Envelope copy, ReplyRight& asker) {
  copy->target = cell().id();
  copy->sender = cell().sender();
  asker.move_into(*copy);
  cell().continue_trace(copy);
  return copy;
}

// Answers.

/// Whether the code that runs now is the handler of this request.
bool StoredActor::is_in_hand(base::ActorId request) const {
  const ActorCell& own = cell();
  if (own.asker_ != nullptr && own.asker_->to.request) {
    return own.asker_->to.request == request;
  }
  // A coroutine has its request in its task.
  return (own.asker_ != nullptr || own.parts_->is_resuming) &&
         std::ranges::any_of(own.parts_->tasks, [request](const ActorCell::RunningTask& task) {
           return task.asker.to.request == request;
         });
}

void StoredActor::take_answer(Envelope answer, bool is_from_outside) {
  using Answerer = StateKeeper::Answerer;
  const ActorCell& own = cell();
  const Answerer answerer = !own.is_running() || !own.has_object() || own.crashed_
                                ? Answerer::runtime
                            : is_from_outside            ? Answerer::outside
                            : is_in_hand(answer->target) ? Answerer::own_handler
                                                         : Answerer::other_handler;
  keeper_.take_answer(std::move(answer), answerer);
}

void StoredActor::note_forwarded(base::ActorId request) {
  if (OpenRequest* const open = keeper_.tables().requests().find(request)) {
    open->is_forwarded = true;
  }
}

bool StoredActor::is_stored_work(base::ActorId request) const {
  WorkTables* const tables = keeper_.used_tables();
  return tables != nullptr && tables->requests().is_stored_work(request);
}

// What goes before the mailbox.

void StoredActor::add_urgent(Envelope message) {
  ReplyRight sender{message->take_reply(), message->by_name, message->deadline};
  auto urgent = value_in<UrgentDelivery>(*message);
  WorkTables& tables = keeper_.tables();
  if (!urgent.ok()) {
    sender.fail(
        {AskError::Kind::not_run, base::Outcome::undecodable, "the delivery cannot be read"});
  } else if (const auto* outbox = tables.find<Outbox>();
             outbox && !outbox->yields_to(urgent->outbox)) {
    sender.fail(
        {AskError::Kind::not_run, base::Outcome::mailbox_full, "the receiver's outbox is full"});
  } else {
    Envelope plain = request_of(std::move(urgent->delivery), message->sender);
    plain->target = message->target;
    sender.move_into(*plain);
    tables.get<Deduplicator>().put_last(std::move(plain));
  }
}

Envelope StoredActor::take_urgent() {
  return keeper_.tables().get<Deduplicator>().take_urgent();
}

Envelope StoredActor::take_reminder() {
  return keeper_.tables().get<Reminders>().take_due();
}

bool StoredActor::begin_again(base::ActorId request) {
  WorkTables& tables = keeper_.tables();
  const OpenRequest* const open = tables.requests().find(request);
  if (open != nullptr && open->kind == OpenRequest::Kind::reminder &&
      tables.get<Reminders>().is_outdated(*open)) {
    (void)tables.requests().close(request);
    return false;
  }
  tables.requests().note_begun(request);
  return true;
}

bool StoredActor::has_open_request() const {
  WorkTables* const tables = keeper_.used_tables();
  return tables != nullptr && (!tables->requests().is_empty() || has_urgent());
}

bool StoredActor::awaits_job_here() const {
  const WorkTables* const tables = keeper_.used_tables();
  const Outbox* const outbox = tables != nullptr ? tables->find<Outbox>() : nullptr;
  return outbox != nullptr && outbox->has_run_here();
}

}  // namespace troupe::actors
