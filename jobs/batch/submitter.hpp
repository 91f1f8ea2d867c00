#pragma once

#include <cstdint>
#include <string>

#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"

namespace troupe::node {

/// From the batch to which a job submits, to that job's own batch.
struct IsRunCancelled {
  using Reply = bool;
  static constexpr bool idempotent = true;
  std::uint64_t index = 0;
  TROUPE_MESSAGE(IsRunCancelled, index)
};

/// Throws Refusal if the job that submits to the batch `id` is cancelled. A job of which neither
/// its sender nor the store tells may submit: it may belong to another cluster.
[[nodiscard]] actors::Task<> check_submitter(actors::ActorSystem& system, std::string job,
                                             std::string id);

}  // namespace troupe::node
