#include "actors/durable/jobs.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/ask.hpp"

namespace troupe::actors {

namespace {

/// An offer keeps its place in the queue so long. The loss of a node ends it earlier.
constexpr base::Duration offer_time = std::chrono::hours{1};
/// About a minute, for a name that was there before to come back.
constexpr std::uint32_t absences_max = 15;
/// A run is lost if so many awaits do not find it, a second apart. A link may be new, and a process
/// that the job has ended gets time to return. A client needs longer to find another node.
constexpr std::uint32_t misses_max = 5;
constexpr std::uint32_t client_misses_max = 15;
constexpr base::Duration miss_interval = std::chrono::seconds{1};
constexpr base::Duration overdue_time = std::chrono::minutes{1};

}  // namespace

void Jobs::add(OutboxItem& item) {
  const std::string to = receiver_key(item.entry.to);
  Queue& queue = queues_[to];
  queue.to = to;
  ++queue.count;
  item.entry.is_job = true;
  jobs_.emplace_hint(jobs_.end(), item.key(), Job{&item, &queue});
}

void Jobs::on_ended(const OutboxItem& item) {
  forget_run_when_stored(item.entry);
  ++unstored_ends_;
  context_.committer.call_when_stored([this] { --unstored_ends_; });
  Queue& queue = *jobs_.extract(item.key()).mapped().queue;
  if (--queue.count == 0) {
    queues_.erase(std::string{queue.to});
  }
}

// Steps.

void Jobs::enter(Job& job, Phase phase) {
  const Key key = job.item->key();
  job.queue->waiting.erase(key);
  job.queue->offered -= job.phase == Phase::offered ? 1 : 0;
  job.queue->offered += phase == Phase::offered ? 1 : 0;
  running_.erase(key);
  if (phase == Phase::running) {
    running_.insert(key);
  }
  if (phase == Phase::waiting) {
    job.queue->waiting.insert(key);
  }
  if (!job.queue->waiting.empty()) {
    changed_queues_.insert(job.queue->to);
  }
  job.phase = phase;
  ++job.step;
}

/// For the actor's turn. Does nothing if the job has gone on by then.
std::function<void()> Jobs::in_step(const Job& job, std::function<void(Job&)> function) {
  return [this, key = job.item->key(), step = job.step, function = std::move(function)] {
    if (const auto at = jobs_.find(key); at != jobs_.end() && at->second.step == step) {
      function(at->second);
    }
    if (!entries_.has_ended()) {
      context_.committer.skip_comparison();
    }
  };
}

void Jobs::after(base::Duration delay, const Job& job, std::function<void(Job&)> function) {
  context_.owner.set_timer(delay, InTurn::while_running, in_step(job, std::move(function)));
}

OnReply Jobs::expect(const Job& job, void (Jobs::*take)(Job&, Envelope&)) {
  const auto held = std::make_shared<Envelope>();
  return [port = context_.owner.port(), held, call = in_step(job, [this, take, held](Job& same) {
                                                (this->*take)(same, *held);
                                              })](Envelope&& reply) {
    *held = std::move(reply);
    port.post(InTurn::while_running, call);
  };
}

void Jobs::begin() {
  for (auto& [key, job] : jobs_) {
    if (job.item->is_stored) {
      resume(job);
    }
  }
}

void Jobs::resume(const OutboxItem& item) {
  resume(jobs_.at(item.key()));
}

void Jobs::resume(Job& job) {
  const OutboxEntry& entry = job.item->entry;
  if (const base::Duration pause = entries_.pause_left(*job.item); pause > base::Duration{}) {
    enter(job, Phase::pausing);
    after(pause, job, [this](Job& same) { resume(same); });
  } else if (entry.run != 0) {
    await(job);
  } else if (entry.content.is_recalled) {
    enter(job, Phase::pausing);
    after({}, job, [this](Job& same) {
      finish(same, {RunReport::State::refused, "an operator has recalled it"});
    });
  } else {
    enter(job, Phase::waiting);
  }
}

// Before a run.

void Jobs::go_on() {
  if (changed_queues_.empty() || unstored_ends_ >= window_max || !context_.owner.is_running() ||
      context_.owner.is_leaving()) {
    return;
  }
  for (const std::string& to : std::exchange(changed_queues_, {})) {
    const auto at = queues_.find(to);
    while (at != queues_.end() && !at->second.is_pausing && !at->second.waiting.empty() &&
           at->second.offered < at->second.window) {
      offer(jobs_.at(*at->second.waiting.begin()));
    }
  }
  changed_queues_.clear();
}

void Jobs::watch_offers() {
  if (!std::exchange(watches_offers_, true)) {
    context_.owner.set_timer(overdue_time, InTurn::always, [this] { note_overdue_offers(); });
  }
}

void Jobs::note_overdue_offers() {
  watches_offers_ = false;
  for (const auto& [to, queue] : queues_) {
    if (queue.offered == 0) {
      continue;
    }
    watch_offers();
    if (context_.owner.clock().now() - queue.served_at >= overdue_time) {
      context_.owner.note_failed_delivery(
          to, queue.offered_type,
          "no worker has begun a job for a minute; waiting: " + std::to_string(queue.count));
    }
  }
}

void Jobs::offer(Job& job) {
  WorkOwner& owner = context_.owner;
  const OutboxEntry& entry = job.item->entry;
  if (job.queue->offered == 0) {
    job.queue->served_at = owner.clock().coarse_now();
    job.queue->offered_type = entry.type;
    watch_offers();
  }
  enter(job, Phase::offered);
  owner.request(entry.to, request_of(JobOffer{entry.content, owner.ref()}, owner.id()), offer_time,
                expect(job, &Jobs::on_offer_ended));
}

/// No worker has asked to begin it.
void Jobs::on_offer_ended(Job& job, Envelope& reply) {
  const AskError error = reply->kind == BlockKind::reply
                             ? AskError{.reason = "its worker could not reach the sender"}
                             : detail::error_of(reply);
  OutboxEntry& entry = job.item->entry;
  Queue& queue = *job.queue;
  if (error.outcome == base::Outcome::no_such_actor &&
      (!entry.may_have_arrived || queue.failures >= absences_max)) {
    finish(job, {RunReport::State::refused, "no actor has this name"});
    return;
  }
  if (error.outcome == base::Outcome::stopped && error.kind == AskError::Kind::not_run &&
      entry.to.address().name.empty()) {
    finish(job, {RunReport::State::refused, error.reason});
    return;
  }
  entry.may_have_arrived = true;
  enter(job, Phase::waiting);
  queue.failure = std::string{to_string(error.outcome)} + ": " + error.reason;
  if (std::exchange(queue.is_pausing, true)) {
    return;
  }
  // The receiver has failed, and not this job. So all of them pause.
  WorkOwner& owner = context_.owner;
  owner.note_failed_delivery(queue.to, entry.type, queue.failure);
  queue.window = std::max(queue.window / 2, window_min);
  owner.set_timer(backoff_after(FailureKind::not_begun).delay(++queue.failures, owner.random()),
                  InTurn::while_running, [this, to = queue.to] {
                    if (const auto rested = queues_.find(to); rested != queues_.end()) {
                      rested->second.is_pausing = false;
                      changed_queues_.insert(to);
                    }
                  });
}

void Jobs::permit(const RunStep& step, ReplyRight worker) {
  const auto at = jobs_.lower_bound({step.job, 0});
  if (at == jobs_.end() || at->first.first != step.job ||
      (at->second.phase != Phase::offered && at->second.phase != Phase::waiting)) {
    worker.fail({AskError::Kind::not_run, base::Outcome::cancelled, "the job does not wait"});
    return;
  }
  Job& job = at->second;
  OutboxEntry& entry = job.item->entry;
  job.queue->window = std::min(job.queue->window + 1, window_max);
  job.queue->failures = 0;
  job.queue->served_at = context_.owner.clock().coarse_now();
  job.queue->failure.clear();
  job.misses = 0;
  entry.may_have_arrived = true;
  entry.runner = step.runner;
  entry.run = step.run;
  ++entry.runs;
  entries_.note_change(*job.item);
  const auto agree = [held = std::make_shared<ReplyRight>(std::move(worker))] {
    held->send(Envelope::of(BlockKind::reply, message_type<Done>, Done{}));
  };
  // Without a limit, an attempt that a death forgets breaks no promise.
  entry.content.attempts > 0 ? context_.committer.call_when_stored(agree)
                             : context_.owner.call_outside(agree);
  await(job);
  context_.committer.save_entries();
}

// During a run, and after it.

bool Jobs::has_run_here() const {
  return std::ranges::any_of(running_, [this](const Key& key) {
    const AnyRef& runner = jobs_.at(key).item->entry.runner;
    return runner && runner.sink()->reached_here(runner.id());
  });
}

void Jobs::await(Job& job) {
  const OutboxEntry& entry = job.item->entry;
  enter(job, Phase::running);
  context_.owner.request(entry.runner, request_of(RunStep{RunStep::Verb::await, entry.run}),
                         2 * run_await_time, expect(job, &Jobs::on_report));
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
  const bool has_client = !job.item->entry.runner.address().name.empty();
  if (report.state == State::running) {
    job.misses = 0;
    await(job);
  } else if (report.state == State::replied || report.state == State::refused) {
    finish(job, report);
  } else if (report.state != State::unknown) {
    try_again(job, report);
  } else if (++job.misses <= (has_client ? client_misses_max : misses_max)) {
    after(miss_interval, job, [this](Job& same) { await(same); });
  } else {
    try_again(job, {State::failed, report.why.empty() ? "its worker was lost" : report.why});
  }
}

void Jobs::try_again(Job& job, const RunReport& report) {
  OutboxEntry& entry = job.item->entry;
  const bool has_begun = report.state == RunReport::State::failed;
  if (has_begun && entry.content.attempts != 0 && entry.runs >= entry.content.attempts) {
    context_.owner.note_failed_delivery(job.queue->to, entry.type, report.why);
    finish(job, {report.state, attempts_used_text(entry.runs) + ": " + report.why});
    return;
  }
  forget_run_when_stored(entry);
  entry.runs -= has_begun ? 0 : 1;
  entry.runner = {};
  entry.run = 0;
  entries_.fail(*job.item, has_begun ? FailureKind::attempt : FailureKind::not_begun, report.why);
  resume(job);
}

/// Tells the actor. If its handler throws, the job stays, and its report is asked for again.
void Jobs::finish(Job& job, const RunReport& report) {
  OutboxItem& item = *job.item;
  const bool has_reply = report.state == RunReport::State::replied;
  enter(job, Phase::pausing);
  if (has_reply && !item.entry.content.wants_reply) {
    on_ended(item);
    entries_.remove(item);
    return;
  }
  switch (entries_.end(item, {has_reply, report.reply, report.why})) {
    case OutboxEntries::Told::needs_object:
      after({}, job, [this, report](Job& same) { finish(same, report); });
      return;
    case OutboxEntries::Told::needs_program: resume(job); return;
    case OutboxEntries::Told::yes: return;
  }
}

/// The runner keeps its report until then, for a sender that dies first (G19).
void Jobs::forget_run_when_stored(const OutboxEntry& entry) {
  if (entry.run != 0) {
    context_.committer.call_when_stored([this, runner = entry.runner, run = entry.run] {
      context_.owner.request(runner, request_of(RunStep{RunStep::Verb::forget, run}),
                             run_await_time, [](Envelope&&) {});
    });
  }
}

// For operators.

OutboxItem* Jobs::worst_for(const std::string& to) const {
  const auto queue = queues_.find(to);
  // A second recall is for another job, unless the first one has met a notice that fails.
  const auto rank = [](const OutboxEntry& entry) {
    return std::pair{!entry.content.is_recalled || entry.notice.kind != entry.notice.recalled,
                     entry.failure_count()};
  };
  OutboxItem* worst = nullptr;
  for (const auto& [key, job] : jobs_) {
    if (queue != queues_.end() && job.queue == &queue->second && job.item->is_stored &&
        (worst == nullptr || rank(job.item->entry) > rank(worst->entry))) {
      worst = job.item;
    }
  }
  return worst;
}

void Jobs::describe_offers(WaitingWork& work) const {
  for (const auto& [to, queue] : queues_) {
    work.note_failed_offers(to, queue.failures, queue.failure);
  }
}

}  // namespace troupe::actors
