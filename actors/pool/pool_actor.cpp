#include "actors/pool/pool_actor.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>
#include <utility>

#include "actors/actor_system.hpp"
#include "actors/cell/actor_cell.hpp"
#include "actors/jobs/run_tracker.hpp"
#include "actors/pool/room_index.hpp"
#include "actors/request/coded_reason.hpp"
#include "actors/state/large_body.hpp"
#include "actors/system/job_run.hpp"
#include "actors/system/namesakes.hpp"
#include "actors/system/observer.hpp"
#include "actors/system/runtime_requests.hpp"
#include "base/check.hpp"
#include "base/mutex.hpp"

namespace troupe::actors::detail {

namespace {

/// While a retired worker waits in a coroutine, it is looked at so often.
constexpr base::Duration retired_interval = std::chrono::milliseconds{10};

/// A retry waits for at most this time for a crew that takes nothing.
constexpr base::Duration retry_wait_max = std::chrono::minutes{1};
/// Each look at the retries passes at most so many that wait, because it follows each message.
constexpr std::size_t passed_retries_max = 64;

/// Whether the error says that the worker is gone, and not what it thinks of the message.
bool is_end(base::Outcome outcome) {
  return outcome == base::Outcome::stopped || outcome == base::Outcome::node_lost ||
         outcome == base::Outcome::no_such_actor || outcome == base::Outcome::mailbox_full;
}

/// The asks and tells that the worker has not finished.
std::uint32_t messages_at(const PoolWorker& worker) {
  const std::uint32_t all = worker.jobs.load(std::memory_order_seq_cst);
  return all - std::min(all, worker.offers.load() + worker.streams.load());
}

}  // namespace

PoolActor::PoolActor(std::shared_ptr<const PoolSetup> setup)
    : setup_(std::move(setup)), desk_(setup_->desk), workers_wanted_(setup_->workers) {
  if (desk_->system == nullptr) {  // the same for each life, and read by other threads later
    desk_->system = &system().core();
    desk_->pool = cell().ref();
  }
  desk_->actor = this;
  dispatcher().set_limits(setup_->limits);
  if (setup_->routing == Routing::by_key) {
    dispatcher().set_keys({[this](MessageBlock& offer) { return key_of_offer(offer); },
                          [this](std::uint64_t key) { return is_key_busy(key); }});
  }
  if (setup_->is_crew) {
    system().core().observer().add_crew(cell(), setup_->worker_type->kind);
  } else {
    obey_rules();
    blame().set_enabled(setup_->blame);
  }
}

/// What waits goes where the mailbox goes, before it.
PoolActor::~PoolActor() {
  desk_->actor = nullptr;
  if (setup_->is_crew) {
    system().core().observer().remove_crew(desk_->pool.id());
  }
  for (auto* group : {&retired_, &workers_}) {
    for (const auto& worker : *group) {
      for (const Job& job : std::exchange(worker->bound, {})) {  // their keys own the worker
        asks_.give_back(job);
      }
    }
  }
  for (const auto& [key, queue] : key_queues_) {
    for (const auto& [turn, job] : queue.messages) {
      asks_.give_back(job);
    }
  }
  const auto end = [this](const Job& job) {
    if (job->may_have_run || job->broadcast) {
      job->refuse(system().core(), base::Outcome::stopped, "the pool has ended");
    } else {
      job->message = make_answerable(std::move(job->message));
      pass_on(job->release());
    }
    return true;
  };
  std::ranges::for_each(retries_, end);
  asks_.remove_if(end);
}

void PoolActor::on_start() {
  go_on();
}

void PoolActor::on(const Resize& m) {
  workers_wanted_ = m.workers;
  desk_->wake();  // a handler cannot hold the mailbox
}

void PoolActor::on_unhandled(Envelope&& message) {
  if (message->type_id == message_type<JobOffer>.id) {
    // A client's `send` comes through the mailbox.
    if (!refuse_namesake(Activation{*this}, message)) {
      take_offer(std::move(message));
    }
    return;
  }
  count_taken();
  const auto job = std::make_shared<PoolJob>();
  job->hold(std::move(message));
  if (!retries_.empty() || !asks_.is_empty() || !route(job)) {
    asks_.push(job);
  }
  // While retries wait for some crews, the others may have room for this message.
  if (!retries_.empty() ||
      (waiting() > 0 && !(desk_->wants_room.load(std::memory_order_seq_cst) && !is_full()))) {
    go_on();
  } else if (waiting() > 0) {
    fit_mailbox();
  }
}

void PoolActor::job_failed(const Job& job, Envelope reply) {
  leave_key(*job);
  const bool is_broadcast = setup_->routing == Routing::broadcast && !job->is_offer;
  if (reply->kind == BlockKind::message) {
    job->message = std::move(reply);
    if (is_broadcast) {
      job->refuse(system().core(), base::Outcome::stopped, "the worker has ended");
    } else {
      wait_again(job);
    }
    go_on();
    return;
  }
  const AskError error = error_of(reply);
  const ReasonCode code = job->is_offer ? CodedReason::of(error).code : ReasonCode::none;
  if (code == ReasonCode::worker_left && !job->worker->is_pool) {
    // It ends when its handler returns. Nothing waits for that, and go_on() starts another one.
    SystemCore::stop(job->worker->ref);
    remove_worker(job->worker->ref);
    job->answer(answer_after_run(RunReport::State::timed_out));
    go_on();
    return;
  }
  if (code == ReasonCode::crew_stays_busy && job->message) {
    wait_again(job);
    go_on();
    return;
  }
  const bool has_run = error.kind == AskError::Kind::may_have_run;
  job->may_have_run = job->may_have_run || has_run;
  if (!has_run && job->worker->is_pool && is_end(error.outcome)) {
    job->worker->is_alive = false;
  }
  job->failures += has_run && job->is_idempotent ? 1 : 0;
  const bool may_repeat = has_run ? job->is_idempotent && job->has_attempts()
                                  : job->is_idempotent || !job->may_have_run;
  if (job->message && is_end(error.outcome) && may_repeat && !is_broadcast &&
      !(has_run && leaves_retry_to_pool(*job))) {
    if (has_run && !job->worker->site.empty() && !job->had_turn_in_key) {
      job->failed_at.push_back(job->worker->site);
    }
    wait_again(job);
  } else if (has_run && !job->has_attempts()) {
    // With this outcome, no other pool and no asker's node begins it again.
    job->answer(failure_envelope({AskError::Kind::may_have_run, base::Outcome::refused,
                                  "its workers have failed: " + error.reason}));
  } else {
    job->answer(std::move(reply));
  }
  go_on();
}

/// The fault may be this node's. So a crew tries an ask once, and its pool tries again (G11).
bool PoolActor::leaves_retry_to_pool(const PoolJob& job) const {
  // A key stays with its crew, for its order. So does a tell, which has no deadline: it would be
  // lost if the pool's actor moved meanwhile, whereas an asker's node repeats an ask.
  const bool may_leave_crew = !job.had_turn_in_key && job.message->deadline != base::time_never;
  return setup_->is_crew && may_leave_crew;
}

void PoolActor::run_ended(const std::string& site, const SiteRun& run, RunReport::State state) {
  const bool had_strikes = !blame().quarantine().is_empty();
  blame().note_end(site, run, state);
  if (had_strikes || !blame().quarantine().is_empty()) {
    go_on();
  }
}

void PoolActor::end_when_done() {
  is_ending_ = true;
  workers_wanted_ = 0;
  go_on();
}

void PoolActor::end_if_idle() {
  if (const Load open = load(); open.waiting + open.begun == 0 && dispatcher().is_empty()) {
    end_when_done();
  }
}

std::uint32_t PoolActor::unfinished_messages() const {
  std::uint32_t messages = 0;
  for (const auto& worker : retired_) {
    messages += messages_at(*worker);
  }
  return messages;
}

std::uint64_t PoolActor::owed_messages() const {
  std::uint64_t open = waiting() + unfinished_messages();
  for (const auto& worker : workers_) {
    open += messages_at(*worker);
  }
  return open;
}

// Waiting.

std::size_t PoolActor::waiting() const {
  return retries_.size() + asks_.size() + bound_ + queued_for_keys_;
}

bool PoolActor::is_full() const {
  // A crew that ends returns what is in its mailbox now, before its pool's actor has moved (G12).
  if (is_ending_) {
    return false;
  }
  // What is held back from a crew's free room does not close the mailbox to other keys.
  const bool has_crews = queued_for_keys_ > 0 && !workers_.empty() && workers_.front()->is_pool;
  const std::size_t spared = has_crews ? workers_.front()->room / 2 : 0;
  return waiting() - std::min(queued_for_keys_, spared) >= setup_->waiting_max;
}

/// The mailbox has the room that the waiting messages leave, so that a burst can use the whole bound.
void PoolActor::fit_mailbox() {
  if (setup_->messages_max == 0) {
    return;
  }
  const auto taken = static_cast<std::uint32_t>(std::min<std::size_t>(waiting(), setup_->waiting_max));
  if (const std::uint32_t room = std::max(setup_->messages_max - taken, 1U);
      room != cell().queued_max()) {
    cell().set_queued_max(room);
  }
}

AnyPool::Load PoolActor::load() const {
  Load all{.waiting = waiting(),
           .jobs_behind_keys = dispatcher().busy_keys().size(),
           .obstacle = dispatcher().held_text()};
  for (const Workers* group : {&retired_, &workers_}) {
    for (const auto& worker : *group) {
      const std::uint32_t jobs = worker->jobs.load(std::memory_order_seq_cst);
      all.begun += jobs;
      if (group == &workers_ && !worker->is_pool) {
        ++all.workers;
        all.busy += jobs > 0 ? 1 : 0;
      }
    }
  }
  return all;
}

void PoolActor::go_on() {
  apply_size();
  if (!give_what_waits() && !desk_->wants_room.load(std::memory_order_seq_cst)) {
    // Once more: a job that ended before the wish was seen woke nobody. Pairs with end_job().
    desk_->wants_room.store(true, std::memory_order_seq_cst);
    if (give_what_waits()) {
      desk_->wants_room.store(false, std::memory_order_seq_cst);
    }
  }
  let_retired_end();
  set_alarm();
  fit_mailbox();
  if (!is_full()) {
    if (holding_) {
      std::exchange(holding_, {}).resume();
    }
  } else if (!is_holding_) {
    is_holding_ = true;
    (void)cell().start_task(hold_mailbox());
  }
}

/// False: there is no room for some of it.
bool PoolActor::give_what_waits() {
  if (bound_ > 0) {
    for (const auto& worker : retired_) {
      give_bound(worker);
    }
    if (const RoomIndex* const rooms = index()) {
      for (const std::size_t position : rooms->with_room_for_bound()) {
        give_bound(workers_[position]);
      }
    } else {
      for (const auto& worker : workers_) {
        give_bound(worker);
      }
    }
  }
  if (is_ending_ ||
      (setup_->is_crew && cell().system().runs().intake() != RunTracker::Intake::all_jobs)) {
    dispatcher().refuse_all("the pool is ending");
  }
  if (setup_->routing == Routing::by_key) {
    free_keys();
  }
  give_retries();
  while (is_turn_of_offers() ? give_offer() || give_message() : give_message() || give_offer()) {
  }
  pass_held_offers();
  return waiting() == 0 && dispatcher().is_empty();
}

bool PoolActor::has_room_for_bound(const PoolWorker& worker) const {
  return !worker.bound.empty() && worker.is_alive && worker.jobs < worker.room;
}

void PoolActor::give_bound(const std::shared_ptr<PoolWorker>& worker) {
  while (has_room_for_bound(*worker) && give(worker, worker->bound.front())) {
    worker->bound.pop_front();
    --bound_;
  }
  note_room(*worker);
}

/// False: none waits, or no worker has room.
bool PoolActor::give_message() {
  if (!asks_.give_first([this](const Job& job) { return route(job); })) {
    return false;
  }
  dispatcher().note_message();
  return true;
}

void PoolActor::give_retries() {
  for (std::size_t at = 0; at < std::min(retries_.size(), passed_retries_max);) {
    const Job job = retries_[at];
    job->crew = choose_for_retry(*job);
    const bool is_routed = (job->crew != nullptr || is_ending_) && route(job);
    job->crew.reset();
    if (is_routed) {
      retries_.erase(retries_.begin() + static_cast<std::ptrdiff_t>(at));
    } else {
      ++at;
    }
  }
}

/// Null while the ask has to wait. It waits for a crew that has not failed it, because a broken
/// crew fails fast, and so always has room.
std::shared_ptr<PoolWorker> PoolActor::choose_for_retry(const PoolJob& job) {
  const base::TimePoint time = now();
  bool waits = false;
  for (std::size_t i = 0; i < workers_.size(); ++i) {
    const std::size_t at = (next_ + i) % workers_.size();
    PoolWorker& crew = *workers_[at];
    if (!crew.is_alive || crew.room == 0 ||
        std::ranges::find(job.failed_at, crew.site) != job.failed_at.end()) {
      continue;
    }
    if (crew.has_room()) {
      next_ = at + 1;
      return workers_[at];
    }
    // That crew may hang, or run jobs for hours, and the failure may have been by chance. So the
    // ask keeps as much of its time as the crew has been full.
    crew.awaited_since = std::min(crew.awaited_since, time);
    const base::Duration waited = time - crew.awaited_since;
    waits = waits || (waited < retry_wait_max && time + waited < job.message->deadline);
  }
  return waits ? nullptr : choose();
}

// The jobs of deliver().

void PoolActor::take_offer(Envelope message) {
  JobOffer* const offer = decode_offer(message, cell().decode_context());
  if (offer == nullptr) {
    return;
  }
  if (offer->is_early && setup_->is_crew && !is_ending_) {
    offer->early_run =
        EarlyRun::ask(runner_at(cell(), *setup_->worker_type), *offer, new_run_number(cell()));
  }
  dispatcher().push(std::move(message), system().clock().coarse_now());
  go_on();
}

bool PoolActor::is_turn_of_offers() const {
  if (asks_.has_returned()) {
    return false;
  }
  const Job* const first = asks_.first_new();
  if (first == nullptr) {
    return true;
  }
  if (!setup_->is_by_priority) {
    return dispatcher().is_turn_of_jobs();
  }
  const auto priority_of = setup_->worker_type->priority_of;
  return dispatcher().is_turn_of_jobs(
      priority_of != nullptr ? priority_of((*first)->message->type_id) : 0);
}

/// With any routing, a worker gets one job at a time. So none waits behind a job that hangs, and an
/// urgent one finds no queue at the workers. A crew with short jobs gets some more early.
bool PoolActor::has_room_for_offer(const PoolWorker& worker, bool is_early) const {
  const std::uint64_t taken =
      std::uint64_t{worker.earlier_offers} + worker.offers.load(std::memory_order_seq_cst);
  const std::uint64_t places = worker.room / room_of_worker();
  if (!is_early) {
    return worker.has_room() && taken < places;
  }
  // A worker that a long ask keeps has no offer, and is no reason for an early one.
  const std::uint32_t offers_max = worker.prefetch.offers_a_worker();
  // A new burst needs room for all its offers.
  const std::uint64_t wanted = worker.burst_left > 0 ? 1 : burst_size(worker);
  return worker.is_alive && worker.is_pool && offers_max > 1 &&
         taken + wanted <= places * offers_max;
}

bool PoolActor::has_room_for_offer() {
  if (const RoomIndex* const rooms = index()) {
    return rooms->choose(RoomIndex::For::offer, 0).has_value();
  }
  return std::ranges::any_of(workers_, [&](const auto& one) { return has_room_for_offer(*one); });
}

/// False: none waits, or none may begin now.
bool PoolActor::give_offer() {
  if (dispatcher().is_empty() || workers_.empty()) {
    return false;
  }
  if (!workers_.front()->is_pool) {
    return has_room_for_offer() && give_offer_to(nullptr, false);
  }
  // An early job might come back, and lose its place in the order of its key.
  return give_offer_to_a_crew(false) ||
         (setup_->routing != Routing::by_key && (continue_burst() || give_offer_to_a_crew(true)));
}

std::uint64_t PoolActor::burst_size(const PoolWorker& crew) const {
  const std::uint64_t places = crew.room / room_of_worker();
  return std::max<std::uint64_t>(places * crew.prefetch.burst_a_worker(), 1);
}

/// False: no burst is under way, or its crew may not have the next job.
bool PoolActor::continue_burst() {
  for (const auto& crew : workers_) {
    if (crew->burst_left > 0 && burst_size(*crew) > 1 && has_room_for_offer(*crew, true) &&
        give_offer_to(crew, true)) {
      return true;
    }
    crew->burst_left = 0;
  }
  return false;
}

/// The routing chooses the crew that is tried first. Which job it may have depends on its site.
bool PoolActor::give_offer_to_a_crew(bool is_early) {
  const std::size_t next_before = next_;
  const std::shared_ptr<PoolWorker> first = choose(true, is_early);
  if (first == nullptr) {
    return false;
  }
  if (give_offer_to(first, is_early)) {
    return true;
  }
  for (std::size_t i = 0; i + 1 < workers_.size(); ++i) {
    const std::size_t at = (next_ + i) % workers_.size();
    if (has_room_for_offer(*workers_[at], is_early) && give_offer_to(workers_[at], is_early)) {
      next_ = at + 1;
      return true;
    }
  }
  next_ = next_before;
  return false;
}

/// Without a crew, the routing chooses a worker afterwards.
bool PoolActor::give_offer_to(const std::shared_ptr<PoolWorker>& crew, bool is_early) {
  if (dispatcher().limits().has_rate()) {
    for (std::uint32_t unused = desk_->unused_starts.exchange(0); unused > 0; --unused) {
      dispatcher().take_start_back();
    }
  }
  const base::TimePoint time = now();
  Dispatcher::Room room{.running = earlier_jobs_ + desk_->offers.load(std::memory_order_seq_cst),
                        .is_early = is_early,
                        .has_messages = waiting() > 0};
  if (crew != nullptr) {
    room.site = crew->site;
    room.has_tiny_jobs = crew->prefetch.has_tiny_jobs();
  }
  Envelope offer = dispatcher().next(room, time);
  if (!offer) {
    return false;
  }
  if (is_early) {
    crew->burst_left = (crew->burst_left > 0 ? crew->burst_left : burst_size(*crew)) - 1;
  }
  const auto job = make_shared_block<PoolJob>();
  job->is_early = is_early;
  job->offered_at = time;
  job->crew = crew;
  job->run = blame().note_start(room.site, offer->as<JobOffer>(), time);
  job->hold(std::move(offer));
  job->is_offer = true;
  job->counted_at = desk_;
  desk_->offers.fetch_add(1, std::memory_order_seq_cst);
  const bool is_routed = route(job);
  job->crew.reset();  // the crew may own the job now
  if (!is_routed) {
    wait_again(job);
  }
  return is_routed;
}

/// For a message that no worker has begun, or that may begin again.
void PoolActor::wait_again(const Job& job) {
  if (!job->is_offer) {
    if (job->failed_at.empty()) {
      asks_.give_back(job);
    } else {
      retries_.push_back(job);
    }
    return;
  }
  job->end_count(false);
  job->run.reset();
  job->message = make_answerable(std::move(job->message));
  if (Envelope offer = job->release(); decode_offer(offer, cell().decode_context()) != nullptr) {
    dispatcher().give_back(std::move(offer), now());
  }
}

void PoolActor::return_early_offer(Envelope offer) {
  refuse_offer(offer, base::Outcome::mailbox_full, text_of(ReasonCode::crew_stays_busy));
}

std::optional<std::string> PoolActor::overdue_hint() const {
  if (setup_->is_crew) {
    return std::nullopt;
  }
  return "; `troupe why` of the pool shows what they run";
}

struct PoolActor::Hold {
  PoolActor& pool;
  [[nodiscard]] bool await_ready() const { return !pool.is_full(); }
  void await_suspend(std::coroutine_handle<> waiting) const {
    pool.holding_ = Suspension::of_current_actor(waiting);
  }
  void await_resume() const {}
};

/// While this coroutine waits, the mailbox is left alone.
Task<Envelope> PoolActor::hold_mailbox() {
  while (is_full()) {
    const Hold room{*this};
    co_await room;
  }
  is_holding_ = false;
  co_return done_reply();
}

// Routing.

/// Calls a function that may run the message's own code, such as its copy constructor. An exception
/// ends the message, not the pool.
template <class Function>
bool PoolActor::guarded(const Job& job, Function function) {
  try {
    return function();
  } catch (...) {
    leave_key(*job);
    job->refuse(system().core(), base::Outcome::refused,
                "the pool could not pass it on: " + text_of_exception());
    return true;
  }
}

bool PoolActor::route(const Job& job) {
  return guarded(job, [&] { return route_now(job); });
}

void PoolActor::leave_key(PoolJob& job) {
  if (job.key) {
    job.key->remove(job);
    dispatcher().free_key(std::exchange(job.key, nullptr)->id);
  }
}

/// The sender of a JobOffer counts its attempts, and a worker says whether it knows the job.
JobTraits PoolActor::traits_of(MessageBlock& message) {
  const void* const context = cell().decode_context();
  if (message.type_id != message_type<JobOffer>.id) {
    return setup_->worker_type->job_traits(message, context);
  }
  JobTraits traits;
  if (setup_->routing == Routing::by_key) {
    TROUPE_CHECK(message.type == &message_type<JobOffer>, "take_offer() has decoded it");
    const StoredDelivery& job = message.as<JobOffer>().job;
    traits = setup_->worker_type->job_traits(
        *Envelope::encoded(BlockKind::message, job.type_id, job.shape,
                           LargeBody::readable_part(job.body)),
        context);
  }
  return {.is_known = true, .has_key = traits.has_key, .key = traits.key};
}

bool PoolActor::route_now(const Job& job) {
  const JobTraits traits = traits_of(*job->message);
  if (!traits.is_known) {
    job->refuse(system().core(), base::Outcome::refused, "the workers' protocol lacks the message");
    return true;
  }
  if (const base::Outcome lapse = lapse_of(*job, !setup_->is_crew);
      lapse != base::Outcome::accepted) {
    job->refuse(system().core(), lapse,
                lapse == base::Outcome::expired
                    ? "its deadline passed in the pool"
                    : "its asker gave it up while it waited in the pool");
    return true;
  }
  if (is_ending_) {
    job->answer(
        failure_envelope({AskError::Kind::not_run, base::Outcome::stopped, "the pool is ending"}));
    return true;
  }
  if (setup_->routing == Routing::broadcast && !job->is_offer) {
    return give_to_all(job);
  }
  job->is_idempotent = traits.is_idempotent;
  job->outlasts_reply = traits.writes_stream && !setup_->worker_type->is_reentrant;
  if (setup_->routing == Routing::by_key && traits.has_key) {
    return route_by_key(job, traits.key);
  }
  const std::shared_ptr<PoolWorker> worker = job->crew ? job->crew : choose(job->is_offer);
  return worker != nullptr && give(worker, job);
}

/// A worker that has room, or null.
std::shared_ptr<PoolWorker> PoolActor::choose(bool is_offer, bool is_early) {
  const std::size_t count = workers_.size();
  const std::size_t first =
      setup_->routing == Routing::random && count > 0 ? random().below(count) : next_;
  if (const RoomIndex* const rooms = index()) {
    const auto at = rooms->choose(is_offer ? RoomIndex::For::offer : RoomIndex::For::message, first);
    if (!at) {
      return nullptr;
    }
    next_ = *at + 1;
    return workers_[*at];
  }
  std::size_t best = count;
  for (std::size_t i = 0; i < count && (best == count || takes_least_loaded()); ++i) {
    const std::size_t at = (first + i) % count;
    if ((is_offer ? has_room_for_offer(*workers_[at], is_early) : workers_[at]->has_room()) &&
        (best == count || workers_[at]->jobs < workers_[best]->jobs)) {
      best = at;
    }
  }
  if (best == count) {
    return nullptr;
  }
  next_ = best + 1;
  return workers_[best];
}

bool PoolActor::takes_least_loaded() const {
  return setup_->routing == Routing::least_loaded || setup_->routing == Routing::by_key;
}

/// Brings the index up to date. Null for few workers, and for crews, of which each node has one.
const RoomIndex* PoolActor::index() {
  if (workers_.size() <= searched_workers_max || workers_.front()->is_pool) {
    return nullptr;
  }
  if (!index_) {
    index_ = std::make_unique<RoomIndex>(workers_.size());
    for (std::size_t at = 0; at < workers_.size(); ++at) {
      workers_[at]->position.store(at, std::memory_order_seq_cst);  // pairs with end_job()
      note_room(*workers_[at]);
    }
  }
  std::vector<std::size_t> relieved;
  {
    const base::MutexLock lock{desk_->mutex};
    relieved.swap(desk_->relieved);
  }
  for (const std::size_t at : relieved) {
    if (at < workers_.size()) {  // else it is of an earlier index
      note_room(*workers_[at]);
    }
  }
  return index_.get();
}

/// Follows each change that the pool makes to a worker.
void PoolActor::note_room(const PoolWorker& worker) {
  if (const std::size_t at = worker.position.load(std::memory_order_relaxed);
      at != PoolWorker::no_position) {
    index_->set(at, {.load = takes_least_loaded() ? worker.jobs.load() : 0,
                     .takes_message = worker.has_room(),
                     .takes_offer = has_room_for_offer(worker),
                     .takes_bound = has_room_for_bound(worker)});
  }
}

/// Precedes each change of `workers_`.
void PoolActor::drop_index() {
  if (index_) {
    index_.reset();
    for (const auto& worker : workers_) {
      worker->position.store(PoolWorker::no_position, std::memory_order_seq_cst);
    }
  }
}

bool PoolActor::give(const std::shared_ptr<PoolWorker>& worker, const Job& job) {
  return guarded(job, [&] {
    job->worker = worker;
    worker->awaited_since = base::time_never;
    const base::Outcome outcome = begin_job(desk_, job);
    if (outcome != base::Outcome::accepted && outcome != base::Outcome::mailbox_full) {
      worker->is_alive = false;
    }
    note_room(*worker);
    return outcome == base::Outcome::accepted;
  });
}

/// The job waits for this very worker if the worker has no room.
void PoolActor::give_or_bind(const std::shared_ptr<PoolWorker>& worker, const Job& job) {
  TROUPE_CHECK(!job->is_offer, "an offer waits only in the dispatcher, where limits hold");
  if (!worker->has_room() || !give(worker, job)) {
    worker->bound.push_back(job);
    ++bound_;
    note_room(*worker);
  }
  (void)index();  // keys and broadcasts choose no worker, and the desk's list must not grow
}

bool PoolActor::route_by_key(const Job& job, std::uint64_t key) {
  if (!job->is_offer && !earlier_keys_) {
    return false;
  }
  if (!job->is_offer && queue_for_key(job, key)) {
    return true;
  }
  std::shared_ptr<PoolKey>& place = keys_[key];
  if (place == nullptr || place->jobs.load(std::memory_order_seq_cst) == 0) {
    const std::shared_ptr<PoolWorker> worker = job->crew ? job->crew : choose(job->is_offer);
    if (worker == nullptr) {
      return false;
    }
    place = std::make_shared<PoolKey>();
    place->id = key;
    place->worker = worker;
  }
  place->jobs.fetch_add(1, std::memory_order_seq_cst);
  job->key = place;
  job->had_turn_in_key = true;
  if (job->is_offer) {
    place->has_offer.store(true, std::memory_order_seq_cst);
    if (!give(place->worker, job)) {
      leave_key(*job);
      return false;
    }
    if (const auto queue = key_queues_.find(key); queue != key_queues_.end()) {
      ++queue->second.offers;
      queue->second.is_idle = false;
    }
  } else {
    give_or_bind(place->worker, job);
  }
  if (keys_.size() > keys_max_) {
    std::erase_if(keys_, [](const auto& entry) {
      return entry.second == nullptr || entry.second->jobs.load(std::memory_order_seq_cst) == 0;
    });
    keys_max_ = std::max<std::size_t>(64, 2 * keys_.size());
  }
  return true;
}

bool PoolActor::give_to_all(const Job& job) {
  if (workers_.empty()) {
    return false;
  }
  std::vector<Job> copies;
  for (std::size_t i = 0; i < workers_.size(); ++i) {
    copies.push_back(std::make_shared<PoolJob>());
    copies.back()->message = copy_of(*job->message);
  }
  const auto broadcast =
      job->asker ? std::make_shared<PoolBroadcast>(std::move(job->asker)) : nullptr;
  for (std::size_t i = 0; i < workers_.size(); ++i) {
    copies[i]->broadcast = broadcast;
    give_or_bind(workers_[i], copies[i]);
  }
  return true;
}

// The turns of jobs and messages with one key.

std::optional<std::uint64_t> PoolActor::key_of_offer(MessageBlock& offer) {
  try {
    const JobTraits traits = traits_of(offer);
    return traits.has_key ? std::optional{traits.key} : std::nullopt;
  } catch (...) {
    return std::nullopt;  // route() meets the same exception, and tells the sender
  }
}

/// Null if no worker has a job or a message of it.
PoolKey* PoolActor::key_in_use(std::uint64_t key) const {
  const auto at = keys_.find(key);
  return at != keys_.end() && at->second && at->second->jobs.load(std::memory_order_seq_cst) > 0
             ? at->second.get()
             : nullptr;
}

std::vector<std::uint64_t> PoolActor::keys_of_messages() const {
  std::vector<std::uint64_t> keys;
  for (const auto& [key, place] : keys_) {
    if (place && place->jobs.load() > (place->has_offer.load() ? 1U : 0U)) {
      keys.push_back(key);
    }
  }
  return keys;
}

bool PoolActor::is_key_busy(std::uint64_t key) {
  if (const auto queue = key_queues_.find(key); queue != key_queues_.end() && queue->second.is_due()) {
    return true;
  }
  PoolKey* const place = key_in_use(key);
  if (place == nullptr) {
    return false;
  }
  place->is_awaited.store(true, std::memory_order_seq_cst);  // first; pairs with end_job()
  // A job follows mere messages to their worker at once, so a stream of them cannot starve it.
  return place->jobs.load(std::memory_order_seq_cst) > 0 &&
         (place->has_offer.load(std::memory_order_seq_cst) ||
          place->worker->is_retired.load(std::memory_order_seq_cst) ||
          !has_room_for_offer(*place->worker));
}

/// Whether further messages of the key would take room from other keys. They wait by themselves
/// then, so that one busy key delays only itself.
bool PoolActor::has_its_share(std::uint64_t key, bool has_queue) const {
  if (earlier_keys_ && earlier_keys_->contains(key)) {
    return true;  // at another crew, they would overtake those of the pool's last actor (G2)
  }
  const PoolKey* const place = key_in_use(key);
  // A crew gets no more than that share. Among many workers, another key finds one of its own.
  if (place == nullptr || is_ending_ || setup_->is_crew || index_) {
    return false;
  }
  const PoolWorker& worker = *place->worker;
  const std::uint32_t jobs = worker.jobs.load(std::memory_order_seq_cst);
  // Half of a crew keeps a slow link busy.
  const bool has_many = place->jobs.load(std::memory_order_seq_cst) >= room_default &&
                        (2 * jobs >= worker.room || !worker.has_room());
  const bool is_last_place = asks_.first_new() != nullptr && jobs + 1 >= worker.room;
  return has_many || (has_queue && (is_last_place || !worker.has_room()));
}

/// False if the message need not wait for jobs or messages of its key.
bool PoolActor::queue_for_key(const Job& job, std::uint64_t key) {
  const std::size_t held = dispatcher().busy_keys().size_of(key);
  const auto known = key_queues_.find(key);
  const bool has_queue = known != key_queues_.end() && !known->second.messages.empty();
  if (job->had_turn_in_key ||
      (!has_queue && (held == 0 || key_in_use(key) == nullptr) && !has_its_share(key, false))) {
    return false;
  }
  // Asks have deadlines, so they pass a backlog that is larger than the pool.
  std::size_t places = 0;
  for (auto at = workers_.begin(); at != workers_.end() && places < held; ++at) {
    places += (*at)->room / room_of_worker();
  }
  KeyQueue& queue = key_queues_[key];
  queue.messages.emplace_back(queue.offers + std::min(held, places), job);
  job->had_turn_in_key = true;
  ++queued_for_keys_;
  return true;
}

/// Precedes the giving of offers.
void PoolActor::free_keys() {
  if (dispatcher().is_empty() && key_queues_.empty()) {
    return;
  }
  std::vector<std::uint64_t> relieved;
  {
    const base::MutexLock lock{desk_->mutex};
    relieved.swap(desk_->relieved_keys);
  }
  for (const std::uint64_t key : relieved) {
    dispatcher().free_key(key);
  }
  for (auto& [key, queue] : key_queues_) {
    // At the worker, a message would overtake a job that still waits for its permit.
    if (const PoolKey* const place = key_in_use(key);
        place == nullptr || !place->has_offer.load(std::memory_order_seq_cst) || is_ending_) {
      give_queued(key, queue);
      queue.is_idle = is_ending_ || key_in_use(key) == nullptr;
    }
  }
}

void PoolActor::give_queued(std::uint64_t key, KeyQueue& queue) {
  // What has come back from a worker is older (G2).
  while (queue.is_due() && !asks_.has_returned() && !has_its_share(key, true) &&
         route(queue.messages.front().second)) {
    queue.messages.pop_front();
    --queued_for_keys_;
  }
  dispatcher().free_key(key);
}

/// Follows the giving of offers. If a key is still idle, its offers are gone, or wait for a pause, a
/// limit or a worker. None of these holds for asks and tells.
void PoolActor::pass_held_offers() {
  for (auto at = key_queues_.begin(); at != key_queues_.end();) {
    auto& [key, queue] = *at;
    if (std::exchange(queue.is_idle, false)) {
      for (auto& [turn, job] : queue.messages) {
        turn = 0;
      }
      give_queued(key, queue);
    }
    at = queue.messages.empty() ? key_queues_.erase(at) : std::next(at);
  }
}

// Workers.

void PoolActor::apply_size() {
  while (workers_.size() > workers_wanted_) {
    retire_worker(workers_.size() - 1);
  }
  while (workers_.size() < workers_wanted_) {
    auto worker = start_worker();
    if (worker == nullptr) {
      return;
    }
    add_worker(std::move(worker));
  }
}

void PoolActor::add_worker(std::shared_ptr<PoolWorker> worker) {
  watch(worker->ref);
  drop_index();
  add_site(*worker);
  workers_.push_back(std::move(worker));
}

void PoolActor::add_site(const PoolWorker& crew) {
  if (crew.site.empty()) {
    return;
  }
  const auto workers = [this, &crew] {
    if (!crew.is_alive || crew.room == 0 || now() < crew.declines_until.load()) {
      return Site::Workers::absent;
    }
    return has_room_for_offer(crew) ? Site::Workers::free : Site::Workers::busy;
  };
  blame().add_site(crew.site, {.workers = workers,
                              .started = crew.site_started,
                              .has_own_processes = setup_->has_own_processes});
}

void PoolActor::retire_worker(std::size_t at) {
  drop_index();
  blame().remove_site(workers_[at]->site);
  workers_[at]->is_retired.store(true, std::memory_order_seq_cst);
  retired_.push_back(std::move(workers_[at]));
  workers_.erase(workers_.begin() + static_cast<std::ptrdiff_t>(at));
}

std::shared_ptr<PoolWorker> PoolActor::take_worker_back(const AnyRef& ref) {
  const auto at = std::ranges::find(retired_, ref, &PoolWorker::ref);
  if (at == retired_.end()) {
    return nullptr;
  }
  drop_index();
  workers_.push_back(std::move(*at));
  retired_.erase(at);
  workers_.back()->site_started = wall_now();  // its turn in a deployment is over
  add_site(*workers_.back());
  workers_.back()->is_retired.store(false, std::memory_order_seq_cst);
  return workers_.back();
}

/// Null if the system is ending.
std::shared_ptr<PoolWorker> PoolActor::start_worker() {
  SpawnOptions options = setup_->worker;
  options.on_left = [&core = system().core()](Envelope&& left) {
    give_back(core, std::move(left));
  };
  const auto spawned =
      system().spawn_any(*setup_->worker_type, setup_->maker->copy(), std::move(options), &cell());
  if (!spawned.ok()) {
    if (spawned.error().code == base::Errc::closed) {
      return nullptr;
    }
    throw std::runtime_error{"a worker cannot be started: " + spawned.error().text()};
  }
  auto worker = std::make_shared<PoolWorker>();
  worker->ref = spawned.value();
  worker->room = room_of_worker();
  return worker;
}

/// A worker ends only when it is stopped. A failure restarts it.
void PoolActor::on(const Terminated& notice) {
  remove_worker(notice.actor);
  go_on();
}

void PoolActor::remove_worker(const AnyRef& gone) {
  for (auto* group : {&retired_, &workers_}) {
    const auto ended = std::ranges::find(*group, gone, &PoolWorker::ref);
    if (ended != group->end()) {
      drop_index();
      if (group == &workers_) {
        blame().remove_site((*ended)->site);
      }
      (*ended)->is_alive = false;
      bound_ -= (*ended)->bound.size();
      for (const Job& job : std::exchange((*ended)->bound, {})) {
        leave_key(*job);
        wait_again(job);
      }
      std::erase_if(keys_, [&](const auto& key) { return key.second && key.second->worker == *ended; });
      group->erase(ended);
      return;
    }
  }
}

void PoolActor::let_retired_end() {
  const auto is_done = [](const auto& worker) {
    return worker->jobs.load(std::memory_order_seq_cst) == 0 && worker->bound.empty();
  };
  std::erase_if(retired_, [&](const auto& worker) { return worker->is_pool && is_done(worker); });
  for (const auto& worker : retired_) {
    if (is_done(worker)) {
      // What it does besides its jobs only the worker itself knows.
      (void)system().call(worker->ref, [] { ActorCell::current()->stop_if_idle(); });
      if (!std::exchange(will_look_, true)) {
        call_later(retired_interval, &PoolActor::on_retired_timer);
      }
    }
  }
  if (is_ending_ && workers_.empty() && retired_.empty()) {
    SystemCore::stop(cell().ref());
  }
}

// What SpawnOptions::workers needs.

const ActorType& pool_type(const ActorType& worker) {
  static base::Mutex mutex;
  static std::map<const ActorType*, ActorType> types;
  base::MutexLock lock{mutex};
  const auto [known, is_new] = types.try_emplace(&worker, actor_type<PoolActor>());
  if (is_new) {
    known->second.name = "Pool";
    known->second.kind = kind_id("Pool");
    known->second.protocol = worker.protocol;
    known->second.decoders_of = worker.decoders_of;
    known->second.priority_of = worker.priority_of;
  }
  return known->second;
}

PoolSetup pool_setup(const ActorType& worker, MakerPtr maker, SpawnOptions& options) {
  PoolSetup setup{.worker_type = &worker,
                  .maker = std::move(maker),
                  .workers = std::exchange(options.workers, 0),
                  .routing = options.routing,
                  .limits = {options.running_jobs_max, options.jobs_per_second},
                  .is_by_priority = options.mailbox_by_priority,
                  .blame = options.blame};
  setup.worker.own_thread = std::exchange(options.own_thread, false);
  setup.worker.scheduler = options.scheduler;
  setup.worker.tasks_max = options.tasks_max;
  setup.worker.stop_timeout = options.stop_timeout;
  setup.worker.restart = worker_restarts(std::exchange(options.restart, {}));
  setup.worker.is_worker = true;
  if (options.has_plain_mailbox()) {
    setup.waiting_max = std::max(options.mailbox_messages_max / 2, 1U);
    setup.messages_max = std::clamp(options.mailbox_messages_max, 1U, Mailbox::messages_limit);
  }
  return setup;
}

MakerPtr pool_maker(const ActorType& worker, MakerPtr maker, SpawnOptions& options) {
  return make_maker<PoolActor>(std::shared_ptr<const PoolSetup>{
      std::make_shared<PoolSetup>(pool_setup(worker, std::move(maker), options))});
}

}  // namespace troupe::actors::detail
