#include "actors/system/simulation.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <stdexcept>

#include "actors/cell/actor_cell.hpp"
#include "actors/request/pending_requests.hpp"
#include "actors/scheduler/no_waiting.hpp"
#include "actors/scheduler/step_scheduler.hpp"
#include "actors/system/system_core.hpp"
#include "base/log.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

namespace {

/// For so much real time, other threads may end a wait before the simulated clock moves.
constexpr base::Duration head_start_of_threads = std::chrono::seconds{1};

struct LivingSimulations {
  base::Mutex mutex;
  std::vector<Simulation*> all TROUPE_GUARDED_BY(mutex);
};

std::atomic<int> simulation_count{0};

LivingSimulations& living_simulations() {
  static auto* const living = new LivingSimulations;  // a static kit may end after it
  return *living;
}

bool is_only_thread() {
  struct stat tasks{};
  // The folder has a link from each thread, besides "." and its own name.
  return ::stat("/proc/self/task", &tasks) == 0 && tasks.st_nlink == 3;
}

}  // namespace

Simulation::Simulation() {
  LivingSimulations& living = living_simulations();
  const base::MutexLock lock{living.mutex};
  living.all.push_back(this);
  ++simulation_count;
}

Simulation::~Simulation() {
  LivingSimulations& living = living_simulations();
  const base::MutexLock lock{living.mutex};
  std::erase(living.all, this);
  --simulation_count;
}

Simulation* Simulation::find(const SystemCore* system) {
  if (simulation_count.load(std::memory_order_relaxed) == 0) {
    return nullptr;
  }
  LivingSimulations& living = living_simulations();
  const base::MutexLock lock{living.mutex};
  const auto found = std::find_if(living.all.rbegin(), living.all.rend(), [&](const auto* each) {
    return each->thread_ == std::this_thread::get_id() &&
           (system == nullptr || std::ranges::contains(each->systems_, &system->requests()));
  });
  return found != living.all.rend() ? *found : nullptr;
}

void Simulation::note_exception(Activation actor, std::string_view text) {
  const Simulation* const simulation = actor ? of(actor.system()) : current();
  if (simulation != nullptr && simulation->on_exception) {
    simulation->on_exception(actor, text);
  }
}

void Simulation::add(SystemCore& system) {
  std::erase_if(systems_, [](const PendingRequests* each) { return !each->exists(); });
  systems_.push_back(&system.requests());
}

std::string Simulation::why_no_wait(std::string_view what) const {
  if (is_preparing()) {
    return std::string{what} +
           " cannot wait in the function that prepares a node of the test kit, because the "
           "simulation stands still until that returns: call it after the Cluster has started the "
           "node";
  }
  if (StepScheduler::is_stepping() || NoWaiting::is_active()) {
    return std::string{what} +
           " cannot wait in a handler or a callback in the test kit, which has only one thread for "
           "all actors: call it from the test itself";
  }
  return {};
}

base::Result<void> Simulation::drive(std::string_view what, const std::function<bool()>& is_over,
                                     base::Duration limit) {
  if (is_over()) {
    return {};
  }
  if (std::string why = why_no_wait(what); !why.empty()) {
    return base::Error{base::Errc::refused, std::move(why)};
  }
  if (!run_until(is_over, limit)) {
    return base::Error{base::Errc::timed_out,
                       std::string{what} +
                           " has not ended, although the test kit has run the simulation for it: "
                           "nothing ends this wait, or its node is frozen"};
  }
  return {};
}

base::Result<void> Simulation::wait(SystemCore& system, std::string_view what,
                                    const std::function<bool()>& is_over, base::Duration limit) {
  // A fault may destroy the caller's node in any step.
  const PendingRequests& life = system.requests();
  const auto is_over_or_gone = [&] { return !life.exists() || is_over(); };
  base::Result<void> driven = drive(what, is_over_or_gone, limit);
  if (!life.exists()) {
    return base::Error{base::Errc::closed, "the simulated node has ended"};
  }
  return driven;
}

void Simulation::wait_for_anybody(std::string_view what,
                                  const std::function<bool(base::Duration)>& block,
                                  base::Duration limit) {
  const bool is_alone = is_only_thread();
  // A test that waits for a thread of its own must not find its simulated clock moved.
  if (!is_alone &&
      (block(std::min(limit, head_start_of_threads)) || limit <= head_start_of_threads)) {
    return;
  }
  const auto is_over = [&] { return block(base::Duration{0}); };
  const base::Result<void> driven = drive(what, is_over, limit);
  if (driven.ok()) {
    return;
  }
  const bool is_at_deadline =
      limit != base::Duration::max() && driven.error().code == base::Errc::timed_out;
  if (is_alone) {
    if (!is_at_deadline) {
      throw std::logic_error{driven.error().context};
    }
    return;
  }
  // The kit cannot know whether another thread will end the wait. If none does, this line explains
  // why the test hangs.
  if (!is_at_deadline) {
    base::log(base::LogLevel::warn, "test", "{}. It now waits for another thread",
              driven.error().context);
  }
  (void)block(limit - head_start_of_threads);
}

}  // namespace troupe::actors
