#include "jobs/schedule/schedule_actor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <ranges>
#include <string_view>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/state/attempt_log.hpp"
#include "actors/system/observer.hpp"
#include "base/log.hpp"
#include "base/text/characters.hpp"
#include "base/text/time_text.hpp"
#include "base/wire/same_value.hpp"
#include "base/wire/whole_floats.hpp"
#include "jobs/batch/submission.hpp"

namespace troupe::node {

namespace {

/// The batch's node may have died just now.
constexpr base::Duration open_run_answer_time = std::chrono::seconds{30};
constexpr base::Duration shown_run_answer_time = std::chrono::seconds{1};
/// A batch that moves forgets that it gives up its jobs, so it is told again.
constexpr base::Duration ending_run_poll_interval = std::chrono::minutes{1};
constexpr std::size_t run_why_bytes_max = 300;

/// Throws Refusal.
actors::CronTimes checked_times(const control::SetSchedule& m) {
  base::Result<actors::CronTimes> times = actors::CronTimes::of(m.cron, m.zone);
  if (!times.ok()) {
    throw actors::Refusal{times.error().context, base::Errc::invalid_argument};
  }
  return std::move(times).value();
}

std::size_t bytes_of_messages(const std::vector<base::Bytes>& messages) {
  return std::ranges::fold_left(messages | std::views::transform(std::ranges::size), 0UZ,
                                std::plus{});
}

/// Whole floats become integers if the messages would be too large otherwise.
control::SetSchedule fitted_schedule(control::SetSchedule command) {
  if (bytes_of_messages(command.messages) > control::schedule_bytes_max) {
    for (base::Bytes& message : command.messages) {
      message = base::without_whole_floats(message);
    }
  }
  command.char_spans.clear();  // they serve only to compare
  return command;
}

/// Another build of the client may have set the stored ones.
bool has_same_messages(const control::SetSchedule& command,
                       const std::vector<base::Bytes>& stored) {
  bool is_same = command.messages.size() == stored.size();
  for (std::size_t at = 0; is_same && at < stored.size(); ++at) {
    is_same = base::are_same_values(command.messages[at], stored[at]);
    if (!is_same && at < command.char_spans.size()) {
      const base::CompactValue other = base::with_other_char_sign(
          {.bytes = command.messages[at], .char_spans = command.char_spans[at]});
      is_same = base::are_same_values(other.bytes, stored[at]);
    }
  }
  return is_same;
}

/// Releases write the same options with different flags.
bool are_same_options(control::ScheduleOptions given, control::ScheduleOptions stored) {
  control::set_job_options(given, control::job_options_of(given));
  control::set_job_options(stored, control::job_options_of(stored));
  return given == stored;
}

/// Now, so that no occurrence is refused at night.
void check_occurrence(const ScheduleFields& schedule, base::WallTime now) {
  const std::vector<base::Bytes>& messages = schedule.terms.messages;
  if (messages.empty()) {
    throw actors::Refusal{"a schedule needs at least one message", base::Errc::invalid_argument};
  }
  const std::size_t bytes = bytes_of_messages(messages);
  if (messages.size() > control::batch_part_messages || bytes > control::schedule_bytes_max) {
    throw actors::Refusal{
        fmt::format("a schedule may have {} messages of {} bytes together, and this one has {} of "
                    "{}: give it one job that submits the others",
                    control::batch_part_messages, control::schedule_bytes_max, messages.size(),
                    bytes),
        base::Errc::limit_exceeded};
  }
  const control::PlanBatch batch = schedule.batch_at(now);
  check_first_part(batch.part);
  (void)Submission{}.follow(batch.part, false);
  (void)checked_plan(batch.plan, {}, now);
}

std::string outcome_of_run(const BatchStanding& standing) {
  if (!standing.is_over) {
    return "working";
  }
  switch (standing.state) {
    case BatchStanding::State::succeeded: return standing.is_accepted ? "failed" : "succeeded";
    case BatchStanding::State::cancelled: return "cancelled";
    default: return "failed";
  }
}

}  // namespace

void ScheduleActor::require(const std::string& to, const std::string& message) const {
  if (course_.name.empty()) {
    throw actors::Refusal{"there is no schedule '" + key() + "'; `troupe schedule ls` shows all",
                          base::Errc::not_found};
  }
  // The client's rights were checked for these two names (G13).
  if ((!to.empty() || !message.empty()) && (to != terms_.to || message != terms_.message)) {
    throw actors::Refusal{
        fmt::format("the schedule '{}' gives {} to '{}': remove it first, or choose another name",
                    key(), terms_.message, terms_.to),
        base::Errc::already_exists};
  }
}

// Requests.

control::ScheduleChanged ScheduleActor::on(const control::SetSchedule& m) {
  if (key().size() > control::schedule_name_bytes_max) {
    throw actors::Refusal{
        fmt::format("the name of a schedule may take {} bytes", control::schedule_name_bytes_max),
        base::Errc::invalid_argument};
  }
  if (const auto checked = actors::CronPattern::check_new(m.cron);
      !checked.ok() && m.cron != terms_.cron) {
    throw actors::Refusal{checked.error().context, base::Errc::invalid_argument};
  }
  const actors::CronTimes times = checked_times(m);
  control::SetSchedule terms = fitted_schedule(m);
  check_occurrence({.terms = terms}, wall_now());
  const bool is_new = course_.name.empty();
  if (!is_new) {
    require(m.to, m.message);
    follow_clock();
  }
  const bool has_new_times = m.cron != terms_.cron || m.zone != terms_.zone;
  if (!has_new_times && has_same_messages(m, terms_.messages) &&
      are_same_options(m.options, terms_.options)) {
    terms_.messages = std::move(terms.messages);  // a worker in Python can tell 2.0 from 2
    return {fields_.status()};
  }
  terms_ = std::move(terms);
  if (is_new) {
    course_ = {.name = key(), .created = wall_now()};
  }
  // An occurrence that is overdue stays, so a program may set its schedules at each start.
  if (is_new || (has_new_times && course_.next && *course_.next > wall_now())) {
    plan_next(times, wall_now());
  }
  return {fields_.status(), is_new, true};
}

actors::Task<control::ScheduleStatus> ScheduleActor::on(control::ShowSchedule /*unused*/) {
  require({}, {});
  follow_clock();
  co_await check_open_run(shown_run_answer_time);
  co_return fields_.status();
}

control::ScheduleMessages ScheduleActor::on(const control::ReadSchedule& m) {
  require(m.to, m.message);
  return {terms_.messages};
}

actors::Task<control::ScheduleChanged> ScheduleActor::on(control::RunSchedule m) {
  require(m.to, m.message);
  co_await check_open_run(terms_.options.overlaps ? shown_run_answer_time : open_run_answer_time);
  if (const ScheduleFields::Run* const open = fields_.open_run();
      open != nullptr && !terms_.options.overlaps) {
    throw actors::Refusal{
        fmt::format("its run, the batch '{}', is not over: wait for it, or cancel it",
                    open->shown.batch),
        base::Errc::already_exists};
  }
  base::WallTime due = std::chrono::floor<std::chrono::milliseconds>(wall_now());
  while (fields_.run_of(fields_.batch_id(due, true)) != nullptr) {
    due += std::chrono::milliseconds{1};
  }
  submit(due, true);
  control::ScheduleChanged changed{fields_.status(), false, true};
  co_return changed;
}

actors::Task<control::ScheduleChanged> ScheduleActor::on(control::RunScheduleOnce m) {
  return on(control::RunSchedule{std::move(m.to), std::move(m.message)});
}

control::ScheduleChanged ScheduleActor::on(const control::PauseSchedule& m) {
  require(m.to, m.message);
  const bool is_changed = course_.next.has_value() != m.resumes;
  if (is_changed && m.resumes) {
    plan_next(checked_times(terms_), wall_now());
  } else if (is_changed) {
    course_.next.reset();
    cancel_reminder<LookAtSchedule>();
  }
  return {fields_.status(), false, is_changed};
}

control::ScheduleChanged ScheduleActor::on(const control::RemoveSchedule& m) {
  require(m.to, m.message);
  erase_state();
  return {fields_.status(), false, true};
}

// Occurrences.

void ScheduleActor::plan_next(const actors::CronTimes& times, base::WallTime now) {
  const base::WallTime next = fields_.next_due(times, now);
  course_.next = next;
  course_.last = std::max(course_.last, now);
  remind(next, LookAtSchedule{});
}

/// Brings back an occurrence that a wrong clock has put too far ahead. `last` stays until the next
/// run, because the present clock may be the wrong one.
void ScheduleActor::follow_clock() {
  const base::WallTime now = wall_now();
  if (!fields_.is_ahead_of(now)) {
    return;
  }
  const base::Result<actors::CronTimes> times = actors::CronTimes::of(terms_.cron, terms_.zone);
  if (!times.ok()) {
    tell_operators({.outcome = "refused", .why = times.error().context});
    return;
  }
  const base::WallTime planned = course_.next.value_or(now);
  const base::WallTime next = std::min(planned, fields_.next_due(times.value(), now));
  if (next < planned) {
    course_.next = next;
    remind(next, LookAtSchedule{});
    base::log(base::LogLevel::warn, "node",
              "the clock has gone back, so the schedule '{}' runs next at {} instead of {}",
              course_.name, base::exact_text(next), base::exact_text(planned));
  }
  if (next > times->next_after(now) && !std::exchange(has_told_of_clock_, true)) {
    tell_operators({.outcome = "skipped",
                    .why = fmt::format("the clock has gone back, and the occurrences before {} may "
                                       "have run already; for a run now: troupe schedule run {}",
                                       base::exact_text(next), course_.name)});
  }
}

actors::Task<> ScheduleActor::on(LookAtSchedule /*unused*/) {
  const std::string told = fields_.open_run() != nullptr ? fields_.open_run()->shown.batch : "";
  const bool is_run_ending = co_await give_up_failing_run();
  co_await check_open_run(terms_.options.overlaps ? shown_run_answer_time : open_run_answer_time);
  follow_clock();
  const base::WallTime now = wall_now();
  if (!course_.next) {
    co_return;
  }
  if (const base::WallTime next = *course_.next; next > now) {
    remind(next, LookAtSchedule{});
    co_return;
  }
  // This node may lack the zone. A refusal would end the reminder, and so the schedule, for good.
  const base::Result<actors::CronTimes> times = actors::CronTimes::of(terms_.cron, terms_.zone);
  if (!times.ok()) {
    tell_operators({.outcome = "refused", .why = times.error().context});
    throw actors::RetryAfter{std::chrono::minutes{1}, times.error().context};
  }
  const base::WallTime due = fields_.latest_due(times.value(), now);
  // A clock that was behind for a while brings no occurrence twice (G24).
  if (fields_.has_passed(due, now)) {
    plan_next(times.value(), now);
    co_return;
  }
  // The occurrence stays due, and end_run() brings it back.
  if (is_run_ending && fields_.open_run() != nullptr) {
    const bool is_told = fields_.open_run()->shown.batch == told;  // retries reopen earlier runs
    remind(is_told ? now + ending_run_poll_interval : now, LookAtSchedule{});
    co_return;
  }
  course_.last = due;
  fields_.note_passed(times.value(), due);
  has_told_of_clock_ = false;
  if (const ScheduleFields::Run* const open = fields_.open_run();
      open != nullptr && !terms_.options.overlaps) {
    fields_.add({.due = due,
                 .outcome = "skipped",
                 .why = fmt::format("the batch '{}' was not over{}{}", open->shown.batch,
                                    open->shown.why.empty() ? "" : ": ", open->shown.why)});
    tell_operators(course_.runs.front().shown);
  } else {
    submit(due, false);
  }
  plan_next(times.value(), now);
}

/// Returns whether the run that would make the schedule skip an occurrence now is about to end.
actors::Task<bool> ScheduleActor::give_up_failing_run() {
  const ScheduleFields::Run* const open = fields_.open_run();
  if (open == nullptr || open->round == 0 || terms_.options.overlaps || !is_due()) {
    co_return false;
  }
  const auto batch =
      find<actors::Protocol<GiveUpFailingJobs>>(control::batch_prefix + open->shown.batch);
  const GiveUpFailingJobs command{};
  const auto is_ending = co_await batch.ask(command, open_run_answer_time);
  co_return is_ending.value_or(false);  // a node of 0.6.0 does not know the message
}

/// Its news may be on their way, or the batch may have been removed without any. And a job that
/// fails again and again makes no news.
actors::Task<> ScheduleActor::check_open_run(base::Duration timeout) {
  const ScheduleFields::Run* const open = fields_.open_run();
  if (open == nullptr || open->round == 0) {
    co_return;
  }
  const std::string id = open->shown.batch;
  const auto batch = find<actors::Protocol<control::ShowBatch>>(control::batch_prefix + id);
  const control::ShowBatch question{};
  const auto told = co_await batch.ask(question, timeout);
  ScheduleFields::Run* const run = fields_.run_of(id);
  if (run == nullptr || !run->is_open()) {
    co_return;
  }
  if (told.ok() && told->is_over()) {
    const char* const end = told->failed > 0 ? "failed" : "succeeded";
    end_run(*run, told->is_cancelled ? "cancelled" : end, told->failed > 0 ? told->failure : "");
  } else if (told.ok()) {
    run->shown.why = base::abridged(told->failure, run_why_bytes_max);
  } else if (told.error().kind == actors::AskError::Kind::refusal &&
             told.error().code == base::Errc::not_found) {
    end_run(*run, "unknown", "its batch was removed");
  }
}

void ScheduleActor::deliver_batch(const std::string& id, base::WallTime due) {
  deliver(find<actors::Protocol<SubmitOccurrence>>(control::batch_prefix + id),
          SubmitOccurrence{name(), fields_.batch_at(due)}, {.key = id});
}

void ScheduleActor::submit(base::WallTime due, bool is_run_by_operator) {
  const std::string id = fields_.batch_id(due, is_run_by_operator);
  deliver_batch(id, due);
  fields_.add(
      {.due = due, .outcome = "working", .batch = id, .is_run_by_operator = is_run_by_operator});
}

// Runs.

void ScheduleActor::on(const actors::Replied<SubmitOccurrence>& submitted) {
  note(submitted.from.address().name.substr(std::string_view{control::batch_prefix}.size()),
       submitted.reply);
}

void ScheduleActor::on(const actors::Undelivered& notice) {
  ScheduleFields::Run* const run = fields_.run_of(notice.key);
  if (run == nullptr) {
    return;
  }
  if (notice.code != base::Errc::already_exists) {
    end_run(*run, "refused", notice.why);
    return;
  }
  // Any key may submit a batch with this id, and must not stop the schedule by that (G13). The
  // refusal has stored no job, so the occurrence still gets only one batch (G24).
  control::ScheduleRun& shown = run->shown;
  constexpr std::uint64_t suffixes = 1U << 28U;  // seven digits fit behind the longest name
  shown.batch = fmt::format("{}-{:07x}", fields_.batch_id(shown.due, shown.is_run_by_operator),
                            random().next() % suffixes);
  base::log(base::LogLevel::warn, "node",
            "another batch has the id '{}', so this run of the schedule '{}' is the batch '{}'",
            notice.key, course_.name, shown.batch);
  deliver_batch(shown.batch, shown.due);
}

BatchNewsTaken ScheduleActor::on(const BatchNews& m) {
  note(m.id, m.standing);
  fields_.note_stage(m.id, m.standing);
  return {};
}

void ScheduleActor::note(const std::string& batch, const BatchStanding& standing) {
  ScheduleFields::Run* const run = fields_.run_of(batch);
  if (run == nullptr || standing.round <= run->round) {
    return;
  }
  run->round = standing.round;
  run->is_accepted = standing.is_accepted;
  if (std::string outcome = outcome_of_run(standing); outcome == "working") {
    run->shown.outcome = std::move(outcome);
    run->shown.why = base::abridged(standing.failure, run_why_bytes_max);
    run->shown.ended.reset();
  } else if (outcome != run->shown.outcome) {
    end_run(*run, std::move(outcome), standing.failure);
  }
}

void ScheduleActor::end_run(ScheduleFields::Run& run, std::string outcome, const std::string& why) {
  run.shown.outcome = std::move(outcome);
  run.shown.why = base::abridged(why, run_why_bytes_max);
  run.shown.ended = wall_now();
  tell_operators(run.shown);
  if (is_due()) {
    remind(wall_now(), LookAtSchedule{});
  }
}

void ScheduleActor::tell_operators(const control::ScheduleRun& run) {
  using actors::AttemptEnd;
  const actors::Activation own{*this};
  actors::Observer& observer = system().core().observer();
  const auto count = [&](AttemptEnd end) {
    observer.note_schedule_run(own.identity().kind, static_cast<std::size_t>(end));
  };
  if (run.outcome == "succeeded") {
    count(AttemptEnd::succeeded);
  } else if (run.outcome != "cancelled") {
    count(run.outcome == "failed" ? AttemptEnd::failed : AttemptEnd::refused);
    own.note(
        {.what = "reminder", .message = terms_.message, .reason = run.outcome, .text = run.why});
    base::log(base::LogLevel::warn, "node", "a run of the schedule '{}' {} {}: {}", course_.name,
              run.outcome == "failed" ? "has" : "is", run.outcome, base::escaped(run.why));
  }
}

}  // namespace troupe::node

template const troupe::actors::ActorType& troupe::actors::actor_type<troupe::node::ScheduleActor>();
