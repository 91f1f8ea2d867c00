#pragma once

#include <string>

namespace troupe::testing::detail {

/// Prints to standard error what passes in the kit, but would go wrong on a real node. Prints each
/// text once in a process, so a loop over seeds does not repeat it. Thread-safe.
void warn(const std::string& text);
/// Lets warn() print each text again.
void forget_warnings();

}  // namespace troupe::testing::detail
