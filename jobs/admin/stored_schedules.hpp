#pragma once

#include "jobs/admin/stored_values.hpp"
#include "protocol/batch_protocol.hpp"

namespace troupe::node {

/// Reads a page of the clients' schedules from the store, and wakes none.
[[nodiscard]] actors::Task<base::Result<control::ScheduleList>> list_stored_schedules(
    StoredValues store, control::ListSchedules request);

}  // namespace troupe::node
