#pragma once

#include "jobs/batch/batch_fields.hpp"

namespace troupe::node {

/// The stage of a run that has not succeeded makes its schedule a follower before it expires, or
/// the run would pass for a success. This is the name of that actor. Empty if nothing is to do.
[[nodiscard]] std::string schedule_to_tell(const BatchFields& batch);
/// Whether its retention is over, and each follower has said that it needs the batch no longer.
[[nodiscard]] bool has_batch_expired(const BatchFields& batch, base::WallTime now);

/// Whether the actor of these stored fields would do nothing but erase them.
[[nodiscard]] bool may_delete_batch(base::ByteView fields, base::WallTime now);

}  // namespace troupe::node
