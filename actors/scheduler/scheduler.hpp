#pragma once

#include <cstdint>

#include "base/clock.hpp"

namespace troupe::actors {

/// The limit of one turn. Then other runnables get the thread.
struct Turn {
  /// The classes of work that share a saturated pool; see fair_queue.hpp.
  enum class Class : std::uint8_t {
    control,    ///< ends or steers work: a confirmed save, a move, a callback
    services,   ///< the runtime's own actors, and pools
    continued,  ///< coroutines that go on, and the asks that their handlers wait for
    starts,
    timers,  ///< also reminders and notices
    stored,  ///< deliveries and jobs
    topics,
    relayed,  ///< other asks of actors, as those from another node
    tells,
    asks,
  };

  std::uint32_t messages_max = 300;
  /// The turn begins no message of a later class.
  Class last_class = Class::asks;
};

/// Something that a scheduler runs, usually an actor. It never runs on two threads at once: it is
/// scheduled once when it gets work, and not again before run() has returned `idle`. After `again`,
/// the scheduler queues it itself.
class Runnable {
 public:
  enum class After { idle, again };
  struct NextWork {
    Turn::Class work_class = Turn::Class::asks;
    /// Of the ask that this work answers, or helps to answer.
    base::TimePoint deadline = base::time_never;
  };
  /// Runs one turn. `again` asks for another one, behind the runnables that are queued now.
  virtual After run(Turn turn) = 0;
  /// It is about to be queued. What its turn reads first can come into the cache while it waits.
  virtual void prefetch() const {}
  /// It is queued, and stays so. It gives up the work that would be too late after this time. Like a
  /// turn, but it runs no code of the program.
  virtual void shed_overdue_work(base::Duration /*further_wait*/) {}
  /// It is queued, and stays so. Like a turn, but it runs no handler.
  [[nodiscard]] virtual NextWork next_work() { return {}; }

  /// The scheduler's list of queued runnables. For schedulers only.
  Runnable* next_runnable = nullptr;

 protected:
  ~Runnable() = default;
};

/// The turn that a thread runs now. `runnable` is null while the thread waits for work. It may have
/// been destroyed: use it only to compare two looks at the same thread.
struct CurrentTurn {
  std::uint64_t number = 0;
  const Runnable* runnable = nullptr;
  bool operator==(const CurrentTurn&) const = default;
};

/// A list of runnables, linked by next_runnable: first in, first out. Not thread-safe; owns none.
struct RunnableList {
  Runnable* first = nullptr;
  Runnable* last = nullptr;

  void push(Runnable& runnable) {
    runnable.next_runnable = nullptr;
    (last != nullptr ? last->next_runnable : first) = &runnable;
    last = &runnable;
  }
  /// Removes the first runnable, which may then be queued elsewhere. Precondition: the list is not
  /// empty.
  Runnable& pop() {
    Runnable& taken = *first;
    first = taken.next_runnable;
    if (first == nullptr) {
      last = nullptr;
    }
    return taken;
  }
};

/// Decides when and on which thread runnables run. Thread-safe.
class Scheduler {
 public:
  virtual ~Scheduler() = default;
  /// Queues a runnable that is neither queued nor running. If a worker calls it during a turn, the
  /// runnable runs next on that worker. After stop() it never runs.
  virtual void schedule(Runnable& runnable) = 0;
  /// The running turn has found work that has waited for too long. So may the queued runnables.
  virtual void note_overdue_work() {}
  /// Whether runnables run while the owner's thread waits.
  [[nodiscard]] virtual bool runs_by_itself() const { return true; }
  /// Waits for the turns that run now; no others follow. Must not be called during a turn. May be
  /// called several times. Does nothing if the owner runs the turns itself.
  virtual void stop() {}
};

}  // namespace troupe::actors
