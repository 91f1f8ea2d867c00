#pragma once

#include <cstdint>
#include <list>
#include <memory>

#include "actors/cell/parts/attempts.hpp"
#include "actors/cell/parts/deliveries.hpp"
#include "actors/cell/parts/jobs.hpp"
#include "actors/cell/parts/name_orders.hpp"
#include "actors/cell/parts/once_requests.hpp"
#include "actors/cell/parts/reminders.hpp"
#include "actors/cell/parts/sender_reader.hpp"
#include "actors/cell/parts/sweeper.hpp"
#include "base/packed_entries.hpp"

namespace troupe::actors {

/// What an actor stores beside its fields: messages, jobs, reminders, orders and answers. It makes
/// each of these parts on first use, and has their timer. Belongs to a StateKeeper.
class StoredWork {
 public:
  using Entries = base::StateStore::Entries;

  explicit StoredWork(StateKeeper& state) : state_(state) {}

  [[nodiscard]] OnceRequests& once();
  [[nodiscard]] Deliveries& deliveries();
  [[nodiscard]] NameOrders& orders();
  [[nodiscard]] Attempts& attempts();
  [[nodiscard]] Jobs& jobs();
  [[nodiscard]] Reminders& reminders();
  // Null until they are used.
  [[nodiscard]] Reminders* used_reminders() const { return reminders_.get(); }
  [[nodiscard]] NameOrders* used_orders() const { return orders_.get(); }
  /// Null if the actor has begun with all its senders.
  [[nodiscard]] SenderReader* senders() const { return senders_.get(); }

  /// Unpacks the entries of `stored`. Those of a later release stay in the store.
  [[nodiscard]] base::Result<void> load(base::StateStore::State& stored);
  /// Whether the running handler has changed an entry. Throws std::length_error if that is too
  /// much.
  [[nodiscard]] bool check_noted() const;
  [[nodiscard]] Entries keep_noted(std::uint64_t version);
  void drop_noted();
  /// For a store that keeps packed entries.
  void pack(base::StateStore::State& save);

  // See StateKeeper.
  [[nodiscard]] bool is_empty() const;
  [[nodiscard]] bool is_at_work() const;
  [[nodiscard]] bool has_open_request() const;
  [[nodiscard]] bool is_stored_work(base::ActorId request) const;
  [[nodiscard]] std::size_t job_count() const { return jobs_ ? jobs_->size() : 0; }
  [[nodiscard]] bool holds_mailbox(std::uint64_t stored_version) const;
  [[nodiscard]] bool has_outgoing() const;
  /// Whether no other actor depends on an entry.
  [[nodiscard]] bool is_blank() const;
  /// Of reminders and the sweeper.
  [[nodiscard]] base::WallTime due() const;

  /// The actor has an object, maybe a new one.
  void begin();
  /// Sets the timer of reminders and the sweeper, and offers jobs if there is room.
  void plan(bool has_room);
  /// See Deliveries::report_size().
  void report_size();
  /// Before the last save. Returns whether that is needed for an entry.
  bool finish();
  /// After it.
  void end();

  /// Queues an UrgentDelivery that has come, or tells its sender to wait.
  void add_urgent(Envelope message);
  /// The actor handles this delivery next, and nothing before this version is stored.
  void handle_next(Envelope delivery, std::uint64_t version);
  [[nodiscard]] bool has_urgent() const { return !urgent_.empty(); }
  /// As a StoredDelivery.
  [[nodiscard]] Envelope take_urgent();

  /// The running handler has refused its delivery or reminder with this.
  [[nodiscard]] Envelope& refusal() { return refusal_; }

 private:
  [[nodiscard]] base::WallTime sweep_time() const;
  void on_alarm();

  StateKeeper& state_;
  std::uint64_t awaited_version_ = 0;
  base::WallTime alarm_at_ = base::StateStore::never_due;
  std::uint64_t alarm_ = 0;  ///< 0 after finish()
  Sweeper sweeper_{state_};
  std::unique_ptr<Attempts> attempts_;
  std::unique_ptr<Jobs> jobs_;
  std::unique_ptr<Reminders> reminders_;
  std::unique_ptr<OnceRequests> once_;
  std::unique_ptr<SenderReader> senders_;
  std::unique_ptr<Deliveries> deliveries_;
  std::unique_ptr<NameOrders> orders_;
  std::list<Envelope> urgent_;  ///< at most the windows of their senders
  Envelope refusal_;
  base::PackedEntries packed_;
};

}  // namespace troupe::actors
