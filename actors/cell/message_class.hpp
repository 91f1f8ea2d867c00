#pragma once

#include "actors/message/envelope.hpp"
#include "actors/scheduler/scheduler.hpp"

namespace troupe::actors {

class PendingRequests;

/// The class in which a message of a user's actor waits for a saturated pool. `requests` are the
/// open asks of this process.
[[nodiscard]] Runnable::NextWork work_of(const MessageBlock& message,
                                         const PendingRequests& requests);

}  // namespace troupe::actors
