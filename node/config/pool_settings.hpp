#pragma once

#include <string>

#include "node/config/config_sources.hpp"

// The settings `pool` and `pool-option`. A table [pools.NAME] of the file turns into both.

namespace troupe::node::detail {

/// Takes NAME=COMMAND. Returns why that is not allowed, or nothing.
[[nodiscard]] std::string take_pool(const std::string& value, Config& config);
/// The same for NAME.KEY=VALUE. The pool's command may follow later.
[[nodiscard]] std::string take_pool_option(const std::string& value, Config& config);

/// For the pools of all sources together, and for those that a program has set itself.
[[nodiscard]] base::Result<void, Mistake> check_pools(const Config& config);

}  // namespace troupe::node::detail
