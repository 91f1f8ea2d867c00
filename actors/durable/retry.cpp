#include "actors/durable/retry.hpp"

#include <algorithm>
#include <bit>

#include "actors/request/coded_reason.hpp"
#include "actors/state/work_phase.hpp"
#include "base/text/characters.hpp"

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

FailureKind kind_of_failure(const AskError& error, const OutboxEntry& entry) {
  if (error.is_exception()) {
    return FailureKind::attempt;
  }
  if (entry.content.attempts > 0 && error.outcome == base::Outcome::node_lost) {
    return FailureKind::lost_process;
  }
  return error.outcome == base::Outcome::mailbox_full ? FailureKind::no_room
                                                      : FailureKind::unavailable;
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
  // A cancel of the sender has come too late. Only an operator gives up the reply.
  if (entry.content.is_recalled && !entry.is_cancelled_by_sender &&
      CodedReason::of(error).code == ReasonCode::answer_to_come) {
    return AfterFailure::give_back;
  }
  const bool cannot_start = error.outcome == base::Outcome::no_such_actor ||
                            (error.is_exception() && entry.content.is_recalled);
  return is_not_run && is_stored && cannot_start ? AfterFailure::check_receiver
                                                 : AfterFailure::try_again;
}

FailedTry failed_try(const AskError& error) {
  const CodedReason coded = CodedReason::of(error);
  return {coded.code == ReasonCode::retry_after ? FailureKind::postponed : FailureKind::own_handler,
          error.reason, coded.delay};
}

FailedTry failed_try(const AskError& error, const OutboxEntry& entry) {
  if (FailedTry failure = failed_try(error); failure.kind == FailureKind::postponed) {
    return failure;
  }
  return {kind_of_failure(error, entry), error.is_exception() ? error.reason : error.text()};
}

base::Backoff backoff_after(FailureKind kind, base::Duration policy) {
  using namespace std::chrono_literals;
  switch (kind) {
    case FailureKind::attempt: return {.min = policy, .max = 10 * policy};
    case FailureKind::own_handler: return {.min = 1s};
    case FailureKind::lost_process: return {.min = 2s};  // it gets time to return
    case FailureKind::no_room: return {.min = 10ms, .max = 1s};
    case FailureKind::not_begun: return {.min = 20ms};
    case FailureKind::postponed:
    case FailureKind::unavailable: break;
  }
  return {};
}

void note_failure(OutboxEntry& entry, const FailedTry& failure, base::WallTime now,
                  base::Random& random) {
  RetryState& retry = entry.retry;
  if (failure.kind == FailureKind::own_handler) {
    entry.notice.reason = cut_reason(failure.reason);  // the receiver's reason stays
  } else {
    retry.reason = cut_reason(failure.reason);
  }
  base::Backoff backoff = backoff_after(failure.kind, entry.backoff);
  backoff.max = std::max(backoff.max, failure.backoff_max);
  if (failure.kind == FailureKind::postponed) {
    retry.failures = 0;
    begin_backoff(retry, now, failure.delay);
  } else if (failure.kind == FailureKind::attempt) {
    // The receiver was reached, so the row of other failures ends. Only attempts lengthen the
    // backoff that the sender has chosen, and waiting does not (G19).
    retry.failures = 0;
    begin_backoff(retry, now, std::max(backoff.delay(entry.runs, random), failure.delay));
  } else {
    begin_backoff(retry, now, backoff.delay(++retry.failures, random));
  }
}

void note_failure(ReminderEntry& entry, const FailedTry& failure, base::WallTime now,
                  base::Random& random) {
  RetryState& retry = entry.retry;
  retry.reason = cut_reason(failure.reason);
  if (failure.kind == FailureKind::postponed) {
    retry.failures = 1;  // only then is the pause of a reminder stored and kept
    begin_backoff(retry, now, failure.delay);
  } else {
    begin_backoff(retry, now, backoff_after(failure.kind).delay(++retry.failures, random));
  }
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
  begin_backoff(retry, now, pause);
  return true;
}

std::string cut_reason(std::string_view reason, std::size_t bytes_max) {
  constexpr std::string_view mark = "...";
  if (reason.size() <= bytes_max) {
    return std::string{reason};
  }
  const std::size_t end = base::start_of_character(reason, bytes_max - mark.size());
  return std::string{reason.substr(0, end)}.append(mark);
}

bool has_failure(std::string_view reason, std::string_view text) {
  // The text of a group may lack its middle.
  const auto has_parts = [text](std::string_view whole) {
    constexpr std::string_view gap = "…";
    for (std::size_t begin = 0; begin < text.size();) {
      const std::string_view part = text.substr(begin, text.find(gap, begin) - begin);
      const std::size_t at = whole.find(part);
      if (at == std::string_view::npos) {
        return false;
      }
      whole.remove_prefix(at + part.size());
      begin += part.size() + gap.size();
    }
    return true;
  };
  return has_parts(reason) || has_parts(failure_pattern(reason));
}

}  // namespace troupe::actors
