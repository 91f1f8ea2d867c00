#pragma once

#include <cstdint>

#include "actors/state/work_entries.hpp"
#include "base/errors.hpp"

// The phases of a delivery or a job, and the steps between them. Pure functions.
// docs/decisions/a-job-belongs-to-its-sender.md has the diagram.
//
// A *backoff* is a wait that ends at a known time. Users see the job as *failing* meanwhile, if it
// has had a failure. A *pause* is an operator's command, except in the stored names JobPause,
// PauseTally and `retry.pause`, which describe a backoff.
//
// No phase is stored. It follows from the fields that all releases write. Each step checks its
// precondition, and keeps these invariants:
//
// 1. Only a job has a run.
// 2. A run is counted among the job's attempts.
// 3. What its sender has cancelled is recalled.

namespace troupe::actors {

/// Whether it has ended, but its sender's Replied or Undelivered has failed.
template <class Ref>
[[nodiscard]] bool has_failing_notice(const BasicOutboxEntry<Ref>& entry) {
  return entry.notice.kind != FailingNotice::Kind::none;
}
/// Whether it neither runs, nor has ended, nor was cancelled.
template <class Ref>
[[nodiscard]] bool awaits_attempt(const BasicOutboxEntry<Ref>& entry) {
  return !has_failing_notice(entry) && !entry.content.is_recalled && entry.run == 0;
}
/// Whether it has failed, was postponed or has a delay, until `retry.not_before`.
template <class Ref>
[[nodiscard]] bool is_in_backoff(const BasicOutboxEntry<Ref>& entry) {
  return awaits_attempt(entry) && entry.retry.not_before != base::WallTime{};
}
/// Whether an operator has ended its backoff.
template <class Ref>
[[nodiscard]] bool is_retried(const BasicOutboxEntry<Ref>& entry) {
  return awaits_attempt(entry) && !is_in_backoff(entry) && entry.retry.pause > base::Duration{};
}
/// Whether a runner knows how the job's last run goes on or has ended.
template <class Ref>
[[nodiscard]] bool has_run(const BasicOutboxEntry<Ref>& entry) {
  return entry.run != 0;
}
/// Whether a handler may be at work for it.
template <class Ref>
[[nodiscard]] bool is_at_worker(const BasicOutboxEntry<Ref>& entry) {
  return has_run(entry) && !has_failing_notice(entry);
}
/// The attempts that have failed, and the other failures since the last of them.
template <class Ref>
[[nodiscard]] std::uint32_t failure_count(const BasicOutboxEntry<Ref>& entry) {
  return entry.runs - (has_run(entry) && entry.runs != 0 ? 1 : 0) + entry.retry.failures;
}
/// Whether its backoff is the delay that its sender has chosen. Any other has a reason.
template <class Ref>
[[nodiscard]] bool is_scheduled(const BasicOutboxEntry<Ref>& entry) {
  return entry.is_job && is_in_backoff(entry) && failure_count(entry) == 0 &&
         entry.retry.reason.empty();
}
/// Whether it waits because its receiver did not take it, and not for a time that a handler or the
/// sender has chosen.
[[nodiscard]] inline bool waits_for_receiver(const OutboxEntry& entry) {
  return entry.retry.failures > 0 && !has_failing_notice(entry);
}
/// The number that the job's next run gets.
[[nodiscard]] inline std::uint32_t next_attempt(const OutboxEntry& entry) {
  return entry.runs + 1;
}
/// Whether no further attempt may follow those that are counted.
[[nodiscard]] inline bool has_used_attempts(const OutboxEntry& entry) {
  return entry.content.attempts != 0 && entry.runs >= entry.content.attempts;
}

/// For an entry that comes from the store. Fails with `malformed`, and names the invariant.
[[nodiscard]] base::Result<void> check_invariants(const OutboxEntry& entry);

// The steps.

/// Its receiver has no state. Requires a delivery. Its failures were no attempts of a worker.
void make_job(OutboxEntry& entry);
/// Requires a delivery. Its receiver's handler has failed.
void count_failed_attempt(OutboxEntry& entry);

/// Counts an attempt. Requires a job that has no run, and is not recalled.
void begin_run(OutboxEntry& entry, const AnyRef& runner, std::uint64_t run);
enum class RunEnd : std::uint8_t {
  failed,     ///< the attempt stays counted
  not_begun,  ///< or postponed. The attempt is given back
};
/// The job is to begin again. Requires a run, and after a failure an attempt that is left.
void end_run(OutboxEntry& entry, RunEnd end);

void begin_backoff(RetryState& retry, base::WallTime now, base::Duration pause);
/// For a new entry. It takes the place of a job whose backoff has ended outside of the outbox.
void continue_after(OutboxEntry& entry, const JobPause& pause);
/// For an operator's retry.
void end_backoff(OutboxEntry& entry);

enum class Recaller : std::uint8_t {
  sender,           ///< Actor::cancel()
  operator_cancel,  ///< `troupe work cancel`
  operator_recall,  ///< `troupe recall`, which takes no place from a running handler
};
/// Ends its backoff too. An operator also gives up a notice that fails. A sender cannot, so that
/// requires an entry that has not ended.
void recall(OutboxEntry& entry, Recaller recaller);
/// The sender's handler of this notice has failed.
void fail_notice(OutboxEntry& entry, FailingNotice::Kind notice);

}  // namespace troupe::actors
