#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "base/errors.hpp"
#include "node/child/descriptor.hpp"

namespace troupe::node {

/// Receives report_doubt() from the processes of one run of a job; see protocol/job_doubt.hpp.
///
/// Move-only; not thread-safe. The child does not inherit the socket, and nothing of it stays on
/// disk.
class DoubtSocket {
 public:
  /// Has an empty value, and hears nothing.
  DoubtSocket() = default;
  /// The kernel reuses the names of sockets, and any process may write to one. So only a report
  /// with `number` counts. Fails with unavailable if the system has no room. Hears nothing if the
  /// system forbids such sockets.
  [[nodiscard]] static base::Result<DoubtSocket> open(std::uint64_t number);

  /// For the command's doubt_variable.
  [[nodiscard]] const std::string& value() const { return value_; }
  /// Returns whether a report that counts has come, and refuses later ones. Never blocks.
  [[nodiscard]] bool take_report();

 private:
  DoubtSocket(Descriptor socket, std::string value)
      : socket_(std::move(socket)), value_(std::move(value)) {}

  Descriptor socket_;
  std::string value_;
};

}  // namespace troupe::node
