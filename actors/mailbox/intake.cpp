#include "actors/mailbox/intake.hpp"

#include <algorithm>
#include <utility>

namespace troupe::actors {

base::Outcome Intake::deliver(Envelope&& message) {
  // The actor's own messages need not wait: they might be what makes room.
  if (has_waiting() && !message->is_accepted && message->sender != message->target &&
      message->sender.value != filling_.load(std::memory_order_relaxed) &&
      (has_waiting_message() || is_half_full())) {
    return base::Outcome::mailbox_full;
  }
  return admit(std::move(message));
}

void Intake::add(const std::shared_ptr<WaitingSend>& sender) {
  if (!lane_.may_wait(sender->bytes())) {
    sender->finish(base::Outcome::mailbox_full);
    return;
  }
  bool is_first = false;
  bool is_earliest = false;
  {
    base::MutexLock lock{mutex_};
    is_first = !has_waiting_message();
    waiting_.push_back({.send = sender});
    note_waiting();
    if (sender->sender().value == filling_.load(std::memory_order_relaxed)) {
      filling_.store(nobody, std::memory_order_relaxed);
    }
    is_earliest = sender->deadline() < armed_for_;
    if (is_earliest) {
      armed_for_ = sender->deadline();
    }
  }
  if (is_earliest) {
    (void)timers_.add(sender->deadline(), [this] { expire(); });
  }
  if (is_first) {
    look_again();
  }
}

/// The actor may have made room and fallen asleep before a sender began to wait. And an idle actor
/// keeps one place free, which it gives only during a turn.
void Intake::look_again() {
  let_in();
  if (has_waiting()) {
    wake();
  }
}

void Intake::reserve(const std::shared_ptr<Reservation>& reservation, std::uint32_t wanted) {
  Waiting sender{.reservation = reservation, .places = wanted};
  base::Outcome outcome = base::Outcome::mailbox_full;
  bool is_first = false;
  {
    base::MutexLock lock{mutex_};
    if (std::find(reservations_.begin(), reservations_.end(), reservation) == reservations_.end()) {
      reservations_.push_back(reservation);
    }
    if (waiting_.empty()) {
      outcome = serve(sender);
    }
    if (outcome == base::Outcome::mailbox_full) {
      is_first = !has_waiting_message();
      waiting_.push_back(sender);
      note_waiting();
    }
  }
  if (outcome != base::Outcome::mailbox_full) {
    finish(sender, outcome);
  } else if (is_first) {
    look_again();
  }
}

void Intake::release(Reservation& reservation) {
  {
    base::MutexLock lock{mutex_};
    const auto is_it = [&](const auto& other) { return other.get() == &reservation; };
    std::erase_if(waiting_, [&](const Waiting& waiting) { return is_it(waiting.reservation); });
    std::erase_if(reservations_, is_it);
    note_waiting();
    give_places(reservation.take_all());
  }
  look_again();
}

bool Intake::is_waiting(base::ActorId sender) const {
  return std::any_of(waiting_.begin(), waiting_.end(), [&](const Waiting& waiting) {
    return waiting.send && waiting.send->sender() == sender;
  });
}

/// Returns mailbox_full if the sender has to wait on.
base::Outcome Intake::serve(Waiting& first) {
  if (const base::Outcome outcome = serve_from_room(first); outcome != base::Outcome::mailbox_full) {
    overdraft_.end();
    return outcome;
  }
  const Overdraft::Level level{queued(), lane_.bytes()};
  const Overdraft::Level wanted{first.send ? 1 : first.places,
                                first.send && level.bytes != 0 ? first.send->bytes() : 1};
  const std::uint32_t lent = overdraft_.lend(level, wanted, clock_.coarse_now());
  if (lent == 0) {
    return base::Outcome::mailbox_full;
  }
  if (first.send) {
    return first.send->offer([this](Envelope&& message) {
      message->is_accepted = true;
      return admit(std::move(message));
    });
  }
  first.places = lent;
  first.reservation->lent_.store(lent, std::memory_order_relaxed);
  return base::Outcome::accepted;
}

base::Outcome Intake::serve_from_room(Waiting& first) {
  if (first.send) {
    return first.send->offer([this](Envelope&& message) { return admit(std::move(message)); });
  }
  const base::Outcome outcome = take_places(first.reservation->actor(), first.places);
  if (outcome == base::Outcome::accepted) {
    first.reservation->add(first.places);
  } else if (outcome != base::Outcome::mailbox_full) {
    std::erase(reservations_, first.reservation);
  }
  return outcome;
}

void Intake::finish(const Waiting& served, base::Outcome outcome) {
  if (served.send) {
    served.send->finish(outcome);
  } else if (outcome == base::Outcome::accepted) {
    served.reservation->on_places(served.places);
  } else {
    served.reservation->on_end();
  }
}

void Intake::let_in(std::size_t count_max) {
  if (!has_waiting()) {
    return;
  }
  std::vector<std::pair<Waiting, base::Outcome>> ended;
  {
    base::MutexLock lock{mutex_};
    for (auto next = waiting_.begin(); next != waiting_.end() && ended.size() < count_max;) {
      const base::Outcome outcome = serve(*next);
      if (outcome != base::Outcome::mailbox_full) {
        ended.emplace_back(std::move(*next), outcome);
        next = waiting_.erase(next);
      } else if (next->send) {
        break;
      } else {
        ++next;  // there may be room for a message, but not for more reservations
      }
    }
    const bool is_one = count_max == 1 && !ended.empty() && ended.back().first.send;
    const base::ActorId last = is_one ? ended.back().first.send->sender() : base::ActorId{};
    filling_.store(is_one && !is_waiting(last) ? last.value : nobody, std::memory_order_relaxed);
    note_waiting();
  }
  for (const auto& [sender, outcome] : ended) {
    finish(sender, outcome);
  }
}

void Intake::end() {
  std::list<Waiting> waiting;
  std::vector<std::shared_ptr<Reservation>> reservations;
  {
    base::MutexLock lock{mutex_};
    waiting.swap(waiting_);
    overdraft_.end();
    reservations.swap(reservations_);
    note_waiting();
    for (const auto& reservation : reservations) {
      give_places(reservation->take_all());
    }
  }
  for (const Waiting& sender : waiting) {
    if (sender.send) {
      sender.send->finish(base::Outcome::stopped);
    }
  }
  for (const auto& reservation : reservations) {
    reservation->on_end();
  }
}

void Intake::note_waiting() {
  const bool has_message =
      std::any_of(waiting_.begin(), waiting_.end(), [](const Waiting& w) { return w.send; });
  has_waiting_message_.store(has_message, std::memory_order_seq_cst);
  has_waiting_.store(!waiting_.empty(), std::memory_order_seq_cst);
  guard(!waiting_.empty());
}

void Intake::expire() {
  const base::TimePoint now = clock_.now();
  std::vector<std::shared_ptr<WaitingSend>> expired;
  base::TimePoint next = base::time_never;
  {
    base::MutexLock lock{mutex_};
    if (now < armed_for_) {
      return;  // an earlier timer has done it; another is set
    }
    std::erase_if(waiting_, [&](const Waiting& waiting) {
      if (!waiting.send) {
        return false;
      }
      if (waiting.send->deadline() <= now) {
        expired.push_back(waiting.send);
        return true;
      }
      next = std::min(next, waiting.send->deadline());
      return false;
    });
    armed_for_ = next;
    note_waiting();
  }
  for (const auto& sender : expired) {
    sender->finish(base::Outcome::expired);
  }
  if (next != base::time_never) {
    (void)timers_.add(next, [this] { expire(); });
  }
  let_in();  // a smaller message may have waited behind a large one
}

}  // namespace troupe::actors
