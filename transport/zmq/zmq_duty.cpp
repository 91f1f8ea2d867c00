#include "transport/zmq/zmq_duty.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <utility>

#include "base/check.hpp"
#include "base/driver.hpp"

namespace troupe::transport {

ZmqDuty::ZmqDuty() : bell_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  TROUPE_CHECK(bell() >= 0, "no descriptor for an eventfd");
}

void ZmqDuty::ring() {
  if (base::Driver::is_poll_due != nullptr) {
    *base::Driver::is_poll_due = true;
  } else {
    wake();
  }
}

void ZmqDuty::write(const FlushCommand& full) {
  if (sockets.try_lock()) {
    if (writer_) {
      writer_(full);
    }
    sockets.unlock();
  }
}

void ZmqDuty::wake() {
  const std::uint64_t one = 1;
  (void)!::write(bell(), &one, sizeof one);
}

void ZmqDuty::silence() {
  std::uint64_t count = 0;
  (void)!::read(bell(), &count, sizeof count);
}

bool ZmqDuty::begin() {
  Holder before = Holder::nobody;
  if (holder_.compare_exchange_strong(before, Holder::worker, std::memory_order_seq_cst)) {
    if (is_asleep_.load(std::memory_order_relaxed)) {
      alarm_.cancel(base::Alarm::Reason::unattended_sockets);
    }
    return true;
  }
  is_wanted_.store(before == Holder::transport, std::memory_order_relaxed);
  return false;
}

void ZmqDuty::end() {
  holder_.store(Holder::nobody, std::memory_order_seq_cst);
  if (is_asleep_.load(std::memory_order_seq_cst)) {
    alarm_.set(base::Alarm::Reason::unattended_sockets);
  }
}

void ZmqDuty::set_watchdog(base::Duration delay, std::function<void()> on_alarm) {
  alarm_.shorten_delay(delay);
  on_alarm_ = std::move(on_alarm);
}

bool ZmqDuty::set_alarm() {
  // Pairs with the takeover in patrol(), which calls on_alarm_ afterwards.
  if (holder_.load(std::memory_order_seq_cst) == Holder::transport) {
    return false;
  }
  alarm_.set(base::Alarm::Reason::busy_workers);
  return true;
}

bool ZmqDuty::give_up() {
  if (is_for_good_.load(std::memory_order_relaxed) ||
      !is_wanted_.exchange(false, std::memory_order_relaxed)) {
    return false;
  }
  // This thread may have silenced a wake() for the worker that is about to wait. That one would
  // sleep on, and its pool would wake no other, because it counts on this one.
  wake();
  holder_.store(Holder::nobody, std::memory_order_seq_cst);
  return true;
}

void ZmqDuty::take_for_good() {
  is_for_good_.store(true, std::memory_order_relaxed);
  alarm_.ring();
}

void ZmqDuty::patrol() {
  // After a ring, workers are busy or come often. For one round they need not set the alarm.
  for (bool has_rung = false;;) {
    const std::uint64_t seen = rounds_.load(std::memory_order_relaxed);
    is_asleep_.store(!has_rung, std::memory_order_seq_cst);
    // Pairs with end(): the worker that waits for the sockets sets the alarm when it leaves.
    const bool sleeps = !has_rung && holder_.load(std::memory_order_seq_cst) == Holder::worker &&
                        !is_for_good_.load(std::memory_order_relaxed);
    has_rung = alarm_.wait_for(sleeps ? std::chrono::hours{1} : neglect_max);
    is_asleep_.store(false, std::memory_order_relaxed);
    const bool is_for_good = is_for_good_.load(std::memory_order_relaxed);
    if (is_for_good) {
      wake();  // a worker may have begun to wait after the first time
    }
    // If no thread has looked after the sockets for a whole round, all workers may be stuck in
    // handlers. Then this thread takes over, so that heartbeats go on.
    const bool is_neglected = !has_rung && rounds_.load(std::memory_order_relaxed) == seen;
    Holder before = Holder::nobody;
    const bool takes_over =
        (is_neglected || is_for_good) &&
        holder_.compare_exchange_strong(before, Holder::transport, std::memory_order_seq_cst);
    // At the sockets this thread cannot hear an alarm that a worker has just set.
    if (has_rung || takes_over) {
      on_alarm_();
    }
    if (takes_over) {
      return;
    }
  }
}

}  // namespace troupe::transport
