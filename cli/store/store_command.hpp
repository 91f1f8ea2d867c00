#pragma once

#include "cli/run.hpp"

namespace troupe::cli {

/// Runs `troupe store`. It opens the store itself, and asks no node.
[[nodiscard]] Done run_store(const StoreCommand& command, const Settings& settings,
                             const World& world, Output& output);

}  // namespace troupe::cli
