#pragma once

#include <atomic>
#include <cstdint>
#include <functional>

#include "base/clock.hpp"
#include "transport/transport.hpp"

namespace troupe::transport {

/// Lets the worker that waits for the sockets spin instead of sleeping, while requests and replies
/// follow each other closely. That saves a wake-up in each direction.
///
/// Belongs to the thread that waits for the sockets; add_to() is thread-safe.
class Spinner {
 public:
  /// The longest spin between two arrivals. Beside a longer wait, a wake-up matters little.
  static constexpr base::Duration spin_max = std::chrono::microseconds{250};
  /// So many close exchanges in a row begin the spinning. A few belong to any single request.
  static constexpr int exchanges_min = 16;
  /// A larger arrival is part of a stream, whose sender does not wait for each reply.
  static constexpr std::uint64_t exchange_bytes_max = 8'192;
  /// After a yield of this length, another thread has used up a time slice on this core.
  static constexpr base::Duration yield_max = std::chrono::microseconds{700};
  /// The pause after such a yield is so many times as long, which bounds the loss to 2 %.
  static constexpr int pause_factor = 50;
  static constexpr base::Duration pause_max = std::chrono::seconds{1};

  explicit Spinner(const base::Clock& clock) : clock_(clock) {}

  /// Begins a wait. Calls `yield_and_poll` until it returns true, as long as spinning pays.
  void spin(const std::function<bool()>& yield_and_poll);
  /// The wait has ended at `ended`, and its events are handled. `totals` are those of the
  /// transport.
  void note_wait(base::TimePoint ended, const TransportCounters& totals);
  void add_to(TransportCounters& counters) const;

 private:
  const base::Clock& clock_;
  base::TimePoint wait_began_{};
  base::Duration waited_{};  ///< since the last arrival
  TransportCounters at_arrival_;
  /// Rises with each close exchange, and falls with any other arrival.
  int score_ = 0;
  base::TimePoint paused_until_{};

  std::atomic<std::uint64_t> spins_{0};
  std::atomic<std::uint64_t> missed_{0};
  std::atomic<base::Duration::rep> spun_ns_{0};
};

}  // namespace troupe::transport
