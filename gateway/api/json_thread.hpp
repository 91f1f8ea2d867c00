#pragma once

#include <condition_variable>
#include <deque>
#include <functional>
#include <thread>

#include "base/mutex.hpp"

namespace troupe::node::gateway {

/// The thread on which the Converters of all HTTP threads take turns. It pauses after each piece of
/// work until its result has been used, so the whole node holds one piece of parsed JSON at a time.
///
/// Thread-safe. Each Converter adds one piece at a time. The thread starts with the first piece.
/// The destructor joins it, and drops the pieces that wait.
class JsonThread {
 public:
  enum class Turn { next, last };

  /// `work` must not throw. Throws std::system_error if the thread cannot start.
  void add(std::function<void()> work, Turn turn);
  /// The result of the last piece has been used.
  void resume();

 private:
  void serve(const std::stop_token& stop);

  base::Mutex mutex_;
  std::condition_variable_any changed_;
  std::deque<std::function<void()>> waiting_ TROUPE_GUARDED_BY(mutex_);
  bool is_paused_ TROUPE_GUARDED_BY(mutex_) = false;
  std::jthread thread_;
};

}  // namespace troupe::node::gateway
