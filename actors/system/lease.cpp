#include "actors/system/lease.hpp"

#include <utility>

namespace troupe::actors {

void Lease::renew(base::TimePoint until) {
  {
    const base::MutexLock lock{mutex_};
    until_.store(until, std::memory_order_release);
  }
  if (clock_.now() < until) {
    go_on();
  }
}

void Lease::end_life() {
  {
    const base::MutexLock lock{mutex_};
    const std::uint8_t life = life_.load(std::memory_order_relaxed);
    life_.store(life == 0xFF ? 1 : life + 1, std::memory_order_release);
    until_.store(base::TimePoint{}, std::memory_order_release);
  }
  go_on();
}

void Lease::close() {
  is_closed_ = true;
  go_on();
}

Lease::Ruling Lease::rule(std::uint8_t life, Runnable& actor, Scheduler& scheduler) {
  const base::TimePoint valid_until = until();
  if (life != this->life()) {
    return Ruling::end;
  }
  if (valid_until == base::time_never || clock_.now() < valid_until) {
    return Ruling::act;
  }
  base::MutexLock lock{mutex_};
  if (is_closed_ || life != this->life()) {
    return Ruling::end;
  }
  if (clock_.now() < until()) {
    return Ruling::act;
  }
  paused_.push_back({&actor, &scheduler});
  return Ruling::pause;
}

/// If the lease has run out again meanwhile, rule() pauses these actors anew.
void Lease::go_on() {
  std::vector<Paused> actors;
  {
    const base::MutexLock lock{mutex_};
    actors.swap(paused_);
  }
  for (const Paused& paused : actors) {
    paused.scheduler->schedule(*paused.actor);
  }
}

}  // namespace troupe::actors
