#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/observe/event_ring.hpp"
#include "actors/request/ask_error.hpp"
#include "actors/state/work_entries.hpp"
#include "base/backoff.hpp"

// The one rule for trying deliveries, jobs, notices and reminders again. Pure functions.

namespace troupe::actors {

enum class FailureKind : std::uint8_t {
  attempt,       ///< the receiver's code has failed. DeliveryOptions::backoff applies
  own_handler,   ///< that of a notice or a reminder
  lost_process,  ///< with a delivery whose attempts are counted, which may have ended it
  no_room,
  unavailable,
  not_begun,  ///< no worker has begun a job
  postponed,  ///< a handler has thrown RetryAfter. That is no failure, and names its pause
};

/// What follows a delivery that has neither a reply nor a refusal.
enum class AfterFailure : std::uint8_t {
  try_again,
  give_back,
  send_as_job,
  /// Give it back if the receiver has no state. One that has handled it would have one.
  check_receiver,
};

/// `is_stored`: the sender has a store, in which it can look for the receiver.
[[nodiscard]] AfterFailure after_failure(const AskError& error, const OutboxEntry& entry,
                                         bool is_stored);
/// `policy` is DeliveryOptions::backoff.
[[nodiscard]] base::Backoff backoff_after(FailureKind kind, base::Duration policy = {});

struct FailedTry {
  FailureKind kind = FailureKind::attempt;
  std::string reason{};
  base::Duration delay{};        ///< if it is postponed. After an attempt, the shortest pause
  base::Duration backoff_max{};  ///< after an attempt: the pause may grow so far at least
};
/// Decodes the error of a delivery.
[[nodiscard]] FailedTry failed_try(const AskError& error, const OutboxEntry& entry);
/// The same for a reminder.
[[nodiscard]] FailedTry failed_try(const AskError& error);

/// Counts the failure, and sets the pause after it. The entry has counted an attempt already.
void note_failure(OutboxEntry& entry, const FailedTry& failure, base::WallTime now,
                  base::Random& random);
void note_failure(ReminderEntry& entry, const FailedTry& failure, base::WallTime now,
                  base::Random& random);
/// Whether the entry should be saved after that failure. A receiver that is away or full fails
/// many senders again and again, with short pauses that are not worth a commit each.
[[nodiscard]] bool is_worth_saving(const RetryState& retry, FailureKind kind);

/// Ends a stored pause no later than it would if it began now: the calendar that has set it may
/// have been ahead. `longest` is for an entry without the length of its pause. Returns whether
/// `retry` has changed.
bool bound_pause(RetryState& retry, base::WallTime now, base::Duration longest);

/// A reason may be a user's text of any length. This cuts it, so that it can always be stored.
[[nodiscard]] std::string cut_reason(std::string_view reason, std::size_t bytes_max = 1'024);
/// Whether an operator's text selects this reason, or its failure_pattern(). An empty one selects
/// all.
[[nodiscard]] bool has_failure(std::string_view reason, std::string_view text);

}  // namespace troupe::actors
