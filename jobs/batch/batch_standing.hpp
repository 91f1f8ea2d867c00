#pragma once

#include <cstdint>
#include <string>

#include "protocol/batch_protocol.hpp"

// What batches and schedules tell each other. See docs/decisions/a-batch-tells-its-followers.md.

namespace troupe::node {

/// How a batch stands, for those that wait for it.
struct BatchStanding {
  /// Stored by value. `succeeded` lets followers begin. `expired` is what a follower of 0.3.0 has
  /// concluded when it let a batch go that had not succeeded, or what StrandedBatches has found.
  enum class State : std::uint8_t { working, failed, cancelled, succeeded, expired };

  State state = State::working;
  bool is_over = false;
  /// Its retention is over, or that of a stage before it. So its followers say whether they need
  /// it.
  bool is_expiring = false;
  /// Grows with each change, also from one batch to the next with the same id.
  std::uint64_t round = 0;
  std::uint64_t cancelled_in = 0;  ///< the round of its last cancel
  std::string failure{};           ///< of one of its jobs
  bool is_accepted = false;        ///< it only counts as succeeded, and a retry may undo that
  std::uint32_t depth = 0;         ///< see BatchFields::Status
  bool is_behind_failure = false;  ///< or abandoned; see BatchFields
  TROUPE_MESSAGE(BatchStanding, state, is_over, is_expiring, round, cancelled_in, failure,
                 is_accepted, depth, is_behind_failure)
};

/// From now on, the batch tells the actor with this name of each change. Refused with not_found.
struct FollowBatch {
  using Reply = BatchStanding;
  static constexpr bool idempotent = true;
  std::string follower{};
  TROUPE_MESSAGE(FollowBatch, follower)
};
/// A control::PlanBatch and a FollowBatch in one step. Its plan has no `after`.
struct SubmitOccurrence {
  using Reply = BatchStanding;
  std::string follower{};
  control::PlanBatch batch{};
  TROUPE_MESSAGE(SubmitOccurrence, follower, batch)
};
/// From a schedule whose next occurrence is due. If each open job keeps failing, and has no number
/// of attempts, none of them begins again. The reply says whether the batch so comes to its end.
struct GiveUpFailingJobs {
  using Reply = bool;
  static constexpr bool idempotent = true;
  TROUPE_MESSAGE(GiveUpFailingJobs)
};

struct BatchNewsTaken {
  bool needs_batch = false;  ///< see BatchFields::needs_earlier_stages()
  TROUPE_MESSAGE(BatchNewsTaken, needs_batch)
};
/// To a follower. It is repeated until it is answered, and may come late.
struct BatchNews {
  using Reply = BatchNewsTaken;
  static constexpr bool idempotent = true;
  std::string id{};
  BatchStanding standing{};
  TROUPE_MESSAGE(BatchNews, id, standing)
};

}  // namespace troupe::node
