#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "node/config/config_sources.hpp"

// The settings `pool` and `pool-option`. A table [pools.NAME] of the file turns into both.

namespace troupe::node::detail {

/// Whether a line in the variable of a setting lacks the very form of a pool or of its option.
/// Deployments had a TROUPE_POOL of their own before there were pools of commands.
[[nodiscard]] bool is_foreign_variable(std::string_view key, const std::string& line);
/// A warning for each such line.
[[nodiscard]] std::vector<std::string> ignored_pool_variables(
    const Config::Environment& environment);

/// Takes NAME=COMMAND. Returns why that is not allowed, or nothing.
[[nodiscard]] std::string take_pool(const std::string& value, Config& config);
/// The same for NAME.KEY=VALUE. The pool's command may follow later.
[[nodiscard]] std::string take_pool_option(const std::string& value, Config& config);

/// For the pools of all sources together, and for those that a program has set itself.
[[nodiscard]] base::Result<void, Mistake> check_pools(const Config& config);

}  // namespace troupe::node::detail
