#pragma once

#include <memory>

#include "base/clock.hpp"
#include "cli/arguments.hpp"
#include "cli/cluster/cluster.hpp"

namespace troupe::cli {

/// The client's answer to a request with this timeout, as Cluster::request() gives it.
[[nodiscard]] base::Result<Answer> answer_for(clients::Answer answer, base::Duration timeout);

/// The cluster at the servers of the settings. Connects with the first request. `clock` outlives
/// it.
[[nodiscard]] std::unique_ptr<Cluster> connect_cluster(const Settings& settings,
                                                       const base::Clock& clock);

}  // namespace troupe::cli
