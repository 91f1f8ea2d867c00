#include "actors/durable/retry.hpp"

#include <bit>

#include "actors/state/job_context.hpp"

namespace troupe::actors {

namespace {

/// Whether the receiver will never take the message.
bool is_final(const AskError& error, const AnyRef& to) {
  switch (error.outcome) {
    case base::Outcome::no_such_actor:
    case base::Outcome::refused:
    case base::Outcome::undecodable: return true;
    case base::Outcome::stopped: return to.address().name.empty();  // a name gets a new holder
    default: return false;
  }
}

void set_pause(RetryState& retry, base::WallTime now, base::Duration pause) {
  retry.pause = pause;
  retry.not_before = now + pause;
}

/// Returns false unless the handler has thrown RetryAfter.
bool postpone(RetryState& retry, const FailedTry& failure) {
  const std::optional<base::Duration> delay = RetryAfter::delay_in(failure.reason);
  if (delay) {
    retry.failures = 0;
    retry.reason = cut_reason(failure.reason);
    set_pause(retry, failure.time, *delay);
  }
  return delay.has_value();
}

}  // namespace

AfterFailure after_failure(const AskError& error, const OutboxEntry& entry, bool is_stored) {
  const bool is_not_run = error.kind == AskError::Kind::not_run;
  if (is_not_run && error.code == takes_jobs_code && entry.content.is_idempotent) {
    return AfterFailure::send_as_job;
  }
  // Undelivered promises that the receiver has not changed (G15).
  if (is_not_run && !entry.may_have_arrived &&
      (is_final(error, entry.to) || entry.content.is_recalled)) {
    return AfterFailure::give_back;
  }
  const bool cannot_start = error.outcome == base::Outcome::no_such_actor ||
                            (error.is_exception() && entry.content.is_recalled);
  return is_not_run && is_stored && cannot_start ? AfterFailure::check_receiver
                                                 : AfterFailure::try_again;
}

FailureKind failure_kind(const AskError& error, const OutboxEntry& entry) {
  if (RetryAfter::delay_in(error.reason)) {
    return FailureKind::not_begun;
  }
  if (error.is_exception()) {
    return FailureKind::attempt;
  }
  if (entry.content.attempts > 0 && error.outcome == base::Outcome::node_lost) {
    return FailureKind::lost_process;
  }
  return error.outcome == base::Outcome::mailbox_full ? FailureKind::no_room
                                                      : FailureKind::unavailable;
}

base::Backoff backoff_after(FailureKind kind, base::Duration policy) {
  using namespace std::chrono_literals;
  switch (kind) {
    case FailureKind::attempt: return {.min = policy, .max = 10 * policy};
    case FailureKind::own_handler: return {.min = 1s};
    case FailureKind::lost_process: return {.min = 2s};  // it gets time to return
    case FailureKind::no_room: return {.min = 10ms, .max = 1s};
    case FailureKind::not_begun: return {.min = 20ms};
    case FailureKind::unavailable: break;
  }
  return {};
}

void note_failure(OutboxEntry& entry, const FailedTry& failure, base::Random& random) {
  if (postpone(entry.retry, failure)) {
    return;
  }
  // Only attempts lengthen the pause that the sender has chosen. Waiting does not count (G19).
  const bool is_attempt = failure.kind == FailureKind::attempt;
  entry.retry.failures = is_attempt ? 0 : entry.retry.failures + 1;
  (failure.kind == FailureKind::own_handler ? entry.notice.reason : entry.retry.reason) =
      cut_reason(failure.reason);
  set_pause(entry.retry, failure.time,
            backoff_after(failure.kind, entry.backoff)
                .delay(is_attempt ? entry.runs : entry.retry.failures, random));
}

void note_failure(ReminderEntry& entry, const FailedTry& failure, base::Random& random) {
  if (postpone(entry.retry, failure)) {
    entry.retry.failures = 1;  // only then is the pause of a reminder stored and kept
    return;
  }
  entry.retry.reason = cut_reason(failure.reason);
  set_pause(entry.retry, failure.time,
            backoff_after(failure.kind).delay(++entry.retry.failures, random));
}

bool is_worth_saving(const RetryState& retry, FailureKind kind) {
  const bool is_waiting = kind == FailureKind::no_room || kind == FailureKind::unavailable ||
                          kind == FailureKind::lost_process;
  return !is_waiting || (retry.failures >= 4 && std::has_single_bit(retry.failures));
}

bool bound_pause(RetryState& retry, base::WallTime now, base::Duration longest) {
  const base::Duration pause = retry.pause > base::Duration{} ? retry.pause : longest;
  if (retry.not_before <= now + pause) {
    return false;
  }
  set_pause(retry, now, pause);
  return true;
}

std::string cut_reason(std::string_view reason, std::size_t bytes_max) {
  constexpr std::string_view mark = "...";
  if (reason.size() <= bytes_max) {
    return std::string{reason};
  }
  std::size_t end = bytes_max - mark.size();
  while (end > 0 && (static_cast<unsigned char>(reason[end]) & 0xC0U) == 0x80U) {
    --end;  // not inside a character of UTF-8
  }
  return std::string{reason.substr(0, end)}.append(mark);
}

}  // namespace troupe::actors
