#include "actors/scheduler/step_scheduler.hpp"

#include <utility>

namespace troupe::actors {

namespace {

thread_local int open_steps = 0;

struct OpenStep {
  OpenStep() { ++open_steps; }
  ~OpenStep() { --open_steps; }
  OpenStep(const OpenStep&) = delete;
  OpenStep& operator=(const OpenStep&) = delete;
};

}  // namespace

bool StepScheduler::is_stepping() {
  return open_steps > 0;
}

void StepScheduler::schedule(Runnable& runnable) {
  base::MutexLock lock(mutex_);
  runnables_.push_back(&runnable);
}

bool StepScheduler::step() {
  Runnable* runnable = nullptr;
  {
    base::MutexLock lock(mutex_);
    if (runnables_.empty()) {
      return false;
    }
    std::swap(runnables_[random_.below(runnables_.size())], runnables_.back());
    runnable = runnables_.back();
    runnables_.pop_back();
  }
  const auto messages = static_cast<std::uint32_t>(1 + random_.below(turn_messages_max));
  const OpenStep open;
  if (runnable->run(Turn{messages}) == Runnable::After::again) {
    schedule(*runnable);
  }
  return true;
}

std::size_t StepScheduler::run_until_idle(std::size_t steps_max) {
  std::size_t steps = 0;
  while (steps < steps_max && step()) {
    ++steps;
  }
  return steps;
}

std::size_t StepScheduler::runnables() const {
  base::MutexLock lock(mutex_);
  return runnables_.size();
}

}  // namespace troupe::actors
