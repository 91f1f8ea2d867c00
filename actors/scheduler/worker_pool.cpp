#include "actors/scheduler/worker_pool.hpp"

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

#include "actors/scheduler/sharing.hpp"
#include "actors/scheduler/thread_guard.hpp"
#include "actors/scheduler/triage.hpp"
#include "actors/scheduler/usable_cores.hpp"
#include "actors/scheduler/worker.hpp"
#include "base/check.hpp"
#include "base/thread_name.hpp"

// Invariants
//   1. A runnable that waits is in exactly one place: the run_next or the queue of one worker, the
//      shared queue, or Triage. Exactly one worker takes it from there and runs it.
//   2. The shared queue is never forgotten. A worker parks only under mutex_ and while that queue
//      is empty. A thread that adds to it, under mutex_, wakes a worker unless one is searching. A
//      search ends under mutex_, with a look at the shared queue; if it is not empty, the next
//      worker wakes.
//   3. A worker's own queue and run_next are never forgotten. The worker parks only while both are
//      empty, and no other thread adds to them. Waking others for this work is an optimisation: the
//      hints that decide on it (can_wake_, patrols_) may be out of date.
//   4. At most one worker is searching or being woken (searcher_). Workers that are called beside
//      it only look at the offers, once.
//   5. parked_ has the workers that wait in park(), without the one that is patrolling
//      (patroller_). The first one patrols next, at intervals while the pool is busy; patrols_
//      says whether it does. A thread that changes the first worker, turns patrols on, or ends a
//      patrol, notifies that worker.
//      The worker that waits for the driver (driving_) patrols while parked_ is empty.
//   6. After run() has returned idle, the runnable is neither read nor written.
//   7. A call for help is treated like work in the shared queue (invariant 2); see help_call.hpp.
//      So is work in Triage.
//   8. With a driver, a worker that stops being idle is watched: patrols are on, or the driver's
//      alarm is set and will turn them on. Both end only under mutex_, while all others are idle.

namespace troupe::actors {

namespace {

/// How often in a row run_next goes before the queue.
constexpr std::uint32_t run_next_in_a_row_max = 64;
/// The cost of moving a runnable and its data to another core.
constexpr base::Duration turn_time_worth_stealing = std::chrono::microseconds{2};
/// How many turns after a theft show whether it was worth it.
constexpr std::uint64_t stolen_turns_min = 8;
/// With fewer turns in a patrol_interval, turns are long compared with waking a worker.
constexpr std::uint64_t long_turns_max = 32;
/// After this many patrols of an idle pool, patrols end. To resume them costs about as much as two.
constexpr std::uint32_t quiet_patrols_max = 5;
/// Of the shared queue, for a busy worker at each step of the coarse clock.
constexpr std::uint32_t share_max = 1'024;
constexpr base::Duration shedding_interval = std::chrono::milliseconds{25};
/// After the last overdue work that a worker has found.
constexpr base::Duration shedding_time = std::chrono::seconds{2};

WorkerPoolOptions fit_to_machine(WorkerPoolOptions options) {
  const std::uint32_t cores = usable_cores();
  options.workers =
      std::clamp(options.workers != 0 ? options.workers : cores, 1U, options.workers_max);
  if (cores == 1) {
    options.spins_max = 0;
  }
  return options;
}

constinit thread_local void* this_pool = nullptr;
constinit thread_local void* this_worker = nullptr;

}  // namespace

WorkerPool::WorkerPool(WorkerPoolOptions options)
    : options_(fit_to_machine(options)),
      sharing_(std::make_unique<Sharing>(*this)),
      triage_(std::make_unique<Triage>(*this)) {
  for (std::uint32_t i = 0; i < options_.workers; ++i) {
    all_.push_back(std::make_unique<Worker>(i));
    all_.back()->backlog_needed.store(options_.backlog_min, std::memory_order_relaxed);
  }
}

WorkerPool::~WorkerPool() {
  stop();
}

void WorkerPool::start() {
  {
    base::MutexLock lock(mutex_);
    TROUPE_CHECK(!is_started_, "a worker pool starts once");
    is_started_ = true;
  }
  for (const auto& worker : all_) {
    worker->thread = std::thread([this, me = worker.get()] {
      base::name_this_thread("worker-" + std::to_string(me->index));
      guard_this_thread();
      this_pool = this;
      this_worker = me;
      this_index = me->index;
      base::Driver::is_poll_due = driver_ != nullptr ? &me->is_poll_due : nullptr;
      work(*me);
    });
  }
}

bool WorkerPool::runs_by_itself() const {
  base::MutexLock lock(mutex_);
  return is_started_ && !is_stopping_.load(std::memory_order_relaxed);
}

bool WorkerPool::is_current() const {
  return this_pool == this;
}

void WorkerPool::stop() {
  TROUPE_CHECK(this_pool != this, "a worker cannot stop its own pool");
  // 1. From here on, no worker parks.
  {
    base::MutexLock lock(mutex_);
    is_stopping_.store(true, std::memory_order_relaxed);
  }
  // 2. Parked workers leave.
  for (const auto& worker : all_) {
    wake(worker.get());
  }
  // 3. Other workers end their turn. One that has just taken a runnable runs its turn first.
  for (const auto& worker : all_) {
    if (worker->thread.joinable()) {
      worker->thread.join();
    }
  }
}

CurrentTurn WorkerPool::current_turn(std::uint32_t worker) const {
  const Worker& asked = *all_[worker];
  return {asked.turns.load(std::memory_order_relaxed),
          asked.running.load(std::memory_order_relaxed)};
}

double WorkerPool::load() const {
  std::uint64_t runnables = shared_size_.load(std::memory_order_relaxed) + triage_->size();
  for (const auto& worker : all_) {
    runnables += worker->queue.size() + (worker->run_next.has_any() ? 1 : 0) +
                 (worker->running.load(std::memory_order_relaxed) != nullptr ? 1 : 0);
  }
  return static_cast<double>(runnables) / workers();
}

void WorkerPool::schedule(Runnable& runnable) {
  if (this_pool == this) {
    Worker& me = *static_cast<Worker*>(this_worker);
    HandlerTimer::note_send();
    if (me.sends_at_once) [[unlikely]] {
      sharing_->offer_at_once(me, runnable);
    } else if (me.run_next.is_empty()) {
      me.run_next.put(runnable);
      need_patrols(me);
    } else {
      runnable.prefetch();
      push_local(me, runnable);
    }
    return;
  }
  Worker* to_wake = nullptr;
  {
    base::MutexLock lock(mutex_);
    shared_.push(runnable);
    shared_size_.fetch_add(1, std::memory_order_relaxed);
    to_wake = choose_to_wake();
  }
  wake(to_wake);
}

void WorkerPool::work(Worker& me) {
  std::optional<HandlerTimer> timer;
  if (workers() > 1) {
    me.timer = &timer.emplace(sharing_->times(), clock_,
                              [this, &me](HandlerTime time) { sharing_->announce(me, time); });
  }
  for (;;) {
    Runnable* runnable = next_local(me);
    if (runnable == nullptr && me.is_poll_due) {
      poll_driver(me);
      continue;
    }
    if (runnable == nullptr) {
      runnable = wait_for_work(me);
      if (runnable == nullptr) {
        return;
      }
      if (timer) {
        timer->refresh();
      }
    }
    me.turns.store(me.turns.load(std::memory_order_relaxed) + 1, std::memory_order_relaxed);
    if (--me.turns_until_measured == 0) [[unlikely]] {
      measure_turns(me);
    }
    me.running.store(runnable, std::memory_order_relaxed);
    if (runnable->run(options_.turn) == Runnable::After::again) {
      me.queue.push_last(*runnable);
      offer_backlog(me);
    }
    if (driver_ != nullptr && (me.is_poll_due ? must_send(me) : --me.turns_until_poll == 0)) {
      poll_driver(me);
    }
    if (is_stopping_.load(std::memory_order_relaxed)) [[unlikely]] {
      return;
    }
  }
}

void WorkerPool::measure_turns(Worker& me) {
  const base::TimePoint now = clock_.now();
  const base::Duration turn =
      std::max((now - me.measured_at) / Worker::turns_a_measure, base::Duration{1});
  me.backlog_needed.store(
      std::max(options_.backlog_min, static_cast<std::uint32_t>(options_.backlog_time_min / turn)),
      std::memory_order_relaxed);
  me.measured_at = now;
  me.turns_until_measured = Worker::turns_a_measure;
}

// Serves the shared queue by time as well as by turns, so that long turns starve nobody (G4).
Runnable* WorkerPool::next_of_others(Worker& me) {
  const bool is_due = me.turns_until_shared == 0;
  if (is_due) {
    me.turns_until_shared = Worker::shared_turn_interval;
    if (me.sheds_until != base::TimePoint{}) {
      shed_queued_work(me);
    }
    if (triage_->is_needed_by(me)) {
      return triage_.get();
    }
  }
  // Never twice in a row: after each slow handler a newcomer would pass those that wait here (G4).
  const std::uint64_t turn = me.turns.load(std::memory_order_relaxed) + 1;
  if (shared_size_.load(std::memory_order_relaxed) != 0 && turn != me.shared_turn + 1) {
    const base::TimePoint now = clock_.coarse_now();
    const bool takes_share = std::exchange(me.shared_at, now) != now;
    if (takes_share || is_due) {
      base::MutexLock lock(mutex_);
      if (Runnable* runnable = take_shared(me, takes_share ? share_max : 1)) {
        me.shared_turn = turn;
        return runnable;
      }
    }
  }
  return is_due ? me.queue.pop_overflow() : nullptr;
}

void WorkerPool::note_overdue_work() {
  if (this_pool == this) {
    Worker& me = *static_cast<Worker*>(this_worker);
    me.sheds_until = clock_.coarse_now() + shedding_time;
    me.turns_until_shared = 1;
  }
}

// An asker learns before its deadline that its ask has not run, although its actor's turn comes
// after that (G21).
void WorkerPool::shed_queued_work(Worker& me) {
  const base::TimePoint began = clock_.coarse_now();
  if (began >= me.sheds_until) {
    me.sheds_until = {};
    return;
  }
  me.turns_until_shared = 1;
  if (began < me.sheds_at) {
    return;
  }
  for (std::uint32_t left = me.queue.size(); left > 0; --left) {
    Runnable* const runnable = me.queue.pop();
    if (runnable == nullptr) {
      break;  // another worker has stolen the rest
    }
    runnable->shed_overdue_work(3 * shedding_interval);
    me.queue.push_last(*runnable);
  }
  triage_->shed_overdue_work(3 * shedding_interval);
  const base::TimePoint now = clock_.coarse_now();
  me.sheds_at = now + std::max(shedding_interval, 10 * (now - began));
}

Runnable* WorkerPool::next_local(Worker& me) {
  if (--me.turns_until_shared == 0 || shared_size_.load(std::memory_order_relaxed) != 0)
      [[unlikely]] {
    if (Runnable* runnable = next_of_others(me)) {
      return runnable;
    }
  }
  if (Runnable* runnable = me.run_next.take()) {
    if (++me.run_next_in_a_row <= run_next_in_a_row_max) {
      return runnable;
    }
    push_local(me, *runnable);
  }
  me.run_next_in_a_row = 0;
  return me.queue.pop();
}

void WorkerPool::push_local(Worker& me, Runnable& runnable) {
  me.queue.push(runnable);
  offer_backlog(me);
}

void WorkerPool::offer_backlog(Worker& me) {
  if (can_wake_.load(std::memory_order_relaxed) && may_steal_from(me) &&
      me.queue.size() >= me.backlog_needed.load(std::memory_order_relaxed)) {
    wake_for_backlog();
  }
  need_patrols(me);
}

// Precondition: the worker's queue and run_next are empty. Returns null when the pool is stopping.
Runnable* WorkerPool::wait_for_work(Worker& me) {
  me.running.store(nullptr, std::memory_order_relaxed);
  me.paced_at = base::time_never;
  if (me.stole_at != base::time_never) {
    judge_theft(me);
  }
  Worker* to_wake = nullptr;
  Runnable* runnable = nullptr;
  bool resumes_patrols = false;
  {
    base::MutexLock lock(mutex_);
    while (!is_stopping_.load(std::memory_order_relaxed)) {
      const bool is_called = std::exchange(me.is_called, false);
      runnable =
          triage_->has_waiting() ? triage_.get() : take_shared(me, RunQueue::Ring::capacity / 2);
      if (runnable != nullptr) {
        break;
      }
      if (searcher_ == nullptr) {
        searcher_ = &me;
        update_hints();
      }
      if (searcher_ == &me) {
        lock.unlock();
        runnable = search(me);
        lock.lock();
        if (runnable != nullptr) {
          break;
        }
        if (has_common_work() || sharing_->call().is_raised()) {
          continue;
        }
      } else if (is_called) {
        lock.unlock();
        runnable = sharing_->take_offered(me);
        lock.lock();
        if (runnable != nullptr) {
          break;
        }
        continue;
      }
      end_search(me);
      if (patrols_.load(std::memory_order_relaxed) == Patrols::after_alarm && are_others_idle(me)) {
        driver_->cancel_alarm();
        patrols_.store(Patrols::off, std::memory_order_relaxed);
      }
      runnable = driver_ != nullptr && driving_ == nullptr ? drive(me) : park(me);
      if (runnable != nullptr) {
        break;
      }
    }
    end_search(me);
    if (runnable != nullptr &&
        (has_common_work() || sharing_->call().is_raised() ||
         (may_steal_from(me) &&
          me.queue.size() >= me.backlog_needed.load(std::memory_order_relaxed)))) {
      to_wake = choose_to_wake();
    }
    // With a driver, this worker leaves things to do after its turn. If that is long, a patrol does
    // them.
    if (runnable != nullptr && patrols_.load(std::memory_order_relaxed) == Patrols::off) {
      // Most turns end long before a patrol could find them.
      if (driver_ != nullptr && driver_->set_alarm()) {
        patrols_.store(Patrols::after_alarm, std::memory_order_relaxed);
      } else {
        resumes_patrols = driver_ != nullptr || me.queue.size() != 0;
      }
    }
  }
  wake(to_wake);
  if (std::exchange(me.has_taken_offer, false)) {
    sharing_->pass_on();
  }
  if (resumes_patrols) {
    resume_patrols();
  }
  return runnable;
}

// For thefts without a patrol: allowed if thefts are worth it, or if a patrol found the turn long.
bool WorkerPool::may_steal_from(const Worker& victim) const {
  return is_stealing_worth_it_.load(std::memory_order_relaxed) || victim.is_in_long_turn();
}

Runnable* WorkerPool::steal(Worker& me, Worker& victim, std::uint32_t runnables_min) {
  Runnable* runnable = victim.queue.steal_into(me.queue, runnables_min);
  if (runnable != nullptr && !victim.is_in_long_turn()) {
    me.stole_at = clock_.now();
    me.stole_at_turn = me.turns.load(std::memory_order_relaxed);
  }
  return runnable;
}

// Decides whether the last theft was worth it.
void WorkerPool::judge_theft(Worker& me) {
  const base::Duration time = clock_.now() - std::exchange(me.stole_at, base::time_never);
  const std::uint64_t turns = me.turns.load(std::memory_order_relaxed) - me.stole_at_turn;
  if (turns >= stolen_turns_min) {
    is_stealing_worth_it_.store(time / turns >= turn_time_worth_stealing,
                                std::memory_order_relaxed);
  }
}

// Returns null if it found nothing, or if the shared queue has work.
Runnable* WorkerPool::search(Worker& me) {
  sharing_->await_call(me);
  // The driver's events need the core more.
  const std::uint32_t spins_max = driver_ != nullptr ? 0 : options_.spins_max;
  for (std::uint32_t spin = 0; spin <= spins_max; ++spin) {
    if (shared_size_.load(std::memory_order_relaxed) != 0 ||
        is_stopping_.load(std::memory_order_relaxed)) {
      return nullptr;
    }
    // A worker that is awake anyway also takes offers that would not pay for a wake-up.
    if (const bool is_called = sharing_->call().answer(); is_called || spin == 0) {
      if (Runnable* runnable = sharing_->take_offered(me)) {
        me.expects_call = is_called;
        return runnable;
      }
    }
    for (std::uint32_t i = 1; i < workers(); ++i) {
      Worker& victim = *all_[(me.index + i) % workers()];
      if (!may_steal_from(victim)) {
        continue;
      }
      const auto runnables_min =
          std::max(victim.backlog_needed.load(std::memory_order_relaxed) / 2, 1U);
      if (Runnable* runnable = steal(me, victim, runnables_min)) {
        return runnable;
      }
    }
    base::pause_briefly();
  }
  return nullptr;
}

// Waits until the worker is woken to search, and returns null. Returns a runnable that a patrol
// found. Returns null also if the pool stops, or if the shared queue got work during a patrol.
Runnable* WorkerPool::park(Worker& me) {
  me.is_woken = false;
  parked_.push_back(&me);
  update_hints();
  while (!me.is_woken && !is_stopping_.load(std::memory_order_relaxed)) {
    if (parked_.front() != &me || patroller_ != nullptr ||
        patrols_.load(std::memory_order_relaxed) != Patrols::on) {
      me.wake.wait(mutex_);
      continue;
    }
    if (me.wake.wait_for(mutex_, options_.patrol_interval) == std::cv_status::no_timeout ||
        me.is_woken) {
      continue;
    }
    unpark(me);
    Runnable* runnable = patrol_if_busy(me);
    if (runnable != nullptr || has_common_work() || sharing_->call().is_raised() ||
        is_driver_neglected()) {
      if (!parked_.empty()) {
        parked_.front()->wake.notify_one();
      }
      return runnable;
    }
    parked_.insert(parked_.begin(), &me);
    update_hints();
  }
  if (!me.is_woken) {
    unpark(me);
  }
  return nullptr;
}

// Precondition: the worker is not in parked_.
bool WorkerPool::are_others_idle(const Worker& me) const {
  return parked_.size() + (driving_ != nullptr && driving_ != &me ? 1 : 0) + 1 == all_.size();
}

// Precondition: the worker is not in parked_.
Runnable* WorkerPool::patrol_if_busy(Worker& me) {
  if (are_others_idle(me)) {
    if (patrols_.load(std::memory_order_relaxed) == Patrols::on &&
        ++quiet_patrols_ >= quiet_patrols_max) {
      patrols_.store(Patrols::off, std::memory_order_relaxed);
    }
    return nullptr;
  }
  quiet_patrols_ = 0;
  patroller_ = &me;
  mutex_.unlock();
  Runnable* runnable = patrol(me);
  mutex_.lock();
  patroller_ = nullptr;
  return runnable;
}

// Steals from a worker whose turns are long, or that has had much work since the last patrol. Takes
// a run_next only if the turn has lasted since then; otherwise it will soon run where it is.
Runnable* WorkerPool::patrol(Worker& me) {
  Runnable* found = nullptr;
  for (std::uint32_t i = 1; i < workers(); ++i) {
    Worker& victim = *all_[(me.index + i) % workers()];
    const Worker::Sight now = victim.sight();
    const Worker::Sight before = std::exchange(victim.patrolled, now);
    const std::uint64_t turns_since = now.turns - before.turns;
    if (found != nullptr || (before.backlog == 0 && !before.has_next)) {
      continue;
    }
    if (turns_since > long_turns_max) {
      const std::uint32_t needed = victim.backlog_needed.load(std::memory_order_relaxed);
      if (before.backlog >= needed) {
        found = steal(me, victim, needed);
      }
      continue;
    }
    if (turns_since == 0) {
      victim.long_turn.store(now.turns, std::memory_order_relaxed);
    }
    found = steal(me, victim, 1);
    if (found == nullptr && now.has_next && turns_since == 0) {
      found = victim.run_next.rob();
    }
  }
  return found;
}

void WorkerPool::wake_for_backlog() {
  Worker* to_wake = nullptr;
  {
    base::MutexLock lock(mutex_);
    to_wake = choose_to_wake();
  }
  wake(to_wake);
}

// The worker that waits for the driver is watched as soon as it leaves (invariant 8).
void WorkerPool::need_patrols(const Worker& me) {
  if (patrols_.load(std::memory_order_relaxed) == Patrols::off) [[unlikely]] {
    if (!me.is_driving.load(std::memory_order_relaxed)) {
      resume_patrols();
    }
  }
}

void WorkerPool::resume_patrols() {
  std::array<Worker*, 2> to_wake{};
  {
    base::MutexLock lock(mutex_);
    patrols_.store(Patrols::on, std::memory_order_relaxed);
    quiet_patrols_ = 0;
    to_wake = {parked_.empty() ? nullptr : parked_.front(), driving_};
  }
  for (Worker* const worker : to_wake) {
    wake(worker);
  }
}

// Moves a fair part of the shared queue to this worker, at most `count_max` runnables. Returns the
// first; the others go into the worker's queue.
Runnable* WorkerPool::take_shared(Worker& me, std::uint32_t count_max) {
  const std::uint32_t size = shared_size_.load(std::memory_order_relaxed);
  if (size == 0) {
    return nullptr;
  }
  const std::uint32_t count = std::min(count_max, (size + workers() - 1) / workers());
  Runnable& taken = shared_.pop();
  for (std::uint32_t i = 1; i < count; ++i) {
    Runnable& runnable = shared_.pop();
    runnable.prefetch();
    me.queue.push(runnable);
  }
  shared_size_.store(size - count, std::memory_order_relaxed);
  return &taken;
}

bool WorkerPool::has_common_work() const {
  return shared_.first != nullptr || triage_->has_waiting();
}

WorkerPool::Worker* WorkerPool::choose_to_wake() {
  Worker* const worker = parked_.empty() ? driving_ : parked_.back();
  if (searcher_ != nullptr || worker == nullptr) {
    return nullptr;
  }
  worker->is_woken = true;
  searcher_ = worker;
  unpark(*worker);
  return worker;
}

void WorkerPool::end_search(Worker& me) {
  if (searcher_ == &me) {
    searcher_ = nullptr;
    update_hints();
  }
}

void WorkerPool::unpark(Worker& worker) {
  std::erase(parked_, &worker);
  update_hints();
}

void WorkerPool::update_hints() {
  can_wake_.store(searcher_ == nullptr && (!parked_.empty() || driving_ != nullptr),
                  std::memory_order_relaxed);
}

}  // namespace troupe::actors
