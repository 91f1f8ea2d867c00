#include "transport/zmq/zmq_duty.hpp"

#include <sys/eventfd.h>
#include <unistd.h>

#include <utility>

#include "base/check.hpp"
#include "base/driver.hpp"

namespace troupe::transport {

ZmqDuty::ZmqDuty() : bell_(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)) {
  TROUPE_CHECK(bell_ >= 0, "no descriptor for an eventfd");
}

ZmqDuty::~ZmqDuty() {
  ::close(bell_);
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
  (void)!::write(bell_, &one, sizeof one);
}

void ZmqDuty::silence() {
  std::uint64_t count = 0;
  (void)!::read(bell_, &count, sizeof count);
}

bool ZmqDuty::begin() {
  Holder before = Holder::nobody;
  if (holder_.compare_exchange_strong(before, Holder::worker, std::memory_order_seq_cst)) {
    return true;
  }
  is_wanted_.store(before == Holder::transport, std::memory_order_relaxed);
  return false;
}

void ZmqDuty::end() {
  holder_.store(Holder::nobody, std::memory_order_seq_cst);
  if (is_asleep_.load(std::memory_order_seq_cst)) [[unlikely]] {
    const base::MutexLock lock{mutex_};
    changed_.notify_one();
  }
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
  const base::MutexLock lock{mutex_};
  is_for_good_.store(true, std::memory_order_relaxed);
  changed_.notify_one();
}

void ZmqDuty::patrol() {
  const base::MutexLock lock{mutex_};
  std::uint64_t seen = rounds_.load(std::memory_order_relaxed);
  for (int quiet = 0;;) {
    if (quiet < quiet_patrols_max) {
      changed_.wait_for(mutex_, neglect_max);
    } else {
      // A worker waits for the sockets, and nothing happens. An idle node should not wake for
      // patrols, so that worker wakes this thread when it leaves.
      is_asleep_.store(true, std::memory_order_seq_cst);
      // pairs with end()
      if (holder_.load(std::memory_order_seq_cst) == Holder::worker &&
          !is_for_good_.load(std::memory_order_relaxed)) {
        changed_.wait(mutex_);
      }
      is_asleep_.store(false, std::memory_order_relaxed);
      quiet = 0;
    }
    if (is_for_good_.load(std::memory_order_relaxed)) {
      wake();  // a worker may have begun to wait after the first time
    }
    const std::uint64_t rounds = rounds_.load(std::memory_order_relaxed);
    // If no thread has looked after the sockets since the last patrol, all workers may be stuck in
    // handlers. Then this thread takes over, so that heartbeats go on.
    const bool is_quiet = rounds == seen;
    seen = rounds;
    Holder before = Holder::nobody;
    if ((is_quiet || is_for_good_.load(std::memory_order_relaxed)) &&
        holder_.compare_exchange_strong(before, Holder::transport, std::memory_order_seq_cst)) {
      return;
    }
    quiet = is_quiet ? quiet + 1 : 0;
  }
}

}  // namespace troupe::transport
