#pragma once

#include <cstdint>

#include "jobs/admin/stored_batches.hpp"
#include "jobs/admin/work_desk.hpp"

// Brings a cancel or a retry by a filter to the batches, for their jobs that are in no outbox, or
// cancels batches as a whole. A batch that cannot be read or does not answer is named in the
// result, and holds up no other. The references outlive the coroutines.

namespace troupe::node {

/// The two halves of a change that needs no idle batch. The second takes the batches that it
/// cancels as a whole out of the request.
[[nodiscard]] actors::Task<SelectedBatches> select_busy_batches(actors::ActorSystem& system,
                                                                const WorkDesk& desk,
                                                                const ScanWork& request);
[[nodiscard]] actors::Task<> steer_batches(actors::ActorSystem& system,
                                           const SelectedBatches& selected, ScanWork& request,
                                           control::WorkChanged& result);
/// Both halves, for idle batches too. Takes the time that it has used out of the request. A quarter
/// of that time always remains.
[[nodiscard]] actors::Task<control::WorkChanged> change_batches(actors::ActorSystem& system,
                                                                const WorkDesk& desk,
                                                                ScanWork& request);
/// The filter names a batch, or the prefix of their names. `fence_number` tells this cancel from
/// others.
[[nodiscard]] actors::Task<control::WorkChanged> cancel_whole_batches(actors::ActorSystem& system,
                                                                      const WorkDesk& desk,
                                                                      ScanWork request,
                                                                      std::uint64_t fence_number);

}  // namespace troupe::node
