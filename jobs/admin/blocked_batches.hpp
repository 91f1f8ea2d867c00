#pragma once

#include "jobs/admin/stored_values.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Answers the request from the store, which outlives the coroutine. At the deadline, the page ends
/// where it is. Throws Refusal for a wrong cursor.
[[nodiscard]] actors::Task<base::Result<control::BlockedBatches>> list_blocked_batches(
    const StoredValues& store, control::ListBlockedBatches request);

}  // namespace troupe::node
