#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/calendar/cron_schedule.hpp"
#include "actors/state/delivery.hpp"
#include "base/state_store.hpp"
#include "base/trace_context.hpp"

// The entries of a state that say what its actor still has to do; see store/format/entries.md.

namespace troupe::actors {

/// How a delivery, a job or a reminder has failed, and when it is tried again. See
/// durable/retry.hpp.
struct RetryState {
  /// In a row. Without the attempts of an outbox entry, which has a count of its own.
  std::uint32_t failures = 0;
  std::string reason{};
  base::WallTime not_before{};
  base::Duration pause{};  ///< that ends at not_before, which a calendar may put far away
};

/// What the failed attempts of a job mean for its next one. See durable/failed_attempts.hpp.
struct JobSetbacks {
  struct StoppedRun {
    base::Bytes runner{};  ///< an encoded reference
    std::uint64_t run = 0;
    TROUPE_MESSAGE(StoppedRun, runner, run)
  };

  std::vector<std::string> failed_at{};  ///< the last sites at which it has failed; see Quarantine
  std::vector<StoppedRun> stopped{};     ///< they have timed out, and their handlers may still run
  std::uint32_t losses = 0;              ///< of its workers
  bool was_lost = false;                 ///< its last attempt
  base::Bytes attempts{};                ///< an AttemptLog
  base::Bytes checkpoint{};              ///< see JobContext::checkpoint()
  bool was_interrupted = false;          ///< its last attempt; see RunDetails::is_interrupted
  bool is_released = false;              ///< by an operator: its next attempt takes any worker
  std::uint32_t excused_runs = 0;        ///< its attempts that a death or a deployment has ended
  TROUPE_MESSAGE(JobSetbacks, failed_at, stopped, losses, was_lost, attempts, checkpoint,
                 was_interrupted, is_released, excused_runs)

  [[nodiscard]] bool is_empty() const {
    return failed_at.empty() && stopped.empty() && losses == 0 && attempts.empty() &&
           checkpoint.empty() && !is_released;
  }
};

/// What a job that pauses outside of the outbox needs to go on there.
struct JobPause {
  std::uint32_t runs = 0;
  std::int64_t added_ms = 0;
  RetryState retry{};
  JobSetbacks setbacks{};
  base::WallTime start_by{};
  TROUPE_MESSAGE(JobPause, runs, added_ms, retry.failures, retry.reason, retry.not_before,
                 retry.pause, setbacks, start_by)
};

/// Replied or Undelivered, if its handler has failed.
struct FailingNotice {
  enum class Kind : std::uint8_t { none, replied, undelivered };

  Kind kind = Kind::none;
  Kind recalled = Kind::none;  ///< `kind` when an operator last recalled it
  std::string reason{};
  TROUPE_MESSAGE(FailingNotice, kind, recalled, reason)
};

/// Encodes an entry without the fields behind the first `count`. An entry that does not use the
/// later ones so keeps the bytes that earlier releases wrote.
template <base::Message Entry>
[[nodiscard]] base::Bytes first_fields_to_wire(const Entry& entry, std::size_t count) {
  base::WireWriter out;
  out.array(count);
  entry.troupe_fields()([&](const auto&... fields) {
    std::size_t i = 0;
    ((i++ < count ? base::wire_encode(out, fields) : void()), ...);
  });
  return out.take();
}

/// The error says that `what` cannot be read. `context` resolves references to actors.
template <class Entry>
[[nodiscard]] base::Result<Entry> read_entry(base::ByteView bytes, const char* what,
                                             const void* context = nullptr) {
  auto entry = base::from_wire<Entry>(bytes, context);
  if (!entry.ok()) {
    return base::Error{entry.error().code, what + (" cannot be read: " + entry.error().context)};
  }
  return entry;
}

/// A message of Actor::deliver() that has not ended. work_phase.hpp reads and changes its phase.
template <class Ref>
struct BasicOutboxEntry {
  static constexpr std::string_view prefix = "to/";

  Ref to;
  StoredDelivery content;
  std::uint64_t place = 0;  ///< in the entry's key
  /// Whether a receiver may have handled it, or may still get it.
  bool may_have_arrived = false;
  std::string type{};
  std::int64_t added_ms = 0;  ///< since 1970. Of a job with a delay, the end of that
  base::Duration backoff = DeliveryOptions{}.backoff;
  bool is_job = false;  ///< its receiver has no state
  /// Of a job, the attempts that have begun. Of another delivery, those that have failed.
  std::uint32_t runs = 0;
  Ref runner{};           ///< knows how the run of a job ends
  std::uint64_t run = 0;  ///< 0 unless the job runs
  RetryState retry{};
  FailingNotice notice{};
  DeliveryTerms terms{};
  bool is_cancelled_by_sender = false;  ///< with content.is_recalled
  base::TraceContext trace{};           ///< of the handler that has added it
  bool keeps_place = false;             ///< with content.is_recalled; see RunStep
  JobSetbacks setbacks{};
  /// See DeliveryOptions::start_within. Zero without that option, and once a handler has begun.
  base::WallTime start_by{};
  bool free_stops = false;  ///< see DeliveryOptions
  TROUPE_MESSAGE(OutboxEntry, to, content, place, may_have_arrived, type, added_ms, backoff, is_job,
                 runs, runner, run, retry.not_before, retry.reason, retry.failures, retry.pause,
                 notice, terms, is_cancelled_by_sender, trace.span, trace.trace_high,
                 trace.trace_low, trace.depth, keeps_place, setbacks, start_by, free_stops)

  /// Also that of a large body among the DeferredValues.
  [[nodiscard]] std::string key() const { return std::string{prefix} + std::to_string(place); }
  [[nodiscard]] base::Bytes bytes() const { return first_fields_to_wire(*this, used_fields()); }
  /// So many of its fields are stored. The others have their defaults.
  [[nodiscard]] std::size_t used_fields() const {
    if (free_stops) {
      return 26;
    }
    if (start_by != base::WallTime{}) {
      return 25;
    }
    if (!setbacks.is_empty()) {
      return 24;
    }
    if (keeps_place) {
      return 23;
    }
    if (trace) {
      return 22;
    }
    if (terms != DeliveryTerms{} || is_cancelled_by_sender) {
      return 18;
    }
    const bool is_plain = retry.failures == 0 && retry.pause == base::Duration{} &&
                          notice.kind == FailingNotice::Kind::none;
    return is_plain ? 13 : 16;
  }
};

using OutboxEntry = BasicOutboxEntry<AnyRef>;

/// A stored reference. Reading it as an AnyRef would make this node remember the name.
struct StoredAddress {
  std::string node;
  std::uint64_t incarnation = 0;
  std::uint64_t actor = 0;
  std::string name;
  TROUPE_MESSAGE(StoredAddress, node, incarnation, actor, name)
};
/// For looking into the outbox of another actor.
using ForeignOutboxEntry = BasicOutboxEntry<std::optional<StoredAddress>>;

struct ReminderEntry {
  static constexpr std::string_view prefix = "remind/";
  /// One small reminder lies among the fields, so that renewing it writes no second row.
  static constexpr std::string_view field = "$reminder";

  base::WallTime time{};
  std::string type;
  std::string key;
  /// With a schedule, the message is wrapped in a binary value. A release that knows no schedules
  /// cannot decode that, so it keeps the entry. It would otherwise handle it once and delete it.
  base::Bytes body{};
  RetryState retry{};
  std::optional<CronSchedule> schedule{};  ///< `time` is then its next occurrence
  base::TraceContext trace{};              ///< of the handler that has set it
  base::Bytes runs{};                      ///< of a schedule: an AttemptLog of its last occurrences
  bool is_run_by_operator = false;         ///< so `time` is none of the schedule
  TROUPE_MESSAGE(ReminderEntry, time, type, key, body, retry.not_before, retry.reason,
                 retry.failures, retry.pause, schedule, trace.trace_high, trace.trace_low,
                 trace.span, trace.depth, runs, is_run_by_operator)

  [[nodiscard]] base::Bytes bytes() const;
  /// The encoded message, without the wrapping.
  [[nodiscard]] base::Bytes message_body() const;
};

/// The messages of Actor::deliver() to one receiver, for people. It describes the one that has
/// failed most often, or else the oldest.
struct OutboxStatus {
  std::string to;
  std::size_t count = 0;
  std::string message{};  ///< its type; empty if it is not known
  base::Duration age{};
  std::uint32_t failures = 0;
  std::string failure{};
  bool is_recalled = false;
  std::size_t running = 0;  ///< jobs
};

/// What an actor still has to do, for people: the same for one that is awake and one that sleeps.
class WaitingWork {
 public:
  explicit WaitingWork(base::WallTime now) : now_(now) {}

  /// Takes the work among the entries of a state, and the reminder among its fields.
  void add(const base::StateStore::State& stored);
  /// For an OutboxEntry or a ForeignOutboxEntry.
  template <class Ref>
  void add(const std::string& receiver, const BasicOutboxEntry<Ref>& entry);
  void add(ReminderEntry reminder) { reminders_.push_back(std::move(reminder)); }
  /// The offers of jobs to a receiver fail, which no entry records.
  void note_failed_offers(const std::string& receiver, std::uint32_t count,
                          const std::string& reason);

  /// The oldest first.
  [[nodiscard]] std::vector<OutboxStatus> deliveries() const;
  /// The earliest first.
  [[nodiscard]] std::vector<ReminderEntry> reminders() const;
  [[nodiscard]] bool is_empty() const { return receivers_.empty() && reminders_.empty(); }

 private:
  base::WallTime now_;
  std::map<std::string, OutboxStatus> receivers_;
  std::vector<ReminderEntry> reminders_;
};

/// The stored fields of a state without the reminder that may lie among them.
[[nodiscard]] base::Bytes without_stored_work(base::Bytes fields);
/// New fields for a state, with the reminder that lay among its old ones.
[[nodiscard]] base::Bytes with_stored_work(base::Bytes fields, base::Bytes old_fields);

/// The name of an actor, or else its node and number.
[[nodiscard]] inline std::string receiver_key(const AnyRef& to) {
  const ActorAddress address = to.address();
  return address.name.empty() ? address.node.text() + "/" + std::to_string(address.actor.value)
                              : address.name;
}

}  // namespace troupe::actors
