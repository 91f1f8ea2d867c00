#include "actors/jobs/run_tracker.hpp"

#include <algorithm>
#include <utility>

#include "actors/ask.hpp"
#include "actors/durable/runtime_messages.hpp"
#include "actors/state/job_id.hpp"
#include "base/check.hpp"
#include "base/log.hpp"
#include "base/transit_budget.hpp"

namespace troupe::actors {

namespace {

/// A sender that does not answer in this time is asked again. It may have to wake and to save.
constexpr base::Duration inquiry_time = std::chrono::minutes{1};
/// In this time nearly every sender confirms a report by itself.
constexpr base::Duration confirming_time = std::chrono::seconds{1};
/// In this time the owner of a cancelled run can tell a worker that sends heartbeats.
constexpr base::Duration telling_time = std::chrono::seconds{2};

/// A handler that returns ends its stopped run at once. Only the other ends are looked for.
constexpr base::Duration stopping_poll_interval = std::chrono::milliseconds{100};
/// Far more than a killed process needs to end, also on an overloaded machine.
constexpr base::Duration killed_helper_time = std::chrono::seconds{30};
/// Longer than the backoff of a job that has not begun, so a lasting shortage shows no gaps.
constexpr base::Duration shortage_shown = std::chrono::seconds{15};

/// A smaller reply takes about as much as the entry of its run.
constexpr std::size_t booked_reply_bytes_min = 1'024;

/// Each costs its sender a request, and one batch may have thousands of workers.
constexpr std::size_t progress_reports_a_sample = 64;

RunReport report_within(const RunReport& report, std::uint64_t reply_bytes_max) {
  if (reply_bytes_max == 0 || report.reply.size() <= reply_bytes_max) {
    return report;
  }
  return {.state = RunReport::State::ready, .reply = base::to_wire(report.reply.size())};
}

bool has_ended(const RunReport& report) {
  return report.state != RunReport::State::running;
}

/// A sender that has not counted a run never asks for it. One that has asked gets its attempt back
/// only by this report (G19).
bool is_counted(const RunReport& report, bool was_awaited) {
  return report.state != RunReport::State::not_begun || was_awaited;
}

/// Whether a sender that has not replied to an inquiry may still ask for its report.
bool may_come_back(const AskError& error, bool has_name) {
  switch (error.outcome) {
    case base::Outcome::expired:
    case base::Outcome::mailbox_full: return true;
    case base::Outcome::stopped:
    case base::Outcome::node_lost: return has_name;  // a name gets a holder
    default: return false;
  }
}

}  // namespace

/// Handlers share it, and one that ignores its stop token may outlive the tracker.
class RunTracker::Host final : public ProcessHost {
 public:
  explicit Host(RunTracker& tracker) : tracker_(&tracker) {}

  void on_checkpoint(const detail::JobState& job) override {
    const base::MutexLock lock{mutex_};
    if (tracker_ != nullptr) {
      tracker_->tell_checkpoint(job.run);
    }
  }
  void on_output(const detail::JobState& job, std::string_view part) override {
    const base::MutexLock lock{mutex_};
    if (tracker_ != nullptr) {
      tracker_->note_output(job.run, part);
    }
  }
  void on_processor_use(const detail::JobState& job) override {
    with_handler(job, [](Handler& handler, base::TimePoint now) { handler.computed_at = now; });
  }
  void on_grace(const detail::JobState& job, bool begins) override {
    with_handler(job, [begins](Handler& handler, base::TimePoint now) {
      if (begins) {
        handler.grace_began = handler.open_graces == 0 ? now : handler.grace_began;
        ++handler.open_graces;
      } else if (handler.open_graces > 0) {
        --handler.open_graces;
        handler.graces += handler.open_graces == 0 ? now - handler.grace_began : base::Duration{};
      }
    });
  }
  [[nodiscard]] std::optional<base::Duration> time_left(const detail::JobState& job) override {
    std::optional<base::Duration> left;
    with_handler(job, [&left](const Handler& handler, base::TimePoint now) {
      if (handler.limit != base::Duration{}) {
        left = handler.times_out_at - handler.given_back - now;
      }
    });
    return left;
  }
  [[nodiscard]] std::shared_ptr<detail::ClusterAccess> access() const override {
    const base::MutexLock lock{mutex_};
    return access_;
  }
  void set_access(std::shared_ptr<detail::ClusterAccess> access) {
    const base::MutexLock lock{mutex_};
    access_.swap(access);
  }
  void detach() {
    const base::MutexLock lock{mutex_};
    tracker_ = nullptr;
  }

 private:
  /// Calls the function under the tracker's lock, unless the handler or the tracker has ended.
  template <class Function>
  void with_handler(const detail::JobState& job, Function function) {
    const base::MutexLock lock{mutex_};
    if (RunTracker* const tracker = tracker_) {
      const base::MutexLock tracker_lock{tracker->mutex_};
      if (const auto known = tracker->handlers_.find(job.run); known != tracker->handlers_.end()) {
        function(known->second, tracker->clock_.now());
      }
    }
  }

  mutable base::Mutex mutex_;
  RunTracker* tracker_ TROUPE_GUARDED_BY(mutex_);
  std::shared_ptr<detail::ClusterAccess> access_ TROUPE_GUARDED_BY(mutex_);
};

RunTracker::RunTracker(const base::Clock& clock, Timers& timers, RunLinks links)
    : clock_(clock),
      timers_(timers),
      links_(std::move(links)),
      host_(std::make_shared<Host>(*this)) {}

RunTracker::~RunTracker() {
  host_->detach();
}

void RunTracker::set_access(std::shared_ptr<detail::ClusterAccess> access) {
  host_->set_access(std::move(access));
}

void RunTracker::send_report(ReplyRight asker, RunReport report) const {
  if (asker) {
    links_.call_outside([&] {
      asker.send(Envelope::of(BlockKind::reply, message_type<RunReport>, std::move(report)));
    });
  }
}

void RunTracker::add_details(std::uint64_t run, RunReport& report) const {
  const auto known = handlers_.find(run);
  if (known == handlers_.end()) {
    return;
  }
  const Handler& handler = known->second;
  RunDetails& details = report.details;
  details.site = handler.job.site;
  if (details.ran < base::Duration{}) {  // else the worker has told it
    details.ran = std::max(clock_.now() - details.since_end - handler.began, base::Duration{});
  }
  if (!has_ended(report)) {
    details.total = handler.state->total.load(std::memory_order_relaxed);
    details.done = std::min(handler.state->done.load(std::memory_order_relaxed), details.total);
  } else if (report.state != RunReport::State::replied || handler.state->attempt > 1) {
    details.output = handler.state->output();
  }
  if (has_ended(report) ? report.state != RunReport::State::replied : has_new_checkpoint(run)) {
    if (detail::JobState::Checkpoint last = handler.state->checkpoint(); last.number != 0) {
      details.checkpoint_number = last.number;
      details.checkpoint = std::move(last.value);
    }
  }
}

/// A stopped run has none: its sender may have begun the next attempt, and one that has cancelled
/// would take the heartbeat for the end of the run.
bool RunTracker::has_new_checkpoint(std::uint64_t run) const {
  const auto handler = handlers_.find(run);
  const auto known = runs_.find(run);
  if (handler == handlers_.end() || handler->second.job.is_stopped || known == runs_.end()) {
    return false;
  }
  const std::uint64_t number = handler->second.state->checkpoint_number();
  return number != 0 && number != known->second.known_checkpoint.value_or(number);
}

void RunTracker::tell_checkpoint(std::uint64_t run) {
  ReplyRight asker;
  RunReport heartbeat;
  {
    const base::MutexLock lock{mutex_};
    if (has_new_checkpoint(run) && runs_.at(run).asker) {
      asker = std::move(runs_.at(run).asker);
      add_details(run, heartbeat);
    }
  }
  send_report(std::move(asker), std::move(heartbeat));
}

void RunTracker::inherit_checkpoint(std::uint64_t run, base::Bytes checkpoint) {
  const base::MutexLock lock{mutex_};
  if (const auto known = runs_.find(run); known != runs_.end()) {
    known->second.inherited_checkpoint = std::move(checkpoint);
  }
}

void RunTracker::note(std::uint64_t run, RunReport report, base::ActorId owner) {
  ReplyRight asker;
  std::shared_ptr<void> booking;
  if (links_.budget != nullptr && report.reply.size() >= booked_reply_bytes_min) {
    booking = std::make_shared<base::TransitBudget::Booking>(
        links_.budget->take(base::TransitBudget::Use::reports, report.reply.size()));
  }
  bool is_late = false;
  {
    const base::MutexLock lock{mutex_};
    if (has_ended(report)) {
      add_details(run, report);
    }
    // A late result is dropped, also after the sender has forgotten the run.
    is_late = (has_ended(report) && end_handler(run)) || stopping_.contains(run);
    if (!is_late) {
      Run& known = runs_[run];
      if (has_ended(known.report)) {
        return;
      }
      known.report = std::exchange(report, {});
      known.booking.swap(booking);
      known.owner = owner;
      known.noted_at = clock_.coarse_now();
      if (has_ended(known.report) && known.asker) {
        asker = std::move(known.asker);
        report = report_within(known.report, known.reply_bytes_max);
      }
      poll_later();
    }
  }
  if (is_late) {
    (void)release_report(run);
  }
  send_report(std::move(asker), std::move(report));
}

void RunTracker::note_offer(std::uint64_t run, const JobOffer& offer, base::ActorId owner) {
  const base::MutexLock lock{mutex_};
  Run& noted = runs_[run];
  noted = {{}, owner, clock_.now(), {}, offer.receiver, offer.sender, offer.job.key.serial()};
  noted.attempt = offer.attempt;
  if (offer.job.key.epoch != 0) {
    noted.sender_name = offer.job.key.text;
  }
  poll_later();
}

std::size_t RunTracker::count_open(const std::string& receiver, base::Duration age) const {
  const base::MutexLock lock{mutex_};
  const base::TimePoint until = clock_.now() - age;
  return static_cast<std::size_t>(std::ranges::count_if(runs_, [&](const auto& entry) {
    const Run& run = entry.second;
    return !has_ended(run.report) && run.receiver == receiver && run.noted_at <= until;
  }));
}

std::shared_ptr<detail::JobState> RunTracker::begin(std::uint64_t run, const JobOffer& offer,
                                                    OnStop on_stop, std::string_view site,
                                                    base::Duration age) {
  auto state = make_shared_block<detail::JobState>();
  state->id = job_id(offer.job.key.text, offer.job.key.serial(), offer.terms.tag);
  state->attempt = offer.attempt;
  state->key = offer.terms.key;
  state->host = host_;
  state->run = run;
  const base::MutexLock lock{mutex_};
  const auto known = runs_.find(run);
  if (known == runs_.end() || has_ended(known->second.report)) {
    return nullptr;
  }
  // An external worker has brought the run from another node. It knows only the sender's name.
  if (!known->second.sender && offer.job.key.epoch != 0) {
    known->second.sender_name = offer.job.key.text;
    known->second.job = offer.job.key.serial();
  }
  state->inherit_checkpoint(std::exchange(known->second.inherited_checkpoint, {}));
  (void)end_handler(run);
  Handler& handler = handlers_[run] = {{run, offer.receiver, offer.job.key.text, offer.job.type_id},
                                       clock_.now() - age,
                                       state,
                                       std::move(on_stop)};
  handler.job.serial = offer.job.key.serial();
  handler.job.site = site;
  return state;
}

void RunTracker::limit_time(std::uint64_t run, base::Duration limit, base::ActorId worker) {
  const base::MutexLock lock{mutex_};
  if (const auto known = handlers_.find(run); known != handlers_.end()) {
    Handler& handler = known->second;
    handler.worker = worker;
    handler.limit = limit;
    handler.times_out_at = base::later(handler.began, limit);
    set_timer(handler);
  }
}

void RunTracker::set_timer(Handler& handler) {
  handler.timer =
      timers_.add(handler.times_out_at, [this, run = handler.job.run, limit = handler.limit] {
        if (!give_graces_back(run)) {
          time_out(run, limit);
        }
      });
}

/// Returns whether the run has got more time.
bool RunTracker::give_graces_back(std::uint64_t run) {
  const base::MutexLock lock{mutex_};
  const auto known = handlers_.find(run);
  if (known == handlers_.end() || known->second.job.is_stopped) {
    return false;
  }
  Handler& handler = known->second;
  base::Duration owed = handler.graces;
  if (handler.open_graces > 0) {
    owed += clock_.now() - handler.grace_began + stopping_poll_interval;
  }
  // Each grace ends at the limit. A process that SIGKILL does not end must not lift that (G20).
  owed = std::min(owed, handler.limit + killed_helper_time);
  if (owed <= handler.given_back) {
    return false;
  }
  handler.times_out_at += owed - std::exchange(handler.given_back, owed);
  set_timer(handler);
  return true;
}

void RunTracker::pause_time(base::ActorId worker) {
  const base::MutexLock lock{mutex_};
  for (auto& [run, handler] : handlers_) {
    // A timer that cannot be cancelled has fired already, so the time limit has passed.
    if (handler.worker == worker && handler.timer != 0 &&
        timers_.cancel(std::exchange(handler.timer, 0))) {
      handler.paused_at = clock_.now();
    }
  }
}

void RunTracker::resume_time(base::ActorId worker) {
  const base::MutexLock lock{mutex_};
  for (auto& [run, handler] : handlers_) {
    if (handler.worker == worker && handler.paused_at != base::time_never) {
      handler.times_out_at += clock_.now() - std::exchange(handler.paused_at, base::time_never);
      set_timer(handler);
    }
  }
}

void RunTracker::time_out(std::uint64_t run, base::Duration limit) {
  stop(run, {RunReport::State::timed_out, timed_out_text(limit)});
}

void RunTracker::adopt(std::uint64_t run, RunReport report, base::ActorId owner) {
  // The last holder may have stopped the run without reaching its worker. That comes here before or
  // after this report, and must be stopped either way (G20).
  const bool may_go_on = report.state == RunReport::State::cancelled ||
                         report.state == RunReport::State::timed_out ||
                         report.state == RunReport::State::failed;
  if (may_go_on && is_at_work(run)) {
    stop(run, std::move(report));
    return;
  }
  note(run, std::move(report), owner);
  if (may_go_on) {
    keep_stopped(run, owner);
  }
}

bool RunTracker::is_at_work(std::uint64_t run) const {
  const base::MutexLock lock{mutex_};
  return handlers_.contains(run);
}

bool RunTracker::end_handler(std::uint64_t run) {
  const auto ended = handlers_.extract(run);
  if (!ended) {
    return false;
  }
  if (ended.mapped().timer != 0) {
    (void)timers_.cancel(ended.mapped().timer);
  }
  outputs_.end(run);
  left_threads_ -= ended.mapped().is_left ? 1 : 0;
  return ended.mapped().job.is_stopped;
}

/// The report is fixed before the token is set. So what a handler returns on seeing it never
/// counts.
void RunTracker::stop(std::uint64_t run, RunReport report, bool keeps_place) {
  ReplyRight asker;
  std::shared_ptr<detail::JobState> state;
  OnStop on_stop;
  {
    const base::MutexLock lock{mutex_};
    bool is_first_cancel = false;
    add_details(run, report);
    if (const auto known = handlers_.find(run); known != handlers_.end()) {
      Handler& handler = known->second;
      if (report.state == RunReport::State::timed_out &&
          handler.state->process_stop_time.load() != base::Duration{}) {
        report.why += ", so its process got SIGTERM";
      }
      is_first_cancel = !handler.job.is_stopped && report.state == RunReport::State::cancelled;
      // A time limit or a cancel also frees the worker of a handler that a recall has stopped
      // (G20).
      if (!std::exchange(handler.job.is_stopped, true) ||
          (handler.state->keeps_place && !keeps_place)) {
        state = handler.state;
        state->keeps_place = keeps_place;
        on_stop = handler.on_stop;
      }
    }
    // An owner cancels its run again when it has told the worker. Until then the sender keeps the
    // job, or the death of this node would leave a run that nobody stops (G20).
    if (const auto known = runs_.find(run);
        known != runs_.end() && !has_ended(known->second.report) && !stopping_.contains(run)) {
      known->second.noted_at = clock_.coarse_now();
      if (known->second.owner ? !is_first_cancel : !hold_report(run, report, keeps_place)) {
        known->second.report = report;
        asker = std::move(known->second.asker);
      }
    }
  }
  if (state) {
    links_.call_outside([&] {
      state->stop.request_stop();
      if (on_stop) {
        on_stop(keeps_place);
      }
    });
  }
  send_report(std::move(asker), std::move(report));
}

/// With the report, the sender may begin the job again on any node. A process that still cleans up
/// would then remove what the next run has written (G20).
bool RunTracker::hold_report(std::uint64_t run, const RunReport& report, bool keeps_place) {
  const auto handler = handlers_.find(run);
  if (handler == handlers_.end()) {
    return false;
  }
  const bool has_process = handler->second.state->close_to_processes();
  // The retry of a cancelled job has no backoff, so it waits for a mere handler too.
  if (!has_process && (report.state != RunReport::State::cancelled || keeps_place)) {
    return false;
  }
  runs_.at(run).had_process = has_process;
  stopping_[run] = {report, handler->second.state, clock_.now() + stop_grace};
  watch_stopping(run);
  return true;
}

void RunTracker::watch_stopping(std::uint64_t run) {
  (void)timers_.add(clock_.now() + stopping_poll_interval, [this, run] {
    if (!release_report(run)) {
      watch_stopping(run);
    }
  });
}

bool RunTracker::release_report(std::uint64_t run) {
  ReplyRight asker;
  Stopping stopped;
  {
    const base::MutexLock lock{mutex_};
    const auto held = stopping_.find(run);
    if (held == stopping_.end()) {
      return true;
    }
    // A handler may clean up behind its program. One that hangs must not keep its job (G20).
    if (held->second.state->close_to_processes()) {
      held->second.awaits_handler_until = clock_.now() + stop_grace;
      return false;
    }
    if (handlers_.contains(run) && clock_.now() < held->second.awaits_handler_until) {
      return false;
    }
    stopped = std::move(held->second);
    stopping_.erase(held);
    stopped.report.details.output = stopped.state->output();
    if (const auto known = runs_.find(run); known != runs_.end()) {
      TROUPE_CHECK(!has_ended(known->second.report), "a run that is stopping has no other end");
      // The history counts back from the end, and would show a wrong beginning.
      const base::TimePoint now = clock_.coarse_now();
      stopped.report.details.ran += now - std::exchange(known->second.noted_at, now);
      known->second.report = stopped.report;
      asker = std::move(known->second.asker);
    }
  }
  send_report(std::move(asker), std::move(stopped.report));
  return true;
}

bool RunTracker::awaits_processes() const {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return std::ranges::any_of(runs_, [now](const auto& entry) {
    const Run& run = entry.second;
    return run.had_process && (!has_ended(run.report) || now < run.noted_at + confirming_time);
  });
}

void RunTracker::end_graces() {
  const base::MutexLock lock{mutex_};
  for (const auto& [run, stopping] : stopping_) {
    stopping.state->is_grace_over = true;
  }
}

void RunTracker::note_shortage(std::string why) {
  const base::MutexLock lock{mutex_};
  shortage_ = std::move(why);
  shortage_ends_at_ = clock_.now() + shortage_shown;
}

std::string RunTracker::shortage() const {
  const base::MutexLock lock{mutex_};
  return clock_.now() < shortage_ends_at_ ? shortage_ : std::string{};
}

void RunTracker::cancel(std::uint64_t run, bool keeps_place) {
  stop(run, {RunReport::State::cancelled}, keeps_place);
}

void RunTracker::drop(std::uint64_t run) {
  {
    const base::MutexLock lock{mutex_};
    (void)end_handler(run);
    if (const auto known = runs_.find(run); known != runs_.end()) {
      known->second.outlives_forget = false;
    }
  }
  forget(run);
}

void RunTracker::keep_stopped(std::uint64_t run, base::ActorId owner) {
  {
    const base::MutexLock lock{mutex_};
    (void)end_handler(run);
    const auto [known, is_forgotten] = runs_.try_emplace(run);
    if (is_forgotten) {
      known->second = {
          {RunReport::State::failed, "it was stopped"}, owner, clock_.coarse_now(), {}};
    }
    if (has_ended(known->second.report)) {
      known->second.outlives_forget = true;
      poll_later();
      return;
    }
  }
  // The worker was not told yet. So its sender still has the job, and cancels it again wherever the
  // worker comes back.
  forget(run);
}

bool RunTracker::leave_thread(std::uint64_t run) {
  const base::MutexLock lock{mutex_};
  const auto handler = handlers_.find(run);
  if (handler == handlers_.end() || left_threads_ >= left_threads_max) {
    return false;
  }
  left_threads_ += std::exchange(handler->second.is_left, true) ? 0 : 1;
  return true;
}

std::size_t RunTracker::left_threads() const {
  const base::MutexLock lock{mutex_};
  return left_threads_;
}

bool RunTracker::lacks_room() const {
  return links_.budget != nullptr && !links_.budget->has_room(base::TransitBudget::Use::reports, 0);
}

void RunTracker::sample_progress() {
  std::vector<std::pair<ReplyRight, RunReport>> heartbeats;
  {
    const base::TimePoint now = clock_.now();
    const base::MutexLock lock{mutex_};
    outputs_.drop_old();
    for (auto& [run, handler] : handlers_) {
      const std::uint64_t done = handler.state->done.load(std::memory_order_relaxed);
      const std::uint64_t total = handler.state->total.load(std::memory_order_relaxed);
      const bool has_new_total = std::exchange(handler.job.total, total) != total;
      if (std::exchange(handler.job.done, done) != done) {
        handler.progressed_at = now;
      } else if (!has_new_total) {
        continue;
      }
      // A sender that has cancelled would take the heartbeat for the end of the run.
      if (const auto known = runs_.find(run); known != runs_.end() && known->second.asker &&
                                              !handler.job.is_stopped &&
                                              heartbeats.size() < progress_reports_a_sample) {
        add_details(run,
                    heartbeats.emplace_back(std::move(known->second.asker), RunReport{}).second);
      }
    }
  }
  for (auto& [asker, report] : heartbeats) {
    send_report(std::move(asker), std::move(report));
  }
}

std::vector<RunningJob> RunTracker::running() const {
  std::vector<RunningJob> jobs;
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  for (const auto& [run, handler] : handlers_) {
    RunningJob& job = jobs.emplace_back(handler.job);
    job.id = handler.state->id;
    job.key = handler.state->key;
    job.attempt = handler.state->attempt;
    job.age = std::max(now - handler.began, base::Duration{});
    job.total = handler.state->total.load(std::memory_order_relaxed);
    const std::uint64_t done = handler.state->done.load(std::memory_order_relaxed);
    if (done == job.done) {
      job.quiet = std::max(now - handler.progressed_at, base::Duration{});
    }
    job.done = std::min(done, job.total);
    if (handler.computed_at < now && handler.state->process_stop_time.load() != base::Duration{}) {
      job.idle = std::min(job.quiet, now - handler.computed_at);
    }
  }
  return jobs;
}

void RunTracker::open_output(const Handler& handler) {
  outputs_.open(handler.job.run, {handler.state->id, handler.state->attempt, handler.job.receiver,
                                  handler.job.type_id, handler.began});
}

/// Output is a sign of life for operators only. It never extends a time limit (G20).
void RunTracker::note_output(std::uint64_t run, std::string_view part) {
  const base::MutexLock lock{mutex_};
  if (const auto known = handlers_.find(run); known != handlers_.end()) {
    known->second.progressed_at = clock_.now();
    open_output(known->second);
    outputs_.add(run, part);
  }
}

std::vector<RunOutput> RunTracker::read_output(std::string_view job, OutputPlace from) {
  const base::MutexLock lock{mutex_};
  bool has_process = false;
  for (const auto& [run, handler] : handlers_) {
    if (handler.state->id == job && !handler.job.is_stopped) {
      open_output(handler);
      has_process = handler.state->process_stop_time.load() != base::Duration{};
    }
  }
  std::vector<RunOutput> runs = outputs_.read(job, from);
  if (!runs.empty()) {
    runs.back().has_process = has_process;
  }
  return runs;
}

void RunTracker::await(std::uint64_t run, ReplyRight asker, std::uint64_t reply_bytes_max,
                       std::optional<std::uint64_t> known_checkpoint) {
  RunReport report{RunReport::State::unknown};
  bool has_checkpoint = false;
  {
    const base::MutexLock lock{mutex_};
    if (const auto known = runs_.find(run); known != runs_.end()) {
      report = report_within(known->second.report, reply_bytes_max);
      known->second.was_awaited = true;
      known->second.unawaited_since = base::time_never;
      if (!has_ended(report)) {
        known->second.reply_bytes_max = reply_bytes_max;
        known->second.known_checkpoint = known_checkpoint;
        has_checkpoint = has_new_checkpoint(run);
        std::swap(asker, known->second.asker);
      } else {
        report.details.since_end += std::max(clock_.coarse_now() - known->second.noted_at, {});
      }
    }
  }
  send_report(std::move(asker), std::move(report));
  if (has_checkpoint) {
    tell_checkpoint(run);
  }
}

void RunTracker::forget(std::uint64_t run, base::ActorId owner) {
  ReplyRight asker;
  std::shared_ptr<void> booking;
  bool goes_on = false;
  bool is_known = false;
  {
    const base::MutexLock lock{mutex_};
    stopping_.erase(run);
    if (const auto known = runs_.find(run); known != runs_.end()) {
      is_known = true;
      asker = std::move(known->second.asker);
      if (known->second.outlives_forget) {
        known->second.sender = {};
      } else {
        booking.swap(known->second.booking);
        runs_.erase(known);
      }
    }
    const auto handler = handlers_.find(run);
    goes_on = handler != handlers_.end() && !handler->second.job.is_stopped;
    is_known = is_known || handler != handlers_.end();
  }
  if (goes_on) {
    cancel(run);
  } else if (owner && !is_known) {
    keep_stopped(run, owner);  // its worker may come later, and no sender would stop it then (G20)
  }
  send_report(std::move(asker), {RunReport::State::unknown});
}

std::map<std::uint64_t, RunReport> RunTracker::take_all(base::ActorId owner) {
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

bool RunTracker::has_fresh_report() const {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return std::ranges::any_of(runs_, [now](const auto& entry) {
    const Run& run = entry.second;
    return has_ended(run.report) && !run.owner &&
           now < run.noted_at +
                     (is_counted(run.report, run.was_awaited) ? report_awaited : await_time);
  });
}

void RunTracker::inquire_after_fresh_reports() {
  std::vector<Inquiry> inquiries;
  {
    const base::TimePoint now = clock_.now();
    const base::MutexLock lock{mutex_};
    for (auto& [number, run] : runs_) {
      // Unless the sender has asked for a run that has not begun, it may yet give the permit.
      const bool is_needed = has_ended(run.report) && is_counted(run.report, run.was_awaited);
      const base::TimePoint due = run.inquired_at > run.noted_at ? run.inquired_at + await_time
                                                                 : run.noted_at + confirming_time;
      if (is_needed && run.sender && !run.owner && due <= now &&
          now < run.noted_at + report_awaited) {
        inquiries.push_back(begin_inquiry(number, run));
      }
    }
  }
  for (Inquiry& inquiry : inquiries) {
    inquire(std::move(inquiry), await_time);
  }
}

std::map<std::string, std::uint32_t> RunTracker::stop_all(const std::string& why, StopCause cause) {
  std::map<std::string, std::uint32_t> begun;
  std::vector<std::pair<std::uint64_t, RunReport::State>> open;
  {
    const base::MutexLock lock{mutex_};
    for (const auto& [number, run] : runs_) {
      if (!has_ended(run.report) && !run.owner && !stopping_.contains(number)) {
        // One that still waits for its permit or its worker uses no attempt (G19).
        const bool has_begun = handlers_.contains(number);
        open.emplace_back(number,
                          has_begun ? RunReport::State::failed : RunReport::State::not_begun);
        if (has_begun) {
          ++begun[run.receiver];
        }
      }
    }
  }
  for (const auto& [run, state] : open) {
    RunReport report{state, why};
    report.details.is_interrupted = cause == StopCause::drain && state == RunReport::State::failed;
    stop(run, std::move(report));
  }
  return begun;
}

void RunTracker::limit_intake(Intake most) {
  intake_.store(std::max(most, intake()), std::memory_order_relaxed);
}

RunTracker::OpenRuns RunTracker::open_runs() const {
  OpenRuns open;
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  for (const auto& [number, run] : runs_) {
    if (!has_ended(run.report)) {
      (run.owner ? open.has_external : open.has_own) = true;
    } else if (is_counted(run.report, run.was_awaited) && now < run.noted_at + confirming_time) {
      open.has_unconfirmed = true;
    }
  }
  return open;
}

bool RunTracker::repeats_a_job() const {
  const base::TimePoint now = clock_.now();
  const base::MutexLock lock{mutex_};
  return std::ranges::any_of(runs_, [now](const auto& entry) {
    const Run& run = entry.second;
    return run.attempt > 1 && (!has_ended(run.report) || now < run.noted_at + confirming_time);
  });
}

void RunTracker::clear() {
  host_->detach();
  host_->set_access(nullptr);
  BlockMap<std::uint64_t, Run> dropped;
  const base::MutexLock lock{mutex_};
  dropped.swap(runs_);
  handlers_.clear();
  stopping_.clear();
}

void RunTracker::poll_later() {
  if (!runs_.empty() && !std::exchange(will_poll_, true)) {
    (void)timers_.add(clock_.now() + await_time, [this] { poll(); });
  }
}

void RunTracker::poll() {
  std::vector<std::pair<ReplyRight, RunReport>> heartbeats;
  std::vector<Inquiry> inquiries;
  std::vector<std::shared_ptr<void>> bookings;
  const bool is_full = lacks_room();
  {
    const base::MutexLock lock{mutex_};
    const base::TimePoint now = clock_.now();
    const auto is_old = [now](const Run& run) {
      return has_ended(run.report) && std::max(run.noted_at, run.inquired_at) + report_kept < now;
    };
    std::erase_if(runs_, [&](const auto& entry) {
      const Run& run = entry.second;
      // A worker may tell results of jobs that it never got. The sender of a true one asks at once.
      const bool is_unwanted =
          is_full && run.booking && !run.was_awaited && run.noted_at + report_awaited < now;
      if (run.sender || !(is_old(run) || is_unwanted)) {
        return false;
      }
      bookings.push_back(run.booking);
      return true;
    });
    std::vector<std::uint64_t> due;
    for (auto& [number, run] : runs_) {
      // A sender awaits again right after each heartbeat. So a run is in doubt if it has had a
      // whole interval for that. A stopped one ends anyway, and one without a handler awaits its
      // permit.
      const auto handler = run.asker ? handlers_.end() : handlers_.find(number);
      const bool is_unawaited = handler != handlers_.end() && !handler->second.job.is_stopped &&
                                run.noted_at + await_time <= now;
      if (is_unawaited) {
        run.unawaited_since = std::min(run.unawaited_since, now);
      }
      if ((is_unawaited || is_old(run)) && !run.is_inquiring &&
          (run.sender || !run.sender_name.empty())) {
        due.push_back(number);
      }
      // A sender that has cancelled takes any answer for the end, so the owner gets its time first.
      // A run that is stopping sends no heartbeat at all.
      if (run.asker && !stopping_.contains(number) &&
          (!run.owner || run.noted_at + telling_time <= now)) {
        add_details(number, heartbeats.emplace_back(std::move(run.asker), RunReport{}).second);
      }
    }
    inquiries = choose_inquiries(due);
    will_poll_ = false;
    poll_later();
  }
  for (auto& [asker, report] : heartbeats) {
    send_report(std::move(asker), std::move(report));
  }
  for (Inquiry& inquiry : inquiries) {
    inquire(std::move(inquiry), inquiry_time);
  }
}

// Inquiries.

/// The runs take turns, so a sender that never answers holds up no other.
std::vector<RunTracker::Inquiry> RunTracker::choose_inquiries(
    const std::vector<std::uint64_t>& due) {
  if (due.empty()) {
    return {};
  }
  std::map<std::string_view, std::size_t> open;
  for (const auto& [number, run] : runs_) {
    if (run.is_inquiring) {
      ++open[run.sender_name];
    }
  }
  std::multimap<base::TimePoint, std::uint64_t> turns;
  for (const std::uint64_t number : due) {
    turns.emplace(runs_.at(number).inquired_at, number);
  }
  std::vector<Inquiry> chosen;
  for (const auto& [inquired_at, number] : turns) {
    Run& run = runs_.at(number);
    if (chosen.size() < inquiries_a_poll && open[run.sender_name]++ < open_inquiries_a_sender) {
      chosen.push_back(begin_inquiry(number, run));
    }
  }
  return chosen;
}

RunTracker::Inquiry RunTracker::begin_inquiry(std::uint64_t number, Run& run) {
  run.inquired_at = clock_.now();
  run.is_inquiring = true;
  Inquiry inquiry{run.sender, run.sender_name, {RunStep::Verb::inquire, number, run.job}};
  // An external run began only after its sender had stored it, so it is never new to the sender.
  if (!run.owner && run.report.state != RunReport::State::not_begun) {
    inquiry.step.attempt = run.attempt;
  }
  return inquiry;
}

void RunTracker::inquire(Inquiry inquiry, base::Duration timeout) {
  const std::uint64_t run = inquiry.step.run;
  const AnyRef sender =
      links_.find_sender ? links_.find_sender(inquiry.sender, inquiry.name) : inquiry.sender;
  if (!sender) {
    end_inquiry(run, Need::possible);
    return;
  }
  if (inquiry.step.attempt != 0 && links_.runner) {
    inquiry.step.runner = links_.runner();
  }
  const bool has_name = !sender.address().name.empty();
  links_.send_request(sender, request_of(std::move(inquiry.step)), timeout,
                      [this, run, has_name](Envelope&& answer) {
                        if (answer->kind == BlockKind::reply) {
                          end_inquiry(run, Need::none);
                        } else if (may_come_back(detail::error_of(answer), has_name)) {
                          end_inquiry(run, Need::possible);
                        } else {
                          end_inquiry(run, has_name ? Need::sender_missing : Need::none);
                        }
                      });
}

/// A sender that is busy, or waits for its store, finds its run however long that takes (G19).
void RunTracker::end_inquiry(std::uint64_t number, Need need) {
  std::string stopped_job;
  {
    const base::MutexLock lock{mutex_};
    const auto known = runs_.find(number);
    if (known == runs_.end()) {
      return;
    }
    Run& run = known->second;
    run.is_inquiring = false;
    // A program that restarts may spawn the sender again, with its stored jobs (G19).
    const base::TimePoint since = has_ended(run.report) ? run.noted_at : run.unawaited_since;
    if (need == Need::possible ||
        (need == Need::sender_missing && clock_.now() - report_kept < since)) {
      return;
    }
    if (const auto at = handlers_.find(number);
        at != handlers_.end() && !at->second.job.is_stopped) {
      stopped_job = at->second.state->id;
    }
  }
  if (!stopped_job.empty()) {
    base::log(base::LogLevel::warn, "actors",
              "stopping a run of the job '{}': its sender is gone, or does not want this run",
              stopped_job);
  }
  forget(number);
}

}  // namespace troupe::actors
