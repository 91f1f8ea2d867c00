#pragma once

#include <string>
#include <vector>

#include "cli/context.hpp"

// The pauses and limits of pools, for each command that shows a pool.

namespace troupe::cli {

/// "the pool renderers was paused 5m00s ago, and runs at most 4 jobs at a time"
[[nodiscard]] std::string pool_rule_text(const control::PoolRule& rule, base::WallTime now);
/// All rules, as the connected node knows them. It waits for no other node.
[[nodiscard]] Checked<std::vector<control::PoolRule>> ask_pool_rules(const Context& context);
/// Adds those rules to the remarks of the report, and as `rules` to its value if that is an object.
void add_pool_rules(Report& report, const Context& context);

}  // namespace troupe::cli
