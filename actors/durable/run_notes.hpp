#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>

#include "actors/durable/outbox_entries.hpp"
#include "actors/state/job_messages.hpp"

namespace troupe::actors {

/// The jobs of one outbox, and the bytes of their messages in memory.
struct JobLoad {
  std::size_t all = 0;
  std::size_t all_bytes = 0;
  std::size_t fresh = 0;  ///< they have neither begun nor paused here
  std::size_t fresh_bytes = 0;
  std::size_t used = 0;  ///< the others
  std::size_t used_bytes = 0;
  std::size_t paused = 0;   ///< those of them that have paused
  std::uint64_t begun = 0;  ///< runs, since the actor has started
  // The sums of what the jobs that run have told JobContext::progress().
  std::uint64_t progress_done = 0;
  std::uint64_t progress_total = 0;
  std::size_t history_bytes = 0;  ///< of their AttemptLogs and checkpoints
};

/// What runners have told of one job: its progress, its checkpoint and its history. It keeps the
/// job's share of these in the sender's JobLoad, which is the same in each call.
///
/// Belongs to the actor's turn.
class RunNotes {
 public:
  /// For a job that comes with a history.
  void count_history(const OutboxEntry& entry, JobLoad& load);
  void begin_run(const RunStep& step, JobLoad& load);
  void note_progress(RunDetails details, JobLoad& load);
  /// Moves a checkpoint into the entry. False if there is none.
  bool take_checkpoint(OutboxEntries& entries, OutboxItem& item, RunDetails& details,
                       JobLoad& load);
  /// Completes the report, and adds it to the history. The save that follows stores that too.
  void end_run(OutboxItem& item, RunReport& report, const base::Clock& clock, JobLoad& load);
  /// The job has ended.
  void clear(JobLoad& load);

  /// The last ones of the job's present run, or null.
  [[nodiscard]] const RunDetails* details() const { return details_.get(); }
  /// The number of the last one of that run.
  [[nodiscard]] std::uint64_t checkpoint() const { return checkpoint_; }

 private:
  void set_details(std::unique_ptr<RunDetails> details, JobLoad& load);

  std::unique_ptr<RunDetails> details_;
  std::size_t history_bytes_ = 0;
  std::uint64_t checkpoint_ = 0;
};

}  // namespace troupe::actors
