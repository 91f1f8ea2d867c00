#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/message/block_allocator.hpp"
#include "actors/message/envelope.hpp"
#include "actors/reply_right.hpp"
#include "actors/state/delivery.hpp"
#include "base/bytes.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"
#include "base/ids.hpp"
#include "base/state_store.hpp"
#include "base/wire/message.hpp"

namespace troupe::actors {

/// The requests with `once` that an actor has begun or answered, and the messages of deliver(), so
/// that it handles none of them twice. Belongs to the actor's turn.
class OnceRequests {
 public:
  /// Older answers are forgotten, once Troupe cannot repeat their requests any more.
  static constexpr std::size_t answers_max = 1'000;
  static constexpr std::size_t answer_bytes_max = std::size_t{64} << 10U;
  using Entries = base::StateStore::Entries;

  /// A request whose handler has not answered yet.
  struct Open {
    RequestKey key;
    /// All that have sent it, unless it was a tell.
    BlockVector<ReplyRight> askers;
    /// It is a message of deliver(), or came in one.
    bool is_delivered = false;
    bool keeps_reply = false;
  };

  explicit OnceRequests(const base::Clock& clock) : clock_(clock) {}

  /// Whether an entry of the actor's state is an answer.
  [[nodiscard]] static bool has_entry(std::string_view key);
  /// Begins with an answer that is stored. No effect for a sender that it knows.
  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry);

  [[nodiscard]] bool has_sender(const std::string& sender) const { return last_.contains(sender); }
  /// The store has further senders, which will be quiet at some time.
  void expect_unread_senders();

  /// Whether an earlier message of its sender has no answer yet.
  [[nodiscard]] bool is_early(const StoredDelivery& delivery) const;
  /// Forgets the refusals and replies that its sender has stored.
  void forget_answers_before(const StoredDelivery& delivery);
  /// Whether the request is neither open nor answered.
  [[nodiscard]] bool is_new(const RequestKey& key) const;
  /// The sender of this open delivery wants its reply.
  void keep_reply(base::ActorId number);
  /// The request has come again, and may be repeated until this deadline.
  void keep_answer_until(const RequestKey& key, base::TimePoint deadline);

  /// What the request was answered, or an empty envelope.
  [[nodiscard]] Envelope answer_to(const RequestKey& key) const;
  /// Whether the request is open under this number.
  [[nodiscard]] bool is_open(const RequestKey& key, base::ActorId number) const;
  [[nodiscard]] bool has_open() const { return !open_.empty(); }
  /// Returns the number of a new request. If the request is open already, the asker waits for the
  /// same answer, and the number is 0. The upper half of the number is that of `actor`.
  [[nodiscard]] base::ActorId open(const RequestKey& key, ReplyRight asker, base::ActorId actor,
                                   bool is_delivered);
  [[nodiscard]] bool is_delivered(base::ActorId number) const;
  /// Ends an open request.
  [[nodiscard]] std::optional<Open> close(base::ActorId number);

  /// Notes what the running handler has answered.
  void note(const Open& request, const MessageBlock& answer);
  void drop_noted() { noted_.clear(); }
  /// Whether anything was noted. Throws std::length_error if it is more than answer_bytes_max.
  [[nodiscard]] bool check_noted() const;
  /// From now on answer_to() gives what was noted. Returns the entries to be stored.
  [[nodiscard]] Entries keep_noted();

  // For Sweeper. Only senders with a name have a stored outbox, so only they count.
  /// No sender is quiet before this time. never_due if there is none.
  [[nodiscard]] base::WallTime first_quiet_time() const;
  /// The last delivery of each.
  [[nodiscard]] std::vector<RequestKey> senders_quiet_at(base::WallTime time) const;
  /// Returns false if one has delivered more since, and stays.
  bool forget_senders(const std::vector<RequestKey>& lasts);
  /// When no request with `once` can be repeated any more. never_due if there is none.
  [[nodiscard]] base::WallTime answers_kept_until() const;
  void forget_expired_answers();
  [[nodiscard]] bool is_empty() const { return last_.empty() && answers_.empty(); }

 private:
  struct Answer {
    std::uint64_t number = 0;  ///< grows with each answer to a request with `once`
    RequestKey key;
    bool is_refusal = false;
    std::uint32_t type_id = 0;
    std::uint32_t shape = 0;
    base::Bytes body{};
    /// Since 1970; 0 in format 1. For a delivery: from then on its sender counts as quiet.
    std::int64_t kept_until_ms = 0;
    TROUPE_MESSAGE(Answer, number, key, is_refusal, type_id, shape, body, kept_until_ms)
  };
  [[nodiscard]] const Answer* find(const RequestKey& key) const;
  [[nodiscard]] static std::string entry_of(const Answer& answer);
  [[nodiscard]] std::int64_t wall_ms_at(base::TimePoint time) const;
  void keep_last(Answer answer);
  void note_quiet_time(const Answer& last);
  void forget_unconfirmed_before(const RequestKey& first);
  void keep_once(Answer answer);
  void forget(std::uint64_t number);
  void forget_old_answers();

  const base::Clock& clock_;
  BlockMap<RequestKey, std::uint64_t> open_numbers_;
  BlockMap<std::uint64_t, Open> open_;
  std::uint32_t last_open_ = 0;

  std::map<std::string, std::uint64_t> answer_numbers_;
  std::map<std::uint64_t, Answer> answers_;
  std::uint64_t last_answer_ = 0;
  /// The answers below this number are in `expiring_`, by kept_until_ms. After a save, at most
  /// answers_max are not.
  std::uint64_t newest_from_ = 0;
  std::set<std::pair<std::int64_t, std::uint64_t>> expiring_;
  /// The last answer to each sender of deliver(). They come in order, so all earlier ones are known
  /// there.
  std::map<std::string, Answer> last_;
  base::WallTime first_quiet_ = base::StateStore::never_due;
  /// Earlier refusals and replies that their senders may not have stored yet: at most a window of each.
  std::map<RequestKey, Answer> unconfirmed_;
  BlockVector<Answer> noted_;
  Entries unsaved_;
};

}  // namespace troupe::actors
