#pragma once

#include <optional>
#include <string>

#include "jobs/admin/stored_values.hpp"
#include "protocol/limited_request.hpp"
#include "protocol/work_protocol.hpp"

// The jobs that a key with patterns may use: those of the batches that it may submit (G13).

namespace troupe::node {

/// The batch that an id names, in either of its forms. Empty for other work.
[[nodiscard]] std::optional<std::string> batch_of_job(const std::string& id);

[[nodiscard]] bool is_own_job(const control::WorkRow& row, const LimitedRequest& limits);

/// Whether the key may change all that the filter names. If so, the filter then selects only jobs.
/// `store` is null if the node has none. Fails as the store does. The arguments outlive the
/// coroutine.
[[nodiscard]] actors::Task<base::Result<bool>> narrow_to_own_jobs(control::WorkFilter& filter,
                                                                  const LimitedRequest& limits,
                                                                  const StoredValues* store);

}  // namespace troupe::node
