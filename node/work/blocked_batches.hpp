#pragma once

#include "node/work/stored_values.hpp"
#include "node/work_protocol.hpp"

namespace troupe::node {

/// Answers the request from the store, which outlives the coroutine. At the deadline, the page ends
/// where it is. Throws Refusal for a wrong cursor.
[[nodiscard]] actors::Task<base::Result<control::BlockedBatches>> list_blocked_batches(
    const StoredValues& store, control::ListBlockedBatches request);

}  // namespace troupe::node
