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

#include "actors/state/work_entries.hpp"
#include "base/state_store.hpp"

namespace troupe::actors {

/// The messages that an actor has given to remind(). Each is handled like a request of the actor to
/// itself, and its entry is deleted in the save that stores the answer.
///
/// Belongs to the actor's turn. Survives restarts. StateKeeper has the timer.
class Reminders {
 public:
  static constexpr std::size_t reminders_max = 1'000'000;
  static constexpr std::size_t key_bytes_max = 1'024;
  using Entries = base::StateStore::Entries;

  struct Status {
    ReminderEntry entry;
    std::uint32_t failures = 0;
    std::string failure{};
  };

  explicit Reminders(ActorCell& cell) : cell_(cell) {}

  [[nodiscard]] base::Result<void> load(const base::Bytes& entry, bool is_field = false);
  /// The value of ReminderEntry::field. Empty if there is none.
  [[nodiscard]] const base::Bytes& field() const { return field_; }

  // For the running handler. set() throws std::length_error beyond a limit.
  void set(base::WallTime time, const MessageBlock& message, std::string_view key);
  void cancel(std::string_view type, std::string_view key);
  void cancel_all();
  [[nodiscard]] bool has_noted() const { return !noted_.empty(); }
  [[nodiscard]] Entries keep_noted();
  void drop_noted() { noted_.clear(); }

  /// For the store: the time of the first one.
  [[nodiscard]] base::WallTime due() const;
  /// When note_time() has something new to find.
  [[nodiscard]] base::WallTime next_time() const;
  /// Those that are due now become ready. Later ones let the mailbox go first.
  void note_time(base::WallTime now);
  [[nodiscard]] bool has_ready() const { return !ready_.empty(); }
  /// A request whose answer comes to take_answer(), through the cell.
  [[nodiscard]] Envelope take_ready();
  [[nodiscard]] bool is_open(base::ActorId request) const { return open_.contains(request.value); }
  [[nodiscard]] bool has_open() const { return !open_.empty(); }
  /// Whether a request that has lain in the stash was replaced or cancelled meanwhile.
  [[nodiscard]] bool is_outdated(base::ActorId request) const;
  void take_answer(const Envelope& answer);

  [[nodiscard]] std::size_t size() const { return all_.size(); }
  /// The earliest first.
  [[nodiscard]] std::vector<Status> status(std::size_t count_max) const;

 private:
  struct Reminder {
    Status status;
    base::WallTime next{};      ///< later than its time after a failure
    std::uint64_t request = 0;  ///< while its handler has not answered
  };
  /// The texts are keys of all_.
  using ByTime = std::set<std::pair<base::WallTime, std::string_view>>;

  using All = std::map<std::string, Reminder, std::less<>>;

  void put(All::iterator at, std::optional<ReminderEntry> entry);

  ActorCell& cell_;
  All all_;  ///< by the key of the entry
  const Reminder* in_field_ = nullptr;
  base::Bytes field_;
  ByTime waiting_;
  ByTime ready_;
  std::map<std::uint64_t, std::string> open_;
  std::uint32_t failing_ = 0;
  std::uint32_t last_request_ = 0;
  std::map<std::string, std::optional<ReminderEntry>> noted_;
};

}  // namespace troupe::actors
