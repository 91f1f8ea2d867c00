#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/cell/cell_table.hpp"
#include "actors/message/ledger.hpp"
#include "actors/request/pending_requests.hpp"
#include "actors/rules/exit_reason.hpp"
#include "actors/scheduler/scheduler.hpp"
#include "actors/scheduler/timers.hpp"
#include "actors/system/errands.hpp"
#include "actors/system/lease.hpp"
#include "actors/system/suspects.hpp"
#include "base/clock.hpp"
#include "base/cluster_release.hpp"

namespace troupe::base {
class TransitBudget;
}

namespace troupe::actors {

class AbsentReceivers;
class Activations;
class FormerSubscribers;
class LoadShedder;
class LoadSizes;
class Names;
class Observer;
class PeerTypes;
class RunTracker;
struct PageRequest;
struct QueueNews;

/// The part of an actor system that cells and sinks share: time, ledger, open asks and cells. Users
/// see it through ActorSystem, which owns it.
///
/// Thread-safe, but set_resolver() and set_names() must be called before the first message.
class SystemCore {
 public:
  struct Options {
    base::NodeId node;  ///< the name of this process in references
    std::uint64_t seed = 1;
    std::function<void()> root_ended;  ///< called once all actors have ended in order
  };

  SystemCore(ActorSystem& handle, Options options, const base::Clock& clock, Scheduler& scheduler);
  ~SystemCore();

  [[nodiscard]] ActorSystem& handle() const { return handle_; }
  /// The object lives as long as the system.
  [[nodiscard]] const base::NodeId& node() const { return *node_.load(std::memory_order_acquire); }
  void set_node(base::NodeId node);
  [[nodiscard]] std::uint64_t seed() const { return options_.seed; }
  [[nodiscard]] const base::Clock& clock() const { return clock_; }
  [[nodiscard]] Timers& timers() { return timers_; }
  /// The scheduler of actors that have no other.
  [[nodiscard]] Scheduler& scheduler() { return scheduler_; }
  [[nodiscard]] Ledger& ledger() { return ledger_; }
  [[nodiscard]] const Ledger& ledger() const { return ledger_; }
  [[nodiscard]] Observer& observer() const { return *observer_; }
  [[nodiscard]] LoadShedder& shedder() const { return *shedder_; }
  [[nodiscard]] base::TransitBudget& budget() const { return *budget_; }
  /// The actors that have started, and do not have their state from the store yet.
  [[nodiscard]] std::atomic<std::uint32_t>& loading() { return loading_; }
  [[nodiscard]] LoadSizes& load_sizes() const { return *load_sizes_; }
  /// The streams that their writers have finished, and whose readers do not have the end yet.
  [[nodiscard]] std::atomic<std::uint32_t>& finished_streams() { return finished_streams_; }
  [[nodiscard]] CellTable& cells() { return cells_; }
  [[nodiscard]] const CellTable& cells() const { return cells_; }
  [[nodiscard]] ActorCell& cell(std::uint32_t index) const { return cells_.at(index); }
  /// For the number of an actor of this process, which may have ended.
  [[nodiscard]] AnyRef ref_here(base::ActorId actor) const {
    return {cell(static_cast<std::uint32_t>(actor.value)), actor};
  }
  /// The same as a delivery to that reference, without a virtual call.
  [[gnu::always_inline]] base::Outcome deliver_here(base::ActorId actor, Envelope&& message) const {
    message->target = actor;
    return cell(static_cast<std::uint32_t>(actor.value)).deliver(std::move(message));
  }
  /// The sink of an actor or a request of this process. Null if the number was never used.
  [[nodiscard]] MessageSink* sink_of(base::ActorId id);
  [[nodiscard]] PendingRequests& requests() const { return *requests_; }
  /// Runs functions of users that belong to no actor.
  [[nodiscard]] Errands& errands() { return errands_; }
  [[nodiscard]] BlockedSends& blocked_sends() { return blocked_sends_; }

  /// Of the actors that have a name in the cluster.
  [[nodiscard]] Lease& lease() { return lease_; }
  [[nodiscard]] const Lease& lease() const { return lease_; }
  [[nodiscard]] Activations& activations() const { return *activations_; }
  [[nodiscard]] Suspects& suspects() { return suspects_; }
  [[nodiscard]] RunTracker& runs() { return *runs_; }
  [[nodiscard]] AbsentReceivers& absent_receivers() { return *absent_receivers_; }

  static constexpr std::uint64_t delivery_numbers = 64;
  /// The first of so many new numbers. They grow, from 1.
  /// A name keeps its epoch while it sleeps or is erased, so an actor
  /// cannot count its messages of deliver() itself.
  [[nodiscard]] std::uint64_t take_delivery_numbers() {
    return last_delivery_number_.fetch_add(delivery_numbers, std::memory_order_relaxed) + 1;
  }

  /// Turns references in messages into sinks. Null outside of a node.
  void set_resolver(RefResolver* resolver) { resolver_ = resolver; }
  [[nodiscard]] RefResolver* resolver() const { return resolver_; }

  /// Finds actors by their names. Null outside of a node and a test.
  void set_names(Names* names) { names_ = names; }
  [[nodiscard]] Names* names() const { return names_; }

  [[nodiscard]] base::ClusterRelease release() const {
    return release_.load(std::memory_order_relaxed);
  }
  void set_release(base::ClusterRelease oldest) { release_.store(oldest, std::memory_order_relaxed); }
  [[nodiscard]] PeerTypes& peer_types() { return *peer_types_; }
  /// Whether the cluster keeps the failed jobs of each pool; see FailureNote.
  [[nodiscard]] bool keeps_history() const { return keeps_history_.load(std::memory_order_relaxed); }
  void set_keeps_history() { keeps_history_.store(true, std::memory_order_relaxed); }
  /// Before the first message. Null outside of a node.
  void set_queue_news(std::shared_ptr<const QueueNews> news) { queue_news_ = std::move(news); }
  [[nodiscard]] const QueueNews* queue_news() const { return queue_news_.get(); }
  using WakeFromList = std::function<void(std::uint32_t list, std::uint32_t count)>;
  /// Before the first message.
  void set_wake_from_list(WakeFromList function) { wake_from_list_ = std::move(function); }
  void wake_from_list(std::uint32_t list, std::uint32_t count) const {
    if (wake_from_list_) {
      wake_from_list_(list, count);
    }
  }

  using PageGate = std::function<void(PageRequest)>;
  /// Before the first message. Without a gate, actors read the pages of their maps at once.
  void set_page_gate(PageGate gate) { page_gate_ = std::move(gate); }
  [[nodiscard]] const PageGate& page_gate() const { return page_gate_; }

  /// The actor that gives the messages of topics to the subscribers here, and watches them.
  void set_relay(base::ActorId relay) { relay_.store(relay.value); }
  [[nodiscard]] bool is_relay(const AnyRef& actor) const {
    return actor.sink()->local_cell() != nullptr && actor.id().value == relay_.load();
  }
  [[nodiscard]] FormerSubscribers& former_subscribers() const { return *former_subscribers_; }
  /// The size of the messages that all topics of this node keep for relays.
  [[nodiscard]] std::atomic<std::size_t>& kept_topic_bytes() { return kept_topic_bytes_; }

  /// The actor that gets the system's events. May be called at any time, but only once.
  void set_events(const AnyRef& events) {
    events_ = events;
    has_events_.store(true, std::memory_order_release);
  }
  [[nodiscard]] bool tells_events() const { return has_events_.load(std::memory_order_acquire); }
  [[nodiscard]] bool tells_events_to(const AnyRef& actor) const {
    return tells_events() && events_ == actor;
  }
  /// Publishes an event. It is lost if the mailbox of their actor is full, and is no dead letter
  /// then.
  template <base::Message Event>
  void tell_event(Event event) {
    if (tells_events() && events_) {
      Envelope envelope = Envelope::of(BlockKind::message, message_type<Event>, std::move(event));
      envelope->target = events_.id();
      (void)events_.sink()->deliver(std::move(envelope));
    }
  }

  [[gnu::always_inline]] void count_sent(std::uint32_t messages = 1) { ledger_.count_sent(messages); }
  void uncount_sent() { ledger_.uncount_sent(); }
  void count_delivered() { ledger_.count_delivered(); }
  /// A message has left for another node.
  void count_passed_on() { ledger_.count_passed_on(); }
  /// Counts a message that deliver() did not accept: as sent and as dead. `receiver` is the
  /// name that it was sent to, or empty if its target is an actor of this system.
  void reject(const Envelope& message, base::Outcome outcome, std::string_view receiver = {});
  /// Counts an accepted message that will not be handled as dead. Tells its asker and, if
  /// `is_told`, publishes an event.
  void dead_letter(Envelope message, AskError error, bool is_told = true);
  void dead_letter(std::string_view receiver, Envelope message, AskError error, bool is_told = true);
  /// Corrects the counts for a message that was given to a link but did not arrive.
  void undeliver(const MessageBlock& message, base::Outcome outcome, std::string_view receiver = {});

  /// Stops an actor and its children.
  static void stop(const AnyRef& actor, ExitReason reason = ExitReason::stopped,
                   std::string text = {});

  /// The parent of all actors that no actor has spawned.
  void start_root(const ActorType& type, MakerPtr maker);
  [[nodiscard]] ActorCell& root() const { return cell(root_index); }
  void root_ended() const { options_.root_ended(); }

  /// Ends all actors without running them. The scheduler must have stopped.
  void abandon();

 private:
  static constexpr std::uint32_t root_index = 0;

  void note_dead(const MessageBlock& message, base::Outcome reason, std::string_view receiver,
                 std::string cause = {}, bool is_told = true);

  ActorSystem& handle_;
  std::unique_ptr<Observer> observer_;
  std::unique_ptr<LoadShedder> shedder_;
  std::unique_ptr<base::TransitBudget> budget_;
  std::shared_ptr<Activations> activations_;
  Ledger ledger_;
  CellTable cells_{*this};
  const base::Clock& clock_;
  Scheduler& scheduler_;
  Lease lease_{clock_};
  Options options_;
  std::vector<std::unique_ptr<const base::NodeId>> nodes_;  ///< all names that this process has had
  std::atomic<const base::NodeId*> node_{nullptr};
  RefResolver* resolver_ = nullptr;
  Names* names_ = nullptr;
  std::atomic<bool> has_events_{false};
  AnyRef events_;
  std::atomic<std::uint64_t> relay_{0};
  Timers timers_;
  /// Asks point to it. Its memory stays readable after the system has ended.
  std::unique_ptr<PendingRequests> requests_;
  Errands errands_;
  BlockedSends blocked_sends_;
  Suspects suspects_;
  std::unique_ptr<RunTracker> runs_;
  std::unique_ptr<AbsentReceivers> absent_receivers_;
  std::atomic<std::uint64_t> last_delivery_number_{0};
  std::atomic<std::uint32_t> loading_{0};
  std::atomic<std::uint32_t> finished_streams_{0};
  std::atomic<base::ClusterRelease> release_{};
  std::atomic<bool> keeps_history_{false};
  WakeFromList wake_from_list_;
  std::shared_ptr<const QueueNews> queue_news_;
  std::unique_ptr<FormerSubscribers> former_subscribers_;
  std::atomic<std::size_t> kept_topic_bytes_{0};
  std::unique_ptr<PeerTypes> peer_types_;
  std::unique_ptr<LoadSizes> load_sizes_;
  PageGate page_gate_;
};

}  // namespace troupe::actors
