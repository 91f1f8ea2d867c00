#include "jobs/schedule/schedule_checker.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string_view>
#include <utility>

#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "jobs/batch/batch_fields.hpp"
#include "jobs/schedule/schedule_fields.hpp"

namespace troupe::node {

namespace {

/// The most urgent first.
constexpr std::array<std::string_view, 9> stage_states{"failed",    "stuck",    "working",
                                                       "paused",    "blocked",  "scheduled",
                                                       "cancelled", "accepted", "succeeded"};

std::string state_of_stage(const control::BatchStatus& batch, bool is_behind_failure) {
  if (batch.is_cancelled) {
    return "cancelled";
  }
  if (batch.failed > 0) {
    return batch.is_accepted ? "accepted" : "failed";
  }
  if (batch.start && batch.start->state != "started") {
    return is_behind_failure ? "stuck" : batch.start->state;
  }
  if (batch.is_over()) {
    return "succeeded";
  }
  return batch.is_paused ? "paused" : "working";
}

void list_stage(control::RunStages& run, control::RunStage stage) {
  ++run.count;
  run.failed += stage.state == "failed" || stage.state == "stuck" ? 1 : 0;
  const auto rank = [](const control::RunStage& of) {
    return std::ranges::find(stage_states, of.state) - stage_states.begin();
  };
  const auto found_at = std::ranges::upper_bound(run.stages, rank(stage), {}, rank);
  run.stages.insert(found_at, std::move(stage));
  run.stages.resize(std::min(run.stages.size(), ScheduleChecker::stages_shown_max));
}

void add_stage(control::RunStages& run, const control::BatchStatus& batch, bool is_behind_failure) {
  control::RunStage stage{batch.id,   batch.to,      state_of_stage(batch, is_behind_failure),
                          batch.size, batch.replied, batch.failed};
  stage.why = stage.state == "succeeded" ? "" : base::abridged(batch.failure);
  if (is_behind_failure && stage.why.empty()) {
    stage.why = "it waits for a batch that is blocked behind a failure";
  }
  run.open += batch.is_over() ? 0 : 1;
  list_stage(run, std::move(stage));
}

}  // namespace

ScheduleChecker::ScheduleChecker(const ScheduleFields& schedule, std::size_t checked_runs)
    : schedule_(schedule.status()),
      expired_(schedule.course.expired_stages),
      decided_runs_wanted_(checked_runs) {
  for (const ScheduleFields::Run& run : schedule.course.runs) {
    if (!run.shown.batch.empty()) {
      runs_.push_back({run.shown, {.batch = run.shown.batch, .is_partial = true}, run.is_accepted});
    }
  }
}

std::optional<base::StateStore::PageQuery> ScheduleChecker::wanted() const {
  constexpr std::size_t page_rows = 200;  // heartbeats may wait while a page is decoded
  if (next_run_ == runs_.size()) {
    return std::nullopt;
  }
  // Without a slash, so that the run's own batch comes too.
  return base::StateStore::PageQuery{control::batch_prefix + runs_[next_run_].shown.batch, after_,
                                     page_rows, true};
}

void ScheduleChecker::take(const base::StateStore::Page& page) {
  Run& run = runs_.at(next_run_);
  for (const base::StateStore::Row& row : page.rows) {
    const std::string id = row.name.substr(std::string_view{control::batch_prefix}.size());
    const auto batch = base::from_wire<BatchFields>(row.fields);
    const bool is_erased =
        row.damage.empty() && (row.fields.empty() || (batch.ok() && batch->status.id.empty()));
    if (id == run.shown.batch) {
      // A schedule on a node of 0.3.0 has not noted that.
      run.is_accepted = run.is_accepted || (batch.ok() && batch->status.is_accepted);
    } else if (!is_erased && id.starts_with(run.shown.batch + '/')) {
      std::erase_if(expired_, [&](const control::RunStage& stage) { return stage.id == id; });
      add_stage(
          run.stages,
          batch.ok()
              ? batch->stored_status()
              : control::BatchStatus{.id = id, .failed = 1, .failure = "its state cannot be read"},
          batch.ok() && batch->is_behind_failure());
    }
  }
  after_ = page.next;
  if (after_.empty() || run.stages.count >= stages_read_max) {
    run.stages.is_partial = !std::exchange(after_, {}).empty();
    ++next_run_;
    if (run.is_decided() && --decided_runs_wanted_ == 0) {
      runs_.erase(runs_.begin() + static_cast<std::ptrdiff_t>(next_run_), runs_.end());
    }
  }
}

control::ScheduleCheck ScheduleChecker::verdict(base::WallTime now) const {
  if (!schedule_.next_time) {
    return {};
  }
  if (*schedule_.next_time + late_after <= now) {
    return {.trouble = "late",
            .why = fmt::format(
                "it was due at {}, and has not run; `troupe events {}{}` may say why",
                base::exact_text(*schedule_.next_time), control::schedule_prefix, schedule_.name)};
  }
  // A skip needs nobody once the run before it is over.
  if (const auto open =
          std::ranges::find(schedule_.runs, "working", &control::ScheduleRun::outcome);
      schedule_.skipped > 0 && open != schedule_.runs.end()) {
    return {.trouble = "skipped", .why = schedule_.runs.front().why, .batch = open->batch};
  }
  bool has_later_outcome = false;
  for (const Run& run : runs_) {
    const control::ScheduleRun& shown = run.shown;
    if (!has_later_outcome &&
        (shown.outcome == "refused" || (shown.outcome == "failed" && !run.is_accepted))) {
      return {.trouble = shown.outcome, .why = shown.why, .batch = shown.batch};
    }
    if (run.stages.failed > 0) {
      const control::RunStage& stage = run.stages.stages.front();
      return {.trouble = "stage_failed",
              .why = fmt::format("the stage {}{} {}: {}", stage.id.substr(shown.batch.size() + 1),
                                 &run == &runs_.front() ? "" : " of an earlier run",
                                 stage.state == "failed" ? "has failed" : "is stuck", stage.why),
              .batch = stage.id};
    }
    // A run that has only begun proves no repair, so the one before it still counts.
    if (run.is_decided()) {
      break;
    }
    has_later_outcome = has_later_outcome || shown.outcome != "working";
  }
  return {};
}

control::ScheduleCheck ScheduleChecker::result(base::WallTime now) const {
  control::ScheduleCheck check = verdict(now);
  check.name = schedule_.name;
  for (const Run& run : runs_) {
    // An expired stage is no trouble, because nobody can retry it. But its run has not succeeded.
    control::RunStages stages = run.stages;
    for (const control::RunStage& stage : expired_) {
      if (stage.id.starts_with(stages.batch + '/')) {
        list_stage(stages, stage);
      }
    }
    if (stages.count > 0 || stages.is_partial) {
      check.runs.push_back(std::move(stages));
    }
  }
  return check;
}

}  // namespace troupe::node
