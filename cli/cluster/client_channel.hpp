#pragma once

#include <memory>

#include "base/clock.hpp"
#include "cli/arguments.hpp"
#include "cli/cluster/cluster.hpp"

namespace troupe::cli {

/// If no answer has come, the error gets the time for which the command has waited.
[[nodiscard]] clients::Answer with_timeout_named(clients::Answer answer, base::Duration timeout);

/// The cluster at the servers of the settings. Connects with the first request. `clock` outlives
/// it.
[[nodiscard]] std::unique_ptr<Cluster> connect_cluster(const Settings& settings,
                                                       const base::Clock& clock);

}  // namespace troupe::cli
