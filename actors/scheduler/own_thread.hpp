#pragma once

#include <condition_variable>
#include <cstdint>
#include <deque>
#include <memory>
#include <thread>
#include <vector>

#include "actors/scheduler/scheduler.hpp"
#include "base/mutex.hpp"

namespace troupe::actors {

/// The scheduler of one actor that may block: a thread of its own.
///
/// Thread-safe; begin() and join() are for OwnThreads only. The object outlives its thread, because
/// references to the actor may still use it. Without a thread it passes runnables on to `rest`.
class OwnThread final : public Scheduler {
 public:
  explicit OwnThread(Scheduler& rest) : rest_(rest) {}

  void schedule(Runnable& runnable) override;

  /// Each turn is one message.
  [[nodiscard]] CurrentTurn current_turn() const;

  /// Starts the thread. Returns false if the system cannot create one.
  [[nodiscard]] bool begin();
  /// Ends the thread after its current turn.
  void end();
  /// Whether the thread has ended. Then join() does not block.
  [[nodiscard]] bool is_over() const;
  void join();

 private:
  void work();

  Scheduler& rest_;
  std::thread thread_;
  mutable base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<Runnable*> runnables_ TROUPE_GUARDED_BY(mutex_);
  CurrentTurn current_ TROUPE_GUARDED_BY(mutex_);
  bool is_ending_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_thread_ TROUPE_GUARDED_BY(mutex_) = false;
};

/// The threads of all actors with SpawnOptions::own_thread. Reuses the objects of ended threads.
///
/// Thread-safe. stop() joins all threads, and so waits for handlers that block. The destructor
/// calls it.
class OwnThreads {
 public:
  explicit OwnThreads(Scheduler& rest) : rest_(rest) {}
  ~OwnThreads() { stop(); }
  OwnThreads(const OwnThreads&) = delete;
  OwnThreads& operator=(const OwnThreads&) = delete;

  /// Returns a scheduler with a running thread. Null after stop(), or if the system cannot create a
  /// thread.
  [[nodiscard]] OwnThread* take();
  /// Later threads block the signals of base::BlockedSignals, whichever thread spawns their actor.
  void block_signals();
  /// The current turn of each thread. A thread keeps its index.
  [[nodiscard]] std::vector<CurrentTurn> current_turns() const;
  void stop();

 private:
  Scheduler& rest_;
  mutable base::Mutex mutex_;
  std::vector<std::unique_ptr<OwnThread>> threads_ TROUPE_GUARDED_BY(mutex_);
  bool blocks_signals_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_stopped_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::actors
