#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "actors/durable/entry_reader.hpp"
#include "actors/durable/stored_answer.hpp"

namespace troupe::actors {

/// What a receiver remembers of the senders of deliveries: the entries `from/` and `refused/`.
/// Deliveries come in order, so the last answer to a sender stands for all earlier ones.
///
/// Belongs to the actor's turn.
class Senders {
 public:
  using Entries = base::StateStore::Entries;
  /// So long after its last delivery a sender counts as quiet.
  static constexpr base::Duration quiet_time = std::chrono::minutes{2};

  [[nodiscard]] static bool has_key(std::string_view key);
  /// No effect for a sender that it knows.
  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry);

  [[nodiscard]] bool has_sender(const std::string& sender) const { return last_.contains(sender); }
  /// Whether an earlier message of its sender has no answer yet.
  [[nodiscard]] bool is_early(const StoredDelivery& delivery) const;
  /// The answer to this delivery, or to a later one. Null if it has none.
  [[nodiscard]] const StoredAnswer* find(const RequestKey& key) const;
  /// Forgets the refusals and replies that its sender has stored.
  void forget_answers_before(const StoredDelivery& delivery);
  void add(StoredAnswer answer);
  /// Gives the sender's last answer an entry of its own. So add() loses nothing, even in an actor
  /// that has not read this sender yet.
  void keep_unconfirmed(const std::string& sender);
  void write(Entries& save) { save.merge(unsaved_); }
  [[nodiscard]] bool is_empty() const { return last_.empty(); }

  // For the entries that StateStore::open() has left out. Those in memory are never older than
  // the store's, and Sweeper waits for has_all().
  void expect_unread(const WorkContext& context);
  /// Whether it knows all about this sender. If not, its entry is read first, and then those of all
  /// others.
  [[nodiscard]] bool require(const std::string& sender);
  /// Whether a delivery waits for its sender's entry.
  [[nodiscard]] bool is_awaited() const { return unread_ && unread_->is_awaited; }
  /// Requires expect_unread().
  void read_all();
  [[nodiscard]] bool is_reading_all() const { return !has_all() && unread_->has_begun; }
  [[nodiscard]] bool has_all() const { return !unread_ || unread_->has_ended; }
  void stop();

  // For Sweeper. Only senders with a name have a stored outbox, so only they count.
  /// No sender is quiet before this time. never_due if there is none.
  [[nodiscard]] base::WallTime first_quiet_time() const { return first_quiet_; }
  /// Some sender is quiet by then, at the latest.
  void expect_quiet_at(base::WallTime time) { first_quiet_ = std::min(first_quiet_, time); }
  /// The last delivery of each. With never_due, of all senders.
  [[nodiscard]] std::vector<RequestKey> quiet_at(base::WallTime time) const;
  /// Returns false if one has delivered more since, and stays.
  bool forget(const std::vector<RequestKey>& lasts);

 private:
  struct Unread {
    EntryReader reader;
    std::string required{};
    bool is_awaited = false;
    bool has_begun = false;  ///< to read all
    bool has_ended = false;
  };

  [[nodiscard]] base::Result<void> load_unread(const std::string& key, const base::Bytes& entry);
  void keep_unconfirmed(const StoredAnswer& last);
  void keep_last(StoredAnswer answer);
  void note_quiet_time(const StoredAnswer& last);
  void forget_unconfirmed_before(const RequestKey& first);

  std::map<std::string, StoredAnswer> last_;
  /// Earlier refusals and replies that their senders may not have stored yet: at most a window of
  /// each.
  std::map<RequestKey, StoredAnswer> unconfirmed_;
  base::WallTime first_quiet_ = base::StateStore::never_due;
  Entries unsaved_;
  std::unique_ptr<Unread> unread_;  ///< null if the actor has begun with all
};

}  // namespace troupe::actors
