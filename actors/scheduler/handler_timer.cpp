#include "actors/scheduler/handler_timer.hpp"

#include <utility>

#include "base/check.hpp"

namespace troupe::actors {

HandlerTimer::HandlerTimer(HandlerTimes& times, const base::Clock& clock, Announce announce)
    : times_(times), clock_(clock), announce_(std::move(announce)) {
  TROUPE_CHECK(current_ == nullptr, "a thread has one timer of handlers");
  current_ = this;
  refresh();
}

HandlerTimer::~HandlerTimer() {
  current_ = nullptr;
}

void HandlerTimer::refresh() {
  if (const base::TimePoint now = clock_.coarse_now(); now >= refreshes_at_) {
    refreshes_at_ = now + refresh_interval;
    runs_to_skip_ = {};
  }
}

bool HandlerTimer::begin(HandlerKey key) {
  if (std::exchange(is_timing_, true)) {
    return false;
  }
  const HandlerTime expected = times_.expected(key);
  is_announced_ = !expected.is_quick();
  if (is_announced_) {
    announce_(expected);
  }
  key_ = key;
  later_sends_ = -1;
  left_out_ = {};
  // Read last. Otherwise the cost of waking others would keep a handler long for ever.
  began_ = clock_.now();
  return true;
}

void HandlerTimer::note_first_send() {
  first_sent_ = clock_.now();
}

void HandlerTimer::end() {
  const std::int64_t later_sends = std::exchange(later_sends_, 0);
  const bool has_sent = later_sends >= 0;
  const base::TimePoint ended = clock_.now() - left_out_ - (has_sent ? later_sends : 0) * send_time;
  const HandlerTime sample{ended - began_, has_sent ? ended - first_sent_ : base::Duration{}};
  times_.note(key_, sample);
  runs_to_skip_[key_.index()] = sample.is_quick() && !is_announced_ ? runs_a_sample - 1 : 0;
  is_timing_ = false;
  if (is_announced_) {
    announce_({});
  }
}

}  // namespace troupe::actors
