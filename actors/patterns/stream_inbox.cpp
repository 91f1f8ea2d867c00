#include "actors/patterns/stream_inbox.hpp"

#include <algorithm>
#include <stdexcept>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors::detail {

namespace {

/// A full outbox has work for longer than this, so its receivers do not run dry between two polls.
constexpr base::Duration backed_up_interval = std::chrono::milliseconds{10};

AskError lost_stream_item() {
  return {AskError::Kind::may_have_run, base::Outcome::node_lost, "an item of the stream was lost"};
}

ActorCell& reading_actor() {
  if (ActorCell::current() == nullptr) {
    throw std::logic_error{
        "a StreamReader works only in an actor: read the stream in a handler, or ask through a "
        "troupe::Client"};
  }
  return *ActorCell::current();
}

}  // namespace

StreamReading::StreamReading(const AnyRef& source, StreamOptions options)
    : source_(source), options_(options) {
  options_.window = std::clamp(options.window, 1U, StreamOptions::window_max);
  options_.item_max = base::unwrapped(options.item_max);
}

void StreamReading::open(const ActorType& inbox, MakerPtr maker) {
  ActorCell& cell = reading_actor();
  timers_ = &cell.system().timers();
  const auto spawned = cell.system().handle().spawn_any(
      inbox, std::move(maker),
      {.mailbox_messages_max = options_.window + 8, .restart = {.restart = Restart::temporary}},
      &cell);
  if (spawned.ok()) {
    inbox_ = spawned.value();
  } else {
    // The writer's handler has begun (G7).
    end(AskError{AskError::Kind::may_have_run, base::Outcome::stopped,
                 "no stream can be read: " + spawned.error().text()});
  }
}

// What arrives.

bool StreamReading::admit(std::uint64_t number) {
  if (number != received_) {
    finish(lost_stream_item());
  }
  received_ += is_over_ ? 0 : 1;
  return !is_over_;
}

void StreamReading::finish(std::optional<AskError> error) {
  if (!std::exchange(is_over_, true)) {
    error_ = std::move(error);
  }
}

void StreamReading::end(std::optional<AskError> error) {
  Suspension reader;
  {
    base::MutexLock lock{mutex_};
    finish(std::move(error));
    reader = std::exchange(reader_, Suspension{});
  }
  reader.resume();
}

void StreamReading::end(const StreamEnd& how) {
  std::optional<AskError> error;
  if (base::MutexLock lock{mutex_}; !how.is_complete || received_ != how.items) {
    error = how.is_complete ? lost_stream_item() : how.error;
  }
  end(std::move(error));
}

bool StreamReading::is_over() const {
  base::MutexLock lock{mutex_};
  return is_over_;
}

// Waiting.

bool StreamReading::is_backed_up() const {
  StoredActor* const stored = options_.waits_for_deliveries ? ActorCell::current_stored() : nullptr;
  return stored != nullptr && stored->keeper().holds_mailbox();
}

bool StreamReading::begin_wait(std::coroutine_handle<> waiting) {
  is_awaited_ = true;
  const std::unique_ptr<SuspendedCoroutines>& suspended = reading_actor().parts().suspended;
  // A reader that is slower than its writer always finds an item, and would never let a drain end.
  const bool is_parked = !options_.holds_drain && suspended && suspended->is_draining();
  bool has_news = false;
  {
    base::MutexLock lock{mutex_};
    has_news = is_ready();
  }
  if (has_news && !is_parked && !is_backed_up()) {
    return Suspension::pause_if_due(waiting);
  }
  const Suspension reader = Suspension::of_current_actor(waiting);
  if (!options_.holds_drain) {
    suspended->mark(suspended->last_token(), SuspendedCoroutines::InDrain::parked);
  }
  wait(reader);
  return true;
}

void StreamReading::wait(const Suspension& reader) {
  ActorCell& cell = reading_actor();
  // This wait is not the writer's fault, so item_max begins after it.
  if (is_backed_up()) {
    timer_ = cell.call_later(
        backed_up_interval, [weak = weak_from_this(), reader, ended = ended_waits_] {
          if (const auto self = weak.lock(); self && self->ended_waits_ == ended) {
            self->wait(reader);
          }
        });
    return;
  }
  bool has_news = false;
  {
    base::MutexLock lock{mutex_};
    has_news = is_ready();
    reader_ = has_news ? Suspension{} : reader;
  }
  if (has_news) {
    reader.resume();
  } else if (options_.item_max != base::Duration::max()) {
    timer_ = timers_->add(base::later(cell.system().clock().now(), options_.item_max),
                          [reader] { reader.resume(); });
  }
}

void StreamReading::end_wait() {
  is_awaited_ = false;
  ++ended_waits_;
  if (timer_ != 0) {
    (void)timers_->cancel(std::exchange(timer_, 0));
  }
}

// Taking.

void StreamReading::note_taken() {
  // Half a window at a time, so that the writer need not wait until the last item has arrived.
  const std::uint64_t items = (options_.window + 1) / 2;
  if (++taken_ % items != 0) {
    return;
  }
  const auto demand = [weak = weak_from_this(), items] {
    if (const auto self = weak.lock();
        self && !self->is_over() &&
        !steer_stream(self->source_, StreamDemand{items, self->inbox_})) {
      steer_stream(self->inbox_, StreamWanted{items});
    }
  };
  // So a slow store slows the stream, and unsaved changes do not pile up (G4).
  if (StoredActor* const stored = ActorCell::current_stored()) {
    stored->keeper().call_when_stored(demand);
  } else {
    demand();
  }
}

void StreamReading::expire() {
  finish(AskError{AskError::Kind::may_have_run, base::Outcome::expired,
                  "no item of the stream within its time"});
}

std::optional<AskError> StreamReading::take_end() {
  close();  // after a timeout or a gap the writer still waits, and the reader may live on
  base::MutexLock lock{mutex_};
  return error_;
}

}  // namespace troupe::actors::detail
