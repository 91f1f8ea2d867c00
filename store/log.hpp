#pragma once

#include <cstddef>
#include <functional>

#include "base/bytes.hpp"
#include "base/errors.hpp"

namespace troupe::store {

/// What the entries of a Log mean. All processes apply the same entries in the same order, so
/// apply() must lead to the same state everywhere. It must not use the time, or random numbers.
class StateMachine {
 public:
  virtual ~StateMachine() = default;
  virtual void apply(base::ByteView entry) = 0;
  /// The whole state. It replaces the entries that led to it.
  [[nodiscard]] virtual base::Bytes snapshot() const = 0;
  /// Replaces the state by one that snapshot() gave. False if it cannot be read.
  [[nodiscard]] virtual bool restore(base::ByteView snapshot) = 0;
  /// For a log of one machine, which may have been started anew: all processes that appended are
  /// dead, and entries of the last seconds may be missing. This function may use the time.
  virtual void reboot() = 0;
  /// The database has lost commits that this process has seen. If entries are among them, restore()
  /// follows. Other processes may not notice it, so this must not change the state.
  virtual void on_commits_lost() {}
  /// All entries of another server are applied, which may lack commits of any process. States wait
  /// until Log::settle(). All processes get the same number for that server. This must not change
  /// the state either.
  virtual void on_other_history(std::uint64_t /*server*/, bool /*is_loss_unlikely*/) {}
};

/// Puts the entries of several processes into one order and keeps them. Not thread-safe. Its
/// functions wait for the disk or the network.
class Log {
 public:
  using Synced = std::function<void(const base::Result<void>&)>;

  virtual ~Log() = default;
  /// Adds an entry of at most `entry_bytes_max`. It counts once read() has applied it. After an
  /// error, it may be in the log nevertheless.
  virtual base::Result<void> append(base::ByteView entry) = 0;
  /// Applies all entries that are new, in the order of the log. After success, this includes every
  /// entry that was appended here. After an error, call it again later.
  virtual base::Result<void> read() = 0;
  /// Call it after a read() that has succeeded. Calls `done` once, on any thread, when all entries
  /// that were applied outlive a power cut, or with the reason why they may not. Does not wait.
  /// The default is for a log whose append() waits for the disk.
  virtual void sync(const Synced& done) { done({}); }
  /// Call it after a read() that has succeeded, once each loss of commits is known and in the log.
  /// States of holders below `epoch_min` are refused from now on.
  virtual void settle(std::uint64_t /*epoch_min*/) {}
  /// Ends a wait for the network soon; the log is of no use afterwards. Any thread may call it.
  virtual void abandon() {}

  static constexpr std::size_t entry_bytes_max = 16U << 20U;
};

}  // namespace troupe::store
