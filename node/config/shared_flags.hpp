#pragma once

#include <optional>
#include <string>
#include <vector>

#include "node/config/config.hpp"
#include "node/config/config_sources.hpp"

// Five flags have two owners in a user's program. The release 887ebdd left --gateway, --http-pages,
// --otlp, --trace-ratio and --lease to the program, and bb915d7 gave them to the node. Both keep
// what can only be meant for them. docs/compatibility.md has the rule.

namespace troupe::node::detail {

/// Looks for the shared flag of `setting` in `config.arguments`. Returns its value if the node can
/// use it, and takes it out of the arguments unless the program may need it too. `config` must have
/// the settings that precede this one in settings().
[[nodiscard]] std::optional<Given> claim_shared_flag(const Setting& setting, Config& config);

/// A warning for each shared flag in `config.arguments` that the node cannot use. It may be a typo.
[[nodiscard]] std::vector<std::string> unclaimed_shared_flags(const Config& config);

}  // namespace troupe::node::detail
