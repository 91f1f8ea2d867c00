#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <vector>

#include "actors/cell/parts/once_requests.hpp"

namespace troupe::actors {

class StateKeeper;

/// Lets a receiver forget the senders of which no repeat can come any more, and an erased actor its
/// answers.
///
/// Only a stored outbox makes repeats, so the sweeper reads that of each quiet sender, without
/// waking it. Copies that were sent before have a deadline, which it then waits for. Belongs to the
/// actor's turn. StateKeeper has the timer.
class Sweeper {
 public:
  /// Three times the deadline of a copy.
  static constexpr base::Duration copies_time = std::chrono::seconds{30};

  explicit Sweeper(StateKeeper& state) : state_(state) {}

  /// When there is something to forget.
  [[nodiscard]] base::WallTime due(const OnceRequests& once) const;
  [[nodiscard]] bool is_sweeping() const { return round_ != nullptr; }
  void begin();
  void stop() { round_.reset(); }

 private:
  struct Round {
    std::vector<RequestKey> unread;  ///< the last delivery of each sender
    std::vector<RequestKey> settled{};
    std::size_t reading = 0;
    bool has_unsettled = false;
  };

  void read_next();
  void end();

  StateKeeper& state_;
  std::unique_ptr<Round> round_;
  base::WallTime not_before_{};
};

}  // namespace troupe::actors
