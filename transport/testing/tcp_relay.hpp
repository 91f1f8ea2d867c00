#pragma once

#include <atomic>
#include <cstdint>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "base/descriptor.hpp"
#include "base/mutex.hpp"

namespace troupe::transport::testing {

/// A TCP relay on loopback. It forwards connections to its target until a test cuts them.
///
/// Thread-safe. Runs a thread of its own until its end.
class TcpRelay {
 public:
  TcpRelay();

  /// "tcp://127.0.0.1:port".
  [[nodiscard]] std::string address() const;
  /// Forwards new connections to this port of 127.0.0.1.
  void set_target(std::uint16_t port) { target_ = port; }
  /// Resets all connections. Bytes in the relay are lost.
  void cut() TROUPE_EXCLUDES(mutex_);
  /// A muted relay reads bytes and drops them, as a half-open connection does.
  void set_muted(bool muted) { muted_ = muted; }
  [[nodiscard]] std::uint64_t connections_accepted() const { return accepted_; }

 private:
  struct Pair {
    base::Descriptor near;
    base::Descriptor far;
  };
  void run(const std::stop_token& stop);
  void accept_one() TROUPE_REQUIRES(mutex_);
  /// Passes on what has arrived, if anything. Returns false if the connection has ended.
  bool forward(const base::Descriptor& from, const base::Descriptor& to);

  const base::Descriptor listener_;
  const base::Descriptor bell_;
  const std::uint16_t port_;
  std::atomic<std::uint16_t> target_ = 0;
  std::atomic<bool> muted_ = false;
  std::atomic<std::uint64_t> accepted_ = 0;
  base::Mutex mutex_;
  std::vector<Pair> pairs_ TROUPE_GUARDED_BY(mutex_);
  std::jthread thread_;
};

/// A port of 127.0.0.1 that no program uses at the moment.
[[nodiscard]] std::uint16_t free_port();
/// Opens a plain TCP connection to a port of 127.0.0.1 and sends these bytes.
void send_raw_bytes(std::uint16_t port, const std::string& bytes);

}  // namespace troupe::transport::testing
