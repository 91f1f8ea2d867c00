#include "actors/durable/jobs.hpp"

#include <algorithm>
#include <memory>
#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/sender_wait.hpp"
#include "actors/durable/setbacks.hpp"
#include "actors/request/coded_reason.hpp"

namespace troupe::actors {

namespace {

/// An offer keeps its place in the queue so long. The loss of a node ends it earlier.
constexpr base::Duration offer_time = std::chrono::hours{1};
/// About a minute, for a name that was there before to come back.
constexpr std::uint32_t absences_max = 15;
constexpr std::uint32_t own_pauses_max = 4;
/// A run is lost if so many awaits find it gone, a second apart. A link may be new, and a process
/// that the job has ended gets time to return. A client needs longer to find another node.
constexpr std::uint32_t misses_max = 5;
constexpr std::uint32_t client_misses_max = 15;
constexpr base::Duration miss_interval = std::chrono::seconds{1};

/// So long a sender stays awake for a free worker to answer its offer.
constexpr base::Duration offer_answer_time = std::chrono::milliseconds{250};
/// From so many ends on their way to the store, no job is offered.
constexpr std::size_t unstored_ends_max = 512;

/// With so many jobs that wait, a batch's rate counts, and not the time of one result. With so many
/// ends on their way, a commit is worth its cost.
constexpr std::size_t full_commit_jobs = 64;

/// The calendar may jump, and timers do not follow it.
constexpr base::Duration deadline_look_max = std::chrono::minutes{1};

using Reason = Undelivered::Reason;

/// Offers expire together, because each expiry looks at all open requests of the node.
base::Duration offer_timeout(base::TimePoint now) {
  return offer_time - now.time_since_epoch() % std::chrono::minutes{1};
}

/// Whether an await has failed although the runner may be well: a link is slow or full, or the
/// runner's name has no holder while the store is away.
bool is_delay(const AskError& error) {
  return error.outcome == base::Outcome::expired || error.outcome == base::Outcome::mailbox_full ||
         (error.outcome == base::Outcome::refused && error.code == base::Errc::unavailable);
}

/// A program that lacks a message knows only its number.
std::string with_message_name(std::string text, const OutboxEntry& entry) {
  if (text.empty()) {
    return text;
  }
  const std::string number = "'#" + std::to_string(entry.content.type_id) + "'";
  if (const std::size_t at = text.find(number); at != std::string::npos) {
    text.replace(at, number.size(), "'" + entry.type + "'");
  }
  return text;
}

}  // namespace

Jobs::Jobs(const WorkContext& context, OutboxEntries& entries)
    : context_(context),
      entries_(entries),
      results_(context, base::TransitBudget::Use::results, [this] { permit_waiting_workers(); }) {}

void Jobs::add(OutboxItem& item) {
  const std::string to = receiver_key(item.entry.to);
  Queue& queue = queues_[to];
  queue.to = to;
  ++queue.count;
  TROUPE_CHECK(item.entry.is_job, "deliveries have a protocol of their own");
  count_history(jobs_.emplace_hint(jobs_.end(), item.key(), Job{&item, &queue})->second);
  if (item.entry.start_by != base::WallTime{}) {
    deadlines_.emplace(item.entry.start_by, item.key());
  }
}

void Jobs::on_ended(const OutboxItem& item) {
  forget_run_when_stored(item.entry);
  can_save_wait_ = can_wait_for_store(item);
  const std::size_t weight = 1 + std::exchange(reply_bytes_, 0) / LargeBody::inline_bytes_max;
  unstored_ends_ += weight;
  deadlines_.erase({item.entry.start_by, item.key()});
  const auto ended = jobs_.extract(item.key());
  Job& job = ended.mapped();
  if (job.result) {
    context_.committer.call_when_stored([booked = std::move(job.result)] {});
  }
  context_.committer.call_when_stored([this, weight] { unstored_ends_ -= weight; });
  cancel_timer(job);
  set_details(job, nullptr);
  load_.history_bytes -= job.history_bytes;
  if (!job.is_fresh) {
    --load_.used;
    load_.used_bytes -= item.entry.content.body.size();
  }
  load_.paused -= job.has_paused ? 1 : 0;
  Queue& queue = *job.queue;
  if (--queue.count == 0) {
    queues_.erase(std::string{queue.to});
  }
}

/// Only for a batch. Any other sender may have askers, whose replies wait for the same save.
bool Jobs::can_wait_for_store(const OutboxItem& item) const {
  return item.entry.terms.tag != 0 && !item.is_large() &&
         jobs_.size() - load_.used >= full_commit_jobs && unstored_ends_ < full_commit_jobs;
}

// Steps.

Jobs::Job* Jobs::find(DeliverySerial serial) {
  const auto at = jobs_.lower_bound({serial, 0});
  return at != jobs_.end() && at->first.first == serial ? &at->second : nullptr;
}

void Jobs::enter(Job& job, Activity activity) {
  const Key key = job.item->key();
  const int priority = job.item->entry.terms.priority;
  job.queue->waiting.erase({-priority, key});
  if (activity == Activity::offered) {
    ++job.queue->offered[priority];
  }
  if (job.activity == Activity::offered && --job.queue->offered[priority] == 0) {
    job.queue->offered.erase(priority);
  }
  running_.erase(key);
  if (activity == Activity::awaited) {
    running_.insert(key);
  }
  if (activity == Activity::queued) {
    job.queue->waiting.emplace(-priority, key);
  }
  if (!job.queue->waiting.empty()) {
    changed_queues_.insert(job.queue->to);
  }
  job.activity = activity;
  job.is_explained = false;
  ++job.step;
  cancel_timer(job);
}

void Jobs::cancel_timer(Job& job) {
  if (job.timer != 0) {
    context_.owner.cancel_timer(std::exchange(job.timer, 0));
  }
}

/// A job that runs or pauses takes no place in its sender's window.
void Jobs::note_use(Job& job) {
  if (std::exchange(job.is_fresh, false)) {
    ++load_.used;
    load_.used_bytes += job.item->entry.content.body.size();
  }
}

std::function<bool()> Jobs::is_in_step(const Job& job) const {
  return [this, key = job.item->key(), step = job.step] {
    const auto at = jobs_.find(key);
    return at != jobs_.end() && at->second.step == step;
  };
}

/// In the actor's turn. Does nothing if the job has gone on since that step.
template <class Function>
void Jobs::call_in_step(const Key& key, std::uint64_t step, const Function& function) {
  if (const auto at = jobs_.find(key); at != jobs_.end() && at->second.step == step) {
    function(at->second);
  }
  if (!entries_.has_ended()) {
    context_.committer.skip_comparison();
  }
}

std::function<void()> Jobs::in_step(const Job& job, std::function<void(Job&)> function) {
  return [this, key = job.item->key(), step = job.step, function = std::move(function)] {
    call_in_step(key, step, function);
  };
}

void Jobs::after(base::Duration delay, Job& job, std::function<void(Job&)> function) {
  cancel_timer(job);
  job.timer =
      context_.owner.set_timer(delay, InTurn::while_running, in_step(job, std::move(function)));
}

OnReply Jobs::expect(const Job& job, void (Jobs::*take)(Job&, Envelope&)) {
  return [this, take, port = context_.owner.port(), key = job.item->key(),
          step = job.step](Envelope&& reply) {
    port.post(InTurn::while_running,
              [this, take, key, step, held = make_shared_block<Envelope>(std::move(reply))] {
                call_in_step(key, step, [&](Job& same) { (this->*take)(same, *held); });
              });
  };
}

void Jobs::begin() {
  for (auto& [key, job] : jobs_) {
    if (job.item->is_stored()) {
      resume(job);
    }
  }
}

/// An offer runs nothing, and the permit of a job with limited attempts waits for the store anyway.
/// So a job that the death of this node takes back never begins (G15). A free worker asks so soon
/// that the job and its first attempt mostly share a commit. Many jobs share their commits anyway.
void Jobs::offer_early(const OutboxItem& item) {
  const OutboxEntry& entry = item.entry;
  // end_late_jobs() passes over a job that is not stored, so none with a deadline leaves early.
  if (jobs_.size() == 1 && entry.terms.tag != 0 && entry.content.attempts > 0 && !item.is_large() &&
      entry.start_by == base::WallTime{}) {
    Job& job = jobs_.at(item.key());
    job.is_offered_unstored = true;
    resume(job);
  }
}

void Jobs::resume(const OutboxItem& item) {
  Job& job = jobs_.at(item.key());
  // One that was offered early is on its way, unless it was cancelled meanwhile.
  if (!std::exchange(job.is_offered_unstored, false) || job.activity == Activity::held ||
      item.entry.content.is_recalled) {
    resume(job);
  }
}

void Jobs::hold(const OutboxItem& item) {
  enter(jobs_.at(item.key()), Activity::held);
}

void Jobs::resume(Job& job) {
  OutboxEntry& entry = job.item->entry;
  job.result.reset();
  const bool is_late = has_missed_start(entry);
  watch_deadlines();
  const base::Duration pause = entries_.pause_left(*job.item);
  if (pause == base::Duration{} && is_scheduled(entry)) {
    entry.retry = {};
    entries_.count(*job.item);
  }
  // The pause after a notice that has failed holds for a late job too.
  if (pause > base::Duration{} && (!is_late || phase_of(entry) == WorkPhase::notice_fails)) {
    enter(job, Activity::held);
    note_use(job);
    load_.paused += std::exchange(job.has_paused, true) ? 0 : 1;
    after(pause, job, [this](Job& same) { resume(same); });
  } else if (has_run(entry)) {
    await(job);
  } else if (entry.content.is_recalled) {
    finish_soon(job, cancelled_end(entry));
  } else if (is_late) {
    finish_soon(job, not_started_end());
  } else if (entry.setbacks.stopped.size() >= left_handlers_max) {
    await_left_handlers(job);
  } else {
    enter(job, Activity::queued);
  }
}

/// Each notice needs a commit of its own.
void Jobs::finish_soon(Job& job, DeliveryEnd end) {
  enter(job, Activity::held);
  context_.owner.port().post(
      InTurn::while_running,
      in_step(job, [this, end = std::move(end)](Job& same) { finish(same, end); }));
}

bool Jobs::has_missed_start(const OutboxEntry& entry) const {
  return entry.start_by != base::WallTime{} && !has_run(entry) &&
         entry.start_by <= context_.owner.clock().wall_now();
}

void Jobs::watch_deadlines() {
  if (deadlines_.empty() || deadlines_.begin()->first >= deadline_timer_at_) {
    return;
  }
  WorkOwner& owner = context_.owner;
  if (deadline_timer_ != 0) {
    owner.cancel_timer(deadline_timer_);
  }
  const base::WallTime now = owner.clock().wall_now();
  deadline_timer_at_ = deadlines_.begin()->first;
  deadline_timer_ =
      owner.set_timer(std::min(std::max(deadline_timer_at_, now) - now, deadline_look_max),
                      InTurn::while_running, [this] { end_late_jobs(); });
}

void Jobs::end_late_jobs() {
  deadline_timer_ = 0;
  deadline_timer_at_ = base::WallTime::max();
  const base::WallTime now = context_.owner.clock().wall_now();
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    Job& job = jobs_.at(deadlines_.extract(deadlines_.begin()).value().second);
    // Each of the others passes resume() again before it can begin.
    if (job.item->is_stored() && !has_run(job.item->entry)) {
      resume(job);
    }
  }
  watch_deadlines();
  context_.committer.skip_comparison();
}

/// Each further attempt would cost another thread, until its workers have none (G20).
void Jobs::await_left_handlers(Job& job) {
  enter(job, Activity::held);
  note_use(job);
  const auto returned = std::make_shared<std::vector<std::uint64_t>>();
  const auto go_on = in_step(job, [this, returned](Job& same) {
    OutboxEntry& entry = same.item->entry;
    if (returned->empty()) {
      if (std::string why = left_handlers_text(entry); entry.retry.reason != why) {
        entries_.tell_failure(entry, why);
        entry.retry.reason = std::move(why);
        entries_.note_change(*same.item);
      }
      after(miss_interval, same, [this](Job& again) { resume(again); });
      return;
    }
    std::erase_if(entry.setbacks.stopped, [&](const JobSetbacks::StoppedRun& stopped) {
      return std::ranges::count(*returned, stopped.run) != 0;
    });
    entry.retry.reason = timed_out_text(entry.terms.timeout);
    entries_.note_change(*same.item);
    resume(same);
  });
  find_returned_handlers(
      context_.owner, job.item->entry.setbacks,
      [port = context_.owner.port(), returned, go_on](std::vector<std::uint64_t> runs) {
        *returned = std::move(runs);
        port.post(InTurn::while_running, go_on);
      });
}

// Before a run.

void Jobs::go_on() {
  if (changed_queues_.empty() || unstored_ends_ >= unstored_ends_max || entries_.is_paused() ||
      !context_.owner.is_running() || context_.owner.is_leaving()) {
    return;
  }
  for (const std::string& to : std::exchange(changed_queues_, {})) {
    const auto at = queues_.find(to);
    while (at != queues_.end() && may_offer(at->second)) {
      offer(jobs_.at(at->second.waiting.begin()->second));
    }
  }
  changed_queues_.clear();
}

void Jobs::set_paused(bool is_paused) {
  if (is_paused == entries_.is_paused()) {
    return;
  }
  entries_.set_paused(is_paused);
  if (is_paused) {
    withdraw();
  }
  for (auto& [key, job] : jobs_) {
    if (job.activity == Activity::offered || job.activity == Activity::queued) {
      enter(job, Activity::queued);
    }
  }
}

/// Offers of a lower priority do not count, so an urgent job passes a full window.
std::size_t Jobs::offers_ahead(const Queue& queue) {
  const int priority = -queue.waiting.begin()->first;
  std::size_t ahead = 0;
  for (auto at = queue.offered.begin(); at != queue.offered.end() && at->first >= priority; ++at) {
    ahead += at->second;
  }
  return ahead;
}

bool Jobs::may_offer(const Queue& queue) const {
  return queue.pause == 0 && !queue.waiting.empty() && offers_ahead(queue) < queue.window &&
         (running_max_ == 0 || running_.size() + offers_ahead(queue) < running_max_);
}

void Jobs::offer(Job& job) {
  WorkOwner& owner = context_.owner;
  const OutboxEntry& entry = job.item->entry;
  enter(job, Activity::offered);
  job.offered_at = owner.clock().now();
  Envelope request =
      request_of(JobOffer{.job = entry.content,
                          .sender = owner.ref(),
                          .terms = entry.terms,
                          .attempt = next_attempt(entry),
                          .receiver = job.queue->to,
                          .message = entry.type,
                          .failed_at = entry.setbacks.failed_at,
                          .losses = entry.setbacks.was_lost ? entry.setbacks.losses : 0},
                 owner.id());
  if (entry.trace) {
    add_trace(request, entry.trace, owner.clock());
  }
  owner.request(entry.to, std::move(request), offer_timeout(job.offered_at),
                expect(job, &Jobs::on_offer_ended));
}

/// No worker has asked to begin it.
void Jobs::on_offer_ended(Job& job, Envelope& reply) {
  const AskError error = reply->kind == BlockKind::reply
                             ? AskError{.outcome = base::Outcome::accepted,
                                        .reason = "its worker could not reach the sender"}
                             : detail::error_of(reply);
  OutboxEntry& entry = job.item->entry;
  Queue& queue = *job.queue;
  const bool is_absent = error.outcome == base::Outcome::no_such_actor;
  // A sender that knows the receiver's class waits for its first node, however long that takes.
  const bool waits_for_name = entry.content.is_expected || entry.terms.tag != 0;
  if (is_absent && !waits_for_name && (!entry.may_have_arrived || queue.failures >= absences_max)) {
    finish(job, {.why = "no actor has this name", .reason = Reason::no_receiver});
    return;
  }
  if (error.outcome == base::Outcome::stopped && error.kind == AskError::Kind::not_run &&
      entry.to.address().name.empty()) {
    finish(job, {.why = error.reason, .reason = Reason::no_receiver});
    return;
  }
  entry.may_have_arrived = true;
  enter(job, Activity::queued);
  const base::TimePoint now = context_.owner.clock().now();
  if (error.outcome == base::Outcome::expired && now - job.offered_at > offer_time / 2) {
    return;  // a long queue is no failure
  }
  // The start of one of those offers tells of room. Thousands of senders that tried by the clock
  // would take the time in which the jobs could run.
  if (const std::size_t ahead = offers_ahead(queue);
      error.outcome == base::Outcome::mailbox_full && ahead > 0) {
    queue.window = std::min(queue.window, ahead);
    return;
  }
  queue.failure = is_absent ? "no node hosts this name: start its workers, or check its spelling"
                  : error.outcome == base::Outcome::accepted
                      ? error.reason
                      : std::string{to_string(error.outcome)} + ": " + error.reason;
  queue.failure = with_message_name(std::move(queue.failure), entry);
  if (queue.pause == 0) {
    context_.owner.note_failed_delivery(queue.to, entry.type, queue.failure, {});
    // Whatever keeps a receiver away for long, its senders must not all poll it.
    pause_offers(queue, is_absent ? waits_for_name : queue.failures >= own_pauses_max);
  }
}

void Jobs::note_explanation(const RunStep& step) {
  if (Job* const job = find(step.job); job != nullptr && job->activity == Activity::offered) {
    job->queue->explanation = cut_reason(step.report.why);
    job->is_explained = true;
  }
}

/// The receiver has failed, and not one job. So all of them pause.
void Jobs::pause_offers(Queue& queue, bool is_absent) {
  WorkOwner& owner = context_.owner;
  queue.pause = ++last_pause_;
  queue.window = std::max(queue.window / 2, window_min);
  ++queue.failures;
  const auto go_on = [this, to = queue.to, pause = queue.pause] {
    if (const auto rested = queues_.find(to);
        rested != queues_.end() && rested->second.pause == pause) {
      end_pause(rested->second);
    }
  };
  if (is_absent) {
    queue.turn = owner.await_receiver(queue.to, true, go_on);
  } else {
    owner.set_timer(backoff_after(FailureKind::not_begun).delay(queue.failures, owner.random()),
                    InTurn::while_running, go_on);
  }
}

void Jobs::end_pause(Queue& queue) {
  queue.pause = 0;
  queue.turn.reset();
  queue.tried_at = context_.owner.clock().coarse_now();
  changed_queues_.insert(queue.to);
}

/// Offers that find free workers do not wait. Then the window is what holds the pool back.
void Jobs::fit_window(Queue& queue, base::Duration wait) {
  queue.shortest_wait = std::min(queue.shortest_wait, wait);
  if (queue.window < window_usual || wait < 2 * queue.shortest_wait) {
    queue.window = std::min(queue.window + 1, window_max);
  } else if (queue.window > window_usual) {
    --queue.window;
  }
}

/// Further runs would pile their results up at the runners.
bool Jobs::is_behind_with_results(const RunStep& step) const {
  return results_.bytes() > (step.lacks_room ? 0 : 2 * BookingQueue::bytes_max);
}

void Jobs::permit_waiting_workers() {
  while (!waiting_workers_.empty() && !is_behind_with_results(waiting_workers_.front().step)) {
    const auto next = std::make_shared<WaitingWorker>(std::move(waiting_workers_.front()));
    waiting_workers_.pop_front();
    context_.owner.port().post(InTurn::while_running, [this, next] {
      if (context_.owner.is_leaving()) {
        next->worker.fail({AskError::Kind::not_run, base::Outcome::stopped, "the sender moves"});
      } else {
        context_.committer.skip_comparison();
        permit(next->step, std::move(next->worker));
      }
    });
  }
}

void Jobs::permit(const RunStep& step, ReplyRight worker) {
  Job* const found = find(step.job);
  // A job that was cancelled while it waited never begins, nor does one of a paused batch (G20).
  // An offer of an earlier holder of the name may come beyond the limit, and any offer too late.
  const bool waits = found != nullptr && !found->item->entry.content.is_recalled &&
                     !entries_.is_paused() && !has_missed_start(found->item->entry) &&
                     (running_max_ == 0 || running_.size() < running_max_) &&
                     (found->activity == Activity::offered || found->activity == Activity::queued);
  // An offer of an earlier attempt would tell its handler a wrong number, and could have the last
  // attempt permitted early. A worker that has stopped waiting might die with an attempt that it
  // never began.
  if (!waits || step.run == 0 ||
      (step.attempt != 0 && step.attempt != next_attempt(found->item->entry)) ||
      worker.deadline() < context_.owner.clock().coarse_now()) {
    worker.fail({AskError::Kind::not_run, base::Outcome::cancelled, "the job does not wait"});
    return;
  }
  Job& job = *found;
  OutboxEntry& entry = job.item->entry;
  const bool is_large = job.item->is_large();
  if (is_large && !step.takes_body) {
    worker.fail({AskError::Kind::not_run, base::Outcome::cancelled,
                 "a message above 64 KiB needs a worker on a node of a later release"});
    return;
  }
  if (is_behind_with_results(step)) {
    waiting_workers_.push_back({step, std::move(worker)});
    return;
  }
  if (job.activity == Activity::offered) {
    fit_window(*job.queue, context_.owner.clock().now() - job.offered_at);
  }
  ++load_.begun;
  if (std::exchange(job.queue->failures, 0) > 0) {
    context_.owner.note_found_receiver(job.queue->to, true);
  }
  job.queue->failure.clear();
  job.misses = 0;
  job.checkpoint = 0;
  set_details(job, step.details ? std::make_unique<RunDetails>(*step.details) : nullptr);
  begin_run(entry, step.runner, step.run);
  entries_.note_change(*job.item);
  const auto agree = [this, is_large, key = job.item->key(), checkpoint = entry.setbacks.checkpoint,
                      held = make_shared_block<ReplyRight>(std::move(worker))] {
    if (is_large) {
      send_body(key, held);
    } else if (!checkpoint.empty()) {
      held->send(Envelope::of(BlockKind::reply, message_type<JobBody>, JobBody{{}, checkpoint}));
    } else {
      held->send(Envelope::of(BlockKind::reply, message_type<Done>, Done{}));
    }
  };
  // An attempt that a death forgets breaks no promise, unless attempts or runs are limited, the
  // handler sees their number (G19), or the job could then end as not started. And no further
  // results may pile up before a slow store.
  if (entry.content.attempts > 0 || step.shows_attempt || running_max_ != 0 ||
      entry.start_by != base::WallTime{} || unstored_ends_ >= unstored_ends_max) {
    context_.committer.call_when_stored(agree);
  } else {
    context_.owner.call_outside(agree);
    can_save_wait_ = can_wait_for_store(*job.item);
  }
  await(job);
  context_.committer.save_entries();
}

/// A worker that gets no answer reports that the job has not begun.
void Jobs::send_body(const Key& key, const std::shared_ptr<ReplyRight>& worker) {
  const auto is_wanted = [this, key] {
    const auto at = jobs_.find(key);
    return at != jobs_.end() && !at->second.item->entry.content.is_recalled;
  };
  const auto send = [this, key, worker](base::Bytes body, const BookingQueue::Booked& booked) {
    if (const Job& job = jobs_.at(key); body.empty()) {
      entries_.tell_failure(job.item->entry, "the store has lost its message; cancel the job");
    } else {
      context_.owner.call_outside([&] {
        worker->send(Envelope::of(BlockKind::reply, message_type<JobBody>,
                                  JobBody{std::move(body), job.item->entry.setbacks.checkpoint}));
      });
      if (const OutboxEntry& entry = job.item->entry; has_run(entry)) {
        context_.owner.request(entry.runner, request_of(RunStep{RunStep::Verb::probe}),
                               offer_timeout(context_.owner.clock().coarse_now()),
                               [held = booked](Envelope&&) mutable { held.reset(); });
      }
    }
    context_.committer.skip_comparison();
  };
  if (is_wanted()) {
    entries_.read_body(*jobs_.at(key).item, is_wanted, send);
  }
}

// During a run, and after it.

bool Jobs::has_run_here() const {
  return std::ranges::any_of(running_, [this](const Key& key) {
    const AnyRef& runner = jobs_.at(key).item->entry.runner;
    return runner && runner.sink()->reached_here(runner.id());
  });
}

void Jobs::await(Job& job, std::size_t reply_bytes_max) {
  const OutboxEntry& entry = job.item->entry;
  enter(job, Activity::awaited);
  note_use(job);
  const RunStep step{.verb = RunStep::Verb::await,
                     .run = entry.run,
                     .is_cancelled = entry.content.is_recalled && job.item->is_stored(),
                     .keeps_place = entry.keeps_place,
                     .reply_bytes_max = reply_bytes_max,
                     .known_checkpoint = job.checkpoint};
  // The loss of the runner's node ends the request. With a short timeout, a result on a slow link
  // would come too late, and be sent again behind itself.
  context_.owner.request(entry.runner, request_of(step),
                         offer_timeout(context_.owner.clock().coarse_now()),
                         expect(job, &Jobs::on_report));
}

/// The results of all workers of the cluster may be ready at once.
void Jobs::fetch(Job& job, std::size_t bytes) {
  results_.push({bytes, job.item->entry.terms.priority, is_in_step(job),
                 [this, key = job.item->key(), bytes](BookingQueue::Booked booked) {
                   Job& same = jobs_.at(key);
                   same.result = std::move(booked);
                   await(same, bytes);
                 }});
}

void Jobs::answer_inquiry(const RunStep& step, ReplyRight runner) {
  if (const Job* job = find(step.job); job != nullptr && job->item->entry.run == step.run) {
    runner.fail(
        {AskError::Kind::not_run, base::Outcome::mailbox_full, "the sender needs the report"});
    return;
  }
  // Until the end of the run is stored, the next holder of this name would ask for it (G19).
  context_.committer.call_when_stored([held = std::make_shared<ReplyRight>(std::move(runner))] {
    held->send(Envelope::of(BlockKind::reply, message_type<Done>, Done{}));
  });
  context_.committer.save_entries();
}

/// Only the runner judges a time limit. A report may have waited here, and says nothing of the time
/// for which the handler has run.
void Jobs::on_report(Job& job, Envelope& reply) {
  using State = RunReport::State;
  const OutboxEntry& entry = job.item->entry;
  RunReport report{State::unknown};
  BookingQueue::Booked booked = std::move(job.result);
  if (reply->type == &message_type<RunReport>) {
    report = std::move(reply->as<RunReport>());
  } else if (reply->kind == BlockKind::reply) {
    report = value_in<RunReport>(*reply).value_or(report);
  } else if (const AskError error = detail::error_of(reply); is_delay(error)) {
    // That fails no job, however long it lasts. Only a cancel need not wait for its end.
    if (!entry.content.is_recalled) {
      after(miss_interval, job, [this](Job& same) { await(same); });
      return;
    }
  } else if (error.outcome == base::Outcome::refused) {
    // The link has refused the report, and would refuse that of the next run too.
    report = {error.kind == AskError::Kind::may_have_run ? State::too_large : State::unknown,
              error.reason};
  }
  report.why = with_message_name(std::move(report.why), entry);
  // A runner of the release bb915d7 knows no cancel.
  if (report.state == State::running && entry.content.is_recalled) {
    report.state = State::cancelled;
  }
  // No link has refused it if the worker runs on this node. A batch could not hand it out.
  if (entry.terms.tag != 0 && report.reply_bytes() > LargeBody::bytes_max) {
    report = {State::too_large, "a reply may take " + std::to_string(LargeBody::bytes_max) +
                                    " bytes: keep the data in a file or an object store, and reply "
                                    "with its path or URL"};
  }
  const bool has_checkpoint = take_checkpoint(job, report.details);
  const bool has_client = !entry.runner.address().name.empty();
  if (report.state != State::running && report.state != State::ready &&
      report.state != State::unknown) {
    note_end_of_run(job, report);
  }
  switch (report.state) {
    case State::running:
      job.misses = 0;
      if (report.details.ran >= base::Duration{}) {
        set_details(job, std::make_unique<RunDetails>(std::move(report.details)));
      }
      if (!has_checkpoint) {
        await(job);
        return;
      }
      // So a handler that makes them in a loop sends no more than the store takes.
      context_.committer.call_when_stored([this, key = job.item->key(), is_same = is_in_step(job)] {
        if (is_same()) {
          await(jobs_.at(key));
        }
      });
      return;
    case State::ready: fetch(job, report.reply_bytes()); return;
    case State::replied:
      job.result = std::move(booked);
      finish(job, {.is_reply = true, .reply = report.reply});
      return;
    case State::refused: finish(job, {.why = report.why, .code = report.code}); return;
    case State::too_large: finish(job, {.why = report.why, .reason = Reason::too_large}); return;
    case State::unknown: break;
    default: try_again(job, report); return;
  }
  if (++job.misses <= (has_client ? client_misses_max : misses_max)) {
    after(miss_interval, job, [this](Job& same) { await(same); });
  } else {
    if (report.why.empty()) {
      report.why = "its worker was lost";
    }
    note_end_of_run(job, report);
    try_again(job, {State::failed, report.why}, true);
  }
}

void Jobs::set_details(Job& job, std::unique_ptr<RunDetails> details) {
  // Sums that overflow are right again when the job has ended.
  if (job.details) {
    load_.progress_done -= job.details->done;
    load_.progress_total -= job.details->total;
  }
  job.details = std::move(details);
  if (job.details) {
    load_.progress_done += job.details->done;
    load_.progress_total += job.details->total;
  }
}

/// The save that follows the end of a run stores its history too.
void Jobs::note_end_of_run(Job& job, RunReport& report) {
  OutboxEntry& entry = job.item->entry;
  if (job.details && report.details.site.empty()) {
    report.details.site = job.details->site;
  }
  set_details(job, nullptr);
  // Nothing is kept of a job of deliver() that has replied.
  if (report.state == RunReport::State::replied && entry.terms.tag == 0) {
    return;
  }
  const base::Clock& clock = context_.owner.clock();
  // A runner that is lost, or of 0.2.0, tells no time. A cancelled run without one has not begun.
  if (const base::TimePoint since = job.item->running_since;
      report.details.ran < base::Duration{} && since != base::time_never &&
      report.state != RunReport::State::cancelled) {
    report.details.ran = std::max(clock.coarse_now() - since, {});
  }
  log_attempt(entry, report, clock.wall_now());
  count_history(job);
}

/// Only the report of the job's present run comes here. So an earlier attempt that still runs
/// cannot overwrite the checkpoint of a later one.
bool Jobs::take_checkpoint(Job& job, RunDetails& details) {
  if (details.checkpoint_number == 0) {
    return false;
  }
  job.checkpoint = details.checkpoint_number;
  job.item->entry.setbacks.checkpoint = std::exchange(details.checkpoint, {});
  entries_.note_change(*job.item);
  count_history(job);
  return true;
}

void Jobs::count_history(Job& job) {
  const JobSetbacks& setbacks = job.item->entry.setbacks;
  load_.history_bytes -= job.history_bytes;
  job.history_bytes = setbacks.attempts.size() + setbacks.checkpoint.size();
  load_.history_bytes += job.history_bytes;
}

void Jobs::try_again(Job& job, const RunReport& report, bool is_lost) {
  OutboxEntry& entry = job.item->entry;
  if (entry.content.is_recalled) {
    finish(job, cancelled_end(entry));
    return;
  }
  const bool has_timed_out = report.state == RunReport::State::timed_out;
  const bool has_begun = report.state == RunReport::State::failed || has_timed_out;
  if (has_begun && has_used_attempts(entry)) {
    entries_.tell_failure(entry, report.why);
    const CodedReason used{.code = ReasonCode::attempts_used, .attempts = entry.runs};
    finish(job, {.why = used.text() + ": " + report.why,
                 .reason = has_timed_out ? Reason::timed_out : Reason::attempts_used});
    return;
  }
  FailedTry failure{FailureKind::not_begun, report.why};
  if (is_lost) {
    const base::TimePoint now = context_.owner.clock().coarse_now();
    failure = note_lost_run(entry, report.why, now - std::min(now, job.item->running_since));
  } else if (has_begun) {
    failure = note_failed_run(entry, report);
  }
  forget_run_when_stored(entry);
  end_run(entry, has_begun ? RunEnd::failed : RunEnd::not_begun);
  // The reason of a run that has begun is its handler's text, which steers nothing.
  const CodedReason coded = has_begun ? CodedReason{} : CodedReason::in(report.why);
  if (has_begun || coded.code == ReasonCode::retry_after) {
    deadlines_.erase({std::exchange(entry.start_by, {}), job.item->key()});
  }
  if (coded.code == ReasonCode::crew_stays_busy) {
    entries_.note_change(*job.item);  // no failure, so the last real one stays
  } else if (coded.code == ReasonCode::retry_after) {
    entries_.fail(*job.item, {FailureKind::postponed, report.why, coded.delay});
  } else {
    entries_.fail(*job.item, failure);
  }
  resume(job);
  if (job.activity == Activity::held && load_.paused > pausing_max_ && !has_missed_start(entry)) {
    hand_back(job);
  }
}

/// Any number of jobs may pause for hours, and must take neither memory nor the place of others.
void Jobs::hand_back(Job& job) {
  if (!job.item->is_large()) {
    entries_.hand_back(*job.item, job.item->entry.content.body);
    return;
  }
  entries_.read_body(
      *job.item, is_in_step(job),
      [this, key = job.item->key()](const base::Bytes& body, const BookingQueue::Booked& booked) {
        // A job whose message the store has lost stays where an operator sees it.
        if (!body.empty()) {
          context_.committer.call_when_stored([booked] {});
          entries_.hand_back(*jobs_.at(key).item, body);
        }
      });
}

/// Tells the actor. If its handler throws, the job stays, and its report is asked for again.
void Jobs::finish(Job& job, const DeliveryEnd& end, std::optional<base::Bytes> body) {
  OutboxItem& item = *job.item;
  enter(job, Activity::held);
  if (end.is_reply && !item.entry.content.wants_reply) {
    on_ended(item);
    entries_.remove(item);
    return;
  }
  const auto later = [this, &end] {
    return [this, end, reply = base::Bytes{end.reply.begin(), end.reply.end()}](
               Job& same, std::optional<base::Bytes> read = {}) {
      finish(same, {end.is_reply, reply, end.why, end.reason, end.code}, std::move(read));
    };
  };
  if (!body && OutboxEntries::needs_body(item, end)) {
    entries_.read_body(item, is_in_step(job),
                       [this, key = item.key(), go_on = later()](
                           base::Bytes read, const BookingQueue::Booked& /*booked*/) {
                         go_on(jobs_.at(key), std::move(read));
                       });
    return;
  }
  reply_bytes_ = end.reply.size();
  switch (entries_.end(item, end, std::move(body).value_or(base::Bytes{}))) {
    case OutboxEntries::Told::needs_object: after({}, job, later()); return;
    case OutboxEntries::Told::needs_program: resume(job); return;
    case OutboxEntries::Told::yes: return;
  }
}

/// The runner keeps its report until then, for a sender that dies first (G19). The request outlasts
/// a broken link, because it also stops a run that the sender has given up.
void Jobs::forget_run_when_stored(const OutboxEntry& entry) {
  if (has_run(entry)) {
    context_.committer.call_when_stored([this, runner = entry.runner, run = entry.run] {
      context_.owner.request(runner, request_of(RunStep{RunStep::Verb::forget, run}),
                             offer_timeout(context_.owner.clock().coarse_now()), [](Envelope&&) {});
    });
  }
}

// Sleep.

bool Jobs::describe_wait(SenderWait& wait) const {
  if (!running_.empty() || unstored_ends_ > 0 || !waiting_workers_.empty()) {
    return false;
  }
  const base::Clock& clock = context_.owner.clock();
  const base::TimePoint now = clock.now();
  const base::WallTime wall_now = clock.wall_now();
  for (const auto& [key, job] : jobs_) {
    const OutboxEntry& entry = job.item->entry;
    if (entry.start_by != base::WallTime{} && phase_of(entry) != WorkPhase::notice_fails) {
      wait.add_time(entry.start_by);
    }
    if (job.activity == Activity::offered && now < job.offered_at + offer_answer_time) {
      return false;
    }
    const base::Duration pause = entries_.pause_left(*job.item);
    if (job.activity == Activity::held && (pause == base::Duration{} || !job.item->is_stored())) {
      return false;  // it is being stored, or it ends
    }
    if (entries_.is_paused()) {
      continue;  // the message that resumes it wakes it
    }
    if (job.activity == Activity::held && !waits_for_receiver(entry)) {
      wait.add_time(wall_now + pause);
    } else {
      wait.add_receiver(job.queue->to, true, entry.terms.priority);
    }
  }
  return true;
}

/// Each offer takes memory on both nodes for an hour.
void Jobs::withdraw() {
  WorkOwner& owner = context_.owner;
  std::set<std::pair<const Queue*, std::string_view>> told;
  for (const auto& [key, job] : jobs_) {
    const OutboxEntry& entry = job.item->entry;
    if (job.activity == Activity::offered &&
        told.emplace(job.queue, entry.content.key.text).second) {
      JobOffer offer;
      offer.job.key.text = entry.content.key.text;
      offer.sender = owner.ref();
      offer.receiver = job.queue->to;
      offer.withdraws = true;
      owner.request(entry.to, request_of(offer, owner.id()), std::chrono::minutes{1},
                    [](Envelope&&) {});
    }
  }
}

void Jobs::stop() {
  if (deadline_timer_ != 0) {
    context_.owner.cancel_timer(std::exchange(deadline_timer_, 0));
  }
  for (auto& [key, job] : jobs_) {
    cancel_timer(job);
  }
}

// For operators.

OutboxItem* Jobs::worst_for(const std::string& to) const {
  const auto queue = queues_.find(to);
  // A second recall is for another job, unless the first one has met a notice that fails.
  const auto rank = [](const OutboxEntry& entry) {
    return std::pair{!entry.content.is_recalled || entry.notice.kind != entry.notice.recalled,
                     failure_count(entry)};
  };
  OutboxItem* worst = nullptr;
  for (const auto& [key, job] : jobs_) {
    if (queue != queues_.end() && job.queue == &queue->second && job.item->is_stored() &&
        (worst == nullptr || rank(job.item->entry) > rank(worst->entry))) {
      worst = job.item;
    }
  }
  return worst;
}

/// An offer that has found its receiver has no answer until a worker is free.
std::string_view Jobs::offer_failure(const Queue& queue) const {
  const bool is_over =
      queue.pause == 0 && context_.owner.clock().coarse_now() - queue.tried_at > miss_interval;
  return is_over ? std::string_view{} : queue.failure;
}

std::string_view Jobs::offer_failure(const OutboxItem& item) const {
  const Job& job = jobs_.at(item.key());
  if (entries_.is_paused()) {
    return {};
  }
  if (job.is_explained) {
    return job.queue->explanation;
  }
  const bool waits = job.activity == Activity::queued || job.activity == Activity::offered;
  return waits ? offer_failure(*job.queue) : std::string_view{};
}

bool Jobs::offer_again(const OutboxItem& item) {
  const Job& job = jobs_.at(item.key());
  Queue& queue = *job.queue;
  const bool has_paused = !job.is_explained && !offer_failure(item).empty();
  if (has_paused && queue.pause != 0) {
    end_pause(queue);
  }
  return has_paused;
}

void Jobs::describe_offers(WaitingWork& work) const {
  for (const auto& [to, queue] : queues_) {
    work.note_failed_offers(to, queue.failures, std::string{offer_failure(queue)});
  }
}

}  // namespace troupe::actors
