#pragma once

#include <memory>

#include "actors/actor_system.hpp"
#include "actors/coroutine/task.hpp"
#include "base/state_store.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// Reads a page of the clients' schedules from the store, and wakes none. Ends at the deadline,
/// also if the store hangs.
[[nodiscard]] actors::Task<base::Result<control::ScheduleList>> list_stored_schedules(
    actors::ActorSystem& system, std::weak_ptr<base::StateStore> store, base::TimePoint deadline,
    control::ListSchedules request);

}  // namespace troupe::node
