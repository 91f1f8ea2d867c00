#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "actors/durable/deliveries.hpp"
#include "actors/durable/jobs.hpp"
#include "actors/durable/outbox_entries.hpp"
#include "actors/durable/work_table.hpp"

namespace troupe::actors {

/// The table of the messages that an actor has given to deliver(), until each has ended. It chooses
/// the protocol for a message: Deliveries, or Jobs if the receiver has no state.
///
/// From Deliveries::messages_max or Jobs::jobs_max on, the actor's mailbox waits.
class Outbox final : public WorkTable {
 public:
  static constexpr std::size_t table_number = 0;
  /// The handler that fills the outbox goes on, up to this.
  static constexpr std::size_t messages_limit = 1'000'000;
  static constexpr std::size_t key_bytes_max = 1'024;
  /// For a delay, and for DeliveryOptions::start_within.
  static constexpr base::Duration delay_max = std::chrono::years{10};

  explicit Outbox(const WorkContext& context);
  ~Outbox() override;
  Outbox(const Outbox&) = delete;
  Outbox& operator=(const Outbox&) = delete;

  [[nodiscard]] static bool has_key(std::string_view key) {
    return key.starts_with(OutboxEntry::prefix);
  }

  /// Stores a message with what the running handler changes, and sends it afterwards. Throws
  /// std::length_error if it is too large or one too many, and std::invalid_argument for a bad
  /// option, or if nobody could find the receiver after a restart.
  void add(const AnyRef& to, const MessageBlock& message, const DeliveryOptions& options,
           const DeliveryTraits& traits);
  /// The same for a message that is encoded by field name.
  struct Encoded {
    std::string type;
    std::uint32_t type_id = 0;
    std::uint32_t shape = 0;
    base::Bytes body{};
  };
  /// With `ended_backoff`, the job goes on with the attempts and the failure that it had.
  void add(const AnyRef& to, Encoded message, const DeliveryOptions& options,
           const DeliveryTraits& traits, const JobPause* ended_backoff = nullptr);
  /// Throws what add() throws for bad options.
  [[nodiscard]] static DeliveryTerms terms_of(const DeliveryOptions& options,
                                              const DeliveryTraits& traits);
  /// See Actor::cancel().
  void cancel(std::uint32_t type_id, const std::string& key) { entries_.cancel(type_id, key); }

  // For operators, between handlers. Committer::save_entries() has to follow.
  /// Takes back the first message to this receiver, or else the job that has failed most often. It
  /// returns as Undelivered, unless the receiver has handled it. Empty if no message waits.
  std::optional<OutboxStatus> recall(const std::string& to);
  /// The same for the item with this key. False if it has ended.
  bool cancel(const OutboxItem::Key& key, Recaller recaller = Recaller::operator_cancel);
  /// Ends the pause of an item, or of all offers to its receiver. False if there was none.
  bool retry(const OutboxItem::Key& key);
  /// `offer_failure` says why the offers to a job's receiver fail, which no entry records.
  using Visitor = std::function<bool(const OutboxItem& item, std::string_view offer_failure)>;
  /// In the order of their keys, until the visitor returns false.
  void visit(const Visitor& visitor, DeliverySerial from = {}) const;

  /// See Jobs::permit().
  void permit(const RunStep& step, ReplyRight worker) { jobs().permit(step, std::move(worker)); }
  /// See Jobs::answer_inquiry().
  void answer_inquiry(const RunStep& step, ReplyRight runner) {
    jobs().answer_inquiry(step, std::move(runner));
  }
  /// See Jobs::note_explanation().
  void note_explanation(const RunStep& step);

  /// Made on first use.
  [[nodiscard]] Jobs& jobs() { return get_or_make(jobs_, context_, entries_); }
  /// Null until then.
  [[nodiscard]] const Jobs* used_jobs() const { return jobs_.get(); }
  /// Calls TaggingSender::on_room() once, when so many fresh jobs or fewer are left. Empty: never.
  void call_at(std::optional<std::size_t> fresh_jobs) { room_mark_ = fresh_jobs; }
  void take_place(const base::QueueMark& mark);

  void describe(WaitingWork& work) const;
  [[nodiscard]] std::size_t size() const { return entries_.items().size(); }
  /// Without those of a handler that runs or waits.
  [[nodiscard]] std::size_t committed_size() const { return size() - entries_.added_count(); }
  /// Of the messages in memory.
  [[nodiscard]] std::size_t body_bytes() const { return entries_.body_bytes(); }
  [[nodiscard]] std::size_t running_jobs() const { return jobs_ ? jobs_->running() : 0; }
  /// See Deliveries::yields_to().
  [[nodiscard]] bool yields_to(std::uint64_t outbox) const { return deliveries_.yields_to(outbox); }
  /// See Deliveries::is_stalled().
  [[nodiscard]] bool has_stalled_delivery() const { return deliveries_.is_stalled(); }
  /// See Jobs::has_run_here().
  [[nodiscard]] bool has_run_here() const { return jobs_ && jobs_->has_run_here(); }

  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry) override;
  [[nodiscard]] base::Result<void> on_loaded(const base::StateStore::State& opened) override;
  void commit(base::StateStore::State& save) override;
  void write(base::StateStore::State& save) override;
  bool roll_back(const std::string& reason) override;
  [[nodiscard]] WorkNeeds needs() const override;
  void begin() override;
  void go_on(bool has_room) override;
  [[nodiscard]] bool describe_wait(SenderWait& wait) const override;
  void withdraw() override;
  void stop() override;
  /// Without a store, the messages become dead letters.
  void end() override;

 private:
  void plan_start(OutboxItem& item, const DeliveryOptions& options);
  void hand_over(OutboxItem& item);
  void release(const OutboxItem::Key& key);
  void on_cancelled(OutboxItem& item);
  void on_changed(const OutboxItem& item);
  void report_size();
  void pass_turn_on();

  const WorkContext& context_;
  OutboxEntries entries_;
  Deliveries deliveries_;
  std::unique_ptr<Jobs> jobs_;
  std::uint64_t last_number_ = 0;
  std::int64_t reported_size_ = 0;
  std::size_t added_large_bytes_ = 0;  ///< by the running handler
  std::size_t unstored_large_bytes_ = 0;
  std::optional<std::size_t> room_mark_;
  /// The waiting list on which the actor has slept, until the next sender has got its turn.
  std::uint32_t list_ = 0;
  base::TimePoint woken_at_{};
  bool has_gone_on_ = false;   ///< since then
  bool had_position_ = false;  ///< while it slept
  bool has_passed_turn_ = false;
  bool has_ended_ = false;
};

}  // namespace troupe::actors
