#include "actors/durable/failed_attempts.hpp"

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/outbox_entries.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/state/work_phase.hpp"
#include "base/backoff.hpp"

namespace troupe::actors {

namespace {

/// A job remembers the last so many sites at which it has failed.
constexpr std::size_t failed_sites_max = 8;
constexpr base::Backoff loss_backoff{std::chrono::minutes{1}, std::chrono::days{365}};
constexpr base::Duration handler_search_time = std::chrono::seconds{5};

/// Whether the answer of a runner to RunStep::Verb::find says that the handler is gone.
bool has_handler_returned(Envelope& answer, const AnyRef& runner) {
  if (answer->kind == BlockKind::reply) {
    return answer->type == &message_type<Done> ||
           value_in<RunReport>(*answer).value_or({}).state != RunReport::State::timed_out;
  }
  const base::Outcome outcome = detail::error_of(answer).outcome;
  // The threads of a node end with it. Workers that are no actors outlive the holder of their name.
  return outcome == base::Outcome::no_such_actor ||
         (runner.address().name.empty() && outcome != base::Outcome::expired &&
          outcome != base::Outcome::mailbox_full);
}

std::optional<AttemptEnd> end_of_attempt(const RunReport& report) {
  using State = RunReport::State;
  switch (report.state) {
    case State::replied: return AttemptEnd::succeeded;
    case State::refused: return AttemptEnd::refused;
    case State::failed:
    case State::too_large: return AttemptEnd::failed;
    case State::timed_out: return AttemptEnd::timed_out;
    case State::unknown: return AttemptEnd::lost;
    case State::cancelled:
      return report.details.ran >= base::Duration{} ? std::optional{AttemptEnd::cancelled}
                                                    : std::nullopt;
    default: return std::nullopt;
  }
}

std::string left_handlers_text(const OutboxEntry& entry) {
  return timed_out_text(entry.terms.timeout) + ", and " + std::to_string(left_handlers_max) +
         " of its handlers still run. It waits until one returns: cancel it, or restart its "
         "workers";
}

}  // namespace

void log_attempt(OutboxEntry& entry, const RunReport& report, base::WallTime now) {
  constexpr std::chrono::milliseconds ms{1};
  const std::optional<AttemptEnd> end = end_of_attempt(report);
  if (!end) {
    return;
  }
  const RunDetails& details = report.details;
  ActorAddress runner = entry.runner.address();
  AttemptLog log = AttemptLog::in(entry.setbacks.attempts);
  log.add(
      {.number = entry.runs,
       .end = *end,
       .ended_ms = (now - details.since_end).time_since_epoch() / ms,
       .ran_ms = details.ran < base::Duration{} ? -1 : details.ran / ms,
       .node = runner.name.empty() ? std::move(runner.node.name) : std::string{details.worker()},
       .why = report.why,
       .output = details.output});
  entry.setbacks.attempts = log.bytes();
}

bool is_free_stop(const OutboxEntry& entry, const RunReport& report) {
  return report.details.is_interrupted && entry.free_stops;
}

FailedTry note_failed_run(OutboxEntry& entry, const RunReport& report) {
  JobSetbacks& setbacks = entry.setbacks;
  // Also after a stop: the attempt that it has used must not make a suspect of a job.
  setbacks.was_lost = setbacks.is_released = false;
  setbacks.was_interrupted = report.details.is_interrupted;
  if (setbacks.was_interrupted) {  // that speaks neither for nor against the job or its site
    setbacks.excused_runs += entry.free_stops ? 0 : 1;
    return {entry.free_stops ? FailureKind::postponed : FailureKind::attempt, report.why};
  }
  const ActorAddress runner = entry.runner.address();
  const bool is_node = runner.name.empty() && !runner.node.name.empty();
  if (const std::string site = is_node ? runner.node.text() : report.details.site; !site.empty()) {
    std::erase(setbacks.failed_at, site);
    if (setbacks.failed_at.size() >= failed_sites_max) {
      setbacks.failed_at.erase(setbacks.failed_at.begin());
    }
    setbacks.failed_at.push_back(site);
  }
  if (report.state == RunReport::State::timed_out) {
    setbacks.stopped.push_back({base::to_wire(entry.runner), entry.run});
  }
  return {FailureKind::attempt, report.why};
}

FailedTry note_lost_run(OutboxEntry& entry, const std::string& why) {
  JobSetbacks& setbacks = entry.setbacks;
  setbacks.was_lost = true;
  setbacks.was_interrupted = setbacks.is_released = false;
  ++setbacks.losses;
  ++setbacks.excused_runs;
  if (setbacks.losses < quick_losses_max) {
    return {FailureKind::attempt, why};
  }
  return {FailureKind::attempt,
          "its worker was lost " + std::to_string(setbacks.losses) +
              " times, so the job may be what ends the process, as by a crash or for lack of "
              "memory. It pauses ever longer; `troupe work retry` ends the pause",
          loss_backoff.exact_delay(setbacks.losses - quick_losses_max + 1)};
}

bool is_given_up(const OutboxEntry& entry, GiveUp rule, bool has_run_failed) {
  const std::uint32_t ended = entry.runs - (has_run(entry) && !has_run_failed ? 1 : 0);
  const std::uint32_t failures = ended - std::min(ended, entry.setbacks.excused_runs);
  if (rule == GiveUp::if_failing) {
    // A job that ends each of its workers would hold up its schedule for good too.
    return failures > 0 || entry.setbacks.losses >= quick_losses_max;
  }
  return rule == GiveUp::if_hopeless && failures >= job_failures_max;
}

DeliveryEnd attempts_used_end(const OutboxEntry& entry, GiveUp rule, const std::string& why,
                              bool has_timed_out) {
  const CodedReason used{.code = ReasonCode::attempts_used, .attempts = entry.runs};
  const char* const cause = rule == GiveUp::if_failing ? ", and the next run is due: " : ": ";
  return {.why = used.text() + cause + why,
          .reason =
              has_timed_out ? Undelivered::Reason::timed_out : Undelivered::Reason::attempts_used};
}

std::optional<InterruptedRun> interrupted_run_of(const OutboxEntry& entry) {
  if (!entry.setbacks.was_interrupted || entry.content.attempts == 0 || entry.free_stops) {
    return std::nullopt;
  }
  const AttemptLog log = AttemptLog::in(entry.setbacks.attempts);
  if (log.kept.empty()) {
    return std::nullopt;
  }
  const base::WallTime ended{std::chrono::milliseconds{log.kept.back().ended_ms}};
  return InterruptedRun{ended - std::chrono::milliseconds{log.kept.back().ran_ms}, ended};
}

std::string_view hold_text(JobHold hold) {
  switch (hold) {
    case JobHold::none: return {};
    case JobHold::failing_site:
      return "held back from free workers at which jobs fail (`troupe work retry` ends the wait)";
    case JobHold::suspect:
      return "held back after a lost worker, until a process runs no other such job (`troupe work "
             "retry` ends the wait)";
    case JobHold::deployment:
      return "held back after a shutdown, for up to 2 minutes, until a restarted worker is free "
             "(`troupe work retry` ends the wait)";
  }
  return "held back by its pool";  // of a later release
}

void find_returned_handlers(WorkOwner& owner, const JobSetbacks& setbacks,
                            std::function<void(std::vector<std::uint64_t>)> then) {
  struct Search {
    std::vector<std::uint64_t> returned;  ///< for each answer: 0, or its run
    std::atomic<std::size_t> open{0};
    std::function<void(std::vector<std::uint64_t>)> then;
  };
  const std::size_t count = setbacks.stopped.size();
  const auto search =
      std::make_shared<Search>(std::vector<std::uint64_t>(count), count, std::move(then));
  for (std::size_t at = 0; at < count; ++at) {
    const std::uint64_t run = setbacks.stopped[at].run;
    const auto end = [search, at, run](bool has_returned) {
      search->returned[at] = has_returned ? run : 0;
      if (search->open.fetch_sub(1) == 1) {
        std::erase(search->returned, std::uint64_t{0});
        search->then(std::move(search->returned));
      }
    };
    const AnyRef runner =
        base::from_wire<AnyRef>(setbacks.stopped[at].runner, owner.decode_context()).value_or({});
    if (!runner) {
      end(true);
      continue;
    }
    owner.request(runner, request_of(RunStep{RunStep::Verb::find, run}), handler_search_time,
                  [end, runner](Envelope&& answer) { end(has_handler_returned(answer, runner)); });
  }
}

bool note_returned_handlers(OutboxEntries& entries, OutboxItem& item,
                            const std::vector<std::uint64_t>& runs) {
  OutboxEntry& entry = item.entry;
  if (runs.empty()) {
    if (std::string why = left_handlers_text(entry); entry.retry.reason != why) {
      entries.tell_failure(entry, why);
      entry.retry.reason = std::move(why);
      entries.note_change(item);
    }
    return false;
  }
  std::erase_if(entry.setbacks.stopped, [&](const JobSetbacks::StoppedRun& stopped) {
    return std::ranges::count(runs, stopped.run) != 0;
  });
  entry.retry.reason = timed_out_text(entry.terms.timeout);
  entries.note_change(item);
  return true;
}

}  // namespace troupe::actors
