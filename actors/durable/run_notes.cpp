#include "actors/durable/run_notes.hpp"

#include <algorithm>
#include <utility>

#include "actors/durable/failed_attempts.hpp"

namespace troupe::actors {

void RunNotes::count_history(const OutboxEntry& entry, JobLoad& load) {
  load.history_bytes -= history_bytes_;
  history_bytes_ = entry.setbacks.attempts.size() + entry.setbacks.checkpoint.size();
  load.history_bytes += history_bytes_;
}

void RunNotes::begin_run(const RunStep& step, JobLoad& load) {
  checkpoint_ = 0;
  set_details(step.details ? std::make_unique<RunDetails>(*step.details) : nullptr, load);
}

void RunNotes::note_progress(RunDetails details, JobLoad& load) {
  if (details.ran >= base::Duration{}) {
    set_details(std::make_unique<RunDetails>(std::move(details)), load);
  }
}

/// Only the report of the job's present run comes here. So an earlier attempt that still runs
/// cannot overwrite the checkpoint of a later one.
bool RunNotes::take_checkpoint(OutboxEntries& entries, OutboxItem& item, RunDetails& details,
                               JobLoad& load) {
  if (details.checkpoint_number == 0) {
    return false;
  }
  checkpoint_ = details.checkpoint_number;
  // Progress clears the losses: a job that runs for days loses workers through no fault of its own.
  if (details.checkpoint != item.entry.setbacks.checkpoint) {
    item.entry.setbacks.losses = 0;
  }
  item.entry.setbacks.checkpoint = std::exchange(details.checkpoint, {});
  entries.note_change(item);
  count_history(item.entry, load);
  return true;
}

void RunNotes::end_run(OutboxItem& item, RunReport& report, const base::Clock& clock,
                       JobLoad& load) {
  if (details_ && report.details.site.empty()) {
    report.details.site = details_->site;
  }
  set_details(nullptr, load);
  if (report.state == RunReport::State::replied) {
    item.ticket.note_run(report.details.ran);
  }
  // Nothing is kept of a job of deliver() that has replied.
  if (report.state == RunReport::State::replied && item.entry.terms.tag == 0) {
    return;
  }
  // A runner that is lost tells no time. A cancelled run without one has not begun.
  if (report.details.ran < base::Duration{} && item.running_since != base::time_never &&
      report.state != RunReport::State::cancelled) {
    report.details.ran = std::max(clock.coarse_now() - item.running_since, {});
  }
  log_attempt(item.entry, report, clock.wall_now());
  count_history(item.entry, load);
}

void RunNotes::clear(JobLoad& load) {
  set_details(nullptr, load);
  load.history_bytes -= std::exchange(history_bytes_, 0);
}

void RunNotes::set_details(std::unique_ptr<RunDetails> details, JobLoad& load) {
  // Sums that overflow are right again when the job has ended.
  if (details_) {
    load.progress_done -= details_->done;
    load.progress_total -= details_->total;
  }
  details_ = std::move(details);
  if (details_) {
    load.progress_done += details_->done;
    load.progress_total += details_->total;
  }
}

}  // namespace troupe::actors
