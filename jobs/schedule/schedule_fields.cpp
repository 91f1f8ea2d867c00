#include "jobs/schedule/schedule_fields.hpp"

#include <algorithm>
#include <chrono>
#include <format>
#include <ranges>
#include <utility>

#include "base/check.hpp"
#include "base/text/characters.hpp"

namespace troupe::node {

namespace {

bool has_batch(const ScheduleFields::Run& run) {
  return !run.shown.batch.empty();
}

/// Release 0.3.0 has set `last` only with a run.
base::WallTime planned_at(const ScheduleFields::Course& course) {
  return course.last == base::WallTime{} ? course.created : course.last;
}

/// The end of the span that has this occurrence.
std::optional<base::WallTime> passed_until(const ScheduleFields::Course& course,
                                           base::WallTime due) {
  const auto at = std::ranges::lower_bound(course.passed, due, {}, &ScheduleFields::Span::last);
  return at != course.passed.end() && at->first <= due ? std::optional{at->last} : std::nullopt;
}

void add_passed(ScheduleFields::Course& course, const actors::CronTimes& times,
                base::WallTime due) {
  if (passed_until(course, due)) {
    return;
  }
  std::vector<ScheduleFields::Span>& spans = course.passed;
  const auto later = std::ranges::lower_bound(spans, due, {}, &ScheduleFields::Span::last);
  if (later != spans.begin() && times.next_after((later - 1)->last) >= due) {
    (later - 1)->last = due;
    return;
  }
  spans.insert(later, {due, due});
  // Forgetting a span could bring its occurrences again (G24).
  if (spans.size() > ScheduleFields::spans_max) {
    // The gap after `due` is never merged, because the next occurrences fall into it.
    const auto gap = [due](auto at) {
      return (at - 1)->last == due ? base::Duration::max() : at->first - (at - 1)->last;
    };
    const auto nearest =
        std::ranges::min(std::views::iota(spans.begin() + 1, spans.end()), {}, gap);
    (nearest - 1)->last = nearest->last;
    spans.erase(nearest);
  }
}

bool remembers_occurrence(const ScheduleFields::Course& course, base::WallTime due) {
  return passed_until(course, due) ||
         std::ranges::any_of(course.runs, [due](const ScheduleFields::Run& run) {
           return run.shown.due == due && !run.shown.is_run_by_operator;
         });
}

const ScheduleFields::Run* run_of_stage(const ScheduleFields::Course& course,
                                        const std::string& id) {
  const auto at = std::ranges::find_if(course.runs, [&](const ScheduleFields::Run& run) {
    return has_batch(run) && id.starts_with(run.shown.batch + '/');
  });
  return at != course.runs.end() ? &*at : nullptr;
}

}  // namespace

bool ScheduleFields::is_ahead_of(base::WallTime now) const {
  return course.next && planned_at(course) > now + clock_skew_max;
}

base::WallTime ScheduleFields::next_due(const actors::CronTimes& times, base::WallTime now) const {
  base::WallTime from = now;
  if (course.last <= now + clock_skew_max) {
    from = std::max(now, course.last);
  } else if (course.passed.empty() && course.runs.size() >= runs_max) {
    // Occurrences before those in the list may have run too, and must not run again (G24). The last
    // entry does not count, because add() may have dropped later ones.
    base::WallTime earliest = course.last;
    for (std::size_t at = 0; at + 1 < course.runs.size(); ++at) {
      earliest = std::min(earliest, course.runs[at].shown.due);
    }
    from = earliest <= now + clock_wait_max ? std::max(now, earliest) : now;
  }
  base::WallTime next = times.next_after(from);
  while (remembers_occurrence(course, next)) {
    next = times.next_after(passed_until(course, next).value_or(next));
  }
  return next;
}

void ScheduleFields::note_passed(const actors::CronTimes& times, base::WallTime due) {
  for (std::size_t at = course.runs.size(); at-- > 0;) {
    if (!course.runs[at].shown.is_run_by_operator) {
      add_passed(course, times, course.runs[at].shown.due);
    }
  }
  add_passed(course, times, due);
}

bool ScheduleFields::has_passed(base::WallTime due, base::WallTime now) const {
  // A clock that has returned to the time of the last plan was behind, and that plan was right.
  const base::WallTime planned = planned_at(course);
  return remembers_occurrence(course, due) || (due <= planned && planned <= now);
}

base::WallTime ScheduleFields::latest_due(const actors::CronTimes& times,
                                          base::WallTime now) const {
  TROUPE_CHECK(course.next && *course.next <= now, "an occurrence is due");
  base::WallTime due = course.next.value_or(now);
  // It looks back ever further, because an outage may have covered a million occurrences.
  for (base::Duration back = std::chrono::minutes{1}; back / 2 <= now - due; back *= 2) {
    if (base::WallTime next = times.next_after(std::max(now - back, due)); next <= now) {
      for (; next <= now; next = times.next_after(next)) {
        due = next;
      }
      break;
    }
  }
  return due;
}

void ScheduleFields::add(control::ScheduleRun run) {
  std::vector<Run>& runs = course.runs;
  course.skipped = run.batch.empty() ? course.skipped + 1 : 0;
  runs.insert(runs.begin(), {std::move(run)});
  if (runs.size() > runs_max) {
    const bool is_needed =
        open_run() == &runs.back() || std::ranges::find_if(runs, has_batch) == runs.end() - 1;
    runs.erase(runs.end() - (is_needed ? 2 : 1));
    std::erase_if(course.expired_stages,
                  [this](const auto& stage) { return run_of_stage(course, stage.id) == nullptr; });
  }
}

void ScheduleFields::note_stage(const std::string& id, const BatchStanding& standing) {
  using State = BatchStanding::State;
  const Run* const run = run_of_stage(course, id);
  const bool is_repaired = standing.state == State::succeeded && !standing.is_accepted;
  if (run == nullptr || !(standing.is_expiring || is_repaired)) {
    return;
  }
  // A later stage may keep this one beyond its retention, and a retry may still succeed then.
  std::erase_if(course.expired_stages, [&](const auto& stage) { return stage.id == id; });
  control::RunStage stage{.id = id,
                          .state = standing.is_accepted ? "accepted" : "failed",
                          .why = base::abridged(standing.failure),
                          .is_expired = true};
  if (standing.state == State::cancelled) {
    stage.state = "cancelled";
  } else if (standing.state == State::working) {
    stage.why = "its submitter has not sent its last part";
  }
  const auto alike = std::ranges::count_if(course.expired_stages, [&](const auto& other) {
    return other.state == stage.state && other.id.starts_with(run->shown.batch + '/');
  });
  if (!is_repaired && static_cast<std::size_t>(alike) < expired_stages_max) {
    course.expired_stages.push_back(std::move(stage));
  }
}

ScheduleFields::Run* ScheduleFields::run_of(const std::string& batch) {
  const auto at = std::ranges::find_if(
      course.runs, [&batch](const Run& run) { return run.shown.batch == batch; });
  return at == course.runs.end() ? nullptr : &*at;
}

const ScheduleFields::Run* ScheduleFields::open_run() const {
  const auto at = std::ranges::find_if(course.runs, &Run::is_open);
  return at != course.runs.end() ? &*at : nullptr;
}

std::string ScheduleFields::batch_id(base::WallTime due, bool is_run_by_operator) const {
  // Not by fmt, whose release 9 writes a time in the local zone.
  const auto time = std::chrono::floor<std::chrono::milliseconds>(due);
  return is_run_by_operator ? std::format("schedule/{}/{:%FT%T}Z", course.name, time)
                            : std::format("schedule/{}/{:%FT%R}Z", course.name, time);
}

control::PlanBatch ScheduleFields::batch_at(base::WallTime due) const {
  const control::ScheduleOptions& options = terms.options;
  control::PlanBatch batch{.to = terms.to,
                           .message = terms.message,
                           .part = {.to = terms.to,
                                    .message = terms.message,
                                    .messages = terms.messages,
                                    .is_typed = options.is_typed}};
  control::set_job_options(batch.part, batch.plan, control::job_options_of(options));
  batch.part.retention = options.retention;  // the default of a schedule is longer
  // So an occurrence that an outage has made too late does not run.
  if (options.start_within != base::Duration{}) {
    batch.plan.start_at = due;
  }
  return batch;
}

control::ScheduleStatus ScheduleFields::status(std::size_t runs) const {
  control::ScheduleStatus shown{.name = course.name,
                                .to = terms.to,
                                .message = terms.message,
                                .cron = terms.cron,
                                .zone = terms.zone,
                                .options = terms.options,
                                .size = terms.messages.size(),
                                .is_paused = !course.next,
                                .next_time = course.next,
                                .skipped = course.skipped,
                                .created = course.created};
  for (std::size_t at = 0; at < std::min(runs, course.runs.size()); ++at) {
    shown.runs.push_back(course.runs[at].shown);
  }
  return shown;
}

}  // namespace troupe::node
