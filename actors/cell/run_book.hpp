#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <vector>

#include "actors/reply_right.hpp"
#include "actors/scheduler/timers.hpp"
#include "actors/state/job_messages.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The runs of jobs on this node, each until its sender has stored how it ended. So a result waits
/// for a sender that moves, also after its worker has ended. Thread-safe.
class RunBook {
 public:
  /// Every number of a run has it.
  static constexpr std::uint64_t run_bit = std::uint64_t{1} << 63U;
  static constexpr base::Duration await_time = run_await_time;
  static constexpr base::Duration report_kept = std::chrono::hours{1};
  /// So long a node that leaves waits for the sender of a report.
  static constexpr base::Duration report_awaited = std::chrono::seconds{30};

  RunBook(const base::Clock& clock, Timers& timers) : clock_(clock), timers_(timers) {}

  /// Without effect if the run has ended. An `owner` takes its runs along when it moves.
  void note(std::uint64_t run, RunReport report, base::ActorId owner = {});
  /// Answers with a RunReport.
  void await(std::uint64_t run, ReplyRight asker);
  void forget(std::uint64_t run);
  /// Forgets the runs of an owner, and returns the reports of those that have ended.
  [[nodiscard]] std::map<std::uint64_t, RunReport> take_all(base::ActorId owner);
  /// Whether a run has just ended, and its sender has not stored that.
  [[nodiscard]] bool has_fresh_report() const;
  /// The system ends.
  void clear();

 private:
  struct Run {
    RunReport report;
    base::ActorId owner;
    base::TimePoint noted_at;
    ReplyRight asker;
  };

  void look_later() TROUPE_REQUIRES(mutex_);
  void look();

  const base::Clock& clock_;
  Timers& timers_;
  mutable base::Mutex mutex_;
  std::map<std::uint64_t, Run> runs_ TROUPE_GUARDED_BY(mutex_);
  bool will_look_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::actors
