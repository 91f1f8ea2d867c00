#include "jobs/batch/backoff_jobs.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/durable/retry.hpp"
#include "actors/state/attempt_log.hpp"
#include "jobs/batch/job_story.hpp"

namespace troupe::node {

namespace {

/// Calendars differ by so much although both are right.
constexpr base::Duration calendar_slack = std::chrono::seconds{1};

}  // namespace

void BackoffJobs::add(actors::DeferredValues& values, Job job) {
  job.number = stored_.added++;
  job.kind = stored_.tally.add(job.pause);
  const auto end =
      std::chrono::ceil<std::chrono::milliseconds>(job.pause.retry.not_before.time_since_epoch());
  const std::string key = fmt::format("{}/{:013}-{:012}", folder(), end.count(), job.number);
  const base::Bytes value = base::to_wire(job);
  values.put(key, value);
  const actors::JobPause& pause = job.pause;
  values.put(JobStory::key_of_backoff(incarnation_, job.index, job.number),
             base::to_wire(JobStory{.index = job.index,
                                    .runs = pause.runs,
                                    .attempts = pause.setbacks.attempts,
                                    .why = pause.retry.reason,
                                    .time = pause.retry.not_before,
                                    .pause_key = key,
                                    .is_failing = pause.runs + pause.retry.failures > 0}));
  stored_.first = stored_.count++ == 0 ? key : std::min(stored_.first, key);
  lowest_added_ = lowest_added_.empty() ? key : std::min(lowest_added_, key);
  stored_.largest = std::max(stored_.largest, value.size());
  stored_.longest = std::max(stored_.longest, job.pause.retry.pause);
}

void BackoffJobs::remove(actors::DeferredValues& values, const actors::DeferredValues::Value& value,
                         const Job& job) {
  values.remove(value.key, value.bytes.size());
  values.remove(JobStory::key_of_backoff(incarnation_, job.index, job.number), JobStory::bytes_max);
  stored_.tally.remove(job.kind);
  if (--stored_.count == 0) {
    stored_ = {.added = stored_.added};
  }
}

void BackoffJobs::give_command(Order command, std::optional<std::uint64_t> until) {
  if (stored_.count > 0) {
    command.until = std::min(until.value_or(stored_.added), stored_.added);
    stored_.orders.push_back(std::move(command));
    stored_.unordered.clear();
    has_new_commands_ = true;
  }
}

void BackoffJobs::revoke_cancels() {
  for (Order& command : stored_.orders) {
    if (command.verb == Verb::cancel) {
      command.verb = Verb::renew;
      stored_.unordered.clear();
      has_new_commands_ = true;
    }
  }
}

void BackoffJobs::note_time(base::WallTime now) {
  if (stored_.count > 0 && stored_.orders.empty() &&
      next_time() - now - calendar_slack > stored_.longest) {
    give_command({.verb = Verb::shorten});
  }
}

base::WallTime BackoffJobs::time_in(const std::string& key) {
  constexpr auto latest = std::chrono::floor<std::chrono::milliseconds>(base::Duration::max());
  const std::chrono::milliseconds time{std::stoll(key.substr(key.rfind('/') + 1))};
  return base::WallTime{std::min(time, latest)};
}

base::WallTime BackoffJobs::next_time() const {
  return stored_.count == 0 ? base::StateStore::never_due : time_in(stored_.first);
}

bool BackoffJobs::has_next(base::WallTime now) const {
  return stored_.count > 0 && (!stored_.orders.empty() || next_time() <= now);
}

bool BackoffJobs::may_cancel() const {
  return std::ranges::count(stored_.orders, Verb::cancel, &Order::verb) > 0;
}

actors::DeferredValues::Query BackoffJobs::begin_read(std::size_t jobs) {
  lowest_added_.clear();
  has_new_commands_ = false;
  return {folder(),
          stored_.orders.empty() ? stored_.first : std::max(stored_.first, stored_.unordered), jobs,
          stored_.largest};
}

bool BackoffJobs::take(actors::DeferredValues& values, const Values& found, base::WallTime now,
                       const Leave& leave) {
  if (has_new_commands_) {
    return true;  // the next read begins at the first job, for the new command
  }
  if (!stored_.orders.empty()) {
    take_commanded(values, found, now, leave);
    return true;
  }
  if (found.empty()) {
    return !lowest_added_.empty();
  }
  for (const actors::DeferredValues::Value& value : found) {
    // The read may have missed what was added meanwhile.
    stored_.first = lowest_added_.empty() ? value.key : std::min(value.key, lowest_added_);
    const Job job = base::from_wire<Job>(value.bytes).value();
    if (time_in(value.key) > now || !leave(job, Verb::resume)) {
      break;
    }
    remove(values, value, job);
  }
  return true;
}

void BackoffJobs::take_commanded(actors::DeferredValues& values, const Values& found,
                                 base::WallTime now, const Leave& leave) {
  // Cancels have a pass of their own, or they would wait behind a job that finds no room.
  const bool only_cancels = may_cancel();
  if (found.empty()) {
    std::erase_if(stored_.orders, [&](const Order& command) {
      return !only_cancels || command.verb == Verb::cancel;
    });
    stored_.unordered.clear();
  }
  for (const actors::DeferredValues::Value& value : found) {
    Job job = base::from_wire<Job>(value.bytes).value();
    const std::optional<Verb> verb = stored_.verb_for(job);
    const bool is_shortened = !only_cancels && verb == Verb::shorten;
    const bool leaves = only_cancels ? verb == Verb::cancel : verb && !is_shortened;
    if (leaves && verb && !leave(job, *verb)) {
      return;
    }
    stored_.unordered = value.key + '0';  // behind its parts
    if (leaves) {
      remove(values, value, job);
    } else if (is_shortened && actors::bound_pause(job.pause.retry, now, {})) {
      add(values, job);
      remove(values, value, job);
    }
  }
}

bool BackoffJobs::Order::selects(const Job& job) const {
  const actors::JobPause& pause = job.pause;
  const bool is_failing = pause.runs + pause.retry.failures > 0;
  const auto has_failed_on = [&pause](const std::string& node) {
    const actors::AttemptLog log = actors::AttemptLog::in(pause.setbacks.attempts);
    return log.last_failure() != nullptr && log.last_failure()->node == node;
  };
  return index.value_or(job.index) == job.index && (!only_waiting || !is_failing) &&
         (!narrowing.has_failed || is_failing || !pause.retry.reason.empty()) &&
         narrowing.added_from_ms.value_or(pause.added_ms) <= pause.added_ms &&
         pause.added_ms <= narrowing.added_until_ms.value_or(pause.added_ms) &&
         (narrowing.node.empty() || has_failed_on(narrowing.node)) &&
         actors::has_failure(pause.retry.reason, failure);
}

/// The last one counts. A job that has failed again since is a new one, or a retry would never end.
std::optional<BackoffJobs::Verb> BackoffJobs::Stored::verb_for(const Job& job) const {
  std::optional<Verb> chosen;
  for (const Order& command : orders) {
    // As in the outbox, the end of a backoff takes back neither a cancel nor new attempts.
    const bool stays = command.verb == Verb::resume && chosen && chosen != Verb::shorten;
    if (job.number < command.until && !stays && command.selects(job)) {
      chosen = command.verb;
    }
  }
  return chosen;
}

}  // namespace troupe::node
