#pragma once

#include <string>
#include <vector>

#include "base/errors.hpp"

// What another program gets of this process's environment.

namespace troupe::node {

/// PATH, HOME, USER, LOGNAME, TMPDIR, TZ and the locale. Any other variable may be a secret.
/// `further` adds "NAME=VALUE", or for "NAME" the variable of this process, if it has one.
[[nodiscard]] std::vector<std::string> environment_without_secrets(
    const std::vector<std::string>& further);

/// The path to run, from within `folder`. A name without a slash is looked up in the PATH of
/// `environment`. Fails with not_found.
[[nodiscard]] base::Result<std::string> find_program(const std::string& name,
                                                     const std::vector<std::string>& environment,
                                                     const std::string& folder);

}  // namespace troupe::node
