#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "actors/durable/once_answers.hpp"
#include "actors/durable/senders.hpp"
#include "actors/durable/work_table.hpp"

namespace troupe::actors {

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
  /// A receiver that sleeps is woken so long after the time of its round. The node lists due states
  /// again and again, from ten seconds ahead. With this delay, one that is awake has swept before.
  static constexpr base::Duration wake_delay = copies_time + std::chrono::seconds{15};

  Sweeper(const WorkContext& context, Senders& senders, OnceAnswers& answers)
      : context_(context), senders_(senders), answers_(answers) {}

  /// When there is something to forget.
  [[nodiscard]] base::WallTime due() const;
  /// Brings the times nearer that a calendar has set while it was ahead.
  void note_time(base::WallTime now);
  [[nodiscard]] bool is_sweeping() const { return round_ != nullptr; }
  void begin();
  void stop() { round_.reset(); }

 private:
  struct Round {
    std::vector<RequestKey> unseen;    ///< the last delivery of each sender
    std::vector<RequestKey> unread{};  ///< of those whose outboxes have something
    std::vector<RequestKey> settled{};
    std::size_t reading = 0;
    bool has_unsettled = false;
  };

  void check_next();
  void on_checked(std::size_t first, const base::Result<std::vector<std::string>>& due);
  void read_next();
  void on_read(const RequestKey& last, bool is_free);
  void end();

  const WorkContext& context_;
  Senders& senders_;
  OnceAnswers& answers_;
  std::unique_ptr<Round> round_;
  base::WallTime not_before_{};
};

}  // namespace troupe::actors
