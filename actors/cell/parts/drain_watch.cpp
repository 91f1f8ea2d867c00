#include "actors/cell/parts/drain_watch.hpp"

#include <algorithm>
#include <atomic>
#include <set>
#include <utility>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors {

namespace {

/// A check reads all open handlers, so an actor with many of them must not make one for each.
constexpr base::Duration check_interval_min = std::chrono::milliseconds{5};
constexpr int quiet_waves_min = 2;

}  // namespace

struct DrainWatch::Handlers {
  std::uint32_t coroutines = 0;
  std::uint32_t replies = 0;  ///< a coroutine with a ReplyTo is in both counts

  [[nodiscard]] std::uint32_t count() const { return std::max(coroutines, replies); }
};

/// Shared with the descendants, which run on other threads.
struct DrainWatch::Wave {
  base::TimePoint began_at;                 ///< see DrainTerms
  std::atomic<std::uint32_t> work{0};       ///< of the descendants that it still waits for
  std::atomic<std::uint32_t> past_work{0};  ///< what the others had last, before they became idle
  std::atomic<bool> has_found_work{false};
  std::atomic<bool> is_awaited{true};
};

/// What one descendant adds to the work of a wave. The wave ends with its last share.
struct DrainWatch::WaveShare {
  /// A child that never gets a turn has at least the handler that blocks it.
  explicit WaveShare(std::shared_ptr<Wave> whole) : wave(std::move(whole)) { set(1); }
  ~WaveShare() {
    wave->past_work += last_work;
    set(0);
  }
  WaveShare(const WaveShare&) = delete;
  WaveShare& operator=(const WaveShare&) = delete;

  void set(std::uint32_t count) { wave->work += count - std::exchange(work, count); }

  const std::shared_ptr<Wave> wave;
  std::uint32_t work = 0;
  std::uint32_t last_work = 0;
};

DrainWatch::~DrainWatch() {
  if (wave_) {
    wave_->is_awaited = false;  // the whole system may be ending
  }
}

// Messages.

void DrainWatch::hold(Filter filter) {
  filter_ = std::move(filter);
  if (!std::exchange(is_holding_, true)) {
    quiet_waves_ = 0;
    cell_.parts().use_rare().end.moves_to = {};
    if (cell_.parts().notices) {
      cell_.parts().notices->stop_waiting();
    }
  }
  admit_by_filter();
}

/// Only an open handler or a child can wait for a message. A coroutine that holds the mailbox
/// cannot.
void DrainWatch::admit_by_filter() {
  awaits_message_ = false;
  if (!filter_ || !cell_.is_alive()) {
    return;
  }
  const Handlers open = open_handlers({.began_at = base::time_never});
  if (open.coroutines > 0 ? cell_.type().is_reentrant : open.replies > 0 || cell_.has_children()) {
    admit([&](const MessageBlock& message) { return filter_(message, open.replies > 0); });
    awaits_message_ = held_.size() < 2 * std::size_t{cell_.queued_max()};
  }
}

void DrainWatch::admit(const std::function<bool(const MessageBlock&)>& is_admitted) {
  TROUPE_CHECK(is_holding_, "only an actor that is held admits messages");
  if (!cell_.is_alive()) {
    return;
  }
  // It reads beyond the mailbox's bound, because the awaited message may wait behind a full one.
  while (held_.size() < 2 * std::size_t{cell_.queued_max()}) {
    MessageInHand message = cell_.next_message();
    if (!message) {
      break;
    }
    held_.push_back(message.take());
    cell_.system().count_delivered();  // as in the stash
  }
  // A message takes the earlier ones of its sender along, so that their order holds (G2).
  std::map<std::uint64_t, std::size_t> last_admitted;  // by sender
  for (std::size_t i = 0; i < held_.size(); ++i) {
    if (is_admitted(*held_[i])) {
      last_admitted[held_[i]->sender.value] = i;
    }
  }
  for (std::size_t i = 0; i < held_.size(); ++i) {
    const auto last = last_admitted.find(held_[i]->sender.value);
    if (last != last_admitted.end() && i <= last->second) {
      cell_.parts().use_stash().put_next(std::move(held_[i]));
      has_admitted_ = true;
      forget_quiet_waves();
    }
  }
  std::erase_if(held_, [](const Envelope& message) { return !message; });
}

HeldMail DrainWatch::held_mail() const {
  const ActorCell::Parts& parts = cell_.parts();
  const std::uint64_t admitted = parts.stash && parts.stash->has_next() ? parts.stash->size() : 0;
  const StateKeeper::Status state =
      parts.stored && cell_.is_alive() ? parts.stored->keeper().status() : StateKeeper::Status{};
  return {.is_alive = cell_.is_alive(),
          .waiting = held_.size() + cell_.queued(),
          .admitted = admitted,
          .is_full = admitted >= cell_.queued_max(),
          .has_coroutine = !parts.tasks.empty(),
          .is_unsaved = state.is_loaded && !state.is_stored};
}

// Open work.

DrainWatch::Handlers DrainWatch::open_handlers(const DrainTerms& terms) {
  Handlers open;
  if (!cell_.is_alive()) {
    return open;
  }
  const base::TimePoint now = cell_.system().clock().now();
  const auto has_gone = [now](ReplyAddress asker, base::TimePoint deadline) {
    return asker && (deadline <= now || is_given_up(asker));
  };
  // A coroutine with a ReplyTo still knows the number and the deadline of its request.
  std::set<std::pair<base::ActorId, base::TimePoint>> unwanted;
  for (const auto& piece : cell_.parts().rare().late_work.pieces()) {
    if (has_gone(piece->asker, piece->deadline)) {
      unwanted.emplace(piece->asker.request, piece->deadline);
    } else if (piece->is_marked || !terms.is_for_open_handlers) {
      ++open.replies;
      may_end_unnoticed_ = true;  // its asker may go, and any thread may answer
    }
  }
  const bool have_streams_time =
      terms.counts_streams && now < base::later(terms.began_at, cell_.type().stream_drain_time);
  for (const auto* task : cell_.parts().drain_tasks()) {
    // Any other coroutine may be halfway through its effects, so it finishes without an asker
    // (G12).
    const bool is_idempotent = task->message != nullptr && task->message->may_repeat != nullptr &&
                               !task->message->has_once;
    const bool is_unwanted =
        is_idempotent && (has_gone(task->asker.to, task->asker.deadline) ||
                          unwanted.contains({task->asker.to.request, task->asker.deadline}));
    if ((task->writes_stream ? have_streams_time : !is_unwanted) &&
        (task->is_marked || !terms.is_for_open_handlers)) {
      ++open.coroutines;
      may_end_unnoticed_ = may_end_unnoticed_ || task->writes_stream || is_idempotent;
    }
  }
  return open;
}

OpenWork DrainWatch::own_work(const DrainTerms& terms) {
  OpenWork work{.handlers = open_handlers(terms).count()};
  if (terms.is_for_open_handlers || !cell_.is_alive()) {
    return work;
  }
  const ActorCell::Parts& parts = cell_.parts();
  // A request with `once` that lies in the stash does not count, because the next actor gets it.
  const bool answers_once = cell_.is_running() && parts.stored &&
                            (!parts.stash || parts.stash->is_empty()) &&
                            parts.stored->has_open_request();
  work.has_more = answers_once || (has_admitted_ && cell_.has_put_aside());
  work.awaits_job = terms.counts_jobs && parts.stored && parts.stored->awaits_job_here();
  return work;
}

/// Tells what the waves have found so far, and begins the next one unless one is under way.
OpenWork DrainWatch::open_work(const DrainTerms& terms) {
  OpenWork work = own_work(terms);
  if (!terms.counts_children || !cell_.has_children()) {
    return work;
  }
  const bool is_wave_new = !wave_;
  if (is_wave_new) {
    begin_wave(terms.began_at);
  }
  // Work may be passing from one child to another just now, and a drain must not take that for no
  // loss (G12). Children that were never asked may all be at work.
  const std::uint32_t present = wave_->work;
  work.of_children = is_wave_new && last_wave_work_ ? *last_wave_work_
                     : present > 0                  ? present
                                                    : wave_->past_work.load();
  if (work.handlers > 0 || (work.has_more && cell_.parts().tasks.empty())) {
    forget_quiet_waves();
  }
  work.has_busy_children = quiet_waves_ < quiet_waves_min || wave_->has_found_work;
  return work;
}

void DrainWatch::release_when_quiet(const DrainTerms& terms, std::shared_ptr<void> token) {
  if (terms.is_for_open_handlers) {
    quiet_waves_ = 0;
    for (auto& task : cell_.parts().tasks) {
      task.is_marked = true;
    }
    for (const auto& piece : cell_.parts().rare().late_work.pieces()) {
      piece->is_marked = true;
    }
  }
  waiters_[terms.is_for_open_handlers] = {terms, std::move(token)};
  check();  // now, because a further handler may block the thread before the turn ends
}

void DrainWatch::end_turn() {
  if (waiters_.empty() && shares_.empty() && !filter_) {
    return;
  }
  if (cell_.system().clock().now() < next_check_at_) {
    plan_check();
  } else {
    check();
  }
}

void DrainWatch::check() {
  next_check_at_ = cell_.system().clock().now() + check_interval_min;
  admit_by_filter();
  may_end_unnoticed_ = false;
  std::erase_if(shares_, [this](const auto& share) { return is_done_with(*share); });
  std::erase_if(waiters_, [this](const auto& entry) {
    // No wave begins before the own work is done, or idle children would be asked all the time.
    const DrainTerms& terms = entry.second.terms;
    return !own_work(terms).has_own() && open_work(terms).is_quiet();
  });
  if (may_end_unnoticed_) {
    plan_check();
  }
}

void DrainWatch::plan_check() {
  if (!std::exchange(is_check_planned_, true)) {
    (void)cell_.system().timers().add(next_check_at_,
                                      cell_.in_turn([this] { is_check_planned_ = false; }));
  }
}

// Children.

/// A handler of this actor may give work to children that were idle until then.
void DrainWatch::forget_quiet_waves() {
  quiet_waves_ = 0;
  if (wave_) {
    wave_->has_found_work = true;
  }
}

void DrainWatch::begin_wave(base::TimePoint began_at) {
  wave_ = std::make_shared<Wave>(began_at);
  const auto note_end = cell_.in_turn([this] {
    last_wave_work_ = wave_->past_work;
    quiet_waves_ = std::exchange(wave_, {})->has_found_work ? 0 : quiet_waves_ + 1;
  });
  pass_down({wave_.get(), [wave = wave_, note_end](const Wave* /*unused*/) {
               if (wave->is_awaited) {
                 note_end();
               }
             }});
}

void DrainWatch::pass_down(const std::shared_ptr<Wave>& wave) {
  for (const base::ActorId child : cell_.children()) {
    // A child that has ended drops the call, and with it the share.
    const auto join = [share = std::make_shared<WaveShare>(wave)] {
      DrainWatch& watch = ActorCell::current()->drain();
      watch.pass_down(share->wave);
      if (!watch.is_done_with(*share)) {
        watch.shares_.push_back(share);
      }
    };
    ActorCell& cell = cell_.system().cell(static_cast<std::uint32_t>(child.value));
    cell.push_control(control_envelope(Control::stored, child, Call{join}));
  }
}

/// Tells the wave how much work this actor has.
bool DrainWatch::is_done_with(WaveShare& share) {
  share.set(cell_.queued() + open_handlers({.began_at = share.wave->began_at}).count());
  if (share.work > 0) {
    share.last_work = share.work;
    share.wave->has_found_work = true;
  }
  return share.work == 0;
}

}  // namespace troupe::actors
