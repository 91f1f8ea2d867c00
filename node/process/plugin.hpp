#pragma once

#include <string>

#include "base/errors.hpp"
#include "node/hosting/kinds.hpp"

namespace troupe::node {

/// Increased with every incompatible change of the library's binary interface.
inline constexpr int plugin_abi = 5;

/// Loads a shared library, which registers its kinds. Never unloads it. Fails with not_found (no
/// such file), malformed (not a plugin) or version_mismatch (built for another version).
[[nodiscard]] base::Result<void> load_plugin(const std::string& path, Kinds& kinds);

}  // namespace troupe::node

/// Makes a shared library a plugin: TROUPE_PLUGIN(kinds) { kinds.add<Mine>("mine").value(); }
#define TROUPE_PLUGIN(kinds)                                                             \
  extern "C" __attribute__((visibility("default"))) int troupe_plugin_abi() {            \
    return ::troupe::node::plugin_abi;                                                   \
  }                                                                                      \
  extern "C" __attribute__((visibility("default"))) void troupe_plugin_register(         \
      ::troupe::node::Kinds& kinds)
