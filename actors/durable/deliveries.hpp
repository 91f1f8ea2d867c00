#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "actors/durable/outbox_entries.hpp"

namespace troupe::actors {

/// Carries the entries of an outbox to receivers with state. A window of them is on its way to each
/// receiver, which takes them only in order. See docs/decisions/deliveries-travel-in-a-window.md.
///
/// Belongs to the actor's turn. Owns no entry.
class Deliveries {
 public:
  /// From so many on, the actor's mailbox waits.
  static constexpr std::size_t messages_max = 10'000;
  /// A receiver that takes longer is asked again. It still handles the message once.
  static constexpr base::Duration attempt_time = std::chrono::seconds{10};
  static constexpr base::Duration large_attempt_time = 2 * attempt_time;

  /// `send_as_job` takes over the items whose receiver turns out to have no state.
  Deliveries(const WorkContext& context, OutboxEntries& entries, OutboxEntries::Visit send_as_job)
      : context_(context), entries_(entries), send_as_job_(std::move(send_as_job)) {}

  /// It leaves after begin() or on_stored().
  void add(OutboxItem& item);
  void on_stored(const std::string& to);
  void begin();
  /// Sends again from the first message on, once its pause is over.
  void try_again(const std::string& to) { begin_round(to, queues_.at(to)); }
  /// The handler of its notice has ended well.
  void on_ended(const OutboxItem& item);
  /// The first message to this receiver, or null.
  [[nodiscard]] OutboxItem* first_for(const std::string& to) const;
  /// Whether its pause is over, and other senders try its receiver first.
  [[nodiscard]] bool awaits_turn(const OutboxItem& item) const;
  /// It was recalled, or its pause has ended early.
  void on_changed(const OutboxItem& item);

  /// The actor ends.
  void stop();
  /// See WorkTable::describe_wait().
  [[nodiscard]] bool describe_wait(SenderWait& wait) const;

  /// Whether a receiver has run the handler of one, since the actor has started.
  [[nodiscard]] bool has_reached_receiver() const { return has_reached_receiver_; }
  [[nodiscard]] std::size_t size() const { return size_; }
  /// Whether nothing is on its way, not even the end of a message to the store.
  [[nodiscard]] bool is_idle() const { return queues_.empty(); }
  /// Whether a message has failed and is tried again, or has had no answer for long.
  [[nodiscard]] bool is_stalled() const;
  [[nodiscard]] bool is_full() const { return size_ >= messages_max; }
  /// Whether this actor takes an UrgentDelivery of a sender whose outbox has this size.
  [[nodiscard]] bool yields_to(std::uint64_t outbox) const;

 private:
  static constexpr std::size_t window_first = 16;
  static constexpr std::size_t window_max = 512;

  struct Message {
    OutboxItem* item = nullptr;
    base::TimePoint sent_at{};
    bool was_first = false;    ///< of its queue, when it was sent
    bool is_answered = false;  ///< done or refused
    std::optional<AskError> error{};
    base::Bytes reply{};
  };
  /// The messages to one receiver.
  struct Queue {
    BlockDeque<Message> messages;
    std::uint64_t ended = 0;  ///< how many were before them
    std::uint64_t round = 0;  ///< answers and timers of earlier rounds do not count
    std::size_t sent = 0;     ///< the first so many messages, in this round
    std::size_t open = 0;     ///< their requests that have not ended
    std::size_t window = window_first;
    /// A request of this round has failed. Nothing is sent before the next round.
    bool has_failed = false;
    bool is_in_backoff = false;  ///< a timer begins that round
    std::uint64_t timer = 0;
    std::shared_ptr<void> turn{};  ///< see WorkOwner::await_receiver()
    bool has_awaited = false;      ///< since the receiver's last answer
    /// A message has come back. The receiver must not forget that before it is stored here.
    bool is_held = false;
    /// The actor has had their replies. The receiver must keep them until that is stored.
    std::set<DeliverySerial> unstored;
    bool is_urgent = false;
    bool reads_next = false;   ///< the large body of the next message to send, in this round
    bool reads_first = false;  ///< that of the first one, for its notice
    bool has_advanced = true;  ///< since find_stuck_queues()
  };

  [[nodiscard]] Queue* find(const std::string& to, std::uint64_t round);
  void begin_round(const std::string& to, Queue& queue);
  void end_backoff(const std::string& to, Queue& queue);
  void send_window(const std::string& to, Queue& queue);
  [[nodiscard]] static bool may_send_next(const Queue& queue);
  void read_next(const std::string& to, Queue& queue);
  void send_next(const std::string& to, Queue& queue, base::Bytes large_body = {},
                 const BookingQueue::Booked& booked = {});
  [[nodiscard]] auto expect_answer(const std::string& to, Queue& queue, std::size_t at);
  void on_answer(Queue& queue, Message& message, const std::optional<AskError>& error,
                 const base::Bytes& reply);
  void advance(const std::string& to);
  void advance_later(const std::string& to);
  void on_failed_round(const std::string& to, Queue& queue);
  void make_jobs(const std::string& to, Queue& queue);
  void tell_sender(const std::string& to, Queue& queue, std::optional<base::Bytes> body = {});
  void check_receiver(const std::string& to, Queue& queue, const AskError& error);
  OutboxItem& pop_first(Queue& queue);
  void watch_full_outbox();
  void find_stuck_queues();

  const WorkContext& context_;
  OutboxEntries& entries_;
  const OutboxEntries::Visit send_as_job_;
  BlockMap<std::string, Queue> queues_;  ///< by receiver_key()
  std::size_t size_ = 0;
  std::uint64_t last_round_ = 0;
  bool has_reached_receiver_ = false;
  bool is_watching_ = false;  ///< a full outbox
};

}  // namespace troupe::actors
