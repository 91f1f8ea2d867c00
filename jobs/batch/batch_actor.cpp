#include "jobs/batch/batch_actor.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/durable/queue_marks.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/message/trace_scope.hpp"
#include "actors/state/failure_note.hpp"
#include "actors/system/observer.hpp"
#include "base/check.hpp"
#include "base/log.hpp"
#include "base/text/characters.hpp"
#include "jobs/batch/batch_phase.hpp"
#include "jobs/batch/end_recorder.hpp"
#include "jobs/batch/spare_memory.hpp"
#include "protocol/batch_messages.hpp"

namespace troupe::node {

namespace {

constexpr std::size_t input_page_bytes = std::size_t{64} << 10U;
/// The last page is written again with each save, so it is small.
constexpr std::size_t result_page_bytes = 512;
constexpr base::Duration reader_wait = std::chrono::seconds{1};
/// A check visits the whole outbox.
constexpr base::Duration obstacle_poll_interval = std::chrono::milliseconds{200};
constexpr std::size_t failure_text_bytes_max = 300;
/// A batch that is over leaves memory so soon. A service may submit thousands in each second, and
/// they take a fifth less time if the next ones find that memory still in the processor's caches.
constexpr base::Duration ended_batch_idle_time = std::chrono::milliseconds{16};
/// The same for one that waits for its start. In a chain, the batch before it often ends meanwhile.
constexpr base::Duration held_batch_idle_time = std::chrono::seconds{1};
/// For another batch or a schedule, whose node may have died just now.
constexpr base::Duration neighbour_answer_time = std::chrono::seconds{20};
/// Each of them wakes a batch.
constexpr std::size_t open_follows_max = 256;

/// Never destroyed, because a static node may end later.
SpareMemory<sizeof(BatchActor)>& spare_batches() {
  static auto* const spares = new SpareMemory<sizeof(BatchActor)>;
  return *spares;
}

}  // namespace

void* BatchActor::operator new(std::size_t /*bytes*/) {
  return spare_batches().take();
}

void BatchActor::operator delete(void* memory) {
  spare_batches().give(memory);
}

BatchActor::BatchActor(std::shared_ptr<const BatchFences> fences, std::shared_ptr<BatchTurns> turns)
    : fences_(std::move(fences)),
      turns_(std::move(turns)),
      feeder_(fields_, system().core(), *turns_, outbox(),
              {[this] { return actors::AnyRef{find<actors::Protocol<>>(status_.to)}; },
               [this] { go_on(); }}),
      commands_(fields_, feeder_, system().core(), outbox(), [this] { go_on(); }),
      behind_(followers_, {std::bind_front(&BatchActor::tell_follower, this),
                           [this] { on_followers_answered(); }}) {}

void BatchActor::require(const std::string& to, const std::string& message) const {
  if (status_.id.empty()) {
    throw actors::Refusal{
        "there is no batch '" + key() + "': it was never submitted, or has expired",
        base::Errc::not_found};
  }
  // The client's rights were checked for these two names (G13).
  if ((!to.empty() || !message.empty()) && (to != status_.to || message != status_.message)) {
    throw actors::Refusal{fmt::format("the batch '{}' gives {} to '{}': choose another id", key(),
                                      status_.message, status_.to),
                          base::Errc::already_exists};
  }
}

void BatchActor::require_job(std::uint64_t index) const {
  if (index >= status_.size) {
    throw actors::Refusal{
        fmt::format("the batch '{}' has {} jobs, which count from 0, and no job {}", status_.id,
                    status_.size, index),
        base::Errc::not_found};
  }
}

control::BatchStatus BatchActor::status() const {
  control::BatchStatus present = fields_.stored_status();
  if (status_.open() == 0) {
    return present;
  }
  const actors::JobLoad load = outbox().jobs().load();
  present.running = std::min<std::uint64_t>(outbox().jobs().running(), status_.open());
  present.progress_done = load.progress_done;
  present.progress_total = load.progress_total;
  if (!obstacle_.empty() && !present.is_cancelled) {
    present.failure = obstacle_;
  }
  return present;
}

/// Only before a handler gives jobs: the outbox cannot visit them until they are committed.
void BatchActor::check_for_obstacle() {
  if (now() < next_poll_) {
    return;
  }
  next_poll_ = now() + obstacle_poll_interval;
  const auto obstacle = outbox().obstacle();
  if (fields_.is_paused()) {
    obstacle_ = "the batch is paused";
  } else if (!fields_.is_held() && system().core().runs().rules().is_paused(status_.to)) {
    obstacle_ = fmt::format("jobs wait for '{}': an operator has paused it", status_.to);
  } else if (!obstacle && backoff_.size() > 0) {
    obstacle_ = fmt::format("jobs that pause after a failure: {}", backoff_.size());
  } else if (!obstacle) {
    obstacle_.clear();
  } else if (obstacle->tag == 0) {
    obstacle_ = fmt::format("jobs wait for '{}': {}", status_.to, obstacle->reason);
  } else {
    obstacle_ =
        fmt::format("job {} is repeated after {} {}: {}", obstacle->tag - 1, obstacle->failures,
                    obstacle->failures == 1 ? "failure" : "failures", obstacle->reason);
  }
  obstacle_ = base::abridged(obstacle_, failure_text_bytes_max);
}

// Requests.

void BatchActor::on_start() {
  if (status_.id.empty()) {
    outbox().set_stored_jobs({}, {});  // 0.3.0 may have erased it, and left a mark
    tell_cell();
    outbox().skip_comparison();
    return;
  }
  // A node of 0.2.0 may have doubled a job. That must not end each node that loads the batch.
  was_sound_ = check_invariants(fields_).ok() &&
               status_.open() == fields_.stored_jobs() + outbox().jobs().load().all;
  // Or the age of a backlog that an earlier release has stored would stay in doubt while it waits.
  if (status_.size > 1 && !fields_.is_held()) {
    fields_.update_times(wall_now());
  }
  // So a read of a batch that is over costs no save.
  reminded_at_ = behind_.are_told() ? fields_.expiry() : std::nullopt;
  const bool has_overslept = reminded_at_ && *reminded_at_ <= wall_now();
  go_on();
  if (has_overslept && !behind_.are_told()) {
    released_by_ = 0;
  }
  // The node deletes batches some seconds late. A request must not find this one meanwhile: a
  // submit with its id would pass for a repeat, and never run. The next actor gets the request.
  erase_if_expired();
}

void BatchActor::create(const control::SubmitBatch& part, const control::BatchPlan& plan) {
  status_ = {.id = key(), .to = part.to, .message = part.message, .created = wall_now()};
  if (const base::TraceContext& trace = actors::TraceScope::current()) {
    status_.trace = {trace.trace_high, trace.trace_low, trace.span, trace.depth};
  }
  terms_ = {{.is_typed = part.is_typed}};
  control::BatchPlan unused;  // the gate stores the plan
  control::set_job_options(terms_, unused, control::job_options_of(part));
  terms_.has_own_retention = part.has_own_retention;  // see BatchFields::awaits_operator()
  terms_.key = part.key.empty() ? status_.id : part.key;
  // Pages of an expired batch with this id may still lie in the store.
  const std::string incarnation = fmt::format("{:x}", ms_since_1970(status_.created));
  inputs_ = {"in-" + incarnation, input_page_bytes};
  results_ = {"out-" + incarnation, result_page_bytes};
  failures_ = {"failed-" + incarnation, result_page_bytes};
  if (plan != control::BatchPlan{}) {
    gate_ = BatchGate::of(plan, status_.created);
  }
}

Submission::Step BatchActor::check(const control::SubmitBatch& part,
                                   const control::BatchPlan& plan) const {
  if (!outbox().has_values()) {
    throw actors::Refusal{"the store of this cluster cannot keep batches"};
  }
  if (status_.id.empty() || part.to.empty()) {
    check_first_part(part);
  } else {
    require(part.to, part.message);
  }
  Submission::Step step = submission_.follow(part, !takes_jobs(phase_of(fields_)), labels_);
  if (!status_.id.empty()) {
    check_same_options(part, terms_, key(), plan, gate_ ? gate_->plan : control::BatchPlan{});
  }
  return step;
}

/// `before` tells how the batches of the plan stand.
control::BatchSubmitted BatchActor::submit(const control::SubmitBatch& part,
                                           const control::BatchPlan& plan,
                                           const std::vector<BatchNews>& before) {
  const Submission::Step step = check(part, plan);
  const bool was_over = fields_.is_finished() && step.known == part.messages.size();
  bool is_cancelled = false;
  if (status_.id.empty()) {
    create(part, plan);
    is_cancelled = fences_->covers(status_.id, now());
  } else {
    check_for_obstacle();
  }
  if (gate_ && !status_.is_cancelled) {
    for (const BatchNews& news : before) {
      is_cancelled = fields_.note_news(news, false, wall_now()) || is_cancelled;
      status_.depth = std::max(status_.depth, news.standing.depth + 1);
    }
    gate_->open_if_due(wall_now());
  }
  if (step.known < part.messages.size()) {
    extend_batch(fields_);
    submission_ = step.after;
  }
  if (control::has_full_messages(part)) {
    feeder_.add(part.messages, step.known);
  } else {
    std::vector<base::Bytes> bodies;
    for (std::size_t at = step.known; at < part.messages.size(); ++at) {
      bodies.push_back(job_body(part, at));
    }
    feeder_.add(bodies, 0);
  }
  if (is_cancelled) {
    commands_.cancel_all();
  }
  if (part.is_last) {
    complete_batch(fields_);
  } else if (!status_.is_closed) {
    status_.expires.reset();  // its submitter lives, so the retention begins anew
  }
  go_on();
  labels_.note(part.label, step.next);
  return {step.next, status(), true, was_over};
}

control::BatchSubmitted BatchActor::on(const control::SubmitBatch& part) {
  if (released_by_) {
    (void)stash(part);  // takes the right to reply along
    return {};
  }
  return submit(part, {});
}

actors::Task<> BatchActor::on(control::PlanBatch m,
                              actors::ReplyTo<control::BatchSubmitted> reply) {
  if (released_by_) {
    (void)stash(std::move(m), std::move(reply));
    co_return;
  }
  if (!m.part.after.empty()) {
    throw actors::Refusal{"only the first part of a batch has its plan",
                          base::Errc::invalid_argument};
  }
  m.part.to = m.to;
  m.part.message = m.message;
  const control::BatchPlan plan = checked_plan(std::move(m.plan), key(), wall_now());
  std::vector<BatchNews> before;
  if (!m.job.empty() && takes_jobs(phase_of(fields_))) {
    co_await check_submitter(system(), m.job, key());
  }
  if (status_.id.empty() && !plan.after.empty()) {
    (void)check(m.part, plan);
    // The mailbox waits meanwhile. So the news that follow these replies find the batch created.
    before = co_await follow_all(plan.after);
  }
  reply.send(submit(m.part, plan, before));
}

/// Each of them exists before this batch does, so there is no circle.
actors::Task<std::vector<BatchNews>> BatchActor::follow_all(std::vector<std::string> ids) {
  const FollowBatch request{name()};
  std::vector<BatchNews> all;
  std::deque<actors::Ask<BatchStanding>> asks;
  while (all.size() < ids.size()) {
    while (asks.size() < open_follows_max && all.size() + asks.size() < ids.size()) {
      asks.push_back(
          find<actors::Protocol<FollowBatch>>(control::batch_prefix + ids[all.size() + asks.size()])
              .ask(request, neighbour_answer_time));
    }
    auto told = co_await std::move(asks.front());
    asks.pop_front();
    const std::string& id = ids[all.size()];
    if (told.ok()) {
      all.push_back({id, std::move(told).value()});
    } else if (told.error().kind == actors::AskError::Kind::refusal) {
      throw actors::Refusal{
          fmt::format("`after` names the batch '{}', which was never submitted, or has expired: "
                      "submit that one first",
                      id),
          base::Errc::not_found};
    } else {
      throw actors::Refusal{
          fmt::format("the batch '{}' of `after` does not answer: {}", id, told.error().text()),
          base::Errc::unavailable};
    }
  }
  co_return all;
}

BatchStanding BatchActor::on(const SubmitOccurrence& m) {
  (void)submit(m.batch.part, m.batch.plan);
  return on(FollowBatch{m.follower});
}

BatchStanding BatchActor::on(const FollowBatch& m) {
  require({}, {});
  BatchStanding present = behind_.add(values(), m.follower, fields_.standing_at(wall_now()),
                                      fields_.incarnation(), status_.created);
  go_on();
  return present;
}

bool BatchActor::on(const GiveUpFailingJobs& /*unused*/) {
  require({}, {});
  gives_up_ = terms_.attempts == 0 && status_.is_closed && !fields_.is_paused() &&
              !system().core().runs().rules().is_paused(status_.to) &&
              outbox().failing_jobs() + pauses_.tally.failing() == status_.open();
  if (gives_up_) {
    backoff_.give_command({.verb = BackoffJobs::Verb::resume});  // they end in the outbox
  }
  const bool is_ending = gives_up_ || fields_.is_finished();
  go_on();
  return is_ending;
}

BatchNewsTaken BatchActor::on(const BatchNews& m) {
  if (!gate_ || !gate_->follows(m.id)) {
    return {};
  }
  // Nothing behind it can need a stage any more. A further word would wake all its stages again.
  if (!fields_.needs_earlier_stages() && (!followers_ || followers_->standing.is_expiring ||
                                          status_.depth >= BatchFields::keeping_depth_max)) {
    return {};
  }
  if (fields_.note_news(m, fields_.is_finished(), wall_now())) {
    commands_.cancel_all();
  }
  go_on();
  return {.needs_batch = fields_.needs_earlier_stages()};
}

void BatchActor::tell_follower(const std::string& follower, const BatchStanding& standing,
                               Followers::OnAnswer take) {
  pipe(find<actors::Protocol<BatchNews>>(follower).ask(BatchNews{status_.id, standing},
                                                       neighbour_answer_time),
       [take = std::move(take)](const actors::AskResult<BatchNewsTaken>& answer) {
         take(answer.ok() ? std::optional{answer.value()} : std::nullopt);
       });
}

void BatchActor::on_followers_answered() {
  go_on();
  if (!released_by_) {
    return;
  }
  if (followers_ && !behind_.are_told() && followers_->told > *released_by_) {
    released_by_ = followers_->told;  // the next page of them is being asked
    return;
  }
  // If one needs the batch or is silent, the submits are repeats. Else the next actor gets them.
  released_by_.reset();
  unstash_all();
  erase_if_expired();
}

control::BatchStatus BatchActor::on(const control::ShowBatch& /*unused*/) {
  require({}, {});
  check_for_obstacle();
  control::BatchStatus whole = status();
  whole.failures = fields_.failure_groups();
  return whole;
}

control::BatchStatus BatchActor::on(const control::CancelBatch& m) {
  require(m.to, m.message);
  commands_.cancel_all();
  go_on();
  return status();
}

control::BatchStatus BatchActor::on(const control::RetryBatch& m) {
  require(m.to, m.message);
  check_for_obstacle();
  commands_.retry_all();
  go_on();
  return status();
}

control::BatchStatus BatchActor::on(const control::AcceptBatch& m) {
  require(m.to, m.message);
  commands_.accept_failures();
  go_on();
  return status();
}

void BatchActor::on(const control::ShowJob& m, actors::ReplyTo<control::JobStatus> reply) {
  require(m.to, m.message);
  require_job(m.index);
  commands_.show(m.index, std::move(reply));
}

void BatchActor::on(const SiftFailures& m, actors::ReplyTo<FailuresSifted> reply) {
  require({}, {});
  commands_.sift(m, std::move(reply));
}

void BatchActor::on(const IsRunCancelled& m, actors::ReplyTo<bool> reply) {
  commands_.tell_if_cancelled(m.index, std::move(reply));
}

void BatchActor::on(const control::SteerJob& m, actors::ReplyTo<control::JobSteered> reply) {
  require(m.to, m.message);
  require_job(m.index);
  commands_.steer(m, std::move(reply));
}

control::BatchStatus BatchActor::on(const control::PauseBatch& m) {
  require(m.to, m.message);
  if (fields_.is_paused() == m.resumes && !status_.is_over()) {
    fields_.use_trouble().is_paused = !m.resumes;
    next_poll_ = {};
    check_for_obstacle();
    go_on();
  }
  return status();
}

void BatchActor::on(const LookAtBatch& /*unused*/) {
  if (status_.id.empty()) {
    return;
  }
  reminded_at_.reset();
  behind_.hurry();
  go_on();
  // If 0.6.0 has ended the batch, its note in the history ends now. Only a later one replaces it.
  if (status_.expires && *status_.expires <= wall_now() && wall_now() < fields_.expiry()) {
    tell_history(*status_.expires - terms_.retention + std::chrono::milliseconds{1});
  }
  erase_if_expired();
}

void BatchActor::erase_if_expired() {
  if (has_batch_expired(fields_, wall_now())) {
    if (fields_.awaits_operator()) {
      base::log(base::LogLevel::warn, "node",
                "the batch '{}' is deleted with its failed jobs ({}), which nobody has retried or "
                "accepted in 30 days: {}",
                base::escaped(status_.id), fields_.failed_jobs(), base::escaped(status_.failure));
    }
    release_earlier_stages();
    erase_state();
  }
}

control::BatchStatus BatchActor::on(const SteerPausedJobs& m) {
  require({}, {});
  commands_.steer_stored(m);
  go_on();
  return status();
}

// Jobs.

void BatchActor::on_paused(std::uint64_t tag, base::ByteView message,
                           const actors::JobPause& pause) {
  backoff_.add(values(), {tag - 1, {message.begin(), message.end()}, pause});
  go_on();
}

void BatchActor::on_ended(std::uint64_t tag, base::ByteView message,
                          const actors::DeliveryEnd& end) {
  const bool is_retried = retried_tags_.erase(tag) > 0;
  // A retry covers each job that was cancelled before it, however long that job takes to end. The
  // batch may be cancelled again by a node of an earlier release, which leaves the tags as they
  // are.
  if (is_retried && !end.is_reply && end.reason == actors::Undelivered::Reason::cancelled &&
      !status_.is_cancelled) {
    feeder_.give_anew({.index = tag - 1,
                       .attempts = {end.attempts.begin(), end.attempts.end()},
                       .checkpoint = {end.checkpoint.begin(), end.checkpoint.end()}},
                      message);
  } else {
    record_end(fields_, values(), tag - 1, message, end, wall_now());
  }
  if (!outbox().jobs().has_further_end()) {
    feeder_.note_end(end);
    go_on();
  }
}

/// After each change.
void BatchActor::go_on() {
  if (gate_ && !status_.is_cancelled) {
    gate_->cancelled_by.clear();
    if (!gate_->is_open) {
      gate_->open_if_due(wall_now());
    }
  }
  feeder_.feed();
  if (feeder_.awaits_turn()) {
    set_timer();
  }
  if (status_.is_over() && trouble_) {
    trouble_->is_paused = false;  // nobody would expect it after a retry
  }
  const bool has_work = status_.open() > 0 || fields_.awaits_start();
  gives_up_ = gives_up_ && has_work;  // a retry by hand has its full attempts
  // A batch that has stayed only for its failures must not vanish under the operator's hands.
  const bool is_dealt_with =
      std::exchange(awaited_operator_, fields_.awaits_operator()) && !fields_.awaits_operator();
  if (has_work || (is_dealt_with && fields_.is_expiring(wall_now()))) {
    status_.expires.reset();
  }
  if (!has_work && !status_.expires) {
    const base::WallTime ended = wall_now();  // of its last job
    status_.expires = std::chrono::ceil<std::chrono::milliseconds>(ended + terms_.retention);
    tell_history(ended);
  }
  if (const std::string schedule = schedule_to_tell(fields_);
      !schedule.empty() && fields_.is_expiring(wall_now())) {
    status_.tells_schedule = true;
    (void)behind_.add(values(), schedule, fields_.standing_at(wall_now()), fields_.incarnation(),
                      status_.created);
  }
  if (followers_) {
    behind_.go_on(values(), fields_.standing_at(wall_now()), wall_now());
  }
  if (!fields_.needs_earlier_stages()) {
    release_earlier_stages();
  }
  TROUPE_CHECK(!was_sound_ || check_invariants(fields_).ok(),
               "each order keeps a batch's invariants");
  tell_cell();
  set_reminder();
  readers_.answer_all(values());
}

void BatchActor::release_earlier_stages() {
  if (gate_ && std::exchange(gate_->keeps_others, false)) {
    for (const std::string& id : gate_->plan.after) {
      (void)find<actors::Protocol<LookAtBatch>>(control::batch_prefix + id).tell(LookAtBatch{});
    }
  }
}

/// Only the history of its pool leads views to the failures of a batch that is over.
void BatchActor::tell_history(base::WallTime ended) {
  using Shelf = actors::FailureNote::Shelf;
  if (status_.failed > 0 || (trouble_ && !trouble_->tally.groups.empty())) {
    const bool has_failed = trouble_ && trouble_->tally.has_failed_jobs();
    outbox().note({.shelf = has_failed ? Shelf::failed_batches : Shelf::other_batches,
                   .id = status_.id,
                   .receiver = status_.to,
                   .ended_ms = ms_since_1970(ended),
                   .expires_ms = ms_since_1970(fields_.expiry().value_or(ended))});
  }
}

/// What follows from the fields, and is not stored with the outbox.
void BatchActor::tell_cell() {
  if (fields_.awaits_start()) {
    outbox().set_idle_time(held_batch_idle_time, true);
  } else if (status_.id.empty() || status_.is_over()) {
    outbox().set_idle_time(ended_batch_idle_time);
  } else {
    outbox().set_idle_time(actors::SpawnOptions::idle_default);
  }
  // A job that was retried by itself is in the outbox, and must not begin early either.
  outbox().jobs().set_paused(fields_.is_paused() || fields_.is_held());
  if (gives_up_) {
    outbox().jobs().set_give_up(actors::GiveUp::if_failing);
  } else {
    const bool is_default = terms_.has_default_attempts && terms_.attempts == 0;
    outbox().jobs().set_give_up(is_default ? actors::GiveUp::if_hopeless : actors::GiveUp::never);
  }
  if (gate_) {
    outbox().jobs().set_running_max(gate_->plan.running_max);
  }
  // The outbox may be empty when the node dies (G19). And views find only batches with work. Nor
  // may the next stage wait for a reminder, which a wrong calendar can put years ahead (G23).
  values().set_has_work(fields_.paged_jobs() + backoff_.size() > 0 || fields_.awaits_start() ||
                        behind_.has_news());
  values().set_unstarted(fields_.awaits_start());
  // A cancel by a filter has to find an open batch, also while its workers have caught up.
  values().set_only_expires(!takes_jobs(phase_of(fields_)) && status_.expires &&
                            behind_.are_told());
}

void BatchActor::set_reminder() {
  base::WallTime next = std::min(feeder_.next_time(), behind_.next_time());
  if (gate_ && fields_.awaits_start() && !gate_->is_blocked()) {
    next = std::min(next, gate_->time);
  }
  if (const auto expiry = fields_.expiry();
      expiry && (behind_.are_told() || *expiry > wall_now())) {
    next = std::min(next, *expiry);
  }
  if (std::exchange(reminded_at_, next) == next) {
    return;
  }
  if (next == base::StateStore::never_due) {
    cancel_reminder<LookAtBatch>();  // each save would write it again
  } else {
    remind(next, LookAtBatch{});
  }
}

// Results.

void BatchActor::on(const control::ReadBatch& m, actors::ReplyTo<control::BatchResults> reply) {
  require(m.to, m.message);
  if (m.from > results_.end) {
    throw actors::Refusal{fmt::format("the batch has {} results so far, and none at position {}",
                                      results_.end, m.from),
                          base::Errc::invalid_argument};
  }
  add_reader({m, std::move(reply)});
}

void BatchActor::on(const control::ReadBatchInOrder& m,
                    actors::ReplyTo<control::BatchResults> reply) {
  require(m.to, m.message);
  if (m.from > status_.size) {
    throw actors::Refusal{fmt::format("the batch has {} jobs, which count from 0, and no job {}",
                                      status_.size, m.from),
                          base::Errc::invalid_argument};
  }
  add_reader({{m.to, m.message, m.from, m.limit, m.waits, m.job}, std::move(reply), true});
}

void BatchActor::add_reader(ResultReaders::Reader reader) {
  check_for_obstacle();
  if (readers_.add(values(), std::move(reader))) {
    set_timer();
  }
}

void BatchActor::set_timer() {
  if (!std::exchange(wakes_readers_, true)) {
    begun_at_last_wake_ = outbox().jobs().load().begun;
    (void)after(reader_wait, WakeBatchReaders{});
  }
}

void BatchActor::on(const WakeBatchReaders& /*unused*/) {
  wakes_readers_ = false;
  // If such jobs hold all workers of the pool, that is a deadlock, which `why` names.
  if (const actors::JobLoad load = outbox().jobs().load();
      load.begun == begun_at_last_wake_ && load.fresh > 0 && outbox().jobs().running() == 0 &&
      !fields_.is_paused() && !fields_.is_held()) {
    for (const std::string& job : readers_.waiting_jobs()) {
      system().core().observer().work().note_awaiting(status_.to, job, now());
    }
  }
  readers_.answer_all(values(), true);
  if (feeder_.awaits_turn()) {
    go_on();
  }
}

}  // namespace troupe::node

template const troupe::actors::ActorType& troupe::actors::actor_type<troupe::node::BatchActor>();
