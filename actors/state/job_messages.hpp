#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/state/delivery.hpp"
#include "base/text/time_text.hpp"

// A job is a message of Actor::deliver() to a receiver without state, such as a pool. Its sender
// decides whether it runs. See docs/decisions/a-job-belongs-to-its-sender.md.

namespace troupe::actors {

class EarlyRun;

/// A run that an announced stop has ended, by the calendar of its sender.
struct InterruptedRun {
  base::WallTime began{};
  base::WallTime ended{};
  TROUPE_MESSAGE(InterruptedRun, began, ended)
};

/// Why a pool keeps a job from a free worker; see docs/bad-jobs.md.
enum class JobHold : std::uint8_t { none, failing_site, suspect, deployment };

/// Passes its receiver's mailbox, and waits for a worker in an OfferQueue. Its answer only frees
/// its place: a refusal if the job did not begin, and else a RunReport with its state and perhaps
/// its time. Done stands for `replied`. A second offer of the same job does no harm.
struct JobOffer {
  StoredDelivery job;
  AnyRef sender;
  DeliveryTerms terms{};
  std::uint32_t attempt = 1;
  std::string receiver{};
  /// To a crew whose workers are all busy: it asks the sender now, so that no worker waits for
  /// that.
  bool is_early = false;
  std::shared_ptr<EarlyRun> early_run{};  ///< from that crew to its worker
  /// It is no job. Its sender takes back the offers of the job with this key, or all if the key has
  /// no number.
  bool withdraws = false;
  std::string message{};                 ///< the name of its type, which a runner may lack
  std::vector<std::string> failed_at{};  ///< see JobSetbacks
  std::uint32_t losses = 0;              ///< the same, but 0 unless its last run was lost
  /// Its last run, if a further stop would cost it one of a limited number of attempts.
  std::optional<InterruptedRun> interrupted{};
  bool is_released = false;  ///< see JobSetbacks
  /// From a pool to its workers: they have processes of their own, or the pool blames nobody.
  bool forgives_losses = false;
  JobHold told_hold = JobHold::none;  ///< what its pool has last explained to its sender
  std::int64_t turn_us = 0;           ///< of its sender; see base::QueueMark
  /// It has waited before, in the store or at a pool. So it passes the senders with later turns.
  bool has_waited = false;
  /// Grows from one activation of its sender to the next.
  std::uint64_t sender_epoch = 0;
  TROUPE_MESSAGE(JobOffer, job, sender, terms, attempt, receiver, is_early, withdraws, message,
                 failed_at, losses, interrupted, is_released, forgives_losses, turn_us, has_waited,
                 sender_epoch)
  using TroupeHasLocalFields = void;  ///< `early_run`, `told_hold`

  [[nodiscard]] bool is_last_attempt() const {
    return job.attempts != 0 && attempt >= job.attempts;
  }
};

/// The sender's reply to RunStep::Verb::begin, if the offer had a LargeBody, or the job has a
/// checkpoint. An offer may be older than the last checkpoint, so it cannot carry that.
struct JobBody {
  base::Bytes body{};
  base::Bytes checkpoint{};
  TROUPE_MESSAGE(JobBody, body, checkpoint)
};

/// A runner answers RunStep::Verb::await after this time at the latest, as a sign of life.
inline constexpr base::Duration run_await_time = std::chrono::seconds{5};

/// Without its random part, which means nothing to people.
[[nodiscard]] inline std::string_view name_of_site(std::string_view site) {
  return site.substr(0, site.rfind('#'));
}

/// What a runner knows of a run besides its result.
struct RunDetails {
  std::string site{};  ///< of a worker that is no actor; see Quarantine
  /// For how long its handler has run. Negative if it has not begun, or if that is unknown.
  base::Duration ran{-1};
  base::Duration since_end{};  ///< a report may wait for its sender
  std::string output{};        ///< see detail::JobState
  std::uint64_t done = 0;      ///< see JobContext::progress()
  std::uint64_t total = 0;
  /// See detail::JobState::Checkpoint. 0 if the sender has the run's last one, or needs none.
  std::uint64_t checkpoint_number = 0;
  base::Bytes checkpoint{};
  /// With State::failed: an announced stop has ended the run, such as a drain or the SIGTERM of its
  /// worker. That is the fault of neither job nor site.
  bool is_interrupted = false;
  TROUPE_MESSAGE(RunDetails, site, ran, since_end, output, done, total, checkpoint_number,
                 checkpoint, is_interrupted)

  [[nodiscard]] std::string_view worker() const { return name_of_site(site); }
};

/// What is known of one run of a job.
struct RunReport {
  enum class State : std::uint8_t {
    running,
    replied,
    refused,
    failed,
    not_begun,  ///< also after a RetryAfter. Only here may `why` be a CodedReason
    unknown,
    timed_out,
    cancelled,
    too_large,  ///< its reply
    ready,      ///< it has replied with more than RunStep::reply_bytes_max. `reply` has the size
  };

  State state = State::running;
  std::string why{};
  base::Bytes reply{};
  base::Errc code = base::Errc::refused;  ///< of a refusal
  RunDetails details{};
  TROUPE_MESSAGE(RunReport, state, why, reply, code, details)

  /// The size of the job's reply, also while that stays with the runner.
  [[nodiscard]] std::size_t reply_bytes() const {
    return state == State::ready ? base::from_wire<std::size_t>(reply).value_or(0) : reply.size();
  }
};

/// A request that passes its receiver's mailbox.
struct RunStep {
  enum class Verb : std::uint8_t {
    begin,   ///< to the sender, which agrees by its reply
    await,   ///< to the runner, which replies with a RunReport
    forget,  ///< to the runner: the sender has stored the report
    adopt,   ///< to the next runner of a name, with a report that no sender has stored
    /// To the sender, which replies if it has no more need of the report.
    inquire,
    /// To the next holder of the name of external workers: the run was the answer to `request`,
    /// and its worker has not spoken of it.
    inherit,
    /// To the runner, which replies at once. It travels behind a large body, and so tells the
    /// sender when that has arrived.
    probe,
    /// To the runner of a run that has timed out. It replies with a RunReport of that state while
    /// the handler has not returned, and else with Done.
    find,
    /// To the sender: its offer waits for the reason in `report`.
    explain,
  };

  /// A RunReport without its details.
  struct Report {
    RunReport::State state = RunReport::State::running;
    std::string why{};
    base::Bytes reply{};
    base::Errc code = base::Errc::refused;
    TROUPE_MESSAGE(Report, state, why, reply, code)
  };

  Verb verb = Verb::begin;
  std::uint64_t run = 0;
  DeliverySerial job{};
  AnyRef runner{};
  Report report{};
  bool is_cancelled = false;  ///< with await: the runner stops the run, unless it has ended
  bool takes_body = false;    ///< always set with begin, because 0.6.0 reads it
  /// With begin: that of the offer. The sender refuses one that is out of date. 0: unknown.
  std::uint32_t attempt = 0;
  /// With begin: the handler can see that number, so the sender stores it first.
  bool shows_attempt = false;
  /// With is_cancelled: a handler that ignores its stop token keeps its place, until its time
  /// limit.
  bool keeps_place = false;
  std::uint64_t request = 0;  ///< with inherit
  /// With await: a larger reply stays with the runner until the sender has room. 0: any size.
  std::uint64_t reply_bytes_max = 0;
  /// With begin: the runner's node has no room for further results.
  bool lacks_room = false;
  /// With adopt: those of the report. With begin: the site, if it is known by then.
  std::optional<RunDetails> details{};
  /// With await: the runner answers as soon as it has a checkpoint with another number. Empty: the
  /// asker takes none.
  std::optional<std::uint64_t> known_checkpoint{};
  bool forgives_losses = false;  ///< with begin; see JobOffer
  /// With explain, unless the offer lacks a handler. JobHold::none ends a hold.
  std::optional<JobHold> hold{};
  TROUPE_MESSAGE(RunStep, verb, run, job, runner, report, is_cancelled, takes_body, attempt,
                 shows_attempt, keeps_place, request, reply_bytes_max, lacks_room, details,
                 known_checkpoint, forgives_losses, hold)

  [[nodiscard]] static RunStep adoption(std::uint64_t number, RunReport whole) {
    return {.verb = Verb::adopt,
            .run = number,
            .report = {whole.state, std::move(whole.why), std::move(whole.reply), whole.code},
            .details = std::move(whole.details)};
  }
  [[nodiscard]] RunReport take_report() {
    return {report.state, std::move(report.why), std::move(report.reply), report.code,
            std::move(details).value_or(RunDetails{})};
  }
};

/// Why an attempt has failed whose time was over.
[[nodiscard]] inline std::string timed_out_text(base::Duration timeout) {
  return "it ran longer than its time limit of " + base::exact_text(timeout);
}

/// The name of this message, if the runtime carries deliveries or jobs in it. Else it is empty.
constexpr std::string_view work_message_name(std::uint32_t type_id) {
  for (const std::string_view name : {"StoredDelivery", "UrgentDelivery", "JobOffer", "RunStep"}) {
    if (base::fnv1a(name) == type_id) {
      return name;
    }
  }
  return {};
}

}  // namespace troupe::actors
