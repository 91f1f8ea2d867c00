#pragma once

#include <cstdint>
#include <optional>

#include "actors/rules/exit_reason.hpp"
#include "actors/rules/supervision.hpp"
#include "base/clock.hpp"
#include "base/random.hpp"

namespace troupe::actors {

/// Decides whether and when an actor restarts: by its policy, its earlier failures, and who is to
/// blame for this one.
///
/// Belongs to the actor's turn.
class Restarts {
 public:
  /// What the handler that has crashed was working for.
  struct Blame {
    bool is_stored_work = false;  ///< a delivery, a reminder, a notice or a job
    bool is_request = false;
    bool is_from_other = false;  ///< the actor has not sent the message itself
    bool has_bad_data = false;   ///< another sender's message has led to base::LimitExceeded
  };
  struct Failure {
    ExitReason reason = ExitReason::crashed;
    std::uint32_t queued = 0;  ///< messages in the mailbox
    /// A named actor has failed to start more often than the default policy allows.
    bool never_starts = false;
  };

  /// Forgets the earlier failures.
  void set_policy(const RestartPolicy& policy);
  /// See SpawnOptions::is_worker.
  void set_is_worker(bool is_worker) { is_worker_ = is_worker; }
  void note_crash(Blame blame);
  /// Whether the last crash counts for nothing, so that the actor restarts at once. True only once.
  [[nodiscard]] bool take_pardon();
  [[nodiscard]] RestartTracker::Decision decide(Failure failure, base::TimePoint now,
                                                base::Random& random);
  void note_restart() { cause_ = FailureCause::itself; }

  [[nodiscard]] bool is_permanent() const { return policy_.restart == Restart::permanent; }
  /// Of the last failure, until the restart.
  [[nodiscard]] FailureCause cause() const { return cause_; }

 private:
  RestartPolicy policy_;
  std::optional<RestartTracker> tracker_;  ///< made by the first failure
  std::uint32_t quick_restarts_ = 0;       ///< so many may follow without a pause
  FailureCause cause_ = FailureCause::itself;
  bool is_worker_ = false;
  bool is_pardoned_ = false;
};

}  // namespace troupe::actors
