#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <stop_token>
#include <string_view>
#include <vector>

#include "base/mutex.hpp"
#include "clients/cpp/callback_threads.hpp"
#include "clients/cpp/client_thread.hpp"
#include "clients/cpp/dialer.hpp"
#include "clients/cpp/exchange.hpp"

namespace troupe::clients {

class Simulation;

/// Carries the requests of many threads over one link to a node.
///
/// Thread-safe. One thread at a time drives the Exchange. A thread that waits for an answer does so
/// itself, so that an ask wakes no further thread. The connection's own thread connects, and drives
/// when nobody else has for a millisecond. Beyond its limits, a call ends as not_run
/// (mailbox_full).
///
/// In a Simulation it has no thread. That calls advance(), and a wait runs it. A test without any
/// node overrides the virtual functions.
class Connection {
 public:
  static constexpr std::size_t calls_max = 1'000'000;
  static constexpr std::size_t bytes_max = std::size_t{1} << 30U;

  /// Connects with the first request. ExchangeOptions explains `grace`. `clock` outlives it.
  Connection(DialerOptions servers, base::Duration grace, const base::Clock& clock);
  /// Both outlive it.
  Connection(std::size_t servers, Simulation& simulation, const base::Clock& clock);
  virtual ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Does not block. Requests leave in the order of their start.
  [[nodiscard]] virtual SharedCall start(Request&& request);
  /// The same for requests that must not be parted by a break that comes before they leave.
  [[nodiscard]] std::vector<SharedCall> start_all(std::vector<Request>&& requests);
  /// Blocks, and returns whether the call is done. Only one thread may wait for a call. The stop of
  /// its request ends the call as cancelled.
  virtual bool wait(Call& call, base::TimePoint until = base::time_never);
  /// The same with a second stop.
  bool wait(Call& call, base::TimePoint until, const std::stop_token& stop);
  [[nodiscard]] Answer ask(Request&& request);
  /// Instead of wait(). Unless it `runs_user_code`, `take` must neither block nor throw.
  void then(const SharedCall& call, std::function<void(Answer&&)> take, bool runs_user_code);
  /// Ends all calls as cancelled, also later ones, and waits for the callbacks.
  void close();

  [[nodiscard]] const base::Clock& clock() const { return clock_; }
  [[nodiscard]] virtual bool has_been_connected() const { return has_been_connected_; }
  [[nodiscard]] bool is_closed() const { return is_closed_; }
  /// Differs between clients and calls. In a simulation it follows from the seed.
  [[nodiscard]] std::uint64_t unique_number() const;

  [[nodiscard]] bool is_simulated() const { return simulation_ != nullptr; }
  [[nodiscard]] Simulation& simulation() const { return *simulation_; }
  /// For the simulation: does all that is due. Returns when that is next, unless a link has news.
  [[nodiscard]] base::TimePoint advance();
  /// Throws std::logic_error in a simulation.
  void require_threads(std::string_view function, std::string_view advice) const;

 private:
  [[nodiscard]] SharedCall call_of(Request&& request) const;
  void admit(const SharedCall& call) TROUPE_REQUIRES(mutex_);
  void send_soon(bool was_idle) TROUPE_REQUIRES(mutex_);
  void cancel(Call& call, const char* why);
  void run();
  void end_all() TROUPE_REQUIRES(mutex_);
  void post(std::vector<std::function<void()>> callbacks);
  /// These three release the mutex meanwhile.
  void drive(base::TimePoint until, bool may_dial) TROUPE_REQUIRES(mutex_);
  void follow(Call& call, base::TimePoint until) TROUPE_REQUIRES(mutex_);
  void finish_ended() TROUPE_REQUIRES(mutex_);
  void dial(base::TimePoint deadline);
  void step(base::TimePoint until);
  void interrupt_driver() TROUPE_REQUIRES(mutex_);
  void hand_over() TROUPE_REQUIRES(mutex_);

  const base::Clock& clock_;
  Simulation* const simulation_ = nullptr;
  const int wake_descriptor_ = -1;
  const std::shared_ptr<CallbackThreads> callbacks_ = std::make_shared<CallbackThreads>();
  Exchange exchange_;  ///< of the thread that has set `is_driven_`
  Dialer dialer_;      ///< the same
  std::atomic<bool> has_been_connected_{false};
  std::atomic<bool> is_closed_{false};

  base::Mutex mutex_;
  std::condition_variable_any thread_needed_;
  std::vector<SharedCall> incoming_ TROUPE_GUARDED_BY(mutex_);
  std::vector<Call*> followers_ TROUPE_GUARDED_BY(mutex_);  ///< their threads wait for the driver
  std::size_t open_calls_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t open_bytes_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t open_callbacks_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::uint64_t turns_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< how often an asker wanted to drive
  bool is_driven_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_interrupted_ TROUPE_GUARDED_BY(mutex_) = false;
  bool has_link_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_thread_asleep_ TROUPE_GUARDED_BY(mutex_) = false;
  std::unique_ptr<ClientThread> thread_ TROUPE_GUARDED_BY(mutex_);
};

}  // namespace troupe::clients
