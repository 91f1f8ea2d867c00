#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <optional>
#include <vector>

#include "base/mutex.hpp"
#include "store/postgres/postgres_hosts.hpp"
#include "store/postgres/server_history.hpp"

namespace troupe::store {

/// A server as a connection finds it. A restart of the server or a restore makes another one.
struct ServerRun {
  std::uint64_t started = 0;  ///< microseconds since 1970
  std::uint64_t tables = 0;   ///< the OID of troupe_store; 0: there is none yet

  [[nodiscard]] bool continues(const ServerRun& earlier) const {
    return started == earlier.started && (tables == earlier.tables || earlier.tables == 0);
  }
};

/// What the database has confirmed to the table of states of one process.
///
/// The table numbers its requests, and each stores its number as that of its `troupe_writer`. A
/// request that finds a higher number is late, and changes nothing. A number below the confirmed
/// one proves that the database has lost commits. The log of the process looks for that too,
/// because an actor that only answers from its memory makes no request.
struct WriterPosition {
  std::uint64_t id = 0;  ///< of the row; 0: there is none yet, or it was lost
  std::uint64_t confirmed = 0;
};

/// The one server that all connections of a process use, and what the process knows of its history.
///
/// After a change of the server, the history is in doubt until the log of names has settled it. The
/// table of states waits for that. So it reads nothing from a server that lacks confirmed commits,
/// and stores nothing that follows from a lost one. Thread-safe.
class ServerChoice {
 public:
  struct Chosen {
    std::uint64_t number = 0;  ///< counts the runs that were chosen; 0: none yet
    PostgresHost host{};
    ServerRun run{};
    Timeline timeline{};
    bool needs_probe = false;  ///< see reconsider()
    std::uint64_t reads = 0;   ///< how often the log was read from it
  };
  enum class Doubt : std::uint8_t {
    none,
    loss_unlikely,  ///< after a restart, or a failover that should have been synchronous
    loss_possible,
  };
  /// The newest commits that this process has made or read.
  struct Commits {
    WriterPosition writer{};
    LogPoint log{};
  };

  /// A connection has reached a server. `found.number` is that of chosen() before its search.
  /// Returns the present number, or nothing if another connection has chosen differently since.
  [[nodiscard]] std::optional<std::uint64_t> choose(Chosen found);
  /// The other nodes may have gone on to another server, although this one answers again. So the
  /// next connection asks all hosts.
  void reconsider();
  /// The log has read this from the server with that number.
  void note_read(std::uint64_t number, LogPoint last, bool is_synchronous);
  /// Ends the doubt about that server. Holders below `epoch_min` may know lost commits.
  void settle(std::uint64_t number, std::uint64_t epoch_min);
  /// Returns whether the doubt has ended, at the latest after this time.
  [[nodiscard]] bool await_settled(std::chrono::milliseconds time);

  void begin_writer(std::uint64_t id);
  void confirm(WriterPosition writer);
  /// The row with this id went back. The next request needs a new one.
  void lose_writer(std::uint64_t id);
  /// Returns true once after such a loss.
  [[nodiscard]] bool take_loss();

  [[nodiscard]] Chosen chosen() const;
  [[nodiscard]] std::uint64_t number() const { return number_; }
  [[nodiscard]] std::uint64_t epoch_min() const { return epoch_min_; }
  [[nodiscard]] Doubt doubt() const;
  [[nodiscard]] Commits commits() const;
  /// The timelines that this process has used before the present one.
  [[nodiscard]] std::vector<Timeline> left() const;

 private:
  std::atomic<std::uint64_t> number_{0};  ///< of chosen_
  std::atomic<std::uint64_t> epoch_min_{0};
  mutable base::Mutex mutex_;
  std::condition_variable_any settled_;
  Chosen chosen_ TROUPE_GUARDED_BY(mutex_);
  Doubt doubt_ TROUPE_GUARDED_BY(mutex_) = Doubt::none;
  Commits commits_ TROUPE_GUARDED_BY(mutex_);
  bool has_loss_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_synchronous_ TROUPE_GUARDED_BY(mutex_) = false;
  std::vector<Timeline> left_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::store
