#include "actors/cell/run_book.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/actor_cell.hpp"

namespace troupe::actors {

namespace {

void send_report(ReplyRight asker, RunReport report) {
  if (asker) {
    ActorCell::call_outside([&] {
      asker.send(Envelope::of(BlockKind::reply, message_type<RunReport>, std::move(report)));
    });
  }
}

bool has_ended(const RunReport& report) {
  return report.state != RunReport::State::running;
}

}  // namespace

void RunBook::note(std::uint64_t run, RunReport report, base::ActorId owner) {
  ReplyRight asker;
  {
    const base::MutexLock lock{mutex_};
    // A late result is dropped, also after the sender has forgotten the run.
    if (has_ended(report) && end_handler(run)) {
      return;
    }
    Run& known = runs_[run];
    if (has_ended(known.report)) {
      return;
    }
    known.report = report;
    known.owner = owner;
    known.noted_at = clock_.coarse_now();
    if (has_ended(report)) {
      asker = std::move(known.asker);
    }
    look_later();
  }
  send_report(std::move(asker), std::move(report));
}

void RunBook::note_offer(std::uint64_t run, std::string receiver) {
  const base::MutexLock lock{mutex_};
  runs_[run] = {{}, {}, clock_.now(), {}, std::move(receiver)};
  look_later();
}

std::size_t RunBook::count_open(const std::string& receiver, base::Duration age) const {
  const base::MutexLock lock{mutex_};
  const base::TimePoint until = clock_.now() - age;
  return static_cast<std::size_t>(std::ranges::count_if(runs_, [&](const auto& entry) {
    const Run& run = entry.second;
    return !has_ended(run.report) && run.receiver == receiver && run.noted_at <= until;
  }));
}

std::shared_ptr<detail::JobState> RunBook::begin(std::uint64_t run, const JobOffer& offer,
                                                 std::function<void()> on_stop) {
  auto state = std::make_shared<detail::JobState>();
  state->attempt = offer.attempt;
  state->key = offer.terms.key;
  const base::MutexLock lock{mutex_};
  if (const auto known = runs_.find(run); known == runs_.end() || has_ended(known->second.report)) {
    return nullptr;
  }
  (void)end_handler(run);
  Handler& handler = handlers_[run] = {{run, offer.receiver, offer.job.key.text, offer.job.type_id},
                                       clock_.now(),
                                       state,
                                       std::move(on_stop)};
  handler.job.serial = offer.job.key.serial();
  if (const base::Duration limit = offer.terms.timeout; limit > base::Duration{}) {
    handler.timer = timers_.add(base::later(handler.began, limit), [this, run, limit] {
      stop(run, {RunReport::State::timed_out, timed_out_text(limit)});
    });
  }
  return state;
}

bool RunBook::end_handler(std::uint64_t run) {
  const auto ended = handlers_.extract(run);
  if (!ended) {
    return false;
  }
  if (ended.mapped().timer != 0) {
    (void)timers_.cancel(ended.mapped().timer);
  }
  left_threads_ -= ended.mapped().is_left ? 1 : 0;
  return ended.mapped().job.is_stopped;
}

/// The report comes before the token. So what a handler returns on seeing it never counts.
void RunBook::stop(std::uint64_t run, RunReport report) {
  ReplyRight asker;
  std::shared_ptr<detail::JobState> state;
  std::function<void()> on_stop;
  {
    const base::MutexLock lock{mutex_};
    if (const auto known = runs_.find(run);
        known != runs_.end() && !has_ended(known->second.report)) {
      known->second.report = report;
      known->second.noted_at = clock_.coarse_now();
      asker = std::move(known->second.asker);
    }
    if (const auto handler = handlers_.find(run);
        handler != handlers_.end() && !std::exchange(handler->second.job.is_stopped, true)) {
      state = handler->second.state;
      on_stop = std::move(handler->second.on_stop);
    }
  }
  if (state) {
    ActorCell::call_outside([&] {
      state->stop.request_stop();
      if (on_stop) {
        on_stop();
      }
    });
  }
  send_report(std::move(asker), std::move(report));
}

void RunBook::cancel(std::uint64_t run) {
  stop(run, {RunReport::State::cancelled});
}

void RunBook::drop(std::uint64_t run) {
  {
    const base::MutexLock lock{mutex_};
    (void)end_handler(run);
  }
  forget(run);
}

bool RunBook::leave_thread(std::uint64_t run) {
  const base::MutexLock lock{mutex_};
  const auto handler = handlers_.find(run);
  if (handler == handlers_.end() || left_threads_ >= left_threads_max) {
    return false;
  }
  left_threads_ += std::exchange(handler->second.is_left, true) ? 0 : 1;
  return true;
}

std::size_t RunBook::left_threads() const {
  const base::MutexLock lock{mutex_};
  return left_threads_;
}

void RunBook::sample_progress() {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  for (auto& [run, handler] : handlers_) {
    const std::uint64_t done = handler.state->done.load(std::memory_order_relaxed);
    if (std::exchange(handler.job.done, done) != done) {
      handler.progressed_at = now;
    }
  }
}

std::vector<RunningJob> RunBook::running() const {
  std::vector<RunningJob> jobs;
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  for (const auto& [run, handler] : handlers_) {
    RunningJob& job = jobs.emplace_back(handler.job);
    job.key = handler.state->key;
    job.attempt = handler.state->attempt;
    job.age = std::max(now - handler.began, base::Duration{});
    job.total = handler.state->total.load(std::memory_order_relaxed);
    const std::uint64_t done = handler.state->done.load(std::memory_order_relaxed);
    if (done == job.done) {
      job.quiet = std::max(now - handler.progressed_at, base::Duration{});
    }
    job.done = std::min(done, job.total);
  }
  return jobs;
}

void RunBook::await(std::uint64_t run, ReplyRight asker) {
  RunReport report{RunReport::State::unknown};
  {
    const base::MutexLock lock{mutex_};
    if (const auto known = runs_.find(run); known != runs_.end()) {
      report = known->second.report;
      if (!has_ended(report)) {
        std::swap(asker, known->second.asker);
      }
    }
  }
  send_report(std::move(asker), std::move(report));
}

void RunBook::forget(std::uint64_t run) {
  ReplyRight asker;
  bool has_handler = false;
  {
    const base::MutexLock lock{mutex_};
    if (const auto known = runs_.extract(run)) {
      asker = std::move(known.mapped().asker);
    }
    has_handler = handlers_.contains(run);
  }
  if (has_handler) {
    cancel(run);
  }
  send_report(std::move(asker), {RunReport::State::unknown});
}

std::map<std::uint64_t, RunReport> RunBook::take_all(base::ActorId owner) {
  std::map<std::uint64_t, RunReport> reports;
  {
    const base::MutexLock lock{mutex_};
    for (const auto& [number, run] : runs_) {
      if (run.owner == owner) {
        reports[number] = run.report;
      }
    }
  }
  for (const auto& [number, report] : reports) {
    drop(number);
  }
  std::erase_if(reports, [](const auto& run) { return !has_ended(run.second); });
  return reports;
}

bool RunBook::has_fresh_report() const {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return std::ranges::any_of(runs_, [now](const auto& entry) {
    const Run& run = entry.second;
    // A sender that has not counted a run never asks for it.
    const bool has_begun = run.report.state != RunReport::State::not_begun;
    return has_ended(run.report) && !run.owner &&
           now < run.noted_at + (has_begun ? report_awaited : await_time);
  });
}

void RunBook::stop_all() {
  std::vector<std::uint64_t> open;
  {
    const base::MutexLock lock{mutex_};
    for (const auto& [number, run] : runs_) {
      if (!has_ended(run.report) && !run.owner) {
        open.push_back(number);
      }
    }
  }
  for (const std::uint64_t run : open) {
    stop(run, {RunReport::State::failed, "its node was declared down"});
  }
}

void RunBook::clear() {
  std::map<std::uint64_t, Run> dropped;
  const base::MutexLock lock{mutex_};
  dropped.swap(runs_);
  handlers_.clear();
}

void RunBook::look_later() {
  if (!runs_.empty() && !std::exchange(will_look_, true)) {
    (void)timers_.add(clock_.now() + await_time, [this] { look(); });
  }
}

void RunBook::look() {
  std::vector<ReplyRight> askers;
  {
    const base::MutexLock lock{mutex_};
    std::erase_if(runs_, [until = clock_.now() - report_kept](const auto& run) {
      return has_ended(run.second.report) && run.second.noted_at < until;
    });
    for (auto& [number, run] : runs_) {
      if (run.asker) {
        askers.push_back(std::move(run.asker));
      }
    }
    will_look_ = false;
    look_later();
  }
  for (ReplyRight& asker : askers) {
    send_report(std::move(asker), {});
  }
}

}  // namespace troupe::actors
