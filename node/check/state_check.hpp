#pragma once

#include "node/config/config.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// Does what Config::check_states asks for, and returns the exit code of the program. The report
/// goes to standard output, progress and errors to standard error. Writes nothing to the store.
[[nodiscard]] int check_stored_states(const Config& config, const Kinds& kinds);

}  // namespace troupe::node
