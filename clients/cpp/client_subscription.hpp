#pragma once

#include <exception>
#include <functional>
#include <future>
#include <memory>
#include <stop_token>

#include "clients/cpp/client_error.hpp"
#include "clients/cpp/client_thread.hpp"

namespace troupe {

/// A thread that calls back for the messages of a topic, or for the results of a batch.
///
/// Move-only. The destructor stops it, and waits for a callback that runs. The callback itself may
/// destroy it, too.
class [[nodiscard]] ClientSubscription {
 public:
  /// `run` returns or throws ClientError when it is over, and soon after a stop.
  explicit ClientSubscription(std::function<void(const std::stop_token&)> run);
  ~ClientSubscription() { stop(); }
  ClientSubscription(ClientSubscription&&) noexcept = default;
  ClientSubscription& operator=(ClientSubscription&& other) noexcept;

  /// No callback begins after the one that may be running. Thread-safe, and does not block.
  void stop() { stop_.request_stop(); }
  /// Blocks until the batch is over, or stop() was called. Throws ClientError if it has ended for
  /// another reason. Thread-safe, but not for its own callback.
  void wait() const;
  /// Whether it has ended, also by a failure. Then wait() does not block. Thread-safe.
  [[nodiscard]] bool is_over() const;

 private:
  std::stop_source stop_;
  std::shared_future<std::exception_ptr> failure_;  ///< ready when the thread is over
  std::unique_ptr<clients::ClientThread> thread_;
};

}  // namespace troupe
