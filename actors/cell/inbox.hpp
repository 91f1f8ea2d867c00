#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>

#include "actors/actor.hpp"
#include "actors/mailbox/mailbox.hpp"
#include "actors/mailbox/message_in_hand.hpp"
#include "actors/message/chain.hpp"
#include "actors/message/message_sink.hpp"
#include "actors/rules/exit_reason.hpp"
#include "actors/scheduler/atomics.hpp"
#include "actors/scheduler/scheduler.hpp"

namespace troupe::actors {

class Intake;
class Reservation;
class WaitingSend;

/// The part of an ActorCell that other threads use: the actor's number, its mailbox, and the ways
/// into it.
///
/// Public functions are thread-safe. Protected ones belong to the actor's turn.
class alignas(64) Inbox : public MessageSink, public Runnable {
 public:
  Inbox(SystemCore& system, std::uint32_t index);
  ~Inbox() override;

  base::Outcome deliver(Envelope&& envelope) final;
  [[nodiscard]] base::Outcome prospect(base::ActorId target) final;
  void push_control(Envelope control);
  /// Whether the class keeps clients from sending this type. Such a message becomes a dead letter in
  /// deliver(), like one that the class lacks.
  [[nodiscard]] bool is_private(std::uint32_t type_id) const;
  /// The error for it.
  [[nodiscard]] static AskError private_message_error(std::uint32_t type_id);

  // For senders on other nodes, which have to know beforehand that there is room.
  /// Reserves up to `wanted` places in the mailbox. Ends with a call of Reservation::on_places()
  /// when there are some, or on_end(), maybe before this returns. Until then the sender waits in a
  /// queue with all others. At most half of the mailbox is ever reserved. A mailbox that drops
  /// messages has always places.
  void reserve(const std::shared_ptr<Reservation>& reservation, std::uint32_t wanted);
  /// As deliver(), but the mailbox also takes the message if it is full, or if the actor is just
  /// stopping: then the message is left, see SpawnOptions::on_left. It fills places of the
  /// reservation, if there are enough. One thread at a time calls this for a reservation.
  base::Outcome deliver_reserved(Envelope&& envelope, Reservation& reservation);
  /// The same for several messages to the actor of the reservation, each of which fills one place.
  /// Returns false if it has not taken them: deliver them one by one.
  [[nodiscard]] bool deliver_reserved(MessageChain::Common common,
                                      std::span<const base::ByteView> bodies,
                                      Reservation& reservation);
  /// Gives all places back, and ends a wait for more.
  void release(Reservation& reservation);
  /// Delivers the messages of waiting senders while there is room. Returns false if no sender
  /// waits.
  bool let_senders_in() {
    return intake_.load(std::memory_order_acquire) != nullptr && let_waiting_senders_in();
  }

  /// 0 if the cell is vacant.
  [[nodiscard]] base::ActorId id() const {
    const std::uint64_t number = id_.load(std::memory_order_acquire);
    return {(number & vacant_bit) != 0 ? 0 : number};
  }
  /// The number of the present actor, or else of the last one.
  [[nodiscard]] base::ActorId last_id() const {
    return {id_.load(std::memory_order_acquire) & ~vacant_bit};
  }
  /// Whether the cell ever had an actor.
  [[nodiscard]] bool has_lived() const { return last_id().value >> 32U != 0; }
  [[nodiscard]] AnyRef ref() { return {*this, id()}; }
  [[nodiscard]] std::uint32_t index() const {
    return static_cast<std::uint32_t>(id_.load(std::memory_order_relaxed));
  }
  /// The class of the present actor, or else of the last one. Empty if there was none.
  [[nodiscard]] std::string_view type_name() const;
  [[nodiscard]] KindId kind() const {
    const ActorType* type = type_.load(std::memory_order_acquire);
    return type != nullptr ? type->kind : other_kind;
  }
  /// Whether that class has TROUPE_STATE.
  [[nodiscard, gnu::always_inline]] bool remembers() const {
    const ActorType* type = type_.load(std::memory_order_relaxed);
    return type != nullptr && type->state != nullptr;
  }
  /// Why the last actor ended.
  [[nodiscard]] ExitReason exit_reason() const { return exit_reason_; }

  /// Messages in the mailbox now.
  [[nodiscard]] std::uint32_t queued() const;
  [[nodiscard]] std::uint32_t queued_max() const { return mailbox_.messages_max(); }
  /// For later messages, in a mailbox without a policy.
  void set_queued_max(std::uint32_t messages) { mailbox_.set_messages_max(messages); }
  [[nodiscard]] MailboxEnd mailbox_end();
  /// Whether the mailbox has as many messages as it may hold, or more.
  [[nodiscard]] bool is_full() const;
  /// Whether turns also run while a thread outside of the system waits.
  [[nodiscard]] bool runs_by_itself() const {
    return scheduler_.load(std::memory_order_acquire)->runs_by_itself();
  }

  /// Takes the turn of a vacant cell. Returns false if the cell is just dropping late messages to
  /// its last actor.
  [[nodiscard]] bool claim() { return mailbox_.wake(); }

 protected:
  // The life of an actor, in this order.
  /// Gives the vacant cell a new number, and takes messages from now on.
  base::ActorId open(const ActorType& type, const SpawnOptions& options, Scheduler& scheduler);
  /// Takes no messages from now on. Those in the mailbox stay. If senders are counted, it returns
  /// when none of them can add one any more.
  void refuse_messages();
  /// Ends the sends that wait for room. The last turns run on the system's workers, because the
  /// exit hook may end the actor's own thread.
  void end_sends();
  void set_exit_reason(ExitReason reason) { exit_reason_ = reason; }
  /// The cell has no actor from now on. Returns when no sender can add a message to the last one.
  void vacate();

  [[nodiscard]] const ActorType& type() const { return *type_.load(std::memory_order_relaxed); }
  /// Thread-safe. Whether the present or last actor has a name in the cluster.
  [[nodiscard]] bool has_epoch() const { return counts_senders_.load(std::memory_order_acquire); }
  void set_type(const ActorType& type) { type_.store(&type, std::memory_order_release); }
  [[nodiscard]] Scheduler& scheduler() const { return *scheduler_.load(std::memory_order_relaxed); }
  [[nodiscard]] bool is_for_this_actor(const MessageBlock& message) const {
    return message.target.value == id_.load(std::memory_order_relaxed);
  }

  [[nodiscard]] bool has_control() const { return mailbox_.has_control(); }
  [[nodiscard]] Envelope take_control() { return Envelope{mailbox_.pop_control()}; }
  /// The next message; empty if there is none.
  [[nodiscard, gnu::always_inline]] MessageInHand next_message() {
    if (MessageBlock* front = mailbox_.front()) [[likely]] {
      return {mailbox_, front};
    }
    return intake_.load(std::memory_order_acquire) != nullptr ? next_by_policy() : MessageInHand{};
  }
  /// The same if it lies in the plain mailbox, where it stays. Else null.
  [[nodiscard]] const MessageBlock* peek_message() { return mailbox_.front(); }
  [[nodiscard]] Mailbox& plain_mailbox() { return mailbox_; }
  /// Has the messages of a running actor whose mailbox has a policy. Else null.
  [[nodiscard]] PolicyLane* policy_lane();
  /// Whether the next message is from the actor itself. Ignores messages that a mailbox policy has
  /// put in order.
  [[nodiscard]] bool is_next_own();
  /// For a fast actor, at the end of a full turn. See Intake::let_first_in().
  void let_first_sender_in();
  /// Has the senders that wait for room. Made on first use. Thread-safe.
  [[nodiscard]] Intake& intake();

  /// Ends the turn. Returns false if there is more to do.
  [[nodiscard]] bool try_idle();
  /// Ends a turn in which only a control message can go on. Returns false if one has just come, or
  /// the first waiting sender. `has_let_in`: this turn has already served the waiting senders.
  [[nodiscard]] bool try_block(bool has_let_in);

 private:
  /// How deliver() treats a message for the actor in id_. `behind_others`: senders wait for room in
  /// the plain mailbox. `guarded` is `plain` for a class with private messages, so that no other
  /// class pays for their check.
  enum class Takes : std::uint8_t { nothing, plain, guarded, behind_others, by_policy };
  class OwnIntake;
  class CountedSender;
  /// Set in id_ while the cell is vacant. No actor's number has it.
  static constexpr std::uint64_t vacant_bit = std::uint64_t{1} << 63U;

  void await_senders() const;
  bool let_waiting_senders_in();
  [[nodiscard]] Takes plain_takes() const;
  [[nodiscard]] bool is_forbidden(const MessageBlock& message) const {
    return message.is_from_client() && is_private(message.type_id);
  }
  base::Outcome refuse_private(Envelope&& message);
  base::Outcome deliver_checked(Envelope&& envelope, Takes takes);
  base::Outcome pass_mailbox(Envelope&& urgent);
  void give_places(std::uint32_t places);
  base::Outcome admit(Envelope&& envelope);
  base::Outcome push_reserved(Envelope&& envelope, Reservation& reservation);
  base::Outcome push(Envelope&& envelope);
  base::Outcome push_by_policy(Envelope&& envelope, std::optional<std::uint32_t> reserved = {});
  base::Outcome deliver_with_receipt(Envelope&& envelope, Reservation* reservation = nullptr);
  [[nodiscard]] bool can_read(const MessageBlock& message) const;
  void wake();
  void schedule() { scheduler_.load(std::memory_order_acquire)->schedule(*this); }
  [[nodiscard]] MessageInHand next_by_policy();
  [[nodiscard]] bool has_waiting_senders() const;

  // The first cache line is read by every sender, and rarely written.
  /// The actor's number or, with vacant_bit, that of the last one. The low half is the index.
  std::atomic<std::uint64_t> id_;
  std::atomic<const ActorType*> type_{nullptr};  ///< the object lives forever
  /// Made by a mailbox policy, or by the first sender that waits for room. Lives as long as the
  /// cell.
  std::atomic<Intake*> intake_{nullptr};
  std::atomic<Takes> takes_{Takes::nothing};
  /// Whether deliver() counts the senders in it. If the next actor of a name gets what the mailbox
  /// holds at the end, no message may come after that.
  std::atomic<bool> counts_senders_{false};
  /// Only a control message can go on. The thread that resets this schedules the cell.
  std::atomic<bool> blocked_{false};
  /// Written before the cell becomes vacant.
  ExitReason exit_reason_ = ExitReason::stopped;
  /// The threads that are adding a message now; see CountedSender.
  std::atomic<bool> has_first_sender_{false};
  std::atomic<std::uint16_t> further_senders_{0};
  Mailbox mailbox_;
  std::atomic<Scheduler*> scheduler_{nullptr};
};

}  // namespace troupe::actors
