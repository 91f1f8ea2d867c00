#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "actors/jobs/run_tracker.hpp"
#include "actors/state/job_messages.hpp"
#include "base/mutex.hpp"

// How a runner gets the sender's permission to begin a job.

namespace troupe::actors {

/// What the sender of a job has said to a run.
enum class Permit : std::uint8_t {
  given,
  denied,
  unheard,  ///< it may have counted the run, and has to learn that it did not begin
};
/// Called once, on any thread. `large_body` replaces that of the offer, unless it is empty.
using OnPermit = BlockFunction<void(Permit permit, base::Bytes large_body)>;

/// The side that has taken an offer.
struct Runner {
  RunTracker* tracker = nullptr;
  const MessageSink* host = nullptr;  ///< the tracker is gone when this no longer exists
  AnyRef ref{};                       ///< where the sender asks how the run has ended
  base::ActorId owner{};              ///< see RunTracker::note()
  bool shows_attempt = false;         ///< see RunStep
  std::string_view site{};            ///< see RunDetails; only for ask_to_begin()
};

/// Notes the run in the tracker, and asks the sender whether the job may begin.
void ask_to_begin(const Runner& runner, const JobOffer& offer, std::uint64_t run, OnPermit then);
/// For a run whose permit is not `given`, or comes too late.
void note_not_begun(const Runner& runner, std::uint64_t run, Permit permit, std::string why = {});

/// A run for which the sender was asked while all workers were busy. If no worker takes it, the
/// sender learns that it has not begun, and the job has used no attempt.
///
/// Thread-safe. Shared by the offer and the request to the sender.
class EarlyRun {
 public:
  [[nodiscard]] static std::shared_ptr<EarlyRun> ask(const Runner& runner, const JobOffer& offer,
                                                     std::uint64_t run);

  EarlyRun(Runner runner, std::uint64_t run) : runner_(std::move(runner)), number_(run) {}
  EarlyRun(const EarlyRun&) = delete;
  EarlyRun& operator=(const EarlyRun&) = delete;
  ~EarlyRun() { give_up(); }

  [[nodiscard]] std::uint64_t number() const { return number_; }
  /// From now on the caller has to end the run.
  void take(OnPermit then);
  /// Ends the run as not begun. Without effect after take().
  void give_up();

 private:
  enum class State : std::uint8_t { waiting, taken, given_up };

  void on_permit(Permit permit, base::Bytes large_body);

  const Runner runner_;
  const std::uint64_t number_;
  base::Mutex mutex_;
  State state_ TROUPE_GUARDED_BY(mutex_) = State::waiting;
  std::optional<Permit> permit_ TROUPE_GUARDED_BY(mutex_);
  base::Bytes large_body_ TROUPE_GUARDED_BY(mutex_);
  OnPermit then_ TROUPE_GUARDED_BY(mutex_);
};

/// Sends a RunStep::Verb::explain, and awaits no answer.
void explain_to_sender(RunTracker& tracker, const AnyRef& sender, RunStep step);

}  // namespace troupe::actors
