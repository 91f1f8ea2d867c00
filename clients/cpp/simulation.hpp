#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "base/clock.hpp"
#include "base/errors.hpp"

namespace troupe::transport {
class Client;
}  // namespace troupe::transport

namespace troupe::clients {

/// What a Connection uses in a test kit in place of threads, sockets and real randomness. It calls
/// Connection::advance() whenever that has work. Everything runs on the test's thread.
class Simulation {
 public:
  using Dialed = base::Result<std::unique_ptr<transport::Client>>;

  virtual ~Simulation() = default;
  /// There are new calls.
  virtual void wake() = 0;
  /// Begins or continues to connect, and does not block. Empty while that goes on.
  [[nodiscard]] virtual std::optional<Dialed> dial(base::TimePoint deadline) = 0;
  /// Runs the simulation until the condition is true, or until this time.
  virtual void run_until(const std::function<bool()>& condition, base::TimePoint until) = 0;
  /// Runs a user's callback soon, at a point where it may block.
  virtual void post(std::function<void()> callback) = 0;
  /// Runs those of this connection now.
  virtual void run_callbacks() = 0;
  [[nodiscard]] virtual std::uint64_t unique_number() = 0;
  /// Fails the test.
  [[noreturn]] virtual void fail(const std::string& what) = 0;
};

}  // namespace troupe::clients
