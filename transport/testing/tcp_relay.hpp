#pragma once

#include <atomic>
#include <cstdint>
#include <memory>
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
  ~TcpRelay();

  /// "tcp://127.0.0.1:port".
  [[nodiscard]] std::string address() const;
  /// Forwards new connections to this port of 127.0.0.1.
  void set_target(std::uint16_t port) TROUPE_EXCLUDES(mutex_);
  /// Resets all connections. Bytes in the relay are lost.
  void cut() TROUPE_EXCLUDES(mutex_);
  /// A muted relay reads bytes and drops them, as a half-open connection does.
  void set_muted(bool muted) TROUPE_EXCLUDES(mutex_);
  [[nodiscard]] std::uint64_t connections_accepted() const TROUPE_EXCLUDES(mutex_);

 private:
  struct Pair {
    base::Descriptor near;
    base::Descriptor far;
    bool broken = false;
  };
  void run();
  void accept_one() TROUPE_REQUIRES(mutex_);
  bool forward(int from, int to) TROUPE_REQUIRES(mutex_);
  void wake();

  const base::Descriptor listener_;
  const base::Descriptor bell_;
  const std::uint16_t port_;
  std::atomic<bool> is_stopping_ = false;
  mutable base::Mutex mutex_;
  std::uint16_t target_ TROUPE_GUARDED_BY(mutex_) = 0;
  bool muted_ TROUPE_GUARDED_BY(mutex_) = false;
  std::uint64_t accepted_ TROUPE_GUARDED_BY(mutex_) = 0;
  std::vector<Pair> pairs_ TROUPE_GUARDED_BY(mutex_);
  std::thread thread_;
};

/// A port of 127.0.0.1 that no program uses at the moment.
[[nodiscard]] std::uint16_t free_port();
/// Opens a plain TCP connection to a port of 127.0.0.1 and sends these bytes.
void send_raw_bytes(std::uint16_t port, const std::string& bytes);

}  // namespace troupe::transport::testing
