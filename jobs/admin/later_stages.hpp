#pragma once

#include "jobs/admin/stored_values.hpp"
#include "protocol/work_protocol.hpp"

namespace troupe::node {

/// Finds the `later_stages` of the `batches` in the store, and wakes none. What it has not read by
/// the deadline, it names in `unknown`. The references outlive the coroutine.
[[nodiscard]] actors::Task<> add_later_stages(const StoredValues& store,
                                              control::WorkChanged& plan);

}  // namespace troupe::node
