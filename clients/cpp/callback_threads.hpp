#pragma once

#include <atomic>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <list>
#include <memory>
#include <vector>

#include "base/clock.hpp"
#include "base/mutex.hpp"
#include "clients/cpp/client_thread.hpp"

namespace troupe::clients {

/// Runs users' callbacks in their order. If one blocks, another thread goes on with the next ones.
///
/// Thread-safe. Shared with its threads, so a callback may close it.
class CallbackThreads : public std::enable_shared_from_this<CallbackThreads> {
 public:
  static constexpr base::Duration blocked_after = std::chrono::milliseconds{100};
  static constexpr std::size_t threads_max = 64;

  /// After close(), it calls them at once.
  void post(std::vector<std::function<void()>> callbacks);
  /// Returns when all other callbacks have run.
  void close();
  /// The callbacks that have not begun.
  [[nodiscard]] std::size_t backlog() const { return backlog_.load(std::memory_order_relaxed); }

 private:
  void run();
  void start_thread() TROUPE_REQUIRES(mutex_);

  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<std::function<void()>> queue_ TROUPE_GUARDED_BY(mutex_);
  std::list<ClientThread> threads_ TROUPE_GUARDED_BY(mutex_);
  std::size_t running_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::size_t watching_ TROUPE_GUARDED_BY(mutex_) = 0;  ///< whether the latest callback blocks
  std::uint64_t begun_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool is_latest_running_ TROUPE_GUARDED_BY(mutex_) = false;
  bool is_closed_ TROUPE_GUARDED_BY(mutex_) = false;
  std::atomic<std::size_t> backlog_{0};
};

}  // namespace troupe::clients
