#pragma once

#include <string>

#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"

namespace troupe::node {

/// Asks the sender of the job that submits to the batch `id`. Throws Refusal if that job is
/// cancelled, and with `unavailable` if its sender does not answer. An unknown job may submit,
/// because it may belong to another cluster.
[[nodiscard]] actors::Task<> check_submitter(actors::ActorSystem& system, std::string job,
                                             std::string id);

}  // namespace troupe::node
