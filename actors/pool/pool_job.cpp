#include "actors/pool/pool_job.hpp"

#include <algorithm>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/patterns/stream_source.hpp"
#include "actors/pool/pool_actor.hpp"
#include "actors/request/call_chain.hpp"
#include "actors/system/job_run.hpp"

namespace troupe::actors::detail {

namespace {

const char* const pool_has_ended = "the pool has ended";
/// Longer than the pause of a job that has not begun.
constexpr base::Duration decline_time = std::chrono::seconds{15};

/// How a job ended, on its way to the pool. If the pool is gone, the asker gets it.
struct Return {
  Return(std::shared_ptr<PoolJob> of, SystemCore& in, Envelope content)
      : job(std::move(of)), system(in), reply(std::move(content)) {}
  Return(const Return&) = delete;
  Return& operator=(const Return&) = delete;
  ~Return() {
    if (!reply) {
      return;
    }
    if (reply->kind == BlockKind::message) {
      job->message = std::move(reply);
      job->refuse(system, base::Outcome::stopped, pool_has_ended);
    } else {
      job->answer(std::move(reply));
    }
  }
  std::shared_ptr<PoolJob> job;
  SystemCore& system;
  Envelope reply;
};

/// Tells the pool how a run at a crew has ended. Most successes would change nothing there, and cost
/// it a turn each.
void tell_end_of_run(PoolDesk& desk, PoolJob& job, const SiteRun& run, RunReport::State state) {
  constexpr base::Duration success_interval = std::chrono::seconds{1};
  std::atomic<base::TimePoint>& tells_at = job.worker->tells_success_at;
  if (state == RunReport::State::replied) {
    const base::TimePoint now = desk.system->clock().coarse_now();
    if (!run.is_trial && now < tells_at.load(std::memory_order_relaxed)) {
      return;
    }
    tells_at.store(now + success_interval, std::memory_order_relaxed);
  } else if (state == RunReport::State::failed || state == RunReport::State::timed_out) {
    tells_at.store(base::TimePoint::min(), std::memory_order_relaxed);
  } else {
    return;
  }
  desk.call([crew = job.worker, run, state](PoolActor& pool) {
    pool.run_ended(crew->site, run, state);
  });
}

/// On the thread that ends the job: the worker's, or another one if the worker's node was lost.
void end_job(const std::shared_ptr<PoolDesk>& desk, const std::shared_ptr<PoolJob>& job,
             Envelope&& reply) {
  const bool is_answered = reply->kind != BlockKind::message && is_answer(reply);
  PoolWorker& worker = *job->worker;
  std::optional<RunAnswer> run_end;
  // A stale offer is refused at once, which says nothing about the time of jobs.
  if (job->is_offer && reply->kind == BlockKind::reply && (worker.is_pool || job->run)) {
    run_end = read_run_answer(*reply);
    if (run_end->ran >= base::Duration{}) {
      worker.prefetch.note_run(run_end->ran);
    }
    worker.prefetch.note_end(desk->system->clock().coarse_now() - job->offered_at);
  } else if (job->is_offer && !is_answered) {
    worker.prefetch.note_return();
  }
  if (job->run && !job->is_early &&
      (!is_answered || (run_end && run_end->state == RunReport::State::not_begun))) {
    worker.declines_until = desk->system->clock().coarse_now() + decline_time;
  }
  // It ends before the pool can see the free worker.
  if (const auto run = std::exchange(job->run, nullptr); run && run_end) {
    tell_end_of_run(*desk, *job, *run, run_end->state);
  }
  if (is_answered) {
    job->answer(std::move(reply));
    if (job->key) {
      job->key->remove(*job);
    }
  }
  if (job->is_offer) {
    worker.offers.fetch_sub(1, std::memory_order_seq_cst);
  }
  const bool is_last = worker.jobs.fetch_sub(1, std::memory_order_seq_cst) == 1;
  // Before the pool is woken. A pool that sets the position later reads the counts afterwards.
  if (const std::size_t position = worker.position.load(std::memory_order_seq_cst);
      position != PoolWorker::no_position) {
    const base::MutexLock lock{desk->mutex};
    desk->relieved.push_back(position);
  }
  // After all counts. Pairs with PoolActor::is_key_busy().
  if (is_answered && job->key && job->key->is_awaited.exchange(false, std::memory_order_seq_cst)) {
    const base::MutexLock lock{desk->mutex};
    desk->relieved_keys.push_back(job->key->id);
  }
  if (!is_answered) {
    const auto ended = std::make_shared<Return>(job, *desk->system, std::move(reply));
    desk->call([ended](PoolActor& pool) { pool.job_failed(ended->job, std::move(ended->reply)); });
  } else if (desk->wants_room.load(std::memory_order_seq_cst)
                 ? desk->wants_room.exchange(false, std::memory_order_seq_cst)
                 : is_last && worker.is_retired.load(std::memory_order_seq_cst)) {
    desk->wake();
  }
}

/// The reply of a stream leaves before its handler runs. The asker gets it now, but the worker is
/// busy until the stream's source says that the handler has returned.
void end_job_behind_stream(const std::shared_ptr<PoolDesk>& desk, const std::shared_ptr<PoolJob>& job,
                           Envelope&& reply) {
  SystemCore& system = *desk->system;
  StreamHandle source;
  const bool can_ask = source.take_from(reply, system.resolver()) && source;
  const base::ActorId request =
      can_ask ? system.requests().open(base::time_never, work_caller) : base::ActorId{};
  if (!request) {
    end_job(desk, job, std::move(reply));
    return;
  }
  Envelope question =
      make_answerable(Envelope::of(BlockKind::message, message_type<StreamHandled>, StreamHandled{}));
  question->set_reply({&system.requests(), request});
  question->is_accepted = true;
  // First, because the source ends with its reader.
  (void)source.pass_on(std::move(question));
  ++job->worker->streams;
  job->answer(std::move(reply));
  // A failure ends the job too. The reader hears of it, so nothing is repeated.
  system.requests().call_when_ready(request, [desk, job](Envelope&& /*answer*/) {
    const std::shared_ptr<PoolWorker> worker = job->worker;
    end_job(desk, job, done_reply());
    --worker->streams;
  });
}

}  // namespace

void PoolDesk::call(std::function<void(PoolActor&)> function) {
  (void)system->handle().call(pool, [self = shared_from_this(), function = std::move(function)] {
    if (self->actor != nullptr) {
      function(*self->actor);
    }
  });
}

void PoolDesk::wake() {
  call([](PoolActor& actor_of_pool) { actor_of_pool.go_on(); });
}

void PoolKey::remove(const PoolJob& job) {
  if (job.is_offer) {
    has_offer.store(false, std::memory_order_seq_cst);
  }
  jobs.fetch_sub(1, std::memory_order_seq_cst);
}

PoolBroadcast::~PoolBroadcast() {
  asker_.fail(failure_.value_or(
      AskError{AskError::Kind::may_have_run, base::Outcome::stopped, "no worker answered"}));
}

void PoolBroadcast::end(Envelope reply) {
  ReplyRight asker;
  {
    base::MutexLock lock{mutex_};
    if (is_answer(reply)) {
      asker = std::move(asker_);
    } else if (!failure_ || failure_->kind == AskError::Kind::not_run) {
      failure_ = error_of(reply);
    }
  }
  if (asker) {
    asker.send(std::move(reply));
  }
}

void PoolJob::end_count(bool has_begun) {
  if (const std::shared_ptr<PoolDesk> desk = std::move(counted_at)) {
    desk->unused_starts.fetch_add(has_begun ? 0 : 1, std::memory_order_seq_cst);
    desk->offers.fetch_sub(1, std::memory_order_seq_cst);
  }
}

void PoolJob::answer(Envelope reply) {
  if (counted_at) {
    end_count(reply->kind == BlockKind::reply ||
              error_of(reply).kind == AskError::Kind::may_have_run);
  }
  if (broadcast) {
    broadcast->end(std::move(reply));
    return;
  }
  if (may_have_run && reply->kind == BlockKind::failure) {
    AskError error = error_of(reply);
    if (error.kind == AskError::Kind::not_run) {
      error.kind = AskError::Kind::may_have_run;
      reply = failure_envelope(std::move(error));
    }
  }
  asker.send(std::move(reply));
}

void PoolJob::refuse(SystemCore& system, base::Outcome outcome, std::string why) {
  const AskError error{AskError::Kind::not_run, outcome, std::move(why)};
  if (message && !may_have_run && message->type_id != message_type<JobOffer>.id) {
    system.count_sent();  // again: the pool had it
    system.dead_letter(std::exchange(message, {}), error);
  }
  answer(failure_envelope(error));
}

Envelope copy_of(const MessageBlock& message) {
  Envelope copy = copy_message(message, Answerable::yes);
  copy->sender = message.sender;
  copy->deadline = message.deadline;
  copy->note_arrival(message.time_at_arrival());
  copy->by_name = message.by_name;
  copy_trace(message, copy);
  return copy;
}

base::Outcome begin_job(const std::shared_ptr<PoolDesk>& desk,
                        const std::shared_ptr<PoolJob>& job) {
  PendingRequests& requests = desk->system->requests();
  const bool is_kept = job->is_idempotent || job->worker->is_pool;
  Envelope message = is_kept ? copy_of(*job->message) : make_answerable(std::move(job->message));
  const base::ActorId request = requests.open(base::time_never, work_caller);
  base::Outcome outcome = base::Outcome::mailbox_full;  // too many asks are open
  if (request) {
    job->open.store(++job->requests);
    requests.call_when_ready(request, [desk, job, number = job->requests](Envelope&& reply) {
      if (!job->take(number)) {
        return;
      }
      if (job->outlasts_reply) {
        end_job_behind_stream(desk, job, std::move(reply));
      } else {
        end_job(desk, job, std::move(reply));
      }
    });
    message->target = job->worker->ref.id();
    message->set_reply({&requests, request});
    message->is_job = true;
    job->worker->jobs.fetch_add(1, std::memory_order_seq_cst);
    if (job->is_offer) {
      job->worker->offers.fetch_add(1, std::memory_order_seq_cst);
    }
    outcome = job->worker->ref.deliver(std::move(message));
  }
  if (outcome != base::Outcome::accepted) {
    if (request) {
      if (!job->take(job->requests)) {
        return base::Outcome::accepted;  // its end is on the way to the pool
      }
      job->worker->offers.fetch_sub(job->is_offer ? 1 : 0, std::memory_order_seq_cst);
      job->worker->jobs.fetch_sub(1, std::memory_order_seq_cst);
      requests.close(request);
    }
    if (!is_kept) {
      message->set_reply({});
      job->message = std::move(message);
    }
  }
  return outcome;
}

void give_back(SystemCore& system, Envelope left) {
  if (left->is_job) {
    left->is_job = false;
    left->target = left->take_reply().request;
    (void)system.requests().deliver(std::move(left));
    return;
  }
  system.count_sent();  // the cell counts it as delivered
  system.dead_letter(std::move(left),
                     {AskError::Kind::not_run, base::Outcome::stopped, "the actor has ended"});
}

}  // namespace troupe::actors::detail
