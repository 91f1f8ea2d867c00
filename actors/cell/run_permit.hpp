#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>

#include "actors/state/job_messages.hpp"
#include "base/mutex.hpp"

// How a runner gets the sender's permission to begin a job.

namespace troupe::actors {

class ActorCell;

/// What the sender of a job has said to a run.
enum class Permit : std::uint8_t {
  given,
  denied,
  unheard,  ///< it may have counted the run, and has to learn that it did not begin
};
/// Called once, on any thread. `large_body` replaces that of the offer, unless it is empty.
using OnPermit = std::function<void(Permit permit, base::Bytes large_body)>;

/// In the cell's turn: a number that no other run has.
[[nodiscard]] std::uint64_t new_run_number(ActorCell& cell);
/// Asks the sender whether the job may begin.
void ask_to_begin(const JobOffer& offer, std::uint64_t run, const AnyRef& runner, OnPermit then);

/// A run for which a crew has asked the sender while all its workers were busy. If no worker takes
/// it, the sender learns that it has not begun, and the job has used no attempt.
///
/// Thread-safe. Shared by the offer and the request to the sender.
class EarlyRun {
 public:
  /// In the crew's turn.
  [[nodiscard]] static std::shared_ptr<EarlyRun> ask(ActorCell& crew, const JobOffer& offer);

  explicit EarlyRun(ActorCell& crew) : crew_(crew), number_(new_run_number(crew)) {}
  EarlyRun(const EarlyRun&) = delete;
  EarlyRun& operator=(const EarlyRun&) = delete;
  ~EarlyRun();

  [[nodiscard]] std::uint64_t number() const { return number_; }
  /// From now on the caller has to end the run.
  void take(OnPermit then);

 private:
  void on_permit(Permit permit, base::Bytes large_body);

  ActorCell& crew_;
  const std::uint64_t number_;
  base::Mutex mutex_;
  std::optional<Permit> permit_ TROUPE_GUARDED_BY(mutex_);
  base::Bytes large_body_ TROUPE_GUARDED_BY(mutex_);
  OnPermit then_ TROUPE_GUARDED_BY(mutex_);
  bool is_taken_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::actors
