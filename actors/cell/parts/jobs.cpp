#include "actors/cell/parts/jobs.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/cell/cell_parts.hpp"
#include "actors/cell/observer.hpp"

namespace troupe::actors {

namespace {

/// An offer keeps its place in the queue so long. The loss of a node ends it earlier.
constexpr base::Duration offer_time = std::chrono::hours{1};
constexpr base::Backoff offer_backoff{.min = std::chrono::milliseconds{20}};
/// About a minute, for a name that was there before to come back.
constexpr std::uint32_t absences_max = 15;
/// A run is lost if so many awaits do not find it, a second apart. A link may be new, and a process
/// that the job has ended gets time to return. A client needs longer to find another node.
constexpr std::uint32_t misses_max = 5;
constexpr std::uint32_t client_misses_max = 15;
constexpr base::Duration miss_interval = std::chrono::seconds{1};
constexpr std::size_t failure_bytes_max = 1'024;
constexpr base::Duration overdue_time = std::chrono::minutes{1};

}  // namespace

Jobs::Jobs(StateKeeper& state) : state_(state), cell_(state.cell()) {}

// What is stored.

Jobs::Job& Jobs::insert(OutboxEntry entry) {
  const std::string to = receiver_key(entry.to);
  Line& line = lines_[to];
  line.to = to;
  ++line.count;
  entry.is_job = true;
  Job& job = jobs_[entry.content.key.serial()];
  job = {std::move(entry), &line};
  return job;
}

void Jobs::load(OutboxEntry entry) {
  Job& job = insert(std::move(entry));
  if (cell_.is_running()) {
    resume(job);
  } else {
    enter(job, Phase::pausing);
  }
}

void Jobs::add(OutboxEntry entry) {
  state_.call_when_stored([this, serial = entry.content.key.serial()] {
    if (const auto job = jobs_.find(serial); job != jobs_.end()) {
      resume(job->second);
    }
  });
  added_.push_back(std::move(entry));
}

Jobs::Entries Jobs::keep_noted() {
  for (OutboxEntry& entry : std::exchange(added_, {})) {
    const Job& job = insert(std::move(entry));
    unsaved_[job.entry.key()] = base::to_wire(job.entry);
  }
  if (const auto serial = std::exchange(ended_, std::nullopt)) {
    Job& job = jobs_.at(*serial);
    unsaved_[job.entry.key()] = {};
    if (--job.line->count == 0) {
      lines_.erase(receiver_key(job.entry.to));
    }
    jobs_.erase(*serial);
    ++unstored_ends_;
  }
  return std::exchange(unsaved_, {});
}

void Jobs::drop_noted() {
  added_.clear();
  ended_.reset();
}

std::vector<OutboxEntry> Jobs::take_all() {
  std::vector<OutboxEntry> all;
  for (auto& [serial, job] : std::exchange(jobs_, {})) {
    all.push_back(std::move(job.entry));
  }
  lines_.clear();
  running_.clear();
  return all;
}

// Steps.

void Jobs::enter(Job& job, Phase phase) {
  const DeliverySerial serial = job.entry.content.key.serial();
  job.line->queued.erase(serial);
  job.line->offered -= job.phase == Phase::offered ? 1 : 0;
  job.line->offered += phase == Phase::offered ? 1 : 0;
  running_.erase(serial);
  if (phase == Phase::running) {
    running_.insert(serial);
  }
  if (phase == Phase::queued) {
    job.line->queued.insert(serial);
  }
  if (!job.line->queued.empty()) {
    changed_lines_.insert(job.line->to);
  }
  job.phase = phase;
  ++job.step;
}

/// For the actor's turn. Does nothing if the job has gone on by then.
std::function<void()> Jobs::in_step(const Job& job, std::function<void(Job&)> function) {
  return [this, serial = job.entry.content.key.serial(), step = job.step,
          function = std::move(function)] {
    if (const auto at = jobs_.find(serial); at != jobs_.end() && at->second.step == step) {
      function(at->second);
    }
    if (!ended_) {
      state_.skip_comparison();
    }
  };
}

OnReply Jobs::expect(const Job& job, void (Jobs::*take)(Job&, Envelope&)) {
  const auto held = std::make_shared<Envelope>();
  const Call call{in_step(job, [this, take, held](Job& same) { (this->*take)(same, *held); })};
  return [&cell = cell_, owner = cell_.id(), held, call](Envelope&& reply) {
    *held = std::move(reply);
    if (cell.exists()) {
      cell.push_control(control_envelope(Control::call, owner, call));
    }
  };
}

void Jobs::begin() {
  for (auto& [to, line] : lines_) {
    line.is_pausing = false;
  }
  for (auto& [serial, job] : jobs_) {
    if (job.phase != Phase::unstored) {
      resume(job);
    }
  }
}

/// Takes the step that follows from the job's entry.
void Jobs::resume(Job& job) {
  const base::Duration pause = job.entry.not_before - cell_.system().clock().wall_now();
  if (job.entry.run != 0) {
    await(job);
  } else if (job.entry.content.is_recalled) {
    enter(job, Phase::pausing);
    (void)cell_.call_later({}, in_step(job, [this](Job& same) {
                             finish(same,
                                    {RunReport::State::refused, "an operator has recalled it"});
                           }));
  } else if (pause > base::Duration{0}) {
    enter(job, Phase::pausing);
    (void)cell_.call_later(pause, in_step(job, [this](Job& same) { enter(same, Phase::queued); }));
  } else {
    enter(job, Phase::queued);
  }
}

// Before a run.

void Jobs::go_on() {
  if (unstored_ends_ >= window_max || !cell_.is_running() || cell_.parts().deferred) {
    return;
  }
  for (const std::string& to : std::exchange(changed_lines_, {})) {
    const auto at = lines_.find(to);
    while (at != lines_.end() && !at->second.is_pausing && !at->second.queued.empty() &&
           at->second.offered < at->second.window) {
      offer(jobs_.at(*at->second.queued.begin()));
    }
  }
  changed_lines_.clear();
}

void Jobs::watch_offers() {
  if (!std::exchange(watches_offers_, true)) {
    (void)cell_.system().timers().add(cell_.system().clock().now() + overdue_time,
                                      cell_.in_turn([this] { note_overdue_offers(); }));
  }
}

void Jobs::note_overdue_offers() {
  watches_offers_ = false;
  for (const auto& [to, line] : lines_) {
    if (line.offered == 0) {
      continue;
    }
    watch_offers();
    if (cell_.system().clock().now() - line.served_at >= overdue_time) {
      cell_.system().observer().note_delivery(
          cell_, to, line.offered_type,
          "no worker has begun a job for a minute; waiting: " + std::to_string(line.count));
    }
  }
}

void Jobs::offer(Job& job) {
  if (job.line->offered == 0) {
    job.line->served_at = cell_.system().clock().coarse_now();
    job.line->offered_type = job.entry.type;
    watch_offers();
  }
  enter(job, Phase::offered);
  send_request(job.entry.to, request_of(JobOffer{job.entry.content, cell_.ref()}, cell_.id()),
               offer_time, expect(job, &Jobs::on_offer_ended));
}

/// No worker has asked to begin it.
void Jobs::on_offer_ended(Job& job, Envelope& reply) {
  const AskError error = reply->kind == BlockKind::reply
                             ? AskError{.reason = "its worker could not reach the sender"}
                             : detail::error_of(reply);
  Line& line = *job.line;
  if (error.outcome == base::Outcome::no_such_actor &&
      (!job.entry.may_have_arrived || line.failures >= absences_max)) {
    finish(job, {RunReport::State::refused, "no actor has this name"});
    return;
  }
  if (error.outcome == base::Outcome::stopped && error.kind == AskError::Kind::not_run &&
      job.entry.to.address().name.empty()) {
    finish(job, {RunReport::State::refused, error.reason});
    return;
  }
  job.entry.may_have_arrived = true;
  enter(job, Phase::queued);
  line.failure = std::string{to_string(error.outcome)} + ": " + error.reason;
  if (!std::exchange(line.is_pausing, true)) {
    cell_.system().observer().note_delivery(cell_, line.to, job.entry.type, line.failure);
    line.window = std::max(line.window / 2, window_min);
    (void)cell_.call_later(offer_backoff.delay(++line.failures, cell_.random()),
                           [this, to = line.to] {
                             if (const auto rested = lines_.find(to); rested != lines_.end()) {
                               rested->second.is_pausing = false;
                               changed_lines_.insert(to);
                             }
                           });
  }
}

void Jobs::permit(const RunStep& step, ReplyRight worker) {
  const auto at = jobs_.find(step.job);
  if (at == jobs_.end() ||
      (at->second.phase != Phase::offered && at->second.phase != Phase::queued)) {
    worker.fail({AskError::Kind::not_run, base::Outcome::cancelled, "the job does not wait"});
    return;
  }
  Job& job = at->second;
  job.line->window = std::min(job.line->window + 1, window_max);
  job.line->failures = 0;
  job.line->served_at = cell_.system().clock().coarse_now();
  job.line->failure.clear();
  job.misses = 0;
  job.entry.may_have_arrived = true;
  job.entry.runner = step.runner;
  job.entry.run = step.run;
  ++job.entry.runs;
  unsaved_[job.entry.key()] = base::to_wire(job.entry);
  const auto agree = [held = std::make_shared<ReplyRight>(std::move(worker))] {
    held->send(Envelope::of(BlockKind::reply, message_type<Done>, Done{}));
  };
  // Without a limit, an attempt that a death forgets breaks no promise.
  job.entry.content.attempts > 0 ? state_.call_when_stored(agree) : ActorCell::call_outside(agree);
  await(job);
  state_.save_entries();
}

// During a run, and after it.

bool Jobs::has_run_here() const {
  return std::ranges::any_of(running_, [this](const DeliverySerial& serial) {
    const AnyRef& runner = jobs_.at(serial).entry.runner;
    return runner && runner.sink()->reached_here(runner.id());
  });
}

void Jobs::await(Job& job) {
  enter(job, Phase::running);
  send_request(job.entry.runner, request_of(RunStep{RunStep::Verb::await, job.entry.run}),
               2 * RunBook::await_time, expect(job, &Jobs::on_report));
}

void Jobs::on_report(Job& job, Envelope& reply) {
  using State = RunReport::State;
  RunReport report{State::unknown, "its worker was lost"};
  if (reply->kind == BlockKind::reply) {
    report = value_in<RunReport>(*reply).value_or(report);
  } else if (const AskError error = detail::error_of(reply);
             error.outcome == base::Outcome::refused) {
    report.why = error.reason;  // such as a reply that is too large for the link
  }
  const StoredDelivery& content = job.entry.content;
  const bool has_client = !job.entry.runner.address().name.empty();
  if (report.state == State::running) {
    job.misses = 0;
    await(job);
  } else if (report.state == State::replied && content.wants_reply && !content.is_recalled &&
             cell_.type().replied(content.type_id) == nullptr) {
    job.entry.failure = "its reply waits for a program with a handler of Replied";
    (void)cell_.call_later(RunBook::await_time, in_step(job, [this](Job& same) { await(same); }));
  } else if (report.state == State::replied || report.state == State::refused) {
    finish(job, report);
  } else if (report.state != State::unknown) {
    try_again(job, report);
  } else if (++job.misses <= (has_client ? client_misses_max : misses_max)) {
    (void)cell_.call_later(miss_interval, in_step(job, [this](Job& same) { await(same); }));
  } else {
    try_again(job, {State::failed, report.why.empty() ? "its worker was lost" : report.why});
  }
}

void Jobs::try_again(Job& job, const RunReport& report) {
  OutboxEntry& entry = job.entry;
  cell_.system().observer().note_delivery(cell_, job.line->to, entry.type, report.why);
  const bool has_begun = report.state == RunReport::State::failed;
  if (has_begun && entry.content.attempts != 0 && entry.runs >= entry.content.attempts) {
    finish(job, {report.state, attempts_used_text(entry.runs) + ": " + report.why});
    return;
  }
  forget_run_when_stored(job);
  entry.runs -= has_begun ? 0 : 1;
  entry.runner = {};
  entry.run = 0;
  entry.failure = report.why.substr(0, failure_bytes_max);
  entry.not_before = cell_.system().clock().wall_now() +
                     (has_begun ? entry.backoff_after_failure().delay(entry.runs, cell_.random())
                                : offer_backoff.delay(++job.false_starts, cell_.random()));
  unsaved_[entry.key()] = base::to_wire(entry);
  resume(job);
}

/// Tells the actor. If its handler crashes, the job stays, and begin() asks for the report again.
void Jobs::finish(Job& job, const RunReport& report) {
  const OutboxEntry& entry = job.entry;
  const bool has_reply = report.state == RunReport::State::replied;
  enter(job, Phase::pausing);
  if ((!has_reply || entry.content.wants_reply) && !cell_.has_object()) {
    cell_.wake_up();
    return;
  }
  ended_ = entry.content.key.serial();
  forget_run_when_stored(job);
  state_.call_when_stored([this] { --unstored_ends_; });
  std::string why = report.why;
  if (has_reply) {
    const auto told = cell_.tell_replied(entry.to, entry.content, report.reply);
    if (told.ok()) {
      return;
    }
    why = told.error().context;
  }
  cell_.tell_undelivered({entry.to, why, entry.content, cell_.decode_context()});
}

void Jobs::forget_run_when_stored(const Job& job) {
  if (job.entry.run != 0) {
    state_.call_when_stored([runner = job.entry.runner, run = job.entry.run] {
      send_request(runner, request_of(RunStep{RunStep::Verb::forget, run}), RunBook::await_time,
                   [](Envelope&&) {});
    });
  }
}

// For operators.

const Jobs::Job* Jobs::worst_of(const Line& line) const {
  const auto failures = [](const Job& job) {
    return job.entry.runs - (job.entry.run != 0 ? 1 : 0);
  };
  const Job* worst = nullptr;
  for (const auto& [serial, job] : jobs_) {
    if (job.line == &line && (worst == nullptr || failures(job) > failures(*worst))) {
      worst = &job;
    }
  }
  return worst;
}

OutboxStatus Jobs::status_of(const std::string& to, const Line& line) const {
  const OutboxEntry& entry = worst_of(line)->entry;
  const base::WallTime added{std::chrono::milliseconds{entry.added_ms}};
  const auto running = std::ranges::count_if(jobs_, [&](const auto& job) {
    return job.second.line == &line && job.second.entry.run != 0;
  });
  return {.to = to,
          .count = line.count,
          .message = entry.type,
          .age = std::max(cell_.system().clock().wall_now() - added, base::Duration{0}),
          .failures = std::max(entry.runs - (entry.run != 0 ? 1 : 0), line.failures),
          .failure = line.failure.empty() ? entry.failure : line.failure,
          .is_recalled = entry.content.is_recalled,
          .running = static_cast<std::size_t>(running)};
}

std::vector<OutboxStatus> Jobs::status() const {
  constexpr std::size_t receivers_max = 20;
  std::vector<OutboxStatus> all;
  for (auto line = lines_.begin(); line != lines_.end() && all.size() < receivers_max; ++line) {
    all.push_back(status_of(line->first, line->second));
  }
  return all;
}

std::optional<OutboxStatus> Jobs::recall(const std::string& to) {
  const auto line = lines_.find(to);
  if (line == lines_.end()) {
    return std::nullopt;
  }
  Job& job = jobs_.at(worst_of(line->second)->entry.content.key.serial());
  job.entry.content.is_recalled = true;
  unsaved_[job.entry.key()] = base::to_wire(job.entry);
  resume(job);
  return status_of(to, line->second);
}

}  // namespace troupe::actors
