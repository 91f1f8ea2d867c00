#include "transport/zmq/spinner.hpp"

#include <algorithm>
#include <utility>

namespace troupe::transport {

namespace {

/// The spinning goes on while four of five arrivals are close exchanges.
constexpr int score_of_miss = 4;
constexpr int score_max = Spinner::exchanges_min + 2 * score_of_miss;
/// After such a silence, the exchanges before it say nothing.
constexpr base::Duration silence_min = 8 * Spinner::spin_max;

}  // namespace

void Spinner::spin(const std::function<bool()>& yield_and_poll) {
  base::TimePoint now = wait_began_ = clock_.now();
  // Timers and local work also end waits. They must not keep a silent node spinning.
  const base::TimePoint end = now + spin_max - waited_;
  if (score_ < exchanges_min || now < paused_until_ || now >= end) {
    return;
  }
  bool has_event = false;
  while (!has_event && now < end) {
    has_event = yield_and_poll();
    const base::TimePoint before = std::exchange(now, clock_.now());
    // A thread that yields waits for the other's whole slice, while one that wakes would preempt
    // it.
    if (now - before >= yield_max) {
      paused_until_ = now + std::min(pause_factor * (now - before), pause_max);
    }
  }
  spins_.fetch_add(1, std::memory_order_relaxed);
  missed_.fetch_add(has_event ? 0 : 1, std::memory_order_relaxed);
  spun_ns_.fetch_add((now - wait_began_).count(), std::memory_order_relaxed);
}

void Spinner::note_wait(base::TimePoint ended, const TransportCounters& totals) {
  waited_ += ended - wait_began_;
  if (totals.records_received == at_arrival_.records_received) {
    return;
  }
  const std::uint64_t bytes = std::max(totals.bytes_received - at_arrival_.bytes_received,
                                       totals.bytes_sent - at_arrival_.bytes_sent);
  const bool is_close_exchange = waited_ <= spin_max && bytes <= exchange_bytes_max &&
                                 totals.records_sent != at_arrival_.records_sent;
  score_ = waited_ >= silence_min
               ? 0
               : std::clamp(score_ + (is_close_exchange ? 1 : -score_of_miss), 0, score_max);
  waited_ = {};
  at_arrival_ = totals;
}

void Spinner::add_to(TransportCounters& counters) const {
  counters.spins += spins_.load(std::memory_order_relaxed);
  counters.spins_missed += missed_.load(std::memory_order_relaxed);
  counters.spin_time += base::Duration{spun_ns_.load(std::memory_order_relaxed)};
}

}  // namespace troupe::transport
