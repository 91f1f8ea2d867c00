#pragma once

#include <semaphore.h>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <thread>

#include "actors/activation.hpp"
#include "actors/system/system_core.hpp"
#include "base/trace_context.hpp"
#include "node/names/death_note.hpp"
#include "node/process/crash_stack.hpp"
#include "node/process/fatal_signals.hpp"

namespace troupe::node {

/// When the code of an actor ends the process, logs that with its stack, and tells the cluster
/// before it ends. The crash of any other code is only logged.
///
/// The dying thread may hold any lock. So it only writes a DeathNote, wakes the thread of this
/// object, and waits for it for two seconds at most. Thread-safe. Destroy it after the workers.
class DeathWatch {
 public:
  struct Parts {
    const actors::SystemCore& system;
    /// These two are called on any thread, and must not wait. See DeathRegistry.
    std::function<void(base::ProcessDeath, std::function<void()> recorded)> record;
    std::function<void(const std::string& process)> pardon;
    bool catches_signals = true;  ///< false: it learns of no end
  };

  explicit DeathWatch(Parts parts);
  ~DeathWatch();
  DeathWatch(const DeathWatch&) = delete;
  DeathWatch& operator=(const DeathWatch&) = delete;

  /// Where the note is written. There is none before this call.
  void set_folder(const std::string& folder);
  /// Empty without a folder. For the thread that sets it.
  [[nodiscard]] const std::string& note_path() const { return note_path_; }

 private:
  enum class Stage : std::uint8_t { alive, dying, noted, logged, done };

  static void on_end(const ProcessEnd& end);
  static void on_recovery();
  /// `cell` is null for a crash outside of any actor.
  void report(actors::Activation actor, const ProcessEnd& end);
  void describe(actors::Activation actor);
  void write_note() const;
  void write_plain_line() const;
  void wait_until_done() const;
  void run();

  const Parts parts_;
  const std::string process_;
  const std::string file_;
  std::string note_path_;
  std::atomic<int> folder_{-1};
  std::atomic<Stage> stage_{Stage::alive};
  // Written in the stage `dying`.
  DeathNote note_;
  int signal_ = 0;
  bool counts_ = false;
  bool is_in_actor_ = false;
  base::TraceContext trace_;
  CrashStack stack_;

  std::atomic<bool> is_stopping_{false};
  sem_t wake_{};
  std::thread thread_;
};

}  // namespace troupe::node
