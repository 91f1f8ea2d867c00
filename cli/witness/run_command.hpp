#pragma once

#include "base/clock.hpp"
#include "cli/arguments.hpp"
#include "cli/output.hpp"
#include "cli/problem.hpp"

namespace troupe::cli {

/// `troupe run`: runs the program under a Witness, and reports its death to its cluster. The exit
/// code is the program's.
[[nodiscard]] Checked<ExitCode> run_witnessed(const RunCommand& command, const base::Clock& clock,
                                              Output& output);

}  // namespace troupe::cli
