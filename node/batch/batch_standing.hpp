#pragma once

#include <cstdint>
#include <string>

#include "node/batch_protocol.hpp"

// What batches and schedules tell each other. See docs/decisions/a-batch-tells-its-followers.md.

namespace troupe::node {

/// How a batch stands, for those that wait for it.
struct BatchStanding {
  /// Stored by value. Only `succeeded` is final. `expired` is a follower's own conclusion.
  enum class State : std::uint8_t { working, failed, cancelled, succeeded, expired };

  State state = State::working;
  bool is_over = false;
  bool is_expiring = false;  ///< its retention is over, and it stays only for its followers
  /// Grows with each change, also from one batch to the next with the same id.
  std::uint64_t round = 0;
  std::uint64_t cancelled_in = 0;  ///< the round of its last cancel
  std::string failure{};           ///< of one of its jobs
  TROUPE_MESSAGE(BatchStanding, state, is_over, is_expiring, round, cancelled_in, failure)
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

struct BatchNewsTaken {
  bool needs_batch = false;  ///< the follower is not over, so the batch must not expire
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
