#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "actors/activation.hpp"
#include "base/clock.hpp"
#include "base/errors.hpp"

namespace troupe::actors {

class PendingRequests;
class SystemCore;

/// The simulated time that a call of blocking() takes before and after its function runs.
struct BlockingDelays {
  base::Duration before{};
  base::Duration after{};
};

/// What the runtime knows of a test kit. The kit's actors run only on the test's thread, so a call
/// that would block that thread runs the simulation instead.
///
/// Belongs to the thread that made it; no other thread finds it. The static functions are
/// thread-safe, and cost one load in a process without a simulation.
class Simulation {
 public:
  Simulation();
  virtual ~Simulation();
  Simulation(const Simulation&) = delete;
  Simulation& operator=(const Simulation&) = delete;

  /// The newest one of this thread, or null.
  [[nodiscard]] static Simulation* current() { return find(nullptr); }
  /// The one of this thread that runs the system, or null.
  [[nodiscard]] static Simulation* of(const SystemCore& system) { return find(&system); }

  /// Hears of each exception that the runtime catches and that no refusal explains. The actor is
  /// empty for a callback. May be empty.
  std::function<void(Activation actor, std::string_view text)> on_exception;
  /// Tells the simulation of this thread, if there is one.
  static void note_exception(Activation actor, std::string_view text);

  /// The test or the running actor calls start().
  virtual void note_start(const std::string& /*name*/) {}
  /// The cluster has refused such a start, whose caller has returned long ago.
  virtual void note_refused_start(const std::string& /*name*/, const std::string& /*why*/) {}

  /// Whether the test has asked for faults.
  [[nodiscard]] virtual bool has_faults() const { return false; }

  /// Whether the test on this thread has begun to roll to another version of its program. Types of
  /// one name are versions of one type then, as they would be in two programs.
  [[nodiscard]] static bool has_two_versions() {
    const Simulation* const simulation = current();
    return simulation != nullptr && simulation->has_rolled_;
  }
  void note_roll() { has_rolled_ = true; }

  /// Empty if the seed chooses them.
  [[nodiscard]] std::optional<BlockingDelays> blocking_delays() const { return blocking_delays_; }
  void set_blocking_delays(std::optional<BlockingDelays> delays) { blocking_delays_ = delays; }

  /// Why the call `what` cannot wait now. Empty if it can.
  [[nodiscard]] std::string why_no_wait(std::string_view what) const;
  /// Runs until `is_over`, for the call `what`. `limit` is simulated time. Fails with:
  ///
  /// - refused: see why_no_wait()
  /// - timed_out: after `limit`. For Duration::max(), the kit decides when to give up
  /// - closed: the system has ended meanwhile. `is_over` was not called after that
  [[nodiscard]] base::Result<void> wait(SystemCore& system, std::string_view what,
                                        const std::function<bool()>& is_over, base::Duration limit);
  /// For a wait that an actor or any other thread may end. `block` waits for at most so much real
  /// time, and returns whether the wait is over. Throws std::logic_error if it could never end,
  /// or if it would keep the actors from running and no other thread exists.
  void wait_for_anybody(std::string_view what, const std::function<bool(base::Duration)>& block,
                        base::Duration limit);

 protected:
  /// The simulation runs this system, until either ends.
  void add(SystemCore& system);
  /// Returns false after `limit`.
  virtual bool run_until(const std::function<bool()>& is_over, base::Duration limit) = 0;
  /// Whether the kit calls the test's function that prepares a node.
  [[nodiscard]] virtual bool is_preparing() const { return false; }

 private:
  [[nodiscard]] static Simulation* find(const SystemCore* system);
  [[nodiscard]] base::Result<void> drive(std::string_view what,
                                         const std::function<bool()>& is_over,
                                         base::Duration limit);

  const std::thread::id thread_ = std::this_thread::get_id();
  /// They stand for their systems, because a sink can tell that it has ended.
  std::vector<const PendingRequests*> systems_;
  std::optional<BlockingDelays> blocking_delays_;
  bool has_rolled_ = false;
};

}  // namespace troupe::actors
