#include "actors/system/system_core.hpp"

#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/message/peer_types.hpp"
#include "actors/system/absent_receivers.hpp"
#include "actors/system/activations.hpp"
#include "actors/system/former_subscribers.hpp"
#include "actors/system/job_run.hpp"
#include "actors/system/load_shedder.hpp"
#include "actors/system/load_sizes.hpp"
#include "actors/system/name_watch.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/runtime_requests.hpp"
#include "actors/system/system_events.hpp"
#include "base/log.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors {

SystemCore::SystemCore(ActorSystem& handle, Options options, const base::Clock& clock,
                       Scheduler& scheduler)
    : handle_(handle),
      observer_(std::make_unique<Observer>(
          *this, clock, base::Random{options.seed ^ std::hash<base::NodeId>{}(options.node)})),
      shedder_(std::make_unique<LoadShedder>()),
      budget_(std::make_unique<base::TransitBudget>()),
      activations_(std::make_shared<Activations>()),
      clock_(clock),
      scheduler_(scheduler),
      options_(std::move(options)),
      requests_(std::make_unique<PendingRequests>(*this, clock, timers_)),
      errands_(scheduler),
      runs_(std::make_unique<RunTracker>(clock, timers_, run_links_of(*this, *budget_))),
      absent_receivers_(std::make_unique<AbsentReceivers>(clock, timers_)),
      former_subscribers_(std::make_unique<FormerSubscribers>()),
      peer_types_(std::make_unique<PeerTypes>()),
      load_sizes_(std::make_unique<LoadSizes>()) {
  set_node(options_.node);
  requests_->set_on_failure([this](base::ActorId asker, const Envelope& failure) {
    observer_->note_failed_ask(asker, failure);
  });
}

SystemCore::~SystemCore() {
  activations_->close();
  cells_.clear();
}

void SystemCore::set_node(base::NodeId node) {
  nodes_.push_back(std::make_unique<const base::NodeId>(std::move(node)));
  node_.store(nodes_.back().get(), std::memory_order_release);
}

MessageSink* SystemCore::sink_of(base::ActorId id) {
  if ((id.value & PendingRequests::request_bit) != 0) {
    return requests_.get();
  }
  return cells_.find(static_cast<std::uint32_t>(id.value));
}

void SystemCore::undeliver(const MessageBlock& message, base::Outcome outcome,
                           std::string_view receiver) {
  ledger_.uncount_delivered();
  note_dead(message, outcome, receiver.empty() ? "(on another node)" : receiver);
}

void SystemCore::note_dead(const MessageBlock& message, base::Outcome reason,
                           std::string_view receiver, std::string cause, bool is_told) {
  if (is_name_watch(message)) {  // its watcher gets Terminated
    ledger_.count_delivered();
    return;
  }
  if (const MessagePair* const pair = MessagePair::in(message)) {
    ledger_.count_sent();  // the two were counted as one
    note_dead(*pair->first, reason, receiver, cause, is_told);
    note_dead(*pair->second, reason, receiver, std::move(cause), is_told);
    return;
  }
  DeadLetter letter{content_name(message), message.target,       message.sending_actor(), reason,
                    std::move(cause),      std::string{receiver}};
  observer_->note_dead_letter(letter);
  if (is_told && tells_events() && message.type_id != message_type<MessageLost>.id) {
    tell_event(MessageLost{letter.message, letter.target.value, letter.sender.value, reason,
                           letter.cause, letter.receiver});
  }
  ledger_.count_dead(std::move(letter));
}

void SystemCore::reject(const Envelope& message, base::Outcome outcome, std::string_view receiver) {
  if (message->kind == BlockKind::message) {
    ledger_.count_sent();
    note_dead(*message, outcome, receiver);
  }
}

void SystemCore::dead_letter(Envelope message, AskError error, bool is_told) {
  dead_letter(std::string_view{}, std::move(message), std::move(error), is_told);
}

void SystemCore::dead_letter(std::string_view receiver, Envelope message, AskError error,
                             bool is_told) {
  if (message->kind != BlockKind::message) {
    return;
  }
  note_dead(*message, error.outcome, receiver, error.reason, is_told);
  ReplyRight{*message}.fail(std::move(error));
}

namespace {

/// `known` is the activation that the caller knows of, or empty.
[[gnu::noinline]] void stop_holder(const AnyRef& name, const AnyRef& known, ExitReason reason,
                                   const std::string& text) {
  if (const base::ActorId here = name.sink()->reached_here({})) {
    SystemCore::stop({*name.sink()->system().sink_of(here), here}, reason, text);
    return;
  }
  // Only its node knows the present actor of a name. This question starts none.
  ActorCell::call_outside([&] {
    ActorRef<Protocol<TroupeNameWatch>>{name}
        .ask(TroupeNameWatch{})
        .then([known, reason, text](const AskResult<AnyRef>& holder) {
          if (holder.ok() && holder.value().id()) {
            // By number: this node may not know yet where the name runs.
            SystemCore::stop({*holder.value().sink(), holder.value().id()}, reason, text);
          } else {
            SystemCore::stop(known, reason, text);
          }
        });
  });
}

}  // namespace

void SystemCore::stop(const AnyRef& actor, ExitReason reason, std::string text) {
  if (!actor) {
    return;
  }
  ActivationSink* const activation = ActivationSink::of(actor);
  if (actor.id() && (activation == nullptr || !activation->follows_name())) [[likely]] {
    (void)actor.sink()->deliver(
        control_envelope(Control::stop, actor.id(), StopOrder{reason, std::move(text), {}}));
  } else if (activation != nullptr) {
    stop_holder(activation->by_name(), {*actor.sink(), actor.id()}, reason, text);
  } else {
    stop_holder(actor, {}, reason, text);
  }
}

void SystemCore::start_root(const ActorType& type, MakerPtr maker) {
  ActorCell* root = cells_.take();
  SpawnOptions options{.name = "root", .mailbox_messages_max = 1};
  root->begin_life(type, std::move(maker), options, nullptr, scheduler_);
  root->family().set_stop_in_order(true);
  scheduler_.schedule(*root);
}

void SystemCore::abandon() {
  has_events_.store(false, std::memory_order_release);
  activations_->close();  // first, because their names and nodes may be gone
  errands_.drop();
  // Before anything answers the threads that wait: they would look here for it.
  requests_->close_all();
  cells_.visit([](ActorCell& cell) { cell.abandon(); });
  requests_->close_all();
  runs_->clear();
}

}  // namespace troupe::actors
