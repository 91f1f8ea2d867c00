#pragma once

#include "cli/commands/commands.hpp"

namespace troupe::cli {

/// Makes the folder and writes a project into it. Refuses a path that exists, and leaves nothing
/// behind if it fails.
[[nodiscard]] Done run_new(const NewCommand& command, Output& output);

}  // namespace troupe::cli
