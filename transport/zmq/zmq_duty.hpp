#pragma once

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

#include "base/alarm.hpp"
#include "base/clock.hpp"
#include "base/descriptor.hpp"
#include "base/mutex.hpp"
#include "transport/peer_link.hpp"

namespace troupe::transport {

/// Decides which thread waits for the sockets of a transport: a worker that has nothing else to do,
/// or the transport's own thread if no worker has looked after them for `neglect_max`. So a handler
/// that does not return delays neither heartbeats nor messages. Otherwise that thread is the
/// watchdog of the sockets and of the workers, and sleeps behind one alarm for both.
///
/// Thread-safe. Shared, because other threads may still ring after the transport has ended.
class ZmqDuty {
 public:
  static constexpr base::Duration neglect_max = std::chrono::milliseconds{10};

  ZmqDuty();

  /// For the thread that uses the sockets.
  base::Mutex sockets;
  /// For write(). Null after the end of the transport. Call it with the mutex.
  void set_writer(std::function<void(const FlushCommand&)> writer) { writer_ = std::move(writer); }
  /// Writes the frames of a link, unless another thread uses the sockets.
  void write(const FlushCommand& full);

  /// There are new commands. A worker carries them out after its turn; for any other thread the one
  /// that waits does. If the turn is long, a patrol finds them.
  void ring();
  /// Ends the wait of the thread that waits now, or of the next one.
  void wake();
  /// Readable while somebody is to wake up.
  [[nodiscard]] int bell() const { return bell_.number(); }
  void silence();

  // For workers.
  /// False if another thread waits. If that is the transport's own, it stops at its next event.
  [[nodiscard]] bool begin();
  void end();
  [[nodiscard]] bool is_attended() const {
    return holder_.load(std::memory_order_seq_cst) != Holder::nobody;
  }
  /// A thread has looked after the sockets.
  void note_round() { rounds_.fetch_add(1, std::memory_order_relaxed); }
  /// See base::Driver.
  void set_watchdog(base::Duration delay, std::function<void()> on_alarm);
  [[nodiscard]] bool set_alarm();
  void cancel_alarm() { alarm_.cancel(base::Alarm::Reason::busy_workers); }

  // For the transport's own thread.
  /// Returns when this thread has to wait for the sockets.
  void patrol();
  /// Whether a worker wants to wait instead. If so, its first wait ends at once, and patrol() is
  /// next.
  [[nodiscard]] bool give_up();
  /// No worker can begin from now on. The next patrol() returns as soon as none waits.
  void take_for_good();

 private:
  enum class Holder : std::uint8_t { nobody, worker, transport };

  std::function<void(const FlushCommand&)> writer_;
  const base::Descriptor bell_;
  std::atomic<Holder> holder_{Holder::transport};
  std::atomic<bool> is_wanted_{false};
  std::atomic<bool> is_for_good_{false};
  std::atomic<bool> is_asleep_{false};
  std::atomic<std::uint64_t> rounds_{0};
  const base::SteadyClock clock_;
  base::Alarm alarm_{clock_, neglect_max};
  std::function<void()> on_alarm_ = [] {};
};

}  // namespace troupe::transport
