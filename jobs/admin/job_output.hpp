#pragma once

#include <vector>

#include "actors/coroutine/task.hpp"
#include "jobs/admin/output_cursor.hpp"
#include "jobs/admin/work_desk.hpp"

namespace troupe::node {

/// Asks the nodes that have run a job for its output. A `job` without an id has left no trace with
/// its sender, as one of deliver() that has succeeded. Throws Refusal.
[[nodiscard]] actors::Task<control::JobOutput> gather_output(std::vector<WorkDesk::Peer> peers,
                                                             control::JobStatus job,
                                                             control::ReadOutput request,
                                                             const base::Clock& clock);

}  // namespace troupe::node
