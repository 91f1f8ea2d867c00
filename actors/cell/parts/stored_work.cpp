#include "actors/cell/parts/stored_work.hpp"

#include <algorithm>
#include <utility>

#include "actors/cell/cell_parts.hpp"

namespace troupe::actors {

namespace {

/// The calendar may jump, and timers do not follow it.
constexpr base::Duration alarm_delay_max = std::chrono::minutes{1};

template <class Part, class... Args>
Part& made(std::unique_ptr<Part>& part, Args&... args) {
  if (!part) {
    part = std::make_unique<Part>(args...);
  }
  return *part;
}

void turn_away(Envelope request, base::Outcome outcome, const char* why) {
  ReplyRight{request->reply(), request->by_name, request->deadline}.fail(
      {AskError::Kind::not_run, outcome, why});
}

}  // namespace

OnceRequests& StoredWork::once() {
  return made(once_, state_.cell().system().clock());
}

Deliveries& StoredWork::deliveries() {
  return made(deliveries_, state_);
}

NameOrders& StoredWork::orders() {
  return made(orders_, state_);
}

Attempts& StoredWork::attempts() {
  return made(attempts_);
}

Jobs& StoredWork::jobs() {
  return made(jobs_, state_);
}

Reminders& StoredWork::reminders() {
  return made(reminders_, state_.cell());
}

// Loading and saving.

base::Result<void> StoredWork::load(base::StateStore::State& stored) {
  if (!packed_.load(stored)) {
    return base::Error{base::Errc::malformed, "its packed entries cannot be read"};
  }
  std::vector<const base::Bytes*> outbox;
  for (const auto& [key, entry] : stored.entries) {
    base::Result<void> read;
    if (entry.empty()) {
      continue;
    }
    if (Deliveries::has_entry(key)) {
      outbox.push_back(&entry);
    } else if (NameOrders::has_entry(key)) {
      read = orders().load(entry);
    } else if (key.starts_with(ReminderEntry::prefix)) {
      read = reminders().load(entry);
    } else if (key.starts_with(Attempts::prefix)) {
      read = attempts().load(entry);
    } else if (OnceRequests::has_entry(key)) {
      read = once().load(key, entry);
    }
    if (!read.ok()) {
      return read;
    }
  }
  if (stored.lacks_senders) {
    senders_ = std::make_unique<SenderReader>(state_);
    once().expect_unread_senders();
  }
  return outbox.empty() ? base::Result<void>{} : deliveries().load(outbox);
}

bool StoredWork::check_noted() const {
  return (once_ && once_->check_noted()) || (deliveries_ && deliveries_->has_noted()) ||
         (jobs_ && jobs_->has_noted()) || (orders_ && orders_->has_noted()) ||
         (attempts_ && attempts_->has_noted());
}

StoredWork::Entries StoredWork::keep_noted(std::uint64_t version) {
  Entries entries = once_ ? once_->keep_noted() : Entries{};
  if (attempts_) {
    entries.merge(attempts_->keep_noted(once()));
  }
  if (jobs_) {
    entries.merge(jobs_->keep_noted());
  }
  if (reminders_) {
    entries.merge(reminders_->keep_noted());
  }
  if (deliveries_) {
    entries.merge(deliveries_->keep_noted());
  }
  if (orders_) {
    entries.merge(orders_->keep_noted(version));
  }
  return entries;
}

void StoredWork::pack(base::StateStore::State& save) {
  packed_.pack(save.entries);
  save.packed = packed_.bytes();
}

void StoredWork::drop_noted() {
  const auto drop = [](auto&... parts) { ((parts ? parts->drop_noted() : void()), ...); };
  drop(jobs_, reminders_, orders_, once_, deliveries_);
}

// Queries.

bool StoredWork::is_empty() const {
  return !once_ && job_count() == 0 && (!reminders_ || reminders_->size() == 0);
}

bool StoredWork::has_open_request() const {
  return (once_ && once_->has_open()) || (reminders_ && reminders_->has_open());
}

bool StoredWork::is_at_work() const {
  return has_open_request() || has_urgent() || (deliveries_ && !deliveries_->is_empty()) ||
         (orders_ && !orders_->is_empty());
}

bool StoredWork::is_stored_work(base::ActorId request) const {
  return (reminders_ && reminders_->is_open(request)) || (once_ && once_->is_delivered(request));
}

bool StoredWork::holds_mailbox(std::uint64_t stored_version) const {
  const bool is_outbox_full =
      (deliveries_ && deliveries_->is_full()) || job_count() >= Jobs::jobs_max;
  return stored_version < awaited_version_ || (senders_ && senders_->is_awaited()) ||
         (is_outbox_full && urgent_.empty());
}

bool StoredWork::has_outgoing() const {
  return (deliveries_ && deliveries_->size() > 0) || job_count() > 0 ||
         (orders_ && !orders_->is_empty());
}

bool StoredWork::is_blank() const {
  return !has_outgoing() && (!once_ || once_->is_empty()) &&
         (!attempts_ || attempts_->is_empty()) && (!senders_ || senders_->has_all());
}

// What is due.

base::WallTime StoredWork::sweep_time() const {
  return once_ ? sweeper_.due(*once_) : base::StateStore::never_due;
}

base::WallTime StoredWork::due() const {
  return reminders_ ? std::min(sweep_time(), reminders_->due()) : sweep_time();
}

void StoredWork::begin() {
  if (deliveries_) {
    deliveries_->begin();
  }
  if (jobs_) {
    jobs_->begin();
  }
}

void StoredWork::report_size() {
  if (deliveries_) {
    deliveries_->report_size();
  }
}

void StoredWork::plan(bool has_room) {
  if (jobs_ && has_room && !deliveries().is_full()) {
    jobs_->go_on();
  }
  base::WallTime next = reminders_ ? reminders_->next_time() : base::StateStore::never_due;
  if (!sweeper_.is_sweeping() && !(senders_ && senders_->is_reading_all())) {
    next = std::min(next, sweep_time());
  }
  if (next >= alarm_at_) {
    return;
  }
  SystemCore& system = state_.cell().system();
  const base::WallTime now = system.clock().wall_now();
  alarm_at_ = next;
  (void)system.timers().cancel(alarm_);
  // As in_turn(), but small enough to need no memory of its own.
  const auto ring = [&cell = state_.cell(), owner = state_.cell().id()] {
    if (cell.exists()) {
      Call call{[&cell] { cell.parts().state->work().on_alarm(); }};
      cell.push_control(control_envelope(Control::stored, owner, std::move(call)));
    }
  };
  alarm_ =
      system.timers().add(system.clock().now() + std::clamp(next - now, {}, alarm_delay_max), ring);
}

void StoredWork::on_alarm() {
  if (alarm_ == 0) {
    return;
  }
  const base::WallTime now = state_.cell().system().clock().wall_now();
  alarm_at_ = base::StateStore::never_due;
  if (reminders_) {
    reminders_->note_time(now);
  }
  if (!sweeper_.is_sweeping() && sweep_time() <= now) {
    senders_ && !senders_->has_all() ? senders_->read_all() : sweeper_.begin();
  }
  state_.plan_work();
}

bool StoredWork::finish() {
  sweeper_.stop();
  (void)state_.cell().system().timers().cancel(std::exchange(alarm_, 0));
  if (senders_) {
    senders_->stop();
  }
  if (attempts_) {
    attempts_->take_back_unused();
  }
  return attempts_ && attempts_->has_noted();
}

void StoredWork::end() {
  if (deliveries_) {
    deliveries_->end();
  }
  while (has_urgent()) {
    turn_away(take_urgent(), base::Outcome::stopped, "the actor has ended");
  }
}

// Deliveries that go before the mailbox.

void StoredWork::add_urgent(Envelope message) {
  while (has_urgent() && urgent_.front()->deadline < state_.cell().system().clock().now()) {
    urgent_.pop_front();
  }
  auto urgent = value_in<UrgentDelivery>(*message);
  if (!urgent.ok()) {
    turn_away(std::move(message), base::Outcome::undecodable, "the delivery cannot be read");
  } else if (!deliveries().yields_to(urgent->outbox)) {
    turn_away(std::move(message), base::Outcome::mailbox_full, "the receiver's outbox is full");
  } else {
    Envelope plain = request_of(std::move(urgent->delivery), message->sender);
    plain->target = message->target;
    ReplyRight{message->take_reply(), message->by_name, message->deadline}.move_into(*plain);
    urgent_.push_back(std::move(plain));
  }
}

void StoredWork::handle_next(Envelope delivery, std::uint64_t version) {
  awaited_version_ = version;
  urgent_.push_front(std::move(delivery));
}

Envelope StoredWork::take_urgent() {
  Envelope first = std::move(urgent_.front());
  urgent_.pop_front();
  return first;
}

}  // namespace troupe::actors
