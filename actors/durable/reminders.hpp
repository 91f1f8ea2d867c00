#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/durable/open_requests.hpp"
#include "actors/durable/retry.hpp"
#include "actors/durable/work_table.hpp"
#include "actors/message/block_allocator.hpp"
#include "actors/state/attempt_log.hpp"

namespace troupe::actors {

class CronTimes;

/// The table of the messages that an actor has given to remind(). Each is handled like a request of
/// the actor to itself, and its entry is deleted in the save that stores the answer. One that fails
/// pauses, and then comes behind those that have not failed. With a schedule, that save moves the
/// entry to its next time instead.
class Reminders final : public WorkTable {
 public:
  static constexpr std::size_t table_number = 2;
  static constexpr std::size_t reminders_max = 1'000'000;
  static constexpr std::size_t key_bytes_max = 1'024;

  explicit Reminders(const WorkContext& context) : context_(context) {}

  /// Also for ReminderEntry::field.
  [[nodiscard]] static bool has_key(std::string_view key) {
    return key.starts_with(ReminderEntry::prefix) || key == ReminderEntry::field;
  }

  // For the running handler. set() throws std::length_error beyond a limit.
  void set(base::WallTime time, const MessageBlock& message, std::string_view key);
  /// Throws Refusal if the schedule is new and not valid.
  void set(const CronSchedule& schedule, const MessageBlock& message, std::string_view key);
  void cancel(std::string_view type, std::string_view key);

  // For operators, between handlers. Save the entries after a change.
  using Visitor = std::function<void(const std::string& entry_key, const ReminderEntry& entry,
                                     bool is_running)>;
  /// In the order of the keys. The visitor must not change the table.
  void visit(const Visitor& visitor) const;
  /// Ends the pause after a failure. Returns false unless the reminder pauses.
  bool retry(std::string_view entry_key);
  /// Has a reminder come now. A schedule keeps its next time. Returns false if it is due already.
  bool run_now(std::string_view entry_key);
  /// Deletes a reminder or a schedule. A handler that has begun goes on. Returns false if there is
  /// no such entry.
  bool drop(std::string_view entry_key);

  /// Opens the request of the next reminder that is due; see WorkNeeds::has_due_reminder.
  [[nodiscard]] Envelope take_due();
  /// Whether the reminder of a request that has lain in the stash was replaced or cancelled.
  [[nodiscard]] bool is_outdated(const OpenRequest& request) const;
  /// Adds those that have begun or failed, and the earliest of the others.
  void describe(WaitingWork& work, std::size_t count_max) const;

  [[nodiscard]] base::Result<void> load(std::string_view key, const base::Bytes& entry) override;
  void commit(base::StateStore::State& save) override;
  void write(base::StateStore::State& save) override;
  bool roll_back(const std::string& reason) override;
  [[nodiscard]] WorkNeeds needs() const override;
  void take_answer(OpenRequest& request, Envelope answer) override;
  void erase() override;
  void on_alarm() override;

 private:
  struct Reminder {
    ReminderEntry entry;
    base::ActorId request{};  ///< while its handler has not answered
    std::uint64_t timer = 0;  ///< while it pauses
    // Of a schedule.
    std::shared_ptr<const CronTimes> times{};  ///< from when it is due
    base::WallTime covers_until{};  ///< a handler that has begun stands for all times up to this
    base::WallTime next{};          ///< follows those
    base::TimePoint began_at = base::time_never;
  };
  using All = std::map<std::string, Reminder, std::less<>>;
  /// The texts are keys of all_.
  using ByTime = std::set<std::pair<base::WallTime, std::string_view>>;

  [[nodiscard]] std::string_view name_for(const MessageType& type, std::string_view key) const;
  [[nodiscard]] std::string checked_key(std::string_view type, std::string_view key) const;
  [[nodiscard]] base::TraceContext trace_for(const std::string& key) const;
  [[nodiscard]] std::optional<Reminder> after_handler(const std::string& key,
                                                      std::optional<ReminderEntry> entry,
                                                      bool is_answered) const;
  [[nodiscard]] bool may_begin(All::iterator at);
  void note_unsaved(const std::string& key);
  void put(const std::string& key, std::optional<Reminder> reminder);
  void queue(All::iterator at);
  void log_run(Reminder& reminder, AttemptEnd end, const std::string& why);
  void fail(All::iterator at, const FailedTry& failure);
  void write_entry(const std::string& key, bool has_row, Entries& save);

  const WorkContext& context_;
  All all_;  ///< by the key of the entry
  // Each reminder is in one of these, unless it pauses or its handler has begun.
  ByTime waiting_;
  ByTime due_;
  ByTime due_again_;  ///< after a failure
  /// The keys of those that have begun or failed.
  std::set<std::string_view> unsettled_;
  std::string field_key_;
  base::Bytes field_;
  BlockMap<std::string, bool> unsaved_;  ///< whether each has a row
  // Of the running handler.
  BlockMap<std::string, std::optional<ReminderEntry>> noted_;
  std::vector<std::string> answered_;
};

}  // namespace troupe::actors
