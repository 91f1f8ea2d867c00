#pragma once

#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <optional>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "base/random.hpp"

namespace troupe::node {

/// The connections of all threads of an HttpServer. It gives each new one a thread, and keeps the
/// limits of the whole node: on connections, on open requests, and on the bytes of large bodies.
///
/// Thread-safe. It makes room by evicting a connection, whose request and body then count no more.
/// The connection's own thread must close it and call remove().
class ConnectionTable {
 public:
  /// So many evicted connections may wait for their threads to close them.
  static constexpr std::size_t evicted_max = 16;

  struct Limits {
    std::size_t threads = 1;
    std::size_t connections_max = 0;
    std::size_t requests_max = 0;
  };
  struct Id {
    std::size_t thread = 0;
    std::uint64_t number = 0;
  };
  enum class Activity {
    idle,  ///< waits for its client
    busy,  ///< has an open request
    /// Busy, but its client has closed its side. Only a write would show whether the client still
    /// reads, so it is served until its slot is needed.
    deserted,
    evicted,
  };
  enum class Admission { admitted, full, evicted };

 private:
  struct Row {
    Id id;
    Activity activity = Activity::idle;
    std::size_t body_bytes = 0;
    bool is_unused = true;
  };
  using Rows = std::list<Row>;

 public:
  /// Valid until remove().
  struct Handle {
    Id id;
    Rows::iterator row;
  };
  struct Added {
    Handle handle;
    /// Let this thread close its evicted connections before the next add().
    std::optional<std::size_t> awaited_thread{};
  };

  /// `evict` is called without the lock, on the thread that needs the room.
  ConnectionTable(Limits limits, base::Random random, std::function<void(Id)> evict);

  /// Chooses a thread with the fewest connections. A full table evicts the longest idle one.
  [[nodiscard]] Added add();
  void remove(const Handle& handle);

  /// Makes an idle connection busy. A full table first evicts the earliest deserted one.
  [[nodiscard]] Admission admit_request(const Handle& handle);
  /// An evicted connection stays so.
  void set_activity(const Handle& handle, Activity activity);

  struct Body {
    std::size_t bytes = 0;
    std::size_t all_bytes_max = 0;
    bool has_arrived = true;  ///< otherwise it does not count yet
  };
  /// Whether the connection's body may grow to this size. Evicts deserted requests for it.
  [[nodiscard]] bool admit_body(const Handle& handle, Body body);
  void release_body(const Handle& handle);

  /// Blocks until no request is open, or for `timeout`. Afterwards it admits none.
  void drain(base::Duration timeout);
  /// Blocks until each connection has had a request, or for `timeout`.
  void await_first_requests(base::Duration timeout);

  [[nodiscard]] const Limits& limits() const { return limits_; }

 private:
  [[nodiscard]] Rows& rows_of(Activity activity) TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::size_t open_requests() const TROUPE_REQUIRES(mutex_);
  [[nodiscard]] std::size_t choose_thread() TROUPE_REQUIRES(mutex_);
  void move(Rows::iterator row, Activity activity) TROUPE_REQUIRES(mutex_);
  Id mark_evicted(Rows::iterator row) TROUPE_REQUIRES(mutex_);

  const Limits limits_;
  const std::function<void(Id)> evict_;

  base::Mutex mutex_;
  std::condition_variable_any drained_;
  base::Random random_ TROUPE_GUARDED_BY(mutex_);
  // Each in the order in which the rows came into it.
  Rows idle_ TROUPE_GUARDED_BY(mutex_);
  Rows busy_ TROUPE_GUARDED_BY(mutex_);
  Rows deserted_ TROUPE_GUARDED_BY(mutex_);
  Rows evicted_ TROUPE_GUARDED_BY(mutex_);
  std::vector<std::size_t> counts_ TROUPE_GUARDED_BY(mutex_);  ///< of connections, by thread
  std::size_t body_bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t unused_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t last_number_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_draining_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
};

}  // namespace troupe::node
