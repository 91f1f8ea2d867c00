#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "actors/actor_ref.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/request/ask_error.hpp"
#include "actors/state/work_entries.hpp"
#include "base/bytes.hpp"
#include "base/errors.hpp"
#include "base/state_store.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

class StateKeeper;

/// The outbox: the messages that an actor has given to deliver(), until their receivers have stored
/// what they changed. A window of them is on its way to each receiver, which takes them only in
/// order. See docs/decisions/deliveries-travel-in-a-window.md. Those for receivers without state go
/// to Jobs.
///
/// Belongs to the actor's turn. Survives restarts. From messages_max on, the actor's mailbox waits.
class Deliveries {
 public:
  static constexpr std::size_t messages_max = 10'000;
  /// The handler that fills the outbox goes on, up to this.
  static constexpr std::size_t messages_limit = 1'000'000;
  using Entries = base::StateStore::Entries;
  using Status = OutboxStatus;

  explicit Deliveries(StateKeeper& state);
  ~Deliveries();

  /// Whether an entry of the actor's state is a message of deliver().
  [[nodiscard]] static bool has_entry(std::string_view key);
  /// Begins with the stored entries.
  [[nodiscard]] base::Result<void> load(const std::vector<const base::Bytes*>& entries);

  /// Stores a message with what the running handler changes, and sends it afterwards. Throws
  /// std::length_error if it is too large or one too many, and std::invalid_argument if nobody
  /// could find the receiver after a restart.
  void add(const AnyRef& to, const MessageBlock& message, const DeliveryOptions& options,
           const DeliveryTraits& traits);
  /// Takes the first message to this receiver back. It returns as Undelivered, unless the receiver
  /// has handled it. Empty if no message waits.
  std::optional<Status> recall(const std::string& to);
  /// The actor has an object, maybe a new one. Sends what waits, and again what is on its way.
  void begin();
  /// The actor ends. Messages that are not stored become dead letters.
  void end();
  /// Tells the ledger how many messages and jobs wait.
  void report_size();
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] bool is_empty() const { return lines_.empty(); }
  [[nodiscard]] bool is_full() const { return size_ >= messages_max; }
  /// Whether this actor takes an UrgentDelivery of a sender whose outbox has this size.
  [[nodiscard]] bool yields_to(std::uint64_t outbox) const;
  /// The oldest first.
  [[nodiscard]] std::vector<Status> status(std::size_t count_max) const;

  /// Whether the running handler has changed what is to be stored.
  [[nodiscard]] bool has_noted() const { return !noted_.empty(); }
  [[nodiscard]] Entries keep_noted();
  void drop_noted();

 private:
  static constexpr std::size_t window_first = 16;
  static constexpr std::size_t window_max = 512;

  using Entry = OutboxEntry;
  struct Message {
    Entry entry;
    std::uint64_t index = 0;  ///< grows with each message of this outbox
    base::TraceContext trace{};
    base::TimePoint sent_at{};
    bool was_first = false;    ///< of its line, when it was sent
    bool is_answered = false;  ///< done or refused
    std::optional<AskError> error{};
    base::Bytes reply{};
  };
  /// The messages to one receiver.
  struct Line {
    BlockDeque<Message> messages;
    std::uint64_t round = 0;  ///< answers and timers of earlier rounds do not count
    std::size_t sent = 0;     ///< the first so many messages, in this round
    std::size_t open = 0;     ///< their requests that have not ended
    std::size_t window = window_first;
    std::uint32_t failures = 0;
    std::string failure;
    /// A request of this round has failed. Nothing is sent before the next round.
    bool has_failed = false;
    bool is_pausing = false;  ///< a timer begins that round
    /// A message has come back. The receiver must not forget that before it is stored here.
    bool is_held = false;
    /// The actor has had their replies. The receiver must keep them until that is stored.
    std::set<DeliverySerial> unstored;
    bool is_urgent = false;
    bool has_advanced = true;  ///< since find_stuck_lines()
  };
  /// Brings the answer to a message into the actor's turn. For any thread.
  struct OnAnswer {
    void operator()(std::optional<AskError> error, base::Bytes reply) const;

    Deliveries* deliveries;
    ActorCell* cell;
    base::ActorId owner;
    std::string to;
    std::uint64_t round;
    std::uint64_t index;
  };

  [[nodiscard]] bool is_kept() const;
  [[nodiscard]] std::int64_t now_ms() const;
  [[nodiscard]] Status status_of(const std::string& to, const Line& line) const;
  [[nodiscard]] Line& line_to(const AnyRef& to);
  [[nodiscard]] Line* find(const std::string& to, std::uint64_t round);
  void begin_round(const std::string& to, Line& line);
  void send_window(const std::string& to, Line& line);
  void send_next(const std::string& to, Line& line);
  [[nodiscard]] OnAnswer expect_answer(const std::string& to, Line& line, std::uint64_t index);
  void on_answer(Line& line, std::uint64_t index, const std::optional<AskError>& error,
                 const base::Bytes& reply);
  void advance(const std::string& to);
  void on_failed_round(const std::string& to, Line& line);
  void advance_later(const std::string& to);
  void make_jobs(const std::string& to, Line& line);
  void give_reply(const std::string& to, Line& line);
  void give_back(const std::string& to, Line& line);
  void look_for_traces(const std::string& to, Line& line);
  void end_first(Line& line);
  void watch_full_outbox();
  void find_stuck_lines();

  StateKeeper& state_;
  ActorCell& cell_;
  BlockMap<std::string, Line> lines_;  ///< by receiver: its name, or else its number
  std::size_t size_ = 0;
  std::int64_t reported_size_ = 0;
  std::uint64_t last_number_ = 0;
  std::uint64_t last_index_ = 0;
  std::uint64_t stored_index_ = 0;  ///< messages up to this one may leave
  std::uint64_t next_place_ = 0;
  std::uint64_t last_round_ = 0;
  std::uint64_t watch_timer_ = 0;
  // Of the running handler.
  Entries noted_;
  BlockVector<Message> added_;
  BlockVector<Message> ended_;
};

}  // namespace troupe::actors
